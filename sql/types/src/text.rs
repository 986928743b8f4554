//! Text input and output of every type: the dispatch. The rules are in the type's own file.

use crate::extension::{cube, vector};
use crate::extension::{hstore, isn, ltree, query_int, spatial};
use crate::oid::{self, Oid};
use crate::{
    Datum, Settings, Shape, SqlError, SqlResult, SqlType, aclitem, array, bits, boolean, bytea,
    datetime, enums, float, geometry, inet, int, json, jsonb, jsonpath, lsn, macaddr, money,
    numeric, range, record, reg, snapshot, string, textsearch, tid, typmod, uuid,
};
use std::sync::Arc;

/// Longest text that a value may be: PostgreSQL's limit.
pub const BYTES_MAX: usize = 1 << 30;

/// Reads the text form of a value, as PostgreSQL's input function of the type does, and enforces
/// the modifier as an assignment does.
pub fn parse(ty: SqlType, input: &str, settings: &Settings) -> SqlResult<Datum> {
    let _reserved = crate::memory::reserve_input(ty, input.len())?;
    let value = parse_plain(ty, input, settings)?;
    if ty.typmod < 0 { Ok(value) } else { typmod::apply(value, ty, false) }
}

fn parse_plain(ty: SqlType, input: &str, settings: &Settings) -> SqlResult<Datum> {
    Ok(match ty.oid {
        oid::BOOL => Datum::Bool(boolean::parse(input)?),
        oid::INT2 => Datum::Int2(int::parse_int2(input)?),
        oid::INT4 => Datum::Int4(int::parse_int4(input)?),
        oid::INT8 => Datum::Int8(int::parse_int8(input)?),
        oid::FLOAT4 => Datum::Float4(float::parse_float4(input)?),
        oid::FLOAT8 => Datum::Float8(float::parse_float8(input)?),
        oid::NUMERIC => Datum::Numeric(Arc::new(numeric::parse(input)?)),
        // The caller enforces the length of `varchar(5)`.
        oid::TEXT
        | oid::VARCHAR
        | oid::BPCHAR
        | oid::UNKNOWN
        | oid::CSTRING
        | oid::PG_NODE_TREE
        | oid::CITEXT
        | oid::UNICODE_CITEXT
        | oid::REFCURSOR => Datum::Text(input.into()),
        // A longer name is cut without an error, as identifiers are.
        oid::NAME => Datum::Text(string::truncate_name(input).into()),
        oid::CHAR => Datum::Char(string::parse_char(input)),
        oid::BYTEA => Datum::Bytea(bytea::parse(input)?.into()),
        oid::DATE => Datum::Date(datetime::parse_date(input, settings)?),
        oid::TIME => Datum::Time(datetime::parse_time(input, settings)?),
        oid::TIMETZ => Datum::Bytea(datetime::parse_timetz(input, settings)?.to_bytes().into()),
        oid::TIMESTAMP => Datum::Timestamp(datetime::parse_timestamp(input, settings)?),
        oid::TIMESTAMPTZ => Datum::Timestamptz(datetime::parse_timestamptz(input, settings)?),
        // The modifier tells what a number without a unit means: `interval '1' hour`.
        oid::INTERVAL => Datum::Interval(datetime::parse_interval(input, ty.typmod, settings)?),
        oid::UUID => Datum::Uuid(uuid::parse(input)?),
        oid::INET | oid::CIDR => Datum::Bytea(inet::parse(input, ty.oid)?.into()),
        oid::MONEY => Datum::Int8(money::parse(input, settings.lc_monetary)?),
        oid::BIT | oid::VARBIT => Datum::Text(bits::parse(input)?.into()),
        oid::MACADDR | oid::MACADDR8 => Datum::Bytea(macaddr::parse(input, ty.oid)?.into()),
        oid::JSON => {
            json::validate(input)?;
            Datum::Text(input.into())
        }
        oid::JSONB => Datum::Jsonb(jsonb::parse(input)?),
        oid::RECORD => return Err(record::input_error()),
        _ => return parse_special(ty, input, settings),
    })
}

