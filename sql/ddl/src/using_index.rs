//! ALTER TABLE … ADD CONSTRAINT … USING INDEX: an index becomes a constraint.

use super::Ddl;
use super::constraints::not_null::check_fits_key;
use super::constraints::{IndexPlan, keys_to, second_key};
use super::rewrite::NoChange;
use super::table_facts::has_primary_key;
use base::codec::Direction;
use catalog::{Index, IndexColumn, Oid, Relation, Table};
use grammar::ast::{ConstraintUsingIndex, Deferral};
use sql::common::missing::no_object;
use sql::common::names::fold;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn adopt_index(
        &mut self,
        oid: Oid,
        using: &ConstraintUsingIndex,
    ) -> SqlResult<()> {
        let is_primary = using.is_primary;
        let old = self.lock_table(oid).await?;
        let named = fold(&using.index_name);
        let index = self.usable_index(&old, &named)?;
        if old.is_partitioned() {
            let message =
                "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables";
            return Err(SqlError::not_supported(message));
        }
        if is_primary && has_primary_key(&old) {
            return Err(second_key(&old));
        }

        if is_primary && index.nulls_not_distinct && self.view.version.is_18() {
            return Err(SqlError::new(
                sqlstate::INVALID_TABLE_DEFINITION,
                "primary keys cannot use NULLS NOT DISTINCT indexes",
            ));
        }

        // Without a name of its own the constraint is called like the index.
        let name = using.name.as_ref().map_or_else(|| named.clone(), fold);
        if name != named {
            let message = format!(
                "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"{named}\" to \
                 \"{name}\""
            );
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
        }

        // A transaction that has written all rows already can afford to put them in the order of their key.
        let Deferral { is_deferrable, initially_deferred } = using.deferral;
        if is_primary && !is_deferrable && self.tx.new_storages.contains(&old.storage_id) {
            return self.store_by(&old, (*old).clone(), name, index).await;
        }

        for key in index.columns.iter().filter(|_| is_primary) {
            let position = old.position(key.column).unwrap_or_default();
            check_fits_key(&old, &old.columns[position])?;
            if !old.columns[position].is_not_null {
                self.set_not_null(&old, position, false).await?;
            }
        }

        // The index keeps its entries and the rows their place.
        let (constraint_oid, is_constraint) = (self.new_oid().await?, true);
        let adopted = Index { name, is_primary, is_constraint, constraint_oid, ..index };
        let old = self.lock_table(oid).await?;
        if is_deferrable {
            return self.make_deferrable(&old, adopted, initially_deferred).await;
        }
        self.replace_table(&old, with_index((*old).clone(), adopted)).await.map(|_| ())
    }

    /// The entries of a unique index leave no room for duplicates, so a deferrable key needs others.
    async fn make_deferrable(
        &mut self,
        old: &Arc<Table>,
        index: Index,
        initially_deferred: bool,
    ) -> SqlResult<()> {
        let view = self.view();
        let mut needed = keys_to(&view.catalog, old.oid).filter_map(|(_, key)| old.index_for(key));
        if needed.any(|own| own.oid == index.oid) {
            let message = "an index that a foreign key refers to cannot become deferrable";
            return Err(SqlError::not_supported(message));
        }

        // Of a new index only its number is needed.
        let mut table = (**old).clone();
        let id = self.add_index(&mut table, IndexPlan::default()).await?;
        table.indexes.pop();

        self.abandon(old, Some(index.id));
        let index =
            Index { id, is_unique: false, is_deferrable: true, initially_deferred, ..index };
        let new = self.replace_table(old, with_index(table, index)).await?;
        self.build_index(&new, id).await
    }

    /// Moves the rows into the order of a new primary key.
    async fn store_by(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
        name: String,
        index: Index,
    ) -> SqlResult<()> {
        table.indexes.retain(|other| other.oid != index.oid);
        self.add_primary_key(&mut table, name, index.columns, index.include, index.options).await?;

        // It is still the same index, with its OID and marks.
        if let Some(key) = table.indexes.first_mut() {
            (key.oid, key.comment, key.parent) = (index.oid, index.comment, index.parent);
            key.renewed_oid = index.renewed_oid;
            (key.is_replica_identity, key.is_clustered) =
                (index.is_replica_identity, index.is_clustered);
        }
        self.move_storage(&mut table).await?;
        let new = self.replace_table(old, table).await?;
        self.rewrite(old, &new, &mut NoChange).await
    }

    /// An index that can be a constraint of the table.
    fn usable_index(&mut self, table: &Table, name: &str) -> SqlResult<Index> {
        let view = self.view();

        // PostgreSQL asks first whether there is such an index at all, then whose it is.
        let Some(Relation::Index(owner, _)) = view.catalog.relation(table.schema, name) else {
            return Err(no_object("index", name));
        };

        let found = table.all_indexes().find(|index| index.name == name);
        let Some(index) = found.filter(|_| owner.oid == table.oid) else {
            let message = format!("index \"{name}\" does not belong to table \"{}\"", table.name);
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        };
        if index.is_constraint {
            let message = format!("index \"{name}\" is already associated with a constraint");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        if !index.is_readable() {
            let message = format!("index \"{name}\" is not valid");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }

        let Some(message) = why_unusable(table, index) else { return Ok(index.clone()) };
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
            .with_detail("Cannot create a primary key or unique constraint using such an index."))
    }
}

/// A table with another version of one of its indexes.
fn with_index(mut table: Table, index: Index) -> Table {
    if let Some(known) = table.indexes.iter_mut().find(|known| known.oid == index.oid) {
        *known = index;
    }
    table
}

/// What keeps an index from being a constraint.
fn why_unusable(table: &Table, index: &Index) -> Option<String> {
    let name = &index.name;

    // The values of an expression are in a hidden column.
    let is_computed = |key: &catalog::IndexColumn| {
        table.column(key.column).is_some_and(|column| column.is_hidden)
    };
    Some(if !index.is_unique {
        format!("\"{name}\" is not a unique index")
    } else if index.columns.iter().any(is_computed) {
        format!("index \"{name}\" contains expressions")
    } else if index.predicate.is_some() {
        format!("\"{name}\" is a partial index")
    } else {
        let at = unusual_column(table, index)?;
        format!("index \"{name}\" column number {at} does not have default sorting behavior")
    })
}

/// The number of the first key column that a constraint would not order so by itself.
fn unusual_column(table: &Table, index: &Index) -> Option<usize> {
    let is_usual = |(at, key): (usize, &IndexColumn)| {
        let collation = table.column(key.column).map_or(0, |column| column.collation);
        key.direction == Direction::Asc
            && !key.has_nulls_apart
            && key.collation == collation
            && index.class(at) == 0
    };
    index.columns.iter().enumerate().position(|key| !is_usual(key)).map(|at| at + 1)
}
