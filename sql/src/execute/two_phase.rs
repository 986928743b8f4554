//! PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED.

use super::ending::{commit_error, require_lease, roll_back, run_deferred};
use crate::portal::cursors;
use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::id::Outcome;
use crate::transaction::prepared::{self, Entry};
use base::api::TxnStatus;
use base::{KvError, Version};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// Identifiers have fewer bytes.
const IDENTIFIER_BYTES: usize = 200;

/// Hands a transaction over to the cluster. After an error it is rolled back, unless the error says that this is unknown.
pub(crate) async fn prepare(
    shared: &Arc<SessionState>,
    mut transaction: Box<Transaction>,
    identifier: &str,
) -> SqlResult<()> {
    let entry = match list(shared, &mut transaction, identifier).await {
        Ok(entry) => entry,
        Err(error) => {
            Box::pin(roll_back(shared, transaction)).await;
            return Err(error);
        }
    };

    let Transaction { txn, pins, id, .. } = *transaction;
    let result = txn.prepare(&entry.txn()).await;
    drop(pins);
    let id = id.lock().take();
    let Err(error) = result else {
        id.into_iter().for_each(|id| id.end(Outcome::Unknown));
        shared.guc.lock().commit();
        return Ok(());
    };

    shared.guc.lock().rollback();
    let error = match prepared::end(&shared.engine, &entry, false).await {
        Ok(Some(TxnStatus::Aborted)) => KvError::TxnAborted { txn: entry.txn().anchor.txn },
        _ => error,
    };
    Err(commit_error(shared, error, shared.engine.catalog().current()))
}

/// All that comes before the transaction is prepared.
async fn list(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    identifier: &str,
) -> SqlResult<Entry> {
    run_deferred(shared, transaction).await?;
    check_can_prepare(shared, transaction)?;
    if identifier.len() >= IDENTIFIER_BYTES {
        let message = format!("transaction identifier \"{identifier}\" is too long");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }

    let (engine, catalog) = (&shared.engine, shared.engine.catalog().current());
    let lease = engine.catalog().lease_epoch();
    require_lease(shared, transaction, false)?;
    let written = transaction.txn.write_intents(&prepared::key(identifier)).await;
    let txn = written.map_err(|error| commit_error(shared, error, catalog.clone()))?;

    let pins = transaction.pins.iter();
    let entry = Entry {
        identifier: identifier.to_owned(),
        owner: StatementContext::new(shared.clone(), catalog, Vec::new()).role,
        database: shared.database,
        prepared: shared.guc.lock().derived().types.statement_timestamp,
        number: transaction.id.lock().as_ref().map_or(txn.begun.0, |id| id.number),
        tables: pins.map(|pin| (pin.table(), pin.lock().number().into())).collect(),
        ..Entry::of(&txn)
    };
    prepared::add(engine, &entry, lease).await?;
    Ok(entry)
}

/// Refuses what only a living session can hold or finish.
fn check_can_prepare(shared: &Arc<SessionState>, transaction: &Transaction) -> SqlResult<()> {
    let view = StatementContext::new(
        shared.clone(),
        transaction.changes.over(&shared.engine.catalog().current()),
        Vec::new(),
    );
    let temporary = view.schema_named(&shared.temp_schema_name()).map(|schema| schema.oid);
    let is_temporary =
        |table| view.catalog.table(table).is_some_and(|table| Some(table.schema) == temporary);

    let what = if transaction.pins.tables().chain(transaction.fences.tables()).any(is_temporary) {
        "has operated on temporary objects"
    } else if !cursors::to_hold(shared).is_empty() {
        "has created a cursor WITH HOLD"
    } else if !transaction.exported.is_empty() {
        "has exported snapshots"
    } else if !shared.pending.lock().is_empty() {
        "has executed LISTEN, UNLISTEN, or NOTIFY"
    } else if !transaction.changes.is_empty() || !transaction.fences.is_empty() {
        "has changed definitions or executed LOCK TABLE"
    } else if !shared.transaction.advisory.lock().of_transaction().is_empty() {
        "holds transaction-level advisory locks"
    } else if !transaction.txn.can_prepare() {
        "has read and written at the isolation level SERIALIZABLE"
    } else if shared.is_in_past() {
        "reads the past"
    } else if shared.engine.client().active_version() < Version::SPILL {
        "runs before all nodes are upgraded"
    } else {
        return Ok(());
    };
    Err(SqlError::not_supported(format!("cannot PREPARE a transaction that {what}")))
}

/// COMMIT PREPARED or ROLLBACK PREPARED, through any node.
pub(crate) async fn finish(
    shared: &Arc<SessionState>,
    identifier: &str,
    commits: bool,
) -> SqlResult<()> {
    let fail = |code, state: &str| {
        SqlError::new(
            code,
            format!("prepared transaction with identifier \"{identifier}\" {state}"),
        )
    };
    let missing = || fail(sqlstate::UNDEFINED_OBJECT, "does not exist");
    let entry = prepared::find(&shared.engine, identifier).await?.ok_or_else(missing)?;

    let view = StatementContext::new(shared.clone(), shared.engine.catalog().current(), Vec::new());
    if view.role != entry.owner && !view.current().is_superuser {
        let message = "permission denied to finish prepared transaction";
        return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
            .with_hint("Must be superuser or the user that prepared the transaction."));
    }
    if entry.database != shared.database {
        return Err(SqlError::not_supported("prepared transaction belongs to another database")
            .with_hint(
                "Connect to the database where the transaction was prepared to finish it.",
            ));
    }

    match prepared::end(&shared.engine, &entry, commits).await? {
        Some(TxnStatus::Committed(_)) if commits => Ok(()),
        Some(TxnStatus::Aborted) if !commits => Ok(()),
        Some(TxnStatus::Pending) => {
            Err(fail(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, "is busy"))
        }
        _ => Err(missing()),
    }
}
