//! Comparisons of rows.

use super::in_list::unnest;
use super::operator::{OperatorName, place_at};
use crate::Binder;
use crate::deparse::tree::Form;
use crate::errors::{subquery_width, syntax_error};
use crate::make::function_call;
use crate::scope::Scope;
use grammar::ast::{self, Spanned};
use plan::expr::case_operand::{BIND, OPERAND};
use plan::expr::{Expr, ExprKind};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    /// `(a, b) op (c, d)`: column by column for (in)equality, the first difference decides else.
    pub(super) fn row_comparison(
        &mut self,
        left: &ast::Expr,
        (schema, symbol): OperatorName<'_>,
        right: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        // Only written rows are compared here. Other values have operators.
        if let (Some(row), ast::Expr::Subquery(query)) = (row_items(left), unnest(right)) {
            return self.row_against(&row, (schema, symbol), query, scope);
        }
        let Some(pairs) = self.row_pairs(left, right, scope)? else { return Ok(None) };

        // `(start, end) OVERLAPS (start, end)` is a function of four arguments.
        if symbol.eq_ignore_ascii_case("overlaps") {
            let (first, second): (Vec<Expr>, Vec<Expr>) = pairs.into_iter().unzip();
            let args = first.into_iter().chain(second).collect();
            return self.call_named("overlaps", args, left.span()).map(Some);
        }
        self.compare_once((schema, symbol), pairs).map(Some)
    }

    /// The fields of two written rows in pairs; `None` if one of the values is not written as a row.
    pub(super) fn row_pairs(
        &mut self,
        left: &ast::Expr,
        right: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Vec<(Expr, Expr)>>> {
        if let Some((a, b)) = self.rows_with_stars(left, right, scope)? {
            if a.len() != b.len() {
                return Err(self.unequal(left));
            }
            return Ok(Some(a.into_iter().zip(b).collect()));
        }

        let (Some(a), Some(b)) = (row_items(left), row_items(right)) else { return Ok(None) };
        // For example `(1, 2) = (1, 2, 3)`.
        if a.len() != b.len() {
            return Err(self.unequal(left));
        }
        let mut pairs = Vec::with_capacity(a.len());
        for (x, y) in a.into_iter().zip(b) {
            pairs.push((self.expr(x, scope)?, self.expr(y, scope)?));
        }
        Ok(Some(pairs))
    }

    /// Two rows of different length, the first of which is this one.
    fn unequal(&self, left: &ast::Expr) -> SqlError {
        let message = "unequal number of entries in row expressions";
        place_at(syntax_error(message), self.operator_position(left.span()))
    }

    /// The fields of two rows if `t.*` stands in one of them: `ROW(t.*)`.
    fn rows_with_stars(
        &mut self,
        left: &ast::Expr,
        right: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<(Vec<Expr>, Vec<Expr>)>> {
        if !(has_star(left) && is_written_row(right) || has_star(right) && is_written_row(left)) {
            return Ok(None);
        }
        Ok(match (self.expr(left, scope)?.kind, self.expr(right, scope)?.kind) {
            (ExprKind::Row(_, left), ExprKind::Row(_, right)) => Some((left, right)),
            _ => None,
        })
    }

    /// `(a, b) op (SELECT …)`.
    fn row_against(
        &mut self,
        row: &[&ast::Expr],
        (schema, symbol): OperatorName<'_>,
        query: &ast::Query,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        let row = self.exprs(row, scope)?;
        let found = self.row_subquery(query, scope)?;
        if row.len() != found.len() {
            return Err(subquery_width(found.len(), row.len()));
        }

        let pairs: Vec<_> = row.into_iter().zip(found).collect();
        if self.is_recording()
            && let Some((_, Expr { kind: ExprKind::Field(subquery, _), .. })) = pairs.first()
        {
            let tests = self.field_tests((schema, symbol), &pairs)?;
            let all = Expr::new(ExprKind::And(tests.clone()), SqlType::BOOL);
            return Ok(Some(self.formed(all, || Form::RowSubquery(tests, Expr::clone(subquery)))));
        }
        self.compare_once((schema, symbol), pairs).map(Some)
    }

    /// Compares rows so that a volatile field is computed once, and only if all before it are equal.
    pub(super) fn compare_once(
        &mut self,
        (schema, symbol): OperatorName<'_>,
        mut pairs: Vec<(Expr, Expr)>,
    ) -> SqlResult<Expr> {
        let is_volatile = pairs.iter().any(|(a, b)| a.has_volatile() || b.has_volatile());
        let needs_case = is_volatile && is_ordering(symbol) && !self.is_recording();
        let Some((a, b)) = pairs.pop_if(|_| needs_case) else {
            return self.compare_rows((schema, symbol), pairs);
        };

        let mut rest = self.operator_in(schema, symbol, a, b)?;
        for (mut a, mut b) in pairs.into_iter().rev() {
            let bind = self.bind_operands([&mut a, &mut b]);
            let equal = self.operator_in(schema, "=", a.clone(), b.clone())?;
            let whens = vec![(bind, Expr::null(SqlType::BOOL)), (equal, rest)];
            let otherwise = Some(Box::new(self.operator_in(schema, symbol, a, b)?));
            rest = Expr::new(ExprKind::Case { whens, otherwise }, SqlType::BOOL);
        }
        Ok(rest)
    }

    /// The first WHEN of a CASE, which computes the volatile operands. These then read its values.
    pub(super) fn bind_operands<'e>(
        &mut self,
        operands: impl IntoIterator<Item = &'e mut Expr>,
    ) -> Expr {
        let mut values: Vec<Expr> = Vec::new();
        for operand in operands.into_iter().filter(|operand| operand.has_volatile()) {
            let at = Expr::new(ExprKind::Const(Datum::Int4(values.len() as i32)), SqlType::INT4);
            values.push(operand.clone());
            *operand = function_call(&OPERAND, vec![operand.clone(), at], operand.ty);
        }
        function_call(&BIND, vec![self.unnamed_record(values)], SqlType::BOOL)
    }

    /// Compares rows given as pairs of fields.
    fn compare_rows(
        &mut self,
        (schema, symbol): OperatorName<'_>,
        pairs: Vec<(Expr, Expr)>,
    ) -> SqlResult<Expr> {
        if pairs.is_empty() {
            return Err(SqlError::not_supported("cannot compare rows of zero length"));
        }
        let kind = match symbol {
            "=" => ExprKind::And(self.field_tests((schema, "="), &pairs)?),
            "<>" => ExprKind::Or(self.field_tests((schema, "<>"), &pairs)?),
            _ if is_ordering(symbol) => return self.ordered_rows((schema, symbol), &pairs),
            other => return self.compared_alone((schema, other), &pairs),
        };

        Ok(Expr::new(kind, SqlType::BOOL))
    }

    /// An operator that puts nothing in order compares rows of one field: `a LIKE ANY (SELECT …)`.
    fn compared_alone(
        &mut self,
        (schema, symbol): OperatorName<'_>,
        pairs: &[(Expr, Expr)],
    ) -> SqlResult<Expr> {
        let mut tests = self.field_tests((schema, symbol), pairs)?;
        if let Some(other) = tests.iter().find(|test| test.ty.oid != SqlType::BOOL.oid) {
            let ty = types::sql_name(other.ty.oid);
            let message = format!("row comparison operator must yield type boolean, not type {ty}");
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }

        tests.pop().filter(|_| tests.is_empty()).ok_or_else(|| no_row_operator(symbol))
    }

    /// `(a, b) < (x, y)` and its kin.
    fn ordered_rows(
        &mut self,
        (schema, symbol): OperatorName<'_>,
        pairs: &[(Expr, Expr)],
    ) -> SqlResult<Expr> {
        // The first pair of fields that differs decides.
        let firsts = self.field_tests((schema, &symbol.replace('=', "")), pairs)?;
        let equals = self.field_tests((schema, "="), pairs)?;
        let last = self.field_tests((schema, symbol), pairs)?;
        let test = lexicographic(firsts, equals, last.clone());
        if pairs.len() == 1 {
            return Ok(test);
        }

        // The printer shows the comparison as it was written, and not the conditions that
        // it is made of.
        Ok(self.formed(test, || Form::Rows(last)))
    }

    /// An operator between the two fields of each pair.
    fn field_tests(
        &mut self,
        (schema, op): OperatorName<'_>,
        pairs: &[(Expr, Expr)],
    ) -> SqlResult<Vec<Expr>> {
        pairs.iter().map(|(a, b)| self.operator_in(schema, op, a.clone(), b.clone())).collect()
    }
}

