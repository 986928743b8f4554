//! IS JSON, JSON_OBJECT, JSON_ARRAY and `JSON(… WITH UNIQUE KEYS)`.

use super::{Args, Context, malformed};
use crate::json::build::{
    duplicate_key, json_build_array, json_build_object, jsonb_build_array, jsonb_of_pairs, key_at,
    null_object_key,
};
use crate::json::path::can_be_silent;
use crate::json::without_null_members;
use crate::native::text_of;
use crate::{Borrowing, Code, declare};
use grammar::ast::JsonItemType;
use std::collections::HashSet;
use types::jsonb::{self, View, raw};
use types::{Datum, SqlResult, oid};

/// The value, the [`JsonItemType`], and whether keys must be unique.
pub(super) fn is_json(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let [value, Datum::Int4(wanted), Datum::Bool(unique_keys)] = args else {
        return Err(malformed());
    };
    let found = match value {
        Datum::Jsonb(value) => Some(match value.root().view() {
            View::Array(_) => JsonItemType::Array,
            View::Object(_) => JsonItemType::Object,
            _ => JsonItemType::Scalar,
        }),
        text => item_type(text_of(text)?, *unique_keys)?,
    };
    Ok(Datum::Bool(
        found.is_some_and(|found| [found as i32, JsonItemType::Value as i32].contains(wanted)),
    ))
}

/// `None` if the text is not valid.
fn item_type(text: &str, unique_keys: bool) -> SqlResult<Option<JsonItemType>> {
    match validate(text, unique_keys) {
        Ok(()) if raw::is_array(text) => Ok(Some(JsonItemType::Array)),
        Ok(()) if text.trim_start().starts_with('{') => Ok(Some(JsonItemType::Object)),
        Ok(()) => Ok(Some(JsonItemType::Scalar)),
        Err(error) if can_be_silent(&error) => Ok(None),
        Err(error) => Err(error),
    }
}

fn validate(text: &str, unique_keys: bool) -> SqlResult<()> {
    jsonb::check(text)?;
    if unique_keys && !raw::has_unique_keys(text)? { Err(duplicate_key(None)) } else { Ok(()) }
}

pub(super) fn unique(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    validate(text_of(&args[0])?, true).map(|()| args[0].clone())
}

/// The elements, then ABSENT ON NULL.
pub(super) fn array(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let [elements @ .., Datum::Bool(absent_on_null)] = args else { return Err(malformed()) };
    let build: Borrowing =
        if context.return_type.oid == oid::JSONB { jsonb_build_array } else { json_build_array };
    let kept =
        (0..elements.len()).filter(|at| !(*absent_on_null && matches!(args[*at], Datum::Null)));
    call_with(build, kept, args, context)
}

/// Keys and values in turn, then ABSENT ON NULL and WITH UNIQUE KEYS.
pub(super) fn object(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let [members @ .., Datum::Bool(absent_on_null), Datum::Bool(unique_keys)] = args else {
        return Err(malformed());
    };
    let is_jsonb = context.return_type.oid == oid::JSONB;
    let (mut keys, mut kept) = (HashSet::new(), Vec::new());

    for at in (0..members.len()).step_by(2) {
        let is_absent = *absent_on_null && matches!(args[at + 1], Datum::Null);
        // A member that is left out still counts for uniqueness.
        if matches!(args[at], Datum::Null) && !is_jsonb && (*unique_keys || !is_absent) {
            return Err(null_object_key());
        }
        if *unique_keys
            && let Some(key) = keys.replace(key_at(declare::Args::Row(args), at, context)?)
        {
            return Err(duplicate_key((!is_jsonb).then_some(&*key)));
        }
        if !is_absent || (is_jsonb && matches!(args[at], Datum::Null)) {
            kept.push(at);
        }
    }

    match is_jsonb {
        true => jsonb_object(&kept, *absent_on_null, args, context),
        false => call_with(
            json_build_object,
            kept.into_iter().flat_map(|at| [at, at + 1]),
            args,
            context,
        ),
    }
}

fn jsonb_object(
    keys: &[usize],
    absent_on_null: bool,
    args: Args<'_>,
    context: Context<'_, '_>,
) -> SqlResult<Datum> {
    let object = jsonb_of_pairs(declare::Args::Row(args), keys.iter().copied(), context)?;
    // As in PostgreSQL, the null of JSON goes too.
    if absent_on_null { without_null_members(object.root()) } else { Ok(Datum::Jsonb(object)) }
}

/// Calls a function with the arguments at these places.
fn call_with(
    function: Borrowing,
    places: impl Iterator<Item = usize>,
    args: Args<'_>,
    context: Context<'_, '_>,
) -> SqlResult<Datum> {
    let (args, types): (Vec<_>, Vec<_>) =
        places.map(|at| (args[at].clone(), context.arg_type(at, &args[at]))).unzip();
    Code::Borrowing(function).call(&args, &context.typed(&types, context.return_type))
}
