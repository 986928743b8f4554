//! From trees back to SQL, with `Display`. The catalog stores this text, so:
//!
//! * it parses to an equal tree, except that SQL/XML comes back as the calls that it stands for;
//! * the last release can read it, if it knows the syntax at all;
//! * scalar expressions keep the spelling of that release, whose nodes compare stored texts byte by byte.

mod call;
mod data_type;
mod dml;
mod expr;
mod json;
mod query;

use crate::ast::{Ident, ObjectName, Statement, Value, ValueWithSpan};
use std::fmt::{self, Display, Formatter, Write};

/// Items between two texts; nothing at all if there are no items.
struct List<'a, T> {
    before: &'a str,
    items: &'a [T],
    separator: &'a str,
    after: &'a str,
}

impl<T: Display> Display for List<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (at, item) in self.items.iter().enumerate() {
            f.write_str(if at == 0 { self.before } else { self.separator })?;
            item.fmt(f)?;
        }
        f.write_str(when(!self.items.is_empty(), self.after))
    }
}

fn list<'a, T>(before: &'a str, items: &'a [T], after: &'a str) -> List<'a, T> {
    List { before, items, separator: ", ", after }
}

fn commas<T>(items: &[T]) -> List<'_, T> {
    list("", items, "")
}

fn separated<'a, T>(items: &'a [T], separator: &'a str) -> List<'a, T> {
    List { separator, ..commas(items) }
}

/// An optional part after its keywords.
fn clause<'a, T>(before: &'a str, part: &'a Option<T>) -> List<'a, T> {
    list(before, part.as_slice(), "")
}

fn when(condition: bool, text: &str) -> &str {
    if condition { text } else { "" }
}

/// The words of a choice that may be left open.
fn either(choice: Option<bool>, yes: &'static str, no: &'static str) -> &'static str {
    choice.map_or("", |is_yes| if is_yes { yes } else { no })
}

fn quoted(f: &mut Formatter<'_>, text: &str, quote: char) -> fmt::Result {
    f.write_char(quote)?;
    for piece in text.split_inclusive(quote) {
        f.write_str(piece)?;
        if piece.ends_with(quote) {
            f.write_char(quote)?;
        }
    }
    f.write_char(quote)
}

fn string(f: &mut Formatter<'_>, prefix: &str, text: &str) -> fmt::Result {
    if !text.contains("''") && !text.contains("\\'") {
        f.write_str(prefix)?;
        return quoted(f, text, '\'');
    }

    // The released spelling of such strings.
    f.write_str("E'")?;
    text.chars().try_for_each(|c| match c {
        '\'' | '\\' | '\n' | '\t' | '\r' => write!(f, "{}", c.escape_default()),
        _ => f.write_char(c),
    })?;
    f.write_char('\'')
}

impl Display for Ident {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.quote_style {
            Some(quote) => quoted(f, &self.value, quote),
            None => f.write_str(&self.value),
        }
    }
}

impl Display for ObjectName {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        separated(&self.0, ".").fmt(f)
    }
}

impl Display for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(text) | Self::Placeholder(text) => f.write_str(text),
            Self::String(text) => string(f, "", text),
            Self::NationalString(text) => string(f, "N", text),
            Self::BitString(digits) => f.write_char('B').and_then(|()| quoted(f, digits, '\'')),
            Self::HexString(digits) => f.write_char('X').and_then(|()| quoted(f, digits, '\'')),
            Self::Boolean(value) => value.fmt(f),
            Self::Null => f.write_str("NULL"),
        }
    }
}

impl Display for ValueWithSpan {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

impl Display for Statement {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Query(query) => query.fmt(f),
            Self::Dml(dml) => dml.fmt(f),
            Self::Call(call) => write!(f, "CALL {call}"),
            Self::Return(value) => write!(f, "RETURN {value}"),
            Self::Notify { channel, payload } => {
                write!(f, "NOTIFY {channel}{}", clause(", ", &payload.clone().map(Value::String)))
            }
            // No other statement is stored, so these are only named.
            other => write!(f, "<{}>", other.tag()),
        }
    }
}
