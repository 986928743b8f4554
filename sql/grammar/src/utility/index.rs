//! ALTER INDEX.

use super::Utility;
use crate::ignored;
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::statement::options;
use crate::words::{Parsed, Words};
use sqlparser::ast::{Ident, SqlOption};
use sqlparser::parser::Parser;

/// What ALTER INDEX does.
#[derive(Clone, Debug, PartialEq)]
pub enum IndexChange {
    Rename(Ident),
    /// ALTER COLUMN number SET STATISTICS target.
    Statistics {
        column: i64,
        target: i64,
    },
    /// SET (fillfactor = 50).
    Set(Vec<SqlOption>),
    /// RESET (fillfactor).
    Reset(Vec<SqlOption>),
    /// SET TABLESPACE: there is one place only.
    Place,
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // ALTER INDEX ALL IN TABLESPACE is another statement.
    let is_all = parser.are_ahead(2, "all in");
    if is_all || !parser.take("alter index") {
        return Ok(None);
    }

    let if_exists = parser.take("if exists");
    let name = parser.qualified_name()?;
    if parser.take("rename to") {
        let change = IndexChange::Rename(parser.name()?);
        return Ok(Some(Utility::AlterIndex { name, if_exists, change }));
    }
    if parser.take("attach partition") {
        let partition = parser.qualified_name()?;
        return Ok(Some(Utility::AttachIndex { name, if_exists, partition }));
    }

    let change = setting(parser)?;
    Ok(Some(Utility::AlterIndex { name, if_exists, change }))
}

/// How the index is stored and what is counted for it.
fn setting(parser: &mut Parser<'_>) -> Parsed<IndexChange> {
    if parser.take("set tablespace") {
        return ignored::tablespace(parser).map(|()| IndexChange::Place);
    }
    if parser.take("alter") {
        parser.take("column");

        // Expressions have no name, so the columns of an index are given by number.
        let column = parser.parse_literal_uint()?;
        parser.need("set statistics")?;
        let sign = parser.take_sign_factor();
        let target = i64::try_from(parser.parse_literal_uint()?).unwrap_or(i64::MAX);
        let column = i64::try_from(column).unwrap_or(i64::MAX);
        return Ok(IndexChange::Statistics { column, target: sign * target });
    }

    if parser.take("reset") {
        return options(parser).map(IndexChange::Reset);
    }
    parser.need("set")?;
    options(parser).map(IndexChange::Set)
}
