//! What stands behind an operand: operators, IS, IN, LIKE, BETWEEN.

use super::operator::{binary_operator, qualified_operator};
use super::precedence;
use super::predicate::{is_predicate, member};
use crate::lookahead::Lookahead;
use crate::query;
use crate::words::{Parsed, Words, is_word};
use sqlparser::ast::{BinaryOperator, Expr};
use sqlparser::keywords::Keyword;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// Reads an operator and what belongs to it; `None` leaves it to `sqlparser`, which need not copy
/// what stands on the left. That matters in chains of thousands.
pub(crate) fn read(parser: &mut Parser<'_>, left: &Expr, precedence: u8) -> Parsed<Option<Expr>> {
    let token = parser.ahead(0);
    if let Some(op) = binary_operator(token) {
        return symbol(parser, left, op, precedence);
    }

    let Token::Word(word) = token else { return Ok(None) };
    let keyword = word.keyword;

    // `a OPERATOR(pg_catalog.+) b`
    if keyword == Keyword::OPERATOR {
        let op = BinaryOperator::PGCustomBinaryOperator(qualified_operator(parser)?);
        return operation(parser, left, op, precedence).map(Some);
    }

    // `a ISNULL` is `a IS NULL`. The word is no keyword of `sqlparser`.
    let is_null = is_word(token, "isnull");
    // What `sqlparser` reads needs no copy.
    let left = || Box::new(left.clone());
    let expr = match keyword {
        Keyword::IS => is_predicate(parser, left())?,
        Keyword::NOTNULL => {
            parser.advance_token();
            Expr::IsNotNull(left())
        }
        Keyword::NoKeyword if is_null => {
            parser.advance_token();
            Expr::IsNull(left())
        }
        Keyword::NOT
        | Keyword::IN
        | Keyword::BETWEEN
        | Keyword::LIKE
        | Keyword::ILIKE
        | Keyword::SIMILAR => {
            let negated = parser.take("not");
            member(parser, left(), negated)?
        }
        _ => return Ok(None),
    };
    Ok(Some(expr))
}

/// The same for an operator that is a symbol, and for AND and OR.
fn symbol(
    parser: &mut Parser<'_>,
    left: &Expr,
    op: BinaryOperator,
    precedence: u8,
) -> Parsed<Option<Expr>> {
    match op {
        BinaryOperator::And => return chain(parser, left, ("and", op), precedence).map(Some),
        BinaryOperator::Or => return chain(parser, left, ("or", op), precedence).map(Some),
        _ => {}
    }
    if precedence == precedence::COMPARISON && is_comparison(left) {
        // `a < b < c` has no meaning.
        return parser.unexpected();
    }

    // `sqlparser` reads plain operators without a copy of the left side.
    if !is_quantifier(parser, 1) {
        return Ok(None);
    }
    parser.advance_token();
    operation(parser, left, op, precedence).map(Some)
}

/// From this length on a chain of conditions becomes a tree of little depth.
const LONG_CHAIN: usize = 64;

/// `a OR b OR c …`, from the first OR on; AND likewise.
///
/// Programs write chains of many thousands of conditions. As a tree that leans to the left they would be as deep
/// as they are long, and trees are walked by recursion. AND and OR may be grouped in any way.
fn chain(
    parser: &mut Parser<'_>,
    first: &Expr,
    (word, op): (&str, BinaryOperator),
    precedence: u8,
) -> Parsed<Expr> {
    let mut operands = vec![first.clone()];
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

fn is_quantifier(parser: &Parser<'_>, places: usize) -> bool {
    *parser.ahead(places + 1) == Token::LParen
        && parser.is_any_ahead(places, &["any", "some", "all"])
}

/// An operator's right side: a value, or ANY, SOME, ALL of an array or query.
fn operation(
    parser: &mut Parser<'_>,
    left: &Expr,
    op: BinaryOperator,
    precedence: u8,
) -> Parsed<Expr> {
    let left = Box::new(left.clone());

    // `a = ANY (array)`, `a > ALL (SELECT b FROM t)`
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
        false => Expr::AnyOp { left, compare_op: op, right, is_some: false },
    }
}

/// The array or query behind ANY, SOME or ALL.
pub(super) fn quantified(parser: &mut Parser<'_>) -> Parsed<Expr> {
    if query::is_next(parser) {
        return parser.parenthesized(query::read).map(Expr::Subquery);
    }
    parser.parenthesized(Parser::parse_expr)
}
