//! Physical plans: operators over slots, ready to run. Built once, shared by all executions.

mod foreign_scan;
mod lock;
mod partition_lookup;
mod past_scan;
mod scan;
mod scan_method;
mod tree;
mod write;

pub use foreign_scan::{ForeignScan, RemoteCondition, RemoteTest};
pub use lock::{LockTarget, Recheck, RecheckedTable};
pub use partition_lookup::{PartitionLookups, prunable};
pub use past_scan::PastScan;
pub use scan::{
    ColumnFacts, IndexSearch, KeyColumn, KeyLimit, KeyRange, KeySpec, NEAREST, PartialAggregate,
    PartitionTest, Scan, ScanColumn, SearchFor, SearchTest, SkipScan, TopRows, key_columns,
};
pub use scan_method::{Batching, KeySource, Locking, ScanFeature, ScanMethod};
pub use write::{
    ConflictNode, DeleteNode, InheritedMerge, InheritedWriteNode, InsertNode, MergeHolder,
    MergeNode, RowReturning, TargetTriggers, UpdateNode, WriteTarget, names_system_columns,
};

use crate::catalog_view::{HostFunction, Relation};
use crate::expr::{ColId, Expr};
use crate::logical::{Frame, FunctionSource, JoinKind, SetOpKind, WindowFunction};
use crate::statement::{Command, ExplainOptions, OutputColumn};
use functions::{Aggregate, Volatility};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use types::{SqlError, SqlType};

/// A plan with all that belongs to it.
#[derive(Debug)]
pub struct Plan {
    pub identity: PlanIdentity,
    /// Columns of the result; empty for a write without RETURNING.
    pub output: Vec<OutputColumn>,
    /// Types of the parameters.
    pub params: Vec<SqlType>,
    /// The kind of statement, also under EXPLAIN.
    pub command: Command,
    /// Its constants cannot be computed: each run ends with this error before it reads a row.
    pub fails: Option<SqlError>,
    /// It neither writes nor locks nor calls into the session.
    pub is_read_only: bool,
    /// The operators.
    pub root: PhysicalPlan,
    /// What expressions wait for: see [`ExprKind::Awaited`](super::expr::ExprKind::Awaited).
    pub awaited: Vec<Awaited>,
    /// It holds far more memory than its text suggests, as for `repeat('x', 30000000)`.
    pub has_large_constant: bool,
    /// A plan that knows the values of the parameters may be a much better one.
    pub values_matter: bool,
    /// Its reads must not see its own writes.
    pub hides_writes: bool,
    /// A WITH query writes, so the plan has to run to its end.
    pub writes_aside: bool,
    /// It writes, and calls functions that see for each row what was done to those before it.
    pub row_by_row: bool,
    /// By the numbers of the writes that compute their RETURNING after each row.
    pub returning: BTreeMap<usize, Arc<RowReturning>>,
    /// By the numbers of the operators. Empty if nothing in the plan has an effect.
    pub pace: Vec<Pace>,
    /// By the same numbers.
    pub scan_methods: Vec<Option<ScanMethod>>,
    /// A row that has changed since the snapshot may send it back to its start.
    pub may_restart: bool,
    /// It is a query whose locks go on with the newest version of such a row, unless that has left its partition.
    pub rechecks_rows: bool,
    /// Size of the table of values computed elsewhere.
    pub outer_count: usize,
    /// Number of operators, for counters.
    pub node_count: usize,
    /// Set for EXPLAIN.
    pub explain: Option<ExplainOptions>,
    /// Names of columns by [`ColId`]; kept for EXPLAIN only.
    pub names: Vec<String>,
    /// What it was planned under.
    pub options: Option<Arc<crate::hints::PlanOptions>>,
}

/// What the executor finds the idle operators of a plan by.
#[derive(Debug)]
pub struct PlanIdentity {
    number: u64,
    has_run: AtomicBool,
}

impl PlanIdentity {
    /// One that no other plan of the process has had.
    pub fn unique() -> PlanIdentity {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        PlanIdentity {
            number: NEXT.fetch_add(1, Ordering::Relaxed),
            has_run: AtomicBool::new(false),
        }
    }

