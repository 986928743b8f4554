//! INSERT.

use super::{assign, conflict, overriding, returning};
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{Insert, OnInsert, Query, TableAliasWithoutColumns, TableObject};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Insert> {
    let insert_token = AttachedToken(parser.next_token());
    parser.need("into")?;
    let table = TableObject::TableName(parser.qualified_name()?);

    // PostgreSQL needs AS here: `INSERT INTO t a` is an error.
    let table_alias = match parser.take("as") {
        true => Some(TableAliasWithoutColumns { explicit: true, alias: parser.name()? }),
        false => None,
    };

    // The parenthesis may also belong to the query: `INSERT INTO t (SELECT 1)`.
    let has_columns = *parser.ahead(0) == Token::LParen && !query::is_next(parser);
    let columns = match has_columns {
        true => parser.parenthesized_list(assign::target)?,
        false => Vec::new(),
    };

    // This is about identity columns: `GENERATED ALWAYS` takes no value of a user without it.
    let overriding = overriding(parser);

    let source = source(parser)?;
    let on = parser.clause("on conflict", conflict::read)?.map(OnInsert::OnConflict);

    let returning = returning(parser)?;

    Ok(Insert {
        table_alias,
        columns,
        source,
        overriding,
        on,
        returning,
        ..bare(insert_token, table)
    })
}

/// An INSERT without any of its parts.
fn bare(insert_token: AttachedToken, table: TableObject) -> Insert {
    Insert {
        insert_token,
        // Most of what stays empty belongs to other databases.
        optimizer_hints: Vec::new(),
        or: None,
        ignore: false,
        into: true,
        table,
        table_alias: None,
        columns: Vec::new(),
        by_name: false,
        overwrite: false,
        source: None,
        assignments: Vec::new(),
        partitioned: None,
        after_columns: Vec::new(),
        overriding: None,
        has_table_keyword: false,
        on: None,
        returning: None,
        output: None,
        replace_into: false,
        priority: None,
        insert_alias: None,
        settings: None,
        format_clause: None,
        multi_table_insert_type: None,
        multi_table_into_clauses: Vec::new(),
        multi_table_when_clauses: Vec::new(),
        multi_table_else_clause: None,
    }
}

/// The rows; `None` for DEFAULT VALUES.
fn source(parser: &mut Parser<'_>) -> Parsed<Option<Box<Query>>> {
    match parser.take("default values") {
        true => Ok(None),
        false => query::read(parser).map(Some),
    }
}
