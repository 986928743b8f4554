//! `pg_relation_size` and its kin: the store's estimate for one replica, compressed and with old versions.

use base::layout::{CHUNK_INDEX, PRIMARY_INDEX};
use catalog::{Index, Oid, Relation, Table, TableKind};
use sql::monitor::{Answer, Question, gather};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::Datum;

/// Sizes are whole pages, as in PostgreSQL.
const PAGE_BYTES: u64 = 8192;

/// A statement that has asked for so many indexes probably wants many more.
const PREFETCH_FROM: usize = 128;

/// The answer of such a function; NULL when there is nothing of this name or OID.
pub(crate) async fn size(view: &StatementContext, function: &str, object: Option<&Datum>) -> Datum {
    measure(view, asked_tables(view, function, object)).await;
    let bytes = match function {
        "pg_tablespace_size" => tablespace(view, object)
            .map(|tables| tables.iter().map(|table| whole(view, table)).sum()),
        "pg_database_size" => database(view, object).map(|database| all_tables(view, database)),
        _ => match object {
            Some(Datum::Oid(oid)) if sql::resolve::toast::by_oid(view, *oid).is_some() => Some(0),
            Some(Datum::Oid(oid)) => relation(view, function, *oid),
            _ => None,
        },
    };
    bytes.map_or(Datum::Null, |bytes: u64| Datum::Int8(bytes as i64))
}

/// The tables in a tablespace.
fn tablespace<'v>(
    view: &'v StatementContext,
    object: Option<&Datum>,
) -> Option<Vec<&'v Arc<Table>>> {
    let found = match object? {
        Datum::Oid(oid) => view.catalog.tablespace(*oid)?,
        Datum::Text(name) => view.catalog.tablespace_named(name)?,
        _ => return None,
    };
    Some(
        view.catalog
            .tables()
            .filter(|table| view.catalog.tablespace_of(table) == found.oid)
            .collect(),
    )
}

fn asked_tables<'v>(
    view: &'v StatementContext,
    function: &str,
    object: Option<&Datum>,
) -> Vec<&'v Arc<Table>> {
    match (function, object) {
        ("pg_tablespace_size", _) => tablespace(view, object).unwrap_or_default(),
        ("pg_database_size", _) => {
            database(view, object).map_or_else(Vec::new, |database| tables_in(view, database))
        }
        (_, Some(Datum::Oid(oid))) => {
            let owner = view.catalog.object_with(*oid);
            owner.and_then(|owner| view.catalog.table(owner.oid())).into_iter().collect()
        }
        _ => Vec::new(),
    }
}

/// Those that the statement has not measured yet. If it keeps asking, others are added, and their number grows geometrically.
fn unmeasured<'v>(
    view: &'v StatementContext,
    mut tables: Vec<&'v Arc<Table>>,
) -> Vec<&'v Arc<Table>> {
    let statement = view.shared.settings().statement_timestamp;
    let mut known = view.shared.sizes.lock();
    if known.0 != statement {
        *known = (statement, Default::default());
    }

    let is_missing = |table: &&Arc<Table>| {
        table.kind != TableKind::Virtual
            && !known.1.contains_key(&(table.storage_id, PRIMARY_INDEX))
    };
    tables.retain(is_missing);
    if known.1.len() >= PREFETCH_FROM
        && let [only] = tables[..]
    {
        let others = view.catalog.tables().filter(is_missing);
        let others =
            others.filter(|own| own.oid != only.oid && !view.is_in_other_database(own.oid));
        tables.extend(others.take(known.1.len()));
    }
    tables
}

/// Asks the nodes for the sizes of these tables, once in a statement.
async fn measure(view: &StatementContext, tables: Vec<&Arc<Table>>) {
    let tables = unmeasured(view, tables);
    if tables.is_empty() {
        return;
    }

    let ids = |table: &Table| {
        table
            .secondary_indexes()
            .map(|index| index.id)
            .chain([PRIMARY_INDEX, CHUNK_INDEX])
            .map(|id| (table.storage_id, id))
            .collect::<Vec<_>>()
    };
    let mut sizes: Vec<((u32, u16), u64)> =
        tables.into_iter().flat_map(|table| ids(table)).map(|id| (id, 0)).collect();

    for (_, answer) in
        gather(&view.shared, Question::Sizes(sizes.iter().map(|(id, _)| *id).collect())).await
    {
        if let Answer::Sizes(own) = answer {
            sizes.iter_mut().zip(own).for_each(|((_, sum), bytes)| *sum += bytes);
        }
    }
    view.shared.sizes.lock().1.extend(sizes);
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
    tables_in(view, database).into_iter().map(|table| whole(view, table)).sum()
}

fn tables_in(view: &StatementContext, database: Oid) -> Vec<&Arc<Table>> {
    let is_in =
        |schema| view.catalog.schema(schema).is_some_and(|found| found.database == database);
    view.catalog.tables().filter(|table| is_in(table.schema)).collect()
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
    stored(view, table, PRIMARY_INDEX) + stored(view, table, CHUNK_INDEX)
}

/// The rows are their primary key's index. In PostgreSQL the first page says where the tree begins.
fn entries(view: &StatementContext, table: &Table, index: &Index) -> u64 {
    PAGE_BYTES + if index.id == PRIMARY_INDEX { 0 } else { stored(view, table, index.id) }
}

/// The store may overlook a few rows.
fn stored(view: &StatementContext, table: &Table, index: u16) -> u64 {
    let has_rows = index != CHUNK_INDEX
        && !table.is_partitioned()
        && view.counted_rows(table.oid).is_some_and(|rows| rows > 0);
    let bytes = view.shared.sizes.lock().1.get(&(table.storage_id, index)).copied();
    bytes.unwrap_or(0).max(has_rows.into()).next_multiple_of(PAGE_BYTES)
}
