//! The writes of one spill on their way to their ranges.

use super::entry::Entry;
use crate::client::Core;
use crate::commit::awaited_key::AwaitedKey;
use crate::meta_client::mismatch;
use crate::sender::SendOptions;
use base::api::spill::{Boundaries, Sequencing, SpillRequest};
use base::api::{RangeOp, RangeResponse, TxnAnchor};
use base::codec::Since;
use base::{KvError, KvResult, Timestamp};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Most batches of a transaction that are under way at the same time. Their leaders make them give way to short commits.
pub(super) const AT_ONCE_MAX: usize = 3;

/// How long one request waits for another transaction's lock before it is sent again.
const LOCK_WAIT: Duration = Duration::from_secs(10);

pub(super) struct Batch {
    pub(super) core: Arc<Core>,
    pub(super) anchor: TxnAnchor,
    /// Sorted by key.
    pub(super) entries: Vec<Entry>,
    pub(super) boundaries: Boundaries,
    /// Drawn by the first attempt. What a rollback leaves of the batch has the same one, since it may be written already.
    pub(super) ts: Arc<OnceLock<Timestamp>>,
    /// A rollback has replaced it.
    pub(super) is_abandoned: AtomicBool,
    /// How long it waits for locks of other transactions.
    pub(super) limit: Duration,
}

impl Batch {
    /// Gives it up for another one with these entries.
    pub(super) fn replace(&self, entries: Vec<Entry>) -> Batch {
        self.is_abandoned.store(true, Ordering::SeqCst);
        Batch {
            core: self.core.clone(),
            anchor: self.anchor.clone(),
            entries,
            boundaries: self.boundaries.clone(),
            ts: self.ts.clone(),
            is_abandoned: AtomicBool::new(false),
            ..*self
        }
    }

    /// Writes the intents.
    pub(super) async fn write(self: Arc<Self>) -> KvResult<()> {
        let (batch, core, txn) = (&*self, &self.core, self.anchor.txn);
        let gives_way = core.must_give_way(&self.entries, |entry| &entry.key).await;
        let (mut awaited, mut sent) = (AwaitedKey::default(), core.oracle.now().await?);
        let ts = *self.ts.get_or_init(|| sent);

        // The waits of one attempt count as one, so it lasts only a part of `lock_timeout`.
        let wait = (self.limit / 8).clamp(Duration::from_secs(1), LOCK_WAIT).min(self.limit);
        let sending = SendOptions::new(Some(txn), wait);
        let sending = SendOptions { gives_way, ..sending };

        // What was written in the meantime stays as it is when it is sent again.
        let parts = loop {
            let begun = core.env.clock.now();
            let make = move |entries: &[&Entry], _| batch.request(entries, ts, sent);
            match core.scatter(self.entries.iter().collect(), sending, make).await.complete() {
                // The leader is new, or a rollback has passed.
                Err(KvError::SnapshotTooOld { read_ts, .. }) if read_ts == sent => {
                    sent = core.oracle.now().await?;
                }
                Err(KvError::LockNotAvailable { key }) => {
                    if core.env.clock.now().since(awaited.since(&key, begun)) >= self.limit {
                        return Err(KvError::LockTimeout { key });
                    }
                }
                // A range says so of a transaction that has ended there.
                Err(KvError::Cancelled) => return Err(KvError::TxnAborted { txn }),
                parts => break parts?,
            }
        };

        // The intents are the locks now.
        core.keeper.give_up(txn, self.entries.iter().map(|entry| &entry.key), None);
        match parts.iter().all(|(_, sent)| matches!(sent.response, RangeResponse::Done)) {
            true => Ok(()),
            false => Err(mismatch("a spill")),
        }
    }

    fn request(&self, entries: &[&Entry], ts: Timestamp, sent: Timestamp) -> RangeOp {
        let (anchor, writes) =
            (self.anchor.clone(), entries.iter().map(|entry| entry.to_write()).collect());

        // This task may outlive the beginning of the rollback, and must not pass its fence with a later draw.
        let sent = if self.is_abandoned.load(Ordering::SeqCst) { Timestamp::ZERO } else { sent };
        let histories = entries.iter().map(|entry| entry.to_history()).collect();
        let (stamp, boundaries) = (Default::default(), self.boundaries.clone());
        let sequencing = Since(Some(Sequencing { sent, stamp, boundaries, histories }));
        RangeOp::Spill(SpillRequest { anchor, writes, ts, sequencing })
    }
}
