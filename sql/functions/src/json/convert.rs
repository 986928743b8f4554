//! SQL values as jsonb.

use super::build::is_json;
use crate::Value;
use crate::extension::hstore_as_json;
use std::borrow::Cow;
use types::extension::spatial;
use types::jsonb::Writer;
use types::{
    ArrayDimension, DateStyle, Datum, Numeric, Settings, SqlResult, SqlType, jsonb, numeric, oid,
};

/// Appends a value, as `to_jsonb` makes it.
pub(super) fn write_jsonb(
    value: &Value<'_>,
    ty: SqlType,
    settings: &Settings,
    out: &mut Writer,
) -> SqlResult<()> {
    let datum = match value {
        Value::Text(text) if is_json(ty) => return jsonb::parse_into(text, out),
        // NaN and infinity become strings.
        Value::Numeric(number) if number.is_finite() => return out.number(number),
        Value::Text(_) | Value::Numeric(_) => return out.string(&value.to_text(ty, settings)),
        Value::Datum(datum) => &**datum,
    };

    match datum {
        Datum::Null => out.null(),
        Datum::Bool(value) => out.bool(*value),
        Datum::Int2(value) => out.number(&Numeric::from(i64::from(*value))),
        Datum::Int4(value) => out.number(&Numeric::from(*value)),
        Datum::Int8(value) if !is_text(ty) => out.number(&Numeric::from(*value)),
        Datum::Float4(_) | Datum::Float8(_) => {
            // Through its text, so that the number has the same digits as in SQL.
            let text = value.to_text(ty, settings);
            match numeric::parse(&text) {
                Ok(number) if number.is_finite() => out.number(&number),
                // JSON has no NaN and no infinity.
                _ => out.string(&text),
            }
        }
        Datum::Jsonb(value) => out.node(value.root()),
        Datum::Bytea(_) if is_hstore(ty) => jsonb::parse_into(&hstore_as_json(datum, false)?, out),
        Datum::Bytea(shape) if is_geometry(ty) => {
            jsonb::parse_into(&spatial::code()?.json(shape)?, out)
        }
        Datum::Array(array) if !is_text(ty) => {
            write_level(&array.dimensions, &array.values, array.element_oid, settings, out)
        }
        Datum::Record(record) => out.object(|out| {
            record.fields().try_for_each(|(field, value)| {
                out.key(&field.name)?;
                write_jsonb(&Value::of(value), field.ty, settings, out)
            })
        }),
        _ => out.string(&string_of(datum, ty, settings)),
    }
}

/// The elements of an array, or of one of its rows.
fn write_level(
    dimensions: &[ArrayDimension],
    values: &[Datum],
    element: types::Oid,
    settings: &Settings,
    out: &mut Writer,
) -> SqlResult<()> {
    out.array(|out| match dimensions {
        [outer, inner @ ..] if !inner.is_empty() => {
            let mut rows = values.chunks((values.len() / outer.length.max(1) as usize).max(1));
            rows.try_for_each(|row| write_level(inner, row, element, settings, out))
        }
        _ => values
            .iter()
            .try_for_each(|own| write_jsonb(&Value::of(own), SqlType::new(element), settings, out)),
    })
}

/// This type has a cast to JSON.
pub(super) fn is_geometry(ty: SqlType) -> bool {
    types::base_oid(ty.oid) == oid::GEOMETRY
}

/// So has this one.
pub(super) fn is_hstore(ty: SqlType) -> bool {
    types::base_oid(ty.oid) == oid::HSTORE
}

/// Types whose values are kept as numbers or arrays, but are texts in JSON: money and multiranges, for example.
pub(super) fn is_text(ty: SqlType) -> bool {
    // Most values are plain numbers, and need no look at their type.
    if ty.oid == oid::INT8 {
        return false;
    }
    let ty = types::base_oid(ty.oid);
    matches!(ty, oid::MONEY | oid::PG_LSN | oid::XID8 | oid::EAN13..=oid::UPC)
        || types::range_of(ty).is_some()
}

/// The text of a value that is a string in JSON. Moments are written in ISO 8601 whatever the session's style.
pub(super) fn string_of(value: &Datum, ty: SqlType, settings: &Settings) -> String {
    let is_moment = matches!(value, Datum::Date(_) | Datum::Timestamp(_) | Datum::Timestamptz(_));
    let settings = match is_moment && settings.date_style != DateStyle::Iso {
        true => Cow::Owned(Settings { date_style: DateStyle::Iso, ..settings.clone() }),
        false => Cow::Borrowed(settings),
    };
    let mut text = String::with_capacity(40);
    types::text::format(value, ty, &settings, &mut text);

    // A date has no time of day that would need a `T`.
    if let Datum::Timestamp(_) | Datum::Timestamptz(_) = value
        && let Some(at) = text.find(' ')
    {
        text.replace_range(at..=at, "T");
    }
    if matches!(value, Datum::Timestamptz(_)) { with_minutes(text) } else { text }
}

/// Offsets of ISO 8601 have minutes.
pub(super) fn with_minutes(mut text: String) -> String {
    let end = text.strip_suffix(" BC").map_or(text.len(), str::len);
    // `+05` has no minutes yet, `+05:30` has some.
    if text.as_bytes().get(end.wrapping_sub(3)).is_some_and(|b| matches!(b, b'+' | b'-')) {
        text.insert_str(end, ":00");
    }
    text
}
