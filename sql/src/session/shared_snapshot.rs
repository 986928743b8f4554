//! Snapshots that one transaction gives to another: `pg_export_snapshot()` and SET TRANSACTION SNAPSHOT.
//! The identifier holds the snapshot's timestamp, so it means the same on every node.

use super::errors;
use super::session::Session;
use super::shared::Shared;
use super::transaction::{State, Transaction};
use base::Timestamp;
use base::meta_api::{MetaRequest, MetaResponse};
use executor::{ExecError, Kv};
use txn::Isolation;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// `pg_export_snapshot()`: an identifier that is good until the transaction ends.
pub(super) async fn export(shared: &Shared, txn: &mut dyn Kv) -> Result<Datum, ExecError> {
    let Some(transaction) = Transaction::behind(txn) else {
        return Err(SqlError::not_supported("a snapshot cannot be exported here").into());
    };
    let to_sql = |error| errors::from_kv(error, &shared.engine.catalog().current());
    let Timestamp(at) = transaction.txn.snapshot().await.map_err(to_sql)?;

    // Garbage collection keeps what a reader may read.
    transaction.exported.push(transaction.txn.reader().await.map_err(to_sql)?);
    Ok(Datum::Text(format!("{:08X}-{:08X}-1", at >> 32, at as u32).into()))
}

impl Session {
    /// SET TRANSACTION SNAPSHOT: the transaction reads what the exporting one reads.
    pub(super) async fn import_snapshot(&mut self, identifier: &str) -> SqlResult<()> {
        let client = self.engine().client().clone();
        let open = match &mut self.state {
            State::Implicit(open) | State::Block(open) => open,
            _ => return Ok(()),
        };

        if open.has_run || !open.savepoints.is_empty() {
            let message = "SET TRANSACTION SNAPSHOT must be called before any query";
            return Err(SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, message));
        }

        // Under READ COMMITTED the next statement would have another snapshot.
        if open.isolation == Isolation::ReadCommitted {
            return Err(SqlError::not_supported(
                "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ",
            ));
        }

        let unknown = || {
            let message = format!("invalid snapshot identifier: \"{identifier}\"");
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        };
        let at = timestamp(identifier).ok_or_else(unknown)?;
        // From here on it is kept, unless the exporting transaction has ended long ago.
        open.txn.set_snapshot(at);

        // What an old snapshot needs may have been removed from the store.
        let safe_point = client.meta(MetaRequest::SafePoint).await;
        match safe_point.map_err(|e| errors::from_kv(e, &self.engine().catalog().current()))? {
            MetaResponse::SafePoint(oldest) if oldest <= at => Ok(()),
            _ => Err(unknown()),
        }
    }
}

fn timestamp(identifier: &str) -> Option<Timestamp> {
    let mut parts = identifier.split('-');
    let mut number = || u64::from_str_radix(parts.next()?, 16).ok();
    let (high, low, rest) = (number()?, number()?, number()?);
    (high <= u64::from(u32::MAX) && low <= u64::from(u32::MAX) && rest == 1)
        .then_some(Timestamp(high << 32 | low))
}
