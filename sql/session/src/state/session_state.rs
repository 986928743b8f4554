//! What outlives a statement and is reached from several places at once: the session's functions
//! run while the session itself is busy with the statement that calls them.

use super::cancel::{CancelToken, out_of_memory};
use super::engine::Engine;
use super::guc::{ExtraChecks, Guc, INHERITED, Identity};
use super::listed_cursors::ListedCursors;
use super::listed_session::SessionInfo;
use super::notify::{Inbox, Pending};
use super::past::Past;
use super::prefetch::Prefetch;
use super::random::Random;
use super::running_script::RunningScript;
use crate::audit::Trail;
use crate::delegation::shadow::Shadow;
use crate::portal::Portals;
use crate::portal::current_row::CursorRows;
use crate::prepare::prepared::Statement;
use crate::routine::user_ordering::Orders;
use crate::transaction::info::TransactionInfo;
use crate::transaction::referential::ConstraintModes;
use catalog::{BULK_VALUES, CatalogSnapshot, Database, DdlEvent, FenceOwner, Oid, Role, Sequence};
use catalog::{OrderedSequences, SequenceValues};
use executor::spill::ResourceLimits;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use types::{Datum, Drafts, Settings, SqlError, SqlResult};

/// Functions called one by the other from which on none pauses.
pub(crate) const PAUSING_DEPTH_MAX: u32 = 8;

/// Microseconds between 1970 and 2000.
pub(crate) const EPOCH_MICROS: i64 = 946_684_800_000_000;

/// The shared part of a session. New state that outlives a transaction must go with delegated ones, or keep them at their gateway.
pub struct SessionState {
    pub engine: Arc<Engine>,
    pub database: Oid,
    pub database_name: String,
    /// The role that has logged in. As whom the session acts now is in its parameters.
    pub login: Oid,
    pub process_id: i32,
    /// Unique within the process.
    pub session_id: u64,
    pub cancel: Arc<CancelToken>,
    pub guc: Mutex<Guc>,
    pub(crate) sequences: Mutex<SessionSequences>,
    /// Those of its temporary objects that may be reused.
    pub(crate) lent_oids: Mutex<rustc_hash::FxHashSet<Oid>>,
    /// Notices of functions, sent with the next message.
    pub notices: Mutex<Vec<SqlError>>,
    /// Prepared statements by name.
    pub statements: Mutex<FxHashMap<String, Arc<Statement>>>,
    /// What names stood for before PREPARE and DEALLOCATE in the running statement, which may be retried.
    pub(crate) former_statements: Mutex<Vec<(String, Option<Arc<Statement>>)>>,
    /// Cursors, for `pg_cursors`.
    pub cursors: Arc<ListedCursors>,
    /// For `random()`.
    pub(crate) random: Mutex<Random>,
    /// The time of the last `uuidv7()`, in nanoseconds.
    pub(crate) last_uuid_nanos: Mutex<i64>,
    /// What an event trigger can ask, while one runs.
    pub(crate) happened: Mutex<Option<Arc<EventTriggerState>>>,
    /// The modes of the newest transaction.
    pub(crate) modes: Mutex<Modes>,
    /// Portals and cursors.
    pub(crate) portals: Portals,
    /// What others may know of its transaction.
    pub transaction: Arc<TransactionInfo>,
    /// What the transaction has notified, and which channels it has changed.
    pub(crate) pending: Mutex<Pending>,
    /// Notifications for its client.
    pub(crate) inbox: Arc<Inbox>,
    /// The rows on which cursors stand.
    pub(crate) current_rows: Mutex<CursorRows>,
    /// Values of types that functions of users put in order.
    pub(crate) orders: Mutex<Orders>,
    /// Large objects that the transaction has opened, by their numbers in the session.
    pub(crate) large_objects: Mutex<Vec<Option<OpenLargeObject>>>,
    /// What it has said about constraints.
    pub constraints: Mutex<ConstraintModes>,
    /// How many triggers run, one because of the other.
    pub trigger_depth: AtomicU32,
    /// True once it has made a temporary table to which commits do something.
    pub has_commit_actions: AtomicBool,
    /// How many functions are running, one called by the other.
    pub(crate) code_depth: AtomicU32,
    /// The script of an extension that runs, and that depth in its own statements.
    pub(crate) script: Mutex<Option<(RunningScript, u32)>>,
    pub(crate) domain_checks: super::domain_checks::PendingChecks,
    /// Bytes of its temporary files.
    pub(crate) temp_bytes: Arc<AtomicU64>,
    /// Types as its transaction has changed them.
    pub(crate) drafts: Drafts,
    /// Where `sharddb.read_at` has taken it.
    pub(crate) past: Mutex<Option<Arc<Past>>>,
    pub(crate) audit: Trail,
    pub(crate) is_replication: bool,
    pub(crate) info: Arc<SessionInfo>,
    /// So many of the notices have been sent while their statement runs. Another attempt does not repeat them.
    pub(crate) notices_sent: AtomicUsize,
    /// The bytes of indexes, as the statement of this time has found them.
    pub sizes: Mutex<(i64, Sizes)>,
    pub(crate) shown_ids: Mutex<crate::monitor::ages::ShownIds>,
    /// The server has opened it for its own work, such as an automatic ANALYZE.
    pub(crate) is_internal: AtomicBool,
    /// It has made temporary replication slots.
    pub(crate) has_slots: AtomicBool,
    /// It applies the changes of a subscription.
    pub(crate) is_subscriber: AtomicBool,
    /// A job has opened it [in the name of a role](super::unattended).
    pub(crate) is_unattended: AtomicBool,
    /// The role whose rights a function of the server has [borrowed](super::unattended::Borrowed) for a statement, or 0.
    pub(crate) borrowed: AtomicU32,
    /// It commits with the next transaction that writes to its table.
    pub(crate) copy_checkpoint: Mutex<Option<replication::subscription::CopyCheckpoint>>,
    /// Its writes commit only while this job has not changed hands.
    pub(crate) job: std::sync::OnceLock<jobs::Claim>,
    pub remotes: crate::foreign::Remotes,
    /// If it works for a session of another node.
    pub(crate) shadow: Option<Box<Shadow>>,
}

