//! PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED.

use super::ending::{
    commit_error, finish_log, release_fences, require_lease, roll_back, run_deferred,
    warn_of_unannounced,
};
use super::publish::publish;
use super::storage_checks::secure_reads;
use crate::portal::cursors;
use crate::resolve::statement_context::StatementContext;
use crate::state::cancel::{Irreversible, run_statement};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::id::Outcome;
use crate::transaction::prepared::{self, Entry};
use crate::transaction::prepared_reads;
use crate::transaction::validation::validate;
use base::api::TxnStatus;
use base::meta_api::LeaseEpoch;
use base::{KvError, Timestamp};
use catalog::changes;
use catalog::layout::PREPARED_TABLE;
use std::sync::Arc;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

/// Identifiers have fewer bytes.
const IDENTIFIER_BYTES: usize = 200;

/// Hands a transaction over to the cluster. After an error it is rolled back, unless the error says that this is unknown.
pub(crate) async fn prepare(
    shared: &Arc<SessionState>,
    mut transaction: Box<Transaction>,
    identifier: &str,
) -> SqlResult<()> {
    let (_guard, entry, listed_at) = match list(shared, &mut transaction, identifier).await {
        Ok(listed) => listed,
        Err(error) => {
            roll_back(shared, transaction).await;
            return Err(error);
        }
    };

    let Transaction { txn, pins, fences, id, .. } = *transaction;
    let result = txn.prepare(&entry.txn(), entry.copy_for_record()).await;
    shared.count_prepared(identifier);
    drop(pins);

    // The session has only those left that it was not granted.
    release_fences(fences).await;
    let id = id.lock().take();
    let Err(error) = result else {
        id.into_iter().for_each(|id| id.end(Outcome::Prepared(listed_at)));
        shared.commit_settings();
        return Ok(());
    };

    shared.roll_back_settings();
    let error = match prepared::end(&shared.engine, &entry, false).await {
        Ok((Some(TxnStatus::Aborted), _)) => KvError::TxnAborted { txn: entry.txn().anchor.txn },
        // It may be prepared all the same.
        _ => {
            id.into_iter().for_each(|id| id.end(Outcome::Prepared(listed_at)));
            error
        }
    };
    Err(commit_error(shared, error, shared.engine.catalog().current()))
}

/// All that comes before the transaction is prepared. Also answers since when it is listed.
async fn list(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    identifier: &str,
) -> SqlResult<(Irreversible, Entry, Timestamp)> {
    let (entry, lease) =
        run_statement(shared, Box::pin(check_and_write(shared, transaction, identifier)).as_mut())
            .await?;

    let (engine, fences) = (&shared.engine, transaction.fences.taken());
    let listed = async {
        // The entry must not appear after the rollback has tried to remove it.
        let guard = Irreversible::begin(shared)?;
        let (listed_at, fenced_at) = prepared::add(engine, &entry, &fences, lease).await?;
        drop(guard);

        match fenced_at {
            Some(at) if !entry.reads.is_empty() => prepared_reads::drain(engine, at).await?,
            Some(at) => publish(shared, None, at).await?,
            None => {}
        }
        prepared_reads::check_listed(engine, &entry, &mut transaction.txn).await?;
        Ok((Irreversible::begin(shared)?, listed_at))
    };

    // Others would find the entry of an aborted transaction only after a wait.
    let listed = run_statement(shared, Box::pin(listed).as_mut()).await;
    match listed {
        Ok((guard, listed_at)) => Ok((guard, entry, listed_at)),
        Err(error) => {
            _ = prepared::end(engine, &entry, false).await;
            Err(error)
        }
    }
}

/// Makes the checks of COMMIT and writes the intents, which a rollback can still undo. Answers the entry, and the epoch
/// of the lease under which the checks hold.
async fn check_and_write(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    identifier: &str,
) -> SqlResult<(Entry, LeaseEpoch)> {
    run_deferred(shared, transaction).await?;
    check_can_prepare(shared, transaction)?;
    if identifier.len() >= IDENTIFIER_BYTES {
        let message = format!("transaction identifier \"{identifier}\" is too long");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }

    finish_log(shared, transaction, true).await?;

    secure_reads(shared, transaction, true).await?;
    transaction.fences.write_rows(&transaction.fences.tables()).await?;
    let lease = shared.engine.catalog().lease_epoch();
    require_lease(shared, transaction, false)?;
    let entry = write_intents(shared, transaction, identifier).await?;
    Ok((entry, lease))
}

