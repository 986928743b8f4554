//! UPDATE.

use super::{assign, returning};
use crate::node;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{Expr, TableFactor, TableWithJoins, Update, UpdateTableFromKind};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Update> {
    let update_token = AttachedToken(parser.next_token());
    let table = target(parser)?;
    parser.need("set")?;
    let assignments = assign::assignments(parser)?;

    let from = match parser.take("from") {
        // Other databases have it in front of SET.
        true => Some(UpdateTableFromKind::AfterSet(query::table_references(parser)?)),
        false => None,
    };

    let selection = condition(parser)?;
    let returning = returning(parser)?;

    // The parts that stay empty belong to other databases.
    Ok(Update {
        update_token,
        optimizer_hints: Vec::new(),
        table,
        on_cluster: None,
        assignments,
        from,
        selection,
        returning,
        output: None,
        or: None,
        order_by: Vec::new(),
        limit: None,
        settings: None,
    })
}

/// The table that is written to. SET is no name for it here.
pub(super) fn target(parser: &mut Parser<'_>) -> Parsed<TableWithJoins> {
    let mut relation = query::relation(parser)?;
    if let TableFactor::Table { alias, .. } = &mut relation
        && !parser.is_ahead(0, "set")
    {
        *alias = query::alias(parser)?;
    }
    Ok(TableWithJoins { relation, joins: Vec::new() })
}

/// `WHERE condition` or `WHERE CURRENT OF cursor`.
pub(super) fn condition(parser: &mut Parser<'_>) -> Parsed<Option<Expr>> {
    if !parser.take("where") {
        return Ok(None);
    }
    match parser.take("current of") {
        true => Ok(Some(node::current_of(parser.name()?))),
        false => parser.parse_expr().map(Some),
    }
}
