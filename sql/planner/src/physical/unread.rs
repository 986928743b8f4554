//! The columns whose old values a write does not look at. Their large values are not fetched.

use super::NeededColumns;
use plan::CatalogView;
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Insert, LogicalPlan, Merge, MergeAction, MergePolicies, Target};
use plan::physical::{Op, PhysicalPlan, Scan, WriteTarget};
use plan::trigger_fields::named_fields;
use schema::{TableKind, Trigger, TriggerTiming, stored_columns};
use std::sync::Arc;

/// Such columns of one write.
#[derive(Default)]
pub(super) struct UnreadColumns {
    /// Their old values in the input.
    ids: Vec<ColId>,
    /// Partitions and inheriting tables have the same names, but other positions.
    pub(super) names: Vec<String>,
}

/// Of ON CONFLICT DO UPDATE. `returned`: what operators above read.
pub(super) fn of_upsert(insert: &Insert, returned: &NeededColumns) -> UnreadColumns {
    let Some(update) = insert.conflict.as_ref().and_then(|own| own.update.as_ref()) else {
        return UnreadColumns::default();
    };

    // The error of a view quotes the row, when the stored one is no longer at hand.
    if !insert.target.view_checks.is_empty() {
        return UnreadColumns::default();
    }
    let policies = update.old_policies.iter().chain(&update.new_policies);
    let read = read_by(policies.map(|check| &check.condition).chain(&update.filter));
    let rows = (&LogicalPlan::Unit, &update.old[..]);
    columns((&insert.target, None), rows, &update.assignments, &(&read | returned))
}

pub(super) fn of_merge(merge: &Merge, returned: &NeededColumns) -> UnreadColumns {
    let MergePolicies { updated, deleted, changed, inserted: _ } = &merge.policies;
    let mut read = read_by(updated.iter().chain(deleted).chain(changed).map(|own| &own.condition));
    let mut assignments = Vec::new();
    for when in &merge.clauses {
        read.extend(read_by(when.condition.iter().chain(when.action.exprs())));
        if let MergeAction::Update(own) = &when.action {
            assignments.extend_from_slice(own);
        }
    }
    columns((&merge.target, None), (&merge.input, &merge.old), &assignments, &(&read | returned))
}

/// The positions of the columns that the triggers of an event look at; `None` if they may need all.
pub(super) fn read_by_triggers(
    target: &Target,
    fires: fn(&Trigger) -> bool,
    catalog: &dyn CatalogView,
) -> Option<Vec<usize>> {
    let (table, triggers, mut read) = (&target.table, target.triggers.as_ref()?, Vec::new());
    for (trigger, condition) in triggers.list.iter().filter(|(trigger, _)| fires(trigger)) {
        // Until a deferred one runs, its function may be replaced.
        let is_plain = trigger.old_table.is_none() && trigger.new_table.is_none();
        if !is_plain || trigger.is_deferrable || table.kind == TableKind::Virtual {
            return None;
        }
        if !trigger.is_for_rows {
            continue;
        }

        let tested = read_by(condition);
        let places = triggers.columns.iter().enumerate().filter(|(_, own)| tested.contains(own));
        read.extend(places.map(|(at, _)| at % table.columns.len()));

        let code = catalog.function(trigger.function)?.code.clone()?;
        for field in named_fields(&code.language, &code.body)? {
            let is_named = |at: &usize| field.may_be(&table.columns[*at].name);
            let named: Vec<usize> = (0..table.columns.len()).filter(is_named).collect();
            let is_key =
                |at: &usize| table.key.iter().any(|key| key.column == table.columns[*at].id);

            // Another name is a system column or a function of the row. And chunks move with their row's key.
            let may_assign = field.is_new && trigger.timing == TriggerTiming::Before;
            let is_visible = named.iter().any(|at| table.columns[*at].is_visible());
            if !is_visible || may_assign && named.iter().any(is_key) {
                return None;
            }
            read.extend(named);
        }
    }
    Some(read)
}

/// `old` is empty if the input does not have the old rows. `returned`: what is read elsewhere.
pub(super) fn columns(
    (target, read_by_triggers): (&Target, Option<Vec<usize>>),
    (input, old): (&LogicalPlan, &[ColId]),
    assignments: &[(usize, Expr)],
    returned: &NeededColumns,
) -> UnreadColumns {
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
        holder: _,
        policy_checks,
        predicates,
        parents,
        triggers,
        seen_by,
    } = target;
    let is_key = |id| table.key.iter().any(|key| key.column == id);

    // Chunks lie under their row's key, so they move with it.
    let may_move = assignments.iter().chain(generated).any(|(at, _)| is_key(table.columns[*at].id));
    if may_move || triggers.is_some() && read_by_triggers.is_none() || seen_by.is_some() {
        return UnreadColumns::default();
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
    let mut unread = UnreadColumns::default();
    for (at, (column, new)) in table.columns.iter().zip(new).enumerate() {
        let is_read = read.contains(new) || old.get(at).is_some_and(|old| read.contains(old));
        let is_read = is_read || read_by_triggers.iter().flatten().any(|own| *own == at);
        if !is_read && !is_constrained(column.id) {
            unread.ids.extend(old.get(at));
            unread.names.extend(column.is_visible().then(|| column.name.clone()));
        }
    }
    unread
}

/// Tells the scans of the target. Deferred values do not enter a change log.
pub(super) fn mark(unread: &UnreadColumns, input: &mut PhysicalPlan, target: &WriteTarget) {
    if unread.ids.is_empty() || target.published_in.is_some() {
        return;
    }
    let mark_scan = |scan: &mut Scan| {
        scan.columns.iter_mut().for_each(|own| own.is_deferred = unread.ids.contains(&own.column));
    };

    // Deferred values pass only operators that look at no column without naming it in an expression.
    let mut nodes = vec![input];
    while let Some(node) = nodes.pop() {
        match &mut node.op {
            Op::Scan(scan) => mark_scan(scan),
            Op::LookupJoin(join) => {
                mark_scan(&mut join.right);
                nodes.push(&mut join.left);
            }
            Op::HashJoin(join) => nodes.extend([&mut join.left, &mut join.right]),
            Op::MergeJoin(join) => nodes.extend([&mut join.left, &mut join.right]),
            Op::NestedLoop(join) => nodes.extend([&mut join.left, &mut join.right]),
            Op::Filter { input, .. }
            | Op::Project { input, .. }
            | Op::Sort { input, .. }
            | Op::Lock { input, .. } => {
                nodes.push(input);
            }
            Op::Materialize { input } => nodes.extend(Arc::get_mut(input)),
            _ => {}
        }
    }
}
