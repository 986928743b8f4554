//! DROP of kinds of objects that cannot be made here: with IF EXISTS it has nothing to do, without
//! it the object is missing.

use super::Utility;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::words::{Parsed, Words};

/// Kinds of objects in DROP, longer names first.
const KINDS: &[&str] = &[
    "ACCESS METHOD",
    "CONVERSION",
    "LANGUAGE",
    "OPERATOR FAMILY",
    "TEXT SEARCH PARSER",
    "TEXT SEARCH TEMPLATE",
    "TRANSFORM",
];

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.is_ahead(0, "drop") {
        return Ok(None);
    }

    let Some(kind) = KINDS.iter().find(|kind| parser.are_ahead(1, kind)) else { return Ok(None) };
    parser.advance_token();
    parser.need(kind)?;
    let if_exists = parser.take("if exists");
    if parser.is_end_ahead(0) {
        return parser.unexpected();
    }

    let name = object_name(parser);
    Ok(Some(Utility::DropAbsent { kind, name, if_exists }))
}

fn object_name(parser: &mut Parser<'_>) -> String {
    // What names the object differs from kind to kind: it is shown as it was written.
    let mut name = String::new();
    while !parser.is_end_ahead(0) {
        let token = parser.ahead(0).to_string();

        // There are no blanks around these signs: `a.b`, `f(int, text)`.
        let is_tight = matches!(token.as_str(), "." | "," | ")") || name.ends_with(['.', '(']);
        if !name.is_empty() && !is_tight {
            name.push(' ');
        }
        name.push_str(&token);
        parser.advance_token();
    }

    // CASCADE and RESTRICT do not belong to the name.
    for behavior in [" cascade", " restrict"] {
        let end = name.len().saturating_sub(behavior.len());
        if name.get(end..).is_some_and(|end| end.eq_ignore_ascii_case(behavior)) {
            name.truncate(end);
        }
    }
    name
}
