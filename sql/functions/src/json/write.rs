//! SQL values as json text.

use super::build::is_json;
use super::convert::{is_geometry, is_hstore, is_text, to_jsonb_value};
use crate::extension::hstore_as_json;
use crate::text::check_room;
use types::extension::spatial;
use types::{ArrayDimension, Datum, Record, Settings, SqlResult, SqlType, jsonb};

/// Appends a value as json text, as `to_json` makes it: no blanks are added, json stays as it is.
pub(crate) fn write_json(
    value: &Datum,
    ty: SqlType,
    settings: &Settings,
    out: &mut String,
) -> SqlResult<()> {
    // Equal values may take little memory, and yet their text may be too long.
    check_room(out, 0)?;
    match value {
        // A `json` value is a text already. Its blanks and the order of its keys stay.
        Datum::Text(text) if is_json(ty) => out.push_str(text),
        Datum::Jsonb(value) => jsonb::format(value, out),
        Datum::Bytea(_) if is_hstore(ty) => out.push_str(&hstore_as_json(value, false)?),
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
        Datum::Float4(_) | Datum::Float8(_) | Datum::Numeric(_) => {
            write_number(&types::text::to_string(value, ty, settings), out);
        }
        other => jsonb::format(&to_jsonb_value(other, ty, settings)?, out),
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
        write_json(value, field.ty, settings, out)?;
    }
    out.push('}');
    Ok(())
}

fn write_number(text: &str, out: &mut String) {
    // Only numbers that JSON can write stay numbers; they keep their own notation.
    if text.ends_with(|c: char| c.is_ascii_digit()) {
        out.push_str(text);
    } else {
        jsonb::escape(text, out);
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
        return values.next().map_or(Ok(()), |value| write_json(value, element, settings, out));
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
