//! From a logical to a physical plan: columns become slots, and every operator gets its algorithm.

mod access_path;
mod aggregate;
mod bitmap;
mod call_order;
mod cost;
mod defer;
mod dynamic_plan;
mod equality;
mod expr;
mod filter;
mod foreign_scan;
mod function;
mod goal;
mod hinted;
mod host_rows;
mod join;
mod keys;
mod materialize;
mod merge_join;
mod min_max;
pub(crate) mod nearest;
mod order;
mod pace;
mod past_scan;
mod prefix;
mod presorted;
mod probe;
mod project;
mod prune_partitions;
mod pushdown;
mod recheck;
mod restrictions;
mod routes;
mod row_lock;
mod scan;
mod scan_method;
pub(crate) mod search;
mod set_op;
mod skip_scan;
mod subquery;
mod unread;
mod unstored;
mod with;
mod write;

pub(crate) use equality::{finds_one_value, is_hashable};
pub use restrictions::{Restriction, Test, restrictions};
pub(crate) use restrictions::{column_of, key_compatible};
pub use routes::plan_leaf;
pub(crate) use subquery::read_ctes;

use crate::check::malformed_operator;
use crate::optimize::{Optimizer, estimate};
use crate::parameters;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr};
use plan::hints::PlanOptions;
use plan::logical::LogicalPlan;
use plan::physical::*;
use plan::routes::{Routes, RoutesNode};
use plan::statement::add_column;
use plan::volatility::is_pure;
use plan::{BoundStatement, CatalogView, ColumnMeta, Command};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::{Settings, SqlError, SqlResult, SqlType};

/// Steps between two checks whether the statement should end.
const LOOK_EVERY: usize = 64;

/// The share of its rows that a cursor is expected to fetch, as in PostgreSQL.
const CURSOR_FRACTION: f64 = 0.1;

/// What planning depends on.
pub struct PlanContext<'a> {
    /// Settings that constants are folded under.
    pub settings: &'a Settings,
    /// The catalog the statement was bound with.
    pub catalog: &'a dyn CatalogView,
}

/// Makes a plan that can be run any number of times.
pub fn plan(bound: BoundStatement, planner: &PlanContext<'_>) -> SqlResult<Plan> {
    plan_first_rows(bound, None, planner)
}

/// The same for a reader that is expected to stop after so many rows. The plan can still give all.
pub fn plan_first_rows(
    bound: BoundStatement,
    first_rows: Option<f64>,
    planner: &PlanContext<'_>,
) -> SqlResult<Plan> {
    plan_with(bound, first_rows, planner, |optimizer, rel| optimizer.optimize(rel))
}

/// Plans a part of a statement that is optimised already.
pub(crate) fn plan_optimized(bound: BoundStatement, planner: &PlanContext<'_>) -> SqlResult<Plan> {
    plan_with(bound, None, planner, |_, rel| Ok(rel))
}

