//! IS, IN, LIKE and BETWEEN.

use super::infix::{any_or_all, quantified, take_quantifier};
use super::precedence;
use super::special;
use super::text::{NORMAL_FORMS, form_argument};
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{node, query};
use sqlparser::ast::{BinaryOperator, Expr, Ident, InTarget, UnaryOperator};
use sqlparser::parser::Parser;

/// `IS [NOT] …`
pub(super) fn is_predicate(parser: &mut Parser<'_>, left: Box<Expr>) -> Parsed<Expr> {
    type Test = fn(Box<Expr>) -> Expr;
    parser.need("is")?;
    let negated = parser.take("not");

    // Each test and its opposite.
    let tests: [(&str, (Test, Test)); 4] = [
        ("null", (Expr::IsNull, Expr::IsNotNull)),
        ("true", (Expr::IsTrue, Expr::IsNotTrue)),
        ("false", (Expr::IsFalse, Expr::IsNotFalse)),
        ("unknown", (Expr::IsUnknown, Expr::IsNotUnknown)),
    ];
    if let Some((test, opposite)) = parser.take_one(&tests) {
        return Ok(if negated { opposite(left) } else { test(left) });
    }

    if parser.take("distinct") {
        parser.need("from")?;
        // The right side ends at AND: `a IS DISTINCT FROM b AND c`.
        let right = Box::new(parser.parse_subexpr(precedence::IS)?);
        return Ok(match negated {
            true => Expr::IsNotDistinctFrom(left, right),
            false => Expr::IsDistinctFrom(left, right),
        });
    }

    // Functions do the same, so the tree needs no nodes for these.
    let test = if parser.take("document") {
        special::call_of(Ident::with_quote('"', "xml.is_document"), vec![*left])
    } else {
        // `IS NFC NORMALIZED`; NFC goes without saying.
        let form = parser.take_one(NORMAL_FORMS).unwrap_or("NFC");
        parser.need("normalized")?;
        special::call_of(Ident::new("is_normalized"), vec![*left, form_argument(form)])
    };
    Ok(match negated {
        true => Expr::UnaryOp { op: UnaryOperator::Not, expr: Box::new(test) },
        false => test,
    })
}

/// IN, BETWEEN, LIKE and their kin, behind NOT if there was one.
pub(super) fn member(parser: &mut Parser<'_>, left: Box<Expr>, negated: bool) -> Parsed<Expr> {
    if parser.take("in") {
        // `a IN (SELECT b FROM t)` has a query, `a IN (1, 2)` a list.
        let target = match query::is_next(parser) {
            true => InTarget::Subquery(parser.parenthesized(query::read)?),
            false => InTarget::List(parser.parenthesized(|p| p.list(Parser::parse_expr))?),
        };
        return Ok(Expr::In { expr: left, target, negated, global: false });
    }

    if parser.take("between") {
        return between(parser, left, negated);
    }
    if parser.take("similar to") {
        let pattern = Box::new(parser.parse_subexpr(precedence::LIKE)?);
        let escape_char = escape(parser)?;
        return Ok(Expr::SimilarTo { negated, expr: left, pattern, escape_char });
    }

    like(parser, left, negated)
}

/// LIKE and ILIKE, also with ANY and ALL.
fn like(parser: &mut Parser<'_>, left: Box<Expr>, negated: bool) -> Parsed<Expr> {
    let ignores_case = parser.need_one(&[("like", false), ("ilike", true)])?;
    // `~~` is LIKE and `~~*` is ILIKE: before ANY and ALL the tree has a place for operators only.
    if let Some(is_all) = take_quantifier(parser) {
        let compare_op = match (ignores_case, negated) {
            (false, false) => BinaryOperator::PGLikeMatch,
            (false, true) => BinaryOperator::PGNotLikeMatch,
            (true, false) => BinaryOperator::PGILikeMatch,
            (true, true) => BinaryOperator::PGNotILikeMatch,
        };
        return Ok(any_or_all(left, compare_op, quantified(parser)?, is_all));
    }

    let pattern = Box::new(parser.parse_subexpr(precedence::LIKE)?);

    // `a LIKE '5!%' ESCAPE '!'` takes another character than the backslash.
    let escape_char = escape(parser)?;
    Ok(match ignores_case {
        true => Expr::ILike { negated, any: false, expr: left, pattern, escape_char },
        false => Expr::Like { negated, any: false, expr: left, pattern, escape_char },
    })
}

fn escape(parser: &mut Parser<'_>) -> Parsed<Option<Box<Expr>>> {
    match parser.take("escape") {
        true => Ok(Some(Box::new(parser.parse_subexpr(precedence::LIKE)?))),
        false => Ok(None),
    }
}

/// `BETWEEN [SYMMETRIC] low AND high`.
fn between(parser: &mut Parser<'_>, expr: Box<Expr>, negated: bool) -> Parsed<Expr> {
    let is_symmetric = parser.take("symmetric");
    if !is_symmetric {
        // ASYMMETRIC is the default.
        parser.take("asymmetric");
    }

    // The lower bound ends at AND, yet may hold comparisons.
    let mut low = parser.parse_subexpr(precedence::LIKE)?;
    if precedence::of_next(parser) == precedence::COMPARISON {
        low = parser.parse_infix(low, precedence::LIKE)?;
    }
    parser.need("and")?;
    let high = Box::new(parser.parse_subexpr(precedence::LIKE)?);

    // The tree has no flag for SYMMETRIC, so the lower bound gets a mark.
    let low = Box::new(if is_symmetric { node::symmetric(low) } else { low });
    Ok(Expr::Between { expr, negated, low, high })
}
