//! Columns whose values are the OIDs of objects. They change when a database is copied or restored under other OIDs.

use crate::descriptor::{Column, ColumnId, Descriptor, Oid, Table, TypeBody};
use crate::layout::entry_columns;
use crate::snapshot::CatalogSnapshot;
use types::oid;

/// The types whose values name objects, and thus follow them to other OIDs.
const REFERENCE_TYPES: [Oid; 11] = [
    oid::REGCOLLATION,
    oid::REGCONFIG,
    oid::REGDICTIONARY,
    oid::REGPROC,
    oid::REGPROCEDURE,
    oid::REGOPER,
    oid::REGOPERATOR,
    oid::REGCLASS,
    oid::REGTYPE,
    oid::REGNAMESPACE,
    oid::REGROLE,
];

impl CatalogSnapshot {
    pub fn columns_naming_objects(&self, table: &Table) -> Vec<ColumnId> {
        table
            .stored_columns()
            .filter(|column| names_objects(self, column.ty.oid))
            .map(|column| column.id)
            .collect()
    }
}

impl Table {
    /// The first of these columns that a key or an entry holds.
    pub fn first_indexed(&self, columns: &[ColumnId]) -> Option<&Column> {
        let is_indexed = |id: &&ColumnId| {
            self.is_key_column(**id)
                || self.indexes.iter().any(|index| entry_columns(self, index).contains(id))
        };
        self.column(*columns.iter().find(is_indexed)?)
    }
}

/// True if values of a type may name objects.
fn names_objects(source: &CatalogSnapshot, ty: Oid) -> bool {
    match source.object_with(ty).filter(|_| ty > types::BUILT_IN_MAX) {
        Some(Descriptor::Table(table)) => {
            table.visible_columns().any(|column| names_objects(source, column.ty.oid))
        }
        Some(Descriptor::Type(own)) => match &own.body {
            TypeBody::Domain(body) => names_objects(source, body.base.oid),
            TypeBody::Composite(body) => {
                body.attributes.iter().any(|field| names_objects(source, field.ty.oid))
            }
            _ => false,
        },
        _ => REFERENCE_TYPES.iter().any(|own| *own == ty || types::array_of(*own) == Some(ty)),
    }
}
