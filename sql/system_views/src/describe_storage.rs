//! Functions about the partitions of tables, what relations take on disk, and the server.

use super::cell::{array, text};
use super::describe::{oid_of, text_of};
use super::partition_tree;
use super::pg_catalog::pg_class::storage_of;
use catalog::{CatalogSnapshot, Oid, TableKind};
use sql::resolve::statement_context::StatementContext;
use sql::state::guc;
use std::sync::atomic::Ordering;
use types::{Datum, oid};

/// The partitions of a table, and what relations take on disk.
pub(super) fn of_storage(view: &StatementContext, name: &str, args: &[Datum]) -> Option<Datum> {
    let catalog = &view.catalog;
    let first = oid_of(args.first());

    Some(match name {
        "pg_partition_tree" => {
            let found = partition_tree::tree(catalog, first);
            array(oid::INT8, found.into_iter().map(Datum::Int8).collect())
        }
        "pg_partition_ancestors" => oids_as_numbers(partition_tree::ancestors(catalog, first)),
        "pg_partition_root" => {
            // The list goes from the relation itself up, so the root is the last one.
            partition_tree::ancestors(catalog, first).pop().map_or(Datum::Null, Datum::Oid)
        }
        "pg_relation_filenode" => {
            // Views have no storage.
            let storage = catalog.relation_by_oid(first).map(|relation| storage_of(&relation));
            storage.filter(|storage| *storage != 0).map_or(Datum::Null, Datum::Oid)
        }
        "pg_filenode_relation" => relation_stored_as(catalog, oid_of(args.get(1)))
            .filter(|oid| !view.is_in_other_database(*oid))
            .map_or(Datum::Null, Datum::Oid),
        "pg_tablespace_location" => {
            text(catalog.tablespace(first).map(|own| own.location.clone()).unwrap_or_default())
        }
        "pg_tablespace_databases" => {
            let tables =
                catalog.tables().filter(|table| table.tablespace != 0 && table.tablespace == first);
            let of_tables = tables.filter_map(|table| Some(catalog.schema(table.schema)?.database));
            let databases = catalog.databases().map(|found| found.oid);
            let databases =
                databases.filter(|found| catalog.tablespace_of_database(*found) == first);
            oids_as_numbers(databases.chain(of_tables).collect::<std::collections::BTreeSet<Oid>>())
        }
        _ => return None,
    })
}

/// An array of `bigint`.
fn oids_as_numbers(oids: impl IntoIterator<Item = Oid>) -> Datum {
    array(oid::INT8, oids.into_iter().map(|oid| Datum::Int8(oid.into())).collect())
}

/// The relation whose rows are stored under this number.
fn relation_stored_as(catalog: &CatalogSnapshot, storage: Oid) -> Option<Oid> {
    let is_meant = |oid: &u32| {
        let found = catalog.relation_by_oid(*oid);
        storage != 0 && found.is_some_and(|relation| storage_of(&relation) == storage)
    };
    // Temporary relations are not found in this way.
    let tables = catalog.tables().filter(|table| table.kind != TableKind::Temporary);
    let tables = tables.flat_map(|table| {
        std::iter::once(table.oid).chain(table.indexes.iter().map(|index| index.oid))
    });
    let sequences = catalog.all::<catalog::Sequence>().map(|sequence| sequence.oid);
    tables.chain(sequences).find(is_meant)
}

/// Facts of the server and of the session.
pub(super) fn of_server(view: &StatementContext, name: &str, args: &[Datum]) -> Option<Datum> {
    Some(match name {
        "pg_settings_get_flags" => match guc::flags(text_of(args.first())) {
            Some(flags) => array(oid::TEXT, flags.iter().map(|flag| text(*flag)).collect()),
            // There is no such setting.
            None => Datum::Null,
        },
        "pg_trigger_depth" => Datum::Int4(view.shared.trigger_depth.load(Ordering::Relaxed) as i32),
        "pg_postmaster_start_time" => super::cell::moment(view.shared.engine.started_millis()),
        "pg_is_other_temp_schema" => Datum::Bool(false),
        "pg_my_temp_schema" => {
            Datum::Oid(view.schema_named("pg_temp").map_or(0, |schema| schema.oid))
        }
        _ => return None,
    })
}
