//! `pg_tables`.

use crate::cell::{opt_text, text, yes};
use crate::own::{self, role_name};
use crate::shape::is_view;
use crate::source::{Items, source};
use catalog::Table;
use sql::deparse::sql_names::schema_name;
use std::sync::Arc;

source! {
    "pg_tables",
    Items::Now(|view, wanted| {
        let named = own::relations_in(view, wanted, &["tablename"]);
        let mut tables = own::tables(view, named.as_deref());
        tables.retain(|table| !is_view(table) && table.materialized.is_none() && !table.is_foreign());
        tables
    }),
    |table: Arc<Table>, view| {
        schemaname => text(schema_name(view, table.schema)),
        tablename => text(&table.name),
        tableowner => opt_text(role_name(view, table.owner)),
        tablespace => opt_text(own::tablespace_name(view, table)),
        hasindexes => yes(table.all_indexes().next().is_some()),
        hastriggers => yes(!table.foreign_keys.is_empty() || !table.triggers.is_empty()),
    }
}
