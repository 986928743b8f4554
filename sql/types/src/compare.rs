//! Comparison, equality and hashes of values. They agree with PostgreSQL's default operator
//! classes.
//!
//! Two values must have the same type. NULL sorts last. `char(n)` ignores trailing spaces, but the
//! value does not tell that it is a `char(n)`: use [`cmp_as`], [`eq_as`] and [`hash_as`] where a
//! column may have this type.

use crate::collation::Rules;
use crate::extension::ltree;
use crate::oid::{self, Oid};
use crate::{Array, Datum, record};
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

/// Compares two values of one type.
pub fn cmp(a: &Datum, b: &Datum) -> Ordering {
    match (a, b) {
        (Datum::Null, Datum::Null) => Ordering::Equal,
        // NULL comes last, as in `ORDER BY x`.
        (Datum::Null, _) => Ordering::Greater,
        (_, Datum::Null) => Ordering::Less,
        (Datum::Bool(a), Datum::Bool(b)) => a.cmp(b),
        (Datum::Int2(a), Datum::Int2(b)) => a.cmp(b),
        (Datum::Int4(a), Datum::Int4(b)) | (Datum::Date(a), Datum::Date(b)) => a.cmp(b),
        (Datum::Int8(a), Datum::Int8(b))
        | (Datum::Time(a), Datum::Time(b))
        | (Datum::Timestamp(a), Datum::Timestamp(b))
        | (Datum::Timestamptz(a), Datum::Timestamptz(b)) => a.cmp(b),
        (Datum::Float4(a), Datum::Float4(b)) => cmp_float(f64::from(*a), f64::from(*b)),
        (Datum::Float8(a), Datum::Float8(b)) => cmp_float(*a, *b),
        (Datum::Numeric(a), Datum::Numeric(b)) => a.cmp(b),
        // The bytes of UTF-8 sort as the code points do. This is the order of the collation `C`.
        (Datum::Text(a), Datum::Text(b)) => a.as_bytes().cmp(b.as_bytes()),
        (Datum::Bytea(a), Datum::Bytea(b)) => a.cmp(b),
        // By length: a month counts as 30 days, and a day as 24 hours.
        (Datum::Interval(a), Datum::Interval(b)) => a.span_micros().cmp(&b.span_micros()),
        (Datum::Uuid(a), Datum::Uuid(b)) => a.cmp(b),
        (Datum::Jsonb(a), Datum::Jsonb(b)) => crate::jsonb::cmp(a.root(), b.root()),
        (Datum::Oid(a), Datum::Oid(b)) => a.cmp(b),
        (Datum::Char(a), Datum::Char(b)) => a.cmp(b),
        (Datum::Array(a), Datum::Array(b)) => cmp_arrays(a, b),
        (Datum::Range(a), Datum::Range(b)) => crate::range::cmp(a, b),
        (Datum::Record(a), Datum::Record(b)) => record::cmp(a, b),
        // Different types never meet after binding; a total order keeps sorts well-behaved anyway.
        (a, b) => natural_oid(a).cmp(&natural_oid(b)),
    }
}

/// Compares two values of a given type.
pub fn cmp_as(type_oid: Oid, a: &Datum, b: &Datum) -> Ordering {
    match (crate::base_oid(type_oid), a, b) {
        (oid::BPCHAR, Datum::Text(a), Datum::Text(b)) => trim_pad(a).cmp(trim_pad(b)),
        (oid::CITEXT, Datum::Text(a), Datum::Text(b)) => {
            let lower = |byte: u8| byte.to_ascii_lowercase();
            a.bytes().map(lower).cmp(b.bytes().map(lower))
        }
        (oid::UNICODE_CITEXT, Datum::Text(a), Datum::Text(b)) => {
            let lower = crate::collation::small_letter;
            a.chars().map(lower).cmp(b.chars().map(lower))
        }
        (oid::LTREE, Datum::Text(a), Datum::Text(b)) => {
            ltree::key_bytes(a).cmp(ltree::key_bytes(b))
        }
        // An `xid8` has no sign.
        (oid::XID8, Datum::Int8(a), Datum::Int8(b)) => (*a as u64).cmp(&(*b as u64)),
        // By the keys, so that indexes and comparisons cannot disagree.
        (oid::VECTOR | oid::HALFVEC | oid::CUBE | oid::OIDVECTOR, ..) => {
            key_of(type_oid, a).cmp(&key_of(type_oid, b))
        }
        _ if Rules::of(type_oid).is_some() => key_of(type_oid, a).cmp(&key_of(type_oid, b)),
        _ => cmp(a, b),
    }
}

