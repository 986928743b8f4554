//! The end of an import.

use super::{Import, NAME, RELATIONS};
use crate::exit::{Failure, print_line};
use crate::remote::{identifier, literal};
use types::{SqlResult, sqlstate};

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
                "{} of {tables} tables differ, so the import goes on; are all writers of the source stopped?",
                differing.len()
            )));
        }

        let sequences = self.set_sequences().await?;
        self.refresh_views().await?;
        self.target.query(&format!("DROP SUBSCRIPTION {name}")).await?;
        self.drop_publications().await?;
        self.target.query("ANALYZE").await?;
        print_line(&format!(
            "the import is complete; tables with equal checksums: {tables}, sequences set: {sequences}"
        ));
        Ok(())
    }

    /// Answers how many tables there are, and a line for each one that differs.
    async fn compare(&mut self) -> SqlResult<(usize, Vec<String>)> {
        let columns = "(SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)";
        let tables = self.source.rows(&format!("SELECT {NAME}, {columns} FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p' ORDER BY 1")).await?;
        let (mut compared, mut differing) = (0, Vec::new());

        for [table, columns] in &tables {
            let hash = format!(
                "('x' || left(md5(convert_to(ROW({columns})::text, 'UTF8')), 15))::bit(60)::int8"
            );
            let query = format!(
                "SELECT count(*) || ' rows, checksum ' || coalesce(sum({hash}), 0) FROM ONLY {table}"
            );
            let (there, here) = tokio::join!(self.source.value(&query), self.target.value(&query));
            match (there?, here) {
                (_, Err(error))
                    if error.code == sqlstate::UNDEFINED_TABLE && self.skips_unsupported =>
                {
                    continue;
                }
                (_, Err(error)) => differing.push(format!("{table}: {}", error.message)),
                (there, Ok(here)) if there != here => {
                    differing.push(format!("{table}: {there} at the source, {here} here"))
                }
                _ => {}
            }
            compared += 1;
        }
        Ok((compared, differing))
    }

    async fn set_sequences(&mut self) -> SqlResult<usize> {
        let sequences = self
            .target
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'S'"))
            .await?;

        for name in &sequences {
            let [value, is_called] = self
                .source
                .rows(&format!("SELECT last_value, is_called FROM {name}"))
                .await?
                .pop()
                .unwrap_or_default();
            self.target
                .query(&format!(
                    "SELECT setval({}, {}, {})",
                    literal(name),
                    literal(&value),
                    literal(&is_called)
                ))
                .await?;
        }
        Ok(sequences.len())
    }

    /// `pg_dump` has made each view after those that it reads.
    async fn refresh_views(&mut self) -> SqlResult<()> {
        let filled = self
            .source
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'm' AND relispopulated"))
            .await?;
        let views = self
            .target
            .column(&format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'm' ORDER BY c.oid"))
            .await?;
        for name in views.iter().filter(|name| filled.contains(name)) {
            self.target.query(&format!("REFRESH MATERIALIZED VIEW {name}")).await?;
        }
        Ok(())
    }
}
