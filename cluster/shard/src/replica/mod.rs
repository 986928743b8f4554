//! A replica for the evaluation of requests: the data that a range's leader keeps in memory.
//! [`crate::raft`] holds the other half, the replicated log.

pub(crate) mod check_index;
mod forfeits;
pub(crate) mod garbage;
pub(crate) mod handover;
pub(crate) mod heartbeats;
pub(crate) mod intent_count;
mod journal;
mod key_check_trace;
mod key_slots;
pub(crate) mod leadership;
pub(crate) mod load;
pub(crate) mod newest;
pub(crate) mod observer;
mod prepare;
mod prepared_files;
pub(crate) mod recent;
pub(crate) mod reclaim;
mod recount;
pub(crate) mod rollbacks;
mod row_locks;
pub(crate) mod sequences;
pub(crate) mod waits;

use crate::admission::Admission;
use crate::conflict::announced::Announced;
use crate::conflict::commits::Commits;
use crate::env::{StoreEnv, WaitReporter};
use crate::locks::counts::WaitCounts;
use crate::locks::probe::Probes;
use crate::locks::table::LockTable;
use crate::replica::heartbeats::Heartbeats;
use crate::replica::intent_count::IntentCount;
use crate::replica::leadership::Leadership;
use crate::replica::recent::RecentTxns;
use crate::replication::Replication;
use crate::sequencer::Sequencer;
use crate::store::ReplicaSet;
use base::{Key, KvError, RangeId, SpanSet, Timestamp, TxnId};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

/// The state that all replicas of a node share.
pub(crate) struct Env {
    pub(crate) given: StoreEnv,
    pub(crate) waits: Arc<dyn WaitReporter>,
    pub(crate) wait_counts: WaitCounts,
    pub(crate) garbage_budget: Arc<garbage::Budget>,
    /// Transactions whose intents are being resolved in the background, each with the keys that
    /// were found since.
    pub(crate) resolving: Mutex<BTreeMap<TxnId, Vec<Key>>>,
    /// Committed transactions whose intents reads have met.
    pub(crate) commits: Commits,
    pub(crate) announced: Announced,
    /// Some leader may have no forfeits, since the cluster's version has not allowed them.
    pub(crate) lacks_forfeits: AtomicBool,
    pub(crate) leases: crate::read_lease::NodeLeases,
    pub(crate) sql_nodes: reclaim::SqlNodes,
    /// Rows that writing fragments have reported.
    pub(crate) fragment_rows: AtomicU64,
    pub(crate) admission: Admission,
    pub(crate) write_slots: newest::WriteSlots,
    pub(crate) disks: crate::Disks,
    /// The node is handing its ranges over, and takes none back.
    pub(crate) is_stopping: AtomicBool,
    /// The memory of all journals.
    pub(crate) journal_bytes: Arc<AtomicUsize>,
    pub(crate) ingested_keys: AtomicU64,
}

impl Deref for Env {
    type Target = StoreEnv;
    fn deref(&self) -> &StoreEnv {
        &self.given
    }
}

/// One replica of a range.
pub(crate) struct Replica {
    pub(crate) range: RangeId,
    pub(crate) env: Arc<Env>,
    pub(crate) store: Weak<ReplicaSet>,
    pub(crate) replication: Arc<dyn Replication>,
    pub(crate) leadership: Leadership,
    pub(crate) holder: crate::read_lease::holder::LeaseHolder,
    pub(crate) sequencer: Arc<Sequencer>,
    pub(crate) checks: check_index::CheckIndex,
    pub(crate) intents: IntentCount,
    /// When they may be counted again, if their count is unknown.
    next_recount: Mutex<base::MonoTime>,
    /// Transactions that have recently ended. Late copies of their requests must have no effect.
    pub(crate) finished: RecentTxns,
    /// When coordinators were last heard of.
    pub(crate) heartbeats: Heartbeats,
    /// When they have asked that readers wait for their commits.
    pub(crate) reservations: Heartbeats,
    pub(crate) rollbacks: rollbacks::Rollbacks,
    pub(crate) sequences: Mutex<sequences::Sequences>,
    /// Where garbage collection goes on to look for abandoned intents.
    pub(crate) intent_cursor: Mutex<base::Key>,
    locks: Mutex<LockTable>,
    inheritance: Mutex<Option<handover::Inheritance>>,
    pub(crate) garbage: garbage::Garbage,
    pub(crate) journal: journal::Journal,
    prepared_files: prepared_files::PreparedFiles,
    pub(crate) load: load::Load,
    /// Requests that wait until a transaction's intents are resolved here.
    resolved: Mutex<BTreeMap<TxnId, Vec<oneshot::Sender<()>>>>,
    /// The transactions of those requests, each with the one that it waits for.
    intent_waits: Mutex<Vec<(TxnId, TxnId)>>,
    /// Requests that wait until this replica has applied more of the log.
    applied: Mutex<Vec<oneshot::Sender<()>>>,
    /// The highest timestamp written here. On a leader it is at least the timestamp that it drew
    /// when its term began.
    seen: AtomicU64,
    /// See [`newest`].
    versions_floor: AtomicU64,
    /// No bar of a commit is younger. Only a leader knows it.
    newest_bar: AtomicU64,
    /// Each request that changes the members holds a reference.
    pub(crate) member_changes: Arc<()>,
    pub(crate) probes: Probes,
    /// The spans under which the store lists it.
    pub(crate) spans: Mutex<SpanSet>,
    pub(crate) reads: AtomicU64,
    pub(crate) writes: AtomicU64,
}

