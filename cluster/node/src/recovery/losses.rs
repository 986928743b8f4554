//! Names the tables, indexes and keys in the ranges that are not complete.

use super::plan::PlannedRange;
use super::{Fate, Loss};
use base::change_log::CHANGE_LOG_TABLE;
use base::layout::{PRIMARY_INDEX, index_span, table_span};
use base::{Key, Span};
use catalog::layout::{
    DESCRIPTOR_TABLE, JOB_TABLE, LARGE_OBJECT_TABLE, PREPARED_TABLE, SEQUENCE_TABLE, SLOT_TABLE,
};
use catalog::{CatalogSnapshot, Table};

/// The system tables that users would miss.
const SYSTEM_TABLES: [(u32, &str); 7] = [
    (DESCRIPTOR_TABLE, "the catalog (definitions, roles and privileges)"),
    (SEQUENCE_TABLE, "the values of sequences"),
    (LARGE_OBJECT_TABLE, "large objects"),
    (JOB_TABLE, "jobs"),
    (SLOT_TABLE, "replication slots"),
    (PREPARED_TABLE, "prepared transactions"),
    (CHANGE_LOG_TABLE, "the changes that slots have yet to send"),
];

pub(super) fn of(catalog: &CatalogSnapshot, ranges: &[PlannedRange]) -> Vec<Loss> {
    let (objects, mut losses) = (objects(catalog), Vec::new());
    let shown =
        |key: &Key| system_views::describe_key(catalog, key).unwrap_or_else(|| key.to_string());

    for range in ranges.iter().filter(|range| range.fate != Fate::Complete) {
        for span in &range.descriptor.spans {
            let later = &objects[objects.partition_point(|(own, _)| own.end <= span.start)..];
            losses.extend(later.iter().take_while(|(own, _)| own.start < span.end).map(
                |(own, name)| Loss {
                    range: range.descriptor.range,
                    fate: range.fate,
                    object: name.clone(),
                    from: (span.start > own.start).then(|| shown(&span.start)),
                    to: (span.end < own.end).then(|| shown(&span.end)),
                },
            ));
        }
    }
    losses
}

/// All that has keys, in their order.
fn objects(catalog: &CatalogSnapshot) -> Vec<(Span, String)> {
    let mut objects =
        SYSTEM_TABLES.map(|(table, name)| (table_span(table), name.to_owned())).to_vec();
    for table in catalog.tables().filter(|table| !table.is_partitioned()) {
        let name = qualified(catalog, table);
        objects.push((index_span(table.storage_id, PRIMARY_INDEX), format!("table {name}")));
        if table.stored_columns().any(|column| column.storage_letter() != b'p') {
            objects.push((catalog::layout::chunk_span(table), format!("large values of {name}")));
        }
        for index in table.secondary_indexes() {
            objects.push((
                index_span(table.storage_id, index.id),
                format!("index {} of {name}", index.name),
            ));
        }
    }
    objects.sort_by(|a, b| a.0.start.cmp(&b.0.start));
    objects
}

fn qualified(catalog: &CatalogSnapshot, table: &Table) -> String {
    let schema = catalog.schema(table.schema);
    match schema.zip(schema.and_then(|schema| catalog.database(schema.database))) {
        Some((schema, database)) => format!("{}.{}.{}", database.name, schema.name, table.name),
        None => table.name.clone(),
    }
}
