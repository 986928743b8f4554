//! From a logical to a physical plan: columns become slots, and every operator gets its algorithm.

mod access;
mod aggregate;
mod alternatives;
mod expr;
mod filter;
mod function;
mod join;
mod join_hash;
mod join_lookup;
mod join_nested;
mod join_sides;
mod keys;
mod materialize;
mod merge;
mod needed;
mod order;
mod outside;
mod project;
mod push;
mod pushable;
mod restrictions;
mod routes;
mod row_lock;
mod rows;
mod scan;
mod scan_order;
mod search;
mod search_test;
mod set_op;
mod steps;
mod subquery;
mod target;
mod with;
mod write;

use super::expr::ColId;
use super::physical::*;
use super::rel::Rel;
use super::routes::{Routes, RoutesNode};
use crate::bind::{Bound, CatalogView, ColumnMeta, Command, add_column};
use crate::optimize::{Optimizer, estimate};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::{Settings, SqlError, SqlResult, SqlType};

pub(crate) use pushable::is_known_before;
pub use restrictions::{Restriction, Test, restrictions};
pub(crate) use restrictions::{column_of, key_compatible};

/// Steps between two checks whether the statement should end.
const LOOK_EVERY: usize = 64;

/// What planning depends on.
pub struct Planner<'a> {
    /// Settings that constants are folded under.
    pub settings: &'a Settings,
    /// The catalog the statement was bound with.
    pub catalog: &'a dyn CatalogView,
}

