//! The plugin `wal2json`: a JSON document for each transaction in format 1, and for each of its steps in format 2.

mod by_change;
mod by_transaction;
mod options;

use super::{ColumnInfo, PluginOption, TextPlugin, TypeNames};
use options::Options;
use types::{SqlResult, oid};

/// The origin of all that subscriptions have applied. Their transactions do not tell which one it was.
const SUBSCRIPTIONS: u8 = 1;

pub(super) fn start(given: &[PluginOption]) -> SqlResult<Box<dyn TextPlugin>> {
    let options = Options::parse(given)?;
    if options.is_by_change {
        return Ok(Box::new(by_change::ByChange(options)));
    }
    Ok(Box::new(by_transaction::ByTransaction::new(options)))
}

/// A JSON string.
fn string(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    types::jsonb::escape(text, &mut out);
    out
}

/// The quotes of a type's name serve as those of the string, if they enclose all of it.
fn type_string(name: &str) -> String {
    let inner = name.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    string(inner.filter(|inner| !inner.contains('"')).unwrap_or(name))
}

fn default_of(column: &ColumnInfo) -> String {
    column.default.as_deref().map_or("null".into(), string)
}

fn origin(is_replicated: bool) -> u8 {
    if is_replicated { SUBSCRIPTIONS } else { 0 }
}

impl Options {
    /// The type by whose name a column goes.
    fn shown_type<'a>(&self, column: &'a ColumnInfo) -> &'a TypeNames {
        let shows_base = self.has_domain_bases && self.has_types;
        column.base.as_ref().filter(|_| shows_base).unwrap_or(&column.ty)
    }

    fn value(&self, ty: &TypeNames, text: Option<&str>) -> String {
        let is_number = ty.is_number() && !self.quotes_numbers;
        match (text, ty.oid) {
            (None, _) => "null".into(),
            // JSON has no words for these.
            (Some("NaN" | "Infinity" | "-Infinity"), _) if is_number => "null".into(),
            (Some(number), _) if is_number => number.into(),
            (Some(letter), oid::BOOL) => (letter == "t").to_string(),
            (Some(bytes), oid::BYTEA) => string(bytes.strip_prefix("\\x").unwrap_or(bytes)),
            (Some(text), _) => string(text),
        }
    }
}
