//! Statements about kinds of objects that there are none of yet. They are told from errors of
//! syntax by their first words; what else they say is not looked at.

use super::Utility;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// Kinds of objects behind CREATE, ALTER and DROP.
const KINDS: &[&str] = &[
    "ACCESS METHOD",
    "CONVERSION",
    "DEFAULT CONVERSION",
    "LANGUAGE",
    "OPERATOR FAMILY",
    "PROCEDURAL LANGUAGE",
    "STATISTICS",
    "TEXT SEARCH",
    "TRANSFORM",
    "TRUSTED LANGUAGE",
];

/// Kinds of objects that have no comments.
const COMMENTED: &[&str] = &[
    "ACCESS METHOD",
    "CAST",
    "CONVERSION",
    "LANGUAGE",
    "OPERATOR",
    "PROCEDURE",
    "ROUTINE",
    "STATISTICS",
    "TEXT SEARCH",
    "TRANSFORM",
];

/// Whole commands.
const COMMANDS: &[&str] = &[
    "ALTER OPERATOR CLASS",
    "ALTER OPERATOR",
    "ALTER TABLE ALL IN TABLESPACE",
    "ALTER INDEX ALL IN TABLESPACE",
    "ALTER MATERIALIZED VIEW ALL IN TABLESPACE",
    "CREATE OR REPLACE LANGUAGE",
    "CREATE OR REPLACE PROCEDURAL LANGUAGE",
    "CREATE OR REPLACE TRUSTED LANGUAGE",
    "CREATE OR REPLACE TRANSFORM",
    "SECURITY LABEL",
];

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let Some(command) = command(parser) else { return Ok(None) };
    parser.skip_to_end();
    Ok(Some(Utility::Unsupported(command)))
}

fn command(parser: &Parser<'_>) -> Option<String> {
    let verb = ["CREATE", "ALTER", "DROP"].into_iter().find(|verb| parser.is_ahead(0, verb));
    let kind = verb.and_then(|_| KINDS.iter().find(|kind| parser.are_ahead(1, kind)));
    if let (Some(verb), Some(kind)) = (verb, kind) {
        return Some(format!("{verb} {kind}"));
    }

    let commented = COMMENTED
        .iter()
        .find(|kind| parser.are_ahead(0, "COMMENT ON") && parser.are_ahead(2, kind));
    if let Some(kind) = commented {
        return Some(format!("COMMENT ON {kind}"));
    }
    COMMANDS
        .iter()
        .find(|command| parser.are_ahead(0, command))
        .map(|command| (*command).to_owned())
}
