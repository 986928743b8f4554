//! Indexes that a partitioned table has before its partitions do: CREATE INDEX … ON ONLY, and ALTER INDEX …
//! ATTACH PARTITION, by which each partition gets its own. Dumps make indexes in this way.

use crate::Ddl;
use crate::messages::{action_refused, unsupported_for};
use crate::related::children_of;
use base::BoxFuture;
use catalog::{Index, Oid, Relation, Table};
use grammar::ast::ObjectName;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlState, sqlstate};

impl Ddl<'_> {
    /// Marks the indexes that a partitioned table has got for itself alone.
    pub(crate) async fn leave_partitions_out(
        &mut self,
        before: &Table,
        table: Oid,
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        if !old.is_partitioned() || old.children.is_empty() {
            return Ok(());
        }
        let mut new = (*old).clone();
        let is_new = |index: &&mut Index| before.index_by_oid(index.oid).is_none();
        new.indexes.iter_mut().filter(is_new).for_each(|index| index.lacks_partitions = true);
        self.replace_table(&old, new).await.map(|_| ())
    }

    /// `ALTER INDEX parent ATTACH PARTITION name`.
    pub(crate) async fn attach_index(
        &mut self,
        parent: Relation,
        name: &ObjectName,
    ) -> SqlResult<()> {
        let no_index = |code: SqlState, name: &str| {
            Err(SqlError::new(code, format!("\"{name}\" is not an index")))
        };
        let Relation::Index(above, parent) = parent else {
            return no_index(sqlstate::WRONG_OBJECT_TYPE, parent.name());
        };
        let above = self.lock_table(above.oid).await?;
        let Some(parent) = above.index_by_oid(parent).cloned() else { return Ok(()) };

        // Only the index of a partitioned table has parts.
        if !above.is_partitioned() {
            let message = action_refused("ATTACH PARTITION", &parent.name);
            return Err(unsupported_for("indexes", message));
        }

        let (table, index) = match self.find(name)? {
            Relation::Index(table, index) => (table.oid, index),
            other => return no_index(sqlstate::INVALID_OBJECT_DEFINITION, other.name()),
        };

        let table = self.lock_table(table).await?;
        let Some(index) = table.index_by_oid(index).cloned() else { return Ok(()) };

        // PostgreSQL accepts an index that is attached already. The partitions without one may have left since.
        if index.parent == parent.oid {
            return match parent.lacks_partitions {
                true => self.complete_index(above.oid, parent.oid).await,
                false => Ok(()),
            };
        }
        self.check_attachable((&above, &parent), (&table, &index))?;

        let mut new = (*table).clone();
        let own = new.indexes.iter_mut().filter(|own| own.oid == index.oid);
        own.for_each(|own| own.parent = parent.oid);
        self.replace_table(&table, new).await?;

        // This may have been the last partition without the index.
        self.complete_index(above.oid, parent.oid).await
    }

    fn check_attachable(
        &mut self,
        (above, parent): (&Arc<Table>, &Index),
        (table, index): (&Arc<Table>, &Index),
    ) -> SqlResult<()> {
        let refused = |code: SqlState, detail: String| {
            let message = format!(
                "cannot attach index \"{}\" as a partition of index \"{}\"",
                index.name, parent.name
            );
            Err(SqlError::new(code, message).with_detail(detail))
        };
        let state = sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE;

        // Each index above has one counterpart in a partition.
        if table.indexes.iter().any(|other| other.parent == parent.oid) {
            let detail =
                format!("Another index is already attached for partition \"{}\".", table.name);
            return refused(state, detail);
        }
        if index.parent != 0 {
            let detail = format!("Index \"{}\" is already attached to another index.", index.name);
            return refused(state, detail);
        }
        if !above.children.contains(&table.oid) {
            let detail = format!(
                "Index \"{}\" is not an index on any partition of table \"{}\".",
                index.name, above.name
            );
            return refused(state, detail);
        }

        // The comparison may add columns for expressions, so it works on a copy.
        let mut copy = (**table).clone();
        let wanted = self.counterpart(&mut copy, above, parent)?;
        if !wanted.is_like(table, index) {
            let detail = "The index definitions do not match.".to_owned();
            return refused(sqlstate::INVALID_OBJECT_DEFINITION, detail);
        }

        // A constraint of the partitioned table is one in each partition.
        if parent.is_constraint && !index.is_constraint {
            let detail = format!(
                "The index \"{}\" belongs to a constraint in table \"{}\" but no constraint exists for index \"{}\".",
                parent.name, above.name, index.name
            );
            return refused(sqlstate::INVALID_OBJECT_DEFINITION, detail);
        }
        Ok(())
    }

    /// A part of this index lacks partitions, and so do the index and those above it.
    pub(super) async fn mark_incomplete(&mut self, mut index: Oid) -> SqlResult<()> {
        let view = self.view();
        while let Some((table, found)) = view.catalog.index(index) {
            let old = self.lock_table(table.oid).await?;
            let mut new = (*old).clone();
            let own = new.indexes.iter_mut().filter(|own| own.oid == index);
            own.for_each(|own| own.lacks_partitions = true);
            self.replace_table(&old, new).await?;
            index = found.parent;
        }
        Ok(())
    }

    /// An index of a partitioned table is whole once all partitions have theirs.
    fn complete_index<'a>(&'a mut self, table: Oid, index: Oid) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let view = self.view();
            let old = self.lock_table(table).await?;
            if !children_of(&view.catalog, &old).all(|partition| has_whole_part(partition, index)) {
                return Ok(());
            }

            let mut new = (*old).clone();
            let Some(own) = new.indexes.iter_mut().find(|own| own.oid == index) else {
                return Ok(());
            };
            own.lacks_partitions = false;
            let above = own.parent;
            self.replace_table(&old, new).await?;

            // The index above may have waited for this one only.
            match view.catalog.index(above).map(|(table, _)| table.oid) {
                Some(table) => self.complete_index(table, above).await,
                None => Ok(()),
            }
        })
    }

    /// DROP INDEX of one that belongs to an index of the table above.
    pub(crate) fn check_not_attached(&mut self, index: Oid) -> SqlResult<()> {
        let view = self.view();
        let Some((_, index)) = view.catalog.index(index) else { return Ok(()) };
        let Some((_, above)) = view.catalog.index(index.parent) else { return Ok(()) };
        Err(required_by_index(&index.name, &above.name))
    }
}

/// True when a partition has its part of an index of the table above, and so have all below it.
fn has_whole_part(partition: &Table, index: Oid) -> bool {
    partition.indexes.iter().any(|own| own.parent == index && !own.lacks_partitions)
}

fn required_by_index(index: &str, above: &str) -> SqlError {
    let message = format!("cannot drop index {index} because index {above} requires it");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_hint(format!("You can drop index {above} instead."))
}