fn key_of(type_oid: Oid, value: &Datum) -> Vec<u8> {
    let mut out = Vec::new();
    crate::key::put(value, crate::SqlType::new(type_oid), crate::Direction::Asc, &mut out);
    out
}

/// Equality under [`cmp`]: NULL equals NULL.
pub fn eq(a: &Datum, b: &Datum) -> bool {
    cmp(a, b) == Ordering::Equal
}

/// Equality under [`cmp_as`].
pub fn eq_as(type_oid: Oid, a: &Datum, b: &Datum) -> bool {
    cmp_as(type_oid, a, b) == Ordering::Equal
}

/// A `char(n)` without its padding.
pub fn trim_pad(text: &str) -> &str {
    text.trim_end_matches(' ')
}

/// Compares numbers. NaN is above infinity and equal to itself. -0 equals 0.
pub fn cmp_float(a: f64, b: f64) -> Ordering {
    a.partial_cmp(&b).unwrap_or_else(|| a.is_nan().cmp(&b.is_nan()))
}

/// Texts whose bytes tell nothing of their order: blanks or case do not count, or a locale or labels decide.
pub fn is_folded(type_oid: Oid) -> bool {
    matches!(
        crate::base_oid(type_oid),
        oid::BPCHAR | oid::CITEXT | oid::UNICODE_CITEXT | oid::LTREE
    ) || Rules::of(type_oid).is_some()
}