/// The items of `(a, b)` or `ROW(a, b)`.
pub(super) fn row_items(expr: &ast::Expr) -> Option<Vec<&ast::Expr>> {
    match unnest(expr) {
        ast::Expr::Row { items, .. } if !has_star(expr) => Some(items.iter().collect()),
        _ => None,
    }
}

/// Whether an expression is `ROW(…)` with `t.*` in it.
pub(crate) fn has_star(expr: &ast::Expr) -> bool {
    let ast::Expr::Row { items, .. } = unnest(expr) else { return false };
    items.iter().any(|item| matches!(item, ast::Expr::QualifiedWildcard(..)))
}

/// Whether an expression is `ROW(…)::type`.
pub(super) fn is_row_with_type(expr: &ast::Expr) -> bool {
    match unnest(expr) {
        ast::Expr::Cast { expr, .. } => is_written_row(expr) || is_row_with_type(expr),
        _ => false,
    }
}

pub(super) fn is_written_row(expr: &ast::Expr) -> bool {
    matches!(unnest(expr), ast::Expr::Row { .. })
}

fn is_ordering(symbol: &str) -> bool {
    matches!(symbol, "<" | "<=" | ">" | ">=" | "~<~" | "~<=~" | "~>~" | "~>=~")
}

/// `a < x OR (a = x AND (b < y OR …))`.
fn lexicographic(strict: Vec<Expr>, equal: Vec<Expr>, last: Vec<Expr>) -> Expr {
    let mut result: Option<Expr> = None;
    let n = strict.len();
    for (i, ((less, same), end)) in strict.into_iter().zip(equal).zip(last).enumerate().rev() {
        result = Some(match result {
            None => end,
            Some(rest) => {
                let both = Expr::new(ExprKind::And(vec![same, rest]), SqlType::BOOL);
                Expr::new(ExprKind::Or(vec![less, both]), SqlType::BOOL)
            }
        });
        debug_assert!(i < n);
    }
    result.unwrap_or_else(|| Expr::bool(true))
}

fn no_row_operator(symbol: &str) -> SqlError {
    let message = format!("could not determine interpretation of row comparison operator {symbol}");
    SqlError::not_supported(message)
        .with_hint("Row comparison operators must be associated with btree operator families.")
}
