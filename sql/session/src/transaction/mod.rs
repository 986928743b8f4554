//! An open transaction of a session, and the state of the session's transaction block.

pub(crate) mod action_order;
pub mod exclusion;
pub(crate) mod failed;
pub(crate) mod id;
pub mod info;
pub(crate) mod key_lines;
pub(crate) mod misplaced;
pub(crate) mod modes;
mod owner;
pub mod prepared;
pub(crate) mod prepared_reads;
pub mod prepared_recovery;
pub(crate) mod referential;
mod reuse;
pub(crate) mod shared_snapshot;
mod spill;
mod temporary_oids;
mod uncommitted_types;
pub mod validation;

use crate::depend::Address;
use crate::locks::fence::{Fences, HeldLocks};
use crate::resolve::young_storage::StoredCatalog;
use crate::routine::language::{Cache, CodeStack, Transition};
use crate::state::cancel::Irreversible;
use crate::state::guc::{Guc, GucMark};
use crate::state::session_state::{Modes, SessionState};
use base::Timestamp;
use catalog::{CatalogChanges, CatalogSnapshot, Oid, Pin, TableLock};
use executor::{Deferred, DeferredMark};
use failed::Failed;
use id::TransactionIdSlot;
use info::Pins;
use referential::ConstraintModes;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use txn::{Isolation, SavepointId, Txn};
use uncommitted_types::UncommittedTypes;

static NEXT_CHANGES: AtomicU64 = AtomicU64::new(1);

thread_local! {
    /// A copy needs no memory of its own.
    static NO_CHANGES: CatalogChanges = CatalogChanges::default();
}

/// A transaction with what SQL keeps beside it.
pub struct Transaction {
    pub txn: Txn,
    pub isolation: Isolation,
    pub(crate) is_read_only: bool,
    /// Only `sharddb.read_at` has made it so.
    pub(crate) is_read_only_for_past: bool,
    /// What it has changed in the catalog.
    pub changes: CatalogChanges,
    /// Another number, never used before in this process, with every change of `changes`.
    pub changes_version: u64,
    /// Tables that its statement has changed in transactions of their own.
    pub changed_apart: BTreeSet<Oid>,
    /// The types among `changes`, as the session sees them.
    pub(crate) uncommitted_types: UncommittedTypes,
    pub(crate) savepoints: Vec<Savepoint>,
    /// Tables that it has used.
    pub pins: Pins,
    /// Tables that it has written rows to.
    pub written: BTreeSet<Oid>,
    /// From its first SELECT … FOR UPDATE on, by which `postgres_fdw` finds the rows that it changes.
    pub(crate) text_aliases: Option<types::tid::TextAliasScope>,
    /// Storages that it has made, for tables old and new.
    pub new_storages: Vec<u32>,
    /// The lent OIDs that a rollback releases, and those that the commit does.
    pub(crate) drawn_oids: Vec<Oid>,
    pub(crate) freed_oids: Vec<Oid>,
    /// Tables whose fence it has.
    pub fences: Fences,
    /// Set if it may only compute the condition of a domain: whether a function has asked for a table.
    pub(crate) wants_tables: Option<bool>,
    /// What deferred constraints have to say at its end.
    pub deferred: Deferred,
    /// The lines from which COPY has its keys, until these are checked.
    pub(crate) copied_keys: Option<Box<key_lines::KeyLines>>,
    /// What the large objects show that are open only for reading, by descriptor.
    pub(crate) large_object_views: Vec<Option<Arc<txn::CursorView>>>,
    /// Its end may leave keys to be deleted.
    pub has_garbage: bool,
    /// See [`txn::TxnClient::place_index`].
    pub placed_indexes: Vec<Arc<base::colocation::NewIndex>>,
    /// See [`txn::TxnClient::place_storage`].
    pub placed_storages: Vec<txn::PlacedStorage>,
    /// True once a statement has run: the isolation level is settled.
    pub has_run: bool,
    /// With one snapshot for all statements: the catalog before it was drawn, which the system relations show.
    pub(crate) first_catalog: Option<Arc<CatalogSnapshot>>,
    /// What it has read of the catalog at its snapshot.
    pub(crate) stored: StoredCatalog,
    /// SERIALIZABLE: the tables that a return to a savepoint has unlocked, with their first use. Their reads still count.
    pub(crate) unlocked_tables: std::collections::BTreeMap<Oid, base::Timestamp>,
    /// The innermost function is not volatile, so it reads at its caller's snapshot.
    pub(crate) is_in_stable_function: bool,
    /// The last plan has failed before it began, inside of so many functions.
    pub(crate) unstarted_at: Option<usize>,
    /// Keep the snapshots that it has exported.
    pub(crate) exported: Vec<shared_snapshot::Export>,
    /// `now()` in it, microseconds since 2000.
    pub started: i64,
    /// Its number, once it was asked for.
    pub id: TransactionIdSlot,
    /// What it keeps of the functions that it has called.
    pub functions: Cache,
    /// The rows that a trigger sees as tables.
    pub(crate) transition: Option<Arc<Transition>>,
    /// What a command has named to be dropped, while event triggers wait for its end.
    pub named_drops: Option<Vec<Address>>,
    /// Tables whose triggers are running, or whose writer calls functions. No DDL may change them.
    pub firing: Vec<Oid>,
    /// Tables whose new storage is being filled, with the old one. Functions that run meanwhile read that.
    pub rewritten: Vec<Arc<catalog::Table>>,
    /// The code that runs in it.
    pub calls: CodeStack,
    /// How many blocks of code that handle errors are open.
    pub(crate) guards: u32,
    /// A procedure may end it: its statement is a transaction of its own, or part of a pipeline.
    pub can_end: bool,
    /// How many transactions its statement has ended before: it cannot be run again then.
    pub endings: u32,
    /// Its statement has committed its last step apart from it, so no interrupt may fail that statement any more.
    pub last_step: Option<Irreversible>,
}

