//! The bindings of a stored text: how name resolution went for all that has no place for a reference.
//!
//! They follow the text in a line of their own, and travel with it into the server's own statements:
//!
//! ```text
//! ([c:1]).price % 'a'
//! {'bound operator::16395 field:id:16390:1:0 field:price:16390:2:1'}
//! ```
//!
//! Each entry is a kind, a name and numbers. A text with this line sees no function, operator, cast or field that was
//! created after it. Texts from before cluster version 8 lack the line.

use crate::Locator;
use sqlparser::tokenizer::{Token, TokenWithSpan};
use std::collections::BTreeSet;
use std::fmt;
use types::Oid;
use types::cast::CastContext;

const OPEN: &str = "\n{'bound";
const CLOSE: &str = "'}";

/// Tokens of the line: two braces and a string.
pub(super) const TOKENS: usize = 3;

/// One outcome of name resolution. A `qualifier` is the schema in `OPERATOR(schema.+)`, or empty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Binding {
    /// A user-defined operator was chosen.
    Operator { qualifier: String, oid: Oid },
    /// The operators of an extension's type were not visible, so its values are compared as text.
    AsText { qualifier: String, ty: Oid },
    /// A user-defined cast was applied. `function` is 0 for WITH INOUT.
    Cast { source: Oid, target: Oid, function: Oid, context: CastContext },
    /// A field of a composite type, under its name of that time. All fields of the type are listed, or none.
    Field { ty: Oid, number: u32, name: String, is_read: bool },
    /// The index of ON CONFLICT ON CONSTRAINT, or with `reg_type` an element of an array such as `regclass[]`.
    Object { name: String, reg_type: Oid, oid: Oid },
    /// The name of the function whose body the text is, which qualifies its parameters.
    Routine { name: String },
    /// It calls functions whose answers have changed, and means those of PostgreSQL 18.
    Postgres18,
    /// Its literals with COLLATE have the types of their places. Without this they are `text`.
    OpenLiterals,
    /// A function has been replaced by one with another name for its only result column. Empty for no name.
    ResultName { function: Oid, name: String },
    /// A function has been replaced by one with or without VARIADIC.
    Variadic { function: Oid, is_variadic: bool },
}

/// Those of one text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bindings(BTreeSet<Binding>);

impl Bindings {
    /// Those of a stored text, or of all stored expressions within a statement.
    pub fn of(text: &str) -> Option<Bindings> {
        let start = text.find(OPEN)?;
        if let (before, Some(bindings)) = Bindings::split(text)
            && before.len() == start
        {
            return Some(bindings);
        }

        // Anywhere but at the end, the line may be part of a string or a comment.
        let tokens = crate::tokenizer::pieces(text, &Locator::new(text)).ok()?;
        tokens.windows(TOKENS).filter_map(Bindings::from_tokens).reduce(Bindings::union)
    }

    /// A stored text without its bindings, and these.
    pub fn split(stored: &str) -> (&str, Option<Bindings>) {
        let line = stored.strip_suffix(CLOSE).and_then(|rest| rest.rsplit_once(OPEN));
        match line.map(|(text, entries)| (text, Bindings::parse(entries))) {
            Some((text, Some(bindings))) => (text, Some(bindings)),
            _ => (stored, None),
        }
    }

    pub(super) fn from_tokens(tokens: &[TokenWithSpan]) -> Option<Bindings> {
        let [open, entries, close, ..] = tokens else { return None };
        match (&open.token, &entries.token, &close.token) {
            (Token::LBrace, Token::SingleQuotedString(entries), Token::RBrace) => {
                Bindings::parse(entries.strip_prefix("bound")?)
            }
            _ => None,
        }
    }

    fn parse(entries: &str) -> Option<Bindings> {
        let entries = entries.split(' ').filter(|entry| !entry.is_empty());
        entries.map(Binding::parse).collect::<Option<_>>().map(Bindings)
    }

    pub fn add(&mut self, binding: Binding) {
        // A field is listed once, as read if any place reads it.
        if let Binding::Field { ty, number, ref name, is_read } = binding {
            let other = Binding::Field { ty, number, name: name.clone(), is_read: !is_read };
            if !is_read && self.0.contains(&other) {
                return;
            }
            self.0.remove(&other);
        }
        self.0.insert(binding);
    }

    pub fn union(mut self, other: Bindings) -> Bindings {
        other.0.into_iter().for_each(|binding| self.add(binding));
        self
    }

