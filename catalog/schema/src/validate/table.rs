//! The rules that a table keeps by itself.

use super::{Invariant, Validator};
use crate::descriptor::{Column, ColumnId, Index, IndexColumn, Table};

/// Why an index of each partition cannot keep a constraint for the whole table.
pub enum UncoveredPart<'a> {
    /// The partition key has an expression.
    Expression,
    /// The index lacks this column of the partition key, or takes values of several partitions for equal.
    Column(&'a Column),
    /// An exclusion constraint compares the column by this operator, not by `=`.
    Operator(&'a Column, &'a str),
}

impl Table {
    /// Rows are compared within their partition. So a key of the whole table has to hold what tells the partition.
    pub fn uncovered_part<'a>(&'a self, index: &'a Index) -> Option<UncoveredPart<'a>> {
        let key = self.partition_key.as_ref().filter(|_| index.is_key() || index.is_exclusion())?;
        key.parts.iter().find_map(|part| {
            let Some(column) = self.column(part.column) else {
                return Some(UncoveredPart::Expression);
            };

            // Values that the key takes for equal have to go to one partition.
            let is_part = |key: &IndexColumn| {
                key.column == column.id
                    && key
                        .rules()
                        .is_none_or(|own| own.is_deterministic() || key.order == part.order)
            };
            let Some(at) = index.columns.iter().position(is_part) else {
                return Some(UncoveredPart::Column(column));
            };
            let operator = index.exclusion.get(at).filter(|own| *own != "=")?;
            Some(UncoveredPart::Operator(column, operator))
        })
    }
}

impl Validator<'_> {
    pub(super) fn table(&mut self, table: &Table) {
        self.columns(table);
        for second in table.indexes.iter().filter(|index| index.is_primary).skip(1) {
            let detail = "the table has another primary key".to_owned();
            self.add(Invariant::OnePrimaryKey, second.oid, 0, detail);
        }

        for index in &table.indexes {
            let detail = match table.uncovered_part(index) {
                None => continue,
                Some(UncoveredPart::Expression) => "the partition key has an expression".to_owned(),
                Some(UncoveredPart::Column(column) | UncoveredPart::Operator(column, _)) => {
                    format!("column {} is not compared as in the partition key", column.name)
                }
            };
            self.add(Invariant::KeyCoversPartitionKey, index.oid, 0, detail);
        }
    }

    fn columns(&mut self, table: &Table) {
        let mut named: Vec<(_, ColumnId)> = Vec::new();
        for index in &table.indexes {
            let keys = index.columns.iter().map(|key| key.column);
            let ids = keys.chain(index.include.iter().copied()).chain([index.membership]);
            named.extend(ids.map(|id| (index.oid, id)));
        }
        for key in &table.foreign_keys {
            named.extend(key.columns.iter().map(|id| (key.oid, *id)));
        }
        let parts = table.partition_key.iter().flat_map(|key| &key.parts);
        named.extend(parts.map(|part| (0, part.column)));

        // 0 stands for no column. A dropped one may stay in the keys of rows.
        named.retain(|(_, id)| *id != 0 && table.column(*id).is_none_or(|own| own.is_dropped));
        let keys = table.key.iter().filter(|key| table.column(key.column).is_none());
        for (part, id) in named.into_iter().chain(keys.map(|key| (0, key.column))) {
            self.add(Invariant::ColumnExists, part, id, format!("column {id} does not exist"));
        }
    }
}
