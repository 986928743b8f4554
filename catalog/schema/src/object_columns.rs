//! Columns whose values are the OIDs of objects. They change when a database is copied or restored under other OIDs.

use crate::descriptor::{ColumnId, Descriptor, Oid, Table};
use crate::layout::entry_columns;
use crate::snapshot::CatalogSnapshot;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::DefinitionKind;

/// An expression with one of these words may compute with the OID of an object.
const OID_WORDS: [&str; 8] = [
    "regclass",
    "regcollation",
    "regnamespace",
    "regoper",
    "regproc",
    "regrole",
    "regtype",
    "tableoid",
];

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

    /// True if new OIDs may change the table's keys, its computed values or the partitions of its rows.
    pub fn needs_rebuild(&self, table: &Table) -> bool {
        let references = self.columns_naming_objects(table);
        let predicates = table.indexes.iter().filter_map(|index| index.predicate.as_deref());
        let mut indexed =
            table.computed_columns().filter_map(|own| own.generated.as_deref()).chain(predicates);
        let mut generated = table.visible_columns().filter_map(|own| own.generated.as_deref());

        // The expression of an index may read the whole row.
        table.has_rows()
            && (table.indexes_any(&references)
                || indexed.any(|text| !references.is_empty() || self.reads_oids(table, text))
                || generated.any(|text| self.reads_oids(table, text))
                || self.ancestor_partitioned_by_oids(table).is_some())
    }

    /// True if a stored expression has a column or a constant that may name an object.
    pub fn reads_oids(&self, table: &Table, stored: &str) -> bool {
        let (numbers, text) = (grammar::referenced_columns(stored), stored.to_ascii_lowercase());
        let mut read = table.visible_columns().filter(|column| numbers.contains(&column.attnum));
        read.any(|column| self.has_part(column.ty.oid, &types::is_reg))
            || OID_WORDS.iter().any(|word| text.contains(word))
    }

    /// The highest table above a partition whose partition key changes with the OIDs.
    pub fn ancestor_partitioned_by_oids(&self, table: &Table) -> Option<&Arc<Table>> {
        let is_such = |above: &&Arc<Table>| {
            above.partition_key.iter().flat_map(|key| &key.parts).any(|part| {
                self.has_part(part.ty.oid, &types::is_reg)
                    || part.expression.as_ref().is_some_and(|text| self.reads_oids(above, text))
            })
        };
        std::iter::successors(self.first_parent(table), |table| self.first_parent(table))
            .filter(is_such)
            .last()
    }

    /// As [`types::has_part`], for types that the process need not know, such as those of a backup.
    pub(crate) fn has_part(&self, ty: Oid, test: &dyn Fn(Oid) -> bool) -> bool {
        let (mut next, mut open, mut seen) = (Some(ty), Vec::new(), BTreeSet::new());
        while let Some(ty) = next.take().or_else(|| open.pop()) {
            if test(ty) {
                return true;
            }
            match self.parts_of(ty) {
                Parts::Base(part) | Parts::Elements(part) | Parts::Bounds(part) => {
                    next = Some(part)
                }
                Parts::Fields(fields) if seen.insert(ty) => open.extend(fields),
                Parts::Fields(_) | Parts::None => {}
            }
        }
        false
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
    /// True if a key or an entry holds one of these columns.
    fn indexes_any(&self, columns: &[ColumnId]) -> bool {
        columns.iter().any(|id| {
            self.is_key_column(*id)
                || self
                    .indexes
                    .iter()
                    .any(|index| index.has_column(*id) || entry_columns(self, index).contains(id))
        })
    }
}
