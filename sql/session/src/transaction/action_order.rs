//! Which foreign keys have to take the rows of a statement one by one.
//!
//! The queue of events works level by level: first the keys that refer to the written table, then those that refer to the
//! tables which their actions change. Batches only change the order within a level. That shows where two keys of one level
//! meet in a table, or both run triggers.

use crate::resolve::statement_context::StatementContext;
use catalog::descriptor::{ColumnId, ForeignKey, ForeignKeyAction};
use catalog::{Oid, Table};
use plan::CatalogView;
use plan::references::ChildKey;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Keys whose levels have not repeated by then go row by row.
const LEVELS_MAX: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    Check,
    Update,
    Delete,
}

/// What a foreign key does to its table.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Visit {
    table: Oid,
    effect: Effect,
    columns: Vec<ColumnId>,
}

/// Each visit with the keys of the written table that lead to it.
type Level = BTreeMap<Visit, BTreeSet<Oid>>;

impl Visit {
    fn new(table: &Table, key: &ForeignKey, is_update: bool) -> Visit {
        let action = if is_update { key.on_update } else { key.on_delete };
        let effect = match action {
            ForeignKeyAction::NoAction | ForeignKeyAction::Restrict => Effect::Check,
            ForeignKeyAction::Cascade if !is_update => Effect::Delete,
            _ => Effect::Update,
        };
        Visit { table: table.oid, effect, columns: key.columns.clone() }
    }

    /// True unless these are surely other columns. Partitions have numbers of their own.
    fn may_overlap(&self, table: Oid, columns: &[ColumnId]) -> bool {
        table != self.table || columns.iter().any(|id| self.columns.contains(id))
    }

    fn commutes(&self, other: &Visit, table: &Table) -> bool {
        match (self.effect, other.effect) {
            (Effect::Check, Effect::Check) | (Effect::Delete, Effect::Delete) => true,
            (Effect::Delete, _) | (_, Effect::Delete) => false,
            (Effect::Update, Effect::Update) if !table.checks.is_empty() => false,
            _ => !self.may_overlap(other.table, &other.columns),
        }
    }
}

/// See [`executor::Host::ordered_keys`].
pub(crate) fn ordered_keys(
    view: &StatementContext,
    children: &[&ChildKey],
    is_update: bool,
) -> BTreeSet<Oid> {
    let mut level = Level::new();
    for child in children {
        level
            .entry(Visit::new(&child.table, &child.key, is_update))
            .or_default()
            .insert(child.key.oid);
    }

    let (mut ordered, mut seen) = (BTreeSet::new(), Vec::<Level>::new());
    while !level.is_empty() && !seen.contains(&level) {
        if seen.len() == LEVELS_MAX {
            ordered.extend(level.into_values().flatten());
            break;
        }
        add_conflicts(view, &level, &mut ordered);
        let next = next_level(view, &level);
        seen.push(std::mem::replace(&mut level, next));
    }
    ordered
}

fn add_conflicts(view: &StatementContext, level: &Level, ordered: &mut BTreeSet<Oid>) {
    let mut by_table: BTreeMap<Oid, Vec<&Visit>> = BTreeMap::new();
    let mut watched: BTreeSet<Oid> = BTreeSet::new();
    for (visit, origins) in level {
        for table in with_partitions(view, visit.table) {
            let has_code = !table.triggers.is_empty() || !table.rules.is_empty();
            if has_code && visit.effect != Effect::Check {
                watched.extend(origins);
            }

            let earlier = by_table.entry(table.oid).or_default();
            for other in earlier.iter().filter(|other| !visit.commutes(other, &table)) {
                ordered.extend(origins.union(&level[*other]));
            }
            earlier.push(visit);
        }
    }
    if watched.len() > 1 {
        ordered.extend(watched);
    }
}

fn next_level(view: &StatementContext, level: &Level) -> Level {
    let mut next = Level::new();
    for (visit, origins) in level.iter().filter(|(visit, _)| visit.effect != Effect::Check) {
        let is_update = visit.effect == Effect::Update;
        for table in with_partitions(view, visit.table) {
            let is_reached = |key: &ForeignKey| {
                key.references == table.oid
                    && (!is_update || visit.may_overlap(table.oid, &key.referenced_columns))
            };

            for child in CatalogView::referencing(view, table.oid) {
                for key in
                    child.foreign_keys.iter().filter(|key| is_reached(key) && child.acts_by(key))
                {
                    next.entry(Visit::new(&child, key, is_update)).or_default().extend(origins);
                }
            }
        }
    }
    next
}

fn with_partitions(view: &StatementContext, table: Oid) -> Vec<Arc<Table>> {
    let (mut all, mut left) = (Vec::new(), vec![table]);
    while let Some(oid) = left.pop() {
        let Some(table) = view.catalog.table(oid) else { continue };
        if table.is_partitioned() {
            left.extend(view.catalog.children(table).map(|child| child.oid));
        }
        all.push(table.clone());
    }
    all
}
