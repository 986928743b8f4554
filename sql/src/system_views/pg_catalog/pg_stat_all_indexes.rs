//! `pg_stat_all_indexes`. Scans are not counted by index.

use super::pg_index::{IndexRow, indexes};
use crate::system_views::cell::{id, text};
use crate::system_views::own::schema_name;
use crate::system_views::source::{Items, source};

source! {
    "pg_stat_all_indexes", Items::Now(indexes), |found: IndexRow, view| {
        relid => id(found.table.oid),
        indexrelid => id(found.index().oid),
        schemaname => text(schema_name(view, found.table.schema)),
        relname => text(&found.table.name),
        indexrelname => text(&found.index().name),
    }
}
