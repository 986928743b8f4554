//! Constants.

use super::Printer;
use types::{Datum, SqlType, oid};

/// When a constant says its type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Label {
    /// A cast around it does.
    Never,
    /// Unless the grammar would take it for that type anyway.
    WhereNeeded,
    Always,
}

impl Printer<'_> {
    /// `5`, `'-5'::integer`, `'x'::text`, `NULL::date`.
    pub(super) fn constant(&mut self, value: &Datum, ty: SqlType, label: Label) {
        let needs_label = match value {
            Datum::Null => {
                self.out.push_str("NULL");
                label != Label::Never
            }
            _ => self.value(value, ty),
        };
        let is_shown = match label {
            Label::Never => false,
            Label::WhereNeeded => needs_label,
            Label::Always => true,
        };
        if is_shown {
            self.type_label(ty);
        }
    }

    /// `::type`, as the session's path finds the type.
    pub(super) fn type_label(&mut self, ty: SqlType) {
        self.out.push_str(&format!("::{}", self.type_name(ty)));
    }

    pub(super) fn type_name(&self, ty: SqlType) -> String {
        let names = self.style.settings.names.as_ref();
        match names.and_then(|names| names.0.object_name(oid::REGTYPE, ty.oid)) {
            Some(name) => functions::with_modifier(&name, ty),
            // Without quotes it is bit(1).
            None if ty.oid == oid::BIT && ty.typmod < 0 => "\"bit\"".to_owned(),
            None => grammar::keywords::Quoting::of(self.style.settings).type_name(ty.to_string()),
        }
    }

    /// Writes a value; answers whether its type has to follow.
    fn value(&mut self, value: &Datum, ty: SqlType) -> bool {
        let base = if ty.oid == oid::INTERVAL { ty } else { SqlType::new(ty.oid) };
        let text = match value {
            Datum::Text(text) if ty.oid == oid::UNKNOWN => text.to_string(),
            value => types::text::to_string(value, base, self.style.settings),
        };

        // A negative number is written as a string: its sign would be an operator.
        let is_number = text.starts_with(|c: char| c.is_ascii_digit());
        let (is_plain, needs_label) = match ty.oid {
            oid::BOOL => {
                self.out.push_str(if text.starts_with('t') { "true" } else { "false" });
                return false;
            }
            oid::INT4 => (is_number, !is_number),
            oid::NUMERIC => {
                // `5` would be read as an integer, so a numeric without a point needs its type.
                let is_plain = is_number && text.contains(['.', 'e', 'E']);
                (is_plain, !is_plain || ty.typmod >= 0)
            }
            oid::UNKNOWN => (false, false),
            _ => (false, true),
        };

        match is_plain {
            true => self.out.push_str(&text),
            false => self.out.push_str(&string_literal(&text, self.style.settings)),
        }
        needs_label
    }
}

/// A string in a printed definition, as a session with these settings reads it back.
pub fn string_literal(text: &str, settings: &types::Settings) -> String {
    let literal = format!("'{}'", text.replace('\'', "''"));
    if settings.strings_have_escapes { literal.replace('\\', "\\\\") } else { literal }
}