/// A SAVEPOINT.
pub(crate) struct Savepoint {
    pub name: String,
    pub id: SavepointId,
    pub changes: CatalogChanges,
    /// How many storages the transaction had made.
    pub new_storages: usize,
    /// The locks that the transaction had on tables.
    pub locks: HeldLocks,
    /// The large objects that were open, by descriptor.
    pub large_objects: Vec<Option<Oid>>,
    pub undo: UndoMark,
}

/// The state of a session and its transaction that both a savepoint and a retry return to.
pub(crate) struct UndoMark {
    pub guc: GucMark,
    pub constraints: ConstraintModes,
    pub deferred: DeferredMark,
    /// What had been notified.
    pub pending: (usize, usize),
    /// What SET TRANSACTION had said.
    pub modes: Modes,
    /// [`Transaction::is_read_only`] and [`Transaction::is_read_only_for_past`].
    pub read_only: (bool, bool),
    /// A retry gives back all advisory locks that were taken since, and a savepoint only those of the transaction.
    pub advisory: u64,
    /// Number of the session's newest portal.
    pub portal: u64,
    /// The length of [`Transaction::firing`], and the tables of the running trigger. A cancelled statement leaves its own.
    pub firing: usize,
    pub transition: Option<Arc<Transition>>,
    /// The length of [`Transaction::rewritten`].
    pub rewritten: usize,
}

/// Where a session stands between statements.
#[derive(Default)]
pub(crate) enum State {
    /// Outside of any transaction.
    #[default]
    Idle,
    /// Inside a query string of several statements, or a pipeline that awaits its Sync.
    Implicit(Box<Transaction>),
    /// Inside BEGIN … COMMIT.
    Block(Box<Transaction>),
    /// A statement of the block has failed.
    Failed(Failed),
}

