//! Subqueries in expressions.

use super::Printer;
use super::tree::Form;
use crate::plan::expr::{Expr, ExprKind, Subquery, SubqueryKind};

impl Printer<'_> {
    pub(super) fn subquery(&mut self, subquery: &Subquery) {
        let query = subquery.columns.first().and_then(|id| self.written.queries.get(id));
        // A query that was not recorded is shown as it was written.
        let Some(query) = query else {
            self.out.push_str(&format!("({})", subquery.text));
            return;
        };
        let is_test = match &subquery.kind {
            SubqueryKind::Scalar | SubqueryKind::Match { .. } => {
                self.out.push('(');
                false
            }
            SubqueryKind::Array => {
                self.out.push_str("ARRAY(");
                false
            }
            SubqueryKind::Exists => {
                self.out.push_str("(EXISTS (");
                true
            }
            SubqueryKind::Any(test) => {
                self.out.push('(');
                let symbol = self.left_sides(test);
                match symbol.as_str() {
                    // PostgreSQL prints `= ANY` over a subquery as IN.
                    "=" => self.out.push_str(" IN ("),
                    symbol => self.out.push_str(&format!(" {symbol} ANY (")),
                }
                true
            }
            SubqueryKind::All(test) => {
                self.out.push('(');
                let symbol = self.left_sides(test);
                self.out.push_str(&format!(" {symbol} ALL ("));
                true
            }
        };

        self.query(query, None, false);
        self.out.push_str(if is_test { "))" } else { ")" });
    }

    /// What a subquery's rows are compared with, and the operator.
    fn left_sides(&mut self, test: &Expr) -> String {
        match &test.kind {
            ExprKind::And(parts) | ExprKind::Or(parts) if parts.len() == 1 => {
                self.left_sides(&parts[0])
            }
            ExprKind::And(parts) | ExprKind::Or(parts) => {
                // The operands of `(a, b) IN (…)` stand in one list.
                let mut symbol = "=".to_owned();
                self.out.push('(');
                self.list(parts, |printer, part| {
                    if let ExprKind::Call(callee, args) = &part.kind {
                        symbol = callee.name().to_owned();
                        printer.expr(&args[0], true);
                    }
                });
                self.out.push(')');
                symbol
            }
            ExprKind::Call(callee, args) => {
                self.expr(&args[0], true);
                callee.name().to_owned()
            }
            // A comparison of rows is kept as it was written.
            ExprKind::Column(id, _) => match self.written.forms.get(id) {
                Some(Form::Rows { symbol, left, .. }) => {
                    self.arguments(left);
                    symbol.clone()
                }
                _ => "=".to_owned(),
            },
            _ => "=".to_owned(),
        }
    }
}
