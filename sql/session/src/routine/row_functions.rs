//! What a transaction has done to a row. The binder calls these functions, which have no names in SQL.

use super::transaction_functions;
use crate::portal::current_row::cursor_row;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use base::Key;
use executor::{ExecResult, TxnOwner};
use types::Datum;

/// Whether a function is one of these.
pub(super) fn has(name: &str) -> bool {
    matches!(name, "cursor_row" | "own_xid")
}

pub(super) async fn call(
    view: &StatementContext,
    name: &str,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> ExecResult<Datum> {
    match (name, args) {
        ("cursor_row", _) => Ok(cursor_row(view, args, txn).await?),
        // The transaction's id if it has written the row with this key.
        (_, [Datum::Bytea(key)]) => {
            let is_own = txn.has_written(&Key(key.clone())).await;
            match is_own.map_err(|error| errors::from_kv(error, &view.catalog))? {
                true => xid(view, txn).await,
                false => Ok(Datum::Null),
            }
        }
        _ => Ok(Datum::Null),
    }
}

/// `pg_current_xact_id()::xid`.
pub(super) async fn xid(view: &StatementContext, txn: &mut dyn TxnOwner) -> ExecResult<Datum> {
    view.shared.require_gateway()?;
    Ok(match transaction_functions::call(view, "pg_current_xact_id", &[], txn).await? {
        Datum::Int8(number) => Datum::Oid(number as u32),
        other => other,
    })
}
