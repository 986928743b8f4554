//! A plan as EXPLAIN sees it: names, details, numbers, inputs.

use super::deparse::{Names, conjunction, show};
use super::scan::{bare, slots};
use crate::write::fragment::{USUAL_ROWS_MIN, program};
use crate::{Host, NodeStats, State};
use base::{NodeId, RangeId, Span};
use plan::Plan;
use plan::expr::{ColId, Expr};
use plan::logical::{JoinKind, SetOpKind};
use plan::physical::*;
use txn::{Shortcut, Txn};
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
    pub(super) fn of_plan(plan: &Plan, state: &State, txn: Option<&Txn>) -> PlanNode {
        let maker = Maker { plan, state, txn };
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
    pub(super) txn: Option<&'a Txn>,
}

impl Maker<'_> {
    pub(super) fn column(&self, id: ColId) -> String {
        self.plan.names.get(id.0 as usize).cloned().unwrap_or_else(|| format!("#{}", id.0))
    }

    pub(super) fn show(&self, expr: &Expr, columns: &[ColId]) -> String {
        let slots = columns.iter().map(|c| self.column(*c)).collect();
        show(expr, &Names { slots, column: &|id| self.column(id), params: &self.state.params })
    }

    pub(super) fn show_each(&self, exprs: &[Expr], columns: &[ColId]) -> Vec<String> {
        exprs.iter().map(|expr| self.show(expr, columns)).collect()
    }

    /// What ANALYZE has counted for the operator with this number.
    pub(super) fn stats(&self, id: usize) -> Option<NodeStats> {
        self.state.stats.as_ref()?.get(id).copied()
    }

    pub(super) fn plain(&self, node: &PhysicalPlan, name: impl Into<String>) -> PlanNode {
        PlanNode { rows: node.rows, width: width(node), stats: self.stats(node.id), ..bare(name) }
    }

    /// A node that reads rows of what has this name.
    fn scan_of(&self, node: &PhysicalPlan, name: &str, source: &str) -> PlanNode {
        let mut out = self.plain(node, name);
        out.suffix = format!(" on {source}");
        out
    }

    fn past_scan(&self, node: &PhysicalPlan, scan: &plan::physical::PastScan) -> PlanNode {
        let mut out = self.scan_of(node, "Past Scan", &scan.alias);
        out.details.push(("As Of", self.show(&scan.time, &[])));
        if !scan.conditions.is_empty() {
            let mut all = Expr::and(scan.conditions.clone());
            all.rewrite(&mut |expr| {
                if let plan::expr::ExprKind::Param(at) = expr.kind {
                    *expr = scan.operands[at].clone();
                }
            });
            out.details.push(("Past Filter", self.show(&all, &node.columns)));
        }
        out
    }

    fn foreign_scan(&self, node: &PhysicalPlan, scan: &plan::physical::ForeignScan) -> PlanNode {
        let mut out = self.scan_of(node, "Foreign Scan", &scan.alias);
        if !scan.conditions.is_empty() {
            out.details.push(("Remote Filter", self.remote_list(scan, &scan.conditions, " AND ")));
        }
        if scan.is_counted {
            out.details.push(("Remote Aggregate", "count(*)".to_owned()));
        }

        let Some((keys, bounds)) = &scan.first else { return out };
        let shown = |key: &plan::physical::SortSlot| {
            let nulls = match (key.desc, key.nulls_first) {
                (false, true) => " NULLS FIRST",
                (true, false) => " NULLS LAST",
                _ => "",
            };
            let name = &scan.table.columns[scan.columns[key.slot]].name;
            format!("{name}{}{nulls}", if key.desc { " DESC" } else { "" })
        };
        if !keys.is_empty() {
            let keys: Vec<String> = keys.iter().map(shown).collect();
            out.details.push(("Remote Order", keys.join(", ")));
        }
        let counts: Vec<_> = bounds.limit.iter().chain(&bounds.offset).cloned().collect();
        out.details.push(("Remote Limit", self.show_each(&counts, &[]).join(" + ")));
        out
    }

    fn remote_list(
        &self,
        scan: &plan::physical::ForeignScan,
        conditions: &[plan::physical::RemoteCondition],
        between: &str,
    ) -> String {
        use plan::physical::RemoteCondition::{self, All, Any, Test};

        let shown = |condition: &RemoteCondition| match condition {
            All(parts) => format!("({})", self.remote_list(scan, parts, " AND ")),
            Any(parts) => format!("({})", self.remote_list(scan, parts, " OR ")),
            Test(at) => {
                let test = &scan.tests[*at];
                let (column, operator) = (&scan.table.columns[test.position].name, test.operator);
                let quantifier = if operator == "<>" { "ALL" } else { "ANY" };
                match self.show_each(&test.values, &[]).as_slice() {
                    [] => format!("({column} {operator})"),
                    [one] if !test.is_array => format!("({column} {operator} {one})"),
                    many => format!("({column} {operator} {quantifier} ({}))", many.join(", ")),
                }
            }
        };
        conditions.iter().map(shown).collect::<Vec<_>>().join(between)
    }

    fn over(
        &self,
        node: &PhysicalPlan,
        name: impl Into<String>,
        inputs: &[&PhysicalPlan],
    ) -> PlanNode {
        let mut out = self.plain(node, name);
        out.inputs = inputs.iter().map(|i| self.node(i)).collect();
        out
    }

    fn over_all(&self, node: &PhysicalPlan, name: &str, inputs: &[PhysicalPlan]) -> PlanNode {
        self.over(node, name, &inputs.iter().collect::<Vec<_>>())
    }

    fn node(&self, node: &PhysicalPlan) -> PlanNode {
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
            Op::PastScan(scan) => self.past_scan(node, scan),
            Op::ForeignScan(scan) => self.foreign_scan(node, scan),
            Op::Function { alias, .. } => self.scan_of(node, "Function Scan", alias),
            Op::CteScan { name, .. } => self.scan_of(node, "CTE Scan", name),
            Op::Materialize { input } => self.over(node, "Materialize", &[input]),
            Op::Filter { input, predicate } => self.filter(node, input, predicate),
            // PostgreSQL has no node for a projection.
            Op::Project { input, .. } => PlanNode { width: width(node), ..self.node(input) },
            Op::Fetch { input, .. } => self.node(input),
            Op::Aggregate(aggregate) => self.aggregate(node, aggregate),
            Op::Window { input, .. } => self.over(node, "WindowAgg", &[input]),
            Op::ProjectSet { input, .. } => self.over(node, "ProjectSet", &[input]),
            Op::HashJoin(join) if !join.batch_keys.is_empty() => self.batched_join(node, join),
            Op::HashJoin(join) => self.with_tasks(node, self.hash_join(node, join)),
            Op::LookupJoin(join) => self.with_tasks(node, self.lookup_join(node, join)),
            Op::MergeJoin(join) => self.merge_join(node, join),
            Op::NestedLoop(join) => self.nested_loop(node, join),
            Op::Sort { input, keys, presorted: 0, limit } => {
                self.sort(node, input, keys, limit.is_some())
            }
            Op::Sort { input, keys, presorted, .. } => {
                self.incremental_sort(node, input, keys, *presorted)
            }
            Op::Limit { input, .. } => self.over(node, "Limit", &[input]),
            Op::Distinct { input, is_grouped: true, .. } => self.over(node, "Unique", &[input]),
            Op::Distinct { input, on, .. } => self.distinct(node, input, on),
            Op::Append { inputs, order, merges: true, .. } => {
                let mut out = self.over_all(node, "Merge Append", inputs);
                out.details.push(("Sort Key", self.sort_keys(order, node)));
                out
            }
            // UNION ALL, or a table with partitions.
            Op::Append { inputs, .. } => self.over_all(node, "Append", inputs),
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
            Op::InheritedWrite(spread) => self.node(&spread.input),
        }
    }

    /// A node that is known to give no rows.
    fn empty(&self, node: &PhysicalPlan) -> PlanNode {
        let mut out = self.plain(node, "Result");
        out.details.push(("One-Time Filter", "false".to_owned()));
        out
    }

    fn filter(&self, node: &PhysicalPlan, input: &PhysicalPlan, predicate: &Expr) -> PlanNode {
        // PostgreSQL shows conditions on the node below.
        let mut out = self.node(input);
        out.details.push(("Filter", self.show(predicate, &input.columns)));
        out.rows = node.rows;
        out
    }

    /// WITH queries and the query that reads them.
    fn with(&self, ctes: &[CteNode], body: &PhysicalPlan) -> PlanNode {
        let mut out = self.node(body);
        for (i, cte) in ctes.iter().enumerate() {
            let mut query = self.node(&cte.node);
            query.label = Some(format!("CTE {}", cte.name));

            // PostgreSQL shows WITH queries before the other inputs.
            out.inputs.insert(i, query);
        }
        out
    }

    fn insert(&self, node: &PhysicalPlan, insert: &InsertNode) -> PlanNode {
        let mut out = self.write(node, "Insert", &insert.target, &insert.input);
        // Where rows may go: their keys are not known before the input runs.
        out.spans = Some(vec![base::layout::table_span(insert.target.table.storage_id)]);
        if let Some(conflict) = &insert.conflict {
            let what = if conflict.update.is_some() { "UPDATE" } else { "NOTHING" };
            out.details.push(("Conflict Resolution", what.to_owned()));
        }
        out
    }

    fn write(
        &self,
        node: &PhysicalPlan,
        verb: &str,
        target: &WriteTarget,
        input: &PhysicalPlan,
    ) -> PlanNode {
        let mut out = self.over(node, verb, &[input]);
        out.suffix = format!(" on {}", target.table.name);
        out.properties.push(("Relation Name", target.table.name.clone()));

        let is_expected = || input.rows >= USUAL_ROWS_MIN && program(self.plan, input.id).is_some();
        match self.stats(input.id).map(|stats| stats.rows_written) {
            Some(rows @ 1..) => out.details.push(("Rows Written on Shards", rows.to_string())),
            None if self.txn.is_some_and(|txn| txn.allows(Shortcut::WritingFragment))
                && is_expected() =>
            {
                out.details.push(("Rows Written on Shards", "expected".into()))
            }
            _ => {}
        }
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
fn width(node: &PhysicalPlan) -> usize {
    node.types.iter().copied().map(type_width).sum()
}

/// The size of a type, or a guess if its values differ in length.
fn type_width(ty: SqlType) -> usize {
    match types::type_by_oid(ty.oid).map(|info| info.len) {
        Some(len) if len > 0 => len as usize,
        _ => 32,
    }
}

// Joins as EXPLAIN shows them.

impl Maker<'_> {
    /// Adds where the join has run, if tasks have done it.
    fn with_tasks(&self, node: &PhysicalPlan, mut join: PlanNode) -> PlanNode {
        join.details.extend(
            self.state.parallel_joins.get(&node.id).into_iter().flat_map(|stats| stats.details()),
        );
        join
    }

    /// PostgreSQL reads the right side by keys too: it calls this a Nested Loop over an index.
    fn lookup_join(&self, node: &PhysicalPlan, join: &LookupJoin) -> PlanNode {
        let mut out = self.over(node, join_name("Nested Loop", join.kind), &[&join.left]);
        out.inputs.push(self.lookup_side(join));
        let columns = self.both(&join.left, &join.right);
        out.details.extend(self.join_filter(join.residual.as_ref(), &columns));
        out
    }

    fn nested_loop(&self, node: &PhysicalPlan, join: &NestedLoop) -> PlanNode {
        let mut out =
            self.over(node, join_name("Nested Loop", join.kind), &[&join.left, &join.right]);
        let columns = pair_columns(&join.left, &join.right);
        out.details.extend(self.join_filter(join.on.as_ref(), &columns));
        out
    }

    fn hash_join(&self, node: &PhysicalPlan, join: &HashJoin) -> PlanNode {
        let mut out = self.over(node, join_name("Hash", join.kind), &[&join.left]);

        // `Hash Join`, but `Hash Left Join`.
        if join.kind == JoinKind::Inner {
            out.name = "Hash Join".to_owned();
        }
        out.details.push(("Hash Cond", self.hash_condition(join)));
        let columns = pair_columns(&join.left, &join.right);
        out.details.extend(self.join_filter(join.residual.as_ref(), &columns));

        // PostgreSQL shows the hash table as a node of its own.
        let mut hash = self.over(&join.right, "Hash", &[&join.right]);
        hash.stats = None;
        out.inputs.push(hash);
        out
    }

    fn merge_join(&self, node: &PhysicalPlan, join: &MergeJoin) -> PlanNode {
        let base = if join.kind == JoinKind::Inner { "Merge Join" } else { "Merge" };
        let mut out = self.over(node, join_name(base, join.kind), &[&join.left, &join.right]);
        let equality = |(a, b): (&SortSlot, &SortSlot)| {
            format!(
                "({} = {})",
                self.column(join.left.columns[a.slot]),
                self.column(join.right.columns[b.slot])
            )
        };
        let pairs: Vec<String> =
            join.left_keys.iter().zip(&join.right_keys).map(equality).collect();

        out.details.push(("Merge Cond", conjunction(&pairs)));
        let columns = pair_columns(&join.left, &join.right);
        out.details.extend(self.join_filter(join.residual.as_ref(), &columns));
        out
    }

    fn batched_join(&self, node: &PhysicalPlan, join: &HashJoin) -> PlanNode {
        let mut out =
            self.over(node, join_name("Nested Loop", join.kind), &[&join.left, &join.right]);
        out.details.push(("Batch Cond", self.hash_condition(join)));
        let columns = pair_columns(&join.left, &join.right);
        out.details.extend(self.join_filter(join.residual.as_ref(), &columns));
        out
    }

    /// The equalities of the keys.
    fn hash_condition(&self, join: &HashJoin) -> String {
        let left = self.show_each(&join.left_keys, &join.left.columns);
        let right = self.show_each(&join.right_keys, &join.right.columns);
        let pairs: Vec<String> =
            left.iter().zip(&right).map(|(a, b)| format!("({a} = {b})")).collect();
        conjunction(&pairs)
    }

    /// The line for a condition on pairs of rows, if there is one.
    fn join_filter(&self, on: Option<&Expr>, columns: &[ColId]) -> Option<(&'static str, String)> {
        on.map(|on| ("Join Filter", self.show(on, columns)))
    }

    fn both(&self, left: &PhysicalPlan, right: &Scan) -> Vec<ColId> {
        let emitted = right.emit.iter().filter_map(|s| right.columns.get(*s)).map(|c| c.column);
        left.columns.iter().copied().chain(emitted).collect()
    }
}

