//! Large transactions: every row of a table rewritten at once, in more than one command where
//! limits are small. Every snapshot shows the rows of one transaction.

use super::{row_key, table};
use crate::executor::Executor;
use crate::workload::bank::pages;
use base::KvResult;
use bytes::Bytes;
use rand::RngExt;
use txn::{Isolation, TxnClient, TxnScan};

/// The table.
pub const TABLE: u32 = 105;
/// How many rows it has, once it has any.
pub const ROWS: u32 = 260;

/// Rewrites all rows with one value.
pub async fn rewrite(client: TxnClient, world: Executor) -> KvResult<()> {
    let value: Bytes = world.random(|rng| {
        let (byte, length) = (rng.random(), rng.random_range(8..800));
        vec![byte; length].into()
    });
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    txn.begin_statement(true);

    // Rewrites may run at the same time. Afterwards all rows must come from the same one.
    for row in 0..ROWS {
        txn.put_unconditional(row_key(TABLE, row), value.clone());
    }
    txn.commit().await.map(drop)
}

/// Reads all rows in one snapshot. `Err` with what is wrong.
pub async fn check(client: TxnClient) -> KvResult<Result<(), String>> {
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    txn.begin_statement(false);
    let rows = pages(&mut txn, TxnScan::forward(table(TABLE))).await?;

    // No rewrite has committed yet.
    let Some((_, first)) = rows.first() else { return Ok(Ok(())) };
    let same = rows.iter().filter(|(_, value)| value == first).count();
    if same == ROWS as usize && rows.len() == same {
        return Ok(Ok(()));
    }
    Ok(Err(format!("{} of {} rows are of one large transaction, not {ROWS}", same, rows.len())))
}
