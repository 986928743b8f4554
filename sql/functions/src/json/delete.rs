//! Leaves out members and elements: `-`, `#-`, `jsonb_strip_nulls`.

use super::change::place_in;
use crate::errors::{invalid_parameter, wrong_dimensions};
use crate::native::{
    array_of, integer_of, jsonb as jsonb_result, jsonb_of, present_texts, text_of,
};
use crate::{EvalContext, Function, Operator};
use types::jsonb::{Node, View, Writer, raw};
use types::oid::*;
use types::{Datum, SqlResult};

type Args<'a> = &'a [Datum];

type Context<'a, 'b> = &'a EvalContext<'b>;

/// Without the named members, or without equal strings in an array.
fn without(value: Node<'_>, names: &[&str]) -> SqlResult<Datum> {
    if value.is_object() {
        return members_where(value, |key, _| !names.contains(&key));
    }
    if !value.is_array() {
        return Err(invalid_parameter("cannot delete from scalar"));
    }
    // Only strings are compared: `'[1, "1"]' - '1'` leaves the number.
    elements_where(value, |_, value| value.as_str().is_none_or(|text| !names.contains(&text)))
}

fn members_where(object: Node<'_>, stays: impl Fn(&str, Node<'_>) -> bool) -> SqlResult<Datum> {
    let mut kept = object.members().filter(|(key, value)| stays(key, *value));
    jsonb_result(|out| {
        out.object(|out| kept.try_for_each(|(key, own)| out.key(key).and_then(|()| out.node(own))))
    })
}

fn elements_where(array: Node<'_>, stays: impl Fn(usize, Node<'_>) -> bool) -> SqlResult<Datum> {
    let mut kept = array.elements().enumerate().filter(|(at, value)| stays(*at, *value));
    jsonb_result(|out| out.array(|out| kept.try_for_each(|(_, value)| out.node(value))))
}

/// An object without those of its own members that are null.
pub(crate) fn without_null_members(object: Node<'_>) -> SqlResult<Datum> {
    members_where(object, |_, value| !value.is_null())
}

fn delete_key(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    without(jsonb_of(&args[0])?, &[text_of(&args[1])?])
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
    without(jsonb_of(&args[0])?, &names)
}

/// `jsonb_delete(value, name, …)`. A NULL among the names is skipped.
fn delete_listed(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    if matches!(args[0], Datum::Null) {
        return Ok(Datum::Null);
    }
    let present = args[1..].iter().filter(|name| !matches!(name, Datum::Null));
    let names = present.map(text_of).collect::<SqlResult<Vec<&str>>>()?;
    without(jsonb_of(&args[0])?, &names)
}

fn delete_place(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let value = jsonb_of(&args[0])?;
    match value.view() {
        View::Array(values) => {
            // A place outside of the array changes nothing.
            let place = place_in(integer_of(&args[1])?, values.len());
            elements_where(value, |at, _| Some(at) != place)
        }
        View::Object(_) => Err(invalid_parameter("cannot delete from object using integer index")),
        _ => Err(invalid_parameter("cannot delete from scalar")),
    }
}

fn strip(value: Node<'_>, in_arrays: bool, out: &mut Writer) -> SqlResult<()> {
    match value.view() {
        View::Object(pairs) => out.object(|out| {
            pairs.filter(|(_, value)| !value.is_null()).try_for_each(|(key, value)| {
                out.key(key)?;
                strip(value, in_arrays, out)
            })
        }),
        View::Array(values) => out.array(|out| {
            let mut kept = values.filter(|value| !(in_arrays && value.is_null()));
            kept.try_for_each(|value| strip(value, in_arrays, out))
        }),
        _ => out.node(value),
    }
}

fn strip_nulls(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    jsonb_result(|out| strip(jsonb_of(&args[0])?, matches!(args, [_, Datum::Bool(true)]), out))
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
