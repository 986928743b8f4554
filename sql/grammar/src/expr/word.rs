//! Operands that begin with a word: names, calls, constants with their type, NOT.

use super::precedence::{self, is_string, keyword_of};
use super::{call, special};
use crate::ast::{
    DataType, Expr, Ident, ObjectName, TokenSpan, TypeName, TypedString, UnaryOperator,
};
use crate::data_type;
use crate::keywords::{Category, category};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

pub(super) fn word(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let Token::Word(word) = parser.ahead(0) else { return parser.unexpected() };

    let keyword = keyword_of(parser.ahead(0));
    let category = category(word);
    let is_call = *parser.ahead(1) == Token::LParen;

    match keyword {
        Keyword::TRUE | Keyword::FALSE | Keyword::NULL => {
            return parser.parse_value().map(Expr::Value);
        }
        Keyword::NOT => return not(parser),
        Keyword::DEFAULT => return Ok(Expr::Default(TokenSpan(parser.next_token().span))),
        _ => {}
    }
    if let Some(found) = special::read(parser, keyword, is_call)? {
        return Ok(found);
    }

    if names_type(keyword)
        && begins_constant(parser)
        && let Some(found) = constant_of_type(parser, keyword)?
    {
        return Ok(found);
    }
    if category == Category::T && !may_be_called(parser) {
        // PostgreSQL stumbles over what follows: it might have been a call.
        parser.advance_token();
        return parser.unexpected();
    }
    // Reserved words name nothing.
    if category == Category::R {
        return parser.unexpected();
    }
    named(parser)
}

/// A constant of a type that has a keyword. `None` for what only begins like one: `varchar(a)`.
fn constant_of_type(parser: &mut Parser<'_>, keyword: Keyword) -> Parsed<Option<Expr>> {
    if keyword == Keyword::INTERVAL && is_string(parser.ahead(1)) {
        return interval(parser).map(Some);
    }

    if keyword == Keyword::NATIONAL
        && parser.is_any_ahead(1, &["char", "character"])
        && is_string(parser.ahead(2))
    {
        parser.advance_token();
        return constant_of_type(parser, Keyword::CHAR);
    }

    // In front of a constant these types have the length of the text; a column has the length 1.
    let own_length = match keyword {
        Keyword::BIT => Some("bit"),
        Keyword::CHAR | Keyword::CHARACTER | Keyword::NCHAR => Some("bpchar"),
        _ => None,
    };
    if let Some(name) = own_length.filter(|_| is_string(parser.ahead(1))) {
        parser.advance_token();
        let names = vec![Ident::new("pg_catalog"), Ident::new(name)];
        let data_type = DataType::new(TypeName::Named(names.into()));
        return constant(parser, data_type).map(Some);
    }

    let typed = parser.maybe_parse(|parser| {
        Ok(TypedString { data_type: parser.parse_data_type()?, value: parser.parse_value()? })
    })?;
    match typed {
        Some(typed) => Ok(Some(Expr::TypedString(Box::new(typed)))),
        None if keyword == Keyword::INTERVAL
            && *parser.ahead(1) == Token::LParen
            && parser.takes_old_spellings() =>
        {
            interval(parser).map(Some)
        }
        None => Ok(None),
    }
}

/// `INTERVAL '1' DAY`. In an old spelling the value is an expression in parentheses.
fn interval(parser: &mut Parser<'_>) -> Parsed<Expr> {
    parser.advance_token();
    let value = Box::new(parser.parse_prefix()?);
    let behind = parser.index();
    let mut data_type = data_type::interval(parser)?;

    // Without fields, the precision stands in front of the value.
    if data_type.name == TypeName::Interval(None)
        && data_type.modifiers.pop().is_some()
        && !parser.takes_old_spellings()
    {
        parser.rewind(behind);
        return parser.unexpected();
    }
    Ok(Expr::Interval { value, data_type: Box::new(data_type) })
}

