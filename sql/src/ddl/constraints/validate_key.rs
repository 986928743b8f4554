//! Foreign keys of a table with rows: each row needs its parent row.

use crate::ddl::Ddl;
use crate::ddl::alter::shown_values;
use crate::ddl::rename::quoted_names;
use crate::ddl::table_facts::{joined_names, only_keyword};
use crate::session::view::SessionView;
use catalog::{ForeignKey, Table};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Every row that is there has its parent row.
    pub(in crate::ddl) async fn validate_foreign_key(
        &mut self,
        table: &Arc<Table>,
        key: &catalog::ForeignKey,
    ) -> SqlResult<()> {
        let view = self.view();
        let Some(parent) = view.catalog.table(key.references).cloned() else { return Ok(()) };
        let own = quoted_names(table, &key.columns);
        let other = quoted_names(&parent, &key.referenced_columns);
        let sql = lonely_rows(&view, (table, &own), (&parent, &other));

        // The query skips each row with a NULL, but MATCH FULL allows NULL in all columns or in none.
        if key.match_full && own.len() > 1 {
            self.forbid_mixed_nulls(table, key, &own).await?;
        }

        let schema = self.schema_name(table);
        self.expect_no_rows(&sql, |row| no_parent_row((table, schema), key, &parent, row)).await
    }

    /// With MATCH FULL a row refers to another one with all columns, or with none.
    pub(in crate::ddl) async fn forbid_mixed_nulls(
        &mut self,
        table: &Arc<Table>,
        key: &catalog::ForeignKey,
        columns: &[String],
    ) -> SqlResult<()> {
        // With `MATCH FULL (a, b)` the key (1, NULL) is an error; (NULL, NULL) refers to nothing.
        let is_null: Vec<String> = columns.iter().map(|name| format!("{name} IS NULL")).collect();
        let sql = format!(
            "SELECT 1 FROM {} WHERE ({}) AND NOT ({}) LIMIT 1",
            self.view().display_name(table.oid),
            is_null.join(" OR "),
            is_null.join(" AND ")
        );

        let detail = "MATCH FULL does not allow mixing of null and nonnull key values.";
        self.expect_no_rows(&sql, |_| violation(table, key).with_detail(detail)).await
    }
}

/// The error for a row without its parent row. `row`: its key.
fn no_parent_row(
    (table, schema): (&Table, String),
    key: &ForeignKey,
    parent: &Table,
    row: &[Datum],
) -> SqlError {
    // The detail of the error has the names without quotes.
    let (columns, values) = (joined_names(table, &key.columns, ", "), shown_values(row));
    let detail = format!("Key ({columns})=({values}) is not present in table \"{}\".", parent.name);
    violation(table, key).with_detail(detail).with_table(schema, &table.name)
}

/// The error for a row that breaks a foreign key, without its detail.
fn violation(table: &Table, key: &ForeignKey) -> SqlError {
    let (table, key) = (&table.name, &key.name);
    let message =
        format!("insert or update on table \"{table}\" violates foreign key constraint \"{key}\"");
    SqlError::new(sqlstate::FOREIGN_KEY_VIOLATION, message).with_constraint(key)
}

/// A query for the key of a row without its parent row. Both tables come with the columns of their
/// keys.
fn lonely_rows(
    view: &SessionView,
    (table, own): (&Table, &[String]),
    (parent, other): (&Table, &[String]),
) -> String {
    let pairs: Vec<String> = own.iter().zip(other).map(|(a, b)| format!("p.{b} = c.{a}")).collect();

    // A row with NULL in its key refers to nothing.
    let present: Vec<String> = own.iter().map(|a| format!("c.{a} IS NOT NULL")).collect();
    let shown: Vec<String> = own.iter().map(|a| format!("c.{a}::text")).collect();

    // The referenced rows are those of the table itself, but a partitioned table has them in
    // its partitions.
    let only = only_keyword(parent);
    format!(
        "SELECT {} FROM ONLY {} c WHERE {} AND NOT EXISTS (SELECT 1 FROM {only}{} p WHERE {}) LIMIT 1",
        shown.join(", "),
        view.display_name(table.oid),
        present.join(" AND "),
        view.display_name(parent.oid),
        pairs.join(" AND ")
    )
}
