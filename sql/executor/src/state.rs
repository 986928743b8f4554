//! What a run carries along.

use crate::Context;
use crate::cte::CteRows;
use crate::errors::ExecResult;
use crate::host::Surroundings;
use crate::host::TableUse;
use crate::op::{BuildSide, Operator, PrefetchedRows, ScanDirection, build};
use crate::owner::TxnOwner;
use crate::reuse::BatchPool;
use crate::reuse::idle::Buffers;
use crate::runtime_filters::RuntimeFilters;
use crate::spill::ResourceLimits;
use crate::subplan::SpilledRows;
use crate::write::{InheritedRows, ParentChecks, References, Spilling};
use base::RowBuffer;
use plan::batch::Batch;
use plan::eval::{Answers, Env, Largest, SearchedArrays};
use plan::physical::{Pace, PhysicalPlan, Scan};
use plan::{OutputColumn, Plan};
use rustc_hash::FxHashMap;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, sqlstate};

/// Most bytes that the operators of one statement may hold at a time; beyond it the statement fails
/// with 53200 and no other statement is harmed.
pub(crate) const MEMORY_MAX: usize = 512 << 20;

/// Bytes of all operators from which on the large ones write their rows to files, whatever `work_mem`
/// says: half of what there is, as some operators can only hold their rows.
const SHORT_FROM: usize = MEMORY_MAX / 2;

/// An operator that holds less than this is not a large one.
const LARGE_FROM: usize = 4 << 20;

/// An operator that holds less than the least `work_mem` never asks what the session allows.
const SMALL_MAX: usize = 64 << 10;

/// A look for a cancel request reads the clock, which costs as much as an operator's step over one row. So the steps
/// after a look, and the first ones of a run, do without, as long as each has few rows.
pub(crate) const UNCHECKED_CALLS: u32 = 16;
const UNCHECKED_ROWS_MAX: u64 = 16;

/// A larger buffer for stored rows is not kept.
const STORED_BYTES_MAX: usize = 64 << 10;

/// The state of a run.
pub struct State {
    pub plan: Arc<Plan>,
    pub params: Arc<[Datum]>,
    /// Outer rows of correlated subqueries: values by number.
    pub outer: Vec<Datum>,
    /// What expressions have waited for.
    pub answers: Answers,
    pub(crate) calls: crate::awaited::Calls,
    pub host: Arc<dyn Surroundings>,
    pub settings: Settings,
    /// Rows written.
    pub affected: u64,
    /// The reader of the plan may stop before its end.
    pub(crate) is_read_lazily: bool,
    /// See [`crate::Execution::give_rows_before_error`].
    pub(crate) gives_rows_before_error: bool,
    /// See [`crate::Execution::search_optimistically`].
    pub(crate) search_floor: Option<base::Timestamp>,
    /// An operator, and how many of its rows that reader is sure to ask for.
    pub(crate) demand: Option<(usize, usize)>,
    /// Set if the plan scrolls.
    pub(crate) direction: Option<ScanDirection>,
    /// Rows of WITH queries, by number.
    pub ctes: FxHashMap<usize, CteRows>,
    /// Rows that are kept for all runs of the plan around them, by the operator that does so.
    pub(crate) steady: FxHashMap<usize, CteRows>,
    /// Tables of such rows, by the joins that have built them.
    pub(crate) tables: FxHashMap<usize, BuildSide>,
    /// Rows of quantified subqueries that are too large for a table, by the places of these among the awaited.
    pub(crate) spilled_tests: FxHashMap<usize, Arc<SpilledRows>>,
    /// Foreign keys to check at the end of the statement.
    pub references: References,
    /// What writes to several tables have done, for triggers of the table that the statement names.
    pub(crate) seen: InheritedRows,
    pub(crate) spilling: Spilling,
    /// What queries of rules have returned.
    pub(crate) rule_results: Vec<RuleResult>,
    /// Counters of the operators, for EXPLAIN ANALYZE.
    pub stats: Option<Vec<NodeStats>>,
    pub(crate) parallel_joins: FxHashMap<usize, crate::parallel::JoinStats>,
    /// What scans of the past have opened, by the operator, and for which time.
    pub(crate) pasts: FxHashMap<usize, (Option<i64>, Box<dyn crate::host::PastRows>)>,
    memory: usize,
    /// A function has made a set of many rows. They are not part of `memory`.
    has_large_set: bool,
    /// The part of it that outlasts a plan which runs again and again.
    lasting: usize,
    /// What the session allows, once an operator has asked.
    limits: Option<ResourceLimits>,
    searched: SearchedArrays,
    /// How large the results of calls have been since an operator last asked.
    pub(crate) largest: Largest,
    /// What hash joins have told the scans below them.
    pub(crate) runtime_filters: RuntimeFilters,
    /// The search for nearest vectors below the sort that is reading its input.
    pub(crate) search_round: crate::op::SearchRound,
    pub(crate) search_levels: crate::op::SearchLevels,
    /// What was read for subqueries before they run.
    pub(crate) ahead: PrefetchedRows,
    pub(crate) pool: BatchPool,
    /// For stored rows between their read and their decoding.
    pub(crate) stored: RowBuffer,
    /// Idle operators of the parts of the plan that run again and again, by the address of each part.
    pub(crate) subplans: FxHashMap<usize, Box<dyn Operator>>,
    /// What is left of [`UNCHECKED_CALLS`].
    pub(crate) unchecked_calls: u32,
}

