//! The hash that places rows of a table with `PARTITION BY HASH`.
//!
//! It decides where rows are kept, so it never changes. It is PostgreSQL's own: the same row lies in the partition of
//! the same remainder there and here.

use super::errors::invalid_parameter;
use crate::hash::hash_value;
use crate::{EvalContext, Function};
use std::sync::Arc;
use types::{Array, Datum, SqlError, SqlResult, SqlType, oid};

/// PostgreSQL's seed for partitions.
pub const SEED: u64 = 0x7A5B_2236_7996_DCFD;

/// A part of a partition key.
pub enum KeyHash {
    /// A value, which is hashed as its type says.
    Of(Datum, SqlType),
    /// The hash itself.
    Known(u64),
}

/// The hash of a partition key. NULLs do not count.
pub fn partition_hash(key: impl IntoIterator<Item = KeyHash>) -> SqlResult<u64> {
    let mut row = 0u64;
    for part in key {
        let hashed = match part {
            KeyHash::Of(Datum::Null, _) => continue,
            KeyHash::Of(value, ty) => hash_value(ty.oid, &value, SEED)?,
            KeyHash::Known(hash) => hash,
        };

        // PostgreSQL's way to make one hash of two.
        let mixed = hashed
            .wrapping_add(0x49A0_F4DD_15E5_A8E3)
            .wrapping_add(row << 54)
            .wrapping_add(row >> 7);
        row ^= mixed;
    }
    Ok(row)
}

/// `satisfies_hash_partition(table, modulus, remainder, key, …)`: whether a row with this key lies in the partition.
fn satisfies(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let [Datum::Oid(table), Datum::Int4(modulus), Datum::Int4(remainder), ..] = args else {
        // PostgreSQL answers false if one of these is NULL.
        return Ok(Datum::Bool(false));
    };

    check_remainder(*modulus, *remainder)?;

    let parts = types_of_key(*table, context)?;

    let (wanted, given) = (parts.values.len(), args.len() - 3);

    // The function takes any number of values, so only here a wrong number is found.
    if wanted != given {
        return invalid(format!(
            "number of partitioning columns ({wanted}) does not match number of partition keys \
             provided ({given})"
        ));
    }

    let mut key = Vec::with_capacity(wanted);
    for (at, part) in parts.values.iter().enumerate() {
        // The table, the modulus and the remainder stand in front of the key.
        let found = context.arg_type(at + 3, &args[at + 3]);
        key.extend(hash_of_value(at, &args[at + 3], part, found)?);
    }

    let hash = partition_hash(key)?;
    Ok(Datum::Bool(hash % u64::from(modulus.unsigned_abs()) == u64::from(remainder.unsigned_abs())))
}

fn invalid<T>(message: String) -> SqlResult<T> {
    Err(invalid_parameter(message))
}

fn check_remainder(modulus: i32, remainder: i32) -> SqlResult<()> {
    if modulus <= 0 {
        let message = "modulus for hash partition must be an integer value greater than zero";
        return invalid(message.to_owned());
    }
    if remainder < 0 {
        return invalid(
            "remainder for hash partition must be an integer value greater than or equal to zero"
                .to_owned(),
        );
    }
    if remainder >= modulus {
        return invalid("remainder for hash partition must be less than modulus".to_owned());
    }
    Ok(())
}

/// The types of a table's key, as the session knows them.
fn types_of_key(table: types::Oid, context: &EvalContext<'_>) -> SqlResult<Arc<Array>> {
    let answer = context.env.catalog_function("satisfies_hash_partition", &[Datum::Oid(table)]);
    match answer.transpose()? {
        Some(Datum::Array(parts)) => Ok(parts),
        _ => Err(SqlError::not_supported("there is no catalog here")),
    }
}

