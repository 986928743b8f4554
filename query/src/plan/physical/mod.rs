//! Physical plans: operators over slots, ready to run. Built once, shared by all executions.

mod aggregate;
mod join;
mod merge;
mod scan;
mod search;
mod subplan;
mod write;

use super::expr::{ColId, Expr};
use super::rel::{FunctionSource, RowLock, SetOpKind};
use crate::bind::catalog_view::Relation;
use crate::bind::{Command, ExplainOptions, OutputColumn};
use std::sync::Arc;
use types::{SqlError, SqlType};

pub use aggregate::{AggregateNode, AggregateSlot, WindowNode};
pub use join::{HashJoin, LookupJoin, NestedLoop};
pub use merge::{MergeHolder, MergeNode, MergeSpread, MergeStep};
pub use scan::{KeyColumn, KeyRange, KeySpec, PartialAggregate, Scan, ScanColumn, TopRows};
pub use search::{IndexSearch, SearchFor, SearchTest};
pub use subplan::{Awaited, SubPlan, SubPlanKind, Test};
pub use write::{
    ConflictNode, DeleteNode, InsertNode, SpreadNode, TargetTriggers, UpdateNode, WriteTarget,
};

/// A plan with all that belongs to it.
#[derive(Debug)]
pub struct Plan {
    /// Columns of the result; empty for a write without RETURNING.
    pub output: Vec<OutputColumn>,
    /// Types of the parameters.
    pub params: Vec<SqlType>,
    /// What its command tag is made of.
    pub command: Command,
    /// Its constants cannot be computed: each run ends with this error before it reads a row.
    pub fails: Option<SqlError>,
    /// It neither writes nor locks nor calls into the session.
    pub is_read_only: bool,
    /// The operators.
    pub root: Node,
    /// What expressions wait for: see [`ExprKind::Awaited`](super::expr::ExprKind::Awaited).
    pub awaited: Vec<Awaited>,
    /// It holds far more memory than its text suggests, as for `repeat('x', 30000000)`.
    pub has_large_constant: bool,
    /// Its reads must not see its own writes.
    pub hides_writes: bool,
    /// It writes, and calls functions of users that see for each row what was done to those before it.
    pub row_by_row: bool,
    /// Size of the table of values computed elsewhere.
    pub outer_count: usize,
    /// Number of operators, for counters.
    pub node_count: usize,
    /// Set for EXPLAIN.
    pub explain: Option<ExplainOptions>,
    /// Names of columns by [`ColId`]; kept for EXPLAIN only.
    pub names: Vec<String>,
}

/// An operator.
#[derive(Debug)]
pub struct Node {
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

impl Node {
    /// What stands in the place of a node that was taken out.
    pub(super) fn empty() -> Node {
        Node { id: 0, op: Op::Empty, types: Vec::new(), columns: Vec::new(), rows: 0.0 }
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
    },
    /// VALUES.
    Values { rows: Vec<Vec<Expr>> },
    /// A function in FROM.
    Function { source: FunctionSource, args: Vec<Expr>, alias: String, ordinality: bool },
    /// Rows of a WITH query.
    CteScan { cte: usize, name: String, columns: Vec<usize> },
    /// Rows that are the same each time: the input runs once, and its rows are kept for all readers.
    Materialize { input: Arc<Node> },
    /// Rows that satisfy a condition.
    Filter { input: Box<Node>, predicate: Expr },
    /// Computed columns.
    Project { input: Box<Node>, exprs: Vec<Expr> },
    /// Groups and aggregates.
    Aggregate(Box<AggregateNode>),
    /// The input and window functions.
    Window { input: Box<Node>, calls: Vec<WindowNode> },
    /// The input and set-returning functions.
    ProjectSet { input: Box<Node>, calls: Vec<(FunctionSource, Vec<Expr>)> },
    /// Builds a table of the right side, probes it with the left.
    HashJoin(Box<HashJoin>),
    /// Finds the right side's rows by key, a batch of left rows at a time.
    LookupJoin(Box<LookupJoin>),
    /// Every left row with every right row.
    NestedLoop(Box<NestedLoop>),
    /// Sorts; with a limit keeps only the first.
    Sort { input: Box<Node>, keys: Vec<SortSlot>, limit: Option<Box<LimitExprs>> },
    /// LIMIT and OFFSET; `ties` are the sort keys for WITH TIES.
    Limit { input: Box<Node>, bounds: LimitExprs, ties: Option<Vec<SortSlot>> },
    /// First row of every combination of these columns. `is_grouped`: rows with the same combination stand
    /// together.
    Distinct { input: Box<Node>, on: Vec<usize>, is_grouped: bool },
    /// One input after the other.
    Append { inputs: Vec<Node> },
    /// UNION, INTERSECT, EXCEPT.
    SetOp { kind: SetOpKind, all: bool, left: Box<Node>, right: Box<Node> },
    /// WITH RECURSIVE.
    Recursive { cte: usize, base: Box<Node>, step: Box<Node>, distinct: bool },
    /// Locks rows by the keys in a column, no more than `limit` asks for.
    Lock { input: Box<Node>, key: usize, lock: RowLock, limit: Option<LimitExprs> },
    /// WITH queries, then the query that uses them.
    With { ctes: Vec<CteNode>, body: Box<Node> },
    /// Statements that run one after the other; the one shown gives the rows and the count. `told`: places
    /// of queries whose rows a client may see besides, with their columns.
    Steps { steps: Vec<Node>, shown: Option<usize>, told: Vec<(usize, Arc<[OutputColumn]>)> },
    /// INSERT.
    Insert(Box<InsertNode>),
    /// UPDATE.
    Update(Box<UpdateNode>),
    /// DELETE.
    Delete(Box<DeleteNode>),
    /// MERGE.
    Merge(Box<MergeNode>),
    /// UPDATE or DELETE of rows that several tables hold.
    Spread(Box<SpreadNode>),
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
    pub node: Arc<Node>,
    pub writes: bool,
}