/// By storage and the id of an index.
pub(crate) type Sizes = BTreeMap<(u32, u16), u64>;

/// What SET TRANSACTION has said, as functions and SHOW tell it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Modes {
    /// The isolation level by name: READ UNCOMMITTED is shown as such, though it is none.
    pub isolation: &'static str,
    pub is_read_only: bool,
    /// Shown, and of no other use: here no transaction that only reads has to wait or fails.
    pub is_deferrable: bool,
}

/// What the session knows of sequences it has used: currval, lastval.
#[derive(Default)]
pub(crate) struct SessionSequences {
    /// Last value that nextval returned, by sequence.
    pub current: FxHashMap<Oid, i64>,
    /// The sequence of the last nextval.
    pub last: Option<Oid>,
    /// What `current` had before the first change behind each mark of the present statement.
    former: Vec<(Oid, Option<i64>)>,
    /// Where those behind the innermost mark begin.
    former_start: usize,
    /// How many values the present statement has taken, by counter.
    taken: FxHashMap<u32, i64>,
    /// The sequences of which it has taken many.
    in_bulk: Vec<Arc<Sequence>>,
    /// The first values that it has drawn, with their counters.
    drawn: Vec<(u32, i64)>,
    /// Values of an attempt that was undone, by counter, the next one last.
    unused: FxHashMap<u32, Vec<i64>>,
    /// By counter and generation.
    prefetches: FxHashMap<(u32, u64), Prefetch>,
}

/// What `currval` and `lastval` have answered before a statement.
#[derive(Clone, Copy)]
pub(crate) struct CurrentMark {
    start: usize,
    outer_start: usize,
    last: Option<Oid>,
}

/// A statement that has drawn more values leaves a gap when it runs again.
const DRAWN_KEPT: usize = 16_384;

impl SessionSequences {
    pub(crate) fn note_value(&mut self, sequence: &Sequence, value: i64) {
        self.set_current(sequence.oid, value);
        self.last = Some(sequence.oid);
        if self.drawn.len() < DRAWN_KEPT {
            self.drawn.push((sequence.storage_id, value));
        }
    }

    pub(crate) fn set_current(&mut self, sequence: Oid, value: i64) {
        let former = self.current.insert(sequence, value);
        if !self.former[self.former_start..].iter().any(|(oid, _)| *oid == sequence) {
            self.former.push((sequence, former));
        }
    }

    pub(crate) fn mark_current(&mut self) -> CurrentMark {
        let start = self.former.len();
        let outer_start = std::mem::replace(&mut self.former_start, start);
        CurrentMark { start, outer_start, last: self.last }
    }

