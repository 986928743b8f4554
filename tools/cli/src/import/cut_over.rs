//! The end of an import.

use super::{Import, NAME, RELATIONS, dump};
use crate::exit::{Failure, print_line};
use crate::remote::{identifier, literal};
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, sqlstate};

impl Import {
    pub(super) async fn cut_over(&mut self) -> Result<(), Failure> {
        // A synchronous commit flushes all before it.
        let name = identifier(&self.name);
        self.source
            .query(&format!(
                "SET synchronous_commit = on; COMMENT ON PUBLICATION {name} IS 'cut-over'"
            ))
            .await?;
        let end = self.source.value("SELECT pg_current_wal_lsn()").await?;
        self.follow(Some(&end)).await?;

        let (tables, differing) = self.compare().await?;
        differing.iter().for_each(|line| print_line(&format!("differs: {line}")));
        if !differing.is_empty() {
            return Err(Failure::new(format!(
                "{} of {tables} tables differ, so the import goes on; are all writers of the source stopped? --recopy copies a table again",
                differing.len()
            )));
        }

        self.target.query("BEGIN; SET LOCAL session_replication_role = replica").await?;
        self.copy_extension_rows().await?;
        self.target.query("COMMIT").await?;

        let sequences = self.set_sequences().await?;
        for failure in self.refresh_views(false).await? {
            match self.skips_unsupported {
                true => print_line(&format!("unsupported: {failure}")),
                false => return Err(failure),
            }
        }
        self.complete_definitions().await?;
        self.clean_source().await.map_err(|error| {
            Failure::new(format!(
                "all is moved, but the source keeps slot {name}, which --abort drops: {}",
                error.message
            ))
        })?;
        self.target.query("ANALYZE").await?;
        print_line(&format!(
            "the import is complete; tables with equal checksums: {tables}, sequences set: {sequences}"
        ));
        Ok(())
    }

    /// One commit ends the subscription, and adds the definitions that have waited for the rows.
    async fn complete_definitions(&mut self) -> Result<(), Failure> {
        let mut deferred = dump::schema(&self.from).await?;
        deferred.retain(|statement| dump::is_deferred(statement));
        let begin = format!(
            "BEGIN; SET LOCAL session_replication_role = replica; {}; SAVEPOINT trial",
            self.unsubscribe()
        );
        self.target.query(&begin).await?;
        self.pin_search_paths(false).await?;

        // An import that an earlier release has begun has them already. What is refused has been skipped at the start.
        for what in self.define(&deferred, true).await? {
            print_line(&format!("unsupported: {what}"));
        }
        self.target.query("COMMIT").await?;
        Ok(())
    }

    /// Answers how many tables there are, and a line for each one that differs.
    pub(super) async fn compare(&mut self) -> SqlResult<(usize, Vec<String>)> {
        let columns = "(SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)";
        let tables = self.source.rows(&format!("SELECT {NAME}, {columns} FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p' ORDER BY 1")).await?;
        let (mut compared, mut differing) = (0, Vec::new());
        let present = self.target.column(&format!("SELECT {NAME} FROM {RELATIONS}")).await?;
        let present: BTreeSet<String> = present.into_iter().collect();

        // The source's planner inlines the functions in indexes, which may rely on a search path.
        let schemas = "SELECT quote_ident(nspname) FROM pg_namespace WHERE nspname NOT LIKE 'pg\\_%' AND has_schema_privilege(oid, 'USAGE') ORDER BY oid";
        let schemas = self.source.column(schemas).await?;
        self.set_search_path(&schemas).await?;

        for [table, columns] in &tables {
            if self.skips_unsupported && !present.contains(table) {
                continue;
            }
            let hash = format!(
                "pg_catalog.concat('x', pg_catalog.left(pg_catalog.md5(pg_catalog.convert_to(ROW({columns})::text, 'UTF8')), 15))::bit(60)::int8"
            );
            let query = format!(
                "SELECT pg_catalog.concat(pg_catalog.count(*), ' rows, checksum ', coalesce(pg_catalog.sum({hash}), 0)) FROM ONLY {table}"
            );
            let (there, here) = tokio::join!(self.source.value(&query), self.target.value(&query));
            match (there?, here) {
                (_, Err(error)) => differing.push(format!("{table}: {}", error.message)),
                (there, Ok(here)) if there != here => {
                    differing.push(format!("{table}: {there} at the source, {here} here"))
                }
                _ => {}
            }
            compared += 1;
        }
        self.set_search_path(&[]).await?;
        Ok((compared, differing))
    }

    /// On both sides, so that they show the names of objects alike.
    async fn set_search_path(&mut self, schemas: &[String]) -> SqlResult<()> {
        let set = schemas
            .iter()
            .fold("SET search_path = pg_catalog".to_owned(), |set, name| set + ", " + name);
        self.source.query(&set).await?;
        self.target.query(&set).await.map(drop)
    }

    async fn set_sequences(&mut self) -> SqlResult<usize> {
        let sequences = self
            .target
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'S'"))
            .await?;

        for name in &sequences {
            self.set_sequence(name).await?;
        }
        Ok(sequences.len())
    }

    pub(super) async fn set_sequence(&mut self, name: &str) -> SqlResult<()> {
        let state =
            self.source.rows(&format!("SELECT last_value, is_called FROM {name}")).await?.pop();
        let [value, is_called] = state.unwrap_or_default();
        let set = format!(
            "SELECT setval({}, {}, {})",
            literal(name),
            literal(&value),
            literal(&is_called)
        );
        self.target.query(&set).await.map(drop)
    }

    /// `pg_dump` has made each view after those that it reads.
    async fn filled_views(&mut self) -> SqlResult<Vec<String>> {
        let filled = self
            .source
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'm' AND relispopulated"))
            .await?;
        let views = self
            .target
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'm' ORDER BY c.oid"))
            .await?;
        Ok(views.into_iter().filter(|name| filled.contains(name)).collect())
    }

    /// Answers why some materialized views cannot be refreshed. A view may read a later one through a function, so those
    /// that meet one without data are tried again. `is_in_block`: of a transaction, which an error must not end.
    pub(super) async fn refresh_views(&mut self, is_in_block: bool) -> SqlResult<Vec<Failure>> {
        // An earlier cut-over may have left older rows.
        let (mut views, mut failures) = (self.filled_views().await?, Vec::new());
        for view in &views {
            self.target.query(&format!("REFRESH MATERIALIZED VIEW {view} WITH NO DATA")).await?;
        }

        loop {
            let (count, mut waiting) = (views.len(), Vec::new());
            for view in std::mem::take(&mut views) {
                let Some(error) = self.refresh(&view, is_in_block).await? else { continue };
                let message =
                    format!("materialized view {view} cannot be refreshed: {}", error.message);
                if error.code == sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE {
                    views.push(view);
                    waiting.push(Failure::new(message));
                } else {
                    failures.push(Failure::new(message));
                }
            }
            if views.len() == count {
                failures.extend(waiting);
                return Ok(failures);
            }
        }
    }

    /// Answers the error of REFRESH.
    async fn refresh(&mut self, view: &str, is_in_block: bool) -> SqlResult<Option<SqlError>> {
        // It runs as the view's owner, to whom policies apply.
        let statement = format!(
            "SET row_security = on; REFRESH MATERIALIZED VIEW {view}; SET row_security = off"
        );
        if !is_in_block {
            return Ok(self.target.query(&statement).await.err());
        }

        self.target.query("SAVEPOINT trial").await?;
        let refusal = self.try_out(&statement).await?;
        self.target.query("RELEASE trial").await?;
        Ok(refusal)
    }
}
