//! `pg_stat_checkpointer`: one row. There are no checkpoints; the storage engine writes by itself.

use crate::cell::{int8, moment};
use crate::source::{Items, source};
use types::Datum;

source! {
    "pg_stat_checkpointer", Items::Now(|_, _| vec![()]), |only: (), view| {
        num_timed => int8(0),
        num_requested => int8(0),
        num_done => int8(0),
        restartpoints_timed => int8(0),
        restartpoints_req => int8(0),
        restartpoints_done => int8(0),
        write_time => Datum::Float8(0.0),
        sync_time => Datum::Float8(0.0),
        buffers_written => int8(0),
        slru_written => int8(0),
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
