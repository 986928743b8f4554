//! The tables in which foreign keys look for rows when a statement writes. As in PostgreSQL they get a ROW SHARE lock.
//! Checks and actions pin the partitions of these tables when they get to them.

use crate::resolve::statement_context::StatementContext;
use crate::transaction::referential::changes_rows;
use base::zoo::Bug;
use catalog::descriptor::ColumnId;
use catalog::{Oid, Table};
use plan::CatalogView;
use plan::logical::{LogicalPlan, Update};
use std::collections::BTreeSet;

/// The tables that the foreign keys of one operator read.
pub(super) fn of(view: &StatementContext, node: &LogicalPlan) -> BTreeSet<Oid> {
    let mut search = Search { view, found: BTreeSet::new(), acted_on: BTreeSet::new() };

    for table in node.targets().into_iter().map(|target| &target.table) {
        match node {
            LogicalPlan::Insert(insert)
                if insert.conflict.as_ref().is_none_or(|on| on.update.is_none()) =>
            {
                search.referenced(table, None);
            }
            LogicalPlan::Delete(_) => search.referencing(table, None),

            _ => {
                let columns = if let LogicalPlan::Update(update) = node {
                    changed_columns(update)
                } else {
                    None
                };
                search.referenced(table, columns.as_deref());
                search.referencing(table, columns.as_deref());
            }
        }
    }
    search.found
}

/// The same for rows that are routed to a partition. `updates`: under DO UPDATE.
pub(crate) fn of_insert(view: &StatementContext, table: &Table, updates: bool) -> BTreeSet<Oid> {
    let mut search = Search { view, found: BTreeSet::new(), acted_on: BTreeSet::new() };
    search.referenced(table, None);
    if updates {
        search.referencing(table, None);
    }
    search.found
}

/// False if an operator neither deletes rows nor changes a key that is referenced.
pub(super) fn may_remove_keys(node: &LogicalPlan) -> bool {
    match node {
        LogicalPlan::Insert(insert) => {
            insert.conflict.as_ref().is_some_and(|conflict| conflict.update.is_some())
        }
        LogicalPlan::Update(update) => {
            let changed = changed_columns(update);
            update
                .target
                .children
                .iter()
                .any(|child| overlaps(changed.as_deref(), &child.key.referenced_columns))
        }
        _ => true,
    }
}

/// `None` if any column may change, or the row may move.
fn changed_columns(update: &Update) -> Option<Vec<ColumnId>> {
    let (target, table) = (&update.target, &update.target.table);
    let positions = update.assignments.iter().chain(&target.generated);
    let columns: Vec<ColumnId> =
        positions.filter_map(|(at, _)| Some(table.columns.get(*at)?.id)).collect();
    let moves = update.moves.is_some() || table.key.iter().any(|key| columns.contains(&key.column));
    (target.triggers.is_none() && !moves).then_some(columns)
}

fn overlaps(changed: Option<&[ColumnId]>, key: &[ColumnId]) -> bool {
    changed.is_none_or(|changed| key.iter().any(|column| changed.contains(column)))
}

struct Search<'a> {
    view: &'a StatementContext,
    found: BTreeSet<Oid>,
    /// Foreign keys whose actions were followed.
    acted_on: BTreeSet<Oid>,
}

impl Search<'_> {
    /// Rows of a table get new values in some columns, or in all.
    fn referenced(&mut self, table: &Table, columns: Option<&[ColumnId]>) {
        let keys = table.enforced_keys().filter(|key| overlaps(columns, &key.columns));
        self.found
            .extend(keys.filter(|key| !table.is_copy_for_partition(key)).map(|key| key.references));
    }

    /// Rows of a table lose their values in some columns, or in all.
    fn referencing(&mut self, table: &Table, columns: Option<&[ColumnId]>) {
        if Bug::ReferencingNotPinned.is_planted() {
            return;
        }

        for child in CatalogView::referencing(self.view, table.oid) {
            let keys = child
                .enforced_keys()
                .filter(|key| key.references == table.oid && child.acts_by(key));
            for key in keys.filter(|key| overlaps(columns, &key.referenced_columns)) {
                self.found.insert(child.oid);
                if changes_rows(key) && self.acted_on.insert(key.oid) {
                    self.referenced(&child, child.triggers.is_empty().then_some(&key.columns[..]));
                    self.referencing(&child, None);
                }
            }
        }
    }
}
