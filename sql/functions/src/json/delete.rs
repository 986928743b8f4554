//! Leaves out members and elements: `-`, `#-`, `jsonb_strip_nulls`.

use super::change::place_in;
use crate::errors::{invalid_parameter, wrong_dimensions};
use crate::native::{
    array_of, integer_of, jsonb as jsonb_result, jsonb_of, present_texts, text_of,
};
use crate::{EvalContext, Function, Operator};
use types::jsonb::raw;
use types::oid::*;
use types::{Datum, Jsonb, SqlResult};

type Args<'a> = &'a [Datum];

type Context<'a, 'b> = &'a EvalContext<'b>;

/// Without the named members, or without equal strings in an array.
fn without(value: &Jsonb, names: &[&str]) -> SqlResult<Jsonb> {
    match value {
        Jsonb::Object(pairs) => Ok(Jsonb::Object(
            pairs.iter().filter(|pair| !names.contains(&&*pair.0)).cloned().collect(),
        )),
        // Only strings are compared: `'[1, "1"]' - '1'` leaves the number.
        Jsonb::Array(values) => Ok(Jsonb::Array(
            values
                .iter()
                .filter(|value| !matches!(value, Jsonb::String(text) if names.contains(&&**text)))
                .cloned()
                .collect(),
        )),
        _ => Err(invalid_parameter("cannot delete from scalar")),
    }
}

fn delete_key(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    jsonb_result(without(jsonb_of(&args[0])?, &[text_of(&args[1])?])?)
}

/// A list of names has one dimension.
pub(super) fn check_names(names: &Datum) -> SqlResult<()> {
    if array_of(names)?.dimensions.len() > 1 {
        return Err(wrong_dimensions());
    }
    Ok(())
}

fn delete_keys(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    check_names(&args[1])?;
    let names = present_texts(&args[1])?;
    jsonb_result(without(jsonb_of(&args[0])?, &names)?)
}

/// `jsonb_delete(value, name, …)`. A NULL among the names is skipped.
fn delete_listed(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    if matches!(args[0], Datum::Null) {
        return Ok(Datum::Null);
    }
    let present = args[1..].iter().filter(|name| !matches!(name, Datum::Null));
    let names = present.map(text_of).collect::<SqlResult<Vec<&str>>>()?;
    jsonb_result(without(jsonb_of(&args[0])?, &names)?)
}

fn delete_place(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match jsonb_of(&args[0])? {
        Jsonb::Array(values) => {
            let mut values = values.clone();

            // A place outside of the array changes nothing.
            if let Some(at) = place_in(integer_of(&args[1])?, values.len()) {
                values.remove(at);
            }
            jsonb_result(Jsonb::Array(values))
        }
        Jsonb::Object(_) => Err(invalid_parameter("cannot delete from object using integer index")),
        _ => Err(invalid_parameter("cannot delete from scalar")),
    }
}

fn strip(value: &Jsonb, in_arrays: bool) -> Jsonb {
    match value {
        Jsonb::Object(pairs) => Jsonb::Object(
            pairs
                .iter()
                .filter(|pair| !matches!(pair.1, Jsonb::Null))
                .map(|(key, value)| (key.clone(), strip(value, in_arrays)))
                .collect(),
        ),
        Jsonb::Array(values) => {
            let kept = values.iter().filter(|value| !(in_arrays && matches!(value, Jsonb::Null)));
            Jsonb::Array(kept.map(|value| strip(value, in_arrays)).collect())
        }
        other => other.clone(),
    }
}

fn strip_nulls(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    jsonb_result(strip(jsonb_of(&args[0])?, matches!(args, [_, Datum::Bool(true)])))
}

fn json_strip_nulls(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Text(
        raw::strip_nulls(text_of(&args[0])?, matches!(args, [_, Datum::Bool(true)]))?.into(),
    ))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("jsonb_delete", &[JSONB, TEXT], JSONB, delete_listed).variadic().null_aware(),
    Function::new("jsonb_strip_nulls", &[JSONB], JSONB, strip_nulls),
    Function::new("json_strip_nulls", &[JSON], JSON, json_strip_nulls),
    Function::new("jsonb_strip_nulls", &[JSONB, BOOL], JSONB, strip_nulls),
    Function::new("json_strip_nulls", &[JSON, BOOL], JSON, json_strip_nulls),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("-", JSONB, TEXT, JSONB, delete_key),
    Operator::new("-", JSONB, INT4, JSONB, delete_place),
    Operator::new("-", JSONB, TEXT_ARRAY, JSONB, delete_keys),
];
