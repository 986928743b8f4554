//! `pg_stat_bgwriter`: one row. There are no checkpoints; the storage engine writes by itself.

use crate::system_views::cell::moment;
use crate::system_views::source::{Items, source};

source! {
    "pg_stat_bgwriter", Items::Now(|_, _| vec![()]), |only: (), view| {
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