    /// Notes a run. Returns the plan's number from the second one on: many plans run only once.
    pub fn begin_run(&self) -> Option<u64> {
        let has_run =
            self.has_run.load(Ordering::Relaxed) || self.has_run.swap(true, Ordering::Relaxed);
        has_run.then_some(self.number)
    }
}

/// How many rows an operator gives at a time, so that no effect happens for a row that is never asked for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Pace {
    #[default]
    Batches,
    /// One if the reader of the whole plan may stop early, as a cursor does.
    AsRead,
    Rows,
}

/// An operator.
#[derive(Debug)]
pub struct PhysicalPlan {
    /// Its number in the plan.
    pub id: usize,
    /// What it does.
    pub op: Op,
    /// Types of its output columns.
    pub types: Vec<SqlType>,
    /// Its output columns, for names in EXPLAIN.
    pub columns: Vec<ColId>,
    /// How many rows it is expected to give.
    pub rows: f64,
}

impl PhysicalPlan {
    /// True if it is sure to give no second row.
    pub fn is_single_row(&self) -> bool {
        match &self.op {
            Op::Unit | Op::Empty => true,
            Op::Scan(scan) => scan.keys.is_point(),
            Op::Function { source, .. } => matches!(source, FunctionSource::Scalar),
            Op::Filter { input, .. }
            | Op::Project { input, .. }
            | Op::Limit { input, .. }
            | Op::Lock { input, .. }
            | Op::Fetch { input, .. } => input.is_single_row(),
            _ => false,
        }
    }

    /// What stands in the place of a node that was taken out.
    pub fn empty() -> PhysicalPlan {
        PhysicalPlan { id: 0, op: Op::Empty, types: Vec::new(), columns: Vec::new(), rows: 0.0 }
    }
}

