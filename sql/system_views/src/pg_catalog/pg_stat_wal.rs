//! `pg_stat_wal`: one row. The storage engine has a log of its own, which is not counted here.

use crate::cell::moment;
use crate::source::{Items, source};

source! {
    "pg_stat_wal", Items::Now(|_, _| vec![()]), |only: (), view| {
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
