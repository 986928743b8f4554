//! Deferrable keys of a table with rows. Their indexes do not find duplicates.

use crate::Ddl;
use crate::alter::shown_text;
use crate::messages::{DUPLICATES_EXIST, duplicated_key, duplicates_in_index};
use crate::rewrite::contains_nulls;
use catalog::{Index, Table};
use sql::execute::violations::{only_keyword, quoted_names};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// A unique key whose index does not find duplicates: the rows that are there are asked.
    pub(crate) async fn add_deferrable(
        &mut self,
        old: &Arc<Table>,
        table: Table,
        index: &Index,
    ) -> SqlResult<()> {
        // An index of such a key does not refuse duplicates, so a query looks for them.
        let columns: Vec<_> = index.columns.iter().map(|key| key.column).collect();
        let names = quoted_names(&table, &columns);

        let rows = format!("{}{}", only_keyword(&table), self.view().display_name(old.oid));
        self.forbid_duplicates(&table, index).await?;

        // As in PostgreSQL, which builds the index first.
        if index.is_primary {
            for (id, name) in columns.iter().zip(&names) {
                let column = table.column(*id).map_or("", |column| &column.name).to_owned();
                let schema = self.schema_name(&table);
                let sql = format!("SELECT 1 FROM {rows} WHERE {name} IS NULL LIMIT 1");
                self.expect_no_rows(&[table.oid], &sql, |_| {
                    contains_nulls(&schema, &table, &column)
                })
                .await?;
            }
        }
        let new = self.replace_table(old, table).await?;
        self.build_index(&new, index.id).await
    }

    /// Fails if rows have the same key.
    pub(crate) async fn forbid_duplicates(
        &mut self,
        table: &Table,
        index: &Index,
    ) -> SqlResult<()> {
        let columns: Vec<_> = index.columns.iter().map(|key| key.column).collect();
        let names = &quoted_names(table, &columns);
        let rows = format!("{}{}", only_keyword(table), self.view().display_name(table.oid));
        let shown: Vec<String> = names.iter().map(|name| format!("{name}::text")).collect();

        // Only with NULLS NOT DISTINCT can rows with NULL be duplicates.
        let are_there: Vec<String> = match index.nulls_not_distinct {
            true => vec!["true".to_owned()],
            false => names.iter().map(|name| format!("{name} IS NOT NULL")).collect(),
        };

        // One group with two rows is enough for the error.
        let sql = format!(
            "SELECT {} FROM {rows} WHERE {} GROUP BY {} HAVING count(*) > 1 LIMIT 1",
            shown.join(", "),
            are_there.join(" AND "),
            names.join(", ")
        );

        let shows_keys = self.view().shows_keys(table, index);
        self.expect_no_rows(&[table.oid], &sql, |row| {
            let values: Vec<String> = row.iter().map(shown_text).collect();
            let error = duplicates_in_index(&index.name);
            match shows_keys {
                true => error.with_detail(duplicated_key(names, &values)),
                false => error.with_detail(DUPLICATES_EXIST),
            }
        })
        .await
    }
}