/// The rows of a query that a rule has added to the statement.
pub struct RuleResult {
    pub columns: Arc<[OutputColumn]>,
    pub rows: Vec<Batch>,
}

/// What an operator did.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeStats {
    /// Rows it gave.
    pub rows: u64,
    /// Times it was started.
    pub loops: u64,
    /// Rows that shards looked at.
    pub rows_read: u64,
    /// Rows that they have updated or deleted by themselves.
    pub rows_written: u64,
    /// Microseconds spent, inputs included.
    pub micros: i64,
    /// How it has sorted, if it does.
    pub sort: Option<SortUse>,
}

/// How rows were sorted, and how many bytes that took.
#[derive(Clone, Copy, Debug)]
pub enum SortUse {
    /// All of them in memory.
    All(u64),
    /// Only the first ones, in memory.
    First(u64),
    /// By runs on disk.
    Merged(u64),
}

impl State {
    pub(crate) fn new(plan: &Arc<Plan>, params: Arc<[Datum]>, context: Context) -> State {
        State::with_kept(
            plan,
            params,
            context,
            Buffers::default(),
            FxHashMap::default(),
            None,
            false,
        )
    }

    /// With what an earlier run has left. Inlined, it is built in place.
    #[inline(always)]
    pub(crate) fn with_kept(
        plan: &Arc<Plan>,
        params: Arc<[Datum]>,
        context: Context,
        Buffers { pool, stored }: Buffers,
        subplans: FxHashMap<usize, Box<dyn Operator>>,
        parents: Option<Box<ParentChecks>>,
        wants_stats: bool,
    ) -> State {
        let analyze = plan.explain.is_some_and(|explain| explain.analyze);

        State {
            plan: plan.clone(),
            params,
            outer: vec![Datum::Null; plan.outer_count],
            answers: Answers::new(plan.awaited.len()),
            calls: Default::default(),
            host: context.host,
            settings: context.settings,
            affected: 0,
            is_read_lazily: false,
            gives_rows_before_error: false,
            search_floor: None,
            demand: None,
            direction: None,
            ctes: FxHashMap::default(),
            steady: FxHashMap::default(),
            tables: FxHashMap::default(),
            spilled_tests: FxHashMap::default(),
            references: References::with_parents(parents),
            seen: InheritedRows::default(),
            spilling: Spilling::default(),
            rule_results: Vec::new(),
            stats: (analyze || wants_stats).then(|| vec![NodeStats::default(); plan.node_count]),
            parallel_joins: FxHashMap::default(),
            pasts: FxHashMap::default(),
            memory: 0,
            has_large_set: false,
            lasting: 0,
            limits: None,
            searched: SearchedArrays::default(),
            largest: Largest::default(),
            runtime_filters: RuntimeFilters::default(),
            search_round: Default::default(),
            search_levels: Default::default(),
            ahead: PrefetchedRows::default(),
            pool,
            stored,
            subplans,
            unchecked_calls: if analyze { 0 } else { UNCHECKED_CALLS },
        }
    }

