//! Privileges for the relations that a statement writes to: see `access`.

use super::Binder;
use super::access::{Access, role_of};
use super::columns::visible_position;
use super::dml::Written;
use super::scope::Item;
use crate::plan::expr::ColId;
use catalog::acl::right;
use catalog::{Oid, Table};
use std::sync::Arc;

/// The relations that a statement writes to: the one that it names, and the table below.
#[derive(Clone, Copy, Debug)]
pub(super) struct TargetAccess {
    pub(super) named: usize,
    pub(super) table: usize,
}

impl Binder<'_> {
    /// A statement writes to a relation: to a table, or through views to the table below.
    pub(super) fn note_target(&mut self, written: &mut Written, privilege: u32) {
        let accesses = self.accesses.get_mut();
        let outer = accesses.acts_for;
        let mut relations: Vec<(Oid, Option<Oid>)> =
            written.views().map(|view| (view.oid, role_of(view))).collect();
        // Each is looked at as the owner of the one that names it.
        relations.reverse();
        let named = accesses.add(relations.first().map_or(written.table.oid, |v| v.0), privilege);
        let mut table = named;
        for (at, (_, acts_for)) in relations.iter().enumerate() {
            let below = relations.get(at + 1).map_or(written.table.oid, |(below, _)| *below);
            accesses.acts_for = *acts_for;
            table = accesses.add(below, privilege);
        }
        accesses.acts_for = outer;
        written.access = Some(TargetAccess { named, table });
        self.target = written.access;
    }

    /// Columns that stand for a row of the target, by their places in the table.
    pub(super) fn note_target_row(&mut self, table: &Arc<Table>, columns: &[ColId]) {
        let Some(target) = self.target else { return };
        let accesses = self.accesses.get_mut();
        let Some(named) = accesses.list.get(target.table).map(|access| access.relation) else {
            return;
        };
        let columns = columns.iter().copied().enumerate();
        if named == table.oid {
            return accesses.reach(target.table, columns.map(|(place, id)| (id, place)));
        }

        // The row lies in a table that inherits from the target.
        let Some(root) = self.context.catalog.table_by_oid(named) else { return };
        let there = |(place, id): (usize, ColId)| {
            let column = &table.columns[place];
            let there = visible_position(&root, &column.name)?;
            column.is_visible().then_some((id, there))
        };
        accesses.reach(target.table, columns.filter_map(there));
    }

    /// The same as one of the views shows it; `depth`: how many views stand between it and the statement.
    pub(super) fn note_target_view(&mut self, written: &Written, depth: usize, item: &Item) {
        if let Some(access) = written.access {
            let columns = item.columns.iter().enumerate().map(|(place, column)| (column.id, place));
            self.accesses.get_mut().reach(access.named + depth, columns);
        }
    }

    /// Columns of the target get values, by their places in the table.
    pub(super) fn note_written(&mut self, written: &Written, places: &[usize], is_insert: bool) {
        let accesses = self.accesses.get_mut();
        let Some(TargetAccess { named, table }) = written.access else { return };
        let of = |access: &mut Access, place: usize| match is_insert {
            true => {
                access.privileges |= right::INSERT;
                access.inserted.insert(place);
            }
            false => {
                access.privileges |= right::UPDATE;
                access.updated.insert(place);
            }
        };

        // The statement needs the privilege for the table and for each view on the way to it.
        for place in places {
            if let (Some(access), Some(place)) =
                (accesses.list.get_mut(table), written.seen_place(*place))
            {
                of(access, place);
            }

            for (depth, shown) in written.places_of(*place).into_iter().enumerate() {
                if let (Some(access), Some(shown)) = (accesses.list.get_mut(named + depth), shown) {
                    of(access, shown);
                }
            }
        }
    }

    /// ON CONFLICT reads columns of the target, by their places in the table.
    pub(super) fn note_conflicting(&mut self, written: &Written, places: &[usize]) {
        let accesses = self.accesses.get_mut();
        let Some(TargetAccess { named, table }) = written.access else { return };

        // As for writes, each view on the way needs the privilege, too.
        for place in places {
            let shown = written.places_of(*place).into_iter().enumerate();
            let shown = shown.map(|(depth, place)| (named + depth, place));
            for (access, place) in shown.chain([(table, written.seen_place(*place))]) {
                if let (Some(access), Some(place)) = (accesses.list.get_mut(access), place) {
                    access.add_read(place);
                }
            }
        }
    }

    /// What a statement does with the table that it writes to.
    pub(super) fn access_of(&mut self, written: &Written) -> Option<&Access> {
        let at = written.access?.table;
        self.accesses.get_mut().list.get(at)
    }

    /// From here on relations are looked at as the table is that is written to; answers as whom they
    /// were before.
    fn enter_target(&mut self, written: &Written) -> Option<Oid> {
        let acts_for = self.access_of(written).and_then(|access| access.acts_for);
        std::mem::replace(&mut self.accesses.get_mut().acts_for, acts_for)
    }

    /// Binds something for the role as which the target is looked at.
    pub(super) fn as_target<T>(&mut self, to: &Written, bind: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.enter_target(to);
        let bound = bind(self);
        self.accesses.get_mut().acts_for = outer;
        bound
    }

    /// MERGE needs what its actions do, and no more.
    pub(super) fn note_merged(&mut self, written: &Written) {
        let Some(access) = written.access else { return };
        self.accesses.get_mut().list[access.table].privileges = 0;
    }

    /// An action of MERGE deletes rows.
    pub(super) fn note_deleted(&mut self, written: &Written) {
        let Some(access) = written.access else { return };
        self.accesses.get_mut().list[access.table].privileges |= right::DELETE;
    }
}
