//! Indexes and foreign keys of partitioned tables: each partition has its own, which belongs to that of the
//! table above.

use crate::Ddl;
use crate::constraints::{IndexPlan, column_names, second_key};
use crate::table_facts::has_primary_key;
use base::BoxFuture;
use catalog::validate::UncoveredPart;
use catalog::{ColumnId, Index, IndexColumn, IndexMethod, Oid, Table};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

impl Ddl<'_> {
    /// Gives a partition, and all below it, the indexes and foreign keys of the table above that it lacks. A new
    /// partition gets the indexes too that were made for the table above alone.
    pub(super) fn complete_partition<'a>(
        &'a mut self,
        parent: &'a Arc<Table>,
        child: Oid,
        new_partition: Option<Oid>,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let is_new = new_partition == Some(child);
            let indexes = parent.indexes_by_age();
            for index in indexes.into_iter().filter(|index| is_new || !index.lacks_partitions) {
                // Each step changes the descriptor, so it is read again.
                let old = self.lock_table(child).await?;
                if old.part_of(index.oid).is_none() {
                    self.add_partition_index(parent, index, child, new_partition).await?;
                }
            }
            self.refer_to_partition(parent, child).await?;

            // A copy only stands for another key of the table, and the partition gets that one.
            for key in parent.foreign_keys.iter().filter(|key| !parent.is_copy_for_partition(key)) {
                let old = self.lock_table(child).await?;
                if !old.foreign_keys.iter().any(|own| own.parent == key.oid) {
                    self.add_partition_key(parent, key, child).await?;
                }
            }

            // A partition can have partitions, which need the same.
            let (child, view) = (self.lock_table(child).await?, self.view());
            for below in view.catalog.children(&child).filter(|_| child.is_partitioned()) {
                self.complete_partition(&child, below.oid, new_partition).await?;
            }
            Ok(())
        })
    }

    /// The same for all partitions of a table. Tables that merely inherit share neither.
    pub(crate) async fn complete_partitions(&mut self, table: Oid) -> SqlResult<()> {
        let (parent, view) = (self.lock_table(table).await?, self.view());
        for child in view.catalog.children(&parent).filter(|child| child.is_partition()) {
            self.complete_partition(&parent, child.oid, None).await?;
        }
        Ok(())
    }
}

// Gives a partition one index of the table above.

impl Ddl<'_> {
    async fn add_partition_index(
        &mut self,
        parent: &Arc<Table>,
        index: &Index,
        child: Oid,
        new_partition: Option<Oid>,
    ) -> SqlResult<()> {
        // Rows that are written during the build would be missing in the index.
        self.fence(child).await?;
        let old = self.lock_table(child).await?;
        let mut table = (*old).clone();
        let wanted = self.counterpart(&mut table, parent, index)?;

        // An index that says the same becomes the counterpart. A new partition must not make the whole invalid.
        let is_same = |own: &Index| {
            own.parent == 0
                && wanted.is_like(&old, own)
                && (own.is_constraint || !index.is_constraint)
        };
        let is_unfinished = |own: &Index| new_partition.is_some() && own.lacks_partitions;
        if new_partition != Some(child)
            && let Some(own) = table.indexes.iter().find(|own| is_same(own) && is_unfinished(own))
        {
            return Err(unfinished_below(own));
        }
        let fitting = table.indexes.iter_mut().filter(|own| is_same(own) && !is_unfinished(own));
        if let Some(own) = fitting.min_by_key(|own| own.creation_order()) {
            // An earlier release may have made it without the partition key.
            check_covers_partition_key(&old, own)?;
            own.parent = index.oid;
            let is_incomplete = own.lacks_partitions;
            self.replace_table(&old, table).await?;
            return if is_incomplete { self.note_missing_parts(index.oid).await } else { Ok(()) };
        }

        if index.is_primary && has_primary_key(&table) {
            return Err(second_key(&table));
        }

        match index.can_store_rows() {
            true => self.copy_primary_key(&old, table, index, wanted).await,
            false => self.copy_partition_index(&old, table, index, wanted).await,
        }
    }
}

/// PostgreSQL adopts such an index below a new partition, and the index of the whole table then misses some partitions.
fn unfinished_below(index: &Index) -> SqlError {
    let message =
        format!("cannot attach a table that has the unfinished index \"{}\" below it", index.name);
    SqlError::not_supported(message)
        .with_hint("Attach an index of each partition to that index, or drop it.")
}

// Makes an index of a partition after that of the table above.

