//! `pg_stat_activity`: the sessions of this node.

use crate::resolve::statement_context::StatementContext;
use crate::state::listed_session::{Activity, SessionInfo};
use crate::system_views::cell::{id, int4, moment, opt_text, text};
use crate::system_views::source::{Items, source};
use crate::transaction::info::AwaitedLock;
use catalog::PG_READ_ALL_STATS;
use std::sync::Arc;
use std::time::Duration;
use types::{Datum, Inet};

source! {
    "pg_stat_activity",
    Items::Now(|view, _| {
        let sessions = view.shared.engine.sessions().into_iter();
        sessions.map(|session| (session.clone(), session.activity.lock().clone())).collect()
    }),
    |found: ActivityRow, view| {
        datid => id(found.0.database),
        datname => opt_text(view.catalog.database(found.0.database).map(|found| &found.name)),
        pid => int4(found.0.process_id),
        usesysid => id(found.0.role),
        usename => opt_text(view.catalog.role(found.0.role).map(|role| &role.name)),
        application_name => text(&found.1.application_name),
        client_addr => told(found, view, |found| match found.0.connection {
            Some([client, _]) => {
                let address = client.ip().to_canonical();
                let bits = if address.is_ipv4() { 32 } else { 128 };
                Datum::Bytea(Inet { address, bits }.to_bytes().into())
            }
            None => Datum::Null,
        }),
        client_port => told(found, view, |found| match found.0.connection {
            Some([client, _]) => int4(client.port()),
            None => Datum::Null,
        }),
        backend_start => told(found, view, |found| moment(found.0.started_millis)),
        xact_start => told(found, view, |found| match found.1.state {
            "idle" => Datum::Null,
            _ => Datum::Timestamptz(found.0.transaction.began()),
        }),
        wait_event_type => told(found, view, |found| {
            opt_text(wait(found, view).map(|wait| wait.0))
        }),
        wait_event => told(found, view, |found| opt_text(wait(found, view).map(|wait| wait.1))),
        backend_xid => told(found, view, |found| match found.0.transaction.rows.txn() {
            Some(txn) => id(txn.unique() as u32),
            None => Datum::Null,
        }),
        query_start => told(found, view, |found| moment(found.1.query_start_millis)),
        state_change => told(found, view, |found| moment(found.1.query_start_millis)),
        state => told(found, view, |found| text(found.1.state)),
        query => match may_watch(found, view) {
            true => text(found.1.shown_query()),
            false => text("<insufficient privilege>"),
        },
        backend_type => told(found, view, |_| text("client backend")),
    }
}

type ActivityRow = (Arc<SessionInfo>, Activity);

/// What a session does is told to those who may act for its role: statements hold values.
fn may_watch(found: &ActivityRow, view: &StatementContext) -> bool {
    let acting = view.current();
    acting.has(PG_READ_ALL_STATS) || acting.has(found.0.role)
}

fn told(
    found: &ActivityRow,
    view: &StatementContext,
    value: impl FnOnce(&ActivityRow) -> Datum,
) -> Datum {
    if may_watch(found, view) { value(found) } else { Datum::Null }
}

/// A lock request that takes this long waits for another transaction, not for the network.
const LOCK_WAIT_MIN: Duration = Duration::from_millis(10);

/// For what a session waits: the kind of event, and its name.
fn wait(
    (session, activity): &ActivityRow,
    view: &StatementContext,
) -> Option<(&'static str, &'static str)> {
    if activity.state != "active" {
        return Some(("Client", "ClientRead"));
    }
    match session.transaction.awaited() {
        Some(AwaitedLock::Table(..)) => return Some(("Lock", "relation")),
        Some(AwaitedLock::Advisory { .. }) => return Some(("Lock", "advisory")),
        None => {}
    }
    let (since, _) = session.transaction.rows.wanted()?;
    let waited = view.shared.engine.clock().now().since(since);
    (waited >= LOCK_WAIT_MIN).then_some(("Lock", "transactionid"))
}
