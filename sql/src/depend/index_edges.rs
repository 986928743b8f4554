//! What indexes and foreign keys need.

use super::Kind::{Auto, Internal, Normal};
use super::edges::Edges;
use super::{Address, CONSTRAINT, Kind};
use catalog::{ColumnId, ForeignKey, Index, Oid, Table};

impl Edges<'_> {
    pub(super) fn index(&mut self, table: &Table, index: &Index) {
        let own = Address::relation(index.oid);

        // The index of a constraint is a part of it: the constraint is what goes with the columns.
        let dependent = match index.is_constraint {
            true => {
                let constraint = Address::new(CONSTRAINT, index.constraint_oid);
                self.add(own, Internal, constraint);
                constraint
            }
            false => own,
        };

        // That of a partition goes with that of the table above.
        if let Some((_, above)) = self.catalog.index(index.parent) {
            self.of_partition(own, Address::relation(above.oid), table.oid);
            if index.is_constraint && above.is_constraint {
                let above = Address::new(CONSTRAINT, above.constraint_oid);
                self.of_partition(dependent, above, table.oid);
            }
        }

        let key = index.columns.iter().map(|column| column.column);
        let columns: Vec<ColumnId> = key.chain(index.include.iter().copied()).collect();
        self.own_columns(dependent, table, &columns);

        // One that holds expressions alone goes with the table, as in PostgreSQL.
        let is_plain = |id: &ColumnId| table.column(*id).is_some_and(|column| !column.is_hidden);
        if !columns.iter().any(is_plain) {
            self.add(own, Auto, Address::relation(table.oid));
        }

        if let Some(predicate) = &index.predicate {
            self.expression(own, Auto, table, predicate);
        }
    }

    fn of_partition(&mut self, dependent: Address, above: Address, partition: Oid) {
        self.add(dependent, Kind::Partition, above);
        self.add(dependent, Kind::OfPartition, Address::relation(partition));
    }

    /// A foreign key needs the columns that it points to, and the index that makes them unique.
    pub(super) fn foreign_key(&mut self, table: &Table, key: &ForeignKey) {
        let dependent = Address::new(CONSTRAINT, key.oid);
        self.own_columns(dependent, table, &key.columns);

        // The copy for a partition goes with the key that it was made from.
        let above = Address::new(CONSTRAINT, key.parent);
        if table.is_copy_for_partition(key) {
            self.add(dependent, Internal, above);
        } else if key.parent != 0 {
            self.of_partition(dependent, above, table.oid);
        }

        // The catalog may not have the table itself yet.
        let parent = match key.references == table.oid {
            true => Some(table),
            false => self.catalog.table(key.references).map(|parent| &**parent),
        };
        let Some(parent) = parent else { return };

        // Without CASCADE, the columns that a key points to cannot be dropped.
        for id in &key.referenced_columns {
            if let Some(column) = parent.column(*id) {
                self.add(dependent, Normal, Address::column(parent.oid, column.attnum));
            }
        }

        // The key points to rows by this index, which cannot be dropped without it.
        if let Some(index) = parent.indexes.iter().find(|index| serves(index, key)) {
            self.add(dependent, Normal, Address::relation(index.oid));
        }
    }

    /// A part of a table goes with the columns that it is about.
    fn own_columns(&mut self, dependent: Address, table: &Table, columns: &[ColumnId]) {
        for column in columns.iter().filter_map(|id| table.column(*id)) {
            // An index on an expression is about the columns in it.
            match column.generated.as_ref().filter(|_| column.is_hidden) {
                Some(expression) => self.expression(dependent, Auto, table, expression),
                None => self.add(dependent, Auto, Address::column(table.oid, column.attnum)),
            }
        }
    }
}

/// True when an index makes exactly the columns unique that a foreign key points to, in all rows.
fn serves(index: &Index, key: &ForeignKey) -> bool {
    index.is_unique
        && index.predicate.is_none()
        && index.columns.len() == key.referenced_columns.len()
        && key.referenced_columns.iter().all(|column| index.has_column(*column))
}
