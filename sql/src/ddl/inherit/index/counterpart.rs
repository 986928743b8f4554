//! What an index of a partitioned table is in a partition.

use crate::ddl::Ddl;
use catalog::{ColumnId, Index, IndexColumn, IndexMethod, Oid, Table};
use types::{SqlResult, SqlType};

/// An index of a partitioned table over the columns of a partition.
pub(in crate::ddl::inherit) struct Counterpart {
    pub(super) columns: Vec<IndexColumn>,
    pub(super) include: Vec<ColumnId>,
    pub(super) predicate: Option<String>,
    is_unique: bool,
    method: IndexMethod,
    classes: Vec<Oid>,
}

impl Counterpart {
    /// True for an index that holds the same. A unique key can be the counterpart of a primary key.
    pub(in crate::ddl::inherit) fn is_like(&self, own: &Index) -> bool {
        own.columns == self.columns
            && own.include == self.include
            && own.predicate == self.predicate
            && own.promises_unique() == self.is_unique
            && own.method == self.method
            && own.classes == self.classes
    }
}

impl Ddl<'_> {
    /// What an index of a partitioned table is in a partition.
    pub(in crate::ddl::inherit) fn counterpart(
        &mut self,
        table: &mut Table,
        parent: &Table,
        index: &Index,
    ) -> SqlResult<Counterpart> {
        // The same column may have another number in the partition.
        let (columns, include) = self.copy_key(table, parent, index)?;

        let mut predicate = match &index.predicate {
            Some(stored) => Some(self.restated(stored, parent, table, SqlType::BOOL)?),
            None => None,
        };

        // An index of the partition may say the same in other words.
        for own in table.indexes.iter().filter_map(|own| own.predicate.as_ref()) {
            if let Some(wanted) = &predicate
                && self.say_the_same((own, table), (wanted, table))?
            {
                predicate = Some(own.clone());
            }
        }
        let is_unique = index.promises_unique();
        let (method, classes) = (index.method, index.classes.clone());
        Ok(Counterpart { columns, include, predicate, is_unique, method, classes })
    }
}
