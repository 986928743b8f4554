//! Snapshots that one transaction gives to another: `pg_export_snapshot()` and SET TRANSACTION SNAPSHOT.
//! The identifier holds the snapshot's timestamp, so it means the same on every node.

use super::Transaction;
use crate::state::errors;
use crate::state::session_state::SessionState;
use base::Timestamp;
use executor::{ExecError, Kv};
use types::{Datum, SqlError};

/// `pg_export_snapshot()`: an identifier that is good until the transaction ends.
pub(crate) async fn export(shared: &SessionState, txn: &mut dyn Kv) -> Result<Datum, ExecError> {
    let Some(transaction) = Transaction::behind(txn) else {
        return Err(SqlError::not_supported("a snapshot cannot be exported here").into());
    };
    let to_sql = |error| errors::from_kv(error, &shared.engine.catalog().current());
    let at = transaction.txn.snapshot().await.map_err(to_sql)?;

    // Garbage collection keeps what a reader may read.
    transaction.exported.push(transaction.txn.reader().await.map_err(to_sql)?);
    Ok(Datum::Text(identifier(at).into()))
}

/// What SET TRANSACTION SNAPSHOT takes for a timestamp.
pub(crate) fn identifier(Timestamp(at): Timestamp) -> String {
    format!("{:08X}-{:08X}-1", at >> 32, at as u32)
}
