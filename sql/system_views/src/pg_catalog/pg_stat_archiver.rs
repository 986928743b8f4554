//! `pg_stat_archiver`: one row, as PostgreSQL has it with `archive_mode` off.

use crate::cell::{int8, moment};
use crate::source::{Items, source};

source! {
    "pg_stat_archiver", Items::Now(|_, _| vec![()]), |only: (), view| {
        archived_count => int8(0),
        failed_count => int8(0),
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
