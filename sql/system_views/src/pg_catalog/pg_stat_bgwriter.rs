//! `pg_stat_bgwriter`: one row. There are no checkpoints; the storage engine writes by itself.

use crate::cell::moment;
use crate::source::{Items, source};

source! {
    "pg_stat_bgwriter", Items::Now(|_, _| vec![()]), |only: (), view| {
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
