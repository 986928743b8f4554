//! `--check` does with the rows what the first copy and the cut-over will do, in the transaction of the definitions. So
//! it needs no list of the values that cannot be moved.

use super::{Import, NAME, RELATIONS};
use crate::exit::{Failure, print_line};
use std::collections::BTreeMap;

impl Import {
    /// Stops at the first table that fails: under a savepoint all rows would have to stay in memory.
    pub(super) async fn rehearse(&mut self) -> Result<(), Failure> {
        self.source.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ").await?;
        self.target
            .query("SET LOCAL session_replication_role = replica; SET CONSTRAINTS ALL IMMEDIATE")
            .await?;
        let stored = format!(
            "SELECT {NAME}, (SELECT '(' || string_agg(quote_ident(attname), ', ' ORDER BY attnum) || ')' FROM pg_attribute \
               WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '') \
             FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p'"
        );
        let stored = self.source.rows(&stored).await?.into_iter();
        let stored: BTreeMap<String, String> =
            stored.map(|[table, columns]| (table, columns)).collect();
        print_line("trying the rows of all tables; --schema-only leaves that out");

        // In the order of the subscription.
        for table in self
            .target
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'r' ORDER BY c.oid"))
            .await?
        {
            let Some(columns) = stored.get(&table) else { continue };
            let copied = async {
                self.source.begin_copy(&format!("COPY {table} {columns} TO STDOUT")).await?;
                self.target
                    .copy_from(&format!("COPY {table} {columns} FROM STDIN"), &mut self.source)
                    .await
            };
            copied.await.map_err(|error| {
                Failure::new(format!(
                    "the rows of {table} cannot be moved: {}",
                    Failure::from(error)
                ))
            })?;
        }

        self.copy_extension_rows().await?;
        let tables = self.tables().await?;
        if let Some(line) = self.compare_at_rest(&tables).await?.first() {
            return Err(Failure::new(format!("rows would change in the move: {line}")));
        }
        let views = self.filled_views().await?.into_iter().map(|[name, _]| name).collect();
        if let Some((_, failure)) = self.refresh_views(views, true).await?.into_iter().next() {
            return Err(failure);
        }
        self.source.query("ROLLBACK").await?;
        Ok(())
    }
}
