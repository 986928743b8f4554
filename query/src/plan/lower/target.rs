//! The table that a statement writes to.

use super::Lower;
use crate::plan::expr::{ColId, Expr};
use crate::plan::physical::*;
use crate::plan::rel::{PolicyCheck, Target};
use std::sync::Arc;
use types::SqlResult;

impl Lower<'_> {
    pub(super) fn target(&mut self, target: Target) -> SqlResult<Arc<WriteTarget>> {
        // All of these expressions are about the new row.
        let layout = target.new;
        let generated = self.with_exprs(target.generated, &layout)?;
        let checks = self.with_exprs(target.checks, &layout)?;

        // A row that is written to a partition by name has to belong there.
        let memberships = self.memberships(target.memberships, &layout)?;

        // WITH CHECK OPTION: a row that is written through a view has to fit the view's condition.
        let view_checks = self.with_exprs(target.view_checks, &layout)?;

        // A partial index has entries only for rows that fit its condition.
        let predicates = self.with_exprs(target.predicates, &layout)?;

        let triggers = match target.triggers {
            Some(triggers) => Some(self.triggers(&target.table, *triggers)?),
            None => None,
        };

        let policy_checks = self.policies(target.policy_checks, &layout)?;
        Ok(Arc::new(WriteTarget {
            triggers,
            table: target.table,
            schema: target.schema,
            generated,
            checks,
            memberships,
            view_checks,
            policy_checks,
            predicates,
            parents: target.parents,
            children: target.children,
            seen_by: target.seen_by,
        }))
    }

    /// Lowers expressions that stand with something else: a position, a name, an index.
    pub(super) fn with_exprs<T>(
        &mut self,
        pairs: Vec<(T, Expr)>,
        layout: &[ColId],
    ) -> SqlResult<Vec<(T, Expr)>> {
        pairs.into_iter().map(|(with, expr)| Ok((with, self.expr(expr, layout)?))).collect()
    }

    pub(super) fn policies(
        &mut self,
        checks: Vec<PolicyCheck>,
        layout: &[ColId],
    ) -> SqlResult<Vec<PolicyCheck>> {
        let lowered = checks.into_iter().map(|check| {
            Ok(PolicyCheck { condition: self.expr(check.condition, layout)?, ..check })
        });
        lowered.collect()
    }
}
