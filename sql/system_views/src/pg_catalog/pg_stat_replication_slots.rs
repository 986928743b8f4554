//! `pg_stat_replication_slots`: what was decoded for each slot.

use super::pg_replication_slots::slots;
use crate::cell::{int8, moment, text};
use crate::source::{Items, source};
use replication::slot::Slot;
use types::Datum;

source! {
    "pg_stat_replication_slots", Items::Later(slots), |found: (Slot, bool), _view| {
        slot_name => text(&found.0.name),
        spill_txns => int8(found.0.statistics.spill_txns),
        spill_count => int8(found.0.statistics.spill_count),
        spill_bytes => int8(found.0.statistics.spill_bytes),
        stream_txns => int8(0),
        stream_count => int8(0),
        stream_bytes => int8(0),
        total_txns => int8(found.0.statistics.total_txns),
        total_bytes => int8(found.0.statistics.total_bytes),
        stats_reset => found.0.statistics.reset.map_or(Datum::Null, moment),
    }
}