    /// `currval` and `lastval` answer as at the mark, which stays.
    pub(crate) fn restore_current(&mut self, mark: CurrentMark) {
        self.former_start = mark.start.min(self.former.len());
        for (oid, former) in self.former.drain(self.former_start..).rev() {
            match former {
                Some(value) => self.current.insert(oid, value),
                None => self.current.remove(&oid),
            };
        }
        self.last = mark.last;
    }

    /// Keeps only what the marks around this one need, so that a loop of statements adds nothing.
    pub(crate) fn release_current(&mut self, mark: CurrentMark) {
        self.former_start = mark.outer_start.min(self.former.len());
        for at in (mark.start..self.former.len()).rev() {
            let sequence = self.former[at].0;
            if self.former[self.former_start..at].iter().any(|(oid, _)| *oid == sequence) {
                self.former.remove(at);
            }
        }
    }

    /// The place for [`SessionSequences::reuse_since`].
    pub(crate) fn mark(&self) -> usize {
        self.drawn.len()
    }

    /// The next attempt of a statement gets the values again that were drawn since the mark.
    pub(crate) fn reuse_since(&mut self, mark: usize) {
        self.expire_prefetches();
        for (counter, value) in self.drawn.drain(mark.min(self.drawn.len())..).rev() {
            self.unused.entry(counter).or_default().push(value);
        }
    }

    pub(crate) fn take_unused(&mut self, sequence: &Sequence) -> Option<i64> {
        self.unused.get_mut(&sequence.storage_id)?.pop()
    }

    /// Hands the node all values of an ordered sequence that the statement holds, the last one first. Those of an undone attempt
    /// are older than its snapshot, so they come again only if nobody has drawn since.
    pub(crate) fn put_back(&mut self, ordered: &OrderedSequences, sequence: &Arc<Sequence>) {
        ordered.put_back(sequence, std::mem::take(&mut self.prefetch(sequence).values));
        for value in self.unused.remove(&sequence.storage_id).unwrap_or_default() {
            ordered.put_back(sequence, SequenceValues::single(sequence, value));
        }
    }

    pub(crate) fn prefetch(&mut self, sequence: &Arc<Sequence>) -> &mut Prefetch {
        let entry = self.prefetches.entry((sequence.storage_id, sequence.generation));
        entry.or_insert_with(|| Prefetch::new(sequence.clone()))
    }

    /// After an error, the rows that were announced do not come.
    pub(crate) fn expire_prefetches(&mut self) {
        self.prefetches.values_mut().for_each(Prefetch::expire);
    }

    pub(crate) fn forget_unused(&mut self) {
        self.expire_prefetches();
        self.unused.clear();
    }

    /// Counts a value that the statement takes.
    pub(crate) fn count_value(&mut self, sequence: &Arc<Sequence>) {
        let taken = self.taken.entry(sequence.storage_id).or_default();
        if *taken == BULK_VALUES {
            self.in_bulk.push(sequence.clone());
        }
        *taken += 1;
    }

    /// Returns the sequences of which the statement has taken many values or left some, and how many it has taken.
    pub(crate) fn end_statement(&mut self, engine: &Engine) -> Vec<(Arc<Sequence>, i64)> {
        self.former.clear();
        self.former_start = 0;
        if self.taken.is_empty()
            && self.prefetches.is_empty()
            && self.drawn.is_empty()
            && self.unused.is_empty()
        {
            return Vec::new();
        }

        for own in self.prefetches.values().filter(|own| !own.values.is_empty()) {
            engine.counters().ordered.put_back(&own.sequence, own.values);
            self.in_bulk.retain(|other| other.storage_id != own.sequence.storage_id);
            self.in_bulk.push(own.sequence.clone());
        }
        self.prefetches.clear();

        let counted = |sequence: Arc<Sequence>| {
            let taken = self.taken[&sequence.storage_id];
            (sequence, taken)
        };
        let in_bulk = self.in_bulk.drain(..).map(counted).collect();
        self.taken.clear();
        self.drawn.clear();
        self.unused.clear();
        in_bulk
    }
}

impl SessionState {
    /// True if the session gets each value of the sequence from its leader, and false if from a block of the node.
    pub(crate) fn draws_in_order(&self, sequence: &Sequence) -> bool {
        OrderedSequences::covers(sequence) && self.guc.lock().derived().strict_sequences
    }
}

