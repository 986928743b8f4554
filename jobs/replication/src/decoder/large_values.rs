//! Fetches the large values of changed rows. Consumers get them also if they are unchanged.

use base::chunks::total_bytes;
use base::{KvError, Timestamp};
use bytes::Bytes;
use catalog::large_values::{chunks_of, inline};
use catalog::{ColumnId, Table};
use jobs::JobResult;
use txn::{Isolation, TxnClient};

/// Puts the values of some columns into a row of a commit, and answers their size. The chunks exist at the commit or just
/// below it, where the slot protects them.
pub(super) async fn resolve(
    client: &TxnClient,
    (table, commit): (&Table, Timestamp),
    columns: &[ColumnId],
    row: &mut Bytes,
) -> JobResult<usize> {
    let chunks = chunks_of(table.storage_id, row, columns)?;
    if chunks.is_empty() {
        return Ok(0);
    }

    let mut found = vec![None; chunks.len()];
    for ts in [commit, commit.prev()] {
        let mut txn = client.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(ts);
        txn.fill_chunks(&chunks, &mut found).await?;
    }
    if let Some(at) = found.iter().position(Option::is_none) {
        return Err(KvError::missing_chunk(&chunks[at].key).into());
    }
    *row = inline(row, columns, &found.into_iter().flatten().collect::<Vec<_>>())?;
    Ok(total_bytes(&chunks))
}