/// Makes a plan that can be run any number of times.
pub fn plan(bound: Bound, planner: &Planner<'_>) -> SqlResult<Plan> {
    let Planner { settings, catalog } = *planner;
    let mut optimizer = Optimizer { columns: bound.columns, settings, catalog };
    let rel = optimizer.optimize(bound.rel)?;

    let mut lower = Lower::new(optimizer.columns, planner);

    let wanted: Vec<ColId> = bound.output.iter().map(|(id, _)| *id).collect();
    let root = lower.rel(rel, &wanted.iter().copied().collect())?;

    // A write without RETURNING has no output to arrange.
    let root = if wanted.is_empty() && bound.command != Command::Select {
        root
    } else {
        lower.arrange(root, &wanted)
    };

    // The writes of the statement are known only now that all of it is lowered.
    let row_by_row = lower.is_row_by_row();
    let hides_writes = row_by_row || lower.reads_while_it_writes();
    Ok(Plan {
        output: bound.output.into_iter().map(|(_, column)| column).collect(),
        params: bound.params,
        command: bound.command,
        fails: lower.fails,
        is_read_only: lower.is_read_only,
        root,
        awaited: lower.awaited,
        has_large_constant: lower.has_large_constant,
        hides_writes,
        row_by_row,
        outer_count: lower.outer_count,
        node_count: lower.node_count,
        explain: bound.explain,
        names: if bound.explain.is_some() { names(&lower.columns) } else { Vec::new() },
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

pub(super) struct Lower<'a> {
    columns: Vec<ColumnMeta>,
    planner: &'a Planner<'a>,
    /// Where values of outer columns are found at run time.
    outer: BTreeMap<ColId, usize>,
    outer_count: usize,
    /// How often a part of the plan is expected to run that depends on rows around it; `None` for all
    /// that runs once.
    runs: Option<f64>,
    /// Rows for which the expressions at hand are computed.
    input_rows: f64,
    /// WITH queries that begin once in a run of the plan.
    steady_ctes: BTreeSet<usize>,
    node_count: usize,
    /// How many operators and rows of VALUES it has begun to lower.
    steps: usize,
    awaited: Vec<Awaited>,
    /// Scalar subqueries by their output and the columns they depend on: an expression that was
    /// copied keeps one plan.
    shared: BTreeMap<(Vec<ColId>, BTreeSet<ColId>), usize>,
    is_read_only: bool,
    /// A WITH query writes.
    writes_aside: bool,
    /// How many operators write.
    writes: usize,
    /// The partitions that were lowered last.
    known_routes: Option<(Arc<Routes>, Arc<RoutesNode>)>,
    has_large_constant: bool,
    /// The first error that constants make.
    fails: Option<SqlError>,
}

type Needed = BTreeSet<ColId>;

impl<'a> Lower<'a> {
    fn new(columns: Vec<ColumnMeta>, planner: &'a Planner<'a>) -> Lower<'a> {
        Lower {
            columns,
            planner,
            outer: BTreeMap::new(),
            outer_count: 0,
            runs: None,
            input_rows: 1.0,
            steady_ctes: BTreeSet::new(),
            node_count: 0,
            steps: 0,
            awaited: Vec::new(),
            shared: BTreeMap::new(),
            is_read_only: true,
            writes_aside: false,
            writes: 0,
            known_routes: None,
            has_large_constant: false,
            fails: None,
        }
    }
}

impl Lower<'_> {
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
        self.writes_aside || self.writes > 1 || (!self.is_read_only && has_query)
    }

    fn node(&mut self, op: Op, columns: Vec<ColId>, rows: f64) -> Node {
        let types = columns.iter().map(|c| self.ty(*c)).collect();
        Node { id: self.new_node_id(), op, types, columns, rows }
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
    pub(super) fn rel(&mut self, rel: Rel, needed: &Needed) -> SqlResult<Node> {
        self.count_step()?;

        super::walk::deep(|| match self.is_worth_keeping(&rel) {
            true => self.materialize(rel, needed),
            false => self.rel_inner(rel, needed),
        })
    }

    fn rel_inner(&mut self, rel: Rel, needed: &Needed) -> SqlResult<Node> {
        let rows = estimate(&rel);

        // One function an operator; `needed` are the columns that the operators above read.
        match rel {
            Rel::Unit => Ok(self.node(Op::Unit, Vec::new(), 1.0)),
            Rel::Get(get) => self.scan(get, Vec::new(), needed),
            Rel::Filter { input, predicate } => self.filter(*input, predicate, needed, rows),
            Rel::Rows(host) => self.host_rows(host, &[], needed, rows),
            Rel::Barrier { input } => self.rel(*input, needed),
            Rel::Values { columns, rows: values } => self.values(columns, values, rows),
            Rel::Function(scan) => self.function_scan(scan, rows),
            Rel::CteRef { cte, name, columns } => {
                Ok(self.cte_scan(cte, name, columns, needed, rows))
            }
            Rel::Project { input, exprs } => self.project(*input, exprs, needed, rows),
            Rel::Extend { input, exprs } => self.extend(*input, exprs, needed, rows),
            Rel::Aggregate(aggregation) => self.aggregate(aggregation, needed, rows),
            Rel::Window { input, calls } => self.window(*input, calls, needed, rows),
            Rel::ProjectSet { input, calls } => self.project_set(*input, calls, needed, rows),
            Rel::Join { kind, left, right, on, lateral } => {
                self.join(kind, *left, *right, on, lateral, needed, rows)
            }
            Rel::Sort { input, keys } => self.sort(*input, keys, None, needed, rows),
            Rel::Limit { input, limit, offset, ties } => {
                self.limit(*input, limit, offset, ties, needed, rows)
            }
            Rel::Distinct { input, on } => self.distinct(*input, on, needed, rows),
            Rel::SetOp(op) => self.set_op(op, needed, rows),
            Rel::Recursive(recursive) => self.recursive(*recursive, rows),
            Rel::Lock { input, targets, lock } => self.lock(*input, targets, lock, needed, rows),
            Rel::With { ctes, body } => self.with(ctes, *body, needed, rows),
            Rel::Steps { steps, shown, told } => self.steps(steps, shown, told, needed, rows),
            Rel::Insert(insert) => self.insert(*insert, needed, rows),
            Rel::Update(update) => self.update(*update, needed, rows),
            Rel::Delete(delete) => self.delete(*delete, needed, rows),
            Rel::Merge(merge) => self.merge(*merge, rows),
            Rel::Spread(spread) => self.spread(*spread, needed, rows),
        }
    }

    /// What is needed of an input: those of its columns that are needed above.
    fn below(&self, input: &Rel, needed: &Needed) -> Needed {
        input.columns().into_iter().filter(|c| needed.contains(c)).collect()
    }

    /// Makes columns of an input reachable from a plan that runs for every row of it. Returns which
    /// values to hand in, and the former state.
    fn hand_in(
        &mut self,
        free: &Needed,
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
pub(super) fn place(layout: &[ColId], column: ColId) -> Option<usize> {
    layout.iter().position(|c| *c == column)
}