/// Kinds of operators. Expressions are over the slots of the (first) input.
#[derive(Debug)]
pub enum Op {
    /// One row without columns.
    Unit,
    /// Nothing.
    Empty,
    /// Rows of a table.
    Scan(Box<Scan>),
    /// Rows made up by the session. `equal`: the values that columns may have, by their positions. `all`:
    /// about how many rows there are without any condition.
    HostRows {
        relation: Relation,
        alias: String,
        columns: Vec<usize>,
        equal: Vec<(usize, KeyColumn)>,
        all: u64,
        /// The result is the same without rows that repeat earlier ones.
        ignores_duplicates: bool,
    },
    /// Rows of a foreign table.
    ForeignScan(Box<ForeignScan>),
    /// Rows of a table as they were.
    PastScan(Box<PastScan>),
    /// VALUES.
    Values { rows: Vec<Vec<Expr>> },
    /// A function in FROM.
    Function { source: FunctionSource, args: Vec<Expr>, alias: String, ordinality: bool },
    /// Rows of a WITH query.
    CteScan { cte: usize, name: String, columns: Vec<usize>, group: Option<i32> },
    /// Rows that are the same each time: the input runs once, and its rows are kept for all readers.
    Materialize { input: Arc<PhysicalPlan> },
    /// The input, with the large values that scans have deferred in these slots. With `digests`, only `xmin` looks at
    /// them, and long ones become their digests.
    Fetch { input: Box<PhysicalPlan>, slots: Vec<usize>, digests: bool },
    /// Rows that satisfy a condition.
    Filter { input: Box<PhysicalPlan>, predicate: Expr },
    /// Computed columns.
    Project { input: Box<PhysicalPlan>, exprs: Vec<Expr> },
    /// Groups and aggregates.
    Aggregate(Box<AggregateNode>),
    /// The input and window functions. `is_sorted`: they have one order, and the input is in it.
    /// `presorted`: else the input is in the order of these columns, with which all their partitions begin.
    Window {
        input: Box<PhysicalPlan>,
        calls: Vec<WindowNode>,
        is_sorted: bool,
        presorted: Vec<SortSlot>,
        /// No more rows are needed once this slot of the output is above the bound.
        run_condition: Option<Box<(usize, Expr)>>,
    },
    /// The input and set-returning functions. A scalar among them is computed for each row, and once more when the sets end.
    ProjectSet { input: Box<PhysicalPlan>, calls: Vec<(FunctionSource, Vec<Expr>)> },
    /// Builds a table of the right side, probes it with the left.
    HashJoin(Box<HashJoin>),
    /// Finds the right side's rows by key, a batch of left rows at a time.
    LookupJoin(Box<LookupJoin>),
    /// Steps through two sorted sides together.
    MergeJoin(Box<MergeJoin>),
    /// Every left row with every right row.
    NestedLoop(Box<NestedLoop>),
    /// Sorts; with a limit keeps only the first. The input is in the order of the first `presorted` keys; if
    /// there are any, the sort is incremental and has no limit.
    Sort {
        input: Box<PhysicalPlan>,
        keys: Vec<SortSlot>,
        presorted: usize,
        limit: Option<Box<LimitExprs>>,
    },
    /// LIMIT and OFFSET; `ties` are the sort keys for WITH TIES.
    Limit { input: Box<PhysicalPlan>, bounds: LimitExprs, ties: Option<Vec<SortSlot>> },
    /// First row of every combination of these columns. `is_grouped`: rows with the same combination stand
    /// together.
    Distinct { input: Box<PhysicalPlan>, on: Vec<usize>, is_grouped: bool },
    /// One input after the other. Each input, and the whole, is in this `order`; `merges`: to that end the
    /// inputs are interleaved.
    Append {
        inputs: Vec<PhysicalPlan>,
        order: Vec<SortSlot>,
        merges: bool,
        partitions: PartitionLookups,
    },
    /// UNION, INTERSECT, EXCEPT.
    SetOp { kind: SetOpKind, all: bool, left: Box<PhysicalPlan>, right: Box<PhysicalPlan> },
    /// WITH RECURSIVE.
    Recursive { cte: usize, base: Box<PhysicalPlan>, step: Box<PhysicalPlan>, distinct: bool },
    /// Locks rows by their keys, no more than `limit` asks for, and gives the slots in `emit`.
    Lock {
        input: Box<PhysicalPlan>,
        targets: Vec<LockTarget>,
        emit: Vec<usize>,
        recheck: Option<Box<Recheck>>,
        limit: Option<LimitExprs>,
    },
    /// WITH queries, then the query that uses them.
    With { ctes: Vec<CteNode>, body: Box<PhysicalPlan> },
    /// Statements that run one after the other; `shown` gives the rows, and `counted` the count. `rule_queries`: places
    /// of queries whose rows a client may see besides, with their columns.
    Steps {
        steps: Vec<PhysicalPlan>,
        shown: Option<usize>,
        counted: Option<usize>,
        rule_queries: Vec<(usize, Arc<[OutputColumn]>)>,
    },
    /// INSERT.
    Insert(Box<InsertNode>),
    /// UPDATE.
    Update(Box<UpdateNode>),
    /// DELETE.
    Delete(Box<DeleteNode>),
    /// MERGE.
    Merge(Box<MergeNode>),
    /// UPDATE or DELETE of rows that several tables hold.
    InheritedWrite(Box<InheritedWriteNode>),
}

/// LIMIT and OFFSET. Who looks at rows for them looks at as many as both together.
#[derive(Clone, Debug)]
pub struct LimitExprs {
    pub limit: Option<Expr>,
    pub offset: Option<Expr>,
}

/// A sort key over an input column.
#[derive(Clone, Copy, Debug)]
pub struct SortSlot {
    pub slot: usize,
    pub desc: bool,
    pub nulls_first: bool,
    pub ty: SqlType,
}

/// A WITH query. It runs as far as it is read; one that writes always runs to its end.
#[derive(Debug)]
pub struct CteNode {
    pub cte: usize,
    pub name: String,
    pub node: Arc<PhysicalPlan>,
    pub writes: bool,
}

// Joins.

