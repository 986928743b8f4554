//! The functions that tell the numbers of transactions: `txid_current` and its kin.

use crate::resolve::statement_context::StatementContext;
use crate::state::engine::Engine;
use crate::state::errors;
use crate::transaction::id::{number_in, whole};
use crate::transaction::{Transaction, prepared};
use base::Timestamp;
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
            engine.check_primary("pg_current_xact_id()")?;
            Ok(Datum::Int8(number_in(&id, engine, true).await.map_err(to_sql)? as i64))
        }
    }
}

/// A standby has the primary's rows, but neither its counter nor its running transactions.
fn refuse_on_standby(engine: &Engine, function: &str) -> SqlResult<()> {
    if !engine.catalog().is_standby() {
        return Ok(());
    }
    Err(SqlError::not_supported(format!("{function} is not supported on a standby"))
        .with_hint("Ask the primary."))
}

async fn snapshot(view: &StatementContext, txn: &mut Txn) -> Result<Datum, ExecError> {
    let engine = &view.shared.engine;
    let to_sql = |error| errors::from_kv(error, &view.catalog);
    refuse_on_standby(engine, "pg_current_snapshot()")?;
    txn.draw_snapshot_between_ticks().await.map_err(to_sql)?;
    let at = txn.snapshot().await.map_err(to_sql)?;
    let next = match engine.client().counts_transactions() {
        true => engine.client().transaction_id_after(at).await.map_err(to_sql)?,
        false => Snapshot::id_of(at.next().0),
    };

    let (all, own, prepared) = futures::join!(
        engine.catalog().transactions_elsewhere(at),
        engine.running_transactions(at),
        Box::pin(prepared::ids_at(engine, at))
    );
    let mut all = all.map_err(to_sql)?;
    all.push(own);

    // A process has died with its list. Ids that were asked for have records, but those that only slots see have none.
    if all.iter().any(|(next, _)| *next == 0) {
        if is_published(view) {
            let message = "could not serialize access: a node has stopped since the snapshot";
            return Err(SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message)
                .with_hint("The transaction might succeed if retried.")
                .into());
        }
        let recorded = Box::pin(engine.client().recorded_commits_after(at)).await;
        all.push((u64::MAX, recorded.map_err(to_sql)?));
    }

    // What one process cannot tell, the whole snapshot does not say.
    let next = all.iter().map(|(next, _)| *next).filter(|next| *next > 0).fold(next, u64::min);
    let running = all.into_iter().flat_map(|(_, running)| running).chain(prepared?);
    let snapshot = whole(next, running.filter(|number| *number < next).collect());
    Ok(Datum::Text(snapshot.to_string().into()))
}

/// True if a slot may send changes of the session's database.
fn is_published(view: &StatementContext) -> bool {
    let (catalog, database) = (view.shared.engine.catalog().current(), view.shared.database);
    let has_publication = catalog.all::<catalog::Publication>().any(|own| own.database == database);
    has_publication || catalog.database(database).is_some_and(|own| own.logs_all_tables)
}

fn has_written(txn: &mut dyn TxnOwner) -> bool {
    Transaction::behind(txn).is_some_and(|transaction| !transaction.written.is_empty())
}

pub(super) async fn status(engine: &Arc<Engine>, args: &[Datum]) -> SqlResult<Datum> {
    let Some(Datum::Int8(asked)) = args.first() else { return Ok(Datum::Null) };
    refuse_on_standby(engine, "pg_xact_status()")?;
    let asked = *asked as u64;
    let known = engine.transaction_ids().known.lock().status(asked);
    let status = match known {
        Some(status) => Some(status),
        None if engine.client().counts_transactions() => {
            Box::pin(status_in_cluster(engine, asked)).await?
        }
        None => Box::pin(status_of_tick(engine, asked)).await?,
    };
    Ok(status.map_or(Datum::Null, |status| Datum::Text(status.into())))
}

/// `None` for a transaction that is too old.
async fn status_in_cluster(engine: &Engine, asked: u64) -> SqlResult<Option<&'static str>> {
    let to_sql = |error| errors::from_kv(error, &engine.catalog().current());
    let word = |has_committed| if has_committed { "committed" } else { "aborted" };
    let client = engine.client();
    let next = client.transaction_id_after(Timestamp::MAX).await.map_err(to_sql)?;
    if asked >= next {
        return Err(in_future(asked));
    }

    // A record needs no answer of the coordinator, which may be dead.
    let now = client.now().await.map_err(to_sql)?;
    if let Some(has_committed) = client.recorded_outcome(asked, now).await.map_err(to_sql)? {
        return Ok(Some(word(has_committed)));
    }

    // A transaction is listed as prepared before its node gives it up.
    let mut all = engine.catalog().transactions_elsewhere(now).await.map_err(to_sql)?;

    // A session of this node may have drawn the id since the caller has looked.
    all.push(engine.running_transactions(now).await);
    if all.iter().any(|(_, running)| running.contains(&asked))
        || prepared::has_id(engine, asked).await?
    {
        return Ok(Some("in progress"));
    }
    Ok(client.settle_outcome(asked, next).await.map_err(to_sql)?.map(word))
}

fn in_future(asked: u64) -> SqlError {
    let message = format!("transaction ID {asked} is in the future");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Before [`base::Version::COUNTED_IDS`] no outcome is recorded.
async fn status_of_tick(engine: &Engine, asked: u64) -> SqlResult<Option<&'static str>> {
    if prepared::has_id(engine, asked).await? {
        return Ok(Some("in progress"));
    }

    // A number between the highest one of this node and the present may belong to another node.
    let to_sql = |error| errors::from_kv(error, &engine.catalog().current());
    let highest = engine.transaction_ids().known.lock().highest;
    let is_future = asked > highest && {
        let nodes = engine.client().nodes().await.map_err(to_sql)?;
        let is_alone = nodes.iter().filter(|node| node.descriptor.is_proxy).count() < 2;
        is_alone || Snapshot::timestamp_of(asked) > engine.client().now().await.map_err(to_sql)?.0
    };
    if is_future {
        return Err(in_future(asked));
    }

    // NULL means that the transaction is very old. Only ids from before this cluster surely are.
    if asked <= u64::from(u32::MAX) {
        return Ok(None);
    }
    let message = format!("the status of transaction {asked} is not known on this node");
    Err(SqlError::not_supported(message)
        .with_detail(
            "Until the cluster's version rises, a node knows only its own recent transactions.",
        )
        .with_hint("Ask the node that ran the transaction, or look for a row that it has written."))
}
