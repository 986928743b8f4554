//! A new index in the descriptor of its table.

use crate::Ddl;
use crate::columns::{constraint_exists, has_constraint};
use crate::inherit::check_covers_partition_key;
use crate::names::free_relation_name;
use base::layout::PRIMARY_INDEX;
use catalog::{ColumnId, Index, IndexColumn, IndexMethod, NameKind, Table};
use grammar::ast::Ident;
use sql::common::names::fold;
use sql::deparse::index_text::index_column_names;
use sql::state::errors::name_taken;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, sqlstate};

/// What the parser says of an index or a unique constraint.
#[derive(Default)]
pub(crate) struct IndexPlan {
    pub(crate) name: String,
    pub(crate) columns: Vec<IndexColumn>,
    pub(crate) include: Vec<catalog::ColumnId>,
    pub(crate) is_unique: bool,
    pub(crate) is_constraint: bool,
    pub(crate) nulls_not_distinct: bool,
    pub(crate) predicate: Option<String>,
    pub(crate) method: IndexMethod,
    pub(crate) classes: Vec<catalog::Oid>,
    pub(crate) class_options: Vec<catalog::ClassOptions>,
    pub(crate) options: Vec<String>,
    /// A primary key by which rows are not stored.
    pub(crate) is_primary: bool,
    pub(crate) is_deferrable: bool,
    pub(crate) initially_deferred: bool,
    /// EXCLUDE: an operator for each column.
    pub(crate) exclusion: Vec<String>,
    pub(crate) exclusion_operators: Vec<catalog::Oid>,
    pub(crate) has_period: bool,
}

impl IndexPlan {
    /// What the copy of an index for another table has from it as it is.
    pub(crate) fn like(index: &Index) -> IndexPlan {
        IndexPlan {
            is_unique: index.is_unique,
            is_constraint: index.is_constraint,
            nulls_not_distinct: index.nulls_not_distinct,
            method: index.method,
            classes: index.classes.clone(),
            class_options: index.class_options.clone(),
            options: index.options.clone(),
            is_primary: index.is_primary,
            is_deferrable: index.is_deferrable,
            initially_deferred: index.initially_deferred,
            exclusion: index.exclusion.clone(),
            exclusion_operators: index.exclusion_operators.clone(),
            has_period: index.has_period,
            ..IndexPlan::default()
        }
    }
}

