//! JSON_TABLE.

use super::from::alias;
use crate::ast::{
    Expr, JsonQueryClauses, JsonQueryKind, JsonTable, JsonTableColumn, JsonTablePath, TokenSpan,
    Value, ValueWithSpan,
};
use crate::depth::with_stack;
use crate::expr::json;
use crate::expr::precedence::is_string;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// Without COLUMNS it is a call of a user-defined function.
pub(super) fn is_next(parser: &Parser<'_>) -> bool {
    let begins_columns = |at: usize| {
        parser.is_ahead(at, "columns")
            && *parser.ahead(at + 1) == Token::LParen
            && !matches!(parser.ahead(at - 1), Token::Comma | Token::LParen | Token::Period)
    };
    let next = |at: &usize| Some(parser.end_of_parentheses(*at));
    let is_inside = |at: &usize| !matches!(parser.ahead(*at), Token::RParen | Token::EOF);

    parser.is_ahead(0, "json_table")
        && *parser.ahead(1) == Token::LParen
        && std::iter::successors(Some(2), next).take_while(is_inside).any(begins_columns)
}

/// JSON_TABLE with its alias.
pub(super) fn read(parser: &mut Parser<'_>, lateral: bool) -> Parsed<JsonTable> {
    let keyword = TokenSpan(parser.next_token().span);
    parser.expect_token(&Token::LParen)?;
    let document = json::argument(parser)?;
    parser.expect_token(&Token::Comma)?;
    let Expr::Value(path @ ValueWithSpan { value: Value::String(_), .. }) = parser.parse_expr()?
    else {
        return parser
            .not_supported("only string constants are supported in JSON_TABLE path specification");
    };

    let mut root = named(parser, path)?;
    let passing = json::passing(parser)?;
    columns(parser, &mut root)?;
    let on_error = json::query_clauses(parser, JsonQueryKind::Exists)?.on_error;
    parser.expect_token(&Token::RParen)?;
    Ok(JsonTable { keyword, lateral, document, passing, root, on_error, alias: alias(parser)? })
}

fn named(parser: &mut Parser<'_>, path: ValueWithSpan) -> Parsed<JsonTablePath> {
    let name = parser.clause("as", Words::name)?;
    Ok(JsonTablePath { path, name, columns: Vec::new(), nested: Vec::new() })
}

fn columns(parser: &mut Parser<'_>, parent: &mut JsonTablePath) -> Parsed<()> {
    parser.need("columns")?;
    parser.parenthesized_list(|parser| {
        // A column may be called `nested`, and have the type `path`.
        let words = 1 + usize::from(parser.is_ahead(1, "path"));
        if !parser.is_ahead(0, "nested") || !is_string(parser.ahead(words)) {
            return column(parser).map(|column| parent.columns.push(column));
        }

        parser.skip(words);
        let path = path(parser)?;
        let mut nested = named(parser, path)?;
        with_stack(|| columns(parser, &mut nested))?;
        parent.nested.push(nested);
        Ok(())
    })?;
    Ok(())
}

fn path(parser: &mut Parser<'_>) -> Parsed<ValueWithSpan> {
    let span = parser.next_span();
    Ok(Value::String(parser.string()?).with_span(span))
}

fn column(parser: &mut Parser<'_>) -> Parsed<JsonTableColumn> {
    let name = parser.name()?;
    if parser.take("for ordinality") {
        let clauses = JsonQueryClauses::default();
        return Ok(JsonTableColumn { name, returning: None, exists: false, path: None, clauses });
    }

    let returning = json::returning(parser)?;
    let exists = returning.format.is_none() && parser.take("exists");
    let path = parser.clause("path", path)?;
    let kind = if exists { JsonQueryKind::Exists } else { JsonQueryKind::Query };
    let clauses = json::query_clauses(parser, kind)?;
    Ok(JsonTableColumn { name, returning: Some(returning), exists, path, clauses })
}
