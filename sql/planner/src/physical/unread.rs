//! The columns whose old values an UPDATE or DELETE does not look at. Its scan does not fetch their large values.

use super::NeededColumns;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{LogicalPlan, Target};
use plan::physical::{Op, PhysicalPlan, WriteTarget};
use schema::stored_columns;

/// Those of the columns `old`. `returned`: what operators above read.
pub(super) fn columns(
    target: &Target,
    (input, old): (&LogicalPlan, &[ColId]),
    assignments: &[(usize, Expr)],
    returned: &NeededColumns,
) -> Vec<ColId> {
    // The fields are listed so that a new one is not overlooked. Children refer to indexed columns.
    let Target {
        table,
        schema: _,
        children: _,
        new,
        generated,
        checks,
        memberships,
        view_checks,
        policy_checks,
        predicates,
        parents,
        triggers,
        seen_by,
    } = target;
    let is_key = |id| table.key.iter().any(|key| key.column == id);

    // Chunks lie under their row's key, so they move with it.
    let may_move = assignments.iter().chain(generated).any(|(at, _)| is_key(table.columns[*at].id));
    if may_move || triggers.is_some() || seen_by.is_some() {
        return Vec::new();
    }

    let mut read = returned.clone();
    input.visit_exprs(&mut |expr| {
        if matches!(expr.kind, ExprKind::Column(..) | ExprKind::Subquery(_)) {
            expr.free_columns(&mut read);
        }
    });
    (assignments.iter().chain(generated).map(|(_, expr)| expr))
        .chain(checks.iter().chain(view_checks).map(|(_, expr)| expr))
        .chain(predicates.iter().map(|(_, expr)| expr))
        .chain(policy_checks.iter().map(|check| &check.condition))
        .chain(memberships.iter().flat_map(|level| &level.key))
        .for_each(|expr| expr.free_columns(&mut read));

    let is_constrained = |id| {
        is_key(id)
            || table.indexes.iter().any(|index| stored_columns(table, index).any(|own| own == id))
            || parents.iter().any(|parent| parent.key.columns.contains(&id))
    };
    let unread = table.columns.iter().zip(old.iter().zip(new)).filter(|(column, (old, new))| {
        !read.contains(*old) && !read.contains(*new) && !is_constrained(column.id)
    });
    unread.map(|(_, (old, _))| *old).collect()
}

/// Placeholders pass no other operator, and do not enter a change log.
pub(super) fn mark(unread: &[ColId], input: &mut PhysicalPlan, target: &WriteTarget) {
    if let Op::Scan(scan) = &mut input.op
        && scan.lock.is_some()
        && target.published_in.is_none()
    {
        scan.columns.iter_mut().for_each(|own| own.is_unread = unread.contains(&own.column));
    }
}
