//! UPDATE.

use super::{assign, returning};
use crate::ast::{Expr, TableRef, TokenSpan, Update};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Update> {
    let keyword = TokenSpan(parser.next_token().span);
    let table = target(parser)?;
    parser.need("set")?;
    let assignments = assign::assignments(parser)?;

    let from = parser.clause("from", query::table_references)?.unwrap_or_default();
    let selection = condition(parser)?;
    let returning = returning(parser)?;
    Ok(Update { keyword, table, assignments, from, selection, returning })
}

/// The table that is written to. SET is no name for it here.
pub(super) fn target(parser: &mut Parser<'_>) -> Parsed<TableRef> {
    let mut table = query::relation(parser)?;
    if !parser.is_ahead(0, "set") {
        table.alias = query::alias(parser)?;
    }
    Ok(table)
}

/// `WHERE condition` or `WHERE CURRENT OF cursor`.
pub(super) fn condition(parser: &mut Parser<'_>) -> Parsed<Option<Expr>> {
    if !parser.take("where") {
        return Ok(None);
    }
    match parser.take("current of") {
        true => Ok(Some(Expr::CurrentOf(parser.name()?))),
        false => parser.parse_expr().map(Some),
    }
}
