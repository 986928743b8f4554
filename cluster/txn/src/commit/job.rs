//! One run of a commit: draws a commit timestamp, checks that all reads are still valid at it, and
//! sends the writes.

use super::large_values::ChunkWaiter;
use super::one_phase::CommitTime;
use super::spill::Spilled;
use super::stage::Stage;
use crate::backoff::Backoff;
use crate::client::Core;
use crate::costs::Costs;
use crate::locks::LockSet;
use crate::read_set::ReadSet;
use crate::refresh;
use crate::release::{self, Release};
use crate::scatter::Routed;
use crate::sender::SendOptions;
use crate::snapshots::PinnedSnapshot;
use base::api::ticket::Receipt;
use base::api::{Write, WriteOp};
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult, Timestamp, TxnId};
use std::sync::Arc;
use std::time::Duration;

/// How far a commit's deadline lies behind its drawn timestamp at least: a leader may have to draw a later one.
pub(super) const DEADLINE_ROOM: Duration = Duration::from_secs(1);

/// So many attempts of SERIALIZABLE race with the readers of its keys. Later ones write the intents first, and then make
/// readers wait.
const OPTIMISTIC_ATTEMPTS: u32 = 2;

/// The result of a run.
pub(super) struct Done {
    pub(super) result: KvResult<Timestamp>,
    /// The next step, if another transaction's lock has blocked this run.
    pub(super) next: Next,
}

/// The state that a failed run leaves.
pub(super) enum Next {
    /// Nothing was sent that left a trace: the transaction still holds these locks.
    GoOn(Kept),
    /// Intents were written, so the transaction's id is aborted, and these locks are lost with it.
    BeginAnew(LockSet),
}

/// Locks on their way back to the transaction. If it does not take them, for example because its
/// client has disconnected, they are released when this is dropped.
pub(super) struct Kept {
    core: Arc<Core>,
    txn: TxnId,
    locks: LockSet,
}

impl Kept {
    /// Returns the locks to the transaction.
    pub(super) fn take(mut self) -> LockSet {
        std::mem::take(&mut self.locks)
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        let (txn, keys) = (self.txn, self.locks.keys());
        release::in_background(&self.core, Release { txn, keys });
    }
}

/// The result of one attempt with one commit timestamp.
pub(super) enum Step {
    /// Committed at this timestamp.
    Committed(Timestamp),
    /// Another transaction has already read at or above the timestamp, and SERIALIZABLE or the deadline
    /// lets the leader take no other. Nothing is committed; try a later one.
    TooLate,
}

/// A running commit. It owns everything that it needs, so that it can go on after its caller has
/// left.
pub(super) struct CommitJob {
    pub(super) core: Arc<Core>,
    pub(super) txn: TxnId,
    /// All writes, and checks of locked keys that are not written. Sorted by key.
    pub(super) writes: Vec<Write>,
    /// SERIALIZABLE: the spans that were read, at `read_ts`.
    pub(super) reads: ReadSet,
    pub(super) read_ts: Timestamp,
    pub(super) is_exact: bool,
    pub(super) locks: LockSet,
    /// How long to wait for locks of other transactions.
    pub(super) wait: Duration,
    /// Writes that have become intents before the commit.
    pub(super) spilled: Option<Box<Spilled>>,
    /// Intents may have been written: from here on only the record decides about the transaction.
    pub(super) has_intents: bool,
    /// The timestamp of the first intents. It is pinned, because garbage collection removes the
    /// records of transactions that began below the safe point.
    pub(super) begun: Option<PinnedSnapshot>,
    /// Shared with the caller.
    pub(super) stage: Arc<Stage>,
    /// The epoch of the node's lease on which the transaction rests, if it does.
    pub(super) lease: Option<LeaseEpoch>,
    /// The transaction may commit up to here. [`CommitJob::extend_deadline`] raises it.
    pub(super) deadline: Timestamp,
    /// What it leaves for a gateway.
    pub(super) receipt: Option<Box<Receipt>>,
    /// A STAGING record was sent, so others may commit the transaction.
    pub(super) is_staged: bool,
    /// All intents of an explicit commit are written.
    pub(super) is_prewritten: bool,
    /// It has many writes, and short commits would wait behind a command with all of them.
    pub(super) gives_way: bool,
    /// The client waits for the resolution of its large values.
    pub(super) chunk_waiter: Option<ChunkWaiter>,
}

