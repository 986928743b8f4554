//! Partitions written back as SQL: keys, bounds, and the condition that the rows of a partition
//! satisfy.

mod condition;
mod definition;
mod explicit;

use super::cell::array;
use catalog::{CatalogSnapshot, Oid, PartitionKeyPart, PartitionStrategy, Table};
pub(crate) use condition::{checked_condition, condition_in, stored_condition};
pub(crate) use definition::{bound_text, key_text};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, oid, sqlstate};

/// The types of the partition key of a table with PARTITION BY HASH.
pub(crate) fn hashed_types(catalog: &CatalogSnapshot, table: Oid) -> SqlResult<Datum> {
    let table = catalog
        .table(table)
        .ok_or_else(|| SqlError::internal(format!("could not open relation with OID {table}")))?;
    let key = table.partition_key.as_ref();
    let Some(key) = key.filter(|key| key.strategy == PartitionStrategy::Hash) else {
        let message = format!("\"{}\" is not a hash partitioned table", table.name);
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    };
    // The hash of a function of a user comes from outside: the number tells so.
    let ty = |part: &PartitionKeyPart| match part.hash {
        0 => Datum::Oid(part.ty.oid),
        _ => Datum::Int8(i64::from(part.ty.oid)),
    };
    let types = key.parts.iter().map(ty).collect();
    Ok(array(oid::OID, types))
}

/// The partitioned tables and partitions above a table, the nearest first, itself included.
pub(crate) fn ancestors(catalog: &CatalogSnapshot, table: &Arc<Table>) -> Vec<Arc<Table>> {
    let mut out = vec![table.clone()];
    while let Some(last) = out.last().filter(|table| table.is_partition())
        && let Some(parent) = last.parents.first().and_then(|oid| catalog.table(*oid)).cloned()
    {
        out.push(parent);
    }
    out
}
