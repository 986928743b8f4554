//! SQL values as jsonb.

use super::build::is_json;
use crate::extension::hstore_as_json;
use types::extension::spatial;
use types::{
    Array, ArrayDimension, Datum, Jsonb, Numeric, Settings, SqlResult, SqlType, jsonb, numeric, oid,
};

/// A value as jsonb, as `to_jsonb` makes it.
pub(crate) fn to_jsonb_value(value: &Datum, ty: SqlType, settings: &Settings) -> SqlResult<Jsonb> {
    Ok(match value {
        Datum::Null => Jsonb::Null,
        Datum::Bool(value) => Jsonb::Bool(*value),
        Datum::Int8(_) | Datum::Array(_) if is_text(ty) => {
            Jsonb::String(types::text::to_string(value, ty, settings).into())
        }
        Datum::Int2(value) => Jsonb::Number(Numeric::from(i64::from(*value))),
        Datum::Int4(value) => Jsonb::Number(Numeric::from(*value)),
        Datum::Int8(value) => Jsonb::Number(Numeric::from(*value)),
        // NaN and infinity become strings below.
        Datum::Numeric(value) if value.is_finite() => Jsonb::Number((**value).clone()),
        Datum::Float4(_) | Datum::Float8(_) => {
            // Through its text, so that the number has the same digits as in SQL.
            let text = types::text::to_string(value, ty, settings);
            match numeric::parse(&text) {
                Ok(number) if number.is_finite() => Jsonb::Number(number),
                // JSON has no NaN and no infinity.
                _ => Jsonb::String(text.into()),
            }
        }
        Datum::Jsonb(value) => (**value).clone(),
        Datum::Text(text) if is_json(ty) => jsonb::parse(text)?,
        Datum::Bytea(_) if is_hstore(ty) => jsonb::parse(&hstore_as_json(value, false)?)?,
        Datum::Bytea(shape) if is_geometry(ty) => jsonb::parse(&spatial::code()?.json(shape)?)?,
        Datum::Array(array) => array_to_jsonb(array, settings)?,
        Datum::Record(record) => Jsonb::object(
            record
                .fields()
                .map(|(field, value)| {
                    Ok((field.name.clone(), to_jsonb_value(value, field.ty, settings)?))
                })
                .collect::<SqlResult<Vec<_>>>()?,
        ),
        Datum::Date(_) | Datum::Timestamp(_) | Datum::Timestamptz(_) => {
            Jsonb::String(iso_text(value, ty, settings).into())
        }
        other => Jsonb::String(types::text::to_string(other, ty, settings).into()),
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

/// Moments are written in ISO 8601 whatever the session's style.
fn iso_text(value: &Datum, ty: SqlType, settings: &Settings) -> String {
    let iso = Settings { date_style: types::DateStyle::Iso, ..settings.clone() };
    let text = types::text::to_string(value, ty, &iso);

    // A date has no time of day that would need a `T`.
    if matches!(value, Datum::Date(_)) {
        return text;
    }
    let text = text.replacen(' ', "T", 1);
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

fn array_to_jsonb(array: &Array, settings: &Settings) -> SqlResult<Jsonb> {
    let mut values = array.values.iter();
    let element = SqlType::new(array.element_oid);
    if array.dimensions.is_empty() {
        return Ok(Jsonb::Array(Vec::new()));
    }
    level(&array.dimensions, &mut values, element, settings)
}

fn level(
    dimensions: &[ArrayDimension],
    values: &mut std::slice::Iter<'_, Datum>,
    element: SqlType,
    settings: &Settings,
) -> SqlResult<Jsonb> {
    let Some((dimension, inner)) = dimensions.split_first() else {
        return values.next().map_or(Ok(Jsonb::Null), |v| to_jsonb_value(v, element, settings));
    };
    let items = (0..dimension.length).map(|_| level(inner, values, element, settings));
    Ok(Jsonb::Array(items.collect::<SqlResult<_>>()?))
}
