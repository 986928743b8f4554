//! The functions that tell the numbers of transactions: `txid_current` and its kin.

use crate::resolve::statement_context::StatementContext;
use crate::state::engine::Engine;
use crate::state::errors;
use crate::transaction::id::{TransactionId, whole};
use crate::transaction::{Transaction, prepared};
use executor::{ExecError, TxnOwner};
use std::sync::Arc;
use txn::Txn;
use types::{Datum, Snapshot, SqlError, SqlResult, sqlstate};

/// Whether a function is one of these.
pub(super) fn has(name: &str) -> bool {
    matches!(
        name,
        "txid_current"
            | "pg_current_xact_id"
            | "txid_current_if_assigned"
            | "pg_current_xact_id_if_assigned"
            | "txid_current_snapshot"
            | "pg_current_snapshot"
            | "txid_status"
            | "pg_xact_status"
    )
}

/// Calls one of them for the transaction of the query that calls it.
pub(super) async fn call(
    view: &StatementContext,
    name: &str,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> Result<Datum, ExecError> {
    let engine = &view.shared.engine;
    let to_sql = |error| errors::from_kv(error, &view.catalog);
    if let "txid_status" | "pg_xact_status" = name {
        return Ok(status(engine, args).await?);
    }

    let id = view.shared.transaction.id.lock().clone();
    let known = id.lock().as_ref().map(|id| id.number);
    match name {
        "txid_current_snapshot" | "pg_current_snapshot" => snapshot(view, txn).await,
        // In PostgreSQL every transaction that writes has a number.
        "txid_current_if_assigned" | "pg_current_xact_id_if_assigned"
            if known.is_none() && !has_written(txn) =>
        {
            Ok(Datum::Null)
        }
        _ => {
            let number = match known {
                Some(number) => number,
                None => {
                    let drawn = TransactionId::draw(engine).await.map_err(to_sql)?;
                    id.lock().insert(drawn).number
                }
            };
            Ok(Datum::Int8(number as i64))
        }
    }
}

async fn snapshot(view: &StatementContext, txn: &mut Txn) -> Result<Datum, ExecError> {
    let engine = &view.shared.engine;
    let to_sql = |error| errors::from_kv(error, &view.catalog);
    txn.draw_snapshot_between_ticks().await.map_err(to_sql)?;
    let at = txn.snapshot().await.map_err(to_sql)?;
    let prepared = Box::pin(prepared::ids_at(engine, at));
    let (all, prepared) = futures::join!(engine.catalog().transactions_elsewhere(at), prepared);
    let mut all = all.map_err(to_sql)?;
    all.push(engine.running_transactions(at).await);

    // What one process cannot tell, the whole snapshot does not say.
    let next = all.iter().map(|(next, _)| *next).min().unwrap_or(1);
    let running = all.into_iter().flat_map(|(_, running)| running).chain(prepared?);
    let snapshot = whole(next, running.filter(|number| *number < next).collect());
    Ok(Datum::Text(snapshot.to_string().into()))
}

fn has_written(txn: &mut dyn TxnOwner) -> bool {
    Transaction::behind(txn).is_some_and(|transaction| !transaction.written.is_empty())
}

pub(super) async fn status(engine: &Arc<Engine>, args: &[Datum]) -> SqlResult<Datum> {
    let Some(Datum::Int8(asked)) = args.first() else { return Ok(Datum::Null) };
    let asked = *asked as u64;
    let (status, highest) = {
        let known = engine.transaction_ids().known.lock();
        (known.status(asked), known.highest)
    };
    if let Some(status) = status {
        return Ok(Datum::Text(status.into()));
    }

    if Box::pin(prepared::has_id(engine, asked)).await? {
        return Ok(Datum::Text("in progress".into()));
    }

    // A number between the highest one of this node and the present may belong to another node.
    let to_sql = |error| errors::from_kv(error, &engine.catalog().current());
    let is_future = asked > highest && {
        let nodes = engine.client().nodes().await.map_err(to_sql)?;
        let is_alone = nodes.iter().filter(|node| node.descriptor.is_proxy).count() < 2;
        is_alone || Snapshot::timestamp_of(asked) > engine.client().now().await.map_err(to_sql)?.0
    };
    if is_future {
        let message = format!("transaction ID {asked} is in the future");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }

    // NULL means that the transaction is very old. Only ids from before this cluster surely are.
    if asked <= u64::from(u32::MAX) {
        return Ok(Datum::Null);
    }
    let message = format!("the status of transaction {asked} is not known on this node");
    Err(SqlError::not_supported(message)
        .with_detail("A node knows only its own recent transactions, until it restarts.")
        .with_hint("Ask the node that ran the transaction, or look for a row that it has written."))
}
