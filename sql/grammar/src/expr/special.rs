//! Constructs with a keyword of their own: CASE, CAST, EXISTS, ARRAY, SUBSTRING, `current_date`, ….

use super::text::{
    collation_for, is_plain_call, normalize, overlay, plain_call, position, substring, trim,
};
use crate::ast::{Array, CaseWhen, Expr, Function, Ident, TokenSpan};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

/// Reads a construct that begins with this keyword, if there is one.
pub(super) fn read(
    parser: &mut Parser<'_>,
    keyword: Keyword,
    is_call: bool,
) -> Parsed<Option<Expr>> {
    if is_call && lacks_arguments(parser) {
        parser.skip(2);
        return parser.unexpected();
    }

    // Columns may be called like many of these words, so a parenthesis has to follow.
    if is_call && let Some(call) = super::xml::read(parser)? {
        return Ok(Some(call));
    }
    if is_call && let Some(call) = super::json::read(parser)? {
        return Ok(Some(call));
    }

    let expr = match keyword {
        Keyword::CASE => case(parser)?,
        Keyword::CAST if is_call => behind(parser, cast)?,
        Keyword::EXISTS if is_call => behind(parser, exists)?,
        Keyword::ROW if is_call => row(parser)?,
        Keyword::ARRAY => array(parser)?,
        Keyword::EXTRACT if is_call => behind(parser, extract)?,
        Keyword::OVERLAY if is_call => overlay(parser)?,
        Keyword::POSITION if is_call => position(parser)?,
        Keyword::SUBSTRING if is_call => substring(parser)?,
        Keyword::TRIM if is_call => behind(parser, trim)?,
        Keyword::NORMALIZE if is_call => normalize(parser)?,
        Keyword::COLLATION if parser.is_ahead(1, "for") => collation_for(parser)?,
        // Released versions have stored `current_date()`.
        Keyword::CURRENT_DATE
        | Keyword::CURRENT_TIME
        | Keyword::CURRENT_TIMESTAMP
        | Keyword::LOCALTIME
        | Keyword::LOCALTIMESTAMP
            if is_call && *parser.ahead(2) == Token::RParen && parser.takes_old_spellings() =>
        {
            plain_call(parser)?
        }
        Keyword::CURRENT_TIME
        | Keyword::CURRENT_TIMESTAMP
        | Keyword::LOCALTIME
        | Keyword::LOCALTIMESTAMP => {
            // `current_timestamp(3)` may tell how many digits the seconds have.
            let name = parser.label()?;
            let digits = is_call.then(|| parser.parenthesized(Parser::parse_literal_uint));
            let precision = digits.transpose()?.map(|digits| digits.try_into().unwrap_or(i32::MAX));
            Expr::ValueFunction { name, precision }
        }
        Keyword::CURRENT_CATALOG
        | Keyword::CURRENT_DATE
        | Keyword::CURRENT_ROLE
        | Keyword::CURRENT_USER
        | Keyword::SESSION_USER
        | Keyword::USER => bare_call(parser.label()?),
        // `current_schema()` is a plain call.
        Keyword::CURRENT_SCHEMA if !is_call => bare_call(parser.label()?),
        _ => return Ok(None),
    };
    Ok(Some(expr))
}

/// Other functions may have no arguments, but these are part of the grammar.
fn lacks_arguments(parser: &Parser<'_>) -> bool {
    let with_arguments = ["coalesce", "greatest", "least"];
    *parser.ahead(2) == Token::RParen && parser.is_any_ahead(0, &with_arguments)
}

/// Reads what stands in the parentheses behind the keyword.
fn behind<'p>(
    parser: &mut Parser<'p>,
    read: impl FnOnce(&mut Parser<'p>) -> Parsed<Expr>,
) -> Parsed<Expr> {
    parser.advance_token();
    parser.parenthesized(read)
}

fn exists(parser: &mut Parser<'_>) -> Parsed<Expr> {
    Ok(Expr::Exists { subquery: query::read(parser)?, negated: false })
}