    /// Goes on with another plan, and keeps what the writes so far have noted.
    pub(crate) fn switch_plan(&mut self, plan: &Arc<Plan>, context: Context) {
        let fresh = State::new(plan, self.params.clone(), context);
        let old = std::mem::replace(self, fresh);
        (self.references, self.seen, self.spilling) = (old.references, old.seen, old.spilling);
        (self.affected, self.memory, self.limits) = (old.affected, old.memory, old.limits);
    }

    /// Operators for one run of a part of the plan.
    pub(crate) fn start_subplan(&mut self, node: &PhysicalPlan) -> Box<dyn Operator> {
        self.subplans.remove(&std::ptr::from_ref(node).addr()).unwrap_or_else(|| build(node))
    }

    /// Keeps them for its next run, if they have not failed.
    pub(crate) fn end_subplan(&mut self, node: &PhysicalPlan, mut operator: Box<dyn Operator>) {
        if operator.reset() {
            self.subplans.insert(std::ptr::from_ref(node).addr(), operator);
        }
    }

    /// The stored rows are decoded.
    pub(crate) fn clear_stored(&mut self) {
        match self.stored.bytes() > STORED_BYTES_MAX {
            true => self.stored = RowBuffer::default(),
            false => self.stored.clear(),
        }
    }

    /// A step has read or given so many rows.
    pub(crate) fn note_step(&mut self, rows: u64) {
        if rows > UNCHECKED_ROWS_MAX {
            self.unchecked_calls = 0;
        }
    }

