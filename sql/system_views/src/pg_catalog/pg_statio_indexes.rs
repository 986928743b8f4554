//! `pg_statio_all_indexes` and `pg_statio_user_indexes`. Blocks are not counted by index.

use super::pg_index::{IndexRow, indexes};
use super::pg_stat_user_indexes::of_users;
use crate::cell::{id, text};
use crate::source::{Cell, Items, Relation};
use sql::deparse::sql_names::schema_name;

pub(crate) static ALL: Relation<IndexRow> =
    Relation::new("pg_statio_all_indexes", Items::Now(indexes), CELLS);

pub(crate) static OF_USERS: Relation<IndexRow> =
    Relation::new("pg_statio_user_indexes", Items::Now(of_users), CELLS);

const CELLS: &[(&str, Cell<IndexRow>)] = &[
    ("relid", |row, _| id(row.table.oid)),
    ("indexrelid", |row, _| id(row.index().oid)),
    ("schemaname", |row, view| text(schema_name(view, row.table.schema))),
    ("relname", |row, _| text(&row.table.name)),
    ("indexrelname", |row, _| text(&row.index().name)),
];
