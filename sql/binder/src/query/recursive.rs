//! WITH RECURSIVE: a query that reads the rows of its own last round.

use super::BoundQuery;
use super::cte::{CteEntry, inner, is_write};
use super::search_cycle::RecursiveQuery;
use crate::Binder;
use crate::coerce::holds_records;
use crate::columns::column_ids;
use crate::errors::syntax_error;
use crate::make::with_ctes;
use crate::scope::{Scope, fold};
use grammar::ast::{self, SetExpr, Span, Spanned};
use plan::OutputColumn;
use plan::expr::ExprKind;
use plan::logical::{JoinKind, LogicalPlan, Recursive, SetOpKind};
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

        let SetExpr::SetOperation { left, op: ast::SetOperator::Union, all, right } =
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
        Ok((left, right, !all))
    }

    /// What PostgreSQL has not implemented either.
    pub(super) fn check_recursive(&self, query: &ast::Query) -> SqlResult<()> {
        let refused = |what: &str, span: Span| {
            let message = format!("{what} in a recursive query is not implemented");
            Err(self.error_at(span, sqlstate::FEATURE_NOT_SUPPORTED, message))
        };

        if let Some(item) = query.order_by.first() {
            return refused("ORDER BY", item.expr.span());
        }
        if let Some(offset) = &query.offset {
            return refused("OFFSET", offset.span());
        }
        if let Some(limit) = &query.limit {
            return refused("LIMIT", limit.span());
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
    fn check_terms(&self, cte: &ast::Cte, base: &SetExpr, step: &SetExpr) -> SqlResult<()> {
        if cte.search.is_none() && cte.cycle.is_none() {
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
        self.check_terms(cte, base, step)?;

        let growing = RecursiveQuery { cte: number, name, columns: &columns };
        let mut next = self.step_rows(cte, &growing, step, scope)?;
        check_step(step, name, number, &first, &next)?;

        // The rows of a step are the input of the next one, so they take the types of the base.
        let types: Vec<SqlType> = first.output.iter().map(|(_, c)| c.ty).collect();
        next = self.coerce_output(next, &types)?;
        self.carry_along(cte, &growing, &mut first, &mut next)?;

        // The result has columns of its own, like any UNION.
        let mut output = Vec::with_capacity(first.output.len());
        for (_, column) in &first.output {
            output.push((self.new_column(&column.name, column.ty), column.clone()));
        }

        let columns = column_ids(&output);
        self.record_set_operation((SetOpKind::Union, !distinct), &types, columns)?;

        let rel = LogicalPlan::Recursive(Box::new(Recursive {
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
        cte: &ast::Cte,
        growing: &RecursiveQuery<'_>,
        step: &SetExpr,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        // Only the step sees the query's own name, and with the columns of the base.
        let carried = self.carried_columns(cte)?;
        self.ctes.push(CteEntry {
            name: growing.name.to_owned(),
            cte: growing.cte,
            columns: growing.columns.to_vec(),
            carried,
            readable: true,
            is_read: true,
            accesses: 0..0,
            repeated: None,
        });
        let next = self.set_expr(step, &inner(scope));
        self.ctes.pop();
        next
    }
}

/// False for a side of the UNION that is a set operation itself.
fn is_plain(term: &SetExpr) -> bool {
    !matches!(term, SetExpr::SetOperation { .. })
}

// What PostgreSQL demands of the step of a recursive query.

/// Why a step may not refer to the last round's rows as it does: each of them has to be met once.
fn misplaced(step: &LogicalPlan, cte: usize) -> Option<&'static str> {
    let reads = |rel: &LogicalPlan| references(rel, cte) > 0;

    let mut found = None;
    step.visit(&mut |rel| {
        // A later round could find a match for a row that was already returned with NULLs.
        let outer = match rel {
            LogicalPlan::Join { kind: JoinKind::Left, right, .. } => reads(right),
            LogicalPlan::Join { kind: JoinKind::Right, left, .. } => reads(left),
            LogicalPlan::Join { kind: JoinKind::Full, left, right, .. } => {
                reads(left) || reads(right)
            }
            _ => false,
        };
        if outer {
            found = Some("within an outer join");
        }

        // A later round could add rows to the right side of EXCEPT, too late to remove anything.
        match rel {
            LogicalPlan::SetOp(op)
                if op.kind == SetOpKind::Except && (reads(&op.right) || op.all && reads(rel)) =>
            {
                found = Some("within EXCEPT");
            }
            // With ALL, the rows of all rounds would have to be counted.
            LogicalPlan::SetOp(op) if op.kind == SetOpKind::Intersect && op.all && reads(rel) => {
                found = Some("within INTERSECT");
            }
            _ => {}
        }
    });

    // The walk over the plan does not enter the subqueries of expressions.
    step.visit_exprs(&mut |e| {
        if let ExprKind::Subquery(sub) = &e.kind
            && reads(&sub.rel)
        {
            found = Some("within a subquery");
        }
    });
    found.or((references(step, cte) > 1).then_some("more than once"))
}

fn misplaced_reference(name: &str, place: &str) -> SqlError {
    let message = format!("recursive reference to query \"{name}\" must not appear {place}");
    SqlError::new(sqlstate::INVALID_RECURSION, message)
}

/// Checks what PostgreSQL demands of the step of a recursive query.
fn check_step(
    step: &SetExpr,
    name: &str,
    number: usize,
    first: &BoundQuery,
    next: &BoundQuery,
) -> SqlResult<()> {
    // An aggregate would need all rows, but a round has only those of the last one.
    if reads_directly(step, name) && aggregates(&next.rel, number) {
        let message = "aggregate functions are not allowed in a recursive query's recursive term";
        return Err(SqlError::new(sqlstate::INVALID_RECURSION, message));
    }
    if let Some(place) = misplaced(&next.rel, number) {
        return Err(misplaced_reference(name, place));
    }

    if next.output.len() != first.output.len() {
        return Err(syntax_error("each UNION query must have the same number of columns"));
    }
    check_types(name, first, next)
}

/// The rows of a step are input of the next one, so the step must not need wider types than the base has.
fn check_types(name: &str, first: &BoundQuery, next: &BoundQuery) -> SqlResult<()> {
    for (i, ((_, a), (_, b))) in first.output.iter().zip(&next.output).enumerate() {
        // The common type of both parts has to be that of the base.
        let common = crate::common::common_type(&[a.ty.oid, b.ty.oid]);
        let is_undecided = b.ty.oid == types::oid::UNKNOWN;
        let is_other = a.ty.oid != b.ty.oid && !is_undecided && common != Ok(a.ty.oid);
        // `varchar(5)` and all but `varchar(5)` are `varchar` together. The modifiers of records tell their
        // fields, and mean something to the binder alone.
        let has_other_length = !holds_records(a.ty.oid) && a.ty.typmod >= 0 && a.ty != b.ty;
        if is_other || has_other_length {
            let overall = if is_other { b.ty.oid } else { a.ty.oid };
            return Err(SqlError::new(
                sqlstate::DATATYPE_MISMATCH,
                format!(
                    "recursive query \"{name}\" column {} has type {} in non-recursive term but \
                     type {} overall",
                    i + 1,
                    types::format_type(a.ty.oid, a.ty.typmod),
                    types::format_type(overall, -1)
                ),
            )
            .with_hint("Cast the output of the non-recursive term to the correct type."));
        }
    }
    Ok(())
}

/// Does the SELECT itself read the query, rather than a subquery in it?
fn reads_directly(step: &SetExpr, name: &str) -> bool {
    let SetExpr::Select(select) = step else { return false };
    let joined = select.from.iter().flat_map(|item| item.joins.iter().map(|join| &join.relation));
    let mut items = select.from.iter().map(|item| &item.relation).chain(joined);
    items.any(|item| match item {
        ast::TableFactor::Table { table, .. } => {
            table.name.unqualified().is_some_and(|table| fold(table) == name)
        }
        _ => false,
    })
}

/// Does an aggregate take the last round's rows together?
fn aggregates(step: &LogicalPlan, cte: usize) -> bool {
    let mut found = false;
    step.visit(&mut |rel| {
        found |= matches!(rel, LogicalPlan::Aggregate(aggregation)
            if !aggregation.calls.is_empty() && references(&aggregation.input, cte) > 0);
    });
    found
}

/// How often a plan reads a WITH query.
fn references(rel: &LogicalPlan, wanted: usize) -> usize {
    let mut count = 0;
    rel.visit(&mut |rel| {
        count += usize::from(matches!(rel, LogicalPlan::CteRef { cte, .. } if *cte == wanted));
    });
    count
}
