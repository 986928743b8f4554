//! `pg_statio_user_tables`. Blocks are not counted by table.

use super::pg_stat_user_tables::tables;
use crate::cell::{id, text};
use crate::source::{Items, source};
use catalog::Table;
use sql::deparse::sql_names::schema_name;
use std::sync::Arc;

source! {
    "pg_statio_user_tables", Items::Now(tables), |table: Arc<Table>, view| {
        relid => id(table.oid),
        schemaname => text(schema_name(view, table.schema)),
        relname => text(&table.name),
    }
}
