//! Takes spilled writes back to a savepoint.
//!
//! **Until the ranges have done so, the transaction neither reads, locks nor writes there, nor commits.** So nobody else
//! has to know of savepoints: at the commit, every intent holds what counts.

use super::cover::Cover;
use super::{Pending, Spilled};
use crate::backoff::within;
use crate::client::Core;
use crate::meta_client::mismatch;
use crate::sender::{SendOptions, Sent};
use crate::spawned::Spawned;
use base::api::spill::RollbackRequest;
use base::api::{RangeOp, RangeResponse};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvResult, Span, TxnId};
use futures::stream::{StreamExt, TryStreamExt, iter};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

/// A longer rollback goes on in the background, so that the answer to a cancelled statement does not wait for it.
const SHORT: Duration = Duration::from_secs(1);

/// How many indexes are rolled back at the same time.
const SPANS_AT_ONCE: usize = 4;

/// A rollback that the ranges have not finished.
pub(super) struct Rollback {
    cover: Cover,
    undone: Range<u64>,
    keeps_locks: bool,
    /// `None` after a failure.
    task: Option<Spawned<()>>,
}

impl Spilled {
    /// Notes where a return to the savepoint with this sequence number finds work.
    pub(super) fn note_undoable(&mut self, savepoint: u64, cover: &Cover) {
        self.undoable.entry(savepoint).or_default().add(cover);
    }

    /// What was spilled under released savepoints belongs to the one before them.
    pub(super) fn merge_released(&mut self, savepoints: &[u64]) {
        while let Some(last) = self.undoable.last_entry()
            && let Err(place) = savepoints.binary_search(last.key())
        {
            let cover = last.remove();
            savepoints[..place]
                .last()
                .into_iter()
                .for_each(|outer| self.note_undoable(*outer, &cover));
        }
    }

    /// Begins to undo what was spilled with these sequence numbers; `None` if nothing was. Answers the keys whose locks were
    /// on their way to become intents, and may still be in the memory of their ranges.
    pub(crate) fn roll_back(&mut self, undone: Range<u64>, keeps_locks: bool) -> Option<Vec<Key>> {
        // What has failed is sent again, as far as it is not undone.
        self.is_broken = false;
        let covers = self.undoable.split_off(&undone.start);
        let cover = covers.into_values().reduce(|mut all, cover| {
            all.add(&cover);
            all
        })?;
        if keeps_locks {
            self.note_undoable(undone.start, &cover);
        }
        self.large.undo_from(undone.start);

        let mut locked = Vec::new();
        self.pending.retain_mut(|pending| pending.undo_from(undone.start, &mut locked));
        let mut rollback = Rollback { cover, undone, keeps_locks, task: None };
        rollback.begin(&self.core, self.anchor.txn);
        self.rollbacks.push(rollback);
        Some(locked)
    }

    /// Cover the locks that the rollbacks under way give back.
    pub(crate) fn released_spans(&self) -> Vec<Span> {
        let releasing = self.rollbacks.iter().filter(|rollback| !rollback.keeps_locks);
        releasing.flat_map(|rollback| rollback.cover.spans()).collect()
    }

    /// Waits until none of these rollbacks is under way.
    pub(super) async fn await_rollbacks(
        &mut self,
        is_meant: impl Fn(&Cover) -> bool,
    ) -> KvResult<()> {
        while let Some(at) = self.rollbacks.iter().position(|rollback| is_meant(&rollback.cover)) {
            let result = self.rollbacks[at].begin(&self.core, self.anchor.txn).wait().await;
            self.rollbacks[at].task = None;
            result?;
            self.rollbacks.remove(at);
        }
        Ok(())
    }

    /// Others should find the rows free once the client has its answer. After a failure, the next request tries again.
    #[inline(never)]
    pub(crate) fn await_short_rollbacks(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let clock = self.core.env.clock.clone();
            let _ = within(&*clock, SHORT, Box::pin(self.await_rollbacks(|_| true))).await;
        })
    }
}

impl Pending {
    /// Keeps what was done before a sequence number. False if that is nothing.
    fn undo_from(&mut self, sequence: u64, locked: &mut Vec<Key>) -> bool {
        if self.batch.entries.iter().all(|entry| entry.sequences().all(|own| own < sequence)) {
            return true;
        }
        let mut kept = Vec::new();
        for entry in &self.batch.entries {
            match entry.before(sequence) {
                Some(rest) => kept.push(rest),
                None => locked.extend(entry.locks.first().map(|_| entry.key.clone())),
            }
        }

        (self.batch, self.task) = (Arc::new(self.batch.replace(kept)), None);
        !self.batch.entries.is_empty() && !Bug::RollbackDropsBatch.is_planted()
    }
}

impl Rollback {
    fn begin(&mut self, core: &Arc<Core>, txn: TxnId) -> &mut Spawned<()> {
        self.task.get_or_insert_with(|| {
            let (own, spans) = (core.clone(), self.cover.spans());
            let (undone, keeps_locks) = (self.undone.clone(), self.keeps_locks);
            let work = async move {
                let (ts, mut all) = (own.oracle.now().await?, Vec::new());
                for span in spans {
                    let request = RollbackRequest { span, undone: undone.clone(), keeps_locks, ts };
                    all.push(send_pages(own.clone(), txn, request));
                }
                iter(all).buffer_unordered(SPANS_AT_ONCE).try_collect::<()>().await
            };

            Spawned::begin(&*core.env.clock, Box::pin(work))
        })
    }
}

async fn send_pages(core: Arc<Core>, txn: TxnId, request: RollbackRequest) -> KvResult<()> {
    let sending = SendOptions::new(Some(txn), core.env.config.outage);
    let mut next = Some(request.span.start.clone());
    while let Some(start) = next {
        let rest = RollbackRequest {
            span: Span::new(start.clone(), request.span.end.clone()),
            ..request.clone()
        };
        let make = |_: &[Key], _| RangeOp::Rollback(rest.clone());
        next = match core.scatter(vec![start], sending, make).await.complete()?.pop() {
            Some((_, Sent { response: RangeResponse::Gc(page), .. })) => page.next,
            _ => return Err(mismatch("a rollback")),
        };
        base::yield_if_due(|| core.env.clock.is_time_slice_over()).await;
    }
    Ok(())
}
