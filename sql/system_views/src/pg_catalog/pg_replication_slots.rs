//! `pg_replication_slots`: the slots of the cluster.

use crate::cell::{id, int4, opt_text, text, yes};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use replication::Lsn;
use replication::slot::{self, Slot};
use sql::logical::functions::lsn;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors::from_job;
use types::{Datum, SqlResult};

source! {
    "pg_replication_slots", Items::Later(slots), |found: (Slot, bool), view| {
        slot_name => text(&found.0.name),
        plugin => text(found.0.plugin()),
        slot_type => text("logical"),
        datoid => id(found.0.database),
        database => opt_text(view.catalog.database(found.0.database).map(|found| &found.name)),
        temporary => yes(found.0.owner.is_some()),
        active => yes(pid(&found.0).is_some()),
        active_pid => pid(&found.0).map_or(Datum::Null, int4),
        xmin => Datum::Null,
        catalog_xmin => if found.1 { Datum::Null } else { view.shared.show_snapshot(found.0.confirmed) },
        restart_lsn => if found.1 { Datum::Null } else { lsn(Lsn::behind(found.0.confirmed)) },
        confirmed_flush_lsn => lsn(Lsn::behind(found.0.confirmed)),
        wal_status => text(if found.1 { "lost" } else { "reserved" }),
        safe_wal_size => Datum::Null,
        invalidation_reason => opt_text(found.1.then_some("wal_removed")),
        failover => yes(found.0.has_failover),
    }
}

fn pid(slot: &Slot) -> Option<i32> {
    slot.holder
        .as_ref()
        .map(|holder| &holder.session)
        .or(slot.owner.as_ref())
        .map(|session| session.pid)
}

/// The slots without holders that are silent, each with whether its history is gone.
pub(super) fn slots<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(Slot, bool)>>> {
    let client = view.shared.engine.client();
    let read = async move {
        let (safe_points, slots, now) =
            (client.safe_points().await?, slot::list(client).await?, client.now().await?);
        let shown = |slot: Slot| {
            (
                Slot { holder: slot.active(now).cloned(), ..slot.clone() },
                slot.confirmed < safe_points.of(Some(slot.database)),
            )
        };

        // Those of a dropped database are removed later.
        let has_database = |slot: &Slot| view.catalog.database(slot.database).is_some();
        Ok(slots.into_iter().filter(has_database).map(shown).collect())
    };
    Box::pin(async { read.await.map_err(from_job) })
}