/// What a value adds to the hash of the key. `part` is the type of its column, `found` that of the
/// value.
fn hash_of_value(
    at: usize,
    value: &Datum,
    part: &Datum,
    found: SqlType,
) -> SqlResult<Option<KeyHash>> {
    let (part, is_own) = match part {
        Datum::Oid(part) => (*part, true),
        Datum::Int8(part) => (*part as types::Oid, false),
        _ => return Err(SqlError::internal("a part of a key without a type")),
    };

    // The function of a user has hashed the value already. NULLs do not count in the hash.
    if let (Datum::Array(hash), false) = (value, is_own)
        && found.oid == oid::INT8_ARRAY
    {
        return Ok(match hash.values.first() {
            Some(Datum::Int8(hash)) => Some(KeyHash::Known(*hash as u64)),
            _ => None,
        });
    }
    if !is_same_kind(found.oid, part) {
        return invalid(format!(
            "column {} of the partition key has type {}, but supplied value is of type {}",
            at + 1,
            types::format_type(part, -1),
            types::format_type(found.oid, -1)
        ));
    }
    match is_own || matches!(value, Datum::Null) {
        true => Ok(Some(KeyHash::Of(value.clone(), SqlType::new(part)))),
        false => {
            let message = "satisfies_hash_partition for a table that is not named by a constant";
            Err(SqlError::not_supported(format!("{message} is not supported")))
        }
    }
}

/// Whether values of a type stand for those of another one as they are.
fn is_same_kind(found: types::Oid, wanted: types::Oid) -> bool {
    let (found, wanted) = (types::base_oid(found), types::base_oid(wanted));
    found == wanted || (found == oid::VARCHAR && wanted == oid::TEXT) || found == oid::UNKNOWN
}

pub(super) const FUNCTIONS: &[Function] = &[Function::new(
    "satisfies_hash_partition",
    &[oid::OID, oid::INT4, oid::INT4, oid::ANY],
    oid::BOOL,
    satisfies,
)
.variadic()
.null_aware()];

/// Whether a type can stand in the key of a table with `PARTITION BY HASH`.
pub fn has_partition_hash(ty: SqlType) -> bool {
    use oid::*;

    // These types have the same hash as in PostgreSQL, so each row lies in the same partition as there.
    let known = [
        BOOL,
        CHAR,
        INT2,
        INT4,
        INT8,
        OID,
        FLOAT4,
        FLOAT8,
        NUMERIC,
        TEXT,
        VARCHAR,
        BPCHAR,
        NAME,
        BYTEA,
        UUID,
        DATE,
        TIME,
        TIMETZ,
        TIMESTAMP,
        TIMESTAMPTZ,
        INTERVAL,
        INET,
        CIDR,
        MACADDR,
        MACADDR8,
        JSONB,
        PG_LSN,
    ];

    // The hash of an array or a range is made of those of its parts.
    let base = types::base_oid(ty.oid);
    if let Some(part) = types::element_of(base).or_else(|| types::subtype_of(base)) {
        return has_partition_hash(SqlType::new(part));
    }

    // An enum is hashed by the OID of its label.
    known.contains(&base) || types::labels_of(ty.oid).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `satisfies_hash_partition` of PostgreSQL 15 says the same of these.
    #[test]
    fn rows_lie_where_postgresql_puts_them() {
        let remainder = |value: Datum, ty| partition_hash([KeyHash::Of(value, ty)]).unwrap() % 4;
        let ints: Vec<u64> = (1..=8).map(|n| remainder(Datum::Int4(n), SqlType::INT4)).collect();
        assert_eq!(ints, [0, 2, 1, 3, 1, 3, 3, 1]);
    }

    #[test]
    fn equal_numbers_have_one_place() {
        let hash = |text: &str| {
            let value = types::text::parse(SqlType::NUMERIC, text, &types::Settings::default());
            partition_hash([KeyHash::Of(value.unwrap(), SqlType::NUMERIC)]).unwrap()
        };
        assert_eq!(hash("1.50"), hash("1.5"));
        assert_eq!(hash("100"), hash("100.00"));
    }
}
