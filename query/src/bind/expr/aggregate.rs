//! Calls of aggregates.

use super::arguments::Args;
use super::call::sort_key;
use super::call_name::CallName;
use super::plain_call::plain_args;
use crate::bind::make_expr::is_among;
use crate::bind::query::Clause;
use crate::bind::scope::Scope;
use crate::bind::{Binder, HostFunction};
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::{AggregateCall, SortKey};
use sqlparser::ast::{self, FunctionArg, FunctionArgExpr, FunctionArguments, Spanned};
use std::sync::Arc;
use types::{SqlResult, sqlstate};

/// The function that computes an aggregate of a user from the rows that the plan has gathered. Other
/// aggregates have none: the plan computes them.
pub(crate) type OverRows = Option<Arc<HostFunction>>;

/// The value of an aggregate, given the column that the plan computes for it.
pub(crate) fn value_of(column: Expr, function: OverRows) -> Expr {
    match function {
        Some(function) => {
            let ty = function.returns;
            Expr::new(ExprKind::Host(function, vec![column]), ty)
        }
        None => column,
    }
}

impl Binder<'_> {
    /// `is_written`: an aggregate that a user has made is called so. There may be built-in ones of this name.
    pub(super) fn aggregate(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        is_written: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let parts = |binder: &mut Self| binder.aggregate_parts(call, name, is_written, scope);
        let (bound, function) = self.in_clause(Clause::AggregateArgument, parts)?;
        Ok(value_of(self.place_aggregate(call, name, scope, bound)?, function))
    }

    /// What the plan computes for an aggregate, and what is left to do.
    pub(crate) fn aggregate_parts(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        is_written: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<(AggregateCall, OverRows)> {
        let (distinct, star, mut order_asts) = aggregate_modifiers(call);
        self.check_within_group(call, name, order_asts)?;

        // The ORDER BY of an ordered-set aggregate stands in WITHIN GROUP.
        if !call.within_group.is_empty() {
            order_asts = &call.within_group;
        }

        let given = if star { Args::default() } else { self.arguments(call, name, scope)? };
        if distinct {
            self.check_distinct_args(call, name, &given.values)?;
        }

        let mut args = given.values;
        let order = self.aggregate_order(order_asts, scope)?;

        // What stands in front of WITHIN GROUP has one value for the whole group.
        let direct = if call.within_group.is_empty() { 0 } else { args.len() };
        if !call.within_group.is_empty() {
            args = self.ordered_set_args(args, &order, name)?;
        }

        if distinct {
            self.check_distinct_order(&args, &order, order_asts)?;
        }

        let is_written = is_written && self.means_written(call, name, &args, star);
        let ((function, args, ty), over_rows) = match is_written {
            true => {
                let (gathering, function) = self.gathering(name, Args { values: args, ..given })?;
                (gathering, Some(function))
            }
            false => (self.resolve_aggregate(name, args, star)?, None),
        };
        let filter = self.in_clause(Clause::Filter, |binder| {
            call.filter.as_ref().map(|filter| binder.condition(filter, "FILTER", scope)).transpose()
        })?;
        if let Some(function) = &over_rows {
            self.note_called(function.oid);
        }
        let call = AggregateCall { function, args, direct, distinct, order, filter, ty };
        Ok((call, over_rows))
    }

    /// DISTINCT compares the arguments, so their types have to allow that.
    fn check_distinct_args(
        &self,
        call: &ast::Function,
        name: &CallName,
        args: &[Expr],
    ) -> SqlResult<()> {
        let places = plain_args(call).unwrap_or_default();
        for (at, arg) in args.iter().enumerate() {
            let place = places.get(at).map_or(name.span, |arg| arg.span());
            self.check_distinct(arg.ty, place)?;
        }
        Ok(())
    }

    fn aggregate_order(
        &mut self,
        items: &[ast::OrderByExpr],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<SortKey>> {
        items.iter().map(|item| self.sort_item(item, scope)).collect()
    }

    /// An item of the ORDER BY of an aggregate or a window.
    pub fn sort_item(&mut self, item: &ast::OrderByExpr, scope: &Scope<'_>) -> SqlResult<SortKey> {
        let expr = self.expr(&item.expr, scope)?;
        self.check_order(expr.ty, item.expr.span())?;
        Ok(sort_key(self.decided(expr)?, &item.options))
    }

    /// Fails if an aggregate with DISTINCT orders by something else than its arguments.
    fn check_distinct_order(
        &self,
        args: &[Expr],
        order: &[SortKey],
        items: &[ast::OrderByExpr],
    ) -> SqlResult<()> {
        // The rows that DISTINCT takes for one may differ in every other value.
        if let Some(at) = order.iter().position(|key| !is_among(&key.expr, args)) {
            return Err(self.error_at(
                items[at].expr.span(),
                sqlstate::INVALID_COLUMN_REFERENCE,
                "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list",
            ));
        }
        Ok(())
    }
}

/// DISTINCT, `*`, ORDER BY of a call.
pub(super) fn aggregate_modifiers(call: &ast::Function) -> (bool, bool, &[ast::OrderByExpr]) {
    let FunctionArguments::List(list) = &call.args else { return (false, false, &[]) };
    let distinct = matches!(list.duplicate_treatment, Some(ast::DuplicateTreatment::Distinct));
    let star = matches!(
        list.args.as_slice(),
        [FunctionArg::Unnamed(FunctionArgExpr::Wildcard | FunctionArgExpr::WildcardWithOptions(_))]
    );
    let order = list.clauses.iter().find_map(|clause| match clause {
        ast::FunctionArgumentClause::OrderBy(order) => Some(order.as_slice()),
        _ => None,
    });
    (distinct, star, order.unwrap_or_default())
}