impl Replica {
    /// Creates a replica that does not serve requests yet.
    pub(crate) fn new(
        range: RangeId,
        env: Arc<Env>,
        store: Weak<ReplicaSet>,
        replication: Arc<dyn Replication>,
    ) -> Arc<Replica> {
        // `prepare` raises this timestamp before the replica serves as a leader.
        let sequencer = Sequencer::new(Timestamp::ZERO, env.config.ts_cache_bytes);
        let spans = replication.descriptor().spans.clone();

        Arc::new(Replica {
            range,
            garbage: garbage::Garbage::new(env.garbage_budget.clone()),
            journal: journal::Journal::new(env.journal_bytes.clone()),
            env,
            store,
            sequencer,
            leadership: Leadership::default(),
            holder: Default::default(),
            prepared_files: Mutex::default(),
            sequences: Mutex::default(),
            checks: check_index::CheckIndex::default(),
            intents: IntentCount::default(),
            next_recount: Mutex::new(base::MonoTime(0)),
            finished: RecentTxns::default(),
            heartbeats: Heartbeats::default(),
            reservations: Heartbeats::default(),
            rollbacks: rollbacks::Rollbacks::default(),
            intent_cursor: Mutex::default(),
            member_changes: Arc::default(),
            locks: Mutex::default(),
            inheritance: Mutex::default(),
            load: load::Load::default(),
            resolved: Mutex::default(),
            intent_waits: Mutex::default(),
            applied: Mutex::default(),
            seen: AtomicU64::new(0),
            versions_floor: AtomicU64::new(0),
            newest_bar: AtomicU64::new(0),
            probes: Probes::default(),
            spans: Mutex::new(spans),
            reads: AtomicU64::new(0),
            writes: AtomicU64::new(0),
            replication,
        })
    }

    /// The highest timestamp written here. All acknowledged writes are at or below it.
    pub(crate) fn seen(&self) -> Timestamp {
        Timestamp(self.seen.load(Ordering::Acquire))
    }

    /// Records that a version was written at this timestamp.
    pub(crate) fn saw(&self, ts: Timestamp) {
        self.seen.fetch_max(ts.0, Ordering::AcqRel);
    }

    /// No bar of the range is younger than this.
    pub(crate) fn newest_bar(&self) -> Timestamp {
        Timestamp(self.newest_bar.load(Ordering::Acquire))
    }

    /// Records that there may be a bar with this timestamp.
    pub(crate) fn note_bar(&self, ts: Timestamp) {
        self.newest_bar.fetch_max(ts.0, Ordering::AcqRel);
    }

    /// Transaction records and lock marks below this may be gone. **For versions, ask [`Replica::safe_point_of`].**
    pub(crate) fn safe_point(&self) -> Timestamp {
        self.replication.safe_point()
    }

    /// Snapshots of these keys below this are refused.
    pub(crate) fn safe_point_of(
        &self,
        keys: crate::sequencer::latches::LatchSpans<'_>,
    ) -> Timestamp {
        self.replication.safe_point_of(keys)
    }

    pub(crate) fn safe_point_of_key(&self, key: &base::Key) -> Timestamp {
        self.safe_point_of(crate::sequencer::latches::LatchSpans::keys(std::slice::from_ref(key)))
    }

    /// No snapshot at or above this is refused.
    pub(crate) fn highest_safe_point(&self) -> Timestamp {
        self.replication.highest_safe_point()
    }

    /// The error for a request that arrives while another replica leads.
    pub(crate) fn not_leader(&self) -> KvError {
        KvError::NotLeader { range: self.range, leader: self.replication.leader() }
    }
}

/// False for a [`record_slot`] or an [`intent_slot`].
pub(crate) fn is_row_key(key: &Key) -> bool {
    key.first() != Some(&0xff)
}

/// The key that represents a transaction's record in latches and timestamp cache. It differs from
/// all row keys, which never start with 0xff, so that requests for the anchor row and for the
/// record do not block each other.
pub(crate) fn record_slot(anchor: &base::api::TxnAnchor) -> Key {
    let mut slot = Vec::with_capacity(anchor.anchor.len() + 17);
    slot.push(0xff);
    slot.extend_from_slice(&anchor.anchor);
    slot.extend_from_slice(&anchor.txn.to_bytes());
    slot.into()
}

/// The key that represents all intents of a transaction in the timestamp cache. Recovery reads it, so
/// that no missing intent is written at the staged timestamp afterwards. The keys of the rows would not
/// do for intents that only check: reads of a row do not move those, or each foreign key to a busy row
/// would delay its commit. Commands that write or remove its check intents latch it.
pub(crate) fn intent_slot(txn: TxnId) -> Key {
    [&[0xff, 0xff][..], &txn.to_bytes()].concat().into()
}