impl Transaction {
    /// Nothing has happened in it yet.
    pub fn new(
        shared: &Arc<SessionState>,
        txn: Txn,
        isolation: Isolation,
        is_read_only: bool,
        started: i64,
    ) -> Transaction {
        // Other sessions see the transaction there: `pg_stat_activity` shows when it began.
        shared.transaction.begin(started);

        Transaction {
            txn,
            isolation,
            is_read_only,
            is_read_only_for_past: false,
            changes: NO_CHANGES.with(CatalogChanges::clone),
            changes_version: 0,
            changed_apart: BTreeSet::new(),
            uncommitted_types: UncommittedTypes::new(shared.clone()),
            savepoints: Vec::new(),
            pins: Pins::new(shared.transaction.clone()),
            written: BTreeSet::new(),
            text_aliases: None,
            new_storages: Vec::new(),
            drawn_oids: Vec::new(),
            freed_oids: Vec::new(),
            fences: Fences::new(shared.clone()),
            wants_tables: None,
            deferred: Deferred::default(),
            copied_keys: None,
            large_object_views: Vec::new(),
            has_garbage: false,
            placed_indexes: Vec::new(),
            placed_storages: Vec::new(),
            has_run: false,
            first_catalog: None,
            stored: StoredCatalog::default(),
            unlocked_tables: Default::default(),
            is_in_stable_function: false,
            unstarted_at: None,
            exported: Vec::new(),
            started,
            id: TransactionIdSlot::default(),
            functions: Cache::default(),
            transition: None,
            named_drops: None,
            firing: Vec::new(),
            rewritten: Vec::new(),
            calls: CodeStack::default(),
            guards: 0,
            can_end: false,
            endings: 0,
            last_step: None,
        }
    }

    /// `changes` are different now.
    pub fn changed(&mut self) {
        self.changes_version = NEXT_CHANGES.fetch_add(1, Ordering::Relaxed);
        self.uncommitted_types.follow(&self.changes);
    }

    /// The snapshot of its next statement, if that is taken already and DDL may have run since.
    pub(crate) fn old_snapshot(&self, shared: &SessionState) -> Option<Timestamp> {
        let stays = self.isolation != Isolation::ReadCommitted
            || self.is_in_stable_function && shared.code_depth.load(Ordering::Relaxed) > 0;
        let at = self.txn.snapshot_ts().filter(|_| stays)?;

        let has_own_ddl = self.isolation != Isolation::ReadCommitted && !self.changes.is_empty();
        let is_old = has_own_ddl || !shared.engine.catalog().is_unchanged_since(at);
        (is_old || self.stored.corrections(at).next().is_some()).then_some(at)
    }

    /// True when it uses the table already in this way, or in one that keeps more others out.
    pub(crate) fn has_pinned(&self, table: Oid, lock: TableLock) -> bool {
        self.pins.on(table).any(|pin| pin.lock() >= lock)
    }

    /// The locks that it holds on a table, as pins or fences.
    pub fn locks_on(&self, table: Oid) -> Vec<TableLock> {
        self.pins.on(table).map(Pin::lock).chain(self.fences.locks_on(table)).collect()
    }

    /// All its pins and granted fences.
    pub fn held_locks(&self) -> HeldLocks {
        let fences = self.fences.taken().into_iter().map(|(table, fence)| (table, fence.lock));
        self.pins.iter().map(|pin| (pin.table(), pin.lock())).chain(fences).collect()
    }

    /// Position of the innermost savepoint with this name.
    pub(crate) fn find_savepoint(&self, name: &str) -> Option<usize> {
        self.savepoints.iter().rposition(|savepoint| savepoint.name == name)
    }
}

/// Begins a transaction of the store under the session's settings.
pub fn begin(shared: &SessionState, guc: &Guc, isolation: Isolation) -> Txn {
    // A read-only transaction may write to temporary tables and large objects. So its statements are
    // checked, and not what the store is told.
    let mut txn = shared.engine.client().begin(store_isolation(shared, isolation), false);
    txn.set_watch(shared.transaction.rows.clone());
    configure(&mut txn, shared, guc);
    txn
}

fn store_isolation(shared: &SessionState, isolation: Isolation) -> Isolation {
    if shared.is_in_past() { Isolation::RepeatableRead } else { isolation }
}

fn configure(txn: &mut Txn, shared: &SessionState, guc: &Guc) {
    txn.set_database(shared.database);
    shared.past().into_iter().for_each(|past| txn.set_snapshot(past.at));
    txn.set_lock_timeout(guc.derived().lock_timeout);
    txn.set_spill_bytes(guc.derived().spill_bytes);
    txn.disable_shortcuts(guc.derived().disabled_shortcuts);
    txn.set_follower_reads(guc.derived().follower_reads);
}
