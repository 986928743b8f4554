//! SQL values as json text.

use super::build::is_json;
use super::convert::{is_geometry, is_hstore, is_text, string_of};
use crate::Value;
use crate::extension::hstore_as_json;
use crate::text::check_room;
use types::extension::spatial;
use types::{ArrayDimension, Datum, Record, Settings, SqlResult, SqlType, jsonb};

/// Appends a value as json text, as `to_json` makes it: no blanks are added, json stays as it is.
pub(super) fn write_json(
    value: &Value<'_>,
    ty: SqlType,
    settings: &Settings,
    out: &mut String,
) -> SqlResult<()> {
    // Equal values may take little memory, and yet their text may be too long.
    check_room(out, 0)?;
    let datum = match value {
        Value::Datum(datum) => &**datum,
        // A `json` value is a text already. Its blanks and the order of its keys stay.
        Value::Text(text) if is_json(ty) => {
            out.push_str(text);
            return Ok(());
        }
        Value::Text(_) => {
            jsonb::escape(&value.to_text(ty, settings), out);
            return Ok(());
        }
        Value::Numeric(_) => {
            write_number(value, ty, settings, out);
            return Ok(());
        }
    };

    match datum {
        Datum::Null => out.push_str("null"),
        Datum::Bool(truth) => out.push_str(if *truth { "true" } else { "false" }),
        Datum::Int2(_) | Datum::Int4(_) => value.format(ty, settings, out),
        Datum::Int8(_) if !is_text(ty) => value.format(ty, settings, out),
        Datum::Jsonb(value) => jsonb::format(value.root(), out),
        Datum::Bytea(_) if is_hstore(ty) => out.push_str(&hstore_as_json(datum, false)?),
        Datum::Bytea(shape) if is_geometry(ty) => out.push_str(&spatial::code()?.json(shape)?),
        Datum::Array(array) if !is_text(ty) => {
            let element = SqlType::new(array.element_oid);

            // An empty array has no dimension that could be written.
            if array.dimensions.is_empty() {
                out.push_str("[]");
                return Ok(());
            }
            return write_level(
                &array.dimensions,
                &mut array.values.iter(),
                element,
                settings,
                out,
            );
        }
        Datum::Record(record) => write_record(record, settings, out)?,
        Datum::Float4(_) | Datum::Float8(_) => write_number(value, ty, settings, out),
        other => jsonb::escape(&string_of(other, ty, settings), out),
    }
    Ok(())
}

/// Appends a row as an object: its columns are the keys.
fn write_record(record: &Record, settings: &Settings, out: &mut String) -> SqlResult<()> {
    out.push('{');
    for (at, (field, value)) in record.fields().enumerate() {
        if at > 0 {
            out.push(',');
        }
        jsonb::escape(&field.name, out);

        // Unlike `jsonb`, `json` gets no blanks here.
        out.push(':');
        write_json(&Value::of(value), field.ty, settings, out)?;
    }
    out.push('}');
    Ok(())
}

fn write_number(value: &Value<'_>, ty: SqlType, settings: &Settings, out: &mut String) {
    let start = out.len();
    value.format(ty, settings, out);

    // Only numbers that JSON can write stay numbers; they keep their own notation.
    if !out.ends_with(|c: char| c.is_ascii_digit()) {
        out.insert(start, '"');
        out.push('"');
    }
}

fn write_level(
    dimensions: &[ArrayDimension],
    values: &mut std::slice::Iter<'_, Datum>,
    element: SqlType,
    settings: &Settings,
    out: &mut String,
) -> SqlResult<()> {
    // Behind the last dimension come the elements.
    let Some((dimension, inner)) = dimensions.split_first() else {
        return values
            .next()
            .map_or(Ok(()), |own| write_json(&Value::of(own), element, settings, out));
    };
    out.push('[');

    for at in 0..dimension.length {
        if at > 0 {
            out.push(',');
        }
        write_level(inner, values, element, settings, out)?;
    }
    out.push(']');
    Ok(())
}
