//! Relations without stored rows: `pg_catalog`, `information_schema` and `sharddb`. Their rows are
//! made from the catalog snapshot, the session or the cluster when a query reads them.
//!
//! Each relation with rows is a file: see [`source`]. Others that are views in PostgreSQL are so here,
//! with its queries; all the rest have their columns ([`shape`]) and no rows. A query that says which
//! object it asks about finds it by its key.

mod cell;
mod constraint_text;
mod describe;
mod describe_object;
mod describe_storage;
mod domains;
mod found;
mod index_property;
mod information_schema;
mod not_null;
mod object_address;
mod older_dump;
mod one_of;
mod own;
mod partition_tree;
mod pg_catalog;
mod provider;
mod rule_text;
mod shape;
mod sharddb;
mod size;
mod source;
mod statistic;
mod statistics_text;
mod trigger;
mod view_text;
mod writable;

pub use provider::Provider;
pub use sharddb::describe_key;
pub(crate) use source::ScanRequest;

use catalog::{Descriptor, INFORMATION_SCHEMA, Oid, PG_CATALOG, SHARDDB, Table, View};
use rustc_hash::FxHashMap;
use shape::{RelationSchema, shapes, version_of};
use source::{ScanResult, Source};
use sql::resolve::statement_context::StatementContext;
use std::sync::{Arc, LazyLock};
use types::{Datum, PostgresVersion, SqlResult};

/// Where rows come from, by the relation's OID.
static SOURCES: LazyLock<FxHashMap<Oid, &dyn Source>> = LazyLock::new(|| {
    let schemas = [
        (PG_CATALOG, pg_catalog::SOURCES),
        (PG_CATALOG, pg_catalog::recorded::SOURCES),
        (INFORMATION_SCHEMA, information_schema::SOURCES),
        (SHARDDB, sharddb::SOURCES),
    ];
    let mut out = FxHashMap::default();
    for table in shapes(PostgresVersion::V18).values().map(|shape| &shape.table) {
        let of_schema = schemas.iter().filter(|(schema, _)| *schema == table.schema);
        let mut sources = of_schema.flat_map(|(_, sources)| sources.iter());
        if let Some(source) = sources.find(|source| source.name() == table.name) {
            out.insert(table.oid, *source);
        }
    }
    out
});

/// About how many rows a relation has: what the planner weighs.
pub(crate) fn estimate(view: &StatementContext, table: &Table) -> u64 {
    /// Columns that a table is taken to have.
    const COLUMNS: u64 = 10;
    /// Functions and operators that there always are, roughly.
    const FUNCTIONS: u64 = 2000;
    let relations = view.catalog.relation_count() as u64;
    match &*table.name {
        "pg_attribute" | "columns" => relations * COLUMNS,
        "pg_proc" | "pg_operator" | "pg_amop" | "pg_amproc" => FUNCTIONS + relations,
        "pg_namespace" | "pg_database" | "pg_authid" | "pg_roles" | "pg_am" | "pg_language" => 10,
        _ if table.schema == SHARDDB || !SOURCES.contains_key(&table.oid) => 10,
        _ => relations,
    }
}

/// Descriptors of all of them, and of the types that their columns have.
pub(crate) fn objects(version: PostgresVersion) -> Vec<Descriptor> {
    let types = domains::domains().into_iter().map(|ty| Descriptor::Type(Arc::new(ty)));
    let mut objects: Vec<_> = shapes(version).values().map(descriptor).chain(types).collect();
    objects.sort_by_key(Descriptor::oid);
    objects
}

/// A relation is a view here if its query gives its rows, and otherwise a virtual table.
fn descriptor(shape: &RelationSchema) -> Descriptor {
    match &shape.view {
        Some(view) if is_queried(view) => Descriptor::View(view.clone()),
        _ => Descriptor::Table(shape.table.clone()),
    }
}

/// True when PostgreSQL's query gives the rows of a view: no file here does, and all functions that it
/// calls have their code.
fn is_queried(view: &View) -> bool {
    /// Views of things that this server has not, and of functions without code.
    const EMPTY: &[&str] = &[
        "pg_aios",
        "pg_backend_memory_contexts",
        "pg_config",
        "pg_file_settings",
        "pg_replication_origin_status",
        "pg_shmem_allocations",
        "pg_shmem_allocations_numa",
        "pg_timezone_abbrevs",
    ];
    let is_empty = view.schema == PG_CATALOG
        && (EMPTY.contains(&view.name.as_str()) || view.name.starts_with("pg_stat"));
    !view.query.is_empty() && !is_empty && !SOURCES.contains_key(&view.oid)
}

/// All rows of a relation of `pg_catalog` that this process can make by itself, for the functions that
/// such views are made of.
pub(crate) fn own_rows(view: &StatementContext, name: &str) -> Vec<Vec<Datum>> {
    let Some(table) = catalog_table(view, name) else { return Vec::new() };
    let columns: Vec<usize> = (0..table.columns.len()).collect();
    read(view, table, &columns)
}

/// The same of some columns, in this order.
fn own_columns(view: &StatementContext, name: &str, columns: &[&str]) -> Vec<Vec<Datum>> {
    let Some(table) = catalog_table(view, name) else { return Vec::new() };
    let place = |name: &&str| table.columns.iter().position(|column| column.name == *name);
    let columns: Vec<usize> = columns.iter().filter_map(place).collect();
    read(view, table, &columns)
}

/// A relation of `pg_catalog` by its name.
fn catalog_table(view: &StatementContext, name: &str) -> Option<&'static Arc<Table>> {
    let mut tables = shapes(view.version).values().map(|shape| &shape.table);
    tables.find(|table| table.schema == PG_CATALOG && table.name == name)
}

fn read(view: &StatementContext, table: &Table, columns: &[usize]) -> Vec<Vec<Datum>> {
    let wanted = ScanRequest { columns, equal: &[], ignores_duplicates: false, table };
    match SOURCES.get(&table.oid).map(|source| source.rows(view, &wanted)) {
        Some(ScanResult::Rows(rows)) => rows,
        _ => Vec::new(),
    }
}

/// The rows of one.
pub(crate) async fn rows(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
) -> SqlResult<Vec<Vec<Datum>>> {
    let Some(source) = SOURCES.get(&wanted.table.oid) else { return Ok(Vec::new()) };
    older_dump::refuse_losses(view, wanted)?;

    // A stored query reads the relation as it is in the version of its making.
    let other = version_of(wanted.table).filter(|version| *version != view.version);
    let other = other.map(|version| view.under(version));
    match source.rows(other.as_ref().unwrap_or(view), wanted) {
        ScanResult::Rows(rows) => Ok(rows),
        ScanResult::Later(rows) => rows.await,
    }
}
