//! The tables of FROM in UPDATE and of USING in DELETE.

use crate::bind::Binder;
use crate::bind::scope::{Item, Scope};
use crate::plan::expr::Expr;
use crate::plan::rel::{JoinKind, Rel};
use sqlparser::ast::TableWithJoins;
use types::SqlResult;

impl Binder<'_> {
    /// Each row of the target with each row of these tables. Expressions see all of them in the scope.
    pub(super) fn beside_tables(
        &mut self,
        (target, item): (Rel, Item),
        tables: &[TableWithJoins],
        scope: &mut Scope<'_>,
    ) -> SqlResult<Rel> {
        let given = self.given.take();
        scope.items.extend(given.iter().flat_map(|given| given.items.iter().cloned()));
        let known = scope.items.len();
        let mut others = self.from(tables, scope)?;

        // No table has the target's name again: `UPDATE t SET … FROM t`, `DELETE FROM t USING t`.
        self.check_aliases(std::slice::from_ref(&item), &scope.items[known..])?;

        // The action of a rule runs for each row of the statement.
        if let Some(given) = given {
            others = given.with(others);
        }

        // `RETURNING *` shows the columns of the target first.
        scope.items.insert(0, item);
        if matches!(others, Rel::Unit) {
            return Ok(target);
        }
        Ok(Rel::Join {
            kind: JoinKind::Inner,
            left: Box::new(target),
            right: Box::new(others),
            on: Expr::bool(true),
            lateral: false,
        })
    }
}
