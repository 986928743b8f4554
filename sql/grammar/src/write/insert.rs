//! INSERT.

use super::{assign, conflict, overriding, returning};
use crate::ast::{Insert, Query, TokenSpan};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Insert> {
    let keyword = TokenSpan(parser.next_token().span);
    parser.need("into")?;
    let table = parser.qualified_name()?;

    // PostgreSQL needs AS here: `INSERT INTO t a` is an error.
    let table_alias = parser.clause("as", Words::name)?;

    // The parenthesis may also belong to the query: `INSERT INTO t (SELECT 1)`.
    let has_columns = *parser.ahead(0) == Token::LParen && !query::is_next(parser);
    let columns = match has_columns {
        true => parser.parenthesized_list(assign::target)?,
        false => Vec::new(),
    };

    // This is about identity columns: `GENERATED ALWAYS` takes no value of a user without it.
    let overriding = overriding(parser);

    let source = source(parser)?;
    let on_conflict = parser.clause("on conflict", conflict::read)?;
    let returning = returning(parser)?;
    Ok(Insert { keyword, table, table_alias, columns, overriding, source, on_conflict, returning })
}

/// The rows; `None` for DEFAULT VALUES.
fn source(parser: &mut Parser<'_>) -> Parsed<Option<Box<Query>>> {
    match parser.take("default values") {
        true => Ok(None),
        false => query::read(parser).map(Some),
    }
}