/// Answers the entry by which the transaction is to be listed.
async fn write_intents(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    identifier: &str,
) -> SqlResult<Entry> {
    let catalog = transaction.changes.over(&shared.engine.catalog().current());
    let failed = |error| commit_error(shared, error, catalog.clone());
    let mut draw = Timestamp::ZERO;
    if !transaction.changes.is_empty() {
        validate(shared, &transaction.changes).await?;
        draw = shared.engine.client().now().await.map_err(failed)?;
        changes::note(&mut transaction.txn, &transaction.changes, &[], draw);
    }

    let reads = prepared::stored(&transaction.txn.checked_reads());
    let writes = match transaction.txn.isolation() {
        Isolation::Serializable => prepared::stored(&transaction.txn.written_spans()),
        _ => Vec::new(),
    };
    let list = (!reads.is_empty()).then_some(PREPARED_TABLE);
    let fenced = list.into_iter().chain(transaction.fences.tables()).collect();
    let txn = transaction.txn.write_intents(&prepared::key(identifier)).await.map_err(failed)?;

    let (pins, active) = (transaction.pins.iter(), shared.engine.client().active_version());
    Ok(Entry {
        identifier: identifier.to_owned(),
        owner: StatementContext::new(shared.clone(), catalog, Vec::new()).role,
        database: shared.database,
        prepared: shared.guc.lock().derived().types.statement_timestamp,
        number: transaction.id.lock().as_ref().map_or(txn.begun.0, |id| id.number),
        tables: pins.map(|pin| (pin.table(), pin.lock().number_of_held(active).into())).collect(),
        fenced,
        draw: draw.0,
        reads,
        writes,
        ..Entry::of(&txn)
    })
}

/// Refuses what only a living session can hold or finish.
fn check_can_prepare(shared: &Arc<SessionState>, transaction: &Transaction) -> SqlResult<()> {
    let committed = shared.engine.catalog().current();
    let catalogs = [transaction.changes.over(&committed), committed];
    let temporary = catalogs[0].schema_named(shared.database, &shared.temp_schema_name());
    let is_temporary = |oid| {
        let mut found = catalogs.iter().filter_map(|catalog| catalog.object(oid));
        found.any(|object| temporary.as_ref().is_some_and(|own| own.oid == object.header().schema))
    };

    shared.engine.check_primary("PREPARE TRANSACTION")?;

    let used = transaction.pins.tables().chain(transaction.fences.tables());
    let what = if used.chain(transaction.changes.changed()).any(is_temporary) {
        "has operated on temporary objects"
    } else if !cursors::to_hold(shared).is_empty() {
        "has created a cursor WITH HOLD"
    } else if shared.remotes.has_read() {
        "has operated on postgres_fdw foreign tables"
    } else if !transaction.exported.is_empty() {
        "has exported snapshots"
    } else if !shared.pending.lock().is_empty() {
        "has executed LISTEN, UNLISTEN, or NOTIFY"
    } else if shared.transaction.advisory.lock().has_of_transaction() {
        "holds transaction-level advisory locks"
    } else if shared.is_in_past() {
        "reads the past"
    } else {
        return Ok(());
    };
    Err(SqlError::not_supported(format!("cannot PREPARE a transaction that {what}")))
}

/// COMMIT PREPARED or ROLLBACK PREPARED, through any node.
pub(crate) async fn finish(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    identifier: &str,
    commits: bool,
) -> SqlResult<()> {
    let fail = |code, state: &str| {
        SqlError::new(
            code,
            format!("prepared transaction with identifier \"{identifier}\" {state}"),
        )
    };

    // The promoted site has rolled it back.
    if commits {
        shared.engine.check_primary("COMMIT PREPARED")?;
    }
    let missing = || fail(sqlstate::UNDEFINED_OBJECT, "does not exist");
    let busy = || fail(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, "is busy");
    let turn = prepared::take_turn(&shared.engine, identifier).await?.ok_or_else(busy)?;
    let entry = prepared::find(&shared.engine, identifier).await?.ok_or_else(missing)?;

    let view = StatementContext::new(shared.clone(), shared.engine.catalog().current(), Vec::new());
    if view.role != entry.owner && !view.current().is_superuser {
        let message = "permission denied to finish prepared transaction";
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
            .with_hint("Must be superuser or the user that prepared the transaction."));
    }
    // After a recovery its database may be unknown.
    if entry.database != shared.database && view.catalog.database(entry.database).is_some() {
        return Err(SqlError::not_supported("prepared transaction belongs to another database")
            .with_hint(
                "Connect to the database where the transaction was prepared to finish it.",
            ));
    }

    transaction.last_step = Some(Irreversible::begin(shared)?);
    let (status, is_removed) = prepared::end(&shared.engine, &entry, commits).await?;
    turn.rollback().await;
    match status {
        Some(TxnStatus::Committed(_)) if commits => {
            if !is_removed && entry.draw != 0 {
                warn_of_unannounced(shared);
            }
            Ok(())
        }
        Some(TxnStatus::Aborted) if !commits => Ok(()),
        Some(TxnStatus::Pending) => Err(busy()),
        _ => Err(missing()),
    }
}
