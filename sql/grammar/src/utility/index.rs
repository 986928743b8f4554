//! CREATE INDEX and ALTER INDEX.

use super::Utility;
use super::parameter::{parameters, reset_parameters, with_parameters};
use super::pieces::relation_name;
use crate::ast::{CreateIndex, Ident, IndexElement, StorageParameter};
use crate::expr::{indexed, take_nulls_first};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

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
    Set(Vec<StorageParameter>),
    /// RESET (fillfactor).
    Reset(Vec<StorageParameter>),
    /// SET TABLESPACE.
    Tablespace(Ident),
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
        return parser.name().map(IndexChange::Tablespace);
    }
    if parser.take("alter") {
        parser.take("column");

        // Expressions have no name, so the columns of an index are given by number.
        let column = parser.parse_literal_uint()?;
        parser.need("set statistics")?;
        let target = super::statistics::target(parser)?;
        let column = i64::try_from(column).unwrap_or(i64::MAX);
        return Ok(IndexChange::Statistics { column, target });
    }

    if parser.take("reset") {
        return reset_parameters(parser).map(IndexChange::Reset);
    }
    parser.need("set")?;
    parameters(parser).map(IndexChange::Set)
}

/// Reads CREATE INDEX from behind INDEX on.
pub(super) fn create(parser: &mut Parser<'_>, unique: bool) -> Parsed<CreateIndex> {
    let concurrently = parser.take("concurrently");
    let if_not_exists = parser.take("if not exists");

    // Without a name the index gets one that is free. There can be no other one with it.
    let is_named = if_not_exists || !parser.is_ahead(0, "on");
    let name = is_named.then(|| parser.qualified_name()).transpose()?;
    parser.need("on")?;

    Ok(CreateIndex {
        unique,
        concurrently,
        if_not_exists,
        name,
        table: relation_name(parser)?,
        method: parser.clause("using", Words::name)?,
        columns: parser.parenthesized_list(element)?,
        include: include(parser)?,
        nulls_not_distinct: nulls_not_distinct(parser),
        options: with_parameters(parser)?,
        tablespace: parser.clause("tablespace", Words::name)?,
        predicate: parser.clause("where", Parser::parse_expr)?,
    })
}

/// The columns of INCLUDE, if that is next.
pub(super) fn include(parser: &mut Parser<'_>) -> Parsed<Vec<Ident>> {
    Ok(parser.clause("include", Words::name_list)?.unwrap_or_default())
}

pub(super) fn nulls_not_distinct(parser: &mut Parser<'_>) -> bool {
    parser.take_one(&[("nulls not distinct", true), ("nulls distinct", false)]) == Some(true)
}

/// A column, a call, or an expression in parentheses, with collation, operator class and order.
pub(super) fn element(parser: &mut Parser<'_>) -> Parsed<IndexElement> {
    let mut element = unordered_element(parser)?;
    if element.operator_class.is_some() && *parser.ahead(0) == Token::LParen {
        element.class_options = parameters(parser)?;
    }
    let descending = parser.take_one(&[("asc", false), ("desc", true)]);
    Ok(IndexElement { descending, nulls_first: take_nulls_first(parser), ..element })
}

/// The same without an order, as a partition key has it.
pub(super) fn unordered_element(parser: &mut Parser<'_>) -> Parsed<IndexElement> {
    let expr = indexed(parser)?;
    let collation = parser.clause("collate", Words::qualified_name)?;
    let has_class = matches!(parser.ahead(0), Token::Word(_))
        && !parser.is_any_ahead(0, &["asc", "desc", "nulls", "with"]);
    let operator_class = has_class.then(|| parser.qualified_name()).transpose()?;
    Ok(IndexElement {
        expr,
        collation,
        operator_class,
        class_options: Vec::new(),
        descending: None,
        nulls_first: None,
    })
}
