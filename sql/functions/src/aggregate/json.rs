//! `json_agg`, `json_object_agg` and their jsonb siblings.

use super::offload::Offloaded;
use super::room::Buffer;
use super::{gathering, start};
use crate::errors::invalid_parameter;
use crate::json::{jsonb_at, key_at, write_json};
use crate::native::{jsonb as jsonb_result, text as text_result};
use crate::{AggState, Aggregate, EvalContext};
use std::sync::Arc;
use types::oid::*;
use types::{Datum, Jsonb, SqlResult, jsonb};

/// Bytes that a value takes, roughly.
fn weight(value: &Jsonb) -> usize {
    let inner = match value {
        Jsonb::String(text) => text.len(),
        Jsonb::Array(elements) => elements.iter().map(weight).sum(),
        Jsonb::Object(members) => members
            .iter()
            .map(|(key, value)| size_of::<Arc<str>>() + key.len() + weight(value))
            .sum(),
        _ => 0,
    };
    size_of::<Jsonb>() + inner
}

/// The key of the member that a row adds to an object.
fn member_key(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Arc<str>> {
    // The aggregates have a message of their own for this.
    if matches!(args[0], Datum::Null) {
        return Err(invalid_parameter("field name must not be null"));
    }
    key_at(args, 0, context)
}

/// The type of an argument and its settings are known at every row: the value is converted at once.
#[derive(Default)]
struct JsonArray(String);

impl AggState for JsonArray {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        // Arrays and rows go on lines of their own.
        let is_nested = matches!(args[0], Datum::Array(_) | Datum::Record(_));
        self.0.push_str(match self.0.is_empty() {
            true => "[",
            false if is_nested => ", \n ",
            false => ", ",
        });
        write_json(&args[0], context.arg_type(0, &args[0]), context.settings, &mut self.0)?;
        self.0.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.0.is_empty() {
            return Ok(Datum::Null);
        }
        text_result(format!("{}]", self.0))
    }

    fn memory(&self) -> usize {
        self.0.capacity()
    }
}

#[derive(Default)]
struct JsonbArray {
    elements: Vec<Jsonb>,
    bytes: usize,
}

impl AggState for JsonbArray {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        let value = jsonb_at(args, 0, context)?;
        self.bytes += weight(&value);
        self.elements.push(value);
        self.elements.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.elements.is_empty() {
            return Ok(Datum::Null);
        }
        jsonb_result(Jsonb::Array(self.elements.clone()))
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

#[derive(Default)]
struct JsonObject(String);

impl AggState for JsonObject {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        let key = member_key(args, context)?;

        // PostgreSQL writes these blanks: `{ "a" : 1, "b" : 2 }`.
        self.0.push_str(if self.0.is_empty() { "{ " } else { ", " });
        jsonb::escape(&key, &mut self.0);
        self.0.push_str(" : ");
        write_json(&args[1], context.arg_type(1, &args[1]), context.settings, &mut self.0)?;
        self.0.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.0.is_empty() {
            return Ok(Datum::Null);
        }
        text_result(format!("{} }}", self.0))
    }

    fn memory(&self) -> usize {
        self.0.capacity()
    }
}

#[derive(Default)]
struct JsonbObject {
    members: Vec<(Arc<str>, Jsonb)>,
    bytes: usize,
}

impl AggState for JsonbObject {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        // The key becomes a text, whatever its type is.
        let key = member_key(args, context)?;
        let value = jsonb_at(args, 1, context)?;
        self.bytes += size_of::<Arc<str>>() + key.len() + weight(&value);
        self.members.push((key, value));
        self.members.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.members.is_empty() {
            return Ok(Datum::Null);
        }
        jsonb_result(Jsonb::object(self.members.clone()))
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    gathering("json_agg", &[ANYELEMENT], JSON, start::<Offloaded<JsonArray>>),
    gathering("jsonb_agg", &[ANYELEMENT], JSONB, start::<Offloaded<JsonbArray>>),
    gathering("json_object_agg", &[ANY, ANY], JSON, start::<Offloaded<JsonObject>>),
    gathering("jsonb_object_agg", &[ANY, ANY], JSONB, start::<Offloaded<JsonbObject>>),
];
