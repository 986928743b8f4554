//! `pg_stat_ssl`: how the sessions of this node are encrypted.

use crate::cell::{int4, text, yes};
use crate::source::{Items, source};
use catalog::PG_READ_ALL_STATS;
use sql::common::api::{ClientCertificate, TlsInfo};
use sql::resolve::statement_context::StatementContext;
use sql::state::listed_session::SessionInfo;
use std::sync::Arc;
use types::{Datum, numeric};

source! {
    "pg_stat_ssl", Items::Now(|view, _| view.shared.engine.sessions()),
    |session: Arc<SessionInfo>, view| {
        pid => int4(session.process_id),
        ssl => if may_watch(session, view) { yes(session.tls.is_some()) } else { Datum::Null },
        version => of_tls(session, view, |tls| text(tls.version)),
        cipher => of_tls(session, view, |tls| text(tls.cipher)),
        bits => of_tls(session, view, |tls| int4(tls.bits)),
        client_dn => of_client(session, view, |client| text(&client.subject)),
        client_serial => of_client(session, view, |client| {
            numeric::parse(&client.serial).map_or(Datum::Null, |n| Datum::Numeric(Arc::new(n)))
        }),
        issuer_dn => of_client(session, view, |client| text(&client.issuer)),
    }
}

fn may_watch(session: &SessionInfo, view: &StatementContext) -> bool {
    let acting = view.current();
    acting.has(PG_READ_ALL_STATS) || acting.has(session.role)
}

fn of_tls(
    session: &SessionInfo,
    view: &StatementContext,
    value: impl FnOnce(&TlsInfo) -> Datum,
) -> Datum {
    session.tls.as_deref().filter(|_| may_watch(session, view)).map_or(Datum::Null, value)
}

fn of_client(
    session: &SessionInfo,
    view: &StatementContext,
    value: impl FnOnce(&ClientCertificate) -> Datum,
) -> Datum {
    of_tls(session, view, |tls| tls.client.as_ref().map_or(Datum::Null, value))
}
