//! Checks that a table has exactly the chunks that its rows refer to.

use super::indexes::LOOKUP_KEYS;
use super::report::Problem;
use super::{Check, is_about_data};
use base::Key;
use base::chunks::{Chunk, has_references, owner_of};
use catalog::Table;
use catalog::large_values::{has_right_digests, inline, references};
use catalog::layout::{RowReader, chunk_span};
use types::{Datum, SqlResult};

impl Check {
    /// `None` if the row or one of its large values is damaged.
    pub(super) async fn read_row(
        &mut self,
        table: &Table,
        reader: &RowReader,
        row: &[u8],
    ) -> SqlResult<Option<Vec<Datum>>> {
        if !has_references(row) {
            return Ok(reader.read(row).ok());
        }
        self.pause().await?;
        let (columns, chunks) = referenced(table, row);
        let mut found = vec![None; chunks.len()];
        self.tx.txn.fill_chunks(&chunks, &mut found).await.map_err(|error| self.kv(error))?;

        let found: Vec<_> = found.into_iter().map(Option::unwrap_or_default).collect();
        match inline(row, &columns, &found) {
            Ok(whole) if has_right_digests(row, &whole) == Ok(true) => Ok(reader.read(&whole).ok()),
            Err(error) if !is_about_data(&error) => Err(error),
            _ => Ok(None),
        }
    }

    /// Reports the chunks that no row refers to.
    pub(super) async fn chunks(&mut self, table: &Table) -> SqlResult<()> {
        let mut rest = Some(chunk_span(table));
        while let Some(page) = self.next_page(&mut rest).await? {
            for some in page.chunks(LOOKUP_KEYS) {
                let owners: Vec<Key> = some
                    .iter()
                    .map(|(key, _)| owner_of(key).map_or(key.clone(), |own| own.0))
                    .collect();
                let rows = self.get(owners).await?;

                for ((key, _), row) in some.iter().zip(rows) {
                    let (_, chunks) = referenced(table, &row.unwrap_or_default());
                    if chunks.iter().all(|chunk| chunk.key != *key) {
                        self.report.add(Problem::DanglingChunk, None, || format!("key {key}"));
                    }
                }
            }
        }
        Ok(())
    }
}

/// The columns of a row that have references, and their chunks.
fn referenced(table: &Table, row: &[u8]) -> (Vec<u32>, Vec<Chunk>) {
    let all = references(row).unwrap_or_default();
    let chunks = all.iter().flat_map(|own| own.chunks(table.storage_id));
    (all.iter().map(|own| own.column).collect(), chunks.collect())
}
