//! COMMIT: sends everything that the transaction has buffered.
//!
//! ```text
//! nothing written ──────────────► releases the locks; needs no timestamp (but see `Txn::require_locks`)
//! one range, one command ───────► one_phase: no intents
//! has spilled ──────────────────► spill: the rest becomes intents too; then the record
//! otherwise ────────────────────► two_phase: intents and a STAGING record in parallel;
//!                                 cleanup resolves them after the client has its answer
//! ```
//!
//! For SERIALIZABLE the commit first proves that everything the transaction read is still the same
//! at the commit timestamp. Then it commits at exactly that timestamp, or tries a later one.
//!
//! **A commit that has begun runs to its end.** If the caller leaves, it goes on in the background,
//! because ranges may have taken the writes already. An interrupt stops a commit only while nothing
//! was sent that could commit ([`stage`]). After that the caller waits for the outcome.

mod awaited_key;
mod batches;
mod cleanup;
mod commit_ids;
mod giving_way;
mod heartbeats;
mod job;
mod large_values;
mod load;
mod one_phase;
mod packed;
mod prepared;
mod samples;
mod span_resolutions;
mod spill;
mod stage;
mod two_phase;

use crate::locks::LockSet;
use crate::read_set::ReadSet;
use crate::release::{self, Release};
use crate::run_to_end::RunToEnd;
use crate::txn::{Isolation, Txn};
use awaited_key::AwaitedKey;
use base::api::lock::{LockStrength, LockWait, UNLOCKED_COMMIT_WAIT};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, KvResult, Timestamp, TxnId};
pub(crate) use batches::Batches;
pub(crate) use commit_ids::CommitIds;
use futures::future::{Either, FutureExt, select};
use job::{CommitJob, Done, Next};
use large_values::{ChunkWait, is_chunk};
pub use prepared::PreparedTxn;
pub(crate) use samples::CommitSamples;
pub(crate) use span_resolutions::SpanResolutions;
pub(crate) use spill::Spilled;
pub use spill::{DirectWrites, WriteProgress, WriteScan};
use stage::{OpenOutcome, Progress, Stage};
use std::future::pending;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

/// How long a commit itself waits for another transaction's lock. After that it returns to its
/// caller and waits there, where the wait can be cancelled.
const COMMIT_LOCK_WAIT: Duration = Duration::from_millis(500);

/// Drops the work, and fails with `Cancelled`, if the interrupt comes first.
fn unless_interrupted<T>(
    work: impl Future<Output = KvResult<T>> + Unpin,
    interrupt: impl Future<Output = ()> + Unpin,
) -> impl Future<Output = KvResult<T>> {
    select(work, interrupt).map(|first| match first {
        Either::Left((result, _)) => result,
        Either::Right(_) => Err(KvError::Cancelled),
    })
}

