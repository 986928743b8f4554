//! LIMIT, OFFSET and FETCH, and other clauses whose argument is a number.

use super::Clause;
use crate::Binder;
use crate::errors::syntax_error;
use crate::scope::Scope;
use grammar::ast::{self, Spanned};
use plan::expr::Expr;
use plan::logical::LogicalPlan;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    /// LIMIT, OFFSET and FETCH.
    pub(super) fn limit(
        &mut self,
        rel: LogicalPlan,
        query: &ast::Query,
        scope: &Scope<'_>,
    ) -> SqlResult<LogicalPlan> {
        let (limit, offset, with_ties) =
            (query.limit.as_ref(), query.offset.as_ref(), query.with_ties);
        if with_ties {
            check_ties(query)?;
        }

        if limit.is_none() && offset.is_none() {
            return Ok(rel);
        }
        let limit = limit.map(|l| self.count(l, "LIMIT", scope)).transpose()?;
        let offset = offset.map(|o| self.count(o, "OFFSET", scope)).transpose()?;
        self.record_clause(|query| {
            (query.limit, query.offset) = (limit.clone(), offset.clone());
            query.with_ties = with_ties;
        });
        // Rows are ties if they are equal in what ORDER BY names.
        let ties = if with_ties { query.order_by.len() } else { 0 };
        Ok(LogicalPlan::Limit { input: Box::new(rel), limit, offset, ties })
    }

    /// A number of rows: LIMIT, OFFSET, the bounds of a window frame. It sees the columns of its
    /// query, and must not use them.
    pub(super) fn count(
        &mut self,
        ast: &ast::Expr,
        what: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        // In a level of its own the clause is known, which allows no aggregates.
        let expr = self.in_level(Clause::Limit, |binder| binder.expr(ast, scope))?;
        self.check_no_variables(&expr, ast, what, scope)?;
        self.argument_of(what, expr, ast, SqlType::INT8)
    }

    /// The argument of a clause as a value of the type that the clause needs.
    pub(super) fn argument_of(
        &mut self,
        what: &str,
        expr: Expr,
        ast: &ast::Expr,
        to: SqlType,
    ) -> SqlResult<Expr> {
        // PostgreSQL takes what could be assigned to a column of the type: LIMIT 1.5 is two rows.
        let from = expr.ty;
        match self.try_coerce(expr, to, types::cast::CastContext::Assignment)? {
            Some(expr) => Ok(expr),
            None => Err(self.error_at(
                ast.span(),
                sqlstate::DATATYPE_MISMATCH,
                format!("argument of {what} must be type {}, not type {}", to.name(), from.name()),
            )),
        }
    }

    /// Refuses an expression that uses columns of its own query.
    pub(super) fn check_no_variables(
        &self,
        expr: &Expr,
        ast: &ast::Expr,
        what: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        // Columns of outer queries are allowed: they have one value while this query runs.
        if !scope.has_any(&expr.columns()) {
            return Ok(());
        }
        Err(self.error_at(
            ast.span(),
            sqlstate::INVALID_COLUMN_REFERENCE,
            format!("argument of {what} must not contain variables"),
        ))
    }
}

/// Fails if WITH TIES is not possible. Ties are rows that ORDER BY does not tell apart.
fn check_ties(query: &ast::Query) -> SqlResult<()> {
    if query.order_by.is_empty() {
        return Err(syntax_error("WITH TIES cannot be specified without ORDER BY clause"));
    }
    if query.locks.iter().any(|lock| lock.nonblock == Some(ast::NonBlock::SkipLocked)) {
        return Err(syntax_error("SKIP LOCKED and WITH TIES options cannot be used together"));
    }

    // Without ties, NULL means no limit.
    if query.limit == Some(ast::Expr::value(ast::Value::Null)) {
        return Err(SqlError::new(
            sqlstate::INVALID_ROW_COUNT_IN_LIMIT_CLAUSE,
            "row count cannot be null in FETCH FIRST ... WITH TIES clause",
        ));
    }
    Ok(())
}