    /// Whether they give the same text the same meaning. Fields that it does not read may have come and gone.
    pub(crate) fn agrees_with(&self, other: &Bindings) -> bool {
        let matters =
            |binding: &&Binding| !matches!(binding, Binding::Field { is_read: false, .. });
        self.iter().filter(matters).eq(other.iter().filter(matters))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The fields of a type come in their order.
    pub fn iter(&self) -> impl Iterator<Item = &Binding> {
        self.0.iter()
    }

    /// The user-defined functions behind the casts.
    pub fn cast_functions(&self) -> impl Iterator<Item = Oid> {
        self.iter().filter_map(|binding| match binding {
            Binding::Cast { function, .. } if *function > types::BUILT_IN_MAX => Some(*function),
            _ => None,
        })
    }

    pub(super) fn renumbered(self, mut number: impl FnMut(Oid) -> Oid) -> Bindings {
        let renumber = |mut binding| {
            match &mut binding {
                Binding::Operator { oid, .. }
                | Binding::Object { oid, .. }
                | Binding::ResultName { function: oid, .. }
                | Binding::Variadic { function: oid, .. }
                | Binding::AsText { ty: oid, .. }
                | Binding::Field { ty: oid, .. } => *oid = number(*oid),
                Binding::Cast { source, target, function, .. } => {
                    [source, target, function].into_iter().for_each(|oid| *oid = number(*oid));
                }
                Binding::Routine { .. } | Binding::Postgres18 | Binding::OpenLiterals => {}
            }
            binding
        };
        Bindings(self.0.into_iter().map(renumber).collect())
    }
}

/// A text to be stored, with its bindings if it has any.
pub fn with_bindings(mut text: String, bindings: Option<&Bindings>) -> String {
    if let Some(bindings) = bindings {
        text.push_str(OPEN);
        text.extend(bindings.iter().map(|binding| format!(" {binding}")));
        text.push_str(CLOSE);
    }
    text
}

impl Binding {
    fn parse(entry: &str) -> Option<Binding> {
        let mut parts = entry.split(':');
        let (kind, name) = (parts.next()?, unescape(parts.next()?)?);
        let numbers: Vec<u32> = parts.map(|part| part.parse().ok()).collect::<Option<_>>()?;

        Some(match (kind, numbers.as_slice()) {
            ("operator", &[oid]) => Binding::Operator { qualifier: name, oid },
            ("text", &[ty]) => Binding::AsText { qualifier: name, ty },
            ("cast", &[source, target, function]) => {
                let contexts =
                    [CastContext::Implicit, CastContext::Assignment, CastContext::Explicit];
                let context = contexts.into_iter().find(|context| letter(*context) == name)?;
                Binding::Cast { source, target, function, context }
            }
            ("field", &[ty, number, read]) => {
                Binding::Field { ty, number, name, is_read: read != 0 }
            }
            ("object", &[reg_type, oid]) => Binding::Object { name, reg_type, oid },
            ("postgres", [18]) => Binding::Postgres18,
            ("literals", []) => Binding::OpenLiterals,
            ("result", &[function]) => Binding::ResultName { function, name },
            ("variadic", &[function, is]) => Binding::Variadic { function, is_variadic: is != 0 },
            ("routine", []) => Binding::Routine { name },
            _ => return None,
        })
    }
}

impl fmt::Display for Binding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Binding::Operator { qualifier, oid } => {
                write!(f, "operator:{}:{oid}", escape(qualifier))
            }
            Binding::AsText { qualifier, ty } => write!(f, "text:{}:{ty}", escape(qualifier)),
            Binding::Cast { source, target, function, context } => {
                write!(f, "cast:{}:{source}:{target}:{function}", letter(*context))
            }
            Binding::Field { ty, number, name, is_read } => {
                write!(f, "field:{}:{ty}:{number}:{}", escape(name), u8::from(*is_read))
            }
            Binding::Object { name, reg_type, oid } => {
                write!(f, "object:{}:{reg_type}:{oid}", escape(name))
            }
            Binding::Postgres18 => f.write_str("postgres::18"),

            Binding::OpenLiterals => f.write_str("literals:"),
            Binding::ResultName { function, name } => {
                write!(f, "result:{}:{function}", escape(name))
            }
            Binding::Variadic { function, is_variadic } => {
                write!(f, "variadic::{function}:{}", u8::from(*is_variadic))
            }
            Binding::Routine { name } => write!(f, "routine:{}", escape(name)),
        }
    }
}

/// As in `pg_cast.castcontext`.
fn letter(context: CastContext) -> &'static str {
    match context {
        CastContext::Implicit => "i",
        CastContext::Assignment => "a",
        CastContext::Explicit => "e",
    }
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || !c.is_ascii()
}

/// Percent-encodes all that could end an entry, a string or a comment.
fn escape(name: &str) -> String {
    let escaped = |c: char| if is_plain(c) { c.to_string() } else { format!("%{:02x}", c as u32) };
    name.chars().map(escaped).collect()
}

fn unescape(escaped: &str) -> Option<String> {
    let (mut name, mut rest) = (String::new(), escaped.chars());
    while let Some(c) = rest.next() {
        name.push(match c {
            '%' => char::from_u32(rest.next()?.to_digit(16)? * 16 + rest.next()?.to_digit(16)?)?,
            c if is_plain(c) => c,
            _ => return None,
        });
    }
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORED: &str = "a + 1\n{'bound operator:s:20 text::21 cast:i:22:23:24 field:a%27%20é:25:2:1 object:k:0:26 routine:f postgres::18 literals: result:r:27 variadic::28:1'}";

    #[test]
    fn the_stored_form_stays() {
        let (text, bindings) = Bindings::split(STORED);
        let field = Binding::Field { ty: 25, number: 2, name: "a' é".to_owned(), is_read: true };
        assert!(bindings.iter().flat_map(Bindings::iter).any(|binding| *binding == field));
        assert_eq!(with_bindings(text.to_owned(), bindings.as_ref()), STORED);
        assert_eq!(crate::parse_expression(STORED).unwrap().to_string(), "a + 1");
    }

    #[test]
    fn copies_renumber_objects_but_not_fields() {
        let copy = "a + 1\n{'bound operator:s:30 text::31 cast:i:32:33:34 field:a%27%20é:35:2:1 object:k:0:36 routine:f postgres::18 literals: result:r:37 variadic::38:1'}";
        assert_eq!(crate::with_oids(STORED, |oid| oid + 10), copy);
    }

    #[test]
    fn strings_and_comments_bind_nothing() {
        assert_eq!(Bindings::of(&format!("SELECT ({STORED}) FROM t")), Bindings::split(STORED).1);
        assert_eq!(Bindings::of(&format!("SELECT $${STORED}$$ /* {STORED} */")), None);
        assert!(crate::parse(&format!("SELECT {STORED}")).is_err());
    }
}