impl Txn {
    /// Commits the transaction and returns its timestamp, or `None` if it wrote nothing. Once
    /// polled, the commit runs to its end even if the future is dropped.
    #[inline(never)]
    pub fn commit(self) -> BoxFuture<'static, KvResult<Option<Timestamp>>> {
        Box::pin(async move { self.commit_unless(pending()).await })
    }

    /// Commits the transaction, unless `interrupt` completes in time to prevent that. `Cancelled`
    /// means that nothing was committed, and that nothing will be.
    pub async fn commit_unless(
        mut self,
        interrupt: impl Future<Output = ()>,
    ) -> KvResult<Option<Timestamp>> {
        self.try_commit(interrupt).await
    }

    /// The same. Afterwards the transaction has ended, and is only to be dropped.
    pub async fn try_commit(
        &mut self,
        interrupt: impl Future<Output = ()>,
    ) -> KvResult<Option<Timestamp>> {
        tracing::trace!(target: "statement", "Txn::try_commit");
        let mut interrupt = pin!(interrupt);

        // The transaction has inserted the same key twice, so no range needs to be asked.
        if let Some(key) = self.buffer.duplicate().cloned() {
            self.release_all().await;
            return Err(KvError::KeyExists { key });
        }

        if self.may_give_parents_up() {
            self.locks.allow_gaps_in_key_shares();
        }

        if self.has_spilled() {
            unless_interrupted(self.spill_rest(), interrupt.as_mut()).await?;
        }
        let (has_spilled, has_effect) = (self.spilled.is_some(), self.has_effect());

        // A transaction that writes nothing is valid at its snapshot, so only its locks may need a check.
        if !has_effect && self.requires_locks && self.has_cached_locks() {
            unless_interrupted(Box::pin(self.end_cached_locks()), interrupt.as_mut()).await?;
        }
        if !has_effect && !self.has_locks_to_check() {
            // Without an id it has no locks to wait for, and its drop does the rest.
            if self.id.is_some() {
                self.release_all().await;
            }
            return Ok(None);
        }

        // A commit across ranges would give its row locks up to wait for an inserted key.
        if self.is_last_attempt && !has_spilled && self.locks.needs_any() {
            unless_interrupted(Box::pin(self.check_inserts()), interrupt.as_mut()).await?;
        }

        let leased = self.enter_buffered_tables();
        if !leased.is_empty() {
            unless_interrupted(Box::pin(self.revoke_leases(leased)), interrupt.as_mut()).await?;
        }

        self.commit_when_unlocked(interrupt).await.map(Some)
    }

    /// Runs the commit, and again after each wait for another transaction's lock.
    async fn commit_when_unlocked(
        &mut self,
        mut interrupt: Pin<&mut impl Future<Output = ()>>,
    ) -> KvResult<Timestamp> {
        let (has_spilled, has_effect) = (self.spilled.is_some(), self.has_effect());
        let mut txn = unless_interrupted(pin!(self.ensure_id()), interrupt.as_mut()).await?;
        self.count_as_running(txn);

        let mut awaited = AwaitedKey::default();
        loop {
            let begun = self.core.env.clock.now();
            let done = self.run_commit(txn, interrupt.as_mut()).await?;
            let key = match done.result {
                // Another run has claimed the ticket and takes long. The gateway finds out how it ends.
                Err(KvError::LockNotAvailable { key })
                    if self.receipt.as_ref().is_some_and(|receipt| receipt.ticket.key == key) =>
                {
                    return Err(KvError::TicketRefused { is_used: true });
                }
                // What has been spilled is lost with the id of the transaction, so it cannot begin anew.
                Err(KvError::LockNotAvailable { key }) if has_spilled => {
                    return Err(KvError::LockTimeout { key });
                }
                Err(KvError::LockNotAvailable { key }) => key,
                // A range says so of a transaction that has ended there: others took it for dead,
                // and have aborted it.
                Err(KvError::Cancelled) => return Err(KvError::TxnAborted { txn }),
                // Nothing is written either way, so the client can simply run it again.
                Err(KvError::Ambiguous(_)) if !has_effect => {
                    return Err(KvError::TxnAborted { txn });
                }
                result => return result,
            };

            if self.core.env.clock.now().since(awaited.since(&key, begun)) >= self.lock_wait() {
                return Err(KvError::LockTimeout { key });
            }

            // The wait for the lock can be cancelled, unlike the commit.
            let waiting = self.wait_to_commit(key, done.next);
            txn = unless_interrupted(waiting, interrupt.as_mut()).await?;
        }
    }

    /// True if a commit would write anything.
    fn has_effect(&self) -> bool {
        self.spilled.is_some() || self.buffer.has_effect()
    }

    fn has_locks_to_check(&self) -> bool {
        self.requires_locks && self.locks.rows().next().is_some()
    }

    /// A lone statement checks its foreign keys last, and runs nothing under their locks. So the key checks of its commit
    /// can stand for those checks, whatever has passed the locks before.
    fn may_give_parents_up(&self) -> bool {
        self.is_alone && !self.has_explicit_key_share
    }

    /// For EXPLAIN: what the statement has touched, and to how many Raft groups a commit would write now.
    pub async fn explain(&mut self) -> (crate::TouchLog, Option<usize>) {
        (self.touched.clone(), self.commit_groups().await)
    }

    /// `None` without writes, and after a spill.
    async fn commit_groups(&mut self) -> Option<usize> {
        if self.has_spilled() || !self.buffer.has_effect() {
            return None;
        }
        let keys: Vec<Key> = self
            .locks
            .add_checks(self.buffer.writes())
            .into_iter()
            .map(|write| write.key)
            .filter(|key| !self.is_locked_in_copy(key))
            .collect();
        Some(self.core.cut(keys).await.ok()?.len())
    }

    /// Runs the commit once. It fails if another transaction holds a lock for too long.
    async fn run_commit(
        &mut self,
        txn: TxnId,
        mut interrupt: Pin<&mut impl Future<Output = ()>>,
    ) -> KvResult<Done> {
        let leases = self.omit_cached_checks();
        if self.has_cached_locks_to_move()
            && let Either::Right(_) = select(self.move_cached_locks(), interrupt.as_mut()).await
        {
            return Err(KvError::Cancelled);
        }
        let locks = std::mem::take(&mut self.locks);

        let is_exact = self.isolation == Isolation::Serializable
            && !self.reads.is_empty()
            && self.has_effect();
        let spilled = self.spilled.take();
        let stage = Arc::new(Stage::default());

        let writes = locks.add_checks(self.buffer.writes());
        let chunks = writes.iter().filter(|write| is_chunk(&write.key));
        let chunk_bytes = chunks.map(|write| write.op.value_len()).sum::<usize>()
            + spilled.as_ref().map_or(0, |spilled| spilled.chunk_bytes);
        let (chunk_wait, chunk_waiter) =
            (chunk_bytes > self.core.env.config.command_bytes_max).then(ChunkWait::new).unzip();

        let job = CommitJob {
            core: self.core.clone(),
            txn,
            writes,
            reads: if is_exact { self.reads.checked() } else { ReadSet::default() },
            read_ts: self.view.ts().unwrap_or(Timestamp::ZERO),
            is_exact,
            locks,
            wait: match spilled.is_none() && self.buffer.unchecked_at_most() > 0 {
                true => self.lock_wait().min(UNLOCKED_COMMIT_WAIT),
                false => self.lock_wait(),
            },
            has_intents: spilled.is_some(),
            begun: None,
            spilled,
            stage: stage.clone(),
            lease: self.lease.filter(|_| !Bug::DeadlineIgnored.is_planted()),
            deadline: Timestamp::ZERO,
            is_staged: false,
            receipt: self.receipt.clone(),
            is_prewritten: false,
            gives_way: false,
            chunk_waiter,
        };

        self.core.note_key_checks(&job.writes);
        self.note_written_ranges(&job.writes);
        let clock = self.core.env.clock.clone();
        let running = RunToEnd::new(clock, job.run());
        let outcome = OpenOutcome::new(&self.core, &stage);

        // An interrupt that has come must not be polled again.
        let (done, chunk_wait) = match select(running, interrupt.as_mut()).await {
            Either::Left((done, _)) => (Ok(done), chunk_wait),
            Either::Right(((), running)) => {
                (self.interrupt_commit(txn, stage.give_up(), running).await, None)
            }
        };

        let error = done.as_ref().map_or_else(Some, |done| done.result.as_ref().err());
        if !error.is_some_and(KvError::is_ambiguous) {
            outcome.close();
        }
        drop(leases);

        if let Some(wait) = chunk_wait.filter(|_| error.is_none()) {
            Box::pin(wait.run(&*self.core.env.clock, interrupt)).await;
        }
        done
    }

    /// Handles an interrupt of the commit. If the commit was sent, this ends its waits for locks, and waits for the outcome.
    async fn interrupt_commit(
        &self,
        txn: TxnId,
        progress: Progress,
        running: RunToEnd<Done>,
    ) -> KvResult<Done> {
        // Dropping the running job moves it to the background, where it sees that it must not commit.
        if progress == Progress::Quiet {
            return Err(KvError::Cancelled);
        }
        let keys: Vec<Key> = self.buffer.writes().into_iter().map(|write| write.key).collect();
        release::in_background(&self.core, Release { txn, keys });
        if progress == Progress::Writing {
            return Err(KvError::Cancelled);
        }

        let done = running.await;
        match &done.result {
            // Nothing was committed, as the interrupt demanded.
            Err(error) if !error.is_ambiguous() => Err(KvError::Cancelled),
            _ => Ok(done),
        }
    }

    /// Waits for the lock that blocked the commit. Returns the transaction id for the next run.
    #[inline(never)]
    fn wait_to_commit(&mut self, key: Key, next: Next) -> BoxFuture<'_, KvResult<TxnId>> {
        Box::pin(async move {
            match next {
                Next::GoOn(locks) => self.locks = locks.take(),
                // Its row locks have had a gap, so the statement must run again. It then locks its keys before the commit.
                Next::BeginAnew(lost) if lost.needs_any() => {
                    return Err(KvError::WriteConflict { key, newer: Timestamp::ZERO });
                }
                // The intents of the last run are abandoned with its id.
                Next::BeginAnew(lost) => self.retake(lost).await?,
            }

            // A stronger lock than the transaction has had would wait for more.
            let held = self.locks.get(&key).map(|held| held.strength);
            let is_unlocked_insert = held.is_none() && self.buffer.is_own_insert(&key);
            self.lock_inserts().await?;
            if !is_unlocked_insert || self.locks.get(&key).is_none() {
                let is_put =
                    self.buffer.get(&key).is_some_and(|slot| slot.change.value().is_some());
                let needed = match (is_put, self.buffer.contains(&key)) {
                    (true, _) => LockStrength::NoKeyExclusive,
                    (false, true) => LockStrength::Exclusive,
                    (false, false) => held.unwrap_or(LockStrength::Exclusive),
                };
                self.lock_newest(
                    vec![key],
                    held.map_or(needed, |held| held.max(needed)),
                    LockWait::Block,
                )
                .await?;
            }
            self.ensure_id().await
        })
    }

    /// Locks the keys that a lone statement has left to its commit, in their order. As in PostgreSQL it holds no parent
    /// meanwhile. The commit checks these all the same.
    async fn lock_inserts(&mut self) -> KvResult<()> {
        let is_due = self.may_give_parents_up() && !self.unchecked_inserts().is_empty();
        let mut parents = self.locks.keys_of(LockStrength::KeyShared);
        parents.retain(|key| is_due && !self.is_locked_in_copy(key));
        if let Some(id) = self.id.filter(|_| !parents.is_empty()) {
            release::unlock_keys(&self.core, id, parents.clone()).await;
        }
        self.check_inserts().await?;
        self.lock_newest(parents, LockStrength::KeyShared, LockWait::Block).await.map(drop)
    }

    /// Takes the locks of parents and of empty keys again, under a new id: a late copy of the last run must find none of them. Keeps what was read
    /// under the old locks, so the commit will find out whether another transaction has changed it in between.
    #[inline(never)]
    fn retake(&mut self, lost: LockSet) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            (self.id, self.kept) = (None, None);
            for strength in [
                LockStrength::KeyShared,
                LockStrength::Shared,
                LockStrength::NoKeyExclusive,
                LockStrength::Exclusive,
            ] {
                self.lock_newest(lost.keys_of(strength), strength, LockWait::Block).await?;
            }
            self.locks.remember(lost);
            Ok(())
        })
    }
}
