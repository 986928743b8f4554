//! Row locks on their way to the next leader of their keys (`docs/design/transactions.md#lock-handover`).
//!
//! ```text
//!   leader      waits for running writes ─► freezes its table ─► proposes the locks ─► transfers, or splits
//!   replicas                                                      keep them ─────────► the new leader takes them
//! ```
//!
//! **Locks are inherited only if nothing was committed in the range since they were copied.** Otherwise another
//! transaction may have passed one of them, and its holder would commit as if it had never lost it.

use super::Replica;
use crate::call::{Call, View};
use crate::command::proposal::{Plan, replicate};
use crate::command::{Command, Trigger};
use crate::sequencer::LatchGuard;
use crate::sequencer::latches::LatchSpans;
use base::api::lock::GrantedLock;
use base::codec::Since;
use base::zoo::Bug;
use base::{KvResult, MonoTime, RangeDescriptor, Span, SpanSet, Timestamp};
use consensus::GroupState;
use std::sync::Arc;
use std::time::Duration;

/// Older locks are not inherited: the handover has failed, and most of them are released by now.
const AGE_MAX: Duration = Duration::from_secs(10);

/// Pause before a copy is revoked again.
const REVOKE_PAUSE: Duration = Duration::from_millis(20);

/// Bytes of a lock in a command, besides its key.
const LOCK_BYTES: usize = 32;

/// The locks that a replica takes if it becomes the leader.
pub(crate) struct Inheritance {
    epoch: u64,
    /// That of the leader that has copied them; for the new range of a split, the one with which it is born.
    term: u64,
    received: MonoTime,
    /// The range has further locks.
    is_partial: bool,
    locks: Vec<GrantedLock>,
}

/// While this lives, the range commits nothing, and grants and releases no lock.
pub(crate) struct FrozenLocks {
    replica: Arc<Replica>,
    _latches: Vec<LatchGuard>,
}

impl Drop for FrozenLocks {
    fn drop(&mut self) {
        self.replica.locks().thaw();
    }
}

impl FrozenLocks {
    /// Freezes the table of a range whose keys are all latched. Also returns the locks in `spans`.
    pub(crate) fn new(
        call: &Call,
        latches: Vec<LatchGuard>,
        spans: &SpanSet,
    ) -> (FrozenLocks, Vec<GrantedLock>) {
        let locks = call.replica.locks().freeze(spans);
        (FrozenLocks { replica: Arc::clone(&call.replica), _latches: latches }, locks)
    }

    /// Waits for the running writes, and freezes the table. Also returns all locks.
    pub(crate) async fn of_all(call: &Call) -> KvResult<(FrozenLocks, View, Vec<GrantedLock>)> {
        let term = call.leading().await?;
        let latch =
            call.replica.sequencer.write(LatchSpans::spans(&[Span::all()]), Timestamp::MAX).await;
        let view = call.pin(term).await?;
        let (frozen, locks) = FrozenLocks::new(call, vec![latch], &view.descriptor.spans);
        Ok((frozen, view, locks))
    }
}

/// The size of a lock in a message.
pub(crate) fn bytes_of(lock: &GrantedLock) -> usize {
    lock.key.len() + LOCK_BYTES
}

/// Gives the locks of a frozen table to all replicas. Even without locks that takes a command. `is_split`: they are only
/// those of the new range.
pub(crate) async fn bequeath(
    call: &Call,
    view: &View,
    locks: Vec<GrantedLock>,
    is_split: bool,
) -> KvResult<()> {
    let (mut rest, mut is_first) = (locks.into_iter().peekable(), true);
    while is_first || rest.peek().is_some() {
        let (mut locks, mut bytes) = (Vec::new(), 0);
        while let Some(lock) = rest.next_if(|_| bytes < call.config().command_bytes_max) {
            bytes += bytes_of(&lock);
            locks.push(lock);
        }

        let is_partial =
            Since((is_split || rest.peek().is_some()) && call.replica.keeps_forfeits());
        let plan = Plan::of(Trigger::Locks { locks, is_first, is_partial });
        replicate(&call.replica, view, (), plan).await?;
        is_first = false;
    }
    Ok(())
}

/// Makes the replicas forget the copy after a transfer has failed. The next leader would take it for complete.
pub(crate) async fn revoke(replica: &Arc<Replica>, term: u64) {
    let once = async || {
        let view = Call::own(replica).pin(term).await?;
        replicate(replica, &view, (), Plan { max_ts: replica.seen(), ..Plan::default() }).await
    };

    // If the term is over, the copy stays complete.
    while once().await.is_err() && replica.leadership.is_leading(term) {
        replica.env.clock.sleep(REVOKE_PAUSE).await;
    }
}

impl Replica {
    /// Called for each applied command.
    pub(super) fn follow_inheritance(&self, command: &Command) {
        let mut inheritance = self.inheritance.lock();
        match &command.trigger {
            Some(Trigger::Locks { locks, is_first, is_partial }) => {
                // A replica that has restarted since the first part has no copy.
                let earlier = inheritance.take().filter(|earlier| earlier.epoch == command.epoch);
                let all = if *is_first { Some(Vec::new()) } else { earlier.map(|own| own.locks) };
                let Some(mut all) = all else { return };
                all.extend_from_slice(locks);

                let (received, is_partial) = (self.env.clock.now(), is_partial.0);
                let Command { epoch, term, .. } = *command;
                *inheritance = Some(Inheritance { epoch, term, received, is_partial, locks: all });
            }
            Some(Trigger::Split { right, .. }) => {
                let passed = inheritance.take().filter(|own| own.epoch == command.epoch);
                drop(inheritance);
                if let Some(heir) =
                    self.store.upgrade().and_then(|store| store.replica(right.range))
                {
                    let (epoch, term) = (right.epoch, GroupState::INITIAL_TERM);
                    *heir.inheritance.lock() =
                        passed.map(|own| Inheritance { epoch, term, is_partial: false, ..own });
                }
            }
            // Only a command with a timestamp commits something.
            _ if command.max_ts > Timestamp::ZERO && !Bug::StaleLocksInherited.is_planted() => {
                *inheritance = None
            }
            _ => {}
        }
    }

    /// Called with each new descriptor. One with the same epoch comes with a snapshot, which may hold any commit.
    pub(super) fn check_inheritance(&self, descriptor: &RangeDescriptor) {
        self.inheritance.lock().take_if(|own| own.epoch == descriptor.epoch);
    }

    /// Takes over the locks of a range that is being absorbed. False if the term is over.
    pub(crate) fn inherit_in_term(&self, term: u64, granted: Vec<GrantedLock>) -> bool {
        // The end of a term empties the table afterwards, so none of these stays for the next.
        let mut locks = self.locks();
        let leads = self.leadership.serving() == Some(term);
        if leads {
            locks.inherit(granted, self.env.clock.now());
        }
        leads
    }

    /// Called when this replica begins to lead. Also true if no leader has granted a lock since the copy.
    pub(super) fn take_inheritance(&self, term: u64) -> (Vec<GrantedLock>, bool) {
        let (descriptor, now) = (self.replication.descriptor(), self.env.clock.now());
        let is_valid =
            |own: &Inheritance| own.epoch == descriptor.epoch && now.since(own.received) < AGE_MAX;
        match self.inheritance.lock().take().filter(is_valid) {
            Some(own) => (own.locks, own.term + 1 == term && !own.is_partial),
            None => (Vec::new(), false),
        }
    }
}
