//! Keeps sequence values and clock readings in the order of row locks, if they were reserved before the locks were taken
//! (`docs/design/placement.md#delegation`).
//!
//! **A transaction draws its commit timestamp after its last value.** So whoever has committed at or below the *horizon*, a
//! timestamp that was known before the reservation, has earlier values. A later holder of a lock has *overtaken* the reservation.

use crate::client::TxnClient;
use crate::watch::TxnWatch;
use base::api::lock::{LockStrength, LockedValue};
use base::api::push::{PushRequest, PushResponse};
use base::api::{RangeOp, RangeResponse, TxnAnchor, TxnStatus};
use base::{BoxFuture, Key, NodeId, Timestamp, TxnId};
use futures::future::join_all;
use std::sync::atomic::Ordering;

/// A transaction with more lock marks to read counts as overtaken.
const MARKS_MAX: usize = 256;

/// How a session's locks and values follow each other.
#[derive(Debug, Default)]
pub(crate) struct LockOrder {
    horizon: Option<Timestamp>,
    is_overtaken: bool,
    /// Lock marks that may lie above the horizon. A holder that has not changed the row leaves no other trace.
    marks: Vec<TxnAnchor>,
    /// Those of locks that a value has followed.
    due: Vec<TxnAnchor>,
}

impl LockOrder {
    pub(crate) fn note_locks(
        &mut self,
        keys: &[Key],
        strength: LockStrength,
        values: &[LockedValue],
        since: Timestamp,
    ) {
        // A foreign key check does not queue behind updates.
        let Some(horizon) = self.horizon.filter(|_| strength > LockStrength::KeyShared) else {
            return;
        };
        for (key, value) in keys.iter().zip(values) {
            let LockedValue::Held { value, observed } = value else { continue };
            self.is_overtaken |=
                *observed > horizon || self.marks.len() + self.due.len() > MARKS_MAX;

            if !self.is_overtaken && value.is_some() && since > horizon {
                // The ids under which ranges store the marks of exclusive and of shared locks.
                let mark = |id| TxnAnchor { txn: TxnId::new(NodeId(0), id), anchor: key.clone() };
                self.marks.push(mark(0));
                self.marks.extend((strength > LockStrength::Shared).then(|| mark(1)));
            }
        }
    }
}

impl TxnWatch {
    /// The values of the next transaction were reserved after this timestamp was known.
    pub fn set_horizon(&self, horizon: Timestamp) {
        *self.order.lock() = LockOrder { horizon: Some(horizon), ..LockOrder::default() };
    }

    /// The transaction takes a value. False if it is known to be overtaken; else [`TxnClient::is_in_lock_order`] tells.
    pub fn note_value(&self) -> bool {
        let order = &mut *self.order.lock();
        order.due.append(&mut order.marks);
        !order.is_overtaken
    }
}

impl TxnClient {
    /// The highest timestamp that this node knows to lie below all later draws.
    pub fn horizon(&self) -> Timestamp {
        let core = &self.core;
        let heard = core.recent.load(Ordering::Relaxed).max(core.observed.load(Ordering::Relaxed));
        core.oracle.last_drawn().max(Timestamp(heard))
    }

    /// Reads the lock marks on which the values since the last call depend. False if one may lie above the horizon.
    #[inline(never)]
    pub fn is_in_lock_order<'a>(&'a self, watch: &TxnWatch) -> BoxFuture<'a, bool> {
        let mut order = watch.order.lock();
        let (horizon, due) = (order.horizon.unwrap_or_default(), std::mem::take(&mut order.due));
        let reads = join_all(due.into_iter().map(|mark| self.is_mark_within(mark, horizon)));
        Box::pin(async move { !reads.await.contains(&false) })
    }

    async fn is_mark_within(&self, anchor: TxnAnchor, horizon: Timestamp) -> bool {
        // Such a push changes nothing. It answers `Aborted` if a mark above the horizon may have been collected.
        let (key, zero) = (anchor.anchor.clone(), Timestamp::ZERO);
        let push = PushRequest { anchor, push_above: zero, now: zero, intent_ts: horizon };
        match self.admin_at(&key, RangeOp::Push(push)).await {
            Ok(RangeResponse::Push(PushResponse::Finished(TxnStatus::Committed(at)))) => {
                at <= horizon
            }
            answer => matches!(answer, Ok(RangeResponse::Push(PushResponse::Alive))),
        }
    }
}
