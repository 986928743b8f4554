//! Indexes that a partitioned table has before its partitions do: CREATE INDEX … ON ONLY, and ALTER INDEX …
//! ATTACH PARTITION, by which each partition gets its own. Dumps make indexes in this way.

use crate::Ddl;
use crate::messages::{action_refused, unsupported_for};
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
        let now = self.lock_table(table).await?;
        let new = now.indexes.iter().filter(|index| before.index_by_oid(index.oid).is_none());
        for index in new.filter(|_| now.is_partitioned()) {
            self.note_missing_parts(index.oid).await?;
        }
        Ok(())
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
                true => self.note_missing_parts(parent.oid).await,
                false => Ok(()),
            };
        }
        self.check_attachable((&above, &parent), (&table, &index))?;

        let mut new = (*table).clone();
        let own = new.indexes.iter_mut().filter(|own| own.oid == index.oid);
        own.for_each(|own| own.parent = parent.oid);
        self.replace_table(&table, new).await?;

        // This may have been the last partition without the index.
        self.note_missing_parts(parent.oid).await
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
        if table.part_of(parent.oid).is_some() {
            let detail =
                format!("Another index is already attached for partition \"{}\".", table.name);
            return refused(state, detail);
        }
        if index.parent != 0 {
            let detail = format!("Index \"{}\" is already attached to another index.", index.name);
            return refused(state, detail);
        }
        if !table.parents.contains(&above.oid) {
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

    /// Works out whether an index of a partitioned table lacks partitions, and then the same of those above it.
    pub(super) async fn note_missing_parts(&mut self, mut index: Oid) -> SqlResult<()> {
        while let Some(table) = self.view().catalog.index(index).map(|(table, _)| table.oid) {
            let (old, view) = (self.lock_table(table).await?, self.view());
            let has_part = |own: &Arc<Table>| own.part_of(index).is_some_and(Index::is_finished);
            let lacks_partitions = !view.catalog.children(&old).all(has_part);

            let mut new = (*old).clone();
            let own = new.indexes.iter_mut().find(|own| own.oid == index);
            let Some(own) = own.filter(|own| own.lacks_partitions != lacks_partitions) else {
                break;
            };
            (own.lacks_partitions, index) = (lacks_partitions, own.parent);
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }

    /// DROP INDEX of one that belongs to an index of the table above.
    pub(crate) fn check_not_attached(&mut self, index: Oid) -> SqlResult<()> {
        let view = self.view();
        let Some((_, index)) = view.catalog.index(index) else { return Ok(()) };
        let Some((_, above)) = view.catalog.index(index.parent) else { return Ok(()) };
        Err(required_by_index(&index.name, &above.name))
    }
}

fn required_by_index(index: &str, above: &str) -> SqlError {
    let message = format!("cannot drop index {index} because index {above} requires it");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_hint(format!("You can drop index {above} instead."))
}
