//! A plan as EXPLAIN sees it: names, details, numbers, inputs.

use super::deparse::{Names, show};
use super::scan::bare;
use crate::exec::{Host, NodeStats, State};
use crate::plan::Plan;
use crate::plan::expr::{ColId, Expr};
use crate::plan::physical::*;
use crate::plan::rel::SetOpKind;
use base::{NodeId, RangeId, Span};
use types::SqlType;

/// An operator.
pub(super) struct PlanNode {
    /// PostgreSQL's name for it.
    pub(super) name: String,
    /// Properties for FORMAT JSON: key, value.
    pub(super) properties: Vec<(&'static str, String)>,
    /// What follows the name in text (`using t_pkey on t`).
    pub(super) suffix: String,
    /// Lines below: label, text.
    pub(super) details: Vec<(&'static str, String)>,
    pub(super) rows: f64,
    pub(super) width: usize,
    pub(super) stats: Option<NodeStats>,
    /// `InitPlan 1 (returns $0)`, `SubPlan 1`, `CTE x`.
    pub(super) label: Option<String>,
    pub(super) inputs: Vec<PlanNode>,
    /// Key spans that it reads or may write to.
    pub(super) spans: Option<Vec<Span>>,
    pub(super) ranges: Vec<(RangeId, NodeId)>,
}

impl PlanNode {
    /// The whole plan.
    pub(super) fn of_plan(plan: &Plan, state: &State) -> PlanNode {
        let maker = Maker { plan, state };
        let mut root = maker.node(&plan.root);
        let queries = plan.awaited.iter().enumerate().filter_map(|(at, awaited)| match awaited {
            Awaited::Query(sub) => Some((at, sub)),
            Awaited::Call(_) => None,
        });

        // Subqueries that depend on no outer row run once: PostgreSQL calls them InitPlans.
        for (i, (at, sub)) in queries.enumerate() {
            let mut node = maker.node(&sub.node);
            node.label = Some(match sub.params.is_empty() {
                true => format!("InitPlan {} (returns ${at})", i + 1),
                false => format!("SubPlan {}", i + 1),
            });

            // PostgreSQL shows subqueries in front of the other inputs.
            root.inputs.insert(i, node);
        }
        root
    }

    /// Asks the router which ranges hold the spans.
    pub(super) async fn find_ranges(&mut self, host: &dyn Host) {
        let mut stack = vec![self];
        while let Some(node) = stack.pop() {
            for span in node.spans.iter().flatten() {
                for found in host.ranges(span).await {
                    // Several spans may lie in one range.
                    if !node.ranges.contains(&found) {
                        node.ranges.push(found);
                    }
                }
            }
            node.ranges.sort();
            stack.extend(node.inputs.iter_mut());
        }
    }
}

pub(super) struct Maker<'a> {
    plan: &'a Plan,
    pub(super) state: &'a State,
}

impl Maker<'_> {
    pub(super) fn column(&self, id: ColId) -> String {
        self.plan.names.get(id.0 as usize).cloned().unwrap_or_else(|| format!("#{}", id.0))
    }

    pub(super) fn show(&self, expr: &Expr, columns: &[ColId]) -> String {
        let slots = columns.iter().map(|c| self.column(*c)).collect();
        show(expr, &Names { slots, column: &|id| self.column(id) })
    }

    pub(super) fn show_each(&self, exprs: &[Expr], columns: &[ColId]) -> Vec<String> {
        exprs.iter().map(|expr| self.show(expr, columns)).collect()
    }

    /// What ANALYZE has counted for the operator with this number.
    pub(super) fn stats(&self, id: usize) -> Option<NodeStats> {
        self.state.stats.as_ref()?.get(id).copied()
    }

    pub(super) fn plain(&self, node: &Node, name: impl Into<String>) -> PlanNode {
        PlanNode { rows: node.rows, width: width(node), stats: self.stats(node.id), ..bare(name) }
    }

    /// A node that reads rows of what has this name.
    fn scan_of(&self, node: &Node, name: &str, source: &str) -> PlanNode {
        let mut out = self.plain(node, name);
        out.suffix = format!(" on {source}");
        out
    }

    pub(super) fn over(&self, node: &Node, name: impl Into<String>, inputs: &[&Node]) -> PlanNode {
        let mut out = self.plain(node, name);
        out.inputs = inputs.iter().map(|i| self.node(i)).collect();
        out
    }

    fn over_all(&self, node: &Node, name: &str, inputs: &[Node]) -> PlanNode {
        self.over(node, name, &inputs.iter().collect::<Vec<_>>())
    }

