//! One transaction: its state, and the parts of its life that send nothing. Reading, locking and
//! the commit have files of their own.

mod reuse;
mod savepoint;
mod snapshot;
mod write;

pub use savepoint::SavepointId;
pub use write::WriteGuard;

use crate::buffer::{Visibility, WriteBuffer};
use crate::cache::CacheUse;
use crate::change_log::ChangeLog;
use crate::client::Core;
use crate::commit::Spilled;
use crate::gateways::UsedRanges;
use crate::keeper::KeptLocks;
use crate::large_values::LargeValues;
use crate::locks::LockSet;
use crate::private::PrivateSpans;
use crate::read_log::ReadLog;
use crate::release;
use crate::shortcuts::Shortcuts;
use crate::view::View;
use crate::view_scope::SuspendedView;
use crate::watch::TxnWatch;
use base::api::lock::LockWait;
use base::api::ticket::Receipt;
use base::meta_api::LeaseEpoch;
use base::{Key, KvResult, NodeId, RangeId, Span, Timestamp, TxnId, Version};
use bytes::Bytes;
use savepoint::Savepoint;
use smallvec::SmallVec;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A lock wait "without limit" ends after this long.
const LOCK_WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

/// Isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// A fresh snapshot a statement.
    ReadCommitted,
    /// One snapshot; the first committer of a row wins.
    RepeatableRead,
    /// As if one after the other.
    Serializable,
}

/// What a locked key holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TxnLocked {
    /// Locked. The newest committed value or the transaction's own; `changed` when it is newer
    /// than the statement's snapshot.
    Held { value: Option<Bytes>, changed: bool },
    /// Locked by another transaction and skipped.
    Skipped,
    /// Locked, but inserted after the statement's snapshot, which does not show it.
    Younger,
}

/// See [`Txn::memory`].
#[derive(Clone, Copy, Debug)]
pub struct TxnMemory {
    /// Rough size of the write buffer.
    pub buffered_bytes: usize,
    /// What that has gained since the last spill.
    pub unspilled_bytes: usize,
    /// Its row locks are worth a spill.
    pub has_many_locks: bool,
}

/// Ranges and nodes that a statement has sent requests to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TouchLog {
    /// Pairs in the order of first contact.
    pub touched: SmallVec<(RangeId, NodeId), 2>,
}

impl TouchLog {
    pub(crate) fn add(&mut self, range: RangeId, node: NodeId) {
        if !self.touched.contains(&(range, node)) {
            self.touched.push((range, node));
        }
    }
}

/// One transaction. Dropped without [`Txn::commit`] it is rolled back in the background.
pub struct Txn {
    pub(crate) core: Arc<Core>,
    pub(crate) isolation: Isolation,
    pub(crate) is_read_only: bool,
    pub(crate) id: Option<TxnId>,
    pub(crate) view: View,
    /// See [`Txn::set_database`].
    pub(crate) database: Option<u32>,
    /// Set within [`crate::ViewScope::latest`].
    pub(crate) suspended: Option<SuspendedView>,
    /// The next query begins with what is hidden already ([`Txn::look_back`]).
    pub(crate) keeps_hidden: bool,
    /// The statement is a transaction of its own.
    pub(crate) is_alone: bool,
    /// It has locked rows FOR KEY SHARE that are not just the parents of foreign keys.
    pub(crate) has_explicit_key_share: bool,
    pub(crate) follower_reads: bool,
    pub(crate) lock_timeout: Option<Duration>,
    /// See [`Txn::require_locks`].
    pub(crate) requires_locks: bool,
    /// See [`Txn::set_last_attempt`].
    pub(crate) is_last_attempt: bool,
    /// The epoch of the node's lease on which the commit rests, if it does.
    pub(crate) lease: Option<LeaseEpoch>,
    /// What the commit leaves for a gateway ([`crate::ticket`]).
    pub(crate) receipt: Option<Box<Receipt>>,
    pub(crate) buffer: WriteBuffer,
    pub(crate) log: ChangeLog,
    /// Writes that have left the buffer already.
    pub(crate) spilled: Option<Box<Spilled>>,
    /// From so many bytes on a spill is due.
    pub(crate) spill_bytes: usize,
    /// What the last spill has left in the buffer.
    pub(crate) unspillable_bytes: usize,
    /// How many locks the last spill of locks has left.
    pub(crate) unspillable_locks: usize,
    /// For a reader: the transaction whose intents it sees.
    pub(crate) reads_for: Option<TxnId>,
    /// It sees what they held before this sequence number.
    pub(crate) reads_before: Option<Arc<u64>>,
    pub(crate) locks: LockSet,
    /// Locked rows whose versions were only proposed when they were read ([`crate::lock_point`]).
    pub(crate) unconfirmed: Vec<(Key, Timestamp, Option<Bytes>)>,
    /// One of them was not committed.
    pub(crate) is_doomed: bool,
    /// How often it has moved rows ([`crate::forwarding`]).
    pub(crate) move_step: u64,
    pub(crate) own_moves: Option<crate::move_watch::OwnMoves>,
    pub(crate) kept: Option<KeptLocks>,
    pub(crate) reads: ReadLog,
    /// Locked keys that were emptied after the snapshot ([`crate::shadowed`]).
    pub(crate) shadowed: BTreeSet<Key>,
    pub(crate) large: LargeValues,
    pub(crate) private: PrivateSpans,
    pub(crate) cache: CacheUse,
    pub(crate) disabled: Shortcuts,
    pub(crate) touched: TouchLog,
    pub(crate) used: UsedRanges,
    /// Shows others what it waits for.
    pub(crate) watch: Option<Arc<TxnWatch>>,
    savepoints: SmallVec<Savepoint, 2>,
    next_savepoint: u64,
}

