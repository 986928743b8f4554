//! What the valid constraints of a table say of its rows, so that DDL need not read them.
//!
//! With `day date NOT NULL CHECK (day < '2025-01-01')`, no row has `day IS NULL OR day >= '2025-01-01'`: each arm would make one
//! of the constraints false. The proof asks for false, since a check also passes on NULL.

use crate::Ddl;
use catalog::Table;
use plan::expr::{ColId, Expr, ExprKind};
use plan::pushable::needs_only_row;
use plan::simplify::is_implied_by;
use types::SqlType;

impl Ddl<'_> {
    /// True if each row for which a condition holds would violate a constraint that all rows of the table satisfy.
    pub(crate) fn is_ruled_out(&mut self, table: &Table, condition: &str) -> bool {
        let mut violations = Vec::new();
        for check in table.checks.iter().filter(|check| !check.is_not_valid) {
            let violation = format!("NOT ({})", grammar::expression_reference(&check.expr));
            violations.extend(self.arms(table, &violation).into_iter().flatten());
        }

        // IS NULL is also true for a composite value whose fields are all NULL.
        for column in table.visible_columns().filter(|own| own.is_not_null) {
            if !types::is_row_type(types::base_oid(column.ty.oid)) {
                let value = Box::new(Expr::column(ColId(column.id), column.ty));
                violations.push(Expr::new(ExprKind::IsNull(value, false), SqlType::BOOL));
            }
        }

        let any = Expr::new(ExprKind::Or(violations), SqlType::BOOL);
        let mut arms = self.arms(table, condition).into_iter();
        arms.all(|arm| arm.is_some_and(|arm| is_implied_by(&any, &[arm])))
    }

    /// The arms of an OR, or the condition itself, over the ids of the table's columns. `None` stands for one that more than the row
    /// decides, and for a condition that cannot be planned.
    fn arms(&mut self, table: &Table, condition: &str) -> Vec<Option<Expr>> {
        let Ok(planned) = self.view().server_expression(table, condition) else {
            return vec![None];
        };
        let arms = match planned.expr() {
            Some(Expr { kind: ExprKind::Or(arms), .. }) => &arms[..],
            Some(whole) => std::slice::from_ref(whole),
            None => return vec![None],
        };
        let over_ids = |arm: &Expr| planned.over_column_ids(arm.clone());
        arms.iter().map(|arm| over_ids(arm).filter(|_| needs_only_row(arm))).collect()
    }
}
