//! Making documents out of SQL values.

use super::convert::{is_text, write_jsonb};
use super::jsonb_text;
use super::write::write_json;
use crate::declare::Args;
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::jsonb as jsonb_result;
use crate::{Call, EvalContext, Function, Value};
use std::borrow::Cow;
use types::jsonb::{self, Writer};
use types::oid::*;
use types::{Datum, Jsonb, SqlError, SqlResult, SqlType, sqlstate};

type Context<'a, 'b> = &'a EvalContext<'b>;

/// Whether texts of a type are documents: `json`, and domains over it.
pub(super) fn is_json(ty: SqlType) -> bool {
    types::base_oid(ty.oid) == JSON
}

/// Appends an argument of any type as a jsonb value.
pub(crate) fn jsonb_at(
    args: Args<'_>,
    at: usize,
    context: Context<'_, '_>,
    out: &mut Writer,
) -> SqlResult<()> {
    write_jsonb(&args.value(at), args.type_of(at, context), context.settings, out)
}

/// The same as json text.
pub(crate) fn json_at(
    args: Args<'_>,
    at: usize,
    context: Context<'_, '_>,
    out: &mut String,
) -> SqlResult<()> {
    write_json(&args.value(at), args.type_of(at, context), context.settings, out)
}

/// An argument as the key of an object.
pub(crate) fn key_at<'a>(
    args: Args<'a>,
    at: usize,
    context: Context<'_, '_>,
) -> SqlResult<Cow<'a, str>> {
    let (value, ty) = (args.value(at), args.type_of(at, context));
    let datum = match &value {
        Value::Text(_) if is_json(ty) => return Err(bad_key()),
        Value::Text(_) | Value::Numeric(_) => return Ok(value.to_text(ty, context.settings)),
        Value::Datum(datum) => &**datum,
    };

    match datum {
        Datum::Null => Err(invalid_parameter(format!("argument {}: key must not be null", at + 1))),
        Datum::Jsonb(_) | Datum::Record(_) => Err(bad_key()),
        Datum::Array(_) if !is_text(ty) => Err(bad_key()),
        // As SQL shows it: as a number of a document, 1e+20 would have all its digits.
        Datum::Float4(_) | Datum::Float8(_) | Datum::Int4(_) | Datum::Int8(_) => {
            Ok(value.to_text(ty, context.settings))
        }
        // As in a document: dates in ISO 8601, and booleans written out.
        _ => {
            let key = Jsonb::build(|out| jsonb_at(args, at, context, out))?;
            Ok(key.root().as_str().map_or_else(|| jsonb_text(key.root()), str::to_owned).into())
        }
    }
}

fn to_jsonb(Call { args, context, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    jsonb_result(|out| jsonb_at(args, 0, context, out)).map(Value::from)
}

pub(super) fn to_json(Call { args, context, out }: Call<'_>) -> SqlResult<Value<'_>> {
    json_at(args, 0, context, out)?;
    Ok(Value::Text(out))
}

fn array_to_json(call: Call<'_>) -> SqlResult<Value<'_>> {
    call.args.array(0)?;
    to_json(call)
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

fn jsonb_build_object(Call { args, context, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    even(args, "jsonb_build_object")?;
    let keys = (0..args.len()).step_by(2);
    Ok(Datum::Jsonb(jsonb_of_pairs(args, keys, context)?).into())
}

/// An object of the keys at these places, and the arguments behind them.
pub(super) fn jsonb_of_pairs(
    args: Args<'_>,
    mut keys: impl Iterator<Item = usize>,
    context: Context<'_, '_>,
) -> SqlResult<Jsonb> {
    Jsonb::build(|out| {
        out.object(|out| {
            keys.try_for_each(|at| {
                out.key(&key_at(args, at, context)?)?;
                jsonb_at(args, at + 1, context, out)
            })
        })
    })
}

pub(super) fn jsonb_build_array(Call { args, context, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let write =
        |out: &mut Writer| (0..args.len()).try_for_each(|at| jsonb_at(args, at, context, out));
    jsonb_result(|out| out.array(write)).map(Value::from)
}

/// json keeps the order and the duplicates of its keys.
pub(super) fn json_build_object(Call { args, context, out }: Call<'_>) -> SqlResult<Value<'_>> {
    even(args, "json_build_object")?;
    out.push('{');
    for pair in 0..args.len() / 2 {
        let (k, v) = (2 * pair, 2 * pair + 1);
        if pair > 0 {
            out.push_str(", ");
        }

        // `jsonb_build_object` has another message, which is in `key_at`.
        if args.is_null(k) {
            return Err(if context.settings.version.is_18() {
                null_object_key()
            } else {
                null_key(k)
            });
        }

        let key = key_at(args, k, context)?;
        jsonb::escape(&key, out);
        // PostgreSQL puts a space on both sides of this colon.
        out.push_str(" : ");
        json_at(args, v, context, out)?;
    }

    out.push('}');
    Ok(Value::Text(out))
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

pub(super) fn json_build_array(Call { args, context, out }: Call<'_>) -> SqlResult<Value<'_>> {
    out.push('[');
    for at in 0..args.len() {
        if at > 0 {
            out.push_str(", ");
        }
        json_at(args, at, context, out)?;
    }
    out.push(']');
    Ok(Value::Text(out))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("to_json", &[ANYELEMENT], JSON, to_json).stable(),
    Function::borrowing("to_jsonb", &[ANYELEMENT], JSONB, to_jsonb).stable(),
    Function::borrowing("array_to_json", &[ANYARRAY], JSON, array_to_json).stable(),
    Function::borrowing("row_to_json", &[RECORD], JSON, to_json).stable(),
    Function::borrowing("json_build_object", &[], JSON, json_build_object).stable(),
    Function::borrowing("json_build_object", &[ANY], JSON, json_build_object)
        .variadic()
        .null_aware()
        .stable(),
    Function::borrowing("json_build_array", &[], JSON, json_build_array).stable(),
    Function::borrowing("json_build_array", &[ANY], JSON, json_build_array)
        .variadic()
        .null_aware()
        .stable(),
    Function::borrowing("jsonb_build_object", &[], JSONB, jsonb_build_object).stable(),
    Function::borrowing("jsonb_build_object", &[ANY], JSONB, jsonb_build_object)
        .variadic()
        .null_aware()
        .stable(),
    Function::borrowing("jsonb_build_array", &[], JSONB, jsonb_build_array).stable(),
    Function::borrowing("jsonb_build_array", &[ANY], JSONB, jsonb_build_array)
        .variadic()
        .null_aware()
        .stable(),
];
