//! Objects of PostgreSQL's own catalog, by their names.

use super::super::object_address::{too_few_names, undefined};
use crate::depend::Address;
use catalog::Oid;
use functions::postgres::recorded;
use types::SqlResult;

pub(super) fn in_schema(
    kind: &str,
    class: Oid,
    (relation, column): (&str, &str),
    names: &[String],
) -> SqlResult<Address> {
    let (schema, name) = match names {
        [name] => (None, name),
        [schema, name] => (Some(schema), name),
        _ => return Err(too_few_names(1)),
    };

    // There are none in other schemas.
    let is_there = schema.is_none_or(|schema| schema == "pg_catalog");
    let found = row(relation, &[(column, name)]).filter(|_| is_there);
    found.map(|found| Address::new(class, found)).ok_or_else(|| {
        let shown = names.join(".");
        undefined(match kind {
            "collation" => format!("collation \"{shown}\" for encoding \"UTF8\" does not exist"),
            _ => format!("{kind} \"{shown}\" does not exist"),
        })
    })
}

/// The OID of the first row of PostgreSQL's own catalog with these values.
pub(in crate::views) fn row(relation: &str, wanted: &[(&str, &str)]) -> Option<Oid> {
    let rows = recorded(relation)?;
    let key = rows.column("oid")?;
    let wanted: Vec<(usize, &str)> = wanted
        .iter()
        .map(|(column, value)| Some((rows.column(column)?, *value)))
        .collect::<Option<_>>()?;
    let is_meant = |row: &Vec<functions::postgres::Value>| {
        wanted.iter().all(|(at, value)| row[*at].as_deref() == Some(*value))
    };
    rows.into_iter().find(is_meant)?[key].as_deref()?.parse().ok()
}
