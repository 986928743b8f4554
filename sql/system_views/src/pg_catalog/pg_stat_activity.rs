//! `pg_stat_activity`: the sessions of all nodes.

use crate::cell::{id, int4, moment, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, TxnId};
use catalog::{Oid, PG_READ_ALL_STATS};
use sql::monitor::sessions::{self, SessionReport, Wait};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, Inet, SqlResult};

source! {
    "pg_stat_activity", Items::Later(all), |found: Arc<SessionReport>, view| {
        datid => id(found.database),
        datname => database_name(view, found.database),
        pid => int4(found.pid),
        usesysid => id(found.role),
        usename => opt_text(view.catalog.role(found.role).map(|role| &role.name)),
        application_name => text(&found.application),
        client_addr => told(found, view, found.client.map(|client| {
            let address = client.ip().to_canonical();
            let bits = if address.is_ipv4() { 32 } else { 128 };
            Datum::Bytea(Inet { address, bits }.to_bytes().into())
        })),
        // -1 stands for a Unix-domain socket.
        client_port => told(found, view, Some(Datum::Int4(found.client.map_or(-1, |client| client.port().into())))),
        backend_start => told(found, view, Some(moment(found.started))),
        xact_start => told(found, view, (found.state != "idle").then(|| Datum::Timestamptz(transaction_start(found)))),
        wait_event_type => told(found, view, wait(found).map(|wait| text(wait.0))),
        wait_event => told(found, view, wait(found).map(|wait| text(wait.1))),
        // Every role sees these two.
        backend_xid => found.txn.map_or(Datum::Null, |txn| xid(view, txn, transaction_start(found))),
        backend_xmin => found.snapshot.0.map_or(Datum::Null, |at| view.shared.show_snapshot(at)),
        query_id => told(found, view, found.query_id.0.map(Datum::Int8)),
        query_start => told(found, view, (found.query_started > 0).then(|| moment(found.query_started))),
        state_change => told(found, view, Some(moment(found.state_changed.max(found.started)))),
        state => told(found, view, Some(text(&found.state))),
        query => text(if may_watch(view, found.role) { &found.query } else { HIDDEN }),
        backend_type => told(found, view, Some(text("client backend"))),
    }
}

/// What stands for the statement of another role.
pub(crate) const HIDDEN: &str = "<insufficient privilege>";

pub(super) fn all<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Arc<SessionReport>>>> {
    let pids = wanted.oids("pid");
    Box::pin(async move {
        let sessions = sessions::for_view(&view.shared, false).await;
        let Some(pids) = pids else { return Ok(sessions.all.clone()) };
        Ok(pids.into_iter().filter_map(|pid| sessions.with_pid(pid.into()).cloned()).collect())
    })
}

/// Microseconds since 2000.
pub(super) fn transaction_start(found: &SessionReport) -> i64 {
    match found.transaction_started {
        // Its statement has not begun the transaction yet.
        0 => found.query_started.max(found.started) as i64 * 1000 - replication::EPOCH_MICROS,
        started => started,
    }
}

/// The number of a transaction that has begun at this time.
pub(super) fn xid(view: &StatementContext, txn: TxnId, started: i64) -> Datum {
    view.shared.show_xid(txn.unique() as u32, view.shared.engine.timestamp_at(started))
}

pub(super) fn database_name(view: &StatementContext, database: Oid) -> Datum {
    opt_text(view.catalog.database(database).map(|found| &found.name))
}

/// What a role does is told to those who may act for it: statements hold values.
pub(crate) fn may_watch(view: &StatementContext, role: Oid) -> bool {
    let acting = view.current();
    acting.has(PG_READ_ALL_STATS) || acting.has(role)
}

pub(super) fn told(found: &SessionReport, view: &StatementContext, value: Option<Datum>) -> Datum {
    value.filter(|_| may_watch(view, found.role)).unwrap_or(Datum::Null)
}

/// The kind of event, and its name.
fn wait(found: &SessionReport) -> Option<(&'static str, &'static str)> {
    if found.state != "active" {
        return Some(("Client", "ClientRead"));
    }
    Some(match found.wait? {
        Wait::Request => ("IPC", "ClusterRequest"),
        Wait::Row => ("Lock", "transactionid"),
        Wait::Table(..) => ("Lock", "relation"),
        Wait::Advisory(..) => ("Lock", "advisory"),
    })
}
