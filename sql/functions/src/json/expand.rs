//! Documents as rows: `jsonb_each`, `jsonb_array_elements`, `jsonb_object_keys`, ...

use super::access::{piece_text, value_text};
use super::cannot_call;
use crate::errors::invalid_parameter;
use crate::native::text_of;
use crate::{EvalContext, Function, SetRows};
use std::borrow::Cow;
use types::jsonb::{Elements, Members, Node, View, raw};
use types::oid::*;
use types::{Datum, SqlResult};

fn rows(rows: Vec<Vec<Datum>>) -> SqlResult<SetRows> {
    Ok(Box::new(rows.into_iter().map(Ok)))
}

fn document(value: Node<'_>) -> Datum {
    Datum::Jsonb(value.into())
}

fn text(value: Node<'_>) -> SqlResult<Datum> {
    value_text(value, &mut String::new()).into_datum()
}

fn text_in(piece: &str) -> SqlResult<Datum> {
    piece_text(piece, &mut String::new())?.into_datum()
}

/// The members of a jsonb object.
fn members<'a>(datum: &'a Datum, function: &str) -> SqlResult<Members<'a>> {
    match crate::native::jsonb_of(datum)?.view() {
        View::Object(pairs) => Ok(pairs),
        View::Array(_) if function == "jsonb_object_keys" => Err(cannot_call(function, "an array")),
        _ if function == "jsonb_object_keys" => Err(cannot_call(function, "a scalar")),
        _ => Err(cannot_call(function, "a non-object")),
    }
}

fn each(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pairs = members(&args[0], "jsonb_each")?;
    rows(pairs.map(|(key, value)| vec![Datum::Text(key.into()), document(value)]).collect())
}

fn each_text(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pairs = members(&args[0], "jsonb_each_text")?;
    let members = pairs.map(|(key, value)| Ok(vec![Datum::Text(key.into()), text(value)?]));
    rows(members.collect::<SqlResult<_>>()?)
}

fn object_keys(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pairs = members(&args[0], "jsonb_object_keys")?;
    rows(pairs.map(|(key, _)| vec![Datum::Text(key.into())]).collect())
}

/// The elements of a jsonb array.
fn elements_of(datum: &Datum) -> SqlResult<Elements<'_>> {
    match crate::native::jsonb_of(datum)?.view() {
        View::Array(values) => Ok(values),
        View::Object(_) => Err(invalid_parameter("cannot extract elements from an object")),
        _ => Err(invalid_parameter("cannot extract elements from a scalar")),
    }
}

fn elements(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    rows(elements_of(&args[0])?.map(|value| vec![document(value)]).collect())
}

fn elements_text(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    rows(elements_of(&args[0])?.map(|value| Ok(vec![text(value)?])).collect::<SqlResult<_>>()?)
}

fn json_members<'a>(datum: &'a Datum, function: &str) -> SqlResult<Vec<(Cow<'a, str>, &'a str)>> {
    let text = text_of(datum)?;
    if is_object(text) {
        // A `json` text may have the same key twice, and then both are returned.
        return raw::members(text);
    }
    Err(invalid_parameter(match (function, raw::is_array(text)) {
        ("json_object_keys", true) => "cannot call json_object_keys on an array",
        ("json_object_keys", false) => "cannot call json_object_keys on a scalar",
        (_, true) => "cannot deconstruct an array as an object",
        (_, false) => "cannot deconstruct a scalar",
    }))
}

fn is_object(json: &str) -> bool {
    // The text is valid, so its first character tells what it is.
    json.trim_start().starts_with('{')
}

fn json_each(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pairs = json_members(&args[0], "json_each")?.into_iter();
    let members =
        pairs.map(|(key, piece)| vec![Datum::Text(key.into()), Datum::Text(piece.into())]);
    rows(members.collect())
}

fn json_each_text(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pairs = json_members(&args[0], "json_each_text")?.into_iter();
    let rows_of = pairs.map(|(key, piece)| Ok(vec![Datum::Text(key.into()), text_in(piece)?]));
    rows(rows_of.collect::<SqlResult<_>>()?)
}

fn json_object_keys(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pairs = json_members(&args[0], "json_object_keys")?.into_iter();
    rows(pairs.map(|(key, _)| vec![Datum::Text(key.into())]).collect())
}

fn json_pieces<'a>(datum: &'a Datum, function: &str) -> SqlResult<Vec<&'a str>> {
    let text = text_of(datum)?;
    if raw::is_array(text) {
        return raw::elements(text);
    }
    Err(cannot_call(function, if is_object(text) { "a non-array" } else { "a scalar" }))
}

fn json_elements(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pieces = json_pieces(&args[0], "json_array_elements")?.into_iter();
    rows(pieces.map(|piece| vec![Datum::Text(piece.into())]).collect())
}

fn json_elements_text(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let pieces = json_pieces(&args[0], "json_array_elements_text")?.into_iter();
    rows(pieces.map(|piece| Ok(vec![text_in(piece)?])).collect::<SqlResult<_>>()?)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::set("jsonb_each", &[JSONB], RECORD, each).columns(&[("key", TEXT), ("value", JSONB)]),
    Function::set("jsonb_each_text", &[JSONB], RECORD, each_text)
        .columns(&[("key", TEXT), ("value", TEXT)]),
    Function::set("jsonb_object_keys", &[JSONB], TEXT, object_keys),
    Function::set("jsonb_array_elements", &[JSONB], JSONB, elements).columns(&[("value", JSONB)]),
    Function::set("jsonb_array_elements_text", &[JSONB], TEXT, elements_text)
        .columns(&[("value", TEXT)]),
    Function::set("json_each", &[JSON], RECORD, json_each)
        .columns(&[("key", TEXT), ("value", JSON)]),
    Function::set("json_each_text", &[JSON], RECORD, json_each_text)
        .columns(&[("key", TEXT), ("value", TEXT)]),
    Function::set("json_object_keys", &[JSON], TEXT, json_object_keys),
    Function::set("json_array_elements", &[JSON], JSON, json_elements).columns(&[("value", JSON)]),
    Function::set("json_array_elements_text", &[JSON], TEXT, json_elements_text)
        .columns(&[("value", TEXT)]),
];
