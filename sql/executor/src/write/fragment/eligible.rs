//! Which UPDATEs and DELETEs the shards can run: those whose effect on a row follows from that row alone.

use super::RowProgram;
use crate::host::TriggerEvent;
use crate::write::unstored;
use base::layout::PRIMARY_INDEX;
use plan::Plan;
use plan::batch::add_slots;
use plan::expr::Expr;
use plan::physical::ScanFeature::{Filter, Lock, Pruning};
use plan::physical::{Awaited, DeleteNode, Op, PhysicalPlan, Scan, UpdateNode, WriteTarget};
use plan::pushable::is_pushable;
use schema::Table;
use schema::descriptor::Index;
use std::collections::BTreeSet;

/// What the shards would do with the rows of the scan with this number.
pub(crate) fn program(plan: &Plan, scan: usize) -> Option<RowProgram> {
    if !plan.output.is_empty() || plan.row_by_row {
        return None;
    }
    let writes = plain_writes(&plan.root)?;

    // The subqueries of a single write have their values before it begins.
    let is_known = |awaited: &Awaited| matches!(awaited, Awaited::Query(sub) if !sub.has_effects && !sub.is_volatile && writes.len() == 1);
    if !plan.awaited.iter().all(is_known) {
        return None;
    }

    let mut program = writes.iter().find_map(|write| match &write.op {
        Op::Update(update) if update.input.id == scan => of_update(update),
        Op::Delete(delete) if delete.input.id == scan => of_delete(delete),
        _ => None,
    })?;
    let is_portable = program.exprs_mut().all(|expr| is_pushable(expr));
    is_portable.then_some(program)
}

/// The writes of a statement, if each reads only its own table and keeps its rows there.
fn plain_writes(root: &PhysicalPlan) -> Option<Vec<&PhysicalPlan>> {
    let is_plain = |input: &PhysicalPlan| matches!(input.op, Op::Scan(_) | Op::Empty);
    let (mut writes, mut left) = (Vec::new(), vec![root]);
    while let Some(node) = left.pop() {
        match &node.op {
            Op::Project { .. } | Op::InheritedWrite(_) | Op::Append { .. } | Op::Empty => {
                left.extend(node.inputs())
            }
            Op::Delete(delete) if is_plain(&delete.input) => writes.push(node),
            Op::Update(update) if is_plain(&update.input) && update.moves.is_none() => {
                writes.push(node)
            }
            _ => return None,
        }
    }
    Some(writes)
}

/// The input as a scan of spans of the primary key, unless something else wants to see its rows.
fn unobserved_scan<'a>(
    input: &'a PhysicalPlan,
    target: &WriteTarget,
    event: TriggerEvent,
) -> Option<&'a Scan> {
    let Op::Scan(scan) = &input.op else { return None };
    let fires = target.triggers.iter().flat_map(|all| &all.list).any(|(own, _)| event.is_of(own));
    let is_observed = fires || target.seen_by.is_some() || target.published_in.is_some();
    let is_of_spans = scan.index == PRIMARY_INDEX && !scan.keys.is_points();
    let takes_all = scan.has_only(&[Filter, Lock, Pruning]);
    let is_own = scan.lock.is_some() && scan.table.oid == target.table.oid;
    (is_own && is_of_spans && takes_all && !is_observed).then_some(&**scan)
}

fn of_delete(delete: &DeleteNode) -> Option<RowProgram> {
    let target = &delete.target;
    let scan = unobserved_scan(&delete.input, target, TriggerEvent::Delete)?;
    let predicates = target.predicates.iter().map(|(id, expr)| (usize::from(*id), expr.clone()));
    target.children.is_empty().then(|| RowProgram {
        table: Table::clone(&target.table),
        emit: scan.emit.clone(),
        old: delete.old.clone(),
        is_update: false,
        assignments: Vec::new(),
        generated: unstored::columns(target).cloned().collect(),
        checks: Vec::new(),
        conditions: Vec::new(),
        predicates: predicates.collect(),
    })
}

fn of_update(update: &UpdateNode) -> Option<RowProgram> {
    let target = &update.target;
    let scan = unobserved_scan(&update.input, target, TriggerEvent::Update)?;
    let mut changed = ChangedColumns { target, positions: update.assigned().into_iter().collect() };
    let mut generated = Vec::new();
    for (position, expr) in &target.generated {
        if changed.are_read_by(expr) {
            changed.positions.insert(*position);
            generated.push((*position, expr.clone()));
        }
    }

    // A build relies on every writer to fill the hidden columns of its index.
    let is_building = target.table.indexes.iter().any(|index| !index.is_readable());
    if is_building || changed.concern_other_rows() {
        return None;
    }

    let mut table = Table::clone(&target.table);
    table.indexes.retain(|index| {
        index.id == PRIMARY_INDEX
            || changed.move_entries(index)
            || index.include.iter().any(|id| changed.contain(*id))
    });

    // The entries of these indexes also have the expressions that stay.
    let is_indexed =
        |at: usize| table.indexes.iter().any(|own| own.has_column(table.columns[at].id));
    let unchanged = unstored::columns(target).filter(|(at, _)| !changed.positions.contains(at));
    generated.extend(unchanged.filter(|(at, _)| is_indexed(*at)).cloned());

    let predicates =
        target.predicates.iter().filter(|(id, _)| table.indexes.iter().any(|own| own.id == *id));
    let policies = target.policy_checks.iter().map(|check| &check.condition);
    Some(RowProgram {
        emit: scan.emit.clone(),
        old: update.old.clone(),
        is_update: true,
        assignments: update.assignments.clone(),
        generated,
        checks: target.checks.iter().map(|(_, check)| check.clone()).collect(),
        conditions: target
            .view_checks
            .iter()
            .map(|(_, check)| check)
            .chain(policies)
            .cloned()
            .collect(),
        predicates: predicates.map(|(id, expr)| (usize::from(*id), expr.clone())).collect(),
        table,
    })
}

/// The columns to which an UPDATE may give new values.
struct ChangedColumns<'a> {
    target: &'a WriteTarget,
    positions: BTreeSet<usize>,
}

impl ChangedColumns<'_> {
    fn contain(&self, column: u32) -> bool {
        self.target.table.position(column).is_some_and(|at| self.positions.contains(&at))
    }

    fn are_read_by(&self, expr: &Expr) -> bool {
        let mut read = BTreeSet::new();
        add_slots(expr, &mut read);
        !read.is_disjoint(&self.positions)
    }

    fn move_entries(&self, index: &Index) -> bool {
        let mut predicates = self.target.predicates.iter();
        index.columns.iter().any(|key| self.contain(key.column))
            || predicates.any(|(id, predicate)| *id == index.id && self.are_read_by(predicate))
    }

    /// True if they belong to a key of any kind.
    fn concern_other_rows(&self) -> bool {
        let WriteTarget { table, parents, memberships, .. } = self.target;
        let is_constraint =
            |index: &&Index| index.is_unique || index.is_deferrable || index.is_exclusion();
        table.key.iter().any(|key| self.contain(key.column))
            || table.indexes.iter().filter(is_constraint).any(|index| self.move_entries(index))
            || parents.iter().flat_map(|parent| &parent.key.columns).any(|id| self.contain(*id))
            || memberships.iter().flat_map(|level| &level.key).any(|key| self.are_read_by(key))
    }
}
