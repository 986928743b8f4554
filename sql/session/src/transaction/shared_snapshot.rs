//! Snapshots that one transaction gives to another: `pg_export_snapshot()` and SET TRANSACTION SNAPSHOT.
//! The identifier holds the snapshot's timestamp, so it means the same on every node. It is also easy to make up, so
//! only superusers import one that no session of the database exports.

use super::Transaction;
use crate::monitor::{Answer, Question};
use crate::state::engine::Engine;
use crate::state::errors;
use crate::state::identity::is_superuser_role;
use crate::state::session_state::SessionState;
use base::Timestamp;
use catalog::Oid;
use executor::{ExecError, TxnOwner};
use std::sync::{Arc, Weak};
use txn::Txn;
use types::{Datum, SqlError};

/// A snapshot can be imported until this is dropped.
pub(crate) struct Export {
    /// Garbage collection keeps what a reader may read.
    _reader: Txn,
    _listed: Arc<Timestamp>,
}

/// The snapshots that a session exports.
#[derive(Default)]
pub(crate) struct Exports {
    of_transaction: Vec<Weak<Timestamp>>,
    /// That of the last slot that it has created.
    of_slot: Option<Timestamp>,
}

fn change_exports(shared: &SessionState, change: impl FnOnce(&mut Exports)) {
    if let Some(session) = shared.engine.sessions.lock().get(&shared.session_id) {
        change(&mut session.exports.lock());
    }
}

/// `pg_export_snapshot()`: an identifier that is good until the transaction ends.
pub(crate) async fn export(
    shared: &SessionState,
    txn: &mut dyn TxnOwner,
) -> Result<Datum, ExecError> {
    let Some(transaction) = Transaction::behind(txn) else {
        return Err(SqlError::not_supported("a snapshot cannot be exported here").into());
    };
    let to_sql = |error| errors::from_kv(error, &shared.engine.catalog().current());
    let at = transaction.txn.snapshot().await.map_err(to_sql)?;

    let (reader, listed) = (transaction.txn.reader().await.map_err(to_sql)?, Arc::new(at));

    // A snapshot of the past is only for sessions that are there too, under the privileges that count there.
    if !shared.is_in_past() {
        change_exports(shared, |exports| {
            if transaction.exported.is_empty() {
                exports.of_transaction.clear();
            }
            exports.of_transaction.push(Arc::downgrade(&listed));
        });
    }
    transaction.exported.push(Export { _reader: reader, _listed: listed });
    Ok(Datum::Text(identifier(at).into()))
}

/// Exports the snapshot of a new slot, and answers its identifier.
pub(crate) fn export_slot(shared: &SessionState, at: Timestamp) -> String {
    change_exports(shared, |exports| exports.of_slot = Some(at));
    identifier(at)
}

/// True if a session of this node exports the snapshot.
pub(crate) fn is_exported(engine: &Engine, database: Oid, at: Timestamp) -> bool {
    engine.sessions().iter().filter(|session| session.database == database).any(|session| {
        let exports = session.exports.lock();
        exports.of_slot == Some(at)
            || exports.of_transaction.iter().filter_map(Weak::upgrade).any(|own| *own == at)
    })
}

pub(crate) async fn may_import(shared: &SessionState, at: Timestamp) -> bool {
    let engine = &shared.engine;
    let is_privileged = shared.is_in_past()
        || is_superuser_role(&engine.catalog().current(), shared.identity().current);

    if is_privileged || is_exported(engine, shared.database, at) {
        return true;
    }
    let answers = engine.ask(Question::Exports(shared.database, at)).await;
    answers.iter().any(|(_, answer)| matches!(answer, Some(Answer::Exported)))
}

/// What SET TRANSACTION SNAPSHOT takes for a timestamp.
fn identifier(Timestamp(at): Timestamp) -> String {
    format!("{:08X}-{:08X}-1", at >> 32, at as u32)
}