fn plan_with(
    bound: BoundStatement,
    first_rows: Option<f64>,
    planner: &PlanContext<'_>,
    optimize: fn(&mut Optimizer<'_>, LogicalPlan) -> SqlResult<LogicalPlan>,
) -> SqlResult<Plan> {
    let allocated = bound
        .explain
        .and_then(|options| options.memory)
        .map(|_| types::memory::allocated_by_thread());
    let PlanContext { settings, catalog } = *planner;
    let mut optimizer = Optimizer { columns: bound.columns, settings, catalog };
    let (mut rel, options) = (bound.rel, bound.options.as_ref().filter(|own| own.affect_plan()));
    if let Some(options) = options {
        crate::hints::attach(&mut rel, options, catalog);
    }
    let rel = optimize(&mut optimizer, rel)?;

    let values_matter = !bound.params.is_empty() && parameters::values_matter(&rel);
    let mut lower = PhysicalPlanner::new(optimizer.columns, planner);
    lower.options = options.map(|own| &**own);
    let is_query = bound.command == Command::Select && !rel.writes();
    lower.rechecks_rows = true;
    lower.rechecks_writes = !is_query && row_lock::has_locking_clause(&rel);

    let wanted: Vec<ColId> = bound.output.iter().map(|(id, _)| *id).collect();
    let needed = wanted.iter().copied().collect();
    let rel = match first_rows.or_else(|| bound.is_cursor.then(|| estimate(&rel) * CURSOR_FRACTION))
    {
        Some(rows) if is_pure(&rel) => lower.for_first_rows(rel, rows, &needed),
        _ => rel,
    };
    let root = lower.rel(rel, &needed)?;

    // A write without RETURNING has no output to arrange.
    let mut root = if wanted.is_empty() && bound.command != Command::Select {
        root
    } else {
        lower.arrange(root, &wanted)
    };
    if lower.reads_large_values {
        lower.defer_large_values(&mut root);
    }
    debug_assert_eq!(malformed_operator(&root, &lower.awaited), None);

    // The writes of the statement are known only now that all of it is lowered.
    let alternates = lower.writes > 0 && call_order::needs_single_rows(&root, &lower.awaited);
    let row_by_row = alternates || lower.is_row_by_row();
    let pace = pace::pace(&root, &lower.awaited, lower.node_count, (alternates, row_by_row));
    let may_restart = !lower.is_read_only && row_lock::may_restart(&root, &lower.awaited);
    let hides_writes = row_by_row || lower.reads_while_it_writes();
    let scan_methods = scan_method::choose(&root, &lower.awaited, !wanted.is_empty());
    let returning = if row_by_row {
        call_order::move_returning(&mut root, &lower.awaited)
    } else {
        BTreeMap::new()
    };
    let is_shown = bound.explain.is_some()
        || bound.options.as_ref().is_some_and(|own| own.auto_explain.is_some());
    Ok(Plan {
        identity: plan::physical::PlanIdentity::unique(),
        output: bound.output.into_iter().map(|(_, column)| column).collect(),
        params: bound.params,
        command: bound.command,
        fails: lower.fails,
        is_read_only: lower.is_read_only,
        root,
        awaited: lower.awaited,
        has_large_constant: lower.has_large_constant,
        values_matter,
        hides_writes,
        row_by_row,
        returning,
        pace,
        scan_methods,
        may_restart,
        rechecks_rows: is_query && lower.rechecks_rows,
        writes_aside: lower.writes_aside,
        outer_count: lower.outer_count,
        node_count: lower.node_count,
        explain: bound.explain.map(|options| plan::ExplainOptions {
            memory: allocated.map(|before| types::memory::allocated_by_thread() - before),
            ..options
        }),
        options: bound.options.clone(),
        names: if is_shown { names(&lower.columns) } else { Vec::new() },
    })
}

/// Names of columns, qualified where several tables may have one of the name.
fn names(columns: &[ColumnMeta]) -> Vec<String> {
    let relations = columns.iter().map(|column| column.relation.as_str());
    let relations: BTreeSet<&str> = relations.filter(|name| !name.is_empty()).collect();
    columns.iter().map(|column| shown_name(column, relations.len() > 1)).collect()
}

fn shown_name(column: &ColumnMeta, is_qualified: bool) -> String {
    match is_qualified && !column.relation.is_empty() {
        true => format!("{}.{}", column.relation, column.name),
        false => column.name.clone(),
    }
}

pub(crate) struct PhysicalPlanner<'a> {
    columns: Vec<ColumnMeta>,
    planner: &'a PlanContext<'a>,
    options: Option<&'a PlanOptions>,
    /// Where values of outer columns are found at run time.
    outer: BTreeMap<ColId, usize>,
    outer_count: usize,
    /// How often a part of the plan is expected to run that depends on rows around it; `None` for all
    /// that runs once.
    runs: Option<f64>,
    /// Rows for which the expressions at hand are computed.
    input_rows: f64,
    /// A branch of a dynamic plan is lowered, which must not branch again.
    is_in_dynamic_plan: bool,
    /// WITH queries that begin once in a run of the plan.
    steady_ctes: BTreeSet<usize>,
    node_count: usize,
    /// How many operators and rows of VALUES it has begun to lower.
    steps: usize,
    awaited: Vec<Awaited>,
    /// The number of the first of them, if this is a late part of a plan.
    first_awaited: usize,
    /// Scalar and array subqueries by their output and the columns they depend on: an expression that was
    /// copied keeps one plan.
    shared: BTreeMap<(Vec<ColId>, BTreeSet<ColId>), usize>,
    /// The same for calls that are not volatile, by the address of their function.
    shared_calls: BTreeMap<usize, usize>,
    is_read_only: bool,
    /// All locks so far have a plan for rows that have changed.
    rechecks_rows: bool,
    /// UPDATE and DELETE get such a plan too, since the statement has a locking clause.
    rechecks_writes: bool,
    /// A WITH query writes.
    writes_aside: bool,
    /// How many operators write.
    writes: usize,
    /// The partitions that were lowered last.
    known_routes: Option<(Arc<Routes>, Arc<RoutesNode>)>,
    has_large_constant: bool,
    /// A scan decodes a column that has large values.
    reads_large_values: bool,
    /// The first error that constants make.
    fails: Option<SqlError>,
}

