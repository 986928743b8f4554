//! Groups and sorted rows as EXPLAIN shows them.

use super::node::{Maker, PlanNode};
use super::scan::slots;
use crate::plan::expr::{ColId, Expr};
use crate::plan::physical::*;

impl Maker<'_> {
    pub(super) fn aggregate(&self, node: &Node, aggregate: &AggregateNode) -> PlanNode {
        let strategy = strategy(&aggregate.groups);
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
    pub(super) fn distinct(&self, node: &Node, input: &Node, on: &[usize]) -> PlanNode {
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
        node: &Node,
        input: &Node,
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

    fn sort_keys(&self, keys: &[SortSlot], input: &Node) -> String {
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
