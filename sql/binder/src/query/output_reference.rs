//! Items of ORDER BY, DISTINCT ON and GROUP BY, which may name an output of the query.

use super::select_list::OutputExpr;
use crate::Binder;
use crate::errors::undefined_column;
use crate::expr::SortOrder;
use crate::expr::unnest;
use crate::scope::{Scope, fold};
use crate::syntax::number_text;
use grammar::ast::{self, Span, Spanned};
use plan::OutputColumn;
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// Where a sort key comes from.
pub(crate) enum Place {
    /// An output column.
    Output(ColId),
    /// An expression that is not shown.
    Hidden(Expr),
}

impl Binder<'_> {
    pub(super) fn order_keys(
        &mut self,
        order: &[ast::OrderByExpr],
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<(Place, SortOrder)>> {
        let mut keys = Vec::with_capacity(order.len());
        for item in order {
            // A key is an output by name or number, or any expression over the input.
            let place = self.place_of(&item.expr, outputs, named, "ORDER BY", scope)?;
            self.check_order(self.type_at(&place), item.expr.span())?;
            keys.push((place, SortOrder::of(item)?));
        }

        Ok(keys)
    }

    fn place_of(
        &mut self,
        expr: &ast::Expr,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        clause: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Place> {
        // Two outputs of one name are no conflict when they are the same expression.
        if let Some(id) = self.same_output(expr, outputs, named) {
            return Ok(Place::Output(id));
        }
        if let Some(id) = self.output_reference(expr, named, clause)? {
            return Ok(Place::Output(id));
        }
        let marks = self.level_marks();
        let bound = self.expr(expr, scope)?;

        // `ORDER BY a + b` finds the output `a + b`, which is then not computed twice.
        if let Some(i) = outputs.iter().position(|o| self.is_same_expr(&o.expr, &bound)) {
            self.forget_after(marks);
            return Ok(Place::Output(named[i].0));
        }
        Ok(Place::Hidden(bound))
    }

    fn type_at(&self, place: &Place) -> SqlType {
        match place {
            Place::Output(id) => self.meta(*id).ty,
            Place::Hidden(expr) => expr.ty,
        }
    }

    fn same_output(
        &self,
        expr: &ast::Expr,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
    ) -> Option<ColId> {
        let ast::Expr::Identifier(ident) = expr else { return None };
        let name = fold(ident);
        let mut matching = outputs.iter().zip(named).filter(|(o, _)| o.name == name);
        let (first, (id, _)) = matching.next()?;
        matching.all(|(o, _)| self.is_same_expr(&o.expr, &first.expr)).then_some(*id)
    }

    pub(super) fn distinct_on(
        &mut self,
        select: &ast::Select,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        keys: &[(Place, SortOrder)],
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Vec<Place>>> {
        let Some(ast::Distinct::On(exprs)) = &select.distinct else { return Ok(None) };

        // As in ORDER BY, a name or a number may mean an output.
        let places = exprs
            .iter()
            .map(|e| -> SqlResult<Place> {
                let place = self.place_of(e, outputs, named, "SELECT DISTINCT ON", scope)?;
                self.check_equality(self.type_at(&place), e.span())?;

                // A hidden sort key with the same aggregates has to become the same column.
                let sorted = keys.iter().find_map(|(key, _)| match (key, &place) {
                    (Place::Hidden(key), Place::Hidden(own)) if self.is_same_expr(key, own) => {
                        Some(key.clone())
                    }
                    _ => None,
                });
                Ok(sorted.map_or(place, Place::Hidden))
            })
            .collect::<Result<Vec<_>, _>>()?;
        Ok(Some(places))
    }

    /// An item of GROUP BY: an input column first, then an output by name or number. With it comes
    /// the output that it stands for: the first one of several with this expression, unless one is
    /// named.
    pub(crate) fn group_item(
        &mut self,
        item: &ast::Expr,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<(Expr, Option<ColId>)> {
        let shown = |binder: &Self, expr: Expr| {
            let at = outputs.iter().position(|output| binder.is_same_expr(&output.expr, &expr));
            (expr, at.map(|at| named[at].0))
        };

        // Unlike ORDER BY, GROUP BY prefers an input column to an output of the same name. A column
        // of an outer query is no input column.
        if let ast::Expr::Identifier(ident) = item {
            let local = Scope::of(scope.items.clone());
            if let Some(found) = self.find_column(ident, &local)? {
                return Ok(shown(self, found));
            }
        }

        if let Some(id) = self.output_reference(item, named, "GROUP BY")? {
            let at = named.iter().position(|(n, _)| *n == id).unwrap_or(0);
            let expr = outputs[at].expr.clone();

            self.check_grouped(&expr, item.span())?;
            return Ok((expr, Some(id)));
        }

        let bound = self.expr(item, scope)?;
        self.decided(bound).map(|expr| shown(self, expr))
    }

    /// An output that GROUP BY names has neither aggregates nor window functions.
    fn check_grouped(&self, expr: &Expr, span: Span) -> SqlResult<()> {
        let Some(level) = self.levels.last() else { return Ok(()) };

        // The output may itself be an aggregate, which is known only by the column that it was
        // given.
        let used = expr.columns();
        if level.has_aggregate_in(&used) {
            let message = "aggregate functions are not allowed in GROUP BY";
            return Err(self.error_at(span, sqlstate::GROUPING_ERROR, message));
        }
        if level.windows.iter().any(|call| used.contains(&call.column)) {
            let message = "window functions are not allowed in GROUP BY";
            return Err(self.error_at(span, sqlstate::WINDOWING_ERROR, message));
        }
        Ok(())
    }

    pub(super) fn placed(
        &mut self,
        place: Place,
        exprs: &mut Vec<(ColId, Expr)>,
    ) -> SqlResult<ColId> {
        match place {
            Place::Output(id) => Ok(id),
            Place::Hidden(expr) => {
                // An expression that is in the select list already is not computed twice.
                if let Some((id, _)) = exprs.iter().find(|(_, e)| self.is_same_expr(e, &expr)) {
                    return Ok(*id);
                }
                let expr = self.decided(expr)?;
                let id = self.new_column("?sort?", expr.ty);
                exprs.push((id, expr));
                Ok(id)
            }
        }
    }
}

// Output columns that ORDER BY, GROUP BY or DISTINCT ON name, or give the numbers of.

impl Binder<'_> {
    /// ORDER BY of a set operation or of VALUES: output columns by name or number only.
    pub(super) fn order_output(
        &mut self,
        rel: LogicalPlan,
        output: &[(ColId, OutputColumn)],
        items: &[ast::OrderByExpr],
    ) -> SqlResult<LogicalPlan> {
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
            keys.push(SortOrder::of(item)?.key(self, expr));
        }

        self.record_clause(|query| query.order.clone_from(&keys));
        Ok(LogicalPlan::Sort { input: Box::new(rel), keys })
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
    fn output_reference(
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
            ast::Value::Number(text) => {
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
