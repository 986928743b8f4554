//! ALTER TABLE … ALTER COLUMN with another source for the values of a column.

use super::{restart, sequence_option};
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::SequenceOptions;
use sqlparser::parser::Parser;

/// Another source for the values of a column.
#[derive(Clone, Debug, PartialEq)]
pub enum SourceChange {
    /// DROP EXPRESSION.
    DropExpression { if_exists: bool },
    /// DROP IDENTITY.
    DropIdentity { if_exists: bool },
    /// SET GENERATED, SET with options of the sequence, RESTART.
    AlterIdentity {
        /// GENERATED ALWAYS, else BY DEFAULT.
        always: Option<bool>,
        options: Vec<SequenceOptions>,
        /// RESTART, with a value if one was given.
        restart: Option<Option<i64>>,
    },
}

/// Whether `ALTER COLUMN a DROP IDENTITY` or the like stands so many places ahead.
pub(super) fn alters_source(parser: &Parser<'_>, at: usize) -> bool {
    const OPTIONS: [&str; 10] = [
        "generated",
        "as",
        "increment",
        "minvalue",
        "maxvalue",
        "start",
        "cache",
        "cycle",
        "no",
        "owned",
    ];

    let is = |at: usize, words: &[&str]| parser.is_any_ahead(at, words);
    // COLUMN may be missing.
    let name = if is(at + 1, &["column"]) { at + 2 } else { at + 1 };
    parser.is_ahead(at, "alter")
        && (is(name + 1, &["restart"])
            || is(name + 1, &["drop"]) && is(name + 2, &["identity", "expression"])
            || is(name + 1, &["set"]) && is(name + 2, &OPTIONS))
}

/// What stands behind the column.
pub(super) fn source_change(parser: &mut Parser<'_>) -> Parsed<SourceChange> {
    if parser.take("drop identity") {
        Ok(SourceChange::DropIdentity { if_exists: parser.take("if exists") })
    } else if parser.take("drop expression") {
        Ok(SourceChange::DropExpression { if_exists: parser.take("if exists") })
    } else {
        alter_identity(parser)
    }
}

/// `SET GENERATED ALWAYS SET INCREMENT BY 2 RESTART WITH 100`
fn alter_identity(parser: &mut Parser<'_>) -> Parsed<SourceChange> {
    let (mut always, mut options, mut restarts) = (None, Vec::new(), None);
    // The changes may come in any order.
    loop {
        if let Some(value) = restart(parser)? {
            restarts = Some(value);
        } else if parser.take("set generated") {
            always = Some(parser.need_one(&[("always", true), ("by default", false)])?);
        } else if parser.take("set") {
            options.push(sequence_option(parser)?);
        } else {
            return Ok(SourceChange::AlterIdentity { always, options, restart: restarts });
        }
    }
}