/// The role that does the server's own work.
pub(crate) fn oldest_superuser(catalog: &CatalogSnapshot) -> SqlResult<&Arc<Role>> {
    let role = catalog.roles().filter(|role| role.is_superuser).min_by_key(|role| role.oid);
    role.ok_or_else(|| crate::access::refused("there is no superuser"))
}

impl SessionState {
    /// The state of a session that begins.
    pub(crate) fn new(
        engine: Arc<Engine>,
        database: &Database,
        login: Oid,
        info: &Arc<SessionInfo>,
        guc: Guc,
    ) -> SessionState {
        // Sessions that begin at the same time differ in their ids, and those of other nodes in the
        // node.
        let seed = engine.clock().now().0 ^ (info.id << 32);
        let sequence = engine.clock().wall_millis() ^ (engine.node().0 << 48);

        SessionState {
            engine,
            database: database.oid,
            database_name: database.name.clone(),
            login,
            process_id: info.process_id,
            session_id: info.id,
            cancel: info.cancel.clone(),
            guc: Mutex::new(guc),
            sequences: Mutex::new(SessionSequences::default()),
            lent_oids: Mutex::default(),
            notices: Mutex::new(Vec::new()),
            random: Mutex::new(Random::new(seed, sequence)),
            last_uuid_nanos: Mutex::new(i64::MIN),
            statements: Mutex::default(),
            former_statements: Mutex::default(),
            cursors: info.cursors.clone(),
            happened: Mutex::default(),
            modes: Mutex::default(),
            portals: Portals::default(),
            transaction: info.transaction.clone(),
            pending: Mutex::default(),
            inbox: Arc::default(),
            current_rows: Mutex::default(),
            orders: Mutex::default(),
            large_objects: Mutex::default(),
            constraints: Mutex::default(),
            trigger_depth: AtomicU32::new(0),
            has_commit_actions: AtomicBool::new(false),
            code_depth: AtomicU32::new(0),
            domain_checks: Default::default(),
            temp_bytes: Arc::default(),
            drafts: Drafts::default(),
            past: Mutex::default(),
            audit: Trail::default(),
            is_replication: false,
            info: info.clone(),
            notices_sent: Default::default(),
            sizes: Mutex::default(),
            shown_ids: Mutex::default(),
            is_internal: AtomicBool::default(),
            has_slots: AtomicBool::new(false),
            is_subscriber: AtomicBool::default(),
            script: Mutex::default(),
            is_unattended: AtomicBool::default(),
            borrowed: AtomicU32::new(0),
            copy_checkpoint: Mutex::default(),
            job: Default::default(),
            remotes: Default::default(),
            shadow: None,
        }
    }

    /// The state for the server's own work in a database that this session's transaction is making. Functions may rely
    /// on the search path, which is that of the database `settings_of`.
    pub fn in_database(
        &self,
        catalog: &CatalogSnapshot,
        database: &Database,
        settings_of: Oid,
    ) -> SqlResult<Arc<SessionState>> {
        let role = oldest_superuser(catalog)?;
        let mut guc = Guc::new(role.oid, &role.name, true);
        let settings = catalog.db_role_settings(settings_of).flat_map(|own| &own.settings);
        for setting in settings.filter(|own| INHERITED.contains(&own.name.as_str())) {
            guc.set_initial(&setting.name, &setting.value)?;
        }

        let state = SessionState::new(self.engine.clone(), database, role.oid, &self.info, guc);
        Ok(Arc::new(SessionState { drafts: self.drafts.clone(), cursors: Arc::default(), ..state }))
    }

    /// Whether the statement should let others run first. Deep in calls it goes on: after a pause all
    /// of them are polled again from the outermost one, which may take longer than a time slice.
    pub fn is_time_slice_over(&self) -> bool {
        self.code_depth.load(Ordering::Relaxed) < PAUSING_DEPTH_MAX
            && self.engine.clock().is_time_slice_over()
    }

    /// What input and output of values depend on, as of now.
    pub fn settings(&self) -> Settings {
        let (active, guc) = (self.engine.client().active_version(), self.guc.lock());
        let mut settings = guc.derived().types.clone();
        settings.has_versioned_tids = active >= base::Version::VERSIONED_TIDS;
        settings.inline_bytes_max = Some(guc.derived().inline_bytes_max);
        settings
    }