impl CommitJob {
    /// Runs the commit. The result says what the transaction still holds.
    #[inline(never)]
    pub(super) fn run(mut self) -> BoxFuture<'static, Done> {
        Box::pin(async move {
            let result = self.attempts().await;
            let locks = std::mem::take(&mut self.locks);
            if result.is_ok() || self.has_intents {
                self.core.keeper.give_up_all(self.txn);
            }

            // The cleanup removes the intents under the old id, so the next run needs another id.
            if self.has_intents {
                return Done { result, next: Next::BeginAnew(locks) };
            }

            // With a successful commit the ranges have released the locks.
            let locks = if result.is_ok() { LockSet::default() } else { locks };
            let kept = Kept { core: self.core.clone(), txn: self.txn, locks };
            Done { result, next: Next::GoOn(kept) }
        })
    }

    /// Tries commit timestamps until one is accepted.
    async fn attempts(&mut self) -> KvResult<Timestamp> {
        self.gives_way = self.core.must_give_way(&self.writes, |write| &write.key).await;
        if super::cleanup::is_resolved_by_span(&self.core, self.writes.len())
            && !self.expects_one_phase()
        {
            let first = |index: &Key| self.writes.partition_point(|write| write.key < *index);
            let is_written = |index: &Key| {
                self.writes.get(first(index)).is_some_and(|write| write.key.starts_with(index))
            };
            self.core.span_resolutions.wait(&*self.core.env.clock, is_written).await;
        }

        if let Some(Step::Committed(ts)) = self.with_leader_draw().await? {
            return Ok(self.committed(ts));
        }

        for attempt in 0..=self.core.env.config.refresh_attempts {
            let ts = match self.draw_and_refresh().await {
                Ok(ts) => ts,
                Err(error) => {
                    self.abandon();
                    return Err(error);
                }
            };

            let step = match self.is_exact && attempt >= OPTIMISTIC_ATTEMPTS {
                true => Box::pin(self.two_phase(ts, false)).await?,
                false => self.attempt(ts).await?,
            };
            match step {
                Step::Committed(ts) => return Ok(self.committed(ts)),
                // The next attempt checks the reads again, at a later timestamp.
                Step::TooLate => {}
            }
        }

        // On busy keys every timestamp may be too low when it arrives: the client has to try again.
        self.abandon();
        Err(KvError::ReadConflict { key: self.anchor_key(), newer: self.read_ts })
    }

    fn committed(&self, ts: Timestamp) -> Timestamp {
        assert!(ts <= self.deadline, "committed at {ts}, beyond {}", self.deadline);
        self.core.observe(ts);
        Costs::note_commit(self.has_intents && self.is_distributed());
        if self.spilled.is_none() {
            self.core.commit_samples.note(&self.writes);
        }
        ts
    }

    /// Tries a one-phase commit whose timestamp the leader draws, if that saves this node a round trip.
    async fn with_leader_draw(&mut self) -> KvResult<Option<Step>> {
        if !self.core.meta.is_remote() || self.is_exact || self.has_intents {
            return Ok(None);
        }
        let own = Some(self.core.env.transport.local_node());
        let written = self.writes.iter().find(|write| write.op != WriteOp::Check);
        let Some(route) = written.and_then(|write| self.core.router.cached(&write.key)) else {
            return Ok(None);
        };
        if route.leader == own || !self.lies_in(&route.descriptor) || !self.fits_one_command() {
            return Ok(None);
        }

        let Some(id) = self.core.take_commit_id() else { return Ok(None) };
        self.extend_deadline(id.plus(DEADLINE_ROOM)).await?;
        Costs::note_draw();
        self.one_phase(route, CommitTime::LeaderDraws { id }, false).await
    }

    /// Draws a new commit timestamp, and proves that all reads would give the same result at it.
    async fn draw_and_refresh(&mut self) -> KvResult<Timestamp> {
        let ts = self.core.oracle.now().await?;
        if !self.reads.is_empty() && !Bug::NoRefresh.is_planted() {
            let sending = SendOptions::new(Some(self.txn), self.core.env.config.outage);
            refresh::check(&self.core, sending, &self.reads, self.read_ts, ts).await?;
            self.read_ts = ts;
        }

        self.extend_deadline(ts.plus(DEADLINE_ROOM)).await?;
        Ok(ts)
    }

    /// Makes sure that the transaction may commit up to this timestamp.
    pub(super) async fn extend_deadline(&mut self, needed: Timestamp) -> KvResult<()> {
        let Some(epoch) = self.lease else {
            self.deadline = Timestamp::MAX;
            return Ok(());
        };

        if self.deadline < needed {
            let (deadline, commit) = self.core.lease_deadline(epoch, needed).await?;
            if !self.stage.extend(deadline, commit) {
                return Err(KvError::Cancelled);
            }
            self.deadline = deadline;
        }
        Ok(())
    }

    /// Tries to commit at one timestamp. After an error the transaction is abandoned.
    async fn attempt(&mut self, ts: Timestamp) -> KvResult<Step> {
        let mut backoff = Backoff::default();

        // If one range holds all keys, one command commits them. The range may be split before the
        // command arrives: then look again.
        while !self.has_intents && self.fits_one_command() {
            let route = self.core.router.lookup(&self.writes[0].key).await?;
            if !self.lies_in(&route.descriptor) {
                break;
            }
            if let Some(step) = self.one_phase(route, CommitTime::Drawn(ts), false).await? {
                return Ok(step);
            }
            backoff.recut(&self.core.env).await?;
        }
        self.two_phase(ts, true).await
    }

    /// True if it will write no intents, as far as the router knows.
    fn expects_one_phase(&self) -> bool {
        let route = self.core.router.cached(&self.writes[0].key);
        !self.has_intents
            && self.fits_one_command()
            && route.is_some_and(|route| self.lies_in(&route.descriptor))
    }

    /// True if the range holds all its keys, and its ticket.
    pub(super) fn lies_in(&self, range: &base::RangeDescriptor) -> bool {
        range
            .spans
            .contains_all(self.writes.iter().map(|write| &write.key).chain(self.ticket_key()))
    }

    pub(super) fn ticket_key(&self) -> Option<&Key> {
        self.receipt.as_ref().map(|receipt| &receipt.ticket.key)
    }

    /// True if its keys lie in several ranges, as far as the router knows.
    fn is_distributed(&self) -> bool {
        let Some(route) = self.core.router.cached(&self.anchor_key()) else { return true };
        let range = &route.descriptor;
        let is_elsewhere =
            |spilled: &Spilled| spilled.spans().iter().any(|span| !range.spans.covers(span));
        !range.spans.contains_all(self.writes.iter().map(|write| &write.key))
            || self.spilled.as_deref().is_some_and(is_elsewhere)
    }

    /// Must be called before anything is sent that could commit. Fails when the caller has left.
    pub(super) fn begin_sending(&self) -> KvResult<()> {
        if self.stage.send() { Ok(()) } else { Err(KvError::Cancelled) }
    }

    /// True if one command can carry all writes. A single write cannot be divided, so it always
    /// counts as one.
    pub(super) fn fits_one_command(&self) -> bool {
        let bytes: usize = self.writes.iter().map(|write| write.size()).sum();
        self.writes.len() == 1 || bytes <= self.core.env.config.command_bytes_max && !self.gives_way
    }

    /// The key next to which the record lies: that of the ticket, or the first one that is written and not only checked.
    pub(super) fn anchor_key(&self) -> Key {
        if let Some(spilled) = &self.spilled {
            return spilled.record().anchor.anchor;
        }
        if let Some(key) = self.ticket_key() {
            return key.clone();
        }
        let written = self.writes.iter().find(|write| write.op != WriteOp::Check);
        written.or(self.writes.first()).map(|write| write.key.clone()).unwrap_or_default()
    }

    /// The keys of the writes that were not spilled, sorted.
    pub(super) fn keys(&self) -> Vec<Key> {
        self.writes.iter().map(|write| write.key.clone()).collect()
    }

    /// Releases locks of this transaction without waiting for the answer.
    pub(super) fn release_in_background(&self, keys: Vec<Key>) {
        release::in_background(&self.core, Release { txn: self.txn, keys });
    }
}