    /// The surroundings of expressions.
    pub fn env(&self) -> Env<'_> {
        Env {
            params: &self.params,
            outer: &self.outer,
            answers: &self.answers,
            settings: &self.settings,
            functions: self.host.functions(),
            searched: Some(&self.searched),
            largest: Some(&self.largest),
            case_operand: None,
            calls: None,
        }
    }

    /// Whether an operator gives its rows one at a time.
    pub(crate) fn is_paced(&self, node: usize) -> bool {
        match self.plan.pace.get(node) {
            Some(Pace::Rows) => true,
            Some(Pace::AsRead) => self.is_read_lazily,
            Some(Pace::Batches) | None => false,
        }
    }

    /// How many rows such an operator may give together all the same.
    pub(crate) fn stride(&self, node: usize) -> usize {
        self.demand.filter(|(asked, _)| *asked == node).map_or(1, |(_, rows)| rows)
    }

    /// What a further run in the same session needs.
    pub(crate) fn context(&self) -> Context {
        Context { host: self.host.clone(), settings: self.settings.clone() }
    }

    /// Lets others run first when the statement has computed for long.
    pub async fn yield_if_due(&mut self) {
        base::yield_if_due(|| self.host.is_time_slice_over()).await;
    }

    /// Lets others run first, and fails once the statement should end. For loops that are long.
    pub async fn pause(&mut self) -> ExecResult<()> {
        self.yield_if_due().await;
        self.host.interrupted().map_or(Ok(()), |error| Err(error.into()))
    }

    /// A query of a rule begins.
    pub(crate) fn tell(&mut self, columns: &Arc<[OutputColumn]>) {
        self.rule_results.push(RuleResult { columns: columns.clone(), rows: Vec::new() });
    }

    /// It has returned rows, which are kept to the end of the statement.
    pub(crate) fn tell_rows(&mut self, rows: Batch) -> ExecResult<()> {
        self.charge(rows.memory())?;
        if let Some(result) = self.rule_results.last_mut() {
            result.rows.push(rows);
        }
        Ok(())
    }

    /// What the session allows its operators.
    pub(crate) fn limits(&mut self) -> &ResourceLimits {
        self.limits.get_or_insert_with(|| self.host.limits())
    }

    /// Whether an operator should write its rows to files. `held` are their bytes, not charged now.
    pub(crate) fn should_spill(&mut self, held: usize) -> bool {
        if held < SMALL_MAX {
            return false;
        }
        let is_beyond = self.limits().work_mem.is_some_and(|most| held > most);
        is_beyond
            || (held > LARGE_FROM && (self.memory + held > SHORT_FROM || types::memory::is_short()))
    }

    /// Accounts for memory that an operator is about to hold.
    pub fn charge(&mut self, bytes: usize) -> ExecResult<()> {
        self.memory += bytes;
        match self.memory > MEMORY_MAX {
            true => Err(out_of_memory().into()),
            false => Ok(()),
        }
    }

    /// True if the operators hold so much that freeing it takes a while.
    pub(crate) fn holds_much(&self) -> bool {
        self.memory > LARGE_FROM || self.has_large_set
    }

    /// An operator holds the rows of a function, about so many.
    pub(crate) fn note_set(&mut self, rows: usize) {
        self.has_large_set |= rows > LARGE_FROM / size_of::<Datum>();
    }

    /// Gives memory back.
    pub fn release(&mut self, bytes: usize) {
        self.memory = self.memory.saturating_sub(bytes);
    }

    /// What is held now, to go back to once a plan that runs again and again has ended.
    pub fn memory_mark(&self) -> usize {
        self.memory.saturating_sub(self.lasting)
    }

    /// Forgets what was charged since the mark, but not what lasts.
    pub fn memory_reset(&mut self, mark: usize) {
        self.memory = self.memory.min(mark + self.lasting);
    }

    /// What is held now, and what of it lasts.
    pub(crate) fn lasting_mark(&self) -> (usize, usize) {
        (self.memory, self.lasting)
    }

    /// What was charged since the mark lasts to the end of the run.
    pub(crate) fn outlast(&mut self, (memory, lasting): (usize, usize)) {
        self.lasting = (lasting + self.memory).saturating_sub(memory);
    }

    /// The counters of an operator, under EXPLAIN ANALYZE.
    pub(crate) fn stats_of(&mut self, node: usize) -> Option<&mut NodeStats> {
        self.stats.as_mut()?.get_mut(node)
    }

    /// Notes how an operator has sorted its rows.
    pub(crate) fn note_sort(&mut self, node: Option<usize>, sort: SortUse) {
        if let Some(stats) = node.and_then(|node| self.stats_of(node)) {
            stats.sort = Some(sort);
        }
    }

    /// Counts rows that shards looked at.
    pub(crate) fn count_read(&mut self, node: usize, scan: &Scan, rows: u64) {
        self.note_step(rows);
        self.host.count(TableUse::Read { scan, scans: 0, rows });
        if let Some(stats) = self.stats_of(node) {
            stats.rows_read += rows;
        }
    }
}

/// The error of a statement that would hold more than [`MEMORY_MAX`].
pub(crate) fn out_of_memory() -> SqlError {
    SqlError::new(sqlstate::OUT_OF_MEMORY, "out of memory")
        .with_detail("The statement needs more memory than a single query may use.")
}

/// What operators are handed on every call.
pub struct Cx<'a> {
    pub txn: &'a mut dyn TxnOwner,
    pub state: &'a mut State,
}

impl AsMut<txn::Txn> for Cx<'_> {
    fn as_mut(&mut self) -> &mut txn::Txn {
        self.txn
    }
}
