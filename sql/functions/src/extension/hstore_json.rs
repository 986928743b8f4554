//! `hstore` as JSON.

use super::hstore::pairs_of;
use crate::native::text;
use crate::{EvalContext, Function};
use types::jsonb::escape;
use types::oid::*;
use types::{Datum, SqlResult, SqlType};

type Args<'a> = &'a [Datum];

type Context<'a, 'b> = &'a EvalContext<'b>;

/// An object of JSON. `loose`: numbers and truth values are no strings there.
pub(crate) fn json_of(value: &Datum, loose: bool) -> SqlResult<String> {
    let mut out = String::from("{");
    for (at, (key, value)) in pairs_of(value)?.into_iter().enumerate() {
        if at > 0 {
            out.push_str(", ");
        }
        escape(key, &mut out);
        out.push_str(": ");
        match value {
            None => out.push_str("null"),
            // SQL writes truth values like this.
            Some("t") if loose => out.push_str("true"),
            Some("f") if loose => out.push_str("false"),
            Some(value) if loose && is_number(value) => out.push_str(value),
            Some(value) => escape(value, &mut out),
        }
    }
    Ok(out + "}")
}

/// As JSON writes numbers.
fn is_number(text: &str) -> bool {
    let starts = text.starts_with(|c: char| c == '-' || c.is_ascii_digit());
    let ends = text.ends_with(|c: char| c.is_ascii_digit());
    starts && ends && types::jsonb::parse(text).is_ok()
}

fn to_json(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text(json_of(&args[0], false)?)
}

fn to_json_loose(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text(json_of(&args[0], true)?)
}

fn to_jsonb(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    types::text::parse(SqlType::JSONB, &json_of(&args[0], false)?, context.settings)
}

fn to_jsonb_loose(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    types::text::parse(SqlType::JSONB, &json_of(&args[0], true)?, context.settings)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("hstore.to_json", &[HSTORE], JSON, to_json),
    Function::new("hstore.to_json_loose", &[HSTORE], JSON, to_json_loose),
    Function::new("hstore.to_jsonb", &[HSTORE], JSONB, to_jsonb),
    Function::new("hstore.to_jsonb_loose", &[HSTORE], JSONB, to_jsonb_loose),
];
