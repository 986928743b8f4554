//! `pg_stat_bgwriter`: one row. There are no checkpoints and no shared buffers, so 0 is right. postgres_exporter
//! fails for a NULL here.

use crate::cell::{int8, moment};
use crate::source::{Items, source};
use types::Datum;

source! {
    "pg_stat_bgwriter", Items::Now(|_, _| vec![()]), |only: (), view| {
        checkpoints_timed => int8(0),
        checkpoints_req => int8(0),
        checkpoint_write_time => Datum::Float8(0.0),
        checkpoint_sync_time => Datum::Float8(0.0),
        buffers_checkpoint => int8(0),
        buffers_clean => int8(0),
        maxwritten_clean => int8(0),
        buffers_backend => int8(0),
        buffers_backend_fsync => int8(0),
        buffers_alloc => int8(0),
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
