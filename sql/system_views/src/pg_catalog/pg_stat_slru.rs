//! `pg_stat_slru`: PostgreSQL's caches for the states of transactions. There are none here, so nothing is
//! counted.

use crate::cell::{moment, text};
use crate::source::{Items, source};

const CACHES: [&str; 8] = [
    "CommitTs",
    "MultiXactMember",
    "MultiXactOffset",
    "Notify",
    "Serial",
    "Subtrans",
    "Xact",
    "other",
];

source! {
    "pg_stat_slru", Items::Now(|_, _| CACHES.to_vec()), |cache: &'static str, view| {
        name => text(cache),
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