type NeededColumns = BTreeSet<ColId>;

impl<'a> PhysicalPlanner<'a> {
    fn new(columns: Vec<ColumnMeta>, planner: &'a PlanContext<'a>) -> PhysicalPlanner<'a> {
        PhysicalPlanner {
            columns,
            planner,
            options: None,
            outer: BTreeMap::new(),
            outer_count: 0,
            runs: None,
            input_rows: 1.0,
            is_in_dynamic_plan: false,
            steady_ctes: BTreeSet::new(),
            node_count: 0,
            steps: 0,

            awaited: Vec::new(),
            first_awaited: 0,
            shared: BTreeMap::new(),
            shared_calls: BTreeMap::new(),
            is_read_only: true,
            rechecks_rows: false,
            rechecks_writes: false,
            writes_aside: false,
            writes: 0,
            known_routes: None,
            has_large_constant: false,
            reads_large_values: false,
            fails: None,
        }
    }
}

impl PhysicalPlanner<'_> {
    /// Functions of users may look for what the statement has written so far.
    fn is_row_by_row(&self) -> bool {
        let calls = |awaited: &Awaited| match awaited {
            Awaited::Call(call) => filter::may_see_writes(call),
            Awaited::Query(_) => false,
        };
        self.writes > 0 && self.awaited.iter().any(calls)
    }

    /// A plain write has read all its rows before it writes. A subquery may run at any time, and a
    /// WITH query that writes beside others that read. One that writes to several tables reads the
    /// next one when it has written to the first.
    fn reads_while_it_writes(&self) -> bool {
        let has_query = self.awaited.iter().any(|a| matches!(a, Awaited::Query(_)));

        // So may a stable function, when earlier portions are written already.
        let is_stable =
            |awaited: &Awaited| matches!(awaited, Awaited::Call(call) if call.reads_as_caller());
        let has_call = self.writes > 0 && self.awaited.iter().any(is_stable);
        self.writes_aside || self.writes > 1 || (!self.is_read_only && has_query) || has_call
    }

    fn node(&mut self, op: Op, columns: Vec<ColId>, rows: f64) -> PhysicalPlan {
        let types = columns.iter().map(|c| self.ty(*c)).collect();
        PhysicalPlan { id: self.new_node_id(), op, types, columns, rows }
    }

    fn new_node_id(&mut self) -> usize {
        self.node_count += 1;
        self.node_count - 1
    }

    fn ty(&self, column: ColId) -> SqlType {
        self.columns[column.0 as usize].ty
    }

    /// A fresh column.
    fn new_column(&mut self, name: &str, ty: SqlType) -> ColId {
        add_column(&mut self.columns, name, ty)
    }

    fn new_outer(&mut self) -> usize {
        self.outer_count += 1;
        self.outer_count - 1
    }

    /// Counts an operator or a row of VALUES. Fails once the statement should end.
    fn count_step(&mut self) -> SqlResult<()> {
        self.steps += 1;
        match self.steps.is_multiple_of(LOOK_EVERY) {
            true => self.planner.catalog.interrupted().map_or(Ok(()), Err),
            false => Ok(()),
        }
    }

    /// Lowers a plan of which these columns are needed.
    pub(crate) fn rel(
        &mut self,
        rel: LogicalPlan,
        needed: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        self.count_step()?;

        plan::walk::deep(|| match self.is_worth_keeping(&rel) {
            true => self.materialize(rel, needed),
            false => self.rel_inner(rel, needed),
        })
    }

    fn rel_inner(&mut self, rel: LogicalPlan, needed: &NeededColumns) -> SqlResult<PhysicalPlan> {
        let rows = estimate(&rel);

        // One function an operator; `needed` are the columns that the operators above read.
        match rel {
            LogicalPlan::Unit => Ok(self.node(Op::Unit, Vec::new(), 1.0)),
            LogicalPlan::Get(get) => self.scan(get, Vec::new(), needed),
            LogicalPlan::Filter { input, predicate } => {
                self.filter(*input, predicate, needed, rows)
            }
            LogicalPlan::Rows(host) => self.host_rows(host, &[], needed, rows),
            LogicalPlan::Barrier { input } => self.rel(*input, needed),
            LogicalPlan::Values { columns, rows: values } => self.values(columns, values, rows),
            LogicalPlan::Function(scan) if scan.past.is_some() => {
                self.past_scan(scan, Vec::new(), needed, rows)
            }
            LogicalPlan::Function(scan) => self.function_scan(scan, rows),
            LogicalPlan::CteRef { cte, name, columns, group, .. } => {
                Ok(self.cte_scan((cte, group), name, columns, needed, rows))
            }
            LogicalPlan::Project { input, exprs } => self.project(*input, exprs, needed, rows),
            LogicalPlan::Extend { input, exprs } => self.extend(*input, exprs, needed, rows),
            LogicalPlan::Aggregate(aggregation) => self.aggregate(aggregation, needed, rows),
            LogicalPlan::Window { input, calls } => self.window(*input, calls, needed, rows),
            LogicalPlan::ProjectSet { input, calls } => {
                self.project_set(*input, calls, needed, rows)
            }
            LogicalPlan::Join { kind, left, right, on, lateral } => {
                let options = self.join_options(&left, &right);
                let node = self.join(kind, *left, *right, on, lateral, needed, rows)?;
                hinted::note_join(options, kind, &node);
                Ok(node)
            }
            LogicalPlan::Sort { input, keys } => self.sort(*input, keys, None, needed, rows),
            LogicalPlan::Limit { input, limit, offset, ties } => {
                self.limit(*input, limit, offset, ties, needed, rows)
            }
            LogicalPlan::Distinct { input, on } => self.distinct(*input, on, needed, rows),
            LogicalPlan::SetOp(op) => self.set_op(op, needed, rows),
            LogicalPlan::Recursive(recursive) => self.recursive(*recursive, rows),
            LogicalPlan::Lock { input, targets, lock } => {
                self.lock(*input, targets, lock, needed, rows)
            }
            LogicalPlan::With { ctes, body } => self.with(ctes, *body, needed, rows),
            LogicalPlan::Steps { steps, shown, counted, rule_queries } => {
                self.steps(steps, (shown, counted), rule_queries, needed, rows)
            }
            LogicalPlan::Insert(insert) => self.insert(*insert, needed, rows),
            LogicalPlan::Update(update) => self.update(*update, needed, rows),
            LogicalPlan::Delete(delete) => self.delete(*delete, needed, rows),
            LogicalPlan::Merge(merge) => self.merge(*merge, needed, rows),
            LogicalPlan::InheritedWrite(spread) => self.inherited_write(*spread, needed, rows),
        }
    }

    /// What is needed of an input: those of its columns that are needed above.
    fn below(&self, input: &LogicalPlan, needed: &NeededColumns) -> NeededColumns {
        input.columns().into_iter().filter(|c| needed.contains(c)).collect()
    }

    /// Makes columns of an input reachable from a plan that runs for every row of it. Returns which
    /// values to hand in, and the former state.
    fn hand_in(
        &mut self,
        free: &NeededColumns,
        layout: &[ColId],
    ) -> (Vec<(usize, usize)>, BTreeMap<ColId, usize>) {
        let saved = self.outer.clone();
        let mut params = Vec::new();
        for (slot, column) in layout.iter().enumerate() {
            if free.contains(column) {
                let outer = self.new_outer();
                self.outer.insert(*column, outer);
                params.push((outer, slot));
            }
        }
        (params, saved)
    }
}

/// Where a column stands in a layout.
fn place(layout: &[ColId], column: ColId) -> Option<usize> {
    layout.iter().position(|c| *c == column)
}

// Which columns an operator asks of its input.

/// The columns that are needed above an operator, and those that its own expressions read.
fn with_read<'e>(
    needed: &NeededColumns,
    exprs: impl IntoIterator<Item = &'e Expr>,
) -> NeededColumns {
    let mut columns = read_by(exprs);
    columns.extend(needed);
    columns
}

/// Of columns with their places in a source, those that are needed: the columns, and the places.
fn only_needed(columns: Vec<(ColId, usize)>, needed: &NeededColumns) -> (Vec<ColId>, Vec<usize>) {
    columns.into_iter().filter(|(column, _)| needed.contains(column)).unzip()
}
