//! `pg_stat_activity`: the sessions of all nodes.

use crate::cell::{id, int4, moment, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::{Oid, PG_READ_ALL_STATS};
use sql::monitor::sessions::{self, SessionReport, Wait};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, Inet, SqlResult};

source! {
    "pg_stat_activity", Items::Later(all), |found: SessionReport, view| {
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
        xact_start => told(found, view, (found.state != "idle").then(|| match found.transaction_started {
            // Its statement has not begun the transaction yet.
            0 => moment(found.query_started.max(found.started)),
            started => Datum::Timestamptz(started),
        })),
        wait_event_type => told(found, view, wait(found).map(|wait| text(wait.0))),
        wait_event => told(found, view, wait(found).map(|wait| text(wait.1))),
        backend_xid => told(found, view, found.txn.map(|txn| id(txn.unique() as u32))),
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
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<SessionReport>>> {
    Box::pin(async { Ok(sessions::of_cluster(&view.shared, false).await) })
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
