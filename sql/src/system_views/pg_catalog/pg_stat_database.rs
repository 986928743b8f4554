//! `pg_stat_database`.

use super::pg_database::databases;
use crate::system_views::cell::{id, int4, text};
use crate::system_views::source::{Items, source};
use catalog::Database;
use std::sync::Arc;

source! {
    "pg_stat_database", Items::Now(databases), |database: Arc<Database>, view| {
        datid => id(database.oid),
        datname => text(&database.name),
        numbackends => {
            let sessions = view.shared.engine.sessions();
            int4(sessions.iter().filter(|session| session.database == database.oid).count())
        },
    }
}
