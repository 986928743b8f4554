//! Columns whose values are the OIDs of objects. They change when a database is copied or restored under other OIDs.

use crate::descriptor::{Column, ColumnId, Descriptor, Oid, Table};
use crate::layout::entry_columns;
use crate::snapshot::CatalogSnapshot;
use types::DefinitionKind;

/// The types that a type is made of.
pub(crate) enum Parts {
    None,
    Base(Oid),
    Elements(Oid),
    Bounds(Oid),
    Fields(Vec<Oid>),
}

impl CatalogSnapshot {
    pub fn columns_naming_objects(&self, table: &Table) -> Vec<ColumnId> {
        table
            .stored_columns()
            .filter(|column| self.has_part(column.ty.oid, &types::is_reg))
            .map(|column| column.id)
            .collect()
    }

    /// As [`types::has_part`], for types that the process need not know, such as those of a backup.
    pub(crate) fn has_part(&self, ty: Oid, test: &dyn Fn(Oid) -> bool) -> bool {
        test(ty)
            || match self.parts_of(ty) {
                Parts::None => false,
                Parts::Base(part) | Parts::Elements(part) | Parts::Bounds(part) => {
                    self.has_part(part, test)
                }
                Parts::Fields(fields) => fields.iter().any(|field| self.has_part(*field, test)),
            }
    }

    pub(crate) fn parts_of(&self, ty: Oid) -> Parts {
        if ty <= types::BUILT_IN_MAX {
            return types::element_of(ty).map_or(Parts::None, Parts::Elements);
        }
        let definition = self.object_with(ty).and_then(|object| match object {
            Descriptor::Type(own) => Some(self.definition(own)),
            relation => self.rows_of(relation),
        });
        let Some(definition) = definition else { return Parts::None };

        match definition.kind {
            _ if ty == definition.array_oid => Parts::Elements(definition.oid),
            DefinitionKind::Domain(domain) => Parts::Base(domain.base.oid),
            DefinitionKind::Composite(own) => {
                Parts::Fields(own.row_type.fields.iter().map(|field| field.ty.oid).collect())
            }
            DefinitionKind::Range { subtype: part, .. }
            | DefinitionKind::Multirange { range: part } => Parts::Bounds(part),
            DefinitionKind::Enum(_) | DefinitionKind::Coded(_) | DefinitionKind::Base(_) => {
                Parts::None
            }
        }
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
