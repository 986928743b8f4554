//! The operators below an operator.

use super::{Op, PhysicalPlan};
use std::sync::Arc;

impl PhysicalPlan {
    /// The operators that it pulls from. Subqueries of its expressions are not among them.
    pub fn inputs(&self) -> Vec<&PhysicalPlan> {
        match &self.op {
            Op::Unit
            | Op::Empty
            | Op::Scan(_)
            | Op::HostRows { .. }
            | Op::ForeignScan(_)
            | Op::PastScan(_)
            | Op::Values { .. }
            | Op::Function { .. }
            | Op::CteScan { .. } => Vec::new(),
            Op::Filter { input, .. }
            | Op::Project { input, .. }
            | Op::Window { input, .. }
            | Op::ProjectSet { input, .. }
            | Op::Sort { input, .. }
            | Op::Limit { input, .. }
            | Op::Distinct { input, .. }
            | Op::Fetch { input, .. }
            | Op::Lock { input, .. } => vec![input],
            Op::Materialize { input } => vec![input],
            Op::Aggregate(node) => vec![&node.input],

            Op::HashJoin(join) => vec![&join.left, &join.right],
            Op::MergeJoin(join) => vec![&join.left, &join.right],
            Op::NestedLoop(join) => vec![&join.left, &join.right],
            Op::LookupJoin(join) => vec![&join.left],
            Op::SetOp { left, right, .. } | Op::Recursive { base: left, step: right, .. } => {
                vec![left, right]
            }
            Op::Append { inputs, .. } | Op::Steps { steps: inputs, .. } => inputs.iter().collect(),
            Op::With { ctes, body } => ctes.iter().map(|cte| &*cte.node).chain([&**body]).collect(),

            Op::Insert(node) => vec![&node.input],
            Op::Update(node) => vec![&node.input],
            Op::Delete(node) => vec![&node.input],
            Op::Merge(node) => vec![&node.input],
            Op::InheritedWrite(node) => vec![&node.input],
        }
    }

    /// The same, without those that other operators share.
    pub fn inputs_mut(&mut self) -> Vec<&mut PhysicalPlan> {
        match &mut self.op {
            Op::Unit
            | Op::Empty
            | Op::Scan(_)
            | Op::HostRows { .. }
            | Op::ForeignScan(_)
            | Op::PastScan(_)
            | Op::Values { .. }
            | Op::Function { .. }
            | Op::CteScan { .. } => Vec::new(),
            Op::Filter { input, .. }
            | Op::Project { input, .. }
            | Op::Window { input, .. }
            | Op::ProjectSet { input, .. }
            | Op::Sort { input, .. }
            | Op::Limit { input, .. }
            | Op::Distinct { input, .. }
            | Op::Fetch { input, .. }
            | Op::Lock { input, .. } => vec![input],
            Op::Materialize { input } => Arc::get_mut(input).into_iter().collect(),
            Op::Aggregate(node) => vec![&mut node.input],

            Op::HashJoin(join) => vec![&mut join.left, &mut join.right],
            Op::MergeJoin(join) => vec![&mut join.left, &mut join.right],
            Op::NestedLoop(join) => vec![&mut join.left, &mut join.right],
            Op::LookupJoin(join) => vec![&mut join.left],
            Op::SetOp { left, right, .. } | Op::Recursive { base: left, step: right, .. } => {
                vec![left, right]
            }
            Op::Append { inputs, .. } | Op::Steps { steps: inputs, .. } => {
                inputs.iter_mut().collect()
            }
            Op::With { ctes, body } => {
                let own = ctes.iter_mut().filter_map(|cte| Arc::get_mut(&mut cte.node));
                own.chain([&mut **body]).collect()
            }

            Op::Insert(node) => vec![&mut node.input],
            Op::Update(node) => vec![&mut node.input],
            Op::Delete(node) => vec![&mut node.input],
            Op::Merge(node) => vec![&mut node.input],
            Op::InheritedWrite(node) => vec![&mut node.input],
        }
    }

    /// The operator and all below it.
    pub fn descendants(&self) -> impl Iterator<Item = &PhysicalPlan> {
        let mut left = vec![self];
        std::iter::from_fn(move || left.pop().inspect(|node| left.extend(node.inputs())))
    }
}
