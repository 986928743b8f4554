//! Keeps passwords and keys out of the audit log. Unlike in pgaudit the rest of the statement stays: `SUPERUSER` may follow.

use crate::monitor::fingerprint::{Kind, token};
use crate::monitor::statements::redaction::has_secret;
use std::borrow::Cow;

pub(super) const REDACTED: &str = "<REDACTED>";

/// Also true for code that puts such a command together, as with `format('ALTER ROLE r PASSWORD %L', 'secret')`.
pub(super) fn is_sensitive(sql: &str) -> bool {
    let is_any = |word: &str, all: &[&str]| all.iter().any(|own| own.eq_ignore_ascii_case(word));
    let words =
        || sql.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    let changes_role = |(verb, noun)| {
        is_any(verb, &["create", "alter"]) && is_any(noun, &["role", "user", "group"])
    };

    has_secret(sql)
        || words().any(|word| is_any(word, &["password"]))
            && words().zip(words().skip(1)).any(changes_role)
}

/// A sensitive text without its string constants.
pub(super) fn redact(sql: &str) -> Cow<'_, str> {
    if !is_sensitive(sql) {
        return sql.into();
    }

    let (mut out, mut rest) = (String::new(), sql.trim_end().trim_end_matches(';'));
    while !rest.is_empty() {
        let (kind, length) = token(rest.as_bytes());
        let own;
        (own, rest) = rest.split_at(rest.ceil_char_boundary(length));
        let is_string = kind == Kind::Body || kind == Kind::Constant && own.contains('\'');
        out.push_str(if is_string { REDACTED } else { own });
    }
    out.into()
}