/// Types of the catalog, of text search and of extensions, and those that contain others.
fn parse_special(ty: SqlType, input: &str, settings: &Settings) -> SqlResult<Datum> {
    Ok(match ty.oid {
        oid::VOID => Datum::Text("".into()),
        oid::OID | oid::XID | oid::CID if settings.version.is_18() => {
            Datum::Oid(int::parse_c_oid(input, &ty.name())?)
        }
        // C's `strtoull` reads these, and it takes any text: `'x'::xid` is 0.
        oid::XID8 => Datum::Int8(snapshot::parse_id(input) as i64),
        oid::OID => Datum::Oid(int::parse_oid(input, "oid")?),
        oid::XID | oid::CID => Datum::Oid(snapshot::parse_id(input) as u32),
        oid::PG_SNAPSHOT | oid::TXID_SNAPSHOT => Datum::Text(snapshot::parse(input)?.into()),
        oid::HSTORE => Datum::Bytea(hstore::parse(input)?.into()),
        oid::VECTOR | oid::HALFVEC => vector::parse(input, ty.oid)?,
        oid::CUBE => cube::parse(input)?,
        other if spatial::is_spatial(other) => Datum::Bytea(spatial::code()?.parse(other, input)?),
        other if isn::is_isn(other) => {
            Datum::Int8(isn::parse(input, other, settings.has_weak_isn)?)
        }
        oid::XML => crate::xml::parse(input, settings.xml_is_document)?,
        oid::LTREE => ltree::parse(input)?,
        // As for `jsonpath`, the canonical text stands for the condition.
        oid::LQUERY => Datum::Text(ltree::parse_pattern(input)?.to_string().into()),
        oid::LTXTQUERY => Datum::Text(ltree::parse_condition(input)?.to_string().into()),
        oid::QUERY_INT => Datum::Text(query_int::parse(input)?.to_string().into()),
        oid::ACLITEM => Datum::Text(aclitem::parse(input)?.to_string().into()),
        oid::TID => Datum::Bytea(tid::parse(input)?.into()),
        oid::PG_LSN => Datum::Int8(lsn::parse(input)?),
        // The canonical text stands for the expression: functions read it.
        oid::JSONPATH => Datum::Text(jsonpath::parse(input)?.to_string().into()),
        oid::INT2VECTOR | oid::OIDVECTOR => array::parse_vector(ty.oid, input)?,
        other if geometry::is_geometric(other) => {
            Datum::Bytea(geometry::parse(input, other)?.into())
        }
        oid::TSVECTOR | oid::TSQUERY => Datum::Bytea(textsearch::parse(input, ty.oid)?.into()),

        other if reg::is_reg(other) => {
            let names = settings.names.as_ref().filter(|_| input != "-");
            match names.and_then(|names| names.0.object_named(other, input)) {
                Some(found) => found?,
                None => Datum::Oid(reg::parse(input, other)?),
            }
        }
        other => match crate::element_of(other) {
            Some(element) => {
                // The modifier of `numeric(10,2)[]` belongs to the elements.
                let element = SqlType::with_typmod(element, ty.typmod);
                Datum::Array(Arc::new(array::parse(element, input, settings)?))
            }
            None => return parse_defined(other, input, settings),
        },
    })
}

/// Types that say themselves what they are made of.
fn parse_defined(type_oid: Oid, input: &str, settings: &Settings) -> SqlResult<Datum> {
    match crate::type_by_oid(type_oid).as_deref().map(|info| &info.shape) {
        Some(Shape::Enum(labels)) => enums::parse(type_oid, labels, input, settings),
        Some(Shape::Domain(domain)) => {
            // The text is that of the base type, and the conditions look at the value.
            let value = parse(crate::base_type(domain.base), input, settings)?;
            crate::check_domain(type_oid, &value, settings)?;
            Ok(value)
        }
        // Types of extensions, and base types of users, have the code of a built-in type.
        Some(Shape::Coded(code)) => parse(SqlType::new(*code), input, settings),
        Some(Shape::Base(base)) if base.code != 0 => {
            parse(SqlType::new(base.code), input, settings)
        }
        Some(Shape::Range { .. }) => {
            Ok(Datum::Range(Arc::new(range::parse(type_oid, input, settings)?)))
        }
        Some(Shape::Multirange { .. }) => range::parse_multi(type_oid, input, settings),
        Some(Shape::Composite(composite)) => record::parse(&composite.row_type, input, settings),
        _ => Err(no_input(type_oid)),
    }
}

