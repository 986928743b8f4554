//! IS, IN, LIKE and BETWEEN.

use super::infix::{self, any_or_all, enclosed, quantified, take_quantifier};
use super::precedence;
use super::special;
use super::text::{NORMAL_FORMS, form_argument};
use crate::ast::{
    BinaryOperator, Expr, Ident, InTarget, IsTest, LikeKind, TokenSpan, UnaryOperator, XmlExpr,
    XmlKind,
};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};

/// `IS [NOT] …`, ISNULL and NOTNULL.
pub(super) fn is_predicate(parser: &mut Parser<'_>, left: Box<Expr>) -> Parsed<Expr> {
    if let Some(negated) = parser.take_one(&[("isnull", false), ("notnull", true)]) {
        return Ok(Expr::Is { expr: left, test: IsTest::Null, negated });
    }
    parser.need("is")?;
    let negated = parser.take("not");

    let tests = [
        ("null", IsTest::Null),
        ("true", IsTest::True),
        ("false", IsTest::False),
        ("unknown", IsTest::Unknown),
    ];
    if let Some(test) = parser.take_one(&tests) {
        return Ok(Expr::Is { expr: left, test, negated });
    }

    if parser.take("json") {
        return Ok(super::json::predicate(parser, *left, negated));
    }
    if parser.take("distinct") {
        parser.need("from")?;
        // The right side ends at AND: `a IS DISTINCT FROM b AND c`.
        let right = Box::new(parser.parse_subexpr(precedence::IS)?);
        return Ok(Expr::IsDistinctFrom { left, right, negated });
    }

    let test = if parser.take("document") {
        Expr::Xml(Box::new(XmlExpr {
            keyword: TokenSpan::default(),
            kind: XmlKind::IsDocument(*left),
        }))
    } else {
        // `IS NFC NORMALIZED`; NFC goes without saying.
        let form = parser.take_one(NORMAL_FORMS).map(form_argument);
        parser.need("normalized")?;
        special::call_of(Ident::new("is_normalized"), std::iter::once(*left).chain(form).collect())
    };
    if !negated {
        return Ok(test);
    }
    let negation = Expr::UnaryOp { op: UnaryOperator::Not, expr: Box::new(test) };
    Ok(enclosed(parser, negation, precedence::NOT))
}

/// IN, BETWEEN, LIKE and their kin, behind NOT if there was one.
pub(super) fn member(parser: &mut Parser<'_>, left: Box<Expr>, negated: bool) -> Parsed<Expr> {
    if parser.take("in") {
        // `a IN (SELECT b FROM t)` has a query, `a IN (1, 2)` a list.
        let target = match query::is_next(parser) {
            true => InTarget::Subquery(parser.parenthesized(query::read)?),
            false => InTarget::List(parser.parenthesized(|p| p.list(Parser::parse_expr))?),
        };
        return Ok(Expr::In { expr: left, target, negated });
    }

    if parser.take("between") {
        return between(parser, left, negated);
    }
    if parser.take("similar to") {
        let pattern = Box::new(parser.parse_subexpr(precedence::LIKE)?);
        let escape_char = escape(parser)?;
        return Ok(Expr::Like {
            kind: LikeKind::SimilarTo,
            negated,
            expr: left,
            pattern,
            escape_char,
        });
    }

    like(parser, left, negated)
}

/// LIKE and ILIKE, also with ANY and ALL.
fn like(parser: &mut Parser<'_>, left: Box<Expr>, negated: bool) -> Parsed<Expr> {
    let ignores_case = parser.need_one(&[("like", false), ("ilike", true)])?;
    // `~~` is LIKE and `~~*` is ILIKE.
    if let Some(is_all) = take_quantifier(parser) {
        let symbol = match (ignores_case, negated) {
            (false, false) => "~~",
            (false, true) => "!~~",
            (true, false) => "~~*",
            (true, true) => "!~~*",
        };
        let op = BinaryOperator::Custom(symbol.to_owned());
        return Ok(any_or_all(left, op, quantified(parser)?, is_all));
    }

    let pattern = Box::new(parser.parse_subexpr(precedence::LIKE)?);

    // `a LIKE '5!%' ESCAPE '!'` takes another character than the backslash.
    let escape_char = escape(parser)?;
    let kind = if ignores_case { LikeKind::ILike } else { LikeKind::Like };
    Ok(Expr::Like { kind, negated, expr: left, pattern, escape_char })
}

fn escape(parser: &mut Parser<'_>) -> Parsed<Option<Box<Expr>>> {
    match parser.take("escape") {
        true => Ok(Some(Box::new(parser.parse_subexpr(precedence::LIKE)?))),
        false => Ok(None),
    }
}

/// `BETWEEN [SYMMETRIC] low AND high`.
fn between(parser: &mut Parser<'_>, expr: Box<Expr>, negated: bool) -> Parsed<Expr> {
    let symmetric = parser.take("symmetric");
    if !symmetric {
        // ASYMMETRIC is the default.
        parser.take("asymmetric");
    }

    // The lower bound ends at AND, yet may hold comparisons.
    let mut low = parser.parse_subexpr(precedence::LIKE)?;
    if precedence::of_next(parser) == precedence::COMPARISON {
        low = infix::read(parser, low, precedence::LIKE)?;
    }
    parser.need("and")?;
    let high = Box::new(parser.parse_subexpr(precedence::LIKE)?);
    Ok(Expr::Between { expr, negated, symmetric, low: Box::new(low), high })
}
