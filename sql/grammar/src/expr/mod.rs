//! Expressions: `sqlparser` walks along the operators and asks here for operands, operators and how
//! strongly they bind.

mod call;
pub(crate) mod infix;
pub(crate) mod operator;
pub(crate) mod precedence;
mod predicate;
pub(crate) mod prefix;
pub(crate) mod special;
mod text;
mod window;
mod word;
pub(crate) mod xml;

pub(crate) use call::arguments;
pub(crate) use window::named as named_window;

use crate::words::{Parsed, Words};
use sqlparser::ast::{Expr, ObjectName, OrderByExpr, OrderByOptions, OrderBySort};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// `USING >` is DESC. Operators that no order comes from stay.
fn sorted_by(operator: ObjectName) -> OrderBySort {
    match operator.to_string().rsplit('.').next() {
        Some("<" | "~<~") => OrderBySort::Asc,
        Some(">" | "~>~") => OrderBySort::Desc,
        _ => OrderBySort::Using(operator),
    }
}

/// An item of ORDER BY.
pub(crate) fn sort_key(parser: &mut Parser<'_>) -> Parsed<OrderByExpr> {
    let expr = parser.parse_expr()?;
    let sort = if parser.take("using") {
        // `ORDER BY a USING >` sorts by an operator.
        Some(sorted_by(operator::operator_name(parser)?))
    } else {
        take_direction(parser)
    };
    let nulls_first = take_nulls_first(parser);
    Ok(OrderByExpr { expr, options: OrderByOptions { sort, nulls_first }, with_fill: None })
}

/// ASC or DESC.
pub(crate) fn take_direction(parser: &mut Parser<'_>) -> Option<OrderBySort> {
    let is_ascending = parser.take_one(&[("asc", true), ("desc", false)])?;
    Some(if is_ascending { OrderBySort::Asc } else { OrderBySort::Desc })
}

/// NULLS FIRST is true, NULLS LAST is false.
pub(crate) fn take_nulls_first(parser: &mut Parser<'_>) -> Option<bool> {
    parser.take_one(&[("nulls first", true), ("nulls last", false)])
}

/// What an index is about: a column, a call, or an expression in parentheses.
pub(crate) fn indexed(parser: &mut Parser<'_>) -> Parsed<Expr> {
    // The index is about the expression. The parentheses only tell where it ends.
    Ok(match parser.parse_prefix()? {
        Expr::Nested(inner) => *inner,
        other => other,
    })
}

/// The value of an option: any word, or an expression.
pub(crate) fn option_value(parser: &mut Parser<'_>) -> Parsed<Expr> {
    match parser.ahead(0) {
        Token::Word(_) => parser.label().map(Expr::Identifier),
        _ => parser.parse_expr(),
    }
}

/// `[i]`, `[from:to]` behind the opening bracket: the bounds, and whether there was a colon.
pub(crate) fn bounds(parser: &mut Parser<'_>) -> Parsed<(Option<Expr>, Option<Expr>, bool)> {
    let bound = |parser: &mut Parser<'_>| match parser.ahead(0) {
        Token::Colon | Token::RBracket => Ok(None),
        _ => parser.parse_expr().map(Some),
    };
    let first = bound(parser)?;
    let is_slice = parser.consume_token(&Token::Colon);
    let second = if is_slice { bound(parser)? } else { None };

    // Without a bound there has to be a colon: `a[]` means nothing.
    if first.is_none() && !is_slice {
        return parser.unexpected();
    }
    parser.expect_token(&Token::RBracket)?;
    Ok((first, second, is_slice))
}
