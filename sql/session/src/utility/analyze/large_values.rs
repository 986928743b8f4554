//! ANALYZE counts large values by their digests, and does not read them.

use crate::state::errors;
use base::chunks::has_references;
use catalog::large_values::{chunks_of, inline, references, with_deferred_values};
use catalog::layout::RowReader;
use catalog::{CatalogSnapshot, Table};
use txn::Txn;
use types::{Datum, SqlResult};

/// As in PostgreSQL, longer values are neither frequent values nor bounds.
const WIDTH_MAX: usize = 1024;

/// Estimates for a GIN or GiST index need the search keys of longer ones.
const SEARCHED_WIDTH_MAX: usize = 16 << 10;

/// Decodes a row of a sample, with its large values deferred.
pub(super) async fn read_sampled(
    txn: &mut Txn,
    (catalog, table): (&CatalogSnapshot, &Table),
    reader: &RowReader,
    row: &[u8],
) -> SqlResult<Vec<Datum>> {
    if !has_references(row) {
        return reader.read(row);
    }
    let is_searched =
        |id| table.indexes.iter().any(|own| own.has_search_keys && own.has_column(id));
    let limit = |id| if is_searched(id) { SEARCHED_WIDTH_MAX } else { WIDTH_MAX };

    let short: Vec<_> = references(row)?
        .iter()
        .filter(|own| own.bytes <= limit(own.column))
        .map(|own| own.column)
        .collect();
    let chunks = chunks_of(table.storage_id, row, &short)?;
    let values = txn.get_chunks(&chunks).await.map_err(|error| errors::from_kv(error, catalog))?;
    reader.read(&with_deferred_values(table.storage_id, &inline(row, &short, &values)?, |_| true)?)
}
