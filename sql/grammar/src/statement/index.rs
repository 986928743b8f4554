//! CREATE INDEX and what is done to indexes.

use super::view::options;
use crate::expr::{indexed, take_direction, take_nulls_first};
use crate::ignored;
use crate::lookahead::Lookahead;
use crate::node;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    CreateIndex, Expr, IndexColumn, IndexType, ObjectName, ObjectType, OrderByExpr, OrderByOptions,
    Statement,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if let Some(unique) = parser.take_one(&[("create unique index", true), ("create index", false)])
    {
        return create(parser, unique).map(Some);
    }

    if parser.take("drop index") {
        let is_concurrent = parser.take("concurrently");
        let if_exists = parser.take("if exists");
        let names = parser.list(Words::qualified_name)?;
        let behavior = parser.take_one(&[("cascade", true), ("restrict", false)]);
        return Ok(Some(Statement::Drop {
            object_type: ObjectType::Index,
            if_exists,
            names,
            cascade: behavior == Some(true),
            restrict: behavior == Some(false),
            // The tree has no CONCURRENTLY here. PURGE belongs to another database, so it is free.
            purge: is_concurrent,
            temporary: false,
            table: None,
        }));
    }
    Ok(None)
}

fn create(parser: &mut Parser<'_>, unique: bool) -> Parsed<Statement> {
    let concurrently = parser.take("concurrently");
    let if_not_exists = parser.take("if not exists");
    // Without a name the index gets one that is free. There can be no other one with it.
    let name = match parser.is_ahead(0, "on") && !if_not_exists {
        true => None,
        false => Some(parser.qualified_name()?),
    };
    parser.need("on")?;
    let is_only = parser.take("only");
    let table_name = parser.qualified_name()?;
    let using = parser.clause("using", method)?;

    let columns = parser.parenthesized_list(element)?;

    // These columns are kept in the index, but it is not searched by them.
    let include = match parser.take("include") {
        true => parser.name_list()?,
        false => Vec::new(),
    };
    let nulls_distinct =
        parser.take_one(&[("nulls not distinct", false), ("nulls distinct", true)]);
    let with = if parser.take("with") { options(parser)? } else { Vec::new() };

    // There is no choice of where the index lies.
    if parser.take("tablespace") {
        ignored::tablespace(parser)?;
    }

    let predicate = parser.clause("where", Parser::parse_expr)?;
    Ok(Statement::CreateIndex(CreateIndex {
        name,
        table_name,
        using,
        columns,
        unique,
        concurrently,
        // The tree has no ONLY here. ASYNC belongs to another database, so it is free.
        r#async: is_only,
        if_not_exists,
        include,
        nulls_distinct,
        with: node::index_options(with),
        predicate,
        index_options: Vec::new(),
        alter_options: Vec::new(),
    }))
}

fn method(parser: &mut Parser<'_>) -> Parsed<IndexType> {
    let name = parser.name()?;
    Ok(match name.value.to_ascii_lowercase().as_str() {
        "btree" => IndexType::BTree,
        "hash" => IndexType::Hash,
        "gin" => IndexType::GIN,
        "gist" => IndexType::GiST,
        "spgist" => IndexType::SPGiST,
        "brin" => IndexType::BRIN,
        _ => IndexType::Custom(name),
    })
}

/// A column, a call, or an expression in parentheses, with collation, operator class and order.
pub(super) fn element(parser: &mut Parser<'_>) -> Parsed<IndexColumn> {
    let mut expr = indexed(parser)?;
    if parser.take("collate") {
        expr = Expr::Collate { expr: Box::new(expr), collation: parser.qualified_name()? };
    }

    // A word behind the expression is an operator class, unless it begins the order.
    let order = ["asc", "desc", "nulls"];
    let is_order = parser.is_any_ahead(0, &order);
    let mut operator_class: Option<ObjectName> = None;
    if matches!(parser.ahead(0), Token::Word(_)) && !is_order {
        operator_class = Some(parser.qualified_name()?);
        if *parser.ahead(0) == Token::LParen {
            // Options of an operator class are read over: `gist_trgm_ops (siglen = 32)`.
            options(parser)?;
        }
    }

    let sort = take_direction(parser);
    let nulls_first = take_nulls_first(parser);
    let options = OrderByOptions { sort, nulls_first };
    Ok(IndexColumn { column: OrderByExpr { expr, options, with_fill: None }, operator_class })
}
