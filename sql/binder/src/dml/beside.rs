//! The tables of FROM in UPDATE and of USING in DELETE.

use super::rule_rows::{for_each_given, given_items};
use crate::Binder;
use crate::make::all_pairs;
use crate::scope::{Item, Scope};
use grammar::ast::TableWithJoins;
use plan::logical::LogicalPlan;
use types::SqlResult;

impl Binder<'_> {
    /// Each row of the target with each row of these tables. Expressions see all of them in the scope.
    pub(super) fn beside_tables(
        &mut self,
        (target, item): (LogicalPlan, Item),
        tables: &[TableWithJoins],
        scope: &mut Scope<'_>,
    ) -> SqlResult<LogicalPlan> {
        let given = self.given.take();
        scope.items.extend(given_items(given.as_ref()));
        let known = scope.items.len();
        let others = self.from(tables, scope)?;

        // No table has the target's name again: `UPDATE t SET … FROM t`, `DELETE FROM t USING t`.
        self.check_aliases(std::slice::from_ref(&item), &scope.items[known..])?;

        // The action of a rule runs for each row of the statement.
        let others = for_each_given(given, others);

        // `RETURNING *` shows the columns of the target first.
        scope.items.insert(0, item);
        if matches!(others, LogicalPlan::Unit) {
            return Ok(target);
        }
        Ok(all_pairs(target, others, false))
    }
}