fn case(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let start = parser.next_token().span;
    let operand =
        if parser.is_ahead(0, "when") { None } else { Some(Box::new(parser.parse_expr()?)) };

    let mut conditions = Vec::new();
    while conditions.is_empty() || parser.is_ahead(0, "when") {
        parser.need("when")?;
        let condition = parser.parse_expr()?;
        parser.need("then")?;
        conditions.push(CaseWhen { condition, result: parser.parse_expr()? });
    }

    let else_result = parser.clause("else", Parser::parse_expr)?.map(Box::new);
    let span = TokenSpan(start.union(&parser.next_span()));
    parser.need("end")?;
    Ok(Expr::Case { span, operand, conditions, else_result })
}

fn cast(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let value = parser.parse_expr()?;
    parser.need("as")?;
    let data_type = parser.parse_data_type()?;
    if parser.takes_old_spellings() && parser.clause("format", Parser::parse_value)?.is_some() {
        parser.clause("at time zone", Parser::parse_value)?;
    }
    Ok(value.cast(data_type))
}

fn extract(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let field = parser.word_or_string()?;
    parser.need("from")?;
    Ok(Expr::Extract { field, expr: Box::new(parser.parse_expr()?) })
}

fn row(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let keyword = Some(Box::new(parser.label()?));
    let items = parser.parenthesized(|parser| match parser.ahead(0) {
        Token::RParen => Ok(Vec::new()),
        _ => parser.list(Parser::parse_expr),
    })?;
    Ok(Expr::Row { keyword, items })
}

/// Functions that are called without parentheses.
const BARE: &[&str] = &[
    "current_catalog",
    "current_date",
    "current_role",
    "current_schema",
    "current_time",
    "current_timestamp",
    "current_user",
    "localtime",
    "localtimestamp",
    "session_user",
    "user",
];

/// Whether a construct comes next that FROM takes like a call, and that is written unlike one.
pub(crate) fn is_in_from(parser: &Parser<'_>) -> bool {
    let is_any = |words: &[&str]| parser.is_any_ahead(0, words);
    if *parser.ahead(1) != Token::LParen {
        return is_any(BARE) || parser.are_ahead(0, "collation for");
    }

    // `current_schema()` and `substring(a, 2)` are plain calls.
    let is_own = ["cast", "coalesce", "extract", "greatest", "least", "normalize", "nullif"];
    is_any(&is_own)
        || is_any(&["position", "trim"])
        || is_any(&["current_time", "current_timestamp", "localtime", "localtimestamp"])
        || is_any(&["overlay", "substring"]) && !is_plain_call(parser)
}

/// Reads it.
pub(crate) fn in_from(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let keyword = match parser.ahead(0) {
        Token::Word(word) => word.keyword,
        _ => return parser.unexpected(),
    };
    let is_call = *parser.ahead(1) == Token::LParen;
    match read(parser, keyword, is_call)? {
        Some(found) => Ok(found),
        // `coalesce(a, b)` and its like are read as calls and bound as what they are.
        None => plain_call(parser),
    }
}

/// A call of a function by its name alone.
fn bare_call(name: Ident) -> Expr {
    Expr::ValueFunction { name, precision: None }
}

/// A call with these arguments.
pub(super) fn call_of(name: Ident, args: Vec<Expr>) -> Expr {
    Function::new(name, args).into()
}

/// `ARRAY[…]` or `ARRAY(SELECT …)`.
fn array(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let keyword = TokenSpan(parser.next_token().span);
    if *parser.ahead(0) == Token::LParen {
        let query = parser.parenthesized(query::read)?;
        return Ok(Expr::ArraySubquery { keyword, query });
    }
    elements(parser, true)
}

/// `[a, b]`, and `[[a, b], [c, d]]` where there are several dimensions.
fn elements(parser: &mut Parser<'_>, named: bool) -> Parsed<Expr> {
    parser.expect_token(&Token::LBracket)?;
    let elem = match parser.ahead(0) {
        Token::RBracket => Vec::new(),
        Token::LBracket => parser.list(|parser| elements(parser, false))?,
        _ => parser.list(Parser::parse_expr)?,
    };
    parser.expect_token(&Token::RBracket)?;
    Ok(Expr::Array(Array { elem, named }))
}
