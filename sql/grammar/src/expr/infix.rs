//! What stands behind an operand: operators, IS, IN, LIKE, BETWEEN.

use super::operator;
use super::precedence;
use super::predicate::{is_predicate, member};
use crate::ast::{BinaryOperator, CastKind, Expr};
use crate::parser::Parser;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

/// Reads the operator that [`precedence::of_next`] has found, and what belongs to it.
pub(crate) fn read(parser: &mut Parser<'_>, left: Expr, precedence: u8) -> Parsed<Expr> {
    if parser.consume_token(&Token::DoubleColon) {
        return cast(parser, left);
    }

    match precedence::keyword_of(parser.ahead(0)) {
        Keyword::AND => chain(parser, left, ("and", BinaryOperator::And), precedence),
        Keyword::OR => chain(parser, left, ("or", BinaryOperator::Or), precedence),
        _ if precedence == precedence::IS => is_predicate(parser, Box::new(left)),
        Keyword::NOT
        | Keyword::IN
        | Keyword::BETWEEN
        | Keyword::LIKE
        | Keyword::ILIKE
        | Keyword::SIMILAR => {
            let negated = parser.take("not");
            member(parser, Box::new(left), negated)
        }
        Keyword::COLLATE => {
            parser.advance_token();
            let collation = match parser.takes_old_spellings() {
                true => parser.word_or_string().and_then(|first| parser.rest_of_name(first))?,
                false => parser.qualified_name()?,
            };
            Ok(Expr::Collate { expr: Box::new(left), collation })
        }
        Keyword::AT if parser.take("at local") => {
            Ok(Expr::AtTimeZone { timestamp: Box::new(left), time_zone: None })
        }
        Keyword::AT => {
            parser.need("at time zone")?;
            let time_zone = Some(Box::new(parser.parse_subexpr(precedence)?));
            Ok(Expr::AtTimeZone { timestamp: Box::new(left), time_zone })
        }
        // `a < b < c` has no meaning.
        _ if precedence == precedence::COMPARISON && is_comparison(&left) => parser.unexpected(),
        _ => operation(parser, Box::new(left), precedence),
    }
}

/// The type after `::`.
pub(crate) fn cast(parser: &mut Parser<'_>, value: Expr) -> Parsed<Expr> {
    let data_type = Box::new(parser.parse_data_type()?);
    Ok(Expr::Cast { kind: CastKind::DoubleColon, expr: Box::new(value), data_type })
}

/// An expression that was rewritten to an operator of this precedence, in parentheses unless the next one is weaker.
pub(super) fn enclosed(parser: &Parser<'_>, expr: Expr, precedence: u8) -> Expr {
    if precedence::of_next(parser) >= precedence { Expr::Nested(Box::new(expr)) } else { expr }
}

/// From this length on a chain of conditions becomes a tree of little depth.
const LONG_CHAIN: usize = 64;

/// `a OR b OR c …`, from the first OR on; AND likewise.
///
/// Programs write chains of many thousands of conditions. As a tree that leans to the left they would be as deep
/// as they are long, and trees are walked by recursion. AND and OR may be grouped in any way.
fn chain(
    parser: &mut Parser<'_>,
    first: Expr,
    (word, op): (&str, BinaryOperator),
    precedence: u8,
) -> Parsed<Expr> {
    let mut operands = vec![first];
    while parser.take(word) {
        operands.push(parser.parse_subexpr(precedence)?);
    }

    let join = |left, right| Expr::BinaryOp {
        left: Box::new(left),
        op: op.clone(),
        right: Box::new(right),
    };
    // Each round joins neighbours, so the order of the conditions stays.
    while operands.len() > LONG_CHAIN {
        let mut rest = operands.into_iter();
        let mut pairs = Vec::new();
        while let Some(left) = rest.next() {
            pairs.push(match rest.next() {
                Some(right) => join(left, right),
                None => left,
            });
        }
        operands = pairs;
    }
    operands.into_iter().reduce(join).map_or_else(|| parser.unexpected(), Ok)
}

fn is_comparison(expr: &Expr) -> bool {
    use BinaryOperator::{Eq, Gt, GtEq, Lt, LtEq, NotEq};
    matches!(expr, Expr::BinaryOp { op: Eq | NotEq | Lt | LtEq | Gt | GtEq, .. })
}

/// An operator and its right side: a value, or ANY, SOME, ALL of an array or query.
fn operation(parser: &mut Parser<'_>, left: Box<Expr>, precedence: u8) -> Parsed<Expr> {
    let op =
        if parser.take("overlaps") { BinaryOperator::Overlaps } else { operator::read(parser)? };
    if let Some(is_all) = take_quantifier(parser) {
        return Ok(any_or_all(left, op, quantified(parser)?, is_all));
    }

    let right = Box::new(parser.parse_subexpr(precedence)?);
    Ok(Expr::BinaryOp { left, op, right })
}

/// ALL is true; ANY and SOME are false.
pub(super) fn take_quantifier(parser: &mut Parser<'_>) -> Option<bool> {
    parser.take_one(&[("any", false), ("some", false), ("all", true)])
}

/// `left op ALL (right)`, or the same with ANY.
pub(super) fn any_or_all(left: Box<Expr>, op: BinaryOperator, right: Expr, is_all: bool) -> Expr {
    let right = Box::new(right);
    match is_all {
        true => Expr::AllOp { left, compare_op: op, right },
        false => Expr::AnyOp { left, compare_op: op, right },
    }
}

/// The array or query behind ANY, SOME or ALL.
pub(super) fn quantified(parser: &mut Parser<'_>) -> Parsed<Expr> {
    if query::is_next(parser) {
        return parser.parenthesized(query::read).map(Expr::Subquery);
    }
    parser.parenthesized(Parser::parse_expr)
}
