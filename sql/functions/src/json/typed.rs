//! Pieces of a document as values of SQL types.

use super::access::{Part, piece_text};
use super::jsonb_text;
use super::record::{allowed, check_object, populate, record};
use crate::Value;
use crate::native::{array_of, plain_array};
use std::sync::Arc;
use types::jsonb::{Node, raw};
use types::oid::*;
use types::{
    Array, ArrayDimension, Datum, Record, RowType, Settings, SqlError, SqlResult, SqlType,
    sqlstate, text,
};

pub(super) fn name_key(error: SqlError, key: &str) -> SqlError {
    match error.message == EXPECTED_ARRAY {
        true => error.with_hint(format!("See the value of key \"{key}\".")),
        false => error,
    }
}

const EXPECTED_ARRAY: &str = "expected JSON array";

pub(super) fn expected_array() -> SqlError {
    SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, EXPECTED_ARRAY)
}

/// A piece of a document as a value of SQL: strings without their quotes, all else as it is
/// written, read by the type. A row takes what the document does not have from `before`.
pub(super) fn value_of(
    piece: &str,
    ty: SqlType,
    before: &Datum,
    settings: &Settings,
) -> SqlResult<Datum> {
    if piece == "null" {
        return allowed(Datum::Null, ty, settings);
    }

    // `json`, `jsonb` and domains over them take the piece as it is written, with its quotes.
    if matches!(types::base_oid(ty.oid), JSON | JSONB) {
        return text::parse(ty, piece, settings);
    }

    // Other types get strings without quotes and escapes.
    let string = string_in(piece)?;

    if string.is_none()
        && let Some(row_type) = types::fields_of(types::base_oid(ty.oid))
    {
        return row_of(piece, &row_type, ty, before, settings);
    }

    match (string, types::element_of(types::base_oid(ty.oid))) {
        // The string may hold a row or an array as SQL writes it: `"{1,2}"`.
        (Some(string), _) => text::parse(ty, &string, settings),
        (None, Some(element)) if piece.starts_with('[') => {
            let element = SqlType::with_typmod(element, ty.typmod);
            allowed(array(piece, element, settings)?, ty, settings)
        }
        (None, Some(_)) => Err(expected_array()),
        (None, None) => text::parse(ty, piece, settings),
    }
}

/// The same for a part of a `jsonb` document.
pub(super) fn value_of_node(
    node: Node<'_>,
    ty: SqlType,
    before: &Datum,
    settings: &Settings,
) -> SqlResult<Datum> {
    match (node.as_str(), ty.oid) {
        (_, JSONB) if !node.is_null() => Ok(Datum::Jsonb(node.into())),
        (Some(string), _) if !matches!(types::base_oid(ty.oid), JSON | JSONB) => {
            text::parse(ty, string, settings)
        }
        _ => value_of(&jsonb_text(node), ty, before, settings),
    }
}

/// The text of a piece that is a string.
fn string_in(piece: &str) -> SqlResult<Option<Arc<str>>> {
    if !piece.starts_with('"') {
        return Ok(None);
    }
    match piece_text(piece, &mut String::new())? {
        Value::Text(string) => Ok(Some(string.into())),
        _ => Ok(None),
    }
}

fn row_of(
    piece: &str,
    row_type: &Arc<RowType>,
    ty: SqlType,
    before: &Datum,
    settings: &Settings,
) -> SqlResult<Datum> {
    check_object(Part::Text(piece))?;

    // A field that the object does not name keeps the value that it had.
    let values = match before {
        Datum::Record(before) => before.values.clone(),
        _ => vec![Datum::Null; row_type.fields.len()],
    };
    let base = Record { row_type: row_type.clone(), values };
    record(&base, populate(&base, Part::Text(piece), settings)?, ty, settings)
}

/// An array of arrays is one of more dimensions: the first element tells.
fn array(piece: &str, element: SqlType, settings: &Settings) -> SqlResult<Datum> {
    let pieces = raw::elements(piece)?;
    if !pieces.first().is_some_and(|first| first.starts_with('[')) {
        let value = |piece: &str| value_of(piece, element, &Datum::Null, settings);
        let values = pieces.into_iter().map(value);
        let values = values.collect::<SqlResult<Vec<_>>>()?;
        return Ok(plain_array(element.oid, values));
    }

    let mut values = Vec::new();
    let mut inner: Option<Vec<ArrayDimension>> = None;
    let length = pieces.len() as i32;

    for piece in pieces {
        if !piece.starts_with('[') {
            return Err(expected_array());
        }
        let part = array(piece, element, settings)?;
        let part = array_of(&part)?;

        // The first row sets the shape.
        if inner.get_or_insert_with(|| part.dimensions.clone()) != &part.dimensions {
            return Err(unequal_rows());
        }
        values.extend(part.values.iter().cloned());
    }

    // An empty array has no dimensions.
    if values.is_empty() {
        return Ok(plain_array(element.oid, values));
    }

    // The rows are the first dimension, and their own dimensions follow.
    let mut dimensions = vec![ArrayDimension { length, lower_bound: 1 }];
    dimensions.extend(inner.unwrap_or_default());
    Ok(Datum::Array(Arc::new(Array { element_oid: element.oid, dimensions, values })))
}

fn unequal_rows() -> SqlError {
    SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, "malformed JSON array")
        .with_detail("Multidimensional arrays must have sub-arrays with matching dimensions.")
}
