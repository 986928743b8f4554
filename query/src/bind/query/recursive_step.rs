//! What PostgreSQL demands of the step of a recursive query.

use super::BoundQuery;
use crate::bind::castable::holds_records;
use crate::bind::errors::syntax_error;
use crate::bind::scope::fold;
use crate::plan::expr::ExprKind;
use crate::plan::rel::{JoinKind, Rel, SetOpKind};
use sqlparser::ast::{self, SetExpr};
use types::{SqlError, SqlResult, sqlstate};

/// Why a step may not refer to the last round's rows as it does: each of them has to be met once.
pub(super) fn misplaced(step: &Rel, cte: usize) -> Option<&'static str> {
    let reads = |rel: &Rel| references(rel, cte) > 0;

    let mut found = None;
    step.visit(&mut |rel| {
        // A later round could find a match for a row that was already returned with NULLs.
        let outer = match rel {
            Rel::Join { kind: JoinKind::Left, right, .. } => reads(right),
            Rel::Join { kind: JoinKind::Right, left, .. } => reads(left),
            Rel::Join { kind: JoinKind::Full, left, right, .. } => reads(left) || reads(right),
            _ => false,
        };
        if outer {
            found = Some("within an outer join");
        }

        // A later round could add rows to the right side of EXCEPT, too late to remove anything.
        match rel {
            Rel::SetOp(op)
                if op.kind == SetOpKind::Except && (reads(&op.right) || op.all && reads(rel)) =>
            {
                found = Some("within EXCEPT");
            }
            // With ALL, the rows of all rounds would have to be counted.
            Rel::SetOp(op) if op.kind == SetOpKind::Intersect && op.all && reads(rel) => {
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

pub(super) fn misplaced_reference(name: &str, place: &str) -> SqlError {
    let message = format!("recursive reference to query \"{name}\" must not appear {place}");
    SqlError::new(sqlstate::INVALID_RECURSION, message)
}

/// Checks what PostgreSQL demands of the step of a recursive query.
pub(super) fn check_step(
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
        let common = crate::bind::common::common_type(&[a.ty.oid, b.ty.oid]);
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
        ast::TableFactor::Table { name: table, args: None, .. } => {
            matches!(table.0.as_slice(), [part] if part.as_ident().map(fold).as_deref() == Some(name))
        }
        _ => false,
    })
}

/// Does an aggregate take the last round's rows together?
fn aggregates(step: &Rel, cte: usize) -> bool {
    let mut found = false;
    step.visit(&mut |rel| {
        found |= matches!(rel, Rel::Aggregate(aggregation)
            if !aggregation.calls.is_empty() && references(&aggregation.input, cte) > 0);
    });
    found
}

/// How often a plan reads a WITH query.
fn references(rel: &Rel, wanted: usize) -> usize {
    let mut count = 0;
    rel.visit(&mut |rel| {
        count += usize::from(matches!(rel, Rel::CteRef { cte, .. } if *cte == wanted));
    });
    count
}