fn cmp_lists(element: Oid, a: &[Datum], b: &[Datum]) -> Ordering {
    let needs_type = is_folded(element) || matches!(element, oid::XID8 | oid::OIDVECTOR);
    let order = |(a, b)| if needs_type { cmp_as(element, a, b) } else { cmp(a, b) };
    a.iter().zip(b).map(order).find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

fn cmp_arrays(a: &Array, b: &Array) -> Ordering {
    // The elements decide first, then their number, then the dimensions.
    cmp_lists(a.element_oid, &a.values, &b.values)
        .then_with(|| a.values.len().cmp(&b.values.len()))
        .then_with(|| a.dimensions.len().cmp(&b.dimensions.len()))
        .then_with(|| {
            let lengths =
                |array: &Array| array.dimensions.iter().map(|d| d.length).collect::<Vec<_>>();
            let bounds =
                |array: &Array| array.dimensions.iter().map(|d| d.lower_bound).collect::<Vec<_>>();
            lengths(a).cmp(&lengths(b)).then_with(|| bounds(a).cmp(&bounds(b)))
        })
}

/// Adds a value to a hash. Equal values of one type have equal hashes.
pub fn hash<H: Hasher>(value: &Datum, state: &mut H) {
    match value {
        Datum::Null => state.write_u8(0xff),
        Datum::Bool(value) => state.write_u8(u8::from(*value)),
        Datum::Int2(value) => state.write_i64(i64::from(*value)),
        Datum::Int4(value) | Datum::Date(value) => state.write_i64(i64::from(*value)),
        Datum::Int8(value)
        | Datum::Time(value)
        | Datum::Timestamp(value)
        | Datum::Timestamptz(value) => state.write_i64(*value),
        Datum::Float4(value) => hash_float(f64::from(*value), state),
        Datum::Float8(value) => hash_float(*value, state),
        Datum::Numeric(value) => value.hash(state),
        Datum::Text(value) => value.hash(state),
        Datum::Bytea(value) => value.hash(state),
        // By length, because one month equals 30 days.
        Datum::Interval(value) => value.span_micros().hash(state),
        Datum::Uuid(value) => value.hash(state),
        Datum::Jsonb(value) => crate::jsonb::hash(value.root(), state),
        Datum::Oid(value) => state.write_u32(*value),
        Datum::Char(value) => state.write_u8(*value),
        Datum::Array(value) => {
            value.dimensions.hash(state);
            value.values.iter().for_each(|each| hash_as(value.element_oid, each, state));
        }
        Datum::Range(range) => {
            // The empty range has no bounds and adds nothing.
            for bound in range.bounds.iter().flat_map(|(lower, upper)| [lower, upper]) {
                state.write_u8(u8::from(bound.is_inclusive));
                hash(&bound.value, state);
            }
        }
        // With the types of the fields: the padding of a `char(n)` must not change the hash.
        Datum::Record(record) => {
            record.fields().for_each(|(field, value)| hash_as(field.ty.oid, value, state));
        }
    }
}

/// [`hash`] for a value of a given type, consistent with [`eq_as`].
pub fn hash_as<H: Hasher>(type_oid: Oid, value: &Datum, state: &mut H) {
    match (crate::base_oid(type_oid), value) {
        (oid::BPCHAR, Datum::Text(text)) => trim_pad(text).hash(state),
        (oid::CITEXT, Datum::Text(text)) => text.to_ascii_lowercase().hash(state),
        (oid::UNICODE_CITEXT, Datum::Text(text)) => {
            crate::collation::simple_lowercase(text).hash(state)
        }
        (oid::VECTOR | oid::HALFVEC | oid::CUBE | oid::OIDVECTOR, _) => {
            key_of(type_oid, value).hash(state)
        }
        _ if Rules::of(type_oid).is_some() => key_of(type_oid, value).hash(state),
        _ => hash(value, state),
    }
}

fn hash_float<H: Hasher>(value: f64, state: &mut H) {
    // All NaNs are equal, and adding 0 turns -0 into 0.
    let canonical = if value.is_nan() { f64::NAN } else { value + 0.0 };
    state.write_u64(canonical.to_bits());
}

/// The most common type of a value's variant.
pub fn natural_oid(value: &Datum) -> Oid {
    match value {
        Datum::Null => oid::UNKNOWN,
        Datum::Bool(_) => oid::BOOL,
        Datum::Int2(_) => oid::INT2,
        Datum::Int4(_) => oid::INT4,
        Datum::Int8(_) => oid::INT8,
        Datum::Float4(_) => oid::FLOAT4,
        Datum::Float8(_) => oid::FLOAT8,
        Datum::Numeric(_) => oid::NUMERIC,
        // Also `varchar`, `json` and others: the value alone does not tell them apart.
        Datum::Text(_) => oid::TEXT,
        Datum::Bytea(_) => oid::BYTEA,
        Datum::Date(_) => oid::DATE,
        Datum::Time(_) => oid::TIME,
        Datum::Timestamp(_) => oid::TIMESTAMP,
        Datum::Timestamptz(_) => oid::TIMESTAMPTZ,
        Datum::Interval(_) => oid::INTERVAL,
        Datum::Uuid(_) => oid::UUID,
        Datum::Jsonb(_) => oid::JSONB,
        Datum::Oid(_) => oid::OID,
        Datum::Char(_) => oid::CHAR,
        // An array knows the type of its elements, even if it has none.
        Datum::Array(array) => array.type_oid(),
        Datum::Range(range) => range.type_oid,
        Datum::Record(_) => oid::RECORD,
    }
}

impl PartialEq for Datum {
    fn eq(&self, other: &Self) -> bool {
        cmp(self, other) == Ordering::Equal
    }
}