impl Ddl<'_> {
    /// Gives a partition the primary key of its parent.
    async fn copy_primary_key(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
        index: &Index,
        wanted: Counterpart,
    ) -> SqlResult<()> {
        let name = self.index_name(&table, None, &[], "pkey", &mut BTreeSet::new())?;
        self.add_primary_key(
            &mut table,
            name,
            wanted.columns,
            wanted.include,
            index.options.clone(),
        )
        .await?;
        table.indexes[0].parent = index.oid;

        // Rows are stored by their primary key, so they move.
        self.move_storage(&mut table).await?;
        let new = self.replace_table(old, table).await?;
        self.rewrite(old, &new, &mut crate::rewrite::NoChange).await
    }

    /// Gives a partition an index like that of its parent, and fills it.
    async fn copy_partition_index(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
        index: &Index,
        wanted: Counterpart,
    ) -> SqlResult<()> {
        let Counterpart { columns, include, predicate, .. } = wanted;
        let names = column_names(&table, &columns, &include);
        let name = self.name_of_copy(&table, index, &names, &mut BTreeSet::new())?;
        let plan = IndexPlan { name, columns, include, predicate, ..IndexPlan::like(index) };
        let id = self.add_index(&mut table, plan).await?;
        table.indexes.iter_mut().filter(|own| own.id == id).for_each(|own| own.parent = index.oid);
        if index.is_exclusion() {
            return self.exclude_rows(old, table).await;
        }

        // An expression has got a column.
        if table.columns.len() > old.columns.len() {
            let before = self.lend_to(old.owner);
            let computed = self.compute_columns(old, table).await;
            self.take_back(&before);
            return computed;
        }

        // The index of a deferrable key lets duplicates in, so a query looks for them.
        if let Some(own) = table.index(id).filter(|own| own.is_deferrable).cloned() {
            return self.add_deferrable(old, table, &own).await;
        }

        let table = self.replace_table(old, table).await?;
        match table.index(id).is_some_and(Index::is_stored) {
            true => self.build_index(&table, id).await,
            false => Ok(()),
        }
    }
}

// What an index of a partitioned table is in a partition.

/// An index of a partitioned table over the columns of a partition.
pub(super) struct Counterpart {
    columns: Vec<IndexColumn>,
    include: Vec<ColumnId>,
    predicate: Option<String>,
    is_unique: bool,
    nulls_not_distinct: bool,
    method: IndexMethod,
    classes: Vec<Oid>,
    exclusion: Vec<String>,
}

impl Counterpart {
    /// True for an index that holds the same. A unique key can be the counterpart of a primary key.
    pub(super) fn is_like(&self, table: &Table, own: &Index) -> bool {
        own.is_valid()
            && table.is_same_key(&own.columns, &self.columns)
            && own.include == self.include
            && own.predicate == self.predicate
            && own.is_key() == self.is_unique
            && own.nulls_not_distinct == self.nulls_not_distinct
            && own.exclusion == self.exclusion
            && own.method == self.method
            && own.classes == self.classes
    }
}

impl Ddl<'_> {
    /// What an index of a partitioned table is in a partition.
    pub(super) fn counterpart(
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
        let (is_unique, exclusion) = (index.is_key(), index.exclusion.clone());
        let (method, classes) = (index.method, index.classes.clone());
        Ok(Counterpart {
            columns,
            include,
            predicate,
            is_unique,
            nulls_not_distinct: index.nulls_not_distinct,
            method,
            classes,
            exclusion,
        })
    }
}

/// PostgreSQL's errors for a key or an exclusion constraint that partitions could not keep each by itself.
pub(crate) fn check_covers_partition_key(table: &Table, index: &Index) -> SqlResult<()> {
    let word = match index.is_key() {
        true if index.is_primary => "PRIMARY KEY",
        true => "UNIQUE",
        false => "EXCLUDE",
    };

    let error = match table.uncovered_part(index) {
        None => return Ok(()),
        Some(UncoveredPart::Expression) => {
            let message = format!("unsupported {word} constraint with partition key definition");
            SqlError::not_supported(message).with_detail(format!(
                "{word} constraints cannot be used when partition keys include expressions."
            ))
        }
        Some(UncoveredPart::Column(column)) => {
            let message =
                "unique constraint on partitioned table must include all partitioning columns";
            SqlError::not_supported(message).with_detail(format!(
                "{word} constraint on table \"{}\" lacks column \"{}\" which is part of the partition key.",
                table.name, column.name
            ))
        }
        Some(UncoveredPart::Operator(column, operator)) => SqlError::not_supported(format!(
            "cannot match partition key to index on column \"{}\" using non-equal operator \"{operator}\"",
            column.name
        )),
    };
    Err(error)
}
