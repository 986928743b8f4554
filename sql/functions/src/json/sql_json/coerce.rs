//! From what a path finds to the type of a RETURNING clause. These are not the casts of SQL: values go through their text.

use crate::json::access::Part;
use crate::json::jsonb_text;
use crate::json::path::Item;
use crate::json::record::{allowed, check_object};
use crate::json::typed::{expected_array, value_of};
use types::datetime::template::Moment;
use types::jsonb::{Node, View};
use types::{Datum, Jsonb, Settings, SqlResult, SqlType, oid, text};

/// The result of JSON_QUERY.
pub(super) fn document(
    value: Jsonb,
    omit_quotes: bool,
    ty: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    let base = types::base_oid(ty.oid);
    let written = match value.root().as_str() {
        Some(string) if omit_quotes => return text::parse(ty, string, settings),
        _ if base == oid::JSONB => return allowed(Datum::Jsonb(value), ty, settings),
        _ => jsonb_text(value.root()),
    };

    let is_array = types::element_of(base).is_some();
    match value.root().view() {
        _ if omit_quotes || !(is_array || types::is_row_type(base)) => {
            return text::parse(ty, &written, settings);
        }
        View::Array(_) if is_array => {}
        _ if is_array => return Err(expected_array()),
        _ => check_object(Part::Node(value.root()))?,
    }
    value_of(&written, ty, &Datum::Null, settings)
}

/// The result of JSON_VALUE.
pub(super) fn scalar(item: Item<'_>, ty: SqlType, settings: &Settings) -> SqlResult<Datum> {
    let is_json = matches!(ty.oid, oid::JSON | oid::JSONB);
    let has_constraints = types::domain_of(ty.oid)
        .is_some_and(|domain| domain.is_not_null || !domain.checks.is_empty());
    let is_plain = !is_json && !has_constraints;

    // Other types read what SQL prints for the value.
    let (value, from) = match (&item, item.json()) {
        (_, Some(View::Null)) => return types::null_of(ty, settings),
        (_, Some(View::String(string))) if ty.oid == oid::TEXT => {
            return Ok(Datum::Text(string.into()));
        }
        (_, Some(View::Bool(truth))) if is_plain => (Datum::Bool(truth), SqlType::BOOL),
        (Item::Moment(moment), _) if is_plain => datetime(*moment),
        _ => return document(item.clone().into_json()?, !is_json, ty, settings),
    };
    text::parse(ty, &text::to_string(&value, from, settings), settings)
}

fn datetime(moment: Moment) -> (Datum, SqlType) {
    match moment {
        Moment::Date(day) => (Datum::Date(day), SqlType::DATE),
        Moment::Time(micros) => (Datum::Time(micros), SqlType::TIME),
        Moment::ZonedTime(time) => {
            (Datum::Bytea(time.to_bytes().into()), SqlType::new(oid::TIMETZ))
        }
        Moment::Timestamp(micros) => (Datum::Timestamp(micros), SqlType::TIMESTAMP),
        Moment::ZonedTimestamp { utc, .. } => (Datum::Timestamptz(utc), SqlType::TIMESTAMPTZ),
    }
}

/// The result of JSON_EXISTS, which has any type in JSON_TABLE.
pub(super) fn truth(value: bool, ty: SqlType, settings: &Settings) -> SqlResult<Datum> {
    match types::base_oid(ty.oid) {
        oid::BOOL => allowed(Datum::Bool(value), ty, settings),
        oid::INT4 => allowed(Datum::Int4(value.into()), ty, settings),
        _ => document(Node::of_bool(value).into(), false, ty, settings),
    }
}