/// The columns that a condition on pairs of rows sees.
fn pair_columns(left: &PhysicalPlan, right: &PhysicalPlan) -> Vec<ColId> {
    left.columns.iter().chain(&right.columns).copied().collect()
}

fn join_name(base: &str, kind: JoinKind) -> String {
    let word = match kind {
        JoinKind::Inner => return base.to_owned(),
        JoinKind::Left => "Left",
        JoinKind::Right => "Right",
        JoinKind::Full => "Full",
        JoinKind::Semi => "Semi",
        JoinKind::Anti => "Anti",
    };
    format!("{base} {word} Join")
}

// Groups and sorted rows as EXPLAIN shows them.

impl Maker<'_> {
    fn aggregate(&self, node: &PhysicalPlan, aggregate: &AggregateNode) -> PlanNode {
        let strategy = if aggregate.presorted.is_empty() {
            strategy(&aggregate.groups)
        } else {
            "GroupAggregate"
        };
        let name =
            if aggregate.merges { format!("Finalize {strategy}") } else { strategy.to_owned() };
        let mut out = self.over(node, name, &[&aggregate.input]);

        // The groups are computed on the shards, so their expressions are those of the scan.
        if let Op::Scan(scan) = &aggregate.input.op
            && let Some(partial) = &scan.partial
        {
            let groups = &partial.groups[..aggregate.groups.len()];
            out.details.extend(self.group_key(groups, &slots(scan)));
        } else {
            out.details.extend(self.group_key(&aggregate.groups, &aggregate.input.columns));
        }
        out
    }

    /// DISTINCT.
    fn distinct(&self, node: &PhysicalPlan, input: &PhysicalPlan, on: &[usize]) -> PlanNode {
        let mut out = self.over(node, "HashAggregate", &[input]);
        let keys: Vec<String> = on.iter().map(|s| self.column(input.columns[*s])).collect();
        out.details.push(("Group Key", keys.join(", ")));
        out
    }

    pub(super) fn group_key(
        &self,
        groups: &[Expr],
        columns: &[ColId],
    ) -> Option<(&'static str, String)> {
        let shown = self.show_each(groups, columns);
        (!shown.is_empty()).then(|| ("Group Key", shown.join(", ")))
    }

    pub(super) fn sort(
        &self,
        node: &PhysicalPlan,
        input: &PhysicalPlan,
        keys: &[SortSlot],
        has_limit: bool,
    ) -> PlanNode {
        let mut sort = self.over(node, "Sort", &[input]);
        sort.details.push(("Sort Key", self.sort_keys(keys, input)));

        // In PostgreSQL the limit is a node above the sort.
        if !has_limit {
            return sort;
        }
        let mut out = self.plain(node, "Limit");

        // How the rows were sorted is told by the node below.
        if let Some(stats) = &mut out.stats {
            stats.sort = None;
        }
        sort.rows = input.rows;
        out.inputs.push(sort);
        out
    }

    fn incremental_sort(
        &self,
        node: &PhysicalPlan,
        input: &PhysicalPlan,
        keys: &[SortSlot],
        presorted: usize,
    ) -> PlanNode {
        let mut out = self.over(node, "Incremental Sort", &[input]);
        let names: Vec<String> =
            keys[..presorted].iter().map(|key| self.column(input.columns[key.slot])).collect();
        out.details.extend([
            ("Sort Key", self.sort_keys(keys, input)),
            ("Presorted Key", names.join(", ")),
        ]);
        out
    }

    fn sort_keys(&self, keys: &[SortSlot], input: &PhysicalPlan) -> String {
        let shown = |key: &SortSlot| {
            self.column(input.columns[key.slot]) + direction(key.desc, key.nulls_first)
        };
        keys.iter().map(shown).collect::<Vec<_>>().join(", ")
    }
}

/// PostgreSQL's name for an aggregation with these groups.
pub(super) fn strategy(groups: &[Expr]) -> &'static str {
    if groups.is_empty() { "Aggregate" } else { "HashAggregate" }
}

pub(super) fn direction(desc: bool, nulls_first: bool) -> &'static str {
    match (desc, nulls_first) {
        (false, false) => "",
        (false, true) => " NULLS FIRST",
        (true, true) => " DESC",
        (true, false) => " DESC NULLS LAST",
    }
}
