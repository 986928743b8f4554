//! Conversion of values by cast.

use super::moment::from_moment;
use super::number::{from_float4, from_float8, from_integer, from_jsonb, from_numeric};
use super::row::{cast_array, cast_record};
use super::text::{from_text, other_form};
use crate::{
    Datum, Inet, Settings, SqlError, SqlResult, SqlType, base_oid, base_type, check_domain,
    domain_of, element_of, fields_of, oid, own_base_type, typmod,
};

/// Converts a value and enforces the target's modifier. `explicit` is true for written casts,
/// which cut overlong strings instead of refusing them.
pub fn cast(
    value: Datum,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    settings: &Settings,
) -> SqlResult<Datum> {
    if domain_of(to.oid).is_some() {
        // A value of the domain has satisfied its conditions before.
        if from.oid == to.oid && !matches!(value, Datum::Null) {
            return Ok(value);
        }
        let value = cast(value, from, base_type(to), explicit, settings)?;
        check_domain(to.oid, &value, settings)?;
        return Ok(value);
    }
    if matches!(value, Datum::Null) {
        return Ok(Datum::Null);
    }
    let is_relabelled = [from, to].iter().any(|ty| own_base_type(ty.oid).is_some());
    // A domain is cast from as what it is declared over.
    let from = base_type(from);
    // Types of extensions and base types of users are converted to as what their code is.
    let to = SqlType { oid: base_oid(to.oid), ..to };
    // Without a function, such a cast takes the bytes as they are; a text is read and written.
    if is_relabelled && from.oid != to.oid && !is_text(from.oid) && !is_text(to.oid) {
        return super::same_bytes::convert(&value, to.oid);
    }
    if from.oid == to.oid {
        return if from.typmod == to.typmod {
            Ok(value)
        } else {
            typmod::apply(value, to, explicit)
        };
    }

    let converted = convert(value, from, to, explicit, settings)?;
    if matches!(converted, Datum::Null) {
        Ok(converted)
    } else {
        typmod::apply(converted, to, explicit)
    }
}

fn convert(
    value: Datum,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    settings: &Settings,
) -> SqlResult<Datum> {
    // PL/pgSQL assigns an integer to a `bytea` by way of its text.
    if explicit && super::is_integer_bytes(from.oid, to.oid) {
        return super::integer_bytes::convert(&value, to.oid);
    }

    // First the types whose values look like those of others: `money` is an `Int8` too.
    if let Some(done) = super::further::convert(&value, from, to, settings) {
        return done;
    }
    Ok(match (&value, to.oid) {
        (Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_), _) if is_number(to.oid) => {
            return from_integer(&value, to.oid);
        }
        (Datum::Int4(v), oid::BOOL) => Datum::Bool(*v != 0),
        (Datum::Bool(v), oid::INT4) => Datum::Int4(i32::from(*v)),
        (
            Datum::Bool(v),
            oid::TEXT | oid::VARCHAR | oid::BPCHAR | oid::CITEXT | oid::UNICODE_CITEXT,
        ) => word_of(*v),
        (Datum::Int4(v), oid::CHAR) => Datum::Char(signed_byte(*v)?),
        (Datum::Char(v), oid::INT4) => Datum::Int4(i32::from(*v as i8)),
        (Datum::Float4(v), _) if is_number(to.oid) => return from_float4(*v, to.oid),
        (Datum::Float8(v), _) if is_number(to.oid) => return from_float8(*v, to.oid),
        (Datum::Numeric(v), _) if is_number(to.oid) => return from_numeric(v, to.oid),
        (Datum::Jsonb(v), oid::BOOL) => return from_jsonb(v.root(), to.oid),
        (Datum::Jsonb(v), _) if is_number(to.oid) => return from_jsonb(v.root(), to.oid),
        // The same 32 bits: a large OID becomes a negative number.
        (Datum::Oid(v), oid::INT4) => Datum::Int4(*v as i32),
        (Datum::Oid(v), oid::INT8) => Datum::Int8(i64::from(*v)),
        (Datum::Oid(v), other) if is_oid_like(other) => Datum::Oid(*v),
        (Datum::Bytea(_), _) => return from_bytes(value, from, to, settings),
        (Datum::Array(array), other) if element_of(other).is_some() => {
            return cast_array(array, to, explicit, settings);
        }
        (Datum::Record(_), oid::RECORD) => value,
        (Datum::Record(record), other) if fields_of(other).is_some() => {
            return cast_record(record, from, to, explicit, settings);
        }
        (Datum::Text(_), _) => return from_text(value, from, to, explicit, settings),
        // Moments, and values whose casts have no code of their own.
        _ => return from_moment(&value, from, to, settings),
    })
}

fn word_of(value: bool) -> Datum {
    Datum::Text(if value { "true" } else { "false" }.into())
}

/// `"char"` counts as a signed byte, so 200 does not fit.
fn signed_byte(value: i32) -> SqlResult<u8> {
    let byte = i8::try_from(value).map_err(|_| SqlError::out_of_range("\"char\""))?;
    Ok(byte as u8)
}

/// Addresses, and the places of rows.
fn from_bytes(value: Datum, from: SqlType, to: SqlType, settings: &Settings) -> SqlResult<Datum> {
    Ok(match (&value, to.oid) {
        // The key of a row becomes its `ctid`.
        (Datum::Bytea(_), oid::TID) => value,
        (Datum::Bytea(bytes), oid::INET | oid::CIDR) => match Inet::from_bytes(bytes) {
            // A network has no bits of a host.
            Some(found) if to.oid == oid::CIDR => Datum::Bytea(found.network().to_bytes().into()),
            _ => value,
        },
        // Unlike the type's output, the cast always shows the length of the prefix.
        (Datum::Bytea(bytes), _) if from.oid == oid::INET && is_text(to.oid) => {
            let shown = Inet::from_bytes(bytes).map(|found| found.show(true));
            Datum::Text(shown.unwrap_or_default().into())
        }
        _ => return other_form(&value, from, to, settings),
    })
}

fn is_number(type_oid: u32) -> bool {
    matches!(
        type_oid,
        oid::INT2 | oid::INT4 | oid::INT8 | oid::FLOAT4 | oid::FLOAT8 | oid::NUMERIC | oid::OID
    ) || crate::reg::is_reg(type_oid)
}

fn is_oid_like(type_oid: u32) -> bool {
    matches!(type_oid, oid::OID | oid::XID | oid::CID | oid::REGCONFIG | oid::REGDICTIONARY)
        || crate::reg::is_reg(type_oid)
}

pub(super) fn is_text(type_oid: u32) -> bool {
    matches!(
        type_oid,
        oid::TEXT
            | oid::VARCHAR
            | oid::BPCHAR
            | oid::NAME
            | oid::UNKNOWN
            | oid::CSTRING
            | oid::CITEXT
            | oid::UNICODE_CITEXT
    )
}
