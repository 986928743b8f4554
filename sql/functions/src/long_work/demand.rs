//! How much memory a call with large arguments may take, judged before it is made.
//!
//! Functions whose result may be far larger than their arguments, such as `repeat`, ask for more themselves.

use super::effort::is_regex;
use types::memory::{Reservation, estimated_size, reserve};
use types::{Datum, SqlResult};

/// What an element of a `json` text takes once it is read.
const JSON_ELEMENT_BYTES: usize = 140;

/// What a byte of a regular expression takes while it is compiled.
const PATTERN_BYTES: usize = 400;

/// Reserves the memory for a call of the function or operator with this name.
pub fn reserve_call(name: &str, args: &[Datum]) -> SqlResult<Reservation> {
    let demands = args.iter().enumerate().map(|(at, value)| demand(name, at, value));
    Ok(reserve(demands.fold(joint_demand(name, args), usize::saturating_add))?)
}

/// The bytes that grow with the product of two arguments.
fn joint_demand(name: &str, args: &[Datum]) -> usize {
    match (name, args) {
        // Every other byte may be a word that gets the marks of the options.
        ("ts_headline", [.., document, _, Datum::Text(options)]) => {
            (estimated_size(document) / 2).saturating_mul(options.len())
        }
        _ => 0,
    }
}

/// The bytes that a function takes for one of its arguments.
fn demand(name: &str, at: usize, value: &Datum) -> usize {
    let reads_json = matches!(name, "->" | "->>" | "#>" | "#>>") || name.starts_with("json_");

    match value {
        Datum::Text(pattern) if is_regex(name) && at == 1 => pattern.len() * PATTERN_BYTES,
        Datum::Text(json) if reads_json => {
            let elements = json.bytes().filter(|byte| *byte == b',').count();
            elements * JSON_ELEMENT_BYTES + json.len() * 3
        }
        Datum::Text(_) | Datum::Bytea(_) => estimated_size(value) * factor(name),
        _ => estimated_size(value).saturating_mul(factor(name).min(3)),
    }
}

/// How many times the length of a text a function takes.
fn factor(name: &str) -> usize {
    match name {
        // These only read.
        "length" | "char_length" | "character_length" | "md5" | "sha256" | "starts_with" => 0,
        "=" | "<>" | "<" | "<=" | ">" | ">=" => 0,

        // These make a node or a string of each word, or even of each character.
        "to_tsvector" | "@@" | "ts_parse" | "ts_debug" | "ts_headline" => 140,
        _ if name.ends_with("to_tsquery") => 140,
        "to_char" | "to_date" | "to_timestamp" | "to_number" | "parse_ident" => 100,
        "%" | "<%" | "%>" | "<<%" | "%>>" | "<->" | "<<->" | "<->>" | "<<<->" | "<->>>" => 48,
        _ if name.starts_with("pg_trgm.") => 48,
        _ if name.starts_with("hstore.") => 20,
        _ if name.starts_with(types::extension::spatial::PREFIX) => 30,
        "translate" | "normalize" | "is_normalized" => 12,

        // A result, and its copy in a value.
        _ => 3,
    }
}
