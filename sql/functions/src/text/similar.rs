//! `SIMILAR TO`: the standard's patterns as regular expressions.

use super::{Args, Context, long_escape};
use crate::Function;
use crate::native::{text as text_result, text_of};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// `similar_to_escape(pattern [, escape])`.
fn similar_to_escape(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let escape = match args.get(1) {
        None => Some('\\'),
        Some(escape) => escape_character(text_of(escape)?)?,
    };
    text_result(regular_expression(text_of(&args[0])?, escape)?)
}

/// `similar_escape(pattern, escape)`: a missing escape character is the backslash.
fn similar_escape(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    match args {
        [Datum::Null, _] => Ok(Datum::Null),
        [pattern, Datum::Null] => similar_to_escape(std::slice::from_ref(pattern), context),
        _ => similar_to_escape(args, context),
    }
}

fn escape_character(text: &str) -> SqlResult<Option<char>> {
    let mut characters = text.chars();
    match (characters.next(), characters.next()) {
        (only, None) => Ok(only),
        _ => Err(long_escape()),
    }
}

/// Two separators (the escape character and a double quote) enclose the part that `substring` returns.
/// The first part then matches as little as possible.
fn regular_expression(pattern: &str, escape: Option<char>) -> SqlResult<String> {
    // The pattern must match the whole text, unlike an expression of `~`.
    let mut out = String::from("^(?:");
    let mut separators = 0;
    let mut bracket = Bracket::default();
    let mut chars = pattern.chars();

    while let Some(c) = chars.next() {
        if Some(c) == escape {
            escaped(chars.next(), &mut bracket, &mut separators, &mut out)?;
            continue;
        }

        if bracket.is_open() {
            // Within brackets a backslash is plain in the pattern, but an escape in the result.
            if c == '\\' {
                out.push('\\');
            }
            out.push(c);
            bracket.read(c);
            continue;
        }

        match c {
            '[' => {
                out.push(c);
                bracket.read(c);
            }
            '%' => out.push_str(".*"),
            '_' => out.push('.'),
            // The parentheses of such a pattern return nothing.
            '(' => out.push_str("(?:"),
            '\\' | '.' | '^' | '$' => out.extend(['\\', c]),
            c => out.push(c),
        }
    }

    out.push_str(")$");
    Ok(out)
}

/// Writes what the escape character and the one behind it mean.
fn escaped(
    next: Option<char>,
    bracket: &mut Bracket,
    separators: &mut u32,
    out: &mut String,
) -> SqlResult<()> {
    match next {
        Some('"') if !bracket.is_open() => {
            // `{1,1}?` repeats nothing, but makes the part in front as short as possible.
            out.push_str(match *separators {
                0 => "){1,1}?(",
                1 => "){1,1}(?:",
                _ => return Err(too_many_separators()),
            });
            *separators += 1;
        }
        Some(literal) => {
            out.extend(['\\', literal]);
            bracket.has_member();
        }
        None => {}
    }
    Ok(())
}

/// Where in a bracket expression a pattern is.
#[derive(Default)]
struct Bracket {
    /// Brackets open: `[[:alpha:]]` has two.
    depth: u32,
    /// Whether a `]` would be a member and not the end.
    at_start: bool,
}

impl Bracket {
    fn is_open(&self) -> bool {
        self.depth > 0
    }

    fn has_member(&mut self) {
        self.at_start = false;
    }

    fn read(&mut self, c: char) {
        match c {
            '[' => {
                self.at_start = self.depth == 0;
                self.depth += 1;
            }
            '^' if self.at_start => {}
            // A `]` right behind the opening bracket is a member and does not close it.
            ']' if !self.at_start => self.depth -= 1,
            _ => self.at_start = false,
        }
    }
}

fn too_many_separators() -> SqlError {
    SqlError::new(
        sqlstate::INVALID_USE_OF_ESCAPE_CHARACTER,
        "SQL regular expression may not contain more than two escape-double-quote separators",
    )
}

const TT: &[Oid] = &[TEXT, TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("similar_to_escape", &[TEXT], TEXT, similar_to_escape),
    Function::new("similar_to_escape", TT, TEXT, similar_to_escape),
    Function::new("similar_escape", TT, TEXT, similar_escape).null_aware(),
];
