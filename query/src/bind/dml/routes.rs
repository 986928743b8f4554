//! Partitions of the table that a statement writes to.

use super::spread::be_part;
use super::written::{Verb, Written};
use crate::bind::Binder;
use crate::bind::inherit::is_only;
use crate::bind::scope::Item;
use crate::partition::Partitions;
use crate::plan::expr::ColId;
use crate::plan::rel::Conflict;
use crate::plan::routes::{Fork, Leaf, Next, PlaceInNamed, Routes};
use catalog::descriptor::{Oid, Table};
use sqlparser::ast::TableInheritance;
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// A row of the table that a statement names: what names see, and all columns by position.
type Row<'r> = (&'r Item, &'r [ColId]);

impl Binder<'_> {
    /// The target once for each table that holds rows of it.
    pub(super) fn targets(
        &self,
        written: &Written,
        inheritance: Option<&TableInheritance>,
    ) -> Vec<Written> {
        // Which rows a view shows is the view's own affair.
        let is_only = match written.is_view() {
            true => written.is_only,
            false => is_only(inheritance),
        };
        if is_only || written.table.children.is_empty() {
            return vec![written.clone()];
        }
        let holders = self.holders(&written.table).into_iter();
        let targets: Vec<Written> = holders.map(|table| written.held_by(table)).collect();
        // A partitioned table without partitions has no rows, but the statement is checked.
        if targets.is_empty() { vec![written.clone()] } else { targets }
    }

    /// The partitions of a table. `conflict`: ON CONFLICT over the table itself.
    pub(super) fn routes(
        &mut self,
        table: &Arc<Table>,
        row: Row<'_>,
        conflict: Option<&Conflict>,
    ) -> SqlResult<Arc<Routes>> {
        let mut routes = Routes { new: row.1.to_vec(), forks: Vec::new(), leaves: Vec::new() };
        let indexes = table.indexes.iter().map(|index| (index.id, index.oid)).collect();
        self.add_fork(table, table, row, (conflict, indexes), &mut routes)?;
        Ok(Arc::new(routes))
    }

    /// The same for rows with columns of their own, and without ON CONFLICT.
    pub(super) fn plain_routes(&mut self, table: &Arc<Table>) -> SqlResult<Arc<Routes>> {
        let (item, new) = self.row_columns(table, &table.name)?;
        self.routes(table, (&item, &new), None)
    }

    /// Adds a partitioned table and all below it; its place among the forks. `indexes`: for each index of the
    /// root the one that belongs to it here.
    fn add_fork(
        &mut self,
        root: &Arc<Table>,
        table: &Arc<Table>,
        row: Row<'_>,
        (conflict, indexes): (Option<&Conflict>, Vec<(u16, Oid)>),
        routes: &mut Routes,
    ) -> SqlResult<usize> {
        let children = self.partitions_of(table);
        let partitions = self.partitions(table)?;

        // A fork takes its place before those below it, so the root is the first one.
        let place = routes.forks.len();
        let key = self.partition_key(table, root, row.0)?;
        let schema = self.schema_name(table.schema);
        let names = Arc::new((schema, self.key_names(table)?));
        routes.forks.push(Fork { table: table.clone(), names, partitions, key, next: Vec::new() });

        let mut next = Vec::with_capacity(children.len());
        for child in &children {
            // ON CONFLICT names indexes of the root. Each partition has indexes of its own that
            // belong to them.
            let below = indexes_below(&indexes, child);

            if child.is_partitioned() {
                let fork = self.add_fork(root, child, row, (conflict, below), routes)?;
                next.push(Next::Fork(fork));
                continue;
            }

            next.push(Next::Leaf(routes.leaves.len()));
            let leaf = self.leaf(root, child, conflict, &below)?;
            routes.leaves.push(leaf);
        }
        routes.forks[place].next = next;
        Ok(place)
    }

    fn leaf(
        &mut self,
        root: &Arc<Table>,
        table: &Arc<Table>,
        conflict: Option<&Conflict>,
        indexes: &[(u16, Oid)],
    ) -> SqlResult<Leaf> {
        let (mut target, item) = self.free_target(table, &table.name)?;
        be_part(&mut target, root);
        // The way from the root decides about all below it, unless a trigger changes the row there.
        let mut may_leave = self.may_change_rows(table, Verb::Insert);

        // DO UPDATE must not take a row out of its partition either.
        if let Some(update) = conflict.and_then(|conflict| conflict.update.as_ref()) {
            let assigned = |name: &str| {
                update.assignments.iter().any(|(at, _)| root.columns[*at].name == name)
            };
            may_leave |= self.may_leave(table, root, &assigned);
        }
        let below = Some(root.oid).filter(|_| !may_leave);
        target.memberships = self.memberships(table, &item, below)?;

        // DO NOTHING without a conflict target means every constraint between rows, also one that only
        // the partition has.
        let conflict = conflict.map(|conflict| {
            let all = root.indexes.iter().filter(|index| index.arbitrates()).count();
            let is_any = conflict.update.is_none() && conflict.indexes.len() == all;
            let own = table.indexes.iter().filter(|index| match is_any {
                true => index.arbitrates(),
                false => indexes
                    .iter()
                    .any(|(id, oid)| *oid == index.oid && conflict.indexes.contains(id)),
            });
            Conflict { indexes: own.map(|index| index.id).collect(), ..conflict.clone() }
        });
        Ok(Leaf { target, conflict, from: PlaceInNamed::new(table, root) })
    }

    pub(super) fn partitions_of(&self, table: &Table) -> Vec<Arc<Table>> {
        let child = |oid: &Oid| self.context.catalog.table_by_oid(*oid);
        table.children.iter().filter_map(child).collect()
    }

    /// The bounds of a table's partitions. A thousand partitions ask for them, one after the other.
    pub(super) fn partitions(&mut self, table: &Table) -> SqlResult<Arc<Partitions>> {
        if let Some((_, known)) = self.partitions.iter().find(|(oid, _)| *oid == table.oid) {
            return Ok(known.clone());
        }
        let found = Partitions::of(table, &self.partitions_of(table))?;
        let found = found.ok_or_else(|| SqlError::internal("a table without a partition key"))?;
        let found = Arc::new(found);
        self.partitions.push((table.oid, found.clone()));
        Ok(found)
    }
}

/// The indexes of a partition that belong to those of the table above.
fn indexes_below(indexes: &[(u16, Oid)], child: &Table) -> Vec<(u16, Oid)> {
    let below = |(id, parent): &(u16, Oid)| {
        let own = child.indexes.iter().find(|index| index.parent == *parent)?;
        Some((*id, own.oid))
    };
    indexes.iter().filter_map(below).collect()
}
