//! Binds the body of a function whose code is SQL.

use super::inline::Parameters;
use crate::Binder;
use crate::make::int8;
use crate::query::{BoundQuery, Clause};
use crate::scope::Scope;
use functions::Volatility;
use grammar::ParsedStatement;
use grammar::ast::{self, SelectItem, SetExpr, Statement};
use plan::expr::parts::{NODES_MAX, nodes_of};
use plan::expr::{Expr, ExprKind, Subquery, SubqueryKind};
use plan::logical::LogicalPlan;
use plan::volatility::is_pure;
use plan::{CatalogView, HostFunction};
use schema::ViewSource;
use types::{Oid, SqlResult};

/// The body of a function and what its call has to keep to.
pub(super) struct Body<'f> {
    pub(super) oid: Oid,
    pub(super) name: &'f str,
    pub(super) names: Vec<String>,
    pub(super) text: &'f str,
    pub(super) search_path: Option<&'f [String]>,
    pub(super) sources: &'f [ViewSource],
    pub(super) strict: bool,
    pub(super) volatility: Volatility,
}

impl<'f> From<&'f HostFunction> for Body<'f> {
    fn from(function: &'f HostFunction) -> Self {
        Body {
            oid: function.oid,
            name: &function.name,
            names: function.names.clone(),
            text: function.code.as_ref().map_or("", |code| &code.body),
            search_path: function.code.as_ref().and_then(|code| code.search_path.as_deref()),
            sources: function.sources(),
            strict: function.strict,
            volatility: function.volatility,
        }
    }
}

impl Binder<'_> {
    /// Binds something of a function's body. Also answers which parameters it has used, one by one.
    pub(super) fn inside_function<T>(
        &mut self,
        body: &Body<'_>,
        args: &[Expr],
        bind: impl FnOnce(&mut Binder<'_>) -> SqlResult<T>,
    ) -> SqlResult<(T, Vec<usize>)> {
        // The function may have a search path of its own, which decides what its names mean.
        let own = match body.search_path {
            Some(path) => Some(self.context.catalog.with_search_path(path)),
            None if body.oid > types::BUILT_IN_MAX => self.context.catalog.for_user_text(),
            None => None,
        };
        let catalog: &dyn CatalogView = match &own {
            Some(own) => own.as_ref(),
            None => self.context.catalog,
        };

        let context = self.context.for_text(body.text, catalog);
        let parameters = Parameters {
            function: body.name.to_owned(),
            names: body.names.clone(),
            values: args.to_vec(),
            collation: 0,
            is_immutable: body.volatility == Volatility::Immutable,
            result: None,
        };

        // A function that calls itself would be replaced without end.
        let mut active = self.active.clone();
        active.push(body.oid);
        self.inside(&context, |inner| {
            inner.parameters = Some(parameters);
            inner.sources = body.sources;
            inner.is_quoted_body = body.search_path.is_none() && body.oid > types::BUILT_IN_MAX;
            inner.active = active;
            let bound = bind(inner)?;
            Ok((bound, std::mem::take(&mut inner.parameter_uses)))
        })
    }

    /// `SELECT value` without rows: the value. `None` where it needs a query after all.
    pub(crate) fn plain_value(&mut self, value: &ast::Expr) -> SqlResult<Option<Expr>> {
        self.push_level(Clause::Select);
        let bound = self.expr(value, &Scope::default());
        let level = self.levels.pop().unwrap_or_default();
        let is_plain =
            level.aggregates.is_empty() && level.windows.is_empty() && level.sets.is_empty();
        Ok(is_plain.then_some(bound?))
    }

    /// The first row's value of a query.
    pub(super) fn first_value(&mut self, query: &ast::Query) -> SqlResult<Option<Expr>> {
        let BoundQuery { rel, output } = self.query(query, &Scope::default())?;
        let [(column, meta)] = output.as_slice() else { return Ok(None) };
        if !is_pure(&rel) {
            return Ok(None);
        }

        // The function returns the value of the first row, however many rows its query has.
        let one = Some(int8(1));
        let rel = LogicalPlan::Limit { input: Box::new(rel), limit: one, offset: None, ties: 0 };

        // An argument that is used twice doubles with each call around this one.
        if self.parameters.iter().flat_map(|all| &all.values).any(|arg| nodes_of(arg) > NODES_MAX) {
            return Ok(None);
        }
        let sub = Subquery { kind: SubqueryKind::Scalar, rel, columns: vec![*column] };
        Ok(Some(Expr::new(ExprKind::Subquery(Box::new(sub)), meta.ty)))
    }
}

/// The query that a body consists of.
pub(super) fn only_query(statements: &[ParsedStatement]) -> Option<&ast::Query> {
    match statements {
        [ParsedStatement { ast: Statement::Query(query), .. }] => Some(query),
        _ => None,
    }
}

/// The value of a `SELECT value` without any clause.
pub(crate) fn only_value(query: &ast::Query) -> Option<&ast::Expr> {
    let SetExpr::Select(select) = query.body.as_ref() else { return None };
    let [SelectItem::UnnamedExpr(value) | SelectItem::ExprWithAlias { expr: value, .. }] =
        select.projection.as_slice()
    else {
        return None;
    };

    // Only without any clause is it certain that there is one row with this value.
    let is_bare = query.with.is_none()
        && query.order_by.is_empty()
        && query.limit.is_none()
        && query.offset.is_none()
        && select.from.is_empty()
        && select.selection.is_none()
        && select.having.is_none()
        && select.distinct.is_none()
        && select.group_by.is_empty();
    is_bare.then_some(value)
}
