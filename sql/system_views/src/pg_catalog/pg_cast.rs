//! `pg_cast`: the casts of users. PostgreSQL's own are in `recorded`.

use crate::cell::{id, letter};
use crate::source::{Items, ScanRequest, source};
use catalog::{Cast, CastApplies};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_cast", Items::Now(written), |cast: Arc<Cast>, view| {
        oid => id(cast.oid),
        castsource => id(cast.source),
        casttarget => id(cast.target),
        castfunc => id(cast.function),
        castcontext => letter(match cast.applies {
            CastApplies::WhenWritten => 'e',
            CastApplies::InAssignments => 'a',
            CastApplies::Everywhere => 'i',
        }),
        castmethod => letter(match cast.function {
            0 if cast.is_relabel => 'b',
            0 => 'i',
            _ => 'f',
        }),
    }
}

fn written(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<Cast>> {
    let casts = view.catalog.all::<Cast>();
    casts.filter(|cast| cast.database == view.shared.database).cloned().collect()
}
