//! `pg_relation_size` and its kin: how many bytes relations take, estimated by the rows that ANALYZE has
//! counted. A table lies on several nodes, each with other copies, so there is no single true number.

use crate::resolve::statement_context::StatementContext;
use catalog::{Column, Index, Oid, Relation, Table};
use types::Datum;

/// Sizes are whole pages, as in PostgreSQL.
const PAGE_BYTES: u64 = 8192;

/// What a row takes besides its values.
const ROW_BYTES: u64 = 28;

/// The same for an entry of an index.
const ENTRY_BYTES: u64 = 12;

/// A value whose type has no fixed length.
const VALUE_BYTES: u64 = 32;

/// The answer of such a function; NULL when there is nothing of this name or OID.
pub(super) fn size(view: &StatementContext, function: &str, object: Option<&Datum>) -> Datum {
    let bytes = match function {
        // There is one tablespace, which has all tables.
        "pg_tablespace_size" => Some(view.catalog.tables().map(|table| whole(view, table)).sum()),
        "pg_database_size" => database(view, object).map(|database| all_tables(view, database)),
        _ => match object {
            Some(Datum::Oid(oid)) => relation(view, function, *oid),
            _ => None,
        },
    };
    bytes.map_or(Datum::Null, |bytes: u64| Datum::Int8(bytes as i64))
}

fn database(view: &StatementContext, object: Option<&Datum>) -> Option<Oid> {
    let found = match object? {
        Datum::Oid(oid) => view.catalog.database(*oid)?,
        Datum::Text(name) => view.catalog.database_named(name)?,
        _ => return None,
    };
    Some(found.oid)
}

/// All tables of a database with their indexes.
fn all_tables(view: &StatementContext, database: Oid) -> u64 {
    let is_in =
        |schema| view.catalog.schema(schema).is_some_and(|found| found.database == database);
    let tables = view.catalog.tables().filter(|table| is_in(table.schema));
    tables.map(|table| whole(view, table)).sum()
}

fn relation(view: &StatementContext, function: &str, oid: Oid) -> Option<u64> {
    Some(match (view.catalog.relation_by_oid(oid)?, function) {
        (Relation::Table(table), "pg_total_relation_size") => whole(view, &table),
        (Relation::Table(table), "pg_indexes_size") => indexes(view, &table),
        (Relation::Table(table), _) => rows(view, &table),
        (_, "pg_indexes_size") | (Relation::View(_), _) => 0,
        (Relation::Index(table, index), _) => {
            table.index_by_oid(index).map_or(0, |index| entries(view, &table, index))
        }
        // In PostgreSQL a sequence fills one page.
        (Relation::Sequence(_), _) => PAGE_BYTES,
    })
}

fn whole(view: &StatementContext, table: &Table) -> u64 {
    rows(view, table) + indexes(view, table)
}

fn indexes(view: &StatementContext, table: &Table) -> u64 {
    table.all_indexes().map(|index| entries(view, table, index)).sum()
}

fn rows(view: &StatementContext, table: &Table) -> u64 {
    let values: u64 = table.visible_columns().map(width).sum();
    let rows = counted(view, table);
    (rows * (ROW_BYTES + values)).next_multiple_of(PAGE_BYTES)
}

fn entries(view: &StatementContext, table: &Table, index: &Index) -> u64 {
    let columns = index.columns.iter().filter_map(|key| table.column(key.column));
    let values: u64 = columns.map(width).sum();
    let rows = counted(view, table);
    // The first page says where the tree begins.
    PAGE_BYTES + (rows * (ENTRY_BYTES + values)).next_multiple_of(PAGE_BYTES)
}

/// The rows of a partitioned table are those of its partitions.
fn counted(view: &StatementContext, table: &Table) -> u64 {
    match table.is_partitioned() {
        true => 0,
        false => view.counted_rows(table.oid).unwrap_or_default(),
    }
}

fn width(column: &Column) -> u64 {
    let length = types::type_by_oid(column.ty.oid).map_or(0, |known| known.len);
    u64::try_from(length).ok().filter(|length| *length > 0).unwrap_or(VALUE_BYTES)
}
