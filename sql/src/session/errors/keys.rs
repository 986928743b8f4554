//! Errors that name a key: the catalog tells which table and which index it belongs to.

use base::{Key, layout};
use catalog::layout::read_key;
use catalog::{CatalogSnapshot, Index, Table};
use types::{Datum, Settings, SqlError, SqlType, sqlstate};

/// The values are shown as the settings say: moments in the session's time zone.
pub(super) fn key_exists(key: &Key, catalog: &CatalogSnapshot, settings: &Settings) -> SqlError {
    let Some((table, index, columns)) = find_index(key, catalog) else {
        let message = "duplicate key value violates unique constraint";
        return SqlError::new(sqlstate::UNIQUE_VIOLATION, message);
    };
    unique_violation(&table, &index, columns, catalog, settings)
}

/// `duplicate key value violates unique constraint`, with the key's columns spelt out.
fn unique_violation(
    table: &Table,
    index: &Index,
    encoded: &[u8],
    catalog: &CatalogSnapshot,
    settings: &Settings,
) -> SqlError {
    let error = SqlError::new(
        sqlstate::UNIQUE_VIOLATION,
        format!("duplicate key value violates unique constraint \"{}\"", index.name),
    )
    .with_table(catalog.schema(table.schema).map_or("", |s| &s.name), &table.name)
    .with_constraint(&index.name);

    // The store has the values only in the encoding of keys.
    match read_key(table, &index.columns, encoded) {
        Ok(values) => error.with_detail(key_detail(table, index, &values, settings)),
        Err(_) => error,
    }
}

fn key_detail(table: &Table, index: &Index, values: &[Datum], settings: &Settings) -> String {
    let columns: Vec<_> = index.columns.iter().filter_map(|c| table.column(c.column)).collect();
    let names: Vec<_> = columns.iter().map(|c| c.name.as_str()).collect();
    let values: Vec<_> = columns
        .iter()
        // The values stand in the order of the index, not in that of the table.
        .zip(values)
        .map(|(column, value)| match value {
            Datum::Null => "null".to_owned(),
            value => shown_value(value, column.ty, settings),
        })
        .collect();
    format!("Key ({})=({}) already exists.", names.join(", "), values.join(", "))
}

/// A value of a key as its column shows it.
fn shown_value(value: &Datum, ty: SqlType, settings: &Settings) -> String {
    // Keys have no trailing zeros, but the values of a `numeric(10,2)` have.
    let whole = types::cast::cast(value.clone(), SqlType::new(ty.oid), ty, true, settings);
    types::text::to_string(whole.as_ref().unwrap_or(value), ty, settings)
}

pub(super) fn lock_not_available(key: &Key, catalog: &CatalogSnapshot) -> SqlError {
    let message = match layout::table_of(key).and_then(|id| catalog.table_by_storage(id)) {
        Some(table) => format!("could not obtain lock on row in relation \"{}\"", table.name),
        None => "could not obtain lock".to_owned(),
    };
    SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message)
}

fn find_index<'k>(
    key: &'k Key,
    catalog: &CatalogSnapshot,
) -> Option<(std::sync::Arc<Table>, Index, &'k [u8])> {
    let (storage, index, columns) = layout::split_key(key)?;
    let table = catalog.table_by_storage(storage)?;
    let index = table.index(index)?;
    Some((table.clone(), index.clone(), columns))
}
