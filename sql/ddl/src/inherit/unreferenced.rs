//! Rows of a partition that leaves its table must not be referred to by way of that.

use super::reference::{drop_with_copies, referring};
use crate::Ddl;
use crate::alter::shown_values;
use crate::table_facts::joined_names;
use catalog::{ForeignKey, Table};
use sql::execute::violations::{matching_keys, only_keyword, quoted_names};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// A partition leaves its table: no row may refer to it by way of that table, and the copies for it go.
    pub(super) async fn forget_partition(&mut self, partition: &Arc<Table>) -> SqlResult<()> {
        let view = self.view();

        // Each copy stands for a key that refers to the whole partitioned table.
        let copies: Vec<_> = referring(&view.catalog, partition.oid)
            .into_iter()
            .filter(|(table, key)| table.is_copy_for_partition(key))
            .collect();
        for (table, key) in &copies {
            if !key.is_not_enforced {
                self.expect_no_reference(table, key, partition).await?;
            }
        }

        for (table, key) in copies {
            let old = self.lock_table(table.oid).await?;
            let mut new = (*old).clone();
            drop_with_copies(&mut new, key.oid);
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }

    async fn expect_no_reference(
        &mut self,
        table: &Arc<Table>,
        key: &ForeignKey,
        partition: &Arc<Table>,
    ) -> SqlResult<()> {
        let sql = references(&self.view(), table, key, partition);

        let columns = joined_names(table, &key.columns, ", ");
        let schema = self.schema_name(table);

        self.expect_no_rows(&[table.oid, partition.oid], &sql, |row| {
            let message = format!(
                "removing partition \"{}\" violates foreign key constraint \"{}\"",
                partition.name, key.name
            );
            let values = shown_values(row);
            let detail = format!(
                "Key ({columns})=({values}) is still referenced from table \"{}\".",
                table.name
            );
            SqlError::new(sqlstate::FOREIGN_KEY_VIOLATION, message)
                .with_detail(detail)
                .with_table(schema, table.name.clone())
                .with_constraint(key.name.clone())
        })
        .await
    }
}

/// A query for a row that refers to one of the partition.
fn references(
    view: &StatementContext,
    table: &Table,
    key: &ForeignKey,
    partition: &Table,
) -> String {
    let own = quoted_names(table, &key.columns);
    let shown: Vec<String> = own.iter().map(|a| format!("c.{a}::text")).collect();

    // The key of a plain table does not bind the tables that inherit from it, so they are left
    // out. All rows of a partitioned table are in its partitions.
    let only = only_keyword(table);

    format!(
        "SELECT {} FROM {only}{} c JOIN {} p ON {} LIMIT 1",
        shown.join(", "),
        view.display_name(table.oid),
        view.display_name(partition.oid),
        matching_keys(view, table, key, partition)
    )
}
