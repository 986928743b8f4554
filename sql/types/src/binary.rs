//! Binary input and output of every type: the dispatch. The layouts are PostgreSQL's send and
//! receive functions.

use crate::extension::{cube, vector};
use crate::extension::{hstore, spatial};
use crate::oid::{self, Oid};
use crate::{
    Datum, Settings, Shape, SqlError, SqlResult, SqlType, array, bits, datetime, enums, geometry,
    inet, json, jsonb, jsonpath, lsn, macaddr, numeric, range, record, snapshot, sqlstate, string,
    textsearch, tid, typmod,
};
use bytes::Bytes;
use std::sync::Arc;

/// Reads the binary form of a value and enforces the modifier as an assignment does.
pub fn decode(ty: SqlType, input: &[u8]) -> SqlResult<Datum> {
    let _reserved = crate::memory::reserve_input(ty, input.len())?;
    let value = decode_plain(ty, input)?;
    if ty.typmod < 0 { Ok(value) } else { typmod::apply(value, ty, false) }
}

fn decode_plain(ty: SqlType, input: &[u8]) -> SqlResult<Datum> {
    Ok(match ty.oid {
        // PostgreSQL takes every byte except zero as true.
        oid::BOOL => Datum::Bool(fixed::<1>(input)?[0] != 0),
        oid::INT2 => Datum::Int2(i16::from_be_bytes(fixed(input)?)),
        oid::INT4 => Datum::Int4(i32::from_be_bytes(fixed(input)?)),
        oid::INT8 | oid::XID8 | oid::MONEY => Datum::Int8(i64::from_be_bytes(fixed(input)?)),
        oid::FLOAT4 => Datum::Float4(f32::from_be_bytes(fixed(input)?)),
        oid::FLOAT8 => Datum::Float8(f64::from_be_bytes(fixed(input)?)),
        oid::NUMERIC => Datum::Numeric(Arc::new(numeric::decode(input)?)),
        oid::TEXT | oid::VARCHAR | oid::BPCHAR | oid::UNKNOWN | oid::CSTRING | oid::REFCURSOR => {
            Datum::Text(utf8(input)?.into())
        }
        oid::CITEXT | oid::UNICODE_CITEXT => Datum::Text(utf8(input)?.into()),
        oid::NAME => Datum::Text(name(utf8(input)?)?.into()),
        // `json` keeps the text as it came, with its spaces and repeated keys.
        oid::JSON => {
            let text = utf8(input)?;
            json::validate(text)?;
            Datum::Text(text.into())
        }
        oid::JSONB => Datum::Jsonb(decode_jsonb(input)?),
        oid::CHAR => Datum::Char(fixed::<1>(input)?[0]),
        oid::BYTEA => Datum::Bytea(Bytes::copy_from_slice(input)),
        oid::TID => Datum::Bytea(tid::decode(input)?.into()),
        oid::DATE => Datum::Date(datetime::check_date(i32::from_be_bytes(fixed(input)?))?),
        oid::TIME => Datum::Time(datetime::check_time(i64::from_be_bytes(fixed(input)?))?),
        oid::TIMETZ => Datum::Bytea(datetime::decode_timetz(input)?.to_bytes().into()),
        oid::BIT | oid::VARBIT => Datum::Text(bits::decode(input)?.into()),
        oid::TIMESTAMP => {
            Datum::Timestamp(datetime::check_timestamp(i64::from_be_bytes(fixed(input)?))?)
        }
        oid::TIMESTAMPTZ => {
            Datum::Timestamptz(datetime::check_timestamp(i64::from_be_bytes(fixed(input)?))?)
        }
        oid::INTERVAL => Datum::Interval(datetime::decode_interval(&fixed::<16>(input)?)),
        oid::UUID => Datum::Uuid(fixed(input)?),
        oid::VOID => Datum::Text("".into()),
        oid::RECORD => return Err(record::input_error()),
        _ => return decode_special(ty, input),
    })
}

