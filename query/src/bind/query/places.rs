//! Items of ORDER BY, DISTINCT ON and GROUP BY, which may name an output of the query.

use super::select_list::OutputExpr;
use crate::bind::scope::{Scope, fold};
use crate::bind::{Binder, OutputColumn};
use crate::plan::expr::{ColId, Expr};
use crate::plan::same::same_expr;
use sqlparser::ast::{self, Spanned};
use sqlparser::tokenizer::Span;
use std::fmt::Display;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// Where a sort key comes from.
pub(super) enum Place {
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
    ) -> SqlResult<Vec<(Place, ast::OrderByOptions)>> {
        let mut keys = Vec::with_capacity(order.len());
        for item in order {
            if let Some(ast::OrderBySort::Using(operator)) = &item.options.sort {
                return Err(no_ordering_operator(operator));
            }

            // A key is an output by name or number, or any expression over the input.
            let place = self.place_of(&item.expr, outputs, named, "ORDER BY", scope)?;
            self.check_order(self.type_at(&place), item.expr.span())?;
            keys.push((place, item.options.clone()));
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
        let bound = self.expr(expr, scope)?;

        // `ORDER BY a + b` finds the output `a + b`, which is then not computed twice.
        if let Some(i) = outputs.iter().position(|o| same_expr(&o.expr, &bound)) {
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
        matching.all(|(o, _)| same_expr(&o.expr, &first.expr)).then_some(*id)
    }

    pub(super) fn distinct_on(
        &mut self,
        select: &ast::Select,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Vec<Place>>> {
        let Some(ast::Distinct::On(exprs)) = &select.distinct else { return Ok(None) };

        // As in ORDER BY, a name or a number may mean an output.
        let places = exprs
            .iter()
            .map(|e| -> SqlResult<Place> {
                let place = self.place_of(e, outputs, named, "SELECT DISTINCT ON", scope)?;
                self.check_equality(self.type_at(&place), e.span())?;
                Ok(place)
            })
            .collect::<Result<Vec<_>, _>>()?;
        Ok(Some(places))
    }

    /// An item of GROUP BY: an input column first, then an output by name or number. With it comes
    /// the output that it stands for: the first one of several with this expression, unless one is
    /// named.
    pub(super) fn group_item(
        &mut self,
        item: &ast::Expr,
        outputs: &[OutputExpr],
        named: &[(ColId, OutputColumn)],
        scope: &Scope<'_>,
    ) -> SqlResult<(Expr, Option<ColId>)> {
        let shown = |expr: Expr| {
            let at = outputs.iter().position(|output| same_expr(&output.expr, &expr));
            (expr, at.map(|at| named[at].0))
        };

        // Unlike ORDER BY, GROUP BY prefers an input column to an output of the same name. A column
        // of an outer query is no input column.
        if let ast::Expr::Identifier(ident) = item {
            let local = Scope::of(scope.items.clone());
            if let Some(found) = self.find_column(ident, &local)? {
                return Ok(shown(found));
            }
        }

        if let Some(id) = self.output_reference(item, named, "GROUP BY")? {
            let at = named.iter().position(|(n, _)| *n == id).unwrap_or(0);
            let expr = outputs[at].expr.clone();

            self.check_grouped(&expr, item.span())?;
            return Ok((expr, Some(id)));
        }

        let bound = self.expr(item, scope)?;
        self.decided(bound).map(shown)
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
                if let Some((id, _)) = exprs.iter().find(|(_, e)| same_expr(e, &expr)) {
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

/// The error for `ORDER BY a USING operator`.
fn no_ordering_operator(operator: impl Display) -> SqlError {
    let message = format!("operator {operator} is not a valid ordering operator");
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
        .with_hint("Ordering operators must be \"<\" or \">\" members of btree operator families.")
}
