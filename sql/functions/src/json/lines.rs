//! `row_to_json(row, true)` and `array_to_json(array, true)`: a line for each field or element.

use super::write::write_json;
use crate::native::{Native, mismatch, text as text_result};
use crate::{EvalContext, Function, Value};
use std::sync::Arc;
use types::oid::*;
use types::{Array, Datum, SqlResult, SqlType, jsonb};

fn in_lines(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    // Only the outermost parts have lines of their own.
    let separator = if bool::get(&args[1])? { ",\n " } else { "," };
    let mut parts = Vec::new();
    let mut add = |name: Option<&str>, value: &Datum, ty: SqlType| -> SqlResult<()> {
        let mut part = String::new();
        if let Some(name) = name {
            jsonb::escape(name, &mut part);
            part.push(':');
        }
        write_json(&Value::of(value), ty, context.settings, &mut part)?;
        parts.push(part);
        Ok(())
    };

    match &args[0] {
        Datum::Record(record) => {
            for (field, value) in record.fields() {
                add(Some(&field.name), value, field.ty)?;
            }
            text_result(format!("{{{}}}", parts.join(separator)))
        }
        Datum::Array(array) => {
            // An array of two dimensions has a line for each of its rows.
            for element in elements(array) {
                add(None, &element, SqlType::new(array.element_oid))?;
            }
            text_result(format!("[{}]", parts.join(separator)))
        }
        other => Err(mismatch("row or array", other)),
    }
}

/// What the outermost dimension holds: values, or arrays of one dimension less.
fn elements(array: &Array) -> Vec<Datum> {
    let Some((first, inner)) = array.dimensions.split_first() else { return Vec::new() };

    // With one dimension the parts are the values themselves.
    if inner.is_empty() {
        return array.values.clone();
    }

    let size = array.values.len() / (first.length.max(1) as usize);
    let part = |values: &[Datum]| {
        let (element_oid, dimensions) = (array.element_oid, inner.to_vec());
        Datum::Array(Arc::new(Array { element_oid, dimensions, values: values.to_vec() }))
    };
    array.values.chunks(size.max(1)).map(part).collect()
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("row_to_json", &[RECORD, BOOL], JSON, in_lines).stable(),
    Function::new("array_to_json", &[ANYARRAY, BOOL], JSON, in_lines).stable(),
];
