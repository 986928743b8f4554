//! Collations as COLLATE names them. All texts sort by their bytes, so only those that do so are there.

use functions::postgres::recorded;
use sqlparser::ast::ObjectName;
use types::{Oid, SqlError, SqlResult, SqlType, sqlstate};

/// The collation that types of text have by themselves.
const DEFAULT: Oid = 100;

/// The OID of a collation for values of a type; 0 for the type's own.
pub(super) fn collation_of(name: &ObjectName, ty: SqlType) -> SqlResult<Oid> {
    let parts = crate::common::names::parts(name);

    // The built-in collations are in `pg_catalog`, which is always a part of the search path.
    let is_visible = parts.len() == 1 || parts.first().is_some_and(|schema| schema == "pg_catalog");
    let found = parts.last().and_then(|name| find(name)).filter(|_| is_visible);
    let Some(found) = found else {
        let message =
            format!("collation \"{}\" for encoding \"UTF8\" does not exist", parts.join("."));
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
    };

    if !is_collatable(ty) {
        let message =
            format!("collations are not supported by type {}", types::format_type(ty.oid, -1));
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }

    // `COLLATE "default"` says the same as no COLLATE.
    Ok(if found == DEFAULT { 0 } else { found })
}

/// A collation's name.
pub(super) fn collation_name(collation: Oid) -> String {
    let wanted = if collation == 0 { DEFAULT } else { collation }.to_string();
    look_up("oid", &wanted, "collname").unwrap_or_default()
}

fn find(name: &str) -> Option<Oid> {
    look_up("collname", name, "oid")?.parse().ok()
}

/// The column `wanted` of the row of `pg_collation` that has this value in the column `known`.
fn look_up(known: &str, value: &str, wanted: &str) -> Option<String> {
    let mut rows = recorded("pg_collation")?;
    let (known, wanted) = (rows.column(known)?, rows.column(wanted)?);
    let row = rows.find(|row| row[known].as_deref() == Some(value))?;
    row[wanted].as_deref().map(str::to_owned)
}

fn is_collatable(ty: SqlType) -> bool {
    // A domain or an array has the collation of the texts that it is made of.
    let base = types::base_oid(ty.oid);
    let element = types::element_of(base).unwrap_or(base);
    types::type_by_oid(element).is_some_and(|info| info.collation != 0)
}
