//! `json_agg`, `json_object_agg` and their jsonb siblings. `STRICT` leaves out NULL values, and `UNIQUE` refuses equal keys.

use super::offload::Offloaded;
use super::room::Buffer;
use super::{gathering, start};
use crate::declare::Args;
use crate::errors::invalid_parameter;
use crate::json::{
    duplicate_key, json_at, jsonb_at, key_at, null_object_key, without_null_members,
};
use crate::native::text as text_result;
use crate::{AggState, Aggregate, EvalContext};
use std::borrow::Cow;
use std::collections::HashSet;
use std::sync::Arc;
use types::jsonb::{Open, Writer};
use types::oid::*;
use types::{Datum, Jsonb, SqlResult, jsonb};

/// A jsonb array or object that begins with the first row.
#[derive(Default)]
struct Container {
    out: Writer,
    open: Option<Open>,
}

impl Container {
    fn begin(&mut self, begin: fn(&mut Writer) -> SqlResult<Open>) -> SqlResult<()> {
        if self.open.is_none() {
            self.open = Some(begin(&mut self.out)?);
        }
        Ok(())
    }

    /// The document so far, if there were rows. A window may add more.
    fn document(&self) -> SqlResult<Option<Jsonb>> {
        let Some(open) = self.open else { return Ok(None) };
        let mut out = self.out.clone();
        out.end(open)?;
        out.finish().map(Some)
    }
}

/// The key of the member that a row adds to an object.
fn member_key<'a>(args: &'a [Datum], context: &EvalContext<'_>) -> SqlResult<Cow<'a, str>> {
    // The aggregates have a message of their own for this.
    if matches!(args[0], Datum::Null) {
        return Err(invalid_parameter("field name must not be null"));
    }
    key_at(Args::Row(args), 0, context)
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
        json_at(Args::Row(args), 0, context, &mut self.0)?;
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
struct JsonbArray<const STRICT: bool>(Container);

impl<const STRICT: bool> AggState for JsonbArray<STRICT> {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        self.0.begin(Writer::begin_array)?;
        if STRICT && matches!(args[0], Datum::Null) {
            return Ok(());
        }
        jsonb_at(Args::Row(args), 0, context, &mut self.0.out)?;
        self.0.out.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.document()?.map_or(Datum::Null, Datum::Jsonb))
    }

    fn memory(&self) -> usize {
        self.0.out.memory()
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
            if !self.keys.insert((*key).into()) {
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
        json_at(Args::Row(args), 1, context, &mut self.text)?;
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
    object: Container,
    /// With those whose keys are repeated.
    members: usize,
}

impl<const STRICT: bool, const UNIQUE: bool> AggState for JsonbObject<STRICT, UNIQUE> {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        // The key becomes a text, whatever its type is.
        let key = member_key(args, context)?;
        self.object.begin(Writer::begin_object)?;
        if STRICT && !UNIQUE && matches!(args[1], Datum::Null) {
            return Ok(());
        }
        self.members += 1;
        self.object.out.key(&key)?;
        jsonb_at(Args::Row(args), 1, context, &mut self.object.out)?;
        self.object.out.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        let Some(object) = self.object.document()? else { return Ok(Datum::Null) };
        if UNIQUE && object.root().count() < self.members {
            return Err(duplicate_key(None));
        }
        // As in PostgreSQL, the null of JSON goes too.
        if STRICT { without_null_members(object.root()) } else { Ok(Datum::Jsonb(object)) }
    }

    fn memory(&self) -> usize {
        self.object.out.memory()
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
