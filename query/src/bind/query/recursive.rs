//! WITH RECURSIVE: a query that reads the rows of its own last round.

use super::BoundQuery;
use super::cte::{CteEntry, inner, is_write};
use super::recursive_step::{check_step, misplaced_reference};
use super::search::Growing;
use crate::bind::columns::column_ids;
use crate::bind::errors::syntax_error;
use crate::bind::make_rel::with_ctes;
use crate::bind::scope::Scope;
use crate::bind::{Binder, OutputColumn};
use crate::plan::rel::{Recursive, Rel, SetOpKind};
use sqlparser::ast::{self, SetExpr, Spanned};
use sqlparser::tokenizer::Span;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    /// `base UNION [ALL] step` of a query that reads itself.
    pub(super) fn recursive_parts<'q>(
        &self,
        cte: &'q ast::Cte,
        name: &str,
    ) -> SqlResult<(&'q SetExpr, &'q SetExpr, bool)> {
        let invalid = |message: String| {
            Err(self.error_at(cte.alias.name.span, sqlstate::INVALID_RECURSION, message))
        };

        // The step runs any number of times, but a write has to run once.
        if is_write(&cte.query) {
            return invalid(format!(
                "recursive query \"{name}\" must not contain data-modifying statements"
            ));
        }

        let SetExpr::SetOperation { left, op: ast::SetOperator::Union, set_quantifier, right } =
            cte.query.body.as_ref()
        else {
            return invalid(format!(
                "recursive query \"{name}\" does not have the form non-recursive-term UNION [ALL] \
                 recursive-term"
            ));
        };

        // PostgreSQL allows the reference only in the step, the second part of UNION.
        if grammar::relations_read(&cte.query.with).contains(name) {
            return Err(misplaced_reference(name, "within a subquery"));
        }
        if grammar::relations_read(left).contains(name) {
            return Err(misplaced_reference(name, "within its non-recursive term"));
        }
        Ok((left, right, !matches!(set_quantifier, ast::SetQuantifier::All)))
    }

    /// What PostgreSQL has not implemented either.
    pub(super) fn check_recursive(&self, query: &ast::Query) -> SqlResult<()> {
        let refused = |what: &str, span: Span| {
            let message = format!("{what} in a recursive query is not implemented");
            Err(self.error_at(span, sqlstate::FEATURE_NOT_SUPPORTED, message))
        };

        if let Some(item) = super::order_items(query)?.first() {
            return refused("ORDER BY", item.expr.span());
        }
        if let Some(ast::LimitClause::LimitOffset { limit, offset, .. }) = &query.limit_clause {
            if let Some(offset) = offset {
                return refused("OFFSET", offset.value.span());
            }
            if let Some(limit) = limit {
                return refused("LIMIT", limit.span());
            }
        }

        // PostgreSQL speaks of LIMIT here, too.
        if let Some(fetch) = &query.fetch {
            return refused("LIMIT", fetch.quantity.as_ref().map_or(Span::empty(), Spanned::span));
        }
        if !query.locks.is_empty() {
            return refused("FOR UPDATE/SHARE", Span::empty());
        }
        Ok(())
    }

    /// A recursive query with the WITH queries of its own.
    pub(super) fn recursive_query(
        &mut self,
        cte: &ast::Cte,
        name: &str,
        number: usize,
        parts: (&SetExpr, &SetExpr, bool),
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // Both parts of the UNION see the WITH queries inside.
        let mark = self.ctes.len();
        let own = match &cte.query.with {
            Some(with) => self.with(with, scope)?,
            None => Vec::new(),
        };

        let mut bound = self.recursive(cte, name, number, parts, scope)?;
        if parts.2 {
            // Rows of all rounds are compared by their hashes.
            let is_hashable = |(_, column): &(_, OutputColumn)| self.is_hashable(column.ty);
            if !bound.output.iter().all(is_hashable) {
                return Err(SqlError::not_supported("could not implement recursive UNION")
                    .with_detail("All column datatypes must be hashable."));
            }
        }
        let own = self.leave_with(own, mark);
        bound.rel = with_ctes(bound.rel, own);
        Ok(bound)
    }

    /// SEARCH and CYCLE need two plain queries.
    fn check_terms(&self, query: &ast::Query, base: &SetExpr, step: &SetExpr) -> SqlResult<()> {
        if matches!(grammar::node::search_and_cycle(query), (None, None)) {
            return Ok(());
        }

        let message = |side: &str| {
            format!("with a SEARCH or CYCLE clause, the {side} side of the UNION must be a SELECT")
        };

        // As in PostgreSQL, the two errors have different codes.
        if !is_plain(base) {
            return Err(SqlError::not_supported(message("left")));
        }
        match is_plain(step) {
            true => Ok(()),
            false => Err(syntax_error(message("right"))),
        }
    }

    fn recursive(
        &mut self,
        cte: &ast::Cte,
        name: &str,
        number: usize,
        (base, step, distinct): (&SetExpr, &SetExpr, bool),
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let mut first = self.set_expr(base, &inner(scope))?;
        let columns = self.cte_columns(cte, name, &first.output)?;
        self.check_terms(&cte.query, base, step)?;

        let growing = Growing { cte: number, name, columns: &columns };
        let mut next = self.step_rows(&cte.query, &growing, step, scope)?;
        check_step(step, name, number, &first, &next)?;

        // The rows of a step are the input of the next one, so they take the types of the base.
        let types: Vec<SqlType> = first.output.iter().map(|(_, c)| c.ty).collect();
        next = self.coerce_output(next, &types)?;
        self.carry_along(&cte.query, &growing, &mut first, &mut next)?;

        // The result has columns of its own, like any UNION.
        let mut output = Vec::with_capacity(first.output.len());
        for (_, column) in &first.output {
            output.push((self.new_column(&column.name, column.ty), column.clone()));
        }

        let columns = column_ids(&output);
        self.record_set_operation((SetOpKind::Union, !distinct), &types, columns)?;

        let rel = Rel::Recursive(Box::new(Recursive {
            cte: number,
            columns: column_ids(&output),
            base_columns: column_ids(&first.output),
            base: first.rel,
            step_columns: column_ids(&next.output),
            step: next.rel,
            distinct,
        }));
        Ok(BoundQuery { rel, output })
    }

    /// The rows of the step, which reads those of the last round.
    fn step_rows(
        &mut self,
        query: &ast::Query,
        growing: &Growing<'_>,
        step: &SetExpr,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // Only the step sees the query's own name, and with the columns of the base.
        let carried = self.carried_columns(query)?;
        self.ctes.push(CteEntry {
            name: growing.name.to_owned(),
            cte: growing.cte,
            columns: growing.columns.to_vec(),
            carried,
            readable: true,
            is_read: true,
            accesses: 0..0,
        });
        let next = self.set_expr(step, &inner(scope));
        self.ctes.pop();
        next
    }
}

/// False for a side of the UNION that is a set operation itself.
fn is_plain(mut term: &SetExpr) -> bool {
    // Parentheses around a SELECT do not matter.
    while let SetExpr::Query(inner) = term {
        term = &inner.body;
    }
    !matches!(term, SetExpr::SetOperation { .. })
}
