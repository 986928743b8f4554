//! Reads keys back.

use super::{BOUNDED, ELEMENT, END, HIGHEST, LOWEST, NULL_ELEMENT};
use crate::oid::{self, Oid};
use crate::{
    Array, ArrayDimension, Bound, Datum, Direction, Interval, Range, SqlType, jsonb, numeric,
};
use primitives::codec::{CodecError, KeyReader};
use std::sync::Arc;

fn read_range(type_oid: Oid, reader: &mut KeyReader<'_>, depth: u32) -> Result<Range, CodecError> {
    if reader.byte()? == END {
        return Ok(Range::empty(type_oid));
    }

    let subtype = SqlType::new(crate::subtype_of(type_oid).unwrap_or(oid::TEXT));

    let mut bound = |is_upper: bool| match reader.byte()? {
        BOUNDED => {
            // The next byte is 0 for an inclusive lower bound, and 1 for an inclusive upper one.
            let value = read_value(subtype, reader, depth + 1)?;
            Ok(Bound::new(value, (reader.byte()? != 0) == is_upper))
        }
        LOWEST | HIGHEST => Ok(Bound::INFINITE),
        _ => Err(CodecError("key range bound")),
    };

    let bounds = Some((bound(false)?, bound(true)?));
    Ok(Range { type_oid, bounds })
}

/// Reads a column of a key.
pub fn read(
    ty: SqlType,
    direction: Direction,
    reader: &mut KeyReader<'_>,
) -> Result<Datum, CodecError> {
    if !reader.present(direction)? {
        return Ok(Datum::Null);
    }
    match crate::collation::Rules::of(ty.oid) {
        None => read_value(ty, reader, 0),
        // The text stands behind its sort key.
        Some(rules) if rules.is_deterministic() => {
            reader.bytes()?;
            read_value(SqlType::TEXT, reader, 0)
        }
        Some(_) => Err(CodecError("a sort key does not tell its text")),
    }
}

fn read_value(ty: SqlType, reader: &mut KeyReader<'_>, depth: u32) -> Result<Datum, CodecError> {
    // Damaged bytes could nest so deep that the stack overflows.
    if depth > crate::tuple::DEPTH_MAX {
        return Err(CodecError("key: nested too deep"));
    }

    // A domain has the keys of its base type.
    let ty = crate::base_type(ty);

    Ok(match ty.oid {
        oid::BOOL => Datum::Bool(reader.byte()? != 0),
        oid::INT2 => Datum::Int2(reader.i16()?),
        oid::INT4 => Datum::Int4(reader.i32()?),
        oid::INT8 | oid::XID8 | oid::PG_LSN | oid::MONEY | oid::EAN13..=oid::UPC => {
            Datum::Int8(reader.i64()?)
        }
        // Written as a `double precision`, which holds every `real` exactly.
        oid::FLOAT4 => Datum::Float4(reader.f64()? as f32),
        oid::FLOAT8 => Datum::Float8(reader.f64()?),
        oid::NUMERIC => Datum::Numeric(Arc::new(numeric::read_key(reader)?)),
        // The key has no padding. The declared length restores it.
        oid::BPCHAR => Datum::Text(pad(read_str(reader)?, ty.typmod).into()),
        oid::TEXT | oid::VARCHAR | oid::CITEXT | oid::UNICODE_CITEXT | oid::NAME | oid::UNKNOWN => {
            Datum::Text(read_str(reader)?.into())
        }
        oid::BYTEA => Datum::Bytea(reader.bytes()?.into()),
        oid::DATE => Datum::Date(reader.i32()?),
        oid::TIME => Datum::Time(reader.i64()?),
        oid::TIMESTAMP => Datum::Timestamp(reader.i64()?),
        oid::TIMESTAMPTZ => Datum::Timestamptz(reader.i64()?),
        // The key has only the length, not the months and days that made it.
        oid::INTERVAL => Datum::Interval(Interval::from_span(read_i128(reader)?)),
        oid::UUID => Datum::Uuid(reader.array()?),
        oid::JSONB => Datum::Jsonb(jsonb::read_key(reader)?),
        oid::OID | oid::XID | oid::CID | oid::REGCONFIG | oid::REGDICTIONARY => {
            Datum::Oid(u32::from_be_bytes(reader.array()?))
        }
        other if crate::reg::is_reg(other) => Datum::Oid(u32::from_be_bytes(reader.array()?)),
        oid::CHAR => Datum::Char(reader.byte()?),
        other => return read_other(other, reader, depth),
    })
}

