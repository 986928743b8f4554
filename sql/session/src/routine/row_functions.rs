//! What a transaction has done to a row. The binder calls these functions, which have no names in SQL.

use super::transaction_functions;
use crate::portal::current_row::cursor_row;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::transaction::Transaction;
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
        (_, [key]) if is_in_new_table(view, key, txn) => xid(view, txn).await,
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

/// True for the key of a row in a table that the transaction has created. It may have loaded the row, which leaves no intent.
pub(super) fn is_in_new_table(
    view: &StatementContext,
    key: &Datum,
    txn: &mut dyn TxnOwner,
) -> bool {
    let Datum::Bytea(key) = key else { return false };
    let Some(storage) = base::layout::table_of(&Key(key.clone())) else { return false };
    let is_uncommitted = |oid| view.shared.engine.catalog().current().table(oid).is_none();
    Transaction::behind(txn).is_some_and(|own| own.new_storages.contains(&storage))
        && view.catalog.table_by_storage(storage).is_some_and(|table| is_uncommitted(table.oid))
}

/// `pg_current_xact_id()::xid`.
pub(super) async fn xid(view: &StatementContext, txn: &mut dyn TxnOwner) -> ExecResult<Datum> {
    view.shared.require_gateway()?;
    Ok(match transaction_functions::call(view, "pg_current_xact_id", &[], txn).await? {
        Datum::Int8(number) => Datum::Oid(number as u32),
        other => other,
    })
}
