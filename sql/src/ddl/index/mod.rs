//! CREATE INDEX, ALTER INDEX.
//!
//! * `key`: the columns of an index and their operator classes.
//! * `computed`: hidden columns that hold the values of expressions.
//! * `method`: access methods and what they can do.
//! * `alter`: ALTER INDEX.

mod alter;
mod computed;
mod key;
mod method;

pub(super) use key::direction_of;
pub(crate) use method::check_method;
pub(super) use method::{method_lacks, named_method};

use super::constraints::{IndexPlan, column_names, include_columns};
use super::inherit::check_covers_partition_key;
use super::{Ddl, storage_options};
use crate::session::names::simple;
use binder::Stored;
use catalog::acl::right;
use catalog::{Index, IndexMethod, Table};
use grammar::node;
use method::{check_abilities, method};
use sqlparser::ast::{CreateIndex, Expr, Ident};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

impl Ddl<'_> {
    pub(super) async fn create_index(&mut self, create: &CreateIndex) -> SqlResult<()> {
        let method = method(create.using.as_ref())?;
        check_abilities(method, create)?;
        let found = self.find_owned_stored(&create.table_name)?;
        self.view().need_of(found.schema, right::CREATE)?;
        if create.concurrently && found.is_partitioned() {
            let message =
                format!("cannot create index on partitioned table \"{}\" concurrently", found.name);
            return Err(SqlError::not_supported(message));
        }

        let given = create.name.as_ref().map(|name| Ident::with_quote('"', simple(name)));

        // Without a name there is nothing to find: a chosen name is always a free one.
        if let Some(name) = &given
            && create.if_not_exists
            && self.exists_already(found.schema, &name.value, true)?
        {
            return Ok(());
        }

        self.check_settled("CREATE INDEX", &found)?;

        // Rows that are written during the build would be missing in the index.
        self.fence(found.oid).await?;
        let old = self.lock_table(found.oid).await?;
        let mut table = (*old).clone();

        let plan = self.index_plan(&mut table, create, method, given.as_ref())?;
        let id = self.add_index(&mut table, plan).await?;

        // Functions in the index's expressions act for the owner of the table, as in PostgreSQL.
        let before = self.lend_to(old.owner);
        let filled = self.fill_index(create, old, table, id).await;
        self.take_back(&before);
        filled
    }

    /// What the statement says of the new index. Expressions get columns in the table.
    fn index_plan(
        &mut self,
        table: &mut Table,
        create: &CreateIndex,
        method: IndexMethod,
        given: Option<&Ident>,
    ) -> SqlResult<IndexPlan> {
        // A partial index holds only the rows for which this is true.
        let predicate = self.stored_predicate(table, create.predicate.as_ref())?;
        let (columns, classes) = self.index_columns(table, &create.columns, method)?;
        let include = include_columns(table, &create.include)?;
        let names = column_names(table, &columns, &include);

        let mut options = Vec::new();
        storage_options::set_of_index(&mut options, &node::storage_options(create), method)?;
        let mut taken = BTreeSet::new();

        let plan = IndexPlan {
            name: self.index_name(table, given, &names, "idx", &mut taken)?,
            columns,
            include,
            is_unique: create.unique,
            nulls_not_distinct: create.nulls_distinct == Some(false),
            predicate,
            method,
            classes,
            options,
            ..IndexPlan::default()
        };

        // The index of a partition finds duplicates in this partition only.
        if plan.is_unique {
            check_covers_partition_key(table, &plan.columns, "UNIQUE")?;
            self.check_unique_order(table, &plan.columns)?;
        }
        Ok(plan)
    }

    /// The condition of a partial index as it is kept.
    pub(super) fn stored_predicate(
        &mut self,
        table: &Table,
        predicate: Option<&Expr>,
    ) -> SqlResult<Option<String>> {
        let Some(expr) = predicate else { return Ok(None) };
        self.check_expression(expr, Some(table), Stored::Predicate, SqlType::BOOL)?;
        self.stored_text(expr, Some(table), SqlType::BOOL).map(Some)
    }

    async fn fill_index(
        &mut self,
        create: &CreateIndex,
        old: Arc<Table>,
        table: Table,
        id: u16,
    ) -> SqlResult<()> {
        // The values of an expression get a column, which all rows need before the index is built.
        if table.columns.len() > old.columns.len() {
            self.compute_columns(&old, table).await?;
        } else {
            let table = self.replace_table(&old, table).await?;
            if table.index(id).is_some_and(Index::is_stored) {
                self.build_index(&table, id).await?;
            }
        }

        match old.is_partitioned() {
            // With ON ONLY each partition gets its index later, by ATTACH PARTITION.
            true if node::is_on_only(create) => self.leave_partitions_out(&old, old.oid).await,
            true => self.follow(old, &[]).await,
            false => Ok(()),
        }
    }
}