/// Types whose values are kept as texts or bytes, and types that contain others.
fn read_other(type_oid: Oid, reader: &mut KeyReader<'_>, depth: u32) -> Result<Datum, CodecError> {
    Ok(match type_oid {
        oid::LTREE => Datum::Text(crate::extension::ltree::of_key(&read_str(reader)?).into()),
        oid::LQUERY
        | oid::LTXTQUERY
        | oid::QUERY_INT
        | oid::CSTRING
        | oid::REFCURSOR
        | oid::PG_NODE_TREE
        | oid::JSON
        | oid::JSONPATH
        | oid::XML
        | oid::ACLITEM
        | oid::PG_SNAPSHOT
        | oid::TXID_SNAPSHOT
        | oid::BIT
        | oid::VARBIT
        | oid::VOID => Datum::Text(read_str(reader)?.into()),
        oid::HSTORE
        | oid::TID
        | oid::INET
        | oid::CIDR
        | oid::MACADDR
        | oid::MACADDR8
        | oid::TIMETZ
        | oid::TSVECTOR
        | oid::TSQUERY => Datum::Bytea(reader.bytes()?.into()),
        oid::VECTOR | oid::HALFVEC | oid::CUBE => read_numbers(type_oid, reader)?,
        other if crate::is_row_type(other) => {
            // The key does not say which types the fields have.
            return Err(CodecError("key: a record is not read back"));
        }
        other
            if crate::geometry::is_geometric(other)
                || crate::extension::spatial::is_spatial(other) =>
        {
            Datum::Bytea(reader.bytes()?.into())
        }
        other if crate::subtype_of(other).is_some() => {
            Datum::Range(Arc::new(read_range(other, reader, depth)?))
        }
        other if crate::labels_of(other).is_some() => Datum::Bytea(reader.bytes()?.into()),
        // A multirange is an array of ranges.
        other => match crate::element_of(other).or_else(|| crate::range_of(other)) {
            Some(element) => Datum::Array(Arc::new(read_array(element, reader, depth)?)),
            None => return Err(CodecError("key: a value of an unknown type")),
        },
    })
}

fn read_numbers(type_oid: Oid, reader: &mut KeyReader<'_>) -> Result<Datum, CodecError> {
    let values = read_elements(reader, |reader| Ok(Datum::Float8(reader.f64()?)))?;
    let numbers: Vec<f64> = values
        .iter()
        .filter_map(|value| if let Datum::Float8(own) = value { Some(*own) } else { None })
        .collect();

    // A cube has its low corner first.
    let (low, high) = numbers.split_at(numbers.len() / 2);
    let made = match type_oid {
        oid::CUBE => {
            crate::extension::cube::Cube(low.iter().copied().zip(high.iter().copied()).collect())
                .value()
        }
        _ => crate::extension::vector::make(
            &numbers.iter().map(|own| *own as f32).collect::<Vec<_>>(),
            type_oid,
        ),
    };
    made.map_err(|_| CodecError("key: malformed numbers"))
}

fn read_str(reader: &mut KeyReader<'_>) -> Result<String, CodecError> {
    String::from_utf8(reader.bytes()?).map_err(|_| CodecError("key text: not UTF-8"))
}

fn pad(mut text: String, typmod: i32) -> String {
    if typmod > 4 {
        // The modifier is the length plus four.
        let missing = ((typmod - 4) as usize).saturating_sub(text.chars().count());
        text.extend(std::iter::repeat_n(' ', missing));
    }
    text
}

fn read_i128(reader: &mut KeyReader<'_>) -> Result<i128, CodecError> {
    Ok((u128::from_be_bytes(reader.array()?) ^ (1 << 127)) as i128)
}

fn read_array(element: Oid, reader: &mut KeyReader<'_>, depth: u32) -> Result<Array, CodecError> {
    let ty = SqlType::new(element);
    let values = read_elements(reader, |reader| read_value(ty, reader, depth + 1))?;

    let count = usize::from(reader.byte()?);
    let lengths = (0..count).map(|_| reader.i32()).collect::<Result<Vec<_>, _>>()?;
    let dimensions = lengths
        .into_iter()
        .map(|length| Ok(ArrayDimension { length, lower_bound: reader.i32()? }))
        .collect::<Result<Vec<_>, CodecError>>()?;
    Ok(Array { element_oid: element, dimensions, values })
}

fn read_elements(
    reader: &mut KeyReader<'_>,
    mut read: impl FnMut(&mut KeyReader<'_>) -> Result<Datum, CodecError>,
) -> Result<Vec<Datum>, CodecError> {
    let mut values = Vec::new();
    loop {
        match reader.byte()? {
            END => return Ok(values),
            ELEMENT => values.push(read(reader)?),
            NULL_ELEMENT => values.push(Datum::Null),
            _ => return Err(CodecError("key element marker")),
        }
    }
}
