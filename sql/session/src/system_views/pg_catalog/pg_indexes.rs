//! `pg_indexes`.

use super::pg_index::{IndexRow, indexes};
use crate::system_views::cell::text;
use crate::system_views::index_text::index_definition;
use crate::system_views::own::schema_name;
use crate::system_views::source::{Items, source};

source! {
    "pg_indexes", Items::Now(indexes), |found: IndexRow, view| {
        schemaname => text(schema_name(view, found.table.schema)),
        tablename => text(&found.table.name),
        indexname => text(&found.index().name),
        indexdef => text(index_definition(view, &found.table, found.index(), false)),
    }
}
