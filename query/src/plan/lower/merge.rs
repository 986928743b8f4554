//! MERGE.

use super::write::{key_slot, old_slots};
use super::{Lower, Needed};
use crate::plan::expr::ColId;
use crate::plan::physical::*;
use crate::plan::rel::{Merge, MergeAction, MergeHolders, MergePolicies, MergeWhen};
use crate::plan::routes::PlaceInNamed;
use catalog::Table;
use types::SqlResult;

impl Lower<'_> {
    pub(super) fn merge(&mut self, merge: Merge, rows: f64) -> SqlResult<Node> {
        self.is_read_only = false;
        let Merge { target, input, row_key, old, clauses, holders, policies } = merge;
        let mut below = Needed::new();
        below.insert(row_key);
        below.extend(holders.iter().map(|holders| holders.table_oid));
        below.extend(&old);

        // Any of the clauses may fit a row, so the input has the columns of all.
        for when in &clauses {
            when.condition.iter().for_each(|e| e.free_columns(&mut below));
            when.action.exprs().into_iter().for_each(|e| e.free_columns(&mut below));
        }
        let input = self.rel(input, &below)?;
        let mut steps = Vec::with_capacity(clauses.len());

        for when in clauses {
            steps.push(self.merge_step(when, &input.columns)?);
        }

        let old = old_slots(&old, &input);
        let row_key = key_slot(&input, row_key)?;

        // Old and new rows have the same positions, so one layout serves all policies.
        let policies = MergePolicies {
            updated: self.policies(policies.updated, &target.new)?,
            deleted: self.policies(policies.deleted, &target.new)?,
            changed: self.policies(policies.changed, &target.new)?,
            inserted: self.policies(policies.inserted, &target.new)?,
        };
        let target = self.target(target)?;
        let spread = match holders {
            Some(holders) => Some(self.merge_spread(holders, &target.table, &input)?),
            None => None,
        };
        let node = MergeNode { target, input, row_key, old, steps, spread, policies };
        Ok(self.node(Op::Merge(Box::new(node)), Vec::new(), rows))
    }

    fn merge_step(&mut self, when: MergeWhen, layout: &[ColId]) -> SqlResult<MergeStep> {
        let condition = self.optional_expr(when.condition, layout)?;
        let action = match when.action {
            MergeAction::Update(assignments) => {
                MergeAction::Update(self.with_exprs(assignments, layout)?)
            }
            MergeAction::Insert(values) => MergeAction::Insert(self.exprs(values, layout)?),
            // DELETE and DO NOTHING have no expressions.
            other => other,
        };
        Ok(MergeStep { matched: when.matched, condition, action })
    }

    fn merge_spread(
        &mut self,
        holders: MergeHolders,
        named: &Table,
        input: &Node,
    ) -> SqlResult<MergeSpread> {
        let mut lowered = Vec::with_capacity(holders.targets.len());
        for target in holders.targets {
            let place = PlaceInNamed::new(&target.table, named);
            lowered.push(MergeHolder { target: self.target(target)?, place });
        }
        let routes = holders.routes.map(|routes| self.routes(&routes)).transpose()?;
        let table_oid = key_slot(input, holders.table_oid)?;
        Ok(MergeSpread { table_oid, holders: lowered, routes })
    }
}
