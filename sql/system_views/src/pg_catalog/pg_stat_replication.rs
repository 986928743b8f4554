//! `pg_stat_replication`: the connections that stream a slot, on any node.

use super::pg_replication_slots::slots;
use crate::cell::{id, int4, moment, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::PG_READ_ALL_STATS;
use replication::Lsn;
use replication::slot::Holder;
use sql::logical::functions::lsn;
use sql::resolve::statement_context::StatementContext;
use std::net::SocketAddr;
use types::{Datum, Inet, Interval, SqlResult};

/// A sender that is so many milliseconds behind is catching up.
const CATCHING_UP_MS: u64 = 2_000;

source! {
    "pg_stat_replication", Items::Later(senders), |holder: Holder, view| {
        pid => int4(holder.session.pid),
        usesysid => id(holder.role),
        usename => opt_text(view.catalog.role(holder.role).map(|role| &role.name)),
        application_name => text(&holder.application),
        client_addr => told(view, holder.client.parse().map_or(Datum::Null, address)),
        client_port => told(view, holder.client.parse().map_or(Datum::Null, |own: SocketAddr| int4(own.port()))),
        backend_start => told(view, moment(holder.started)),
        backend_xmin => Datum::Null,
        state => told(view, text(if behind(holder, holder.sent) > CATCHING_UP_MS { "catchup" } else { "streaming" })),
        sent_lsn => told(view, position(holder.sent)),
        write_lsn => told(view, position(holder.written)),
        flush_lsn => told(view, position(holder.flushed)),
        replay_lsn => told(view, position(holder.applied)),
        write_lag => told(view, lag(holder, holder.written)),
        flush_lag => told(view, lag(holder, holder.flushed)),
        replay_lag => told(view, lag(holder, holder.applied)),
        sync_priority => told(view, int4(0)),
        sync_state => told(view, text("async")),
        reply_time => told(view, if holder.replied == 0 { Datum::Null } else { moment(holder.replied) }),
    }
}

fn senders<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Holder>>> {
    let slots = slots(view, wanted);
    Box::pin(async {
        Ok(slots
            .await?
            .into_iter()
            .filter_map(|(slot, _)| slot.holder)
            .filter(|own| own.started > 0)
            .collect())
    })
}

fn told(view: &StatementContext, value: Datum) -> Datum {
    if view.current().has(PG_READ_ALL_STATS) { value } else { Datum::Null }
}

fn address(client: SocketAddr) -> Datum {
    let address = client.ip().to_canonical();
    Datum::Bytea(Inet { address, bits: if address.is_ipv4() { 32 } else { 128 } }.to_bytes().into())
}

fn position(position: u64) -> Datum {
    if position == 0 { Datum::Null } else { lsn(Lsn(position)) }
}

/// Positions are timestamps, so their distance is a time.
fn behind(holder: &Holder, position: u64) -> u64 {
    holder.renewed.millis().saturating_sub(Lsn(position).timestamp().millis())
}

fn lag(holder: &Holder, position: u64) -> Datum {
    let micros = behind(holder, position) as i64 * 1000;
    if position == 0 { Datum::Null } else { Datum::Interval(Interval::new(0, 0, micros)) }
}
