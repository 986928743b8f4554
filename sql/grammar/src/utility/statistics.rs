//! CREATE, ALTER and DROP STATISTICS.

use super::Utility;
use super::role::{RoleName, role_name};
use super::sequence::integer;
use crate::ast::{Expr, Ident, ObjectName};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// CREATE STATISTICS.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateStatistics {
    pub name: Option<ObjectName>,
    pub if_not_exists: bool,
    /// None means all.
    pub kinds: Vec<Ident>,
    pub elements: Vec<Expr>,
    /// `None` for anything but the name of one relation.
    pub table: Option<ObjectName>,
}

/// ALTER STATISTICS.
#[derive(Clone, Debug, PartialEq)]
pub enum StatisticsChange {
    Owner(RoleName),
    Rename(Ident),
    Schema(Ident),
    /// How much is looked at; -1 is the usual.
    Target(i64),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if parser.take("create statistics") {
        return create(parser).map(|create| Some(Utility::CreateStatistics(create)));
    }

    if parser.take("alter statistics") {
        return alter(parser).map(Some);
    }

    if !parser.take("drop statistics") {
        return Ok(None);
    }
    let if_exists = parser.take("if exists");
    let names = parser.list(Words::qualified_name)?;
    // Nothing can depend on them.
    parser.take_any(&["cascade", "restrict"]);
    Ok(Some(Utility::DropStatistics { names, if_exists }))
}

fn create(parser: &mut Parser<'_>) -> Parsed<CreateStatistics> {
    let if_not_exists = parser.take("if not exists");
    let has_name = if_not_exists || *parser.ahead(0) != Token::LParen && !parser.is_ahead(0, "on");
    let name = has_name.then(|| parser.qualified_name()).transpose()?;

    // Without a list PostgreSQL makes all kinds: `(ndistinct, dependencies, mcv)`.
    let kinds = parser.optional_list(Words::name)?;

    parser.need("on")?;
    let elements = parser.list(element)?;
    parser.need("from")?;
    let table = relation(parser)?;
    Ok(CreateStatistics { name, if_not_exists, kinds, elements, table })
}

fn alter(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let if_exists = parser.take("if exists");
    let name = parser.qualified_name()?;
    // IF EXISTS is for SET STATISTICS alone.
    let change = if !if_exists && parser.take("owner to") {
        StatisticsChange::Owner(role_name(parser)?)
    } else if !if_exists && parser.take("rename to") {
        StatisticsChange::Rename(parser.name()?)
    } else if !if_exists && parser.take("set schema") {
        StatisticsChange::Schema(parser.name()?)
    } else {
        parser.need("set statistics")?;

        StatisticsChange::Target(target(parser)?)
    };
    Ok(Utility::AlterStatistics { name, if_exists, change })
}

/// What stands behind SET STATISTICS. DEFAULT is -1.
pub(super) fn target(parser: &mut Parser<'_>) -> Parsed<i64> {
    if parser.take("default") { Ok(-1) } else { integer(parser) }
}

/// A column, a function call, or an expression in parentheses.
fn element(parser: &mut Parser<'_>) -> Parsed<Expr> {
    if *parser.ahead(0) == Token::LParen {
        return parser.parenthesized(|parser| parser.parse_expr());
    }

    // An expression needs parentheses: `ON (a + b), c FROM t`.
    match parser.parse_expr()? {
        Expr::BinaryOp { .. } | Expr::UnaryOp { .. } | Expr::Value(_) | Expr::Case { .. } => {
            parser.unexpected()
        }
        element => Ok(element),
    }
}

/// The name of a relation. What else FROM may have is skipped: it is refused later.
fn relation(parser: &mut Parser<'_>) -> Parsed<Option<ObjectName>> {
    let is_name = *parser.ahead(0) != Token::LParen;
    let name = if is_name { Some(parser.qualified_name()?) } else { None };
    if name.is_some() && parser.is_end_ahead(0) {
        return Ok(name);
    }
    parser.skip_to_end();
    Ok(None)
}
