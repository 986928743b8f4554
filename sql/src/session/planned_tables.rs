//! The tables that a plan reads, writes and locks, and whether it runs code of users.

use super::large_objects;
use super::referential::add_acting;
use super::view::SessionView;
use base::api::lock::LockStrength;
use catalog::{Oid, TableKind, TableLock};
use plan::HostFunction;
use plan::expr::ExprKind;
use plan::logical::{FunctionScan, FunctionSource, LogicalPlan};

/// Calls `look` on every operator of a query. Subqueries in expressions are no part of the tree.
fn visit_all(rel: &LogicalPlan, look: &mut dyn FnMut(&LogicalPlan)) {
    rel.visit(look);
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Subquery(subquery) = &expr.kind {
            subquery.rel.visit(look);
        }
    });
}

pub(super) fn locked_tables(rel: &LogicalPlan) -> Vec<(Oid, LockStrength)> {
    let mut out = Vec::new();
    visit_all(rel, &mut |node| {
        if let LogicalPlan::Lock { targets, lock, .. } = node {
            out.extend(targets.iter().map(|(table, _)| (table.oid, lock.strength)));
        }
    });
    out
}

pub(super) fn runs_code(rel: &LogicalPlan) -> bool {
    let mut found = false;
    let mut look = |function: &HostFunction| {
        // Such functions may write, whatever the query looks like.
        found |= function.code.is_some() || large_objects::has(&function.name);
    };
    visit_all(rel, &mut |node| match node {
        LogicalPlan::Function(FunctionScan { source: FunctionSource::Host(f), .. }) => look(f),
        LogicalPlan::ProjectSet { calls, .. } => {
            for (_, source, _) in calls {
                if let FunctionSource::Host(function) = source {
                    look(function);
                }
            }
        }
        _ => {}
    });

    // Functions are called in expressions as well.
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Host(function, _) = &expr.kind {
            look(function);
        }
    });
    found
}

/// Tables from which rows come, or whose rows foreign keys look for.
pub(super) fn read_tables(rel: &LogicalPlan) -> Vec<(Oid, TableLock)> {
    let mut out: Vec<(Oid, TableLock)> = Vec::new();

    // A table that is used in several ways needs the strongest of its locks.
    let mut add = |table: Oid, lock: TableLock| match out.iter_mut().find(|(t, _)| *t == table) {
        Some((_, known)) => *known = lock.max(*known),
        None => out.push((table, lock)),
    };
    let mut look = |node: &LogicalPlan| match node {
        LogicalPlan::Get(get) if get.lock.is_some() => add(get.table.oid, TableLock::RowShare),
        LogicalPlan::Get(get) => add(get.table.oid, TableLock::AccessShare),
        LogicalPlan::Lock { targets, .. } => {
            targets.iter().for_each(|(table, _)| add(table.oid, TableLock::RowShare));
        }
        // The rows that new foreign keys point to are looked up, and locked.
        LogicalPlan::Insert(_) | LogicalPlan::Update(_) | LogicalPlan::Merge(_) => {
            for target in node.targets() {
                let keys = target.table.foreign_keys.iter();
                keys.for_each(|key| add(key.references, TableLock::RowShare));
            }
        }
        _ => {}
    };

    visit_all(rel, &mut look);
    out
}

pub(super) fn written_tables(view: &SessionView, rel: &LogicalPlan) -> Vec<Oid> {
    let mut out = Vec::new();
    rel.visit(&mut |node| {
        // Nothing is stored in a view.
        for target in node.targets().into_iter().filter(|t| t.table.kind != TableKind::Virtual) {
            let table = target.table.oid;
            if !out.contains(&table) {
                out.push(table);
            }
            // Foreign keys act when rows go or change, which a plain INSERT never does.
            if !matches!(node, LogicalPlan::Insert(insert) if insert.conflict.is_none()) {
                add_acting(view, table, &mut out);
            }
        }
    });
    out
}
