//! `pg_stat_io`: one row, for sessions. They read no blocks; the storage engine's work is in the metrics.

use crate::cell::{moment, text};
use crate::source::{Items, source};

source! {
    "pg_stat_io", Items::Now(|_, _| vec![()]), |only: (), view| {
        backend_type => text("client backend"),
        object => text("relation"),
        context => text("normal"),
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
