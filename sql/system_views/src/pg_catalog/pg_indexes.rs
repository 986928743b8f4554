//! `pg_indexes`.

use super::pg_index::{IndexRow, indexes};
use crate::cell::{opt_text, text};
use crate::own;
use crate::source::{Items, source};
use sql::deparse::index_text::index_definition;
use sql::deparse::sql_names::schema_name;

source! {
    "pg_indexes", Items::Now(indexes), |found: IndexRow, view| {
        schemaname => text(schema_name(view, found.table.schema)),
        tablename => text(&found.table.name),
        indexname => text(&found.index().name),
        tablespace => opt_text(own::tablespace_name(view, &found.table)),
        indexdef => text(index_definition(view, &found.table, found.index(), false)),
    }
}