impl Ddl<'_> {
    pub(crate) async fn add_primary_key(
        &mut self,
        table: &mut Table,
        name: String,
        columns: Vec<IndexColumn>,
        include: Vec<catalog::ColumnId>,
        options: Vec<String>,
    ) -> SqlResult<()> {
        // PRIMARY KEY implies NOT NULL.
        self.require_values(table, &columns)?;

        // PostgreSQL lists a constraint and its index as two objects.
        let oid = self.new_index_oid(table).await?;
        let constraint_oid = self.new_oid_in(table.schema).await?;

        // A table without a primary key is stored by a hidden row number, which the key replaces.
        table.forget_former_key();
        if let Some(position) = table.row_id().and_then(|hidden| table.position(hidden.id)) {
            table.columns[position].is_dropped = true;
        }

        // The rows themselves are stored in the order of this key.
        let columns = self.order_keys(table, &Index { columns, ..Index::default() })?;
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
                buckets: crate::storage_options::buckets(&options),
                options,
                ..Index::default()
            },
        );
        check_covers_partition_key(table, &table.indexes[0])
    }

    /// Adds a secondary index to the descriptor; its number in keys.
    pub(crate) async fn add_index(&mut self, table: &mut Table, plan: IndexPlan) -> SqlResult<u16> {
        if let Some(predicate) = &plan.predicate {
            Box::pin(self.lock_predicate(predicate)).await?;
        }
        let oid = self.new_index_oid(table).await?;

        // PostgreSQL lists a constraint and its index as two objects.
        let constraint_oid =
            if plan.is_constraint { self.new_oid_in(table.schema).await? } else { 0 };

        // A number is used once: entries of a dropped index with this number may still be there.
        let id = self.index_number(table).await?;
        table.next_index = id.checked_add(1).ok_or_else(no_index_number)?;

        let mut index = Index {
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
            class_options: plan.class_options,
            buckets: crate::storage_options::buckets(&plan.options),
            options: plan.options,
            is_primary: plan.is_primary,
            is_deferrable: plan.is_deferrable,
            initially_deferred: plan.initially_deferred,
            exclusion: plan.exclusion,
            exclusion_operators: plan.exclusion_operators,
            has_period: plan.has_period,
            ..Index::default()
        };

        index.has_unicode_trigrams = index.has_trigrams();
        Box::pin(self.choose_columns(table, &mut index)).await?;
        self.choose_entries(table, &mut index);
        let columns = self.order_keys(table, &index)?;
        let quantizer = Box::pin(self.train(table, &index)).await?;
        let index = Index { columns, quantizer, ..index };
        check_covers_partition_key(table, &index)?;
        table.indexes.push(index);
        Ok(id)
    }

    /// Decides what kind of entries a new or rebuilt index gets (`docs/design/queries.md#brin-indexes`).
    pub(crate) fn choose_entries(&self, table: &Table, index: &mut Index) {
        let is_brin = index.method == IndexMethod::Brin;

        // A btree would refuse long texts, and serve only the first of several columns.
        let is_short = |key: &IndexColumn| {
            let ty = table.column(key.column).map_or(0, |column| types::base_oid(column.ty.oid));
            ty == types::oid::UUID
                || types::type_by_oid(ty).is_some_and(|info| "NDT".contains(info.category))
        };
        index.is_ordered_brin = is_brin && matches!(&index.columns[..], [key] if is_short(key));
        index.has_search_keys = !index.method.is_stored() && !index.is_ordered_brin;

        let has_shapes = |place: usize| {
            let class = catalog::search_keys::class(table, index, place);
            class.is_ok_and(|(class, _)| class.with_sized_keys().is_some())
        };
        index.has_sized_keys = index.has_search_keys
            && (0..index.columns.len()).any(has_shapes)
            && self.shared.engine.client().active_version() >= base::Version::SIZED_SHAPE_KEYS;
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

// The name of an index, and those of its columns.

impl Ddl<'_> {
    /// The name of an index, given or chosen.
    pub(crate) fn index_name(
        &mut self,
        table: &Table,
        given: Option<&Ident>,
        columns: &[String],
        label: &str,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<String> {
        let view = self.view();
        let name = match given {
            Some(ident) => self.given_index_name(table, fold(ident), label, taken)?,
            // For example `t_a_b_key`.
            None => {
                let joined = columns.join("_");
                let parts = (table.name.as_str(), joined.as_str(), label);
                free_relation_name(&view.catalog, table.schema, taken, parts)
            }
        };

        taken.insert(name.clone());
        Ok(name)
    }

    /// The name that PostgreSQL chooses for the copy of an index: `t_pkey`, `t_a_key` or `t_a_idx`.
    pub(crate) fn name_of_copy(
        &mut self,
        table: &Table,
        index: &Index,
        columns: &[String],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<String> {
        let label = match index.is_constraint {
            true if index.is_primary => "pkey",
            true if index.is_exclusion() => "excl",
            true => "key",
            false => "idx",
        };
        self.index_name(table, None, if index.is_primary { &[] } else { columns }, label, taken)
    }

    /// A name that the statement gives to an index, unless another object has it.
    fn given_index_name(
        &mut self,
        table: &Table,
        name: String,
        label: &str,
        taken: &BTreeSet<String>,
    ) -> SqlResult<String> {
        // Constraints of the same statement are not in the catalog yet; their names are in
        // `taken`.
        if self.view().catalog.relation(table.schema, &name).is_some() || taken.contains(&name) {
            return Err(name_taken(NameKind::Relation, &name));
        }

        // A plain index may have the name of a check or a foreign key.
        if label != "idx" && has_constraint(table, &name) {
            return Err(constraint_exists(&name, table));
        }
        Ok(name)
    }
}

/// Names of key columns and of those of INCLUDE.
pub(crate) fn column_names(
    table: &Table,
    columns: &[IndexColumn],
    include: &[ColumnId],
) -> Vec<String> {
    let key = columns.iter().map(|column| column.column);
    index_column_names(table, key.chain(include.iter().copied()))
}