/// A hash join.
#[derive(Debug)]
pub struct HashJoin {
    pub kind: JoinKind,
    pub left: PhysicalPlan,
    pub right: PhysicalPlan,
    /// Over the left side's slots.
    pub left_keys: Vec<Expr>,
    /// Over the right side's slots.
    pub right_keys: Vec<Expr>,
    /// Over left slots, then right slots.
    pub residual: Option<Expr>,
    /// What comes out: some of these slots.
    pub emit: Vec<usize>,
    /// The left side has few rows for certain, whatever the estimates say: conditions name the objects that
    /// they are about.
    pub is_left_named: bool,
    /// An operator above relies on the order of the left rows, so the join never spills.
    pub keeps_order: bool,
    /// If there are any, the right side runs anew for each batch of left rows, and finds their keys as arrays
    /// among the outer values: outer index, place in `left_keys`.
    pub batch_keys: Vec<(usize, usize)>,
}

/// A join by keys of the right side. Output: left columns, then right ones (not for semi and anti joins).
#[derive(Debug)]
pub struct LookupJoin {
    pub kind: JoinKind,
    pub left: PhysicalPlan,
    /// The right side; its keys are over the left side's slots.
    pub right: Scan,
    /// Types and columns of the right side's output.
    pub right_types: Vec<SqlType>,
    /// Over left slots, then right slots.
    pub residual: Option<Expr>,
    /// Number of the right side, for EXPLAIN.
    pub right_id: usize,
}

/// A merge join. Output: left columns, then right ones (not for semi and anti joins).
#[derive(Debug)]
pub struct MergeJoin {
    pub kind: JoinKind,
    pub left: PhysicalPlan,
    pub right: PhysicalPlan,
    /// By what the sides are sorted. They are equal in the rows of a pair.
    pub left_keys: Vec<SortSlot>,
    pub right_keys: Vec<SortSlot>,
    /// Over left slots, then right slots.
    pub residual: Option<Expr>,
    /// What an operator above relies on, in a full join.
    pub order: Option<MergeOrder>,
}

/// Where a full merge join puts the right rows that have no partner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MergeOrder {
    /// By their own keys.
    Keys,
    /// Last, as their left keys are NULL.
    LeftKey,
}

/// A nested loop. Output as for a hash join.
#[derive(Debug)]
pub struct NestedLoop {
    pub kind: JoinKind,
    pub left: PhysicalPlan,
    pub right: PhysicalPlan,
    /// Over left slots, then right slots.
    pub on: Option<Expr>,
    /// The right side runs anew for every left row, with these values: outer index, left slot.
    pub params: Vec<(usize, usize)>,
    /// True when it does.
    pub lateral: bool,
}

impl NestedLoop {
    /// Whether each right row can be joined as soon as it is there.
    pub fn can_stream(&self) -> bool {
        self.lateral && self.kind == JoinKind::Inner
    }
}

// Aggregates and window functions.

/// An aggregate over slots.
#[derive(Clone, Debug)]
pub struct AggregateSlot {
    pub function: &'static Aggregate,
    pub args: Vec<Expr>,
    /// The arguments in front of WITHIN GROUP, if one is volatile. They run once for each group, over its first row, and
    /// replace the first of `args`.
    pub direct: Vec<Expr>,
    /// Grouping sets for which they do not run.
    pub unused_sets: Vec<usize>,
    pub distinct: bool,
    pub order: Vec<(Expr, bool, bool)>,
    pub filter: Option<Expr>,
    pub ty: SqlType,
}

/// Groups and aggregates.
#[derive(Debug)]
pub struct AggregateNode {
    pub input: PhysicalPlan,
    pub groups: Vec<Expr>,
    pub calls: Vec<AggregateSlot>,
    /// Grouping sets as indexes into `groups`.
    pub sets: Option<Vec<Vec<usize>>>,
    /// Further columns with a value for each grouping set.
    pub marks: Vec<Vec<i32>>,
    /// The input carries groups and encoded states from the shards.
    pub merges: bool,
    /// The input is in the order of these grouping columns: groups come out in it, as soon as they are complete.
    pub presorted: Vec<SortSlot>,
}