    /// See [`grammar::check_code_strings`].
    pub(crate) fn check_code_strings(&self, code: &str) -> SqlResult<()> {
        let have_escapes = self.guc.lock().derived().types.strings_have_escapes;
        if have_escapes { grammar::check_code_strings(code) } else { Ok(()) }
    }

    /// The settings of a running statement with the present time zone and formats, if it has changed these.
    pub(crate) fn changed_settings(&self, known: &Settings) -> Option<Settings> {
        fn formats(of: &Settings) -> impl PartialEq + '_ {
            let times = (&of.time_zone, &of.date_style, &of.date_order, &of.interval_style);
            let locales = (&of.lc_monetary, &of.lc_numeric, &of.lc_time);
            let switches = (of.xml_is_document, of.array_nulls, of.quotes_all_identifiers);
            (times, locales, of.extra_float_digits, &of.bytea_output, switches)
        }

        let guc = self.guc.lock();
        let now = &guc.derived().types;
        if formats(now) == formats(known) {
            return None;
        }
        Some(Settings {
            transaction_timestamp: known.transaction_timestamp,
            statement_timestamp: known.statement_timestamp,
            names: known.names.clone(),
            reads_former_labels: known.reads_former_labels,
            inline_bytes_max: known.inline_bytes_max,
            has_versioned_tids: known.has_versioned_tids,
            ..now.clone()
        })
    }

    /// The version of PostgreSQL that it answers as.
    pub fn postgres_version(&self) -> types::PostgresVersion {
        self.guc.lock().postgres_version()
    }

    /// True if it applies the changes of a subscription.
    pub(crate) fn is_subscriber(&self) -> bool {
        self.is_subscriber.load(Ordering::Relaxed)
    }

    /// Who the session is, and as whom it acts.
    pub(crate) fn identity(&self) -> Identity {
        self.guc.lock().derived().identity
    }

    /// What PL/pgSQL looks for besides errors.
    pub(crate) fn extra_checks(&self) -> ExtraChecks {
        self.guc.lock().derived().extra_checks
    }

    /// True when a Boolean parameter is off.
    pub(crate) fn is_off(&self, parameter: &str) -> bool {
        self.guc.lock().get(parameter) == Some("off")
    }

    /// Keeps a notice for the client.
    pub fn notice(&self, notice: SqlError) {
        self.notices.lock().push(notice);
    }

    /// The error that the running statement has to end with, once there is a reason.
    pub fn interrupted(&self) -> Option<SqlError> {
        self.cancel.interrupted(&**self.engine.clock()).or_else(out_of_memory)
    }

    /// What the session may use for rows that operators and cursors keep.
    pub fn limits(&self) -> ResourceLimits {
        let guc = self.guc.lock();
        ResourceLimits {
            work_mem: guc.derived().work_mem,
            file_limit: guc.derived().temp_file_limit,
            used: self.temp_bytes.clone(),
            transaction_bytes_max: guc.derived().transaction_bytes_max,
            space: self.engine.temp().clone(),
        }
    }

    /// Microseconds since 2000.
    pub fn now_micros(&self) -> i64 {
        let skew = self.shadow.as_ref().map_or(0, |shadow| shadow.skew.load(Ordering::Relaxed));
        self.engine.clock().wall_micros() as i64 - EPOCH_MICROS + skew
    }

    /// This session as the owner of fences.
    pub fn fence_owner(&self) -> FenceOwner {
        FenceOwner {
            node: self.engine.node(),
            session: self.session_id,
            process_started: self.engine.started_millis(),
        }
    }

    /// The name of the schema that holds the session's temporary tables.
    pub fn temp_schema_name(&self) -> String {
        catalog::CatalogSnapshot::temporary_schema_name(
            self.engine.node().0,
            self.process_id.into(),
        )
    }
}

/// What functions can ask while an event trigger runs.
#[derive(Default)]
pub(crate) struct EventTriggerState {
    pub(crate) event: DdlEvent,
    /// Rows of `pg_event_trigger_ddl_commands`.
    pub(crate) commands: Vec<Vec<Datum>>,
    /// Rows of `pg_event_trigger_dropped_objects`.
    pub(crate) dropped: Vec<Vec<Datum>>,
}

/// An open object.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenLargeObject {
    pub(crate) oid: Oid,
    pub(crate) may_write: bool,
    pub(crate) position: u64,
}