/// `left('abc', 1)`: a word that names a function and no column.
fn may_be_called(parser: &Parser<'_>) -> bool {
    *parser.ahead(1) == Token::LParen || is_string(parser.ahead(1))
}

fn names_type(keyword: Keyword) -> bool {
    matches!(
        keyword,
        Keyword::BIGINT
            | Keyword::BIT
            | Keyword::BOOLEAN
            | Keyword::CHAR
            | Keyword::CHARACTER
            | Keyword::DEC
            | Keyword::DECIMAL
            | Keyword::FLOAT
            | Keyword::INT
            | Keyword::INTEGER
            | Keyword::INTERVAL
            | Keyword::NATIONAL
            | Keyword::NCHAR
            | Keyword::NUMERIC
            | Keyword::REAL
            | Keyword::SMALLINT
            | Keyword::TIME
            | Keyword::TIMESTAMP
            | Keyword::VARCHAR
    )
}

/// Whether something follows that no column's name is followed by.
fn begins_constant(parser: &Parser<'_>) -> bool {
    let next = parser.ahead(1);
    let begins = ["with", "without", "varying", "character", "char", "year", "month", "day"];
    *next == Token::LParen
        || is_string(next)
        || parser.is_any_ahead(1, &begins) && (2..8).any(|places| is_string(parser.ahead(places)))
}

fn not(parser: &mut Parser<'_>) -> Parsed<Expr> {
    parser.advance_token();
    if *parser.ahead(1) == Token::LParen && parser.take("exists") {
        let subquery = parser.parenthesized(query::read)?;
        return Ok(Expr::Exists { subquery, negated: true });
    }
    let expr = Box::new(parser.parse_subexpr(precedence::NOT)?);
    Ok(Expr::UnaryOp { op: UnaryOperator::Not, expr })
}

/// `timestamptz(3) '…'`: a call is never followed by a string.
fn has_length(parser: &Parser<'_>) -> bool {
    *parser.ahead(1) == Token::LParen
        && matches!(parser.ahead(2), Token::Number(..))
        && *parser.ahead(3) == Token::RParen
        && is_string(parser.ahead(4))
}

/// A column, a call, or a constant of a type: `a`, `t.a`, `t.*`, `f(…)`, `date '…'`.
fn named(parser: &mut Parser<'_>) -> Parsed<Expr> {
    // A string right behind a name is a constant of that type: `date '2024-01-01'`.
    let is_double = parser.are_ahead(0, "double precision");
    if is_double || is_string(parser.ahead(1)) || has_length(parser) {
        let data_type = parser.parse_data_type()?;
        return constant(parser, data_type);
    }

    let first = parser.label()?;
    if !matches!(parser.ahead(0), Token::Period | Token::LParen) {
        return Ok(Expr::Identifier(first));
    }

    let mut names = vec![first];
    while *parser.ahead(0) == Token::Period {
        match parser.ahead(1) {
            Token::Mul => {
                parser.advance_token();
                let star = parser.next_token();
                return Ok(Expr::QualifiedWildcard(ObjectName::from(names), TokenSpan(star.span)));
            }
            Token::Word(_) => {
                parser.advance_token();
                names.push(parser.label()?);
            }
            _ => {
                parser.advance_token();
                return parser.unexpected();
            }
        }
    }

    match parser.ahead(0) {
        Token::LParen => call::read(parser, ObjectName::from(names)).map(Expr::from),
        // The type of a constant may have a schema.
        next if is_string(next) => constant(parser, DataType::new(TypeName::Named(names.into()))),
        _ => Ok(Expr::CompoundIdentifier(names)),
    }
}

fn constant(parser: &mut Parser<'_>, data_type: DataType) -> Parsed<Expr> {
    if !is_string(parser.ahead(0)) {
        return parser.unexpected();
    }
    let value = parser.parse_value()?;
    Ok(Expr::TypedString(Box::new(TypedString { data_type, value })))
}
