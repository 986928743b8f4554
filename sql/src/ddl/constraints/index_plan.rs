//! A new index in the descriptor of its table.

use super::key_columns::require_values;
use crate::ddl::Ddl;
use base::layout::PRIMARY_INDEX;
use catalog::{Index, IndexColumn, IndexMethod, Table};
use types::{SqlError, SqlResult, sqlstate};

/// What the parser says of an index or a unique constraint.
#[derive(Default)]
pub(in crate::ddl) struct IndexPlan {
    pub(in crate::ddl) name: String,
    pub(in crate::ddl) columns: Vec<IndexColumn>,
    pub(in crate::ddl) include: Vec<catalog::ColumnId>,
    pub(in crate::ddl) is_unique: bool,
    pub(in crate::ddl) is_constraint: bool,
    pub(in crate::ddl) nulls_not_distinct: bool,
    pub(in crate::ddl) predicate: Option<String>,
    pub(in crate::ddl) method: IndexMethod,
    pub(in crate::ddl) classes: Vec<catalog::Oid>,
    pub(in crate::ddl) options: Vec<String>,
    /// A primary key by which rows are not stored.
    pub(in crate::ddl) is_primary: bool,
    pub(in crate::ddl) is_deferrable: bool,
    pub(in crate::ddl) initially_deferred: bool,
    /// EXCLUDE: an operator for each column.
    pub(in crate::ddl) exclusion: Vec<String>,
}

impl Ddl<'_> {
    pub(in crate::ddl) async fn add_primary_key(
        &mut self,
        table: &mut Table,
        name: String,
        columns: Vec<IndexColumn>,
        include: Vec<catalog::ColumnId>,
    ) -> SqlResult<()> {
        // PRIMARY KEY implies NOT NULL.
        require_values(table, &columns);

        // PostgreSQL lists a constraint and its index as two objects.
        let oid = self.new_oid().await?;
        let constraint_oid = self.new_oid().await?;

        // A table without a primary key is stored by a hidden row number, which the key replaces.
        if let Some(hidden) =
            table.columns.iter_mut().find(|c| c.is_hidden && c.generated.is_none())
        {
            hidden.is_dropped = true;
        }

        // The rows themselves are stored in the order of this key.
        table.key.clone_from(&columns);
        table.indexes.insert(
            0,
            Index {
                id: PRIMARY_INDEX,
                oid,
                name,
                columns,
                include,
                is_unique: true,
                is_primary: true,
                is_constraint: true,
                constraint_oid,
                ..Index::default()
            },
        );
        Ok(())
    }

    /// Adds a secondary index to the descriptor; its number in keys.
    pub(in crate::ddl) async fn add_index(
        &mut self,
        table: &mut Table,
        plan: IndexPlan,
    ) -> SqlResult<u16> {
        let oid = self.new_oid().await?;

        // PostgreSQL lists a constraint and its index as two objects.
        let constraint_oid = if plan.is_constraint { self.new_oid().await? } else { 0 };

        // A number is used once: entries of a dropped index with this number may still be there.
        let id = self.index_number(table).await?;
        table.next_index = id.checked_add(1).ok_or_else(no_index_number)?;

        table.indexes.push(Index {
            id,
            oid,
            name: plan.name,
            columns: plan.columns,
            include: plan.include,
            is_unique: plan.is_unique,
            is_constraint: plan.is_constraint,
            constraint_oid,
            nulls_not_distinct: plan.nulls_not_distinct,
            predicate: plan.predicate,
            method: plan.method,
            classes: plan.classes,
            options: plan.options,
            is_primary: plan.is_primary,
            is_deferrable: plan.is_deferrable,
            initially_deferred: plan.initially_deferred,
            exclusion: plan.exclusion,
            has_search_keys: plan.method == IndexMethod::Gin,
            ..Index::default()
        });

        Ok(id)
    }

    /// A number that no other index of the table ever had, those of rolled back DDL included.
    async fn index_number(&self, table: &Table) -> SqlResult<u16> {
        let is_new = self.view.catalog.table(table.oid).is_none();
        // Its first indexes are made with it. Later ones get new numbers even if the table is of this transaction:
        // ROLLBACK TO may undo an index whose entries are written already.
        if is_new {
            return Ok(table.next_index);
        }
        let number = catalog::next_index_number(self.shared.engine.client(), table).await;
        number.map_err(|error| self.kv(error))?.ok_or_else(no_index_number)
    }
}

fn no_index_number() -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "all index numbers are used up")
}