/// Types of addresses, of the catalog, of text search and of extensions, and those that contain
/// others.
fn decode_special(ty: SqlType, input: &[u8]) -> SqlResult<Datum> {
    Ok(match ty.oid {
        oid::PG_LSN => Datum::Int8(lsn::from_bits(u64::from_be_bytes(fixed(input)?))),
        oid::PG_SNAPSHOT | oid::TXID_SNAPSHOT => Datum::Text(snapshot::decode(input)?.into()),
        oid::HSTORE => Datum::Bytea(hstore::decode(input)?.into()),
        oid::VECTOR | oid::HALFVEC => vector::decode(input, ty.oid)?,
        oid::CUBE => cube::decode(input)?,
        other if spatial::is_spatial(other) => Datum::Bytea(spatial::code()?.decode(other, input)?),
        oid::XML => crate::xml::parse(utf8(input)?, false)?,
        // The layout's own version comes first.
        oid::LTREE | oid::LQUERY | oid::LTXTQUERY => match input.split_first() {
            Some((1, text)) => crate::text::parse(ty, utf8(text)?, &plain_settings())?,
            Some((version, _)) => {
                let message = format!("unsupported ltree version number {version}");
                return Err(SqlError::internal(message));
            }
            None => return Err(short()),
        },
        oid::JSONPATH => match input.split_first() {
            // Printed again, because the text form is normalised: `$.a` is kept as `$."a"`.
            Some((1, text)) => Datum::Text(jsonpath::parse(utf8(text)?)?.to_string().into()),
            Some((version, _)) => {
                let message = format!("unsupported jsonpath version number: {version}");
                return Err(SqlError::internal(message));
            }
            None => return Err(short()),
        },
        oid::INET | oid::CIDR => Datum::Bytea(inet::decode(input, ty.oid)?.into()),
        oid::MACADDR => Datum::Bytea(fixed::<6>(input)?.to_vec().into()),
        // PostgreSQL accepts the six bytes of a `macaddr` here too.
        oid::MACADDR8 if input.len() == 6 => Datum::Bytea(macaddr::to_eight(input).into()),
        oid::MACADDR8 => Datum::Bytea(fixed::<8>(input)?.to_vec().into()),
        oid::OID | oid::XID | oid::CID => Datum::Oid(u32::from_be_bytes(fixed(input)?)),
        other if geometry::is_geometric(other) => {
            Datum::Bytea(geometry::decode(input, other)?.into())
        }
        oid::TSVECTOR | oid::TSQUERY => Datum::Bytea(textsearch::decode(input, ty.oid)?.into()),
        oid::INT2VECTOR | oid::OIDVECTOR => Datum::Array(array::decode_vector(ty, input)?.into()),

        other if crate::reg::is_reg(other) => Datum::Oid(u32::from_be_bytes(fixed(input)?)),
        // The modifier of an array type is that of its elements.
        other => match crate::element_of(other) {
            Some(element) => Datum::Array(Arc::new(array::decode(
                SqlType::with_typmod(element, ty.typmod),
                input,
            )?)),
            None => return decode_defined(other, input),
        },
    })
}

/// Types that say themselves what they are made of.
fn decode_defined(type_oid: Oid, input: &[u8]) -> SqlResult<Datum> {
    match crate::type_by_oid(type_oid).as_deref().map(|info| &info.shape) {
        Some(Shape::Enum(labels)) => {
            enums::parse(type_oid, labels, utf8(input)?, &plain_settings())
        }
        Some(Shape::Domain(domain)) => {
            // The conditions of a domain hold for binary values as well.
            let value = decode(crate::base_type(domain.base), input)?;
            crate::check_domain(type_oid, &value, &plain_settings())?;
            Ok(value)
        }
        // Types of extensions, and base types of users, have the code of a built-in type.
        Some(Shape::Coded(code)) => decode(SqlType::new(*code), input),
        Some(Shape::Base(base)) if base.code != 0 => decode(SqlType::new(base.code), input),
        Some(Shape::Range { .. }) => Ok(Datum::Range(Arc::new(range::decode(type_oid, input)?))),
        Some(Shape::Multirange { .. }) => range::decode_multi(type_oid, input),
        Some(Shape::Composite(composite)) => record::decode(&composite.row_type, input),
        _ => {
            let name = crate::format_type(type_oid, -1);
            Err(SqlError::new(
                sqlstate::UNDEFINED_FUNCTION,
                format!("no binary input function available for type {name}"),
            ))
        }
    }
}

/// Appends the binary form of a value; NULL appends nothing.
pub fn encode(value: &Datum, ty: SqlType, out: &mut Vec<u8>) {
    // Clients get a value of a domain as one of its base type.
    let ty = crate::base_type(ty);
    match value {
        Datum::Null => {}
        Datum::Bool(value) => out.push(u8::from(*value)),
        Datum::Int8(value) if ty.oid == oid::PG_LSN => {
            out.extend_from_slice(&lsn::to_bits(*value).to_be_bytes());
        }
        Datum::Int2(value) => out.extend_from_slice(&value.to_be_bytes()),
        Datum::Int4(value) | Datum::Date(value) => out.extend_from_slice(&value.to_be_bytes()),
        Datum::Int8(value)
        | Datum::Time(value)
        | Datum::Timestamp(value)
        | Datum::Timestamptz(value) => out.extend_from_slice(&value.to_be_bytes()),
        Datum::Float4(value) => out.extend_from_slice(&value.to_be_bytes()),
        Datum::Float8(value) => out.extend_from_slice(&value.to_be_bytes()),
        Datum::Numeric(value) => numeric::encode(value, out),
        Datum::Text(value) => encode_text(value, ty.oid, out),
        Datum::Bytea(value) if matches!(ty.oid, oid::VECTOR | oid::HALFVEC) => {
            vector::encode(value, ty.oid, out)
        }
        Datum::Bytea(value) if ty.oid == oid::CUBE => cube::encode(value, out),
        Datum::Bytea(value) => encode_stored(value, ty.oid, out),
        Datum::Interval(value) => datetime::encode_interval(*value, out),
        Datum::Uuid(value) => out.extend_from_slice(value),
        Datum::Jsonb(value) => {
            // The layout's own version, then the text form.
            out.push(1);
            let mut text = String::new();
            jsonb::format(value.root(), &mut text);
            out.extend_from_slice(text.as_bytes());
        }
        Datum::Oid(value) => out.extend_from_slice(&value.to_be_bytes()),
        Datum::Char(value) => out.push(*value),
        // A multirange is kept as an array of its ranges.
        Datum::Array(value) if crate::range_of(ty.oid).is_some() => {
            range::encode_multi(value, out);
        }
        Datum::Array(value) => array::encode(value, ty.oid, out),
        Datum::Range(value) => range::encode(value, out),
        Datum::Record(record) => record::encode(record, out),
    }
}

