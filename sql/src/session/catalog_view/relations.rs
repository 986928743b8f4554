//! Relations, those that refer to them, and whether their rules apply.

use crate::session::firing::fires;
use crate::session::view::SessionView;
use catalog::{Object, Oid, Table, TriggerFiring};
use plan::catalog_view::Relation;
use std::sync::Arc;

impl SessionView {
    pub(super) fn relation_in_sight(&self, schema: Option<&str>, name: &str) -> Option<Relation> {
        self.note_name(schema, name);
        let transition = self.transition.as_ref().filter(|_| schema.is_none());
        if let Some((table, relation)) = transition.and_then(|tables| tables.named(name)) {
            // It has the columns of that table.
            self.note_object(relation);
            return Some(Relation::Table(table.clone()));
        }
        readable(self.find(schema, name)?)
    }

    pub(super) fn tables_referring_to(&self, table: Oid) -> Vec<Arc<Table>> {
        if let Some(notes) = &self.notes {
            notes.referencing(&self.catalog, table);
        }
        let refers =
            |other: &&Arc<Table>| other.foreign_keys.iter().any(|key| key.references == table);
        self.catalog.referencing(table).filter_map(Table::of).filter(refers).cloned().collect()
    }

    pub(super) fn runs_rules(&self, firing: TriggerFiring) -> bool {
        let is_replica = self.is_replica();
        if let Some(notes) = &self.notes {
            notes.rules(is_replica);
        }
        !self.ignores_rules && fires(firing, is_replica)
    }
}

/// A relation that queries can read: all but indexes.
pub(super) fn readable(relation: &catalog::Relation) -> Option<Relation> {
    match relation {
        catalog::Relation::Table(table) => Some(Relation::Table(table.clone())),
        catalog::Relation::View(view) => Some(Relation::View(view.clone())),
        catalog::Relation::Sequence(sequence) => Some(Relation::Sequence(sequence.clone())),
        catalog::Relation::Index(..) => None,
    }
}
