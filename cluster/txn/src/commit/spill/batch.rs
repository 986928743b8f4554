//! The writes of one spill on their way to their ranges.

use crate::client::Core;
use crate::meta_client::mismatch;
use crate::sender::SendOptions;
use base::api::prewrite::{PrewriteRequest, PrewriteResponse};
use base::api::spill::SpillRequest;
use base::api::{RangeOp, RangeResponse, TxnAnchor, Write};
use base::codec::Needs;
use base::{KvError, KvResult, Timestamp};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// Most batches of a transaction that are under way at the same time.
pub(super) const AT_ONCE_MAX: usize = 3;

/// Writes of others wait behind those that are under way. If one batch takes longer than this, fewer are.
const TIME_MAX: Duration = Duration::from_millis(300);

/// How long one request waits for another transaction's lock before it is sent again.
const LOCK_WAIT: Duration = Duration::from_secs(10);

pub(super) struct Batch {
    pub(super) core: Arc<Core>,
    pub(super) anchor: TxnAnchor,
    pub(super) begun: Timestamp,
    /// Sorted by key.
    pub(super) writes: Vec<Write>,
    /// How long it waits for locks of other transactions.
    pub(super) limit: Duration,
    /// It goes as a prewrite: see [`super::listed`].
    pub(super) is_listed: bool,
}

impl Batch {
    /// Writes the intents. Then allows one batch fewer at a time if that has taken long, or one more if it was quick.
    pub(super) async fn write(self, at_once: Arc<AtomicUsize>) -> KvResult<()> {
        let clock = &self.core.env.clock;
        let begun = clock.now();
        let result = self.send().await;

        let (took, now) = (clock.now().since(begun), at_once.load(Ordering::Relaxed));
        if took > TIME_MAX {
            at_once.store((now - 1).max(1), Ordering::Relaxed);
        } else if took < TIME_MAX / 2 {
            at_once.store((now + 1).min(AT_ONCE_MAX), Ordering::Relaxed);
        }
        result
    }

    async fn send(&self) -> KvResult<()> {
        let (core, txn) = (&self.core, self.anchor.txn);
        let (begun, ts) = (core.env.clock.now(), core.oracle.now().await?);
        let sending = SendOptions::new(Some(txn), self.limit.min(LOCK_WAIT));
        let make = |writes: &[&Write], _| self.request(writes, ts);

        // What was written in the meantime stays as it is when it is sent again.
        let parts = loop {
            match core.scatter(self.writes.iter().collect(), sending, make).await.complete() {
                Err(KvError::LockNotAvailable { key })
                    if core.env.clock.now().since(begun) >= self.limit =>
                {
                    return Err(KvError::LockTimeout { key });
                }
                Err(KvError::LockNotAvailable { .. }) => {}
                // A range says so of a transaction that has ended there.
                Err(KvError::Cancelled) => return Err(KvError::TxnAborted { txn }),
                parts => break parts?,
            }
        };

        let is_written = |response: &RangeResponse| {
            matches!(
                response,
                RangeResponse::Done | RangeResponse::Prewrite(PrewriteResponse::Written(_))
            )
        };
        match parts.iter().all(|(_, sent)| is_written(&sent.response)) {
            true => Ok(()),
            false => Err(mismatch("a spill")),
        }
    }

    fn request(&self, writes: &[&Write], ts: Timestamp) -> RangeOp {
        let (anchor, writes) =
            (self.anchor.clone(), writes.iter().map(|write| (*write).clone()).collect());
        if !self.is_listed {
            return RangeOp::Spill(SpillRequest { anchor, writes, ts, needs: Needs });
        }
        let (begun, deadline) = (self.begun, Timestamp::MAX);
        RangeOp::Prewrite(PrewriteRequest {
            receipt: Default::default(),
            anchor,
            begun,
            writes,
            ts,
            exact: false,
            deadline,
            staging: None,
        })
    }
}