impl Txn {
    pub(crate) fn new(core: Arc<Core>, isolation: Isolation, is_read_only: bool) -> Txn {
        Txn {
            core,
            isolation,
            is_read_only,
            id: None,
            view: View::Open,
            database: None,
            suspended: None,
            keeps_hidden: false,
            is_alone: false,
            has_explicit_key_share: false,
            follower_reads: false,
            lock_timeout: None,
            requires_locks: false,
            is_last_attempt: false,
            lease: None,
            receipt: None,

            buffer: WriteBuffer::default(),
            log: ChangeLog::default(),
            spilled: None,
            spill_bytes: usize::MAX,
            unspillable_bytes: 0,
            unspillable_locks: 0,
            reads_for: None,
            reads_before: None,
            locks: LockSet::default(),
            unconfirmed: Vec::new(),
            is_doomed: false,
            move_step: 0,
            own_moves: None,
            kept: None,
            reads: ReadLog::default(),
            shadowed: BTreeSet::new(),
            large: LargeValues::default(),
            private: PrivateSpans::default(),
            cache: CacheUse::default(),
            disabled: Shortcuts::default(),
            touched: TouchLog::default(),
            used: UsedRanges::begin(),
            watch: None,

            savepoints: SmallVec::new(),
            next_savepoint: 1,
        }
    }

    /// Its id; `None` until the first lock or the commit.
    pub fn id(&self) -> Option<TxnId> {
        self.id
    }

    /// Its isolation level.
    pub fn isolation(&self) -> Isolation {
        self.isolation
    }

    /// How long locks are waited for; `None` (the default) is without limit.
    pub fn set_lock_timeout(&mut self, timeout: Option<Duration>) {
        self.lock_timeout = timeout;
    }

    /// Others see through this watch for whom the transaction waits.
    pub fn set_watch(&mut self, watch: Arc<TxnWatch>) {
        self.watch = Some(watch);
    }

    /// COMMIT checks the row locks even if nothing was written, and fails if one was lost.
    /// This is for a client that has acted on its locks, and costs a commit in the ranges.
    pub fn require_locks(&mut self) {
        self.requires_locks = true;
    }

    /// The lone statement is not to run again. So if it has locked rows, COMMIT first locks the keys that it has inserted.
    pub fn set_last_attempt(&mut self) {
        self.is_last_attempt = true;
    }

    /// COMMIT fails with `LeaseRevoked` unless its timestamp lies within this epoch of the node's lease.
    pub fn require_lease(&mut self, epoch: LeaseEpoch) {
        self.lease = Some(epoch);
    }

    /// Reads go to a replica on this node if there is one, instead of the range's leader. They
    /// wait there until the replica knows all of the snapshot.
    pub fn set_follower_reads(&mut self, on: bool) {
        self.follower_reads = on;
    }