fn encode_text(value: &str, type_oid: Oid, out: &mut Vec<u8>) {
    match type_oid {
        oid::JSONPATH | oid::LTREE | oid::LQUERY | oid::LTXTQUERY => {
            // The layout's own version, then the text form.
            out.push(1);
            out.extend_from_slice(value.as_bytes());
        }
        oid::BIT | oid::VARBIT => bits::encode(value, out),
        oid::PG_SNAPSHOT | oid::TXID_SNAPSHOT => snapshot::encode(value, out),
        _ => out.extend_from_slice(value.as_bytes()),
    }
}

/// Types that are kept as bytes. Their binary forms differ from those.
fn encode_stored(value: &[u8], type_oid: Oid, out: &mut Vec<u8>) {
    match type_oid {
        oid::INET | oid::CIDR => inet::encode(value, type_oid, out),
        oid::TIMETZ => {
            if let Some(value) = datetime::ZonedTime::from_bytes(value) {
                datetime::encode_timetz(value, out);
            }
        }
        oid::HSTORE => hstore::encode(value, out),
        oid::TID => tid::encode(value, out),
        oid::TSVECTOR | oid::TSQUERY => textsearch::encode(value, type_oid, out),
        other if geometry::is_geometric(other) => geometry::encode(value, other, out),
        // Clients get the label of an enum.
        other => match crate::label_of(crate::labels_of(other).as_deref(), value) {
            Some(label) => out.extend_from_slice(label.as_bytes()),
            None => out.extend_from_slice(value),
        },
    }
}

/// Text forms of settings never reach binary values; this is for parsing nested text.
pub(crate) fn plain_settings() -> Settings {
    Settings { reads_former_labels: false, ..Settings::default() }
}

/// The bytes as valid text without NUL.
pub(crate) fn utf8(input: &[u8]) -> SqlResult<&str> {
    let invalid = |at: usize| {
        let end = (at + utf8_length(input[at])).min(input.len());
        let bytes: Vec<String> = input[at..end].iter().map(|b| format!("0x{b:02x}")).collect();
        SqlError::new(
            sqlstate::CHARACTER_NOT_IN_REPERTOIRE,
            format!("invalid byte sequence for encoding \"UTF8\": {}", bytes.join(" ")),
        )
    };

    let text = std::str::from_utf8(input).map_err(|error| invalid(error.valid_up_to()))?;
    match text.bytes().position(|byte| byte == 0) {
        Some(at) => Err(invalid(at)),
        None => Ok(text),
    }
}

fn utf8_length(first: u8) -> usize {
    match first {
        0xc0..0xe0 => 2,
        0xe0..0xf0 => 3,
        0xf0..0xf8 => 4,
        _ => 1,
    }
}

fn name(text: &str) -> SqlResult<&str> {
    if text.len() >= string::NAME_BYTES {
        return Err(SqlError::new(sqlstate::NAME_TOO_LONG, "identifier too long").with_detail(
            format!("Identifier must be less than {} characters.", string::NAME_BYTES),
        ));
    }
    Ok(text)
}

fn decode_jsonb(input: &[u8]) -> SqlResult<jsonb::Jsonb> {
    match input.split_first() {
        Some((1, text)) => jsonb::parse(utf8(text)?),
        Some((version, _)) => {
            Err(SqlError::internal(format!("unsupported jsonb version number {version}")))
        }
        None => Err(short()),
    }
}

/// Exactly this many bytes: fewer and more are different errors.
pub(crate) fn fixed<const N: usize>(input: &[u8]) -> SqlResult<[u8; N]> {
    if input.len() < N {
        return Err(short());
    }
    input.try_into().map_err(|_| SqlError::bad_binary("incorrect binary data format"))
}

/// The message ended within a value.
pub(crate) fn short() -> SqlError {
    SqlError::new(sqlstate::PROTOCOL_VIOLATION, "insufficient data left in message")
}
