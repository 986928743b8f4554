//! Making documents out of SQL values.

use super::convert::{is_text, to_jsonb_value};
use super::jsonb_text;
use super::write::write_json;
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::{array_of, jsonb as jsonb_result, text as text_result};
use crate::{EvalContext, Function};
use std::sync::Arc;
use types::oid::*;
use types::{Datum, Jsonb, Settings, SqlError, SqlResult, SqlType, jsonb, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// Whether texts of a type are documents: `json`, and domains over it.
pub(super) fn is_json(ty: SqlType) -> bool {
    types::base_oid(ty.oid) == JSON
}

/// An argument of any type as a jsonb value.
pub(crate) fn jsonb_at(args: Args<'_>, at: usize, context: Context<'_, '_>) -> SqlResult<Jsonb> {
    to_jsonb_value(&args[at], context.arg_type(at, &args[at]), context.settings)
}

/// An argument as the key of an object.
pub(crate) fn key_at(args: Args<'_>, at: usize, context: Context<'_, '_>) -> SqlResult<Arc<str>> {
    key_text(&args[at], context.arg_type(at, &args[at]), context.settings, at)
}

fn to_jsonb(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    jsonb_result(jsonb_at(args, 0, context)?)
}

pub(super) fn to_json(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let mut out = String::new();
    write_json(&args[0], context.arg_type(0, &args[0]), context.settings, &mut out)?;
    text_result(out)
}

fn array_to_json(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    array_of(&args[0])?;
    to_json(args, context)
}

/// The text of an object's key.
fn key_text(value: &Datum, ty: SqlType, settings: &Settings, at: usize) -> SqlResult<Arc<str>> {
    match value {
        Datum::Null => Err(invalid_parameter(format!("argument {}: key must not be null", at + 1))),
        Datum::Jsonb(_) | Datum::Record(_) => Err(bad_key()),
        Datum::Array(_) if !is_text(ty) => Err(bad_key()),
        Datum::Text(_) if is_json(ty) => Err(bad_key()),
        Datum::Float4(_) | Datum::Float8(_) => {
            // As SQL shows it: as a number of a document, 1e+20 would have all its digits.
            Ok(types::text::to_string(value, ty, settings).into())
        }
        // As in a document: dates in ISO 8601, and booleans written out.
        other => Ok(match &to_jsonb_value(other, ty, settings)? {
            Jsonb::String(text) => text.clone(),
            scalar => jsonb_text(scalar).into(),
        }),
    }
}

fn bad_key() -> SqlError {
    invalid_parameter("key value must be scalar, not array, composite, or json")
}

fn even(args: Args<'_>, function: &str) -> SqlResult<()> {
    if args.len().is_multiple_of(2) {
        return Ok(());
    }
    Err(invalid_parameter("argument list must have even number of elements").with_hint(format!(
        "The arguments of {function}() must consist of alternating keys and values."
    )))
}

fn jsonb_build_object(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    even(args, "jsonb_build_object")?;
    let member = |at| Ok((key_at(args, at, context)?, jsonb_at(args, at + 1, context)?));
    let members = (0..args.len()).step_by(2).map(member);
    jsonb_result(Jsonb::object(members.collect::<SqlResult<_>>()?))
}

pub(super) fn jsonb_build_array(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let values = (0..args.len()).map(|at| jsonb_at(args, at, context));
    jsonb_result(Jsonb::Array(values.collect::<SqlResult<_>>()?))
}

/// json keeps the order and the duplicates of its keys.
pub(super) fn json_build_object(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    even(args, "json_build_object")?;
    let mut out = String::from("{");
    for pair in 0..args.len() / 2 {
        let (k, v) = (2 * pair, 2 * pair + 1);
        if pair > 0 {
            out.push_str(", ");
        }

        // `jsonb_build_object` has another message, which is in `key_text`.
        if matches!(args[k], Datum::Null) {
            return Err(if context.settings.version.is_18() {
                null_object_key()
            } else {
                null_key(k)
            });
        }

        let key = key_at(args, k, context)?;
        jsonb::escape(&key, &mut out);
        // PostgreSQL puts a space on both sides of this colon.
        out.push_str(" : ");
        write_json(&args[v], context.arg_type(v, &args[v]), context.settings, &mut out)?;
    }

    out.push('}');
    text_result(out)
}

/// Only functions of `json` name the key.
pub(crate) fn duplicate_key(key: Option<&str>) -> SqlError {
    let mut message = "duplicate JSON object key value".to_owned();
    if let Some(key) = key {
        message.push_str(": ");
        jsonb::escape(key, &mut message);
    }
    SqlError::new(sqlstate::DUPLICATE_JSON_OBJECT_KEY_VALUE, message)
}

/// What functions of `json` report since PostgreSQL 16.
pub(crate) fn null_object_key() -> SqlError {
    null_not_allowed("null value not allowed for object key")
}

fn null_key(at: usize) -> SqlError {
    invalid_parameter(format!("argument {} cannot be null", at + 1))
        .with_hint("Object keys should be text.")
}

pub(super) fn json_build_array(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let mut out = String::from("[");
    for (at, arg) in args.iter().enumerate() {
        if at > 0 {
            out.push_str(", ");
        }
        write_json(arg, context.arg_type(at, arg), context.settings, &mut out)?;
    }
    out.push(']');
    text_result(out)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("to_json", &[ANYELEMENT], JSON, to_json).stable(),
    Function::new("to_jsonb", &[ANYELEMENT], JSONB, to_jsonb).stable(),
    Function::new("array_to_json", &[ANYARRAY], JSON, array_to_json).stable(),
    Function::new("row_to_json", &[RECORD], JSON, to_json).stable(),
    Function::new("json_build_object", &[], JSON, json_build_object).stable(),
    Function::new("json_build_object", &[ANY], JSON, json_build_object)
        .variadic()
        .null_aware()
        .stable(),
    Function::new("json_build_array", &[], JSON, json_build_array).stable(),
    Function::new("json_build_array", &[ANY], JSON, json_build_array)
        .variadic()
        .null_aware()
        .stable(),
    Function::new("jsonb_build_object", &[], JSONB, jsonb_build_object).stable(),
    Function::new("jsonb_build_object", &[ANY], JSONB, jsonb_build_object)
        .variadic()
        .null_aware()
        .stable(),
    Function::new("jsonb_build_array", &[], JSONB, jsonb_build_array).stable(),
    Function::new("jsonb_build_array", &[ANY], JSONB, jsonb_build_array)
        .variadic()
        .null_aware()
        .stable(),
];
