//! `pg_stat_checkpointer`: one row. There are no checkpoints; the storage engine writes by itself.

use crate::cell::moment;
use crate::source::{Items, source};

source! {
    "pg_stat_checkpointer", Items::Now(|_, _| vec![()]), |only: (), view| {
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
