//! `pg_stat_database_conflicts`: statements that have failed because of a standby's replay.

use super::pg_database::databases;
use crate::cell::{id, int8, text};
use crate::source::{Items, source};
use catalog::Database;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::Datum;

source! {
    "pg_stat_database_conflicts", Items::Now(databases), |database: Arc<Database>, view| {
        datid => id(database.oid),
        datname => text(&database.name),
        confl_tablespace => conflicts(view),
        confl_lock => conflicts(view),
        confl_snapshot => conflicts(view),
        confl_bufferpin => conflicts(view),
        confl_deadlock => conflicts(view),
        confl_active_logicalslot => conflicts(view),
    }
}

/// A primary has none, and a standby does not count them.
pub(super) fn conflicts(view: &StatementContext) -> Datum {
    if view.shared.engine.catalog().is_standby() { Datum::Null } else { int8(0) }
}
