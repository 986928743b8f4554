//! PostgreSQL's hash functions: `hashtext('a')` is the same number there and here. Applications pick
//! partitions and advisory locks by them.

mod bytes;
mod functions;
mod parts;

pub(super) use functions::FUNCTIONS;

use ::types::oid::*;
use ::types::{Array, Datum, Inet, Numeric, Oid, SqlResult, SqlType, binary, compare, element_of};
use bytes::{hash_bytes, hash_float, hash_integer, hash_word};
use parts::{hash_jsonb, hash_list, hash_range, hash_ranges};

/// The hash of a value of a type, as its hash operator class in PostgreSQL computes it; NULL is 0. The
/// plain hash is the lower half of the one with the seed 0.
pub fn hash_value(type_oid: Oid, value: &Datum, seed: u64) -> SqlResult<u64> {
    let type_oid = ::types::base_oid(type_oid);

    Ok(match value {
        Datum::Null => 0,
        Datum::Bool(value) => hash_word(u32::from(*value), seed),
        Datum::Int2(value) => hash_integer(i64::from(*value), seed),
        Datum::Int4(value) => hash_word(*value as u32, seed),
        Datum::Date(value) => hash_word(*value as u32, seed),
        // A `pg_lsn` is kept with its highest bit inverted.
        Datum::Int8(value) if type_oid == PG_LSN => hash_integer(*value ^ i64::MIN, seed),
        Datum::Int8(value) | Datum::Time(value) => hash_integer(*value, seed),
        Datum::Timestamp(value) | Datum::Timestamptz(value) => hash_integer(*value, seed),
        Datum::Interval(value) => hash_integer(value.sum_of_parts() as i64, seed),
        Datum::Oid(value) => hash_word(*value, seed),
        // `"char"` has a sign in PostgreSQL.
        Datum::Char(value) => hash_word(i32::from(*value as i8) as u32, seed),
        Datum::Float4(value) => hash_float(f64::from(*value), seed),
        Datum::Float8(value) => hash_float(*value, seed),
        Datum::Numeric(value) => hash_numeric(value, seed),
        Datum::Uuid(bytes) => hash_bytes(bytes, seed),
        // Equal texts need equal hashes, so padding is cut off here, and case is ignored below.
        Datum::Text(text) if type_oid == BPCHAR => {
            hash_bytes(compare::trim_pad(text).as_bytes(), seed)
        }
        Datum::Text(text) if type_oid == CITEXT => {
            hash_bytes(text.to_ascii_lowercase().as_bytes(), seed)
        }
        Datum::Text(text) if type_oid == ::types::oid::UNICODE_CITEXT => {
            hash_bytes(::types::collation::simple_lowercase(text).as_bytes(), seed)
        }
        Datum::Text(text) => hash_bytes(text.as_bytes(), seed),
        Datum::Bytea(value) => hash_stored(type_oid, value, seed),
        Datum::Jsonb(value) => hash_jsonb(value.root(), seed),
        Datum::Range(range) => hash_range(range, seed)?,
        Datum::Array(array) => hash_array(type_oid, array, seed)?,
        Datum::Record(record) => {
            let fields = record.fields();
            hash_list(0, fields.map(|(field, value)| hash_value(field.ty.oid, value, seed)))?
        }
    })
}

fn hash_array(type_oid: Oid, array: &Array, seed: u64) -> SqlResult<u64> {
    if ::types::range_of(type_oid).is_some() {
        return hash_ranges(&array.values, seed);
    }

    // PostgreSQL hashes the bytes of an `oidvector`, not its elements.
    if type_oid == OIDVECTOR {
        let oids = array.values.iter().flat_map(|value| match value {
            Datum::Oid(oid) => oid.to_ne_bytes(),
            _ => [0; 4],
        });
        return Ok(hash_bytes(&oids.collect::<Vec<u8>>(), seed));
    }

    let element = element_of(type_oid).unwrap_or(array.element_oid);
    let values = array.values.iter().map(|value| hash_value(element, value, seed));
    hash_list(1, values)
}

/// Types that are kept as bytes, hashed as PostgreSQL keeps them.
fn hash_stored(type_oid: Oid, value: &[u8], seed: u64) -> u64 {
    match type_oid {
        INET | CIDR => {
            let Some(inet) = Inet::from_bytes(value) else { return seed };
            // PostgreSQL's numbers of the two families of addresses.
            let mut bytes = vec![if inet.address.is_ipv4() { 2 } else { 3 }, inet.bits];
            match inet.address {
                std::net::IpAddr::V4(address) => bytes.extend(address.octets()),
                std::net::IpAddr::V6(address) => bytes.extend(address.octets()),
            }
            hash_bytes(&bytes, seed)
        }
        HSTORE => hash_bytes(&::types::extension::hstore::image(value), seed),
        TIMETZ => {
            // The binary form has the two numbers that PostgreSQL hashes.
            let mut sent = Vec::new();
            let value = Datum::Bytea(value.to_vec().into());
            binary::encode(&value, SqlType::new(TIMETZ), &mut sent);
            let Some((time, zone)) = sent.split_first_chunk::<8>() else { return seed };
            let zone = <[u8; 4]>::try_from(zone).map_or(0, u32::from_be_bytes);
            hash_integer(i64::from_be_bytes(*time), seed) ^ hash_word(zone, seed)
        }
        _ if ::types::labels_of(type_oid).is_some() => {
            // The value of an enum is the OID of its label in PostgreSQL.
            let labels = ::types::labels_of(type_oid).unwrap_or_default();
            let label = labels.iter().find(|label| label.key == value);
            hash_word(label.map_or(0, |label| label.oid), seed)
        }
        _ => hash_bytes(value, seed),
    }
}

/// The digits to the base 10,000 without zeros at the ends, and the place of the first.
fn hash_numeric(value: &Numeric, seed: u64) -> u64 {
    if !matches!(value, Numeric::Finite(_)) {
        return seed;
    }
    let mut sent = Vec::new();
    binary::encode(&Datum::Numeric(value.clone().into()), SqlType::NUMERIC, &mut sent);

    // Count, weight, sign and scale come first, two bytes each.
    let mut numbers =
        sent.as_chunks::<2>().0.iter().map(|pair| i16::from_be_bytes([pair[0], pair[1]]));
    let weight = numbers.nth(1).unwrap_or(0);
    let digits: Vec<i16> = numbers.skip(2).collect();
    let Some(first) = digits.iter().position(|digit| *digit != 0) else {
        // PostgreSQL has a fixed hash for zero.
        return seed.wrapping_sub(1);
    };

    let last = digits.iter().rposition(|digit| *digit != 0).unwrap_or(first);
    let bytes: Vec<u8> =
        digits[first..=last].iter().flat_map(|digit| digit.to_ne_bytes()).collect();
    let weight = i64::from(weight) - first as i64;
    hash_bytes(&bytes, seed) ^ weight as u64
}