    fn node(&self, node: &Node) -> PlanNode {
        match &node.op {
            Op::Unit => self.plain(node, "Result"),
            Op::Empty => self.empty(node),
            Op::Values { rows } if rows.len() > 1 => {
                self.scan_of(node, "Values Scan", "\"*VALUES*\"")
            }
            // PostgreSQL shows a single row of VALUES as a Result.
            Op::Values { .. } => self.plain(node, "Result"),
            Op::Scan(scan) => self.gathered(node, scan),
            // For example `pg_class`: the session makes up its rows for each query.
            Op::HostRows { alias, .. } => self.scan_of(node, "Virtual Scan", alias),
            Op::Function { alias, .. } => self.scan_of(node, "Function Scan", alias),
            Op::CteScan { name, .. } => self.scan_of(node, "CTE Scan", name),
            Op::Materialize { input } => self.over(node, "Materialize", &[input]),
            Op::Filter { input, predicate } => self.filter(node, input, predicate),
            // PostgreSQL has no node for a projection.
            Op::Project { input, .. } => PlanNode { width: width(node), ..self.node(input) },
            Op::Aggregate(aggregate) => self.aggregate(node, aggregate),
            Op::Window { input, .. } => self.over(node, "WindowAgg", &[input]),
            Op::ProjectSet { input, .. } => self.over(node, "ProjectSet", &[input]),
            Op::HashJoin(join) => self.hash_join(node, join),
            Op::LookupJoin(join) => self.lookup_join(node, join),
            Op::NestedLoop(join) => self.nested_loop(node, join),
            Op::Sort { input, keys, limit } => self.sort(node, input, keys, limit.is_some()),
            Op::Limit { input, .. } => self.over(node, "Limit", &[input]),
            Op::Distinct { input, on, .. } => self.distinct(node, input, on),
            // UNION ALL, or a table with partitions.
            Op::Append { inputs } => self.over_all(node, "Append", inputs),
            Op::SetOp { kind, all, left, right } => {
                self.over(node, set_op_name(*kind, *all), &[left, right])
            }
            Op::Recursive { base, step, .. } => self.over(node, "Recursive Union", &[base, step]),
            Op::Lock { input, .. } => self.over(node, "LockRows", &[input]),
            Op::With { ctes, body } => self.with(ctes, body),
            // PostgreSQL shows a plan of its own for each query of a rule.
            Op::Steps { steps, .. } => self.over_all(node, "Rewritten by Rules", steps),
            Op::Insert(insert) => self.insert(node, insert),
            Op::Update(update) => self.write(node, "Update", &update.target, &update.input),
            Op::Delete(delete) => self.write(node, "Delete", &delete.target, &delete.input),
            Op::Merge(merge) => self.write(node, "Merge", &merge.target, &merge.input),
            // The writes below have nodes of their own.
            Op::Spread(spread) => self.node(&spread.input),
        }
    }

    /// A node that is known to give no rows.
    fn empty(&self, node: &Node) -> PlanNode {
        let mut out = self.plain(node, "Result");
        out.details.push(("One-Time Filter", "false".to_owned()));
        out
    }

    fn filter(&self, node: &Node, input: &Node, predicate: &Expr) -> PlanNode {
        // PostgreSQL shows conditions on the node below.
        let mut out = self.node(input);
        out.details.push(("Filter", self.show(predicate, &input.columns)));
        out.rows = node.rows;
        out
    }

    /// WITH queries and the query that reads them.
    fn with(&self, ctes: &[CteNode], body: &Node) -> PlanNode {
        let mut out = self.node(body);
        for (i, cte) in ctes.iter().enumerate() {
            let mut query = self.node(&cte.node);
            query.label = Some(format!("CTE {}", cte.name));

            // PostgreSQL shows WITH queries before the other inputs.
            out.inputs.insert(i, query);
        }
        out
    }

    fn insert(&self, node: &Node, insert: &InsertNode) -> PlanNode {
        let mut out = self.write(node, "Insert", &insert.target, &insert.input);
        // Where rows may go: their keys are not known before the input runs.
        out.spans = Some(vec![base::layout::table_span(insert.target.table.storage_id)]);
        if let Some(conflict) = &insert.conflict {
            let what = if conflict.update.is_some() { "UPDATE" } else { "NOTHING" };
            out.details.push(("Conflict Resolution", what.to_owned()));
        }
        out
    }

    fn write(&self, node: &Node, verb: &str, target: &WriteTarget, input: &Node) -> PlanNode {
        let mut out = self.over(node, verb, &[input]);
        out.suffix = format!(" on {}", target.table.name);
        out.properties.push(("Relation Name", target.table.name.clone()));
        out
    }
}

fn set_op_name(kind: SetOpKind, all: bool) -> &'static str {
    match (kind, all) {
        // UNION ALL is an Append, so equal rows are left out here.
        (SetOpKind::Union, _) => "HashAggregate",
        (SetOpKind::Intersect, false) => "HashSetOp Intersect",
        (SetOpKind::Intersect, true) => "HashSetOp Intersect All",
        (SetOpKind::Except, false) => "HashSetOp Except",
        (SetOpKind::Except, true) => "HashSetOp Except All",
    }
}

/// Average bytes of a row, by the types' sizes.
fn width(node: &Node) -> usize {
    node.types.iter().copied().map(type_width).sum()
}

/// The size of a type, or a guess if its values differ in length.
fn type_width(ty: SqlType) -> usize {
    match types::type_by_oid(ty.oid).map(|info| info.len) {
        Some(len) if len > 0 => len as usize,
        _ => 32,
    }
}
