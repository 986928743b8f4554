//! Functions and operators of text.

mod binary_charset;
mod bits;
mod build;
mod case;
mod charset;
mod edit;
mod encoding_names;
mod encodings;
mod engine;
mod format;
pub(crate) mod hash;
mod measure;
mod names;
pub(crate) mod nondeterministic;
mod normal;
mod pattern;
mod regex_basic;
mod regex_bracket;
mod regex_cache;
mod regex_dfa;
mod regex_dissect;
mod regex_errors;
mod regex_escape;
mod regex_flags;
mod regex_nfa;
mod regex_parser;
mod regex_scanner;
mod regex_translate;
mod regex_tree;
mod regexp;
mod regexp_count;
mod regexp_replace;
mod similar;
mod trim;
mod unicode;

use super::{EvalContext, Function, Operator};
use types::text::BYTES_MAX;
use types::{Datum, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

pub(super) use build::join;
pub use build::quote_identifier;
pub(super) use case::lower_case;
pub use charset::Charset;
pub use hash::md5;
pub(super) use regexp::like_regex;
pub use regexp::{regex_first_group, regex_matches};

pub(super) const FUNCTIONS: &[&[Function]] = &[
    bits::FUNCTIONS,
    build::FUNCTIONS,
    case::FUNCTIONS,
    edit::FUNCTIONS,
    trim::FUNCTIONS,
    encodings::FUNCTIONS,
    format::FUNCTIONS,
    hash::FUNCTIONS,
    measure::FUNCTIONS,
    names::FUNCTIONS,
    normal::FUNCTIONS,
    pattern::FUNCTIONS,
    regexp::FUNCTIONS,
    regexp_replace::FUNCTIONS,
    regexp_count::FUNCTIONS,
    similar::FUNCTIONS,
    unicode::FUNCTIONS,
];

pub(super) const OPERATORS: &[&[Operator]] =
    &[build::OPERATORS, pattern::OPERATORS, regexp::OPERATORS];

/// `requested length too large`.
pub(super) fn too_long() -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "requested length too large")
}

/// The `ESCAPE` of `LIKE` or `SIMILAR TO` has more than one character.
fn long_escape() -> SqlError {
    SqlError::new(sqlstate::INVALID_ESCAPE_SEQUENCE, "invalid escape string")
        .with_hint("Escape string must be empty or one character.")
}

/// Refuses to add so many bytes to a text that would then be longer than any value may be.
pub(super) fn check_room(text: &str, more: usize) -> SqlResult<()> {
    if text.len().saturating_add(more) <= BYTES_MAX {
        // The text is copied when it grows, and into a value at the end.
        return Ok(types::memory::need(text.len() + 2 * more)?);
    }
    let length = text.len();
    let detail =
        format!("Cannot enlarge string buffer containing {length} bytes by {more} more bytes.");
    Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "out of memory").with_detail(detail))
}
