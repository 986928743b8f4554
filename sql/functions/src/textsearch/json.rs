//! `to_tsvector` of json and jsonb, and `json_to_tsvector`, which says what of a document counts.

use super::documents::Document;
use super::{Args, Context, configured, put_vector};
use crate::Function;
use crate::errors::invalid_parameter;
use crate::json::jsonb_text;
use crate::native::{jsonb_of, text_of};
use types::jsonb::{self, Node, View, raw};
use types::oid::*;
use types::{Datum, SqlResult};

/// What of a document counts.
#[derive(Clone, Copy, Default)]
struct Filter {
    keys: bool,
    strings: bool,
    numbers: bool,
    booleans: bool,
}

const STRINGS: Filter = Filter { keys: false, strings: true, numbers: false, booleans: false };

impl Filter {
    /// Reads `["string", "numeric"]` or `"all"`.
    fn read(filter: Node<'_>) -> SqlResult<Filter> {
        let hint =
            "Possible values are: \"string\", \"numeric\", \"boolean\", \"key\", and \"all\".";
        let flags = match filter.view() {
            View::Array(flags) => flags.collect(),
            View::Object(_) => {
                return Err(invalid_parameter(
                    "wrong flag type, only arrays and scalars are allowed",
                ));
            }
            // A single flag counts as a list of one.
            _ => vec![filter],
        };

        let mut out = Filter::default();
        for flag in flags {
            let Some(name) = flag.as_str() else {
                return Err(invalid_parameter("flag array element is not a string").with_hint(hint));
            };

            // PostgreSQL ignores the case of these words.
            match name.to_ascii_lowercase().as_str() {
                "all" => {
                    // This word stands for the four others together.
                    out = Filter { keys: true, strings: true, numbers: true, booleans: true };
                }
                "key" => out.keys = true,
                "string" => out.strings = true,
                "numeric" => out.numbers = true,
                "boolean" => out.booleans = true,
                _ => {
                    let message = format!("wrong flag in flag array: \"{name}\"");
                    return Err(invalid_parameter(message).with_hint(hint));
                }
            }
        }
        Ok(out)
    }
}

/// Collects the texts of a value, in its order.
fn collect(value: Node<'_>, filter: Filter, out: &mut Vec<String>) {
    match value.view() {
        // null has no text.
        View::Null => {}
        View::Bool(value) if filter.booleans => out.push(value.to_string()),
        View::String(text) if filter.strings => out.push(text.to_string()),
        View::Number(_) if filter.numbers => out.push(jsonb_text(value)),
        View::Array(values) => values.for_each(|value| collect(value, filter, out)),
        // The members have the order of `jsonb`. `collect_raw` keeps that of the text.
        View::Object(members) => {
            for (key, value) in members {
                if filter.keys {
                    out.push(key.to_string());
                }
                collect(value, filter, out);
            }
        }
        _ => {}
    }
}

/// The same for a json text, whose members keep their order.
fn collect_raw(piece: &str, filter: Filter, out: &mut Vec<String>) -> SqlResult<()> {
    // The piece is valid, so its first character tells what it is.
    match piece.as_bytes().first() {
        Some(b'{') => {
            for (key, value) in raw::members(piece)? {
                if filter.keys {
                    out.push(key.to_string());
                }
                collect_raw(value, filter, out)?;
            }
        }
        Some(b'[') => {
            for value in raw::elements(piece)? {
                collect_raw(value, filter, out)?;
            }
        }
        // Only strings have quotes and escapes that must go.
        Some(b'"') => collect(jsonb::parse(piece)?.root(), filter, out),
        Some(b't' | b'f') if filter.booleans => out.push(piece.to_owned()),
        Some(b'n' | b't' | b'f') | None => {}
        Some(_) if filter.numbers => out.push(piece.to_owned()),
        Some(_) => {}
    }

    Ok(())
}

fn document(args: Args<'_>, context: Context<'_, '_>, is_filtered: bool) -> SqlResult<Datum> {
    let (configuration, args) = configured(args, context)?;

    // `to_tsvector` takes only the strings.
    let filter = if is_filtered { Filter::read(jsonb_of(&args[1])?)? } else { STRINGS };

    let mut texts = Vec::new();
    match &args[0] {
        Datum::Jsonb(value) => collect(value.root(), filter, &mut texts),
        other => collect_raw(text_of(other)?.trim(), filter, &mut texts)?,
    }

    let mut document = Document::default();
    for text in texts {
        let before = document.len();
        document.add(&configuration, &text);
        // Words of different values are not neighbours in a phrase.
        if document.len() > before {
            document.add_gap();
        }
    }
    put_vector(&document.finish())
}

fn strings(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    document(args, context, false)
}

fn filtered(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    document(args, context, true)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("to_tsvector", &[REGCONFIG, JSON], TSVECTOR, strings),
    Function::new("to_tsvector", &[REGCONFIG, JSONB], TSVECTOR, strings),
    Function::new("to_tsvector", &[JSON], TSVECTOR, strings).stable(),
    Function::new("to_tsvector", &[JSONB], TSVECTOR, strings).stable(),
    Function::new("json_to_tsvector", &[REGCONFIG, JSON, JSONB], TSVECTOR, filtered),
    Function::new("jsonb_to_tsvector", &[REGCONFIG, JSONB, JSONB], TSVECTOR, filtered),
    Function::new("json_to_tsvector", &[JSON, JSONB], TSVECTOR, filtered).stable(),
    Function::new("jsonb_to_tsvector", &[JSONB, JSONB], TSVECTOR, filtered).stable(),
];