/// Appends the text form of a value. NULL appends nothing: what stands for it is the caller's
/// affair. A text beyond [`BYTES_MAX`] is not complete, and the caller refuses it.
pub fn format(value: &Datum, ty: SqlType, settings: &Settings, out: &mut String) {
    // A domain looks like its base type.
    let ty = crate::base_type(ty);

    // Several types share `Int8`, `Text` and `Bytea`. The declared type decides how a value looks.
    match value {
        Datum::Null => {}
        Datum::Bool(value) => out.push(if *value { 't' } else { 'f' }),
        Datum::Text(value) if ty.oid == oid::XML => crate::xml::format(value, out),
        Datum::Int2(value) => int::format(i64::from(*value), out),
        Datum::Int4(value) => int::format(i64::from(*value), out),
        Datum::Int8(value) if ty.oid == oid::PG_LSN => lsn::format(*value, out),
        Datum::Int8(value) if ty.oid == oid::MONEY => {
            money::format(*value, settings.lc_monetary, out)
        }
        Datum::Int8(value) if isn::is_isn(ty.oid) => isn::format(*value, ty.oid, out),
        // Without a sign, because `xid8` uses all 64 bits.
        Datum::Int8(value) if ty.oid == oid::XID8 => out.push_str(&(*value as u64).to_string()),
        Datum::Int8(value) => int::format(*value, out),
        Datum::Float4(value) => float::format_float4(*value, settings.extra_float_digits, out),
        Datum::Float8(value) => float::format_float8(*value, settings.extra_float_digits, out),
        Datum::Numeric(value) => numeric::format(value, out),
        Datum::Text(value) => out.push_str(value),
        Datum::Bytea(value) if matches!(ty.oid, oid::VECTOR | oid::HALFVEC) => {
            vector::format(value, ty.oid, out)
        }
        Datum::Bytea(value) if ty.oid == oid::CUBE => {
            cube::format(value, settings.extra_float_digits, out)
        }

        Datum::Bytea(value) => format_stored(value, ty.oid, settings, out),
        Datum::Date(value) => datetime::format_date(*value, settings, out),
        Datum::Time(value) => datetime::format_time(*value, out),
        Datum::Timestamp(value) => datetime::format_timestamp(*value, settings, out),
        Datum::Timestamptz(value) => datetime::format_timestamptz(*value, settings, out),
        Datum::Interval(value) => {
            datetime::format_interval(*value, settings.interval_style, out);
        }
        Datum::Uuid(value) => uuid::format(value, out),
        Datum::Jsonb(value) => jsonb::format(value.root(), out),
        Datum::Oid(value) => reg::format(*value, ty.oid, settings, out),
        Datum::Char(value) => string::format_char(*value, out),
        // A multirange is kept as an array of its ranges.
        Datum::Array(value) if crate::range_of(ty.oid).is_some() => {
            range::format_multi(value, settings, out);
        }
        Datum::Array(value) => array::format(value, ty.oid, settings, out),
        Datum::Range(value) => range::format(value, settings, out),
        Datum::Record(record) => record::format(record, settings, out),
    }
}

/// Types that are kept as bytes.
fn format_stored(value: &[u8], type_oid: Oid, settings: &Settings, out: &mut String) {
    match type_oid {
        oid::TID => tid::format(value, settings, out),
        oid::HSTORE => hstore::format(value, out),
        other if spatial::is_spatial(other) => {
            if let Some(code) = spatial::installed() {
                code.format(other, value, out);
            }
        }
        oid::INET | oid::CIDR => inet::format(value, type_oid, out),
        oid::MACADDR | oid::MACADDR8 => macaddr::format(value, out),
        oid::TSVECTOR | oid::TSQUERY => textsearch::format(value, type_oid, out),
        oid::TIMETZ => {
            if let Some(value) = datetime::ZonedTime::from_bytes(value) {
                datetime::format_timetz(value, out);
            }
        }
        other if geometry::is_geometric(other) => {
            geometry::format(value, other, settings.extra_float_digits, out);
        }
        // The bytes of an enum's value are the key of its label.
        other => match crate::label_of(crate::labels_of(other).as_deref(), value) {
            Some(label) => out.push_str(label),
            None => bytea::format(value, settings.bytea_output, out),
        },
    }
}

/// The text form of a value as a new string.
pub fn to_string(value: &Datum, ty: SqlType, settings: &Settings) -> String {
    let mut out = String::new();
    format(value, ty, settings, &mut out);
    out
}

fn type_name(oid: Oid) -> String {
    crate::type_by_oid(oid).map_or_else(|| "???".to_owned(), |info| info.sql_name.to_string())
}

fn no_input(oid: Oid) -> SqlError {
    SqlError::not_supported(format!("cannot accept a value of type {}", type_name(oid)))
}
