//! `pg_logical_emit_message`: a message for the consumers of a database's slots.
//!
//! A transactional message is an entry of its transaction's change log. Any other one commits at once, in a log of its own.

use super::functions::lsn;
use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use crate::state::{errors, past};
use crate::transaction::Transaction;
use base::change_log::EmittedMessage;
use base::{KvResult, Version};
use bytes::Bytes;
use executor::{ExecResult, TxnOwner};
use plan::catalog_view::HostFunction;
use replication::Lsn;
use types::{Datum, Oid, SqlType, oid};

pub(crate) const NAME: &str = "pg_logical_emit_message";

/// Those of both versions, for a text and for bytes.
pub(super) fn declarations() -> impl Iterator<Item = HostFunction> {
    let declare =
        |args: &[Oid]| HostFunction::new("pg_catalog", NAME, args, SqlType::new(oid::PG_LSN));
    [oid::TEXT, oid::BYTEA].into_iter().flat_map(move |content| {
        let newer = HostFunction {
            names: ["transactional", "prefix", "message", "flush"].map(String::from).into(),
            defaults: vec!["false".into()],
            ..declare(&[oid::BOOL, oid::TEXT, content, oid::BOOL])
        };
        [declare(&[oid::BOOL, oid::TEXT, content]), newer]
    })
}

/// Answers the position of the message. `flush` changes nothing: every commit is durable.
pub(crate) async fn emit(
    view: &StatementContext,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> ExecResult<Datum> {
    let (is_transactional, prefix, content) = match args {
        [.., Datum::Null] => return Ok(Datum::Null),
        [Datum::Bool(flag), Datum::Text(prefix), Datum::Bytea(bytes), ..] => {
            (*flag, prefix.to_string(), bytes.clone())
        }
        [Datum::Bool(flag), Datum::Text(prefix), Datum::Text(text), ..] => {
            (*flag, prefix.to_string(), Bytes::copy_from_slice(text.as_bytes()))
        }
        _ => return Ok(Datum::Null),
    };

    let (shared, client) = (&view.shared, view.shared.engine.client());
    shared.engine.require_version(Version::OUTPUT_PLUGINS, NAME)?;
    shared.engine.check_primary(NAME)?;
    if shared.is_in_past() {
        return Err(past::unchangeable("a write").into());
    }

    let mut message = EmittedMessage { position: None, prefix, content: content.into() };
    let to_sql = |error| errors::from_kv(error, &view.catalog);
    if !is_transactional {
        return Ok(lsn(commit_alone(shared, message).await.map_err(to_sql)?));
    }

    let transaction = Transaction::behind(txn).ok_or_else(|| errors::not_callable(NAME))?;
    let position = client.now().await.map_err(to_sql)?;
    message.position = Some(position);
    transaction.txn.log_message(shared.database, message);
    transaction.txn.spill_log().await.map_err(to_sql)?;
    Ok(lsn(Lsn(position.0)))
}

async fn commit_alone(shared: &SessionState, message: EmittedMessage) -> KvResult<Lsn> {
    let slot = shared.transaction.id.lock().clone();
    let xid = slot.lock().as_ref().map(|id| id.number);

    let mut txn = jobs::rows::begin(shared.engine.client());
    txn.log_message(shared.database, message);
    txn.write_log(shared.database, std::future::ready(Ok(xid)), shared.is_subscriber()).await?;
    Ok(Lsn::behind(txn.commit().await?.expect("a commit with a write has a timestamp")))
}
