//! The end of a SELECT: projection, DISTINCT, ORDER BY, locks and LIMIT.

use super::BoundQuery;
use super::locks::LockOf;
use super::select::Clauses;
use super::select_list::OutputExpr;
use super::sets::SortItems;
use crate::bind::Binder;
use crate::bind::columns::column_ids;
use crate::bind::expr::sort_key;
use crate::bind::make_rel::{ascending, sorted};
use crate::bind::scope::Scope;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::{Rel, SortKey};
use sqlparser::ast::{self, Spanned};
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    /// Projection, DISTINCT, ORDER BY, locks, LIMIT.
    pub(super) fn finish_select(
        &mut self,
        select: &ast::Select,
        query: Option<&ast::Query>,
        rel: Rel,
        clauses: Clauses,
        locks: Vec<LockOf>,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let Clauses { outputs, named: mut output, keys, distinct_on, .. } = clauses;
        let mut exprs: Vec<(ColId, Expr)> = Vec::with_capacity(outputs.len());
        for ((id, column), OutputExpr { expr, .. }) in output.iter_mut().zip(outputs) {
            self.meta_mut(*id).ty = expr.ty;
            column.ty = expr.ty;
            exprs.push((*id, expr));
        }

        // A sort key that is not in the select list is computed with the outputs, and is not shown.
        let sort = self.sort_columns(keys, &mut exprs)?;

        let mut on = Vec::new();
        for place in distinct_on.unwrap_or_default() {
            on.push(self.placed(place, &mut exprs)?);
        }

        // The rows are locked above the projection, so it has to hand on their keys.
        exprs.extend(locks.iter().map(|l| (l.key_out, Expr::column(l.key, SqlType::BYTEA))));
        let rel = Rel::Project { input: Box::new(rel), exprs };
        let mut rel = match &select.distinct {
            Some(ast::Distinct::Distinct) => {
                let visible = column_ids(&output);
                self.distinct(select, query, rel, visible, sort)?
            }
            Some(ast::Distinct::On(_)) if !on.is_empty() => self.first_of_each(rel, on, sort)?,
            _ => sorted(rel, sort),
        };

        // As in PostgreSQL, rows are locked after the sort and below LIMIT: rows beyond the limit
        // need no lock.
        for lock in locks {
            let targets = vec![(lock.table, lock.key_out)];
            rel = Rel::Lock { input: Box::new(rel), targets, lock: lock.lock };
        }
        if let Some(query) = query {
            rel = self.limit(rel, query, scope)?;
        }
        Ok(BoundQuery { rel, output })
    }

    /// The columns of sort keys.
    fn sort_columns(
        &mut self,
        keys: SortItems,
        exprs: &mut Vec<(ColId, Expr)>,
    ) -> SqlResult<Vec<SortKey>> {
        let mut sort = Vec::with_capacity(keys.len());
        for (place, options) in keys {
            let id = self.placed(place, exprs)?;
            sort.push(sort_key(self.column_expr(id), &options));
        }
        Ok(sort)
    }

    /// SELECT DISTINCT, which compares the values of all outputs.
    fn distinct(
        &mut self,
        select: &ast::Select,
        query: Option<&ast::Query>,
        rel: Rel,
        visible: Vec<ColId>,
        sort: Vec<SortKey>,
    ) -> SqlResult<Rel> {
        // Equal outputs may come from rows with different values of a hidden sort key, and then no
        // order of the distinct rows is right.
        if let Some(at) = sort.iter().position(|k| !is_one_of(k, &visible)) {
            let items = query.and_then(|q| super::order_items(q).ok());
            let item = items.and_then(|items| items.get(at));
            let span = item.map_or_else(|| select.span(), |item| item.expr.span());
            return Err(self.error_at(
                span,
                sqlstate::INVALID_COLUMN_REFERENCE,
                "for SELECT DISTINCT, ORDER BY expressions must appear in select list",
            ));
        }

        for (id, item) in visible.iter().zip(&select.projection) {
            self.check_equality(self.meta(*id).ty, item.span())?;
        }
        Ok(sorted(Rel::Distinct { input: Box::new(rel), on: visible }, sort))
    }

    /// DISTINCT ON keeps the first row of each group, so the rows are sorted before it.
    fn first_of_each(
        &mut self,
        rel: Rel,
        on: Vec<ColId>,
        mut sort: Vec<SortKey>,
    ) -> SqlResult<Rel> {
        let mut leading = sort.iter().take(on.len());
        if !leading.all(|k| is_one_of(k, &on)) {
            return Err(SqlError::new(
                sqlstate::INVALID_COLUMN_REFERENCE,
                "SELECT DISTINCT ON expressions must match initial ORDER BY expressions",
            ));
        }

        // PostgreSQL sorts by all of them, so the rows come in their order.
        for id in &on {
            if !sort.iter().any(|key| is_one_of(key, &[*id])) {
                sort.push(ascending(*id, self.meta(*id).ty));
            }
        }
        Ok(Rel::Distinct { input: Box::new(sorted(rel, sort)), on })
    }
}

fn is_one_of(key: &SortKey, on: &[ColId]) -> bool {
    matches!(key.expr.kind, ExprKind::Column(id, _) if on.contains(&id))
}
