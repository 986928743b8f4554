//! `json_agg`, `json_object_agg` and their jsonb siblings. `STRICT` leaves out NULL values, and `UNIQUE` refuses equal keys.

use super::offload::Offloaded;
use super::room::Buffer;
use super::{gathering, start};
use crate::errors::invalid_parameter;
use crate::json::{duplicate_key, jsonb_at, key_at, null_object_key, write_json};
use crate::native::{jsonb as jsonb_result, text as text_result};
use crate::{AggState, Aggregate, EvalContext};
use std::collections::HashSet;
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
struct JsonArray<const STRICT: bool>(String);

impl<const STRICT: bool> AggState for JsonArray<STRICT> {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        if self.0.is_empty() {
            self.0.push('[');
        }
        if STRICT && matches!(args[0], Datum::Null) {
            return Ok(());
        }

        // Arrays and rows go on lines of their own.
        let is_nested = matches!(args[0], Datum::Array(_) | Datum::Record(_));
        self.0.push_str(match self.0 == "[" {
            true => "",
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
struct JsonbArray<const STRICT: bool> {
    has_rows: bool,
    elements: Vec<Jsonb>,
    bytes: usize,
}

impl<const STRICT: bool> AggState for JsonbArray<STRICT> {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        self.has_rows = true;
        if STRICT && matches!(args[0], Datum::Null) {
            return Ok(());
        }
        let value = jsonb_at(args, 0, context)?;
        self.bytes += weight(&value);
        self.elements.push(value);
        self.elements.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        if !self.has_rows {
            return Ok(Datum::Null);
        }
        jsonb_result(Jsonb::Array(self.elements.clone()))
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

#[derive(Default)]
struct JsonObject<const STRICT: bool, const UNIQUE: bool> {
    text: String,
    keys: HashSet<Arc<str>>,
    key_bytes: usize,
}

impl<const STRICT: bool, const UNIQUE: bool> AggState for JsonObject<STRICT, UNIQUE> {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        if matches!(args[0], Datum::Null) && (STRICT || UNIQUE || context.settings.version.is_18())
        {
            return Err(null_object_key());
        }
        let key = member_key(args, context)?;
        if UNIQUE {
            self.key_bytes += 2 * size_of::<Arc<str>>() + key.len();
            if !self.keys.insert(key.clone()) {
                return Err(duplicate_key(Some(&key)));
            }
        }

        // PostgreSQL writes these blanks: `{ "a" : 1, "b" : 2 }`.
        if self.text.is_empty() {
            self.text.push_str("{ ");
        }
        if STRICT && matches!(args[1], Datum::Null) {
            return Ok(());
        }
        if self.text != "{ " {
            self.text.push_str(", ");
        }
        jsonb::escape(&key, &mut self.text);
        self.text.push_str(" : ");
        write_json(&args[1], context.arg_type(1, &args[1]), context.settings, &mut self.text)?;
        self.text.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.text.is_empty() {
            return Ok(Datum::Null);
        }
        text_result(format!("{} }}", self.text))
    }

    fn memory(&self) -> usize {
        self.text.capacity() + self.key_bytes
    }
}

#[derive(Default)]
struct JsonbObject<const STRICT: bool, const UNIQUE: bool> {
    has_rows: bool,
    members: Vec<(Arc<str>, Jsonb)>,
    bytes: usize,
}

impl<const STRICT: bool, const UNIQUE: bool> AggState for JsonbObject<STRICT, UNIQUE> {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        // The key becomes a text, whatever its type is.
        let key = member_key(args, context)?;
        self.has_rows = true;
        if STRICT && !UNIQUE && matches!(args[1], Datum::Null) {
            return Ok(());
        }
        let value = jsonb_at(args, 1, context)?;
        self.bytes += size_of::<Arc<str>>() + key.len() + weight(&value);
        self.members.push((key, value));
        self.members.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        if !self.has_rows {
            return Ok(Datum::Null);
        }

        let mut object = Jsonb::object(self.members.clone());
        if let Jsonb::Object(members) = &mut object {
            if UNIQUE && members.len() < self.members.len() {
                return Err(duplicate_key(None));
            }
            // As in PostgreSQL, the null of JSON goes too.
            members.retain(|(_, value)| !(STRICT && matches!(value, Jsonb::Null)));
        }
        jsonb_result(object)
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

const fn of_pairs<S: AggState + Default + 'static>(name: &'static str, returns: Oid) -> Aggregate {
    gathering(name, &[ANY, ANY], returns, start::<Offloaded<S>>)
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    gathering("json_agg", &[ANYELEMENT], JSON, start::<Offloaded<JsonArray<false>>>),
    gathering("json_agg_strict", &[ANYELEMENT], JSON, start::<Offloaded<JsonArray<true>>>),
    of_pairs::<JsonObject<false, false>>("json_object_agg", JSON),
    of_pairs::<JsonObject<true, false>>("json_object_agg_strict", JSON),
    of_pairs::<JsonObject<false, true>>("json_object_agg_unique", JSON),
    of_pairs::<JsonObject<true, true>>("json_object_agg_unique_strict", JSON),
    gathering("jsonb_agg", &[ANYELEMENT], JSONB, start::<Offloaded<JsonbArray<false>>>),
    gathering("jsonb_agg_strict", &[ANYELEMENT], JSONB, start::<Offloaded<JsonbArray<true>>>),
    of_pairs::<JsonbObject<false, false>>("jsonb_object_agg", JSONB),
    of_pairs::<JsonbObject<true, false>>("jsonb_object_agg_strict", JSONB),
    of_pairs::<JsonbObject<false, true>>("jsonb_object_agg_unique", JSONB),
    of_pairs::<JsonbObject<true, true>>("jsonb_object_agg_unique_strict", JSONB),
];
