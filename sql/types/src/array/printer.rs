//! Writes the text form of arrays.

use super::{Array, ArrayDimension, delimiter};
use crate::int::is_space;
use crate::oid::{self, Oid};
use crate::{Datum, Settings, SqlType, text};

/// Appends the text form; `type_oid` is the array's declared type.
pub(crate) fn format(array: &Array, type_oid: Oid, settings: &Settings, out: &mut String) {
    // These two types have no braces.
    if matches!(type_oid, oid::INT2VECTOR | oid::OIDVECTOR) {
        for (at, value) in array.values.iter().enumerate() {
            if at > 0 {
                out.push(' ');
            }
            text::format(value, SqlType::new(array.element_oid), settings, out);
        }
        return;
    }

    if array.values.is_empty() {
        return out.push_str("{}");
    }

    // Subscripts from 1 are not shown.
    if array.dimensions.iter().any(|dimension| dimension.lower_bound != 1) {
        for ArrayDimension { length, lower_bound } in &array.dimensions {
            out.push_str(&format!("[{lower_bound}:{}]", lower_bound + length - 1));
        }
        out.push('=');
    }

    let mut values = array.values.iter();
    let element = SqlType::new(crate::element_of(type_oid).unwrap_or(array.element_oid));
    format_level(&array.dimensions, &mut values, element, settings, out);
}

fn format_level(
    dimensions: &[ArrayDimension],
    values: &mut std::slice::Iter<'_, Datum>,
    element: SqlType,
    settings: &Settings,
    out: &mut String,
) {
    let Some((dimension, inner)) = dimensions.split_first() else { return };
    out.push('{');
    for at in 0..dimension.length {
        // Equal elements may take little memory, and yet their text may be too long. Nobody takes the rest of it.
        if out.len() > text::BYTES_MAX {
            return;
        }
        if at > 0 {
            out.push(delimiter(element.oid));
        }
        // Only the innermost braces hold elements.
        if !inner.is_empty() {
            format_level(inner, values, element, settings, out);
            continue;
        }
        match values.next() {
            // Without quotes, because `"NULL"` is a text of four letters.
            None | Some(Datum::Null) => out.push_str("NULL"),
            Some(value) => {
                quote(text::to_string(value, element, settings), delimiter(element.oid), out);
            }
        }
    }

    out.push('}');
}

/// Appends an element, quoted where it could be misread.
fn quote(body: String, delimiter: char, out: &mut String) {
    // As in `record::quote`: quotes within quotes may make a text very long.
    if body.len() > text::BYTES_MAX {
        *out = body;
        return;
    }

    // `{}` has no element, and `{null}` has a NULL: these two texts need quotes.
    let plain = !body.is_empty()
        && !body.eq_ignore_ascii_case("null")
        && !body.contains(|c| matches!(c, '"' | '\\' | '{' | '}') || c == delimiter || is_space(c));

    if plain {
        return out.push_str(&body);
    }

    out.push('"');
    for c in body.chars() {
        if out.len() > text::BYTES_MAX {
            return;
        }
        if matches!(c, '"' | '\\') {
            out.push('\\');
        }
        out.push(c);
    }
    out.push('"');
}
