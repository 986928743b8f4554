//! Output columns that ORDER BY, GROUP BY or DISTINCT ON name, or give the numbers of.

use crate::bind::errors::undefined_column;
use crate::bind::expr::unnest;
use crate::bind::scope::fold;
use crate::bind::syntax::number_text;
use crate::bind::{Binder, OutputColumn};
use crate::plan::expr::ColId;
use crate::plan::rel::Rel;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// ORDER BY of a set operation or of VALUES: output columns by name or number only.
    pub(super) fn order_output(
        &mut self,
        rel: Rel,
        output: &[(ColId, OutputColumn)],
        items: &[ast::OrderByExpr],
    ) -> SqlResult<Rel> {
        let mut keys = Vec::with_capacity(items.len());
        for item in items {
            // Both sides have only the output columns in common.
            let id = match self.output_reference(&item.expr, output, "ORDER BY")? {
                Some(id) => id,
                None => return Err(self.no_output(&item.expr)),
            };
            let expr = self.column_expr(id);

            // For example, values of the type json have no order.
            self.check_order(expr.ty, item.expr.span())?;
            keys.push(crate::bind::expr::sort_key(expr, &item.options));
        }

        self.record_clause(|query| query.order.clone_from(&keys));
        Ok(Rel::Sort { input: Box::new(rel), keys })
    }

    /// The error for something else in the ORDER BY of a set operation.
    fn no_output(&self, expr: &ast::Expr) -> SqlError {
        if let ast::Expr::Identifier(name) = expr {
            return self.place(undefined_column(&fold(name)), name.span);
        }
        self.error_at(
            expr.span(),
            sqlstate::FEATURE_NOT_SUPPORTED,
            "invalid UNION/INTERSECT/EXCEPT ORDER BY clause",
        )
        .with_detail("Only result column names can be used, not expressions or functions.")
        .with_hint(
            "Add the expression/function to every SELECT, or move the UNION into \
             a FROM clause.",
        )
    }

    /// An item of ORDER BY, GROUP BY or DISTINCT ON that names an output column or gives its number.
    pub(super) fn output_reference(
        &self,
        expr: &ast::Expr,
        output: &[(ColId, OutputColumn)],
        clause: &str,
    ) -> SqlResult<Option<ColId>> {
        match expr {
            // `ORDER BY (1)` means the first column too.
            ast::Expr::Nested(inner) => self.output_reference(inner, output, clause),
            ast::Expr::Identifier(ident) => self.output_named(ident, output, clause),
            ast::Expr::Value(value) => self.output_numbered(value, output, clause),
            // A number below zero is a place too, though never one of the list.
            ast::Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr: inner } => {
                let Some(text) = number_text(unnest(inner)) else { return Ok(None) };
                Err(self.no_such_place(expr.span(), &format!("-{text}"), clause))
            }
            _ => Ok(None),
        }
    }

    /// The output column of this name, if there is one.
    fn output_named(
        &self,
        ident: &ast::Ident,
        output: &[(ColId, OutputColumn)],
        clause: &str,
    ) -> SqlResult<Option<ColId>> {
        let name = fold(ident);
        let mut found = output.iter().filter(|(_, c)| c.name == name).map(|(id, _)| *id);
        let first = found.next();

        // Two columns of one name are ambiguous unless they are the same column.
        if let (Some(first), Some(second)) = (first, found.next())
            && first != second
        {
            return Err(self.error_at(
                ident.span,
                sqlstate::AMBIGUOUS_COLUMN,
                format!("{clause} \"{name}\" is ambiguous"),
            ));
        }
        Ok(first)
    }

    /// The output column that a constant gives the number of.
    fn output_numbered(
        &self,
        value: &ast::ValueWithSpan,
        output: &[(ColId, OutputColumn)],
        clause: &str,
    ) -> SqlResult<Option<ColId>> {
        match &value.value {
            // An output is named by its place, from 1.
            ast::Value::Number(text, _) => {
                let place = text.parse::<usize>().ok().and_then(|n| n.checked_sub(1));
                match place.and_then(|i| output.get(i)) {
                    Some((id, _)) => Ok(Some(*id)),
                    None => Err(self.no_such_place(value.span, text, clause)),
                }
            }
            // `ORDER BY $1` names no column: it sorts by one value for all rows.
            ast::Value::Placeholder(_) => Ok(None),
            _ => Err(self.non_integer(value.span, clause)),
        }
    }

    /// A number that is no column's place.
    fn no_such_place(&self, span: Span, text: &str, clause: &str) -> SqlError {
        // PostgreSQL does not take a number of more than 32 bits for an integer.
        if text.parse::<i32>().is_err() {
            return self.non_integer(span, clause);
        }
        let message = format!("{clause} position {text} is not in select list");
        self.error_at(span, sqlstate::INVALID_COLUMN_REFERENCE, message)
    }

    fn non_integer(&self, span: Span, clause: &str) -> SqlError {
        self.error_at(span, sqlstate::SYNTAX_ERROR, format!("non-integer constant in {clause}"))
    }
}