/// A window function over slots.
#[derive(Debug)]
pub struct WindowNode {
    pub function: WindowFunction,
    /// The [`Awaited`] call for which `function` gathers rows.
    pub user_aggregate: Option<usize>,
    /// That aggregate can take rows out of its state.
    pub has_inverse: bool,
    pub args: Vec<Expr>,
    pub filter: Option<Expr>,
    pub partition: Vec<Expr>,
    pub order: Vec<(Expr, bool, bool)>,
    pub frame: Frame,
    pub ty: SqlType,
}

impl WindowNode {
    /// The expressions by which its rows are sorted, each with its direction and where NULLs come.
    pub fn sort_keys(&self) -> impl Iterator<Item = (&Expr, bool, bool)> {
        let partition = self.partition.iter().map(|expr| (expr, false, false));
        partition
            .chain(self.order.iter().map(|(expr, desc, nulls_first)| (expr, *desc, *nulls_first)))
    }
}

// What expressions wait for: subqueries, and functions of the session.

/// What an expression waits for: nothing that the row alone can tell.
#[derive(Debug)]
pub enum Awaited {
    /// A call into the session, for every row anew.
    Call(Arc<HostFunction>),
    /// A subquery. Its value is kept for each combination of arguments.
    Query(Box<SubPlan>),
}

impl Awaited {
    /// True if it runs anew for each row, whatever its arguments are.
    pub fn is_volatile(&self) -> bool {
        match self {
            Awaited::Call(function) => function.volatility == Volatility::Volatile,
            Awaited::Query(sub) => sub.is_volatile,
        }
    }
}

/// A subquery in an expression.
#[derive(Debug)]
pub struct SubPlan {
    /// The subquery.
    pub node: PhysicalPlan,
    /// What is made of its rows.
    pub kind: SubPlanKind,
    /// Where it finds its arguments: places in the table of outer values. More arguments than these
    /// are there for the test alone.
    pub params: Vec<usize>,
    /// It depends on the row and gives another value at every run.
    pub is_volatile: bool,
    /// WITH queries around it that it reads.
    pub reads: Vec<usize>,
    /// Its plan locks rows or calls volatile functions.
    pub has_effects: bool,
    /// Under ANY or ALL, rows are read and tested one by one, up to the one that decides.
    pub is_sequential: bool,
    /// Else the operands of a volatile test, over the arguments. They are computed if there are rows, and follow the arguments.
    pub operands: Vec<Expr>,
}

impl SubPlan {
    /// True if its rows serve only one row around it.
    pub fn has_own_rows(&self) -> bool {
        self.is_volatile && !self.params.is_empty()
    }
}

/// What a subquery in an expression makes of its rows. Tests are over the arguments, then the
/// subquery's columns.
#[derive(Debug)]
pub enum SubPlanKind {
    /// The one value of the one row.
    Scalar,
    /// Is there a row?
    Exists,
    /// An array of the values, with this element type.
    Array(SqlType),
    /// Is the test true for any row?
    Any(Test),
    /// Is it true for all?
    All(Test),
    /// The first column of the row for which it is true; without one the value of the expression.
    Match(Test, Expr),
}

/// The test of a quantified subquery.
#[derive(Debug)]
pub struct Test {
    pub test: Expr,
    /// Pairs of an argument and a column: the test decides at once for rows in which they differ.
    pub equal: Vec<(Expr, Expr)>,
}

// Which plans can also give their rows backward: PostgreSQL lets a cursor go back over those unless it
// was declared with NO SCROLL.

impl PhysicalPlan {
    /// True if PostgreSQL's plan for it could run backward.
    pub fn runs_backward(&self) -> bool {
        match &self.op {
            Op::Scan(_)
            | Op::HostRows { .. }
            | Op::Values { .. }
            | Op::Function { .. }
            | Op::CteScan { .. }
            | Op::Sort { .. } => true,
            Op::Filter { input, .. }
            | Op::Project { input, .. }
            | Op::Limit { input, .. }
            | Op::Fetch { input, .. } => input.runs_backward(),
            Op::Append { inputs, .. } => inputs.iter().all(PhysicalPlan::runs_backward),
            Op::With { body, .. } => body.runs_backward(),
            // For example joins and aggregates.
            _ => false,
        }
    }
}