    /// A transaction that reads what the statement reads now, whatever this one does later: cursors.
    pub async fn reader(&mut self) -> KvResult<Txn> {
        self.confirm().await?;
        self.settle_spilled().await?;
        let ts = self.snapshot().await?;
        let mut reader = Txn::new(self.core.clone(), self.isolation, true);
        reader.view = View::Drawn(self.pin(ts));
        reader.database = self.database;
        reader.follower_reads = self.follower_reads;
        reader.shadowed = self.shadowed.clone();
        reader.disabled = self.disabled;
        reader.buffer = self.buffer.to_read();
        reader.reads_for = self.reads_for.or(self.id.filter(|_| self.spilled.is_some()));
        reader.reads_before = match self.spilled.is_some() {
            true => Some(self.buffer.pause(Visibility::Newest)),
            false => self.reads_before.clone(),
        };
        Ok(reader)
    }

    /// What a reader of this transaction has read counts as its own.
    pub fn answer_for(&mut self, reader: &mut Txn) {
        self.reads.append(&mut reader.reads);
    }

    /// True when something is buffered.
    pub fn has_writes(&self) -> bool {
        !self.buffer.is_empty() || self.spilled.is_some()
    }

    /// True when the transaction has changed or locked something in a span.
    pub fn has_touched(&self, span: &Span) -> bool {
        self.buffer.range(span, Visibility::Newest).next().is_some()
            || self.locks.is_any_in(span)
            || self.spilled.as_ref().is_some_and(|spilled| spilled.may_be_in(span))
    }

    /// True when intents hold some of what its reads have to see.
    pub fn has_spilled(&self) -> bool {
        self.spilled.is_some() || self.reads_for.is_some()
    }

    /// Rough size of the write buffer in memory.
    pub fn buffered_bytes(&self) -> usize {
        self.buffer.bytes()
    }

    /// The id, drawn now if there is none yet.
    pub(crate) async fn ensure_id(&mut self) -> KvResult<TxnId> {
        if let Some(id) = self.id {
            return Ok(id);
        }
        let id = self.core.ids.next(&self.core.env).await?;
        Ok(self.set_id(id))
    }

    /// The same if it needs no waiting.
    pub(crate) fn try_id(&mut self) -> Option<TxnId> {
        if self.id.is_none() {
            let id = self.core.ids.try_next(&self.core.env)?;
            self.set_id(id);
        }
        self.id
    }

    fn set_id(&mut self, id: TxnId) -> TxnId {
        self.id = Some(id);

        // `pg_locks` and `pg_stat_activity` show the id of a transaction once it has one.
        if let Some(watch) = &self.watch {
            watch.has_id(id);
        }
        id
    }

    /// How long a lock may be waited for.
    pub(crate) fn lock_wait(&self) -> Duration {
        self.lock_timeout.unwrap_or(LOCK_WAIT_MAX)
    }

    /// The timeout of a request for locks, and the milliseconds for each of its waits.
    pub(crate) fn lock_limits(&self, wait: LockWait) -> (Duration, u32) {
        let has_timers = || self.core.env.transport.active_version() >= Version::TIMED_WAITS;
        match self.lock_timeout.filter(|_| wait == LockWait::Block && has_timers()) {
            Some(limit) => {
                (limit.max(LOCK_WAIT_MAX), u32::try_from(limit.as_millis()).unwrap_or(u32::MAX))
            }
            None => (self.lock_wait(), 0),
        }
    }

    /// Takes over the duty to release all locks.
    pub(crate) fn take_locks(&mut self) -> Option<release::Release> {
        self.unlock_all_cached();
        let locks = std::mem::take(&mut self.locks);
        let txn = self.id?;
        (!locks.is_empty()).then(|| release::Release { txn, keys: locks.keys() })
    }
}

impl Drop for Txn {
    fn drop(&mut self) {
        if let (Some(watch), Some(id)) = (&self.watch, self.id) {
            watch.ended(id);
        }
        self.count_calls();
        self.abandon_spilled();
        self.leave_tables();
        if let Some(release) = self.take_locks() {
            release::in_background(&self.core, release);
        }

        // The client should get the answer to its COMMIT before millions of rows are freed.
        if self.buffer.bytes() > savepoint::LARGE_BYTES {
            let buffer = std::mem::take(&mut self.buffer);
            self.core.env.clock.compute(Box::new(move || drop(buffer)));
        }
    }
}
