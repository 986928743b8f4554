//! Joins as EXPLAIN shows them.

use super::deparse::conjunction;
use super::node::{Maker, PlanNode};
use crate::plan::expr::{ColId, Expr};
use crate::plan::physical::*;
use crate::plan::rel::JoinKind;

impl Maker<'_> {
    /// PostgreSQL reads the right side by keys too: it calls this a Nested Loop over an index.
    pub(super) fn lookup_join(&self, node: &Node, join: &LookupJoin) -> PlanNode {
        let mut out = self.over(node, join_name("Nested Loop", join.kind), &[&join.left]);
        out.inputs.push(self.lookup_side(join));
        let columns = self.both(&join.left, &join.right);
        out.details.extend(self.join_filter(join.residual.as_ref(), &columns));
        out
    }

    pub(super) fn nested_loop(&self, node: &Node, join: &NestedLoop) -> PlanNode {
        let mut out =
            self.over(node, join_name("Nested Loop", join.kind), &[&join.left, &join.right]);
        let columns = pair_columns(&join.left, &join.right);
        out.details.extend(self.join_filter(join.on.as_ref(), &columns));
        out
    }

    pub(super) fn hash_join(&self, node: &Node, join: &HashJoin) -> PlanNode {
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

    fn both(&self, left: &Node, right: &Scan) -> Vec<ColId> {
        let emitted = right.emit.iter().filter_map(|s| right.columns.get(*s)).map(|c| c.column);
        left.columns.iter().copied().chain(emitted).collect()
    }
}

/// The columns that a condition on pairs of rows sees.
fn pair_columns(left: &Node, right: &Node) -> Vec<ColId> {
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
