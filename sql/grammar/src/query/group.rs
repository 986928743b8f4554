//! GROUP BY with grouping sets, which may hold others.

use crate::ast::{Expr, GroupingElement};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// What stands behind GROUP BY: whether DISTINCT does, and the items.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<(bool, Vec<GroupingElement>)> {
    let is_distinct = !parser.take("all") && parser.take("distinct");
    Ok((is_distinct, parser.list(item)?))
}

/// An item of GROUP BY or of GROUPING SETS.
fn item(parser: &mut Parser<'_>) -> Parsed<GroupingElement> {
    if parser.take("grouping sets") {
        return parser.parenthesized_list(item).map(GroupingElement::Sets);
    }

    // ROLLUP and CUBE are not reserved: without a parenthesis they are columns.
    let is_call = *parser.ahead(1) == Token::LParen;
    if is_call && parser.take("rollup") {
        return parser.parenthesized_list(columns).map(GroupingElement::Rollup);
    }
    if is_call && parser.take("cube") {
        return parser.parenthesized_list(columns).map(GroupingElement::Cube);
    }

    // `()` groups by nothing: all rows are one group.
    if *parser.ahead(0) == Token::LParen && *parser.ahead(1) == Token::RParen {
        parser.skip(2);
        return Ok(GroupingElement::Empty);
    }
    parser.parse_expr().map(GroupingElement::Expr)
}

/// Columns that ROLLUP and CUBE take together.
fn columns(parser: &mut Parser<'_>) -> Parsed<Vec<Expr>> {
    parser.parse_expr().map(spread)
}

fn spread(item: Expr) -> Vec<Expr> {
    match item {
        Expr::Row { keyword: None, items } => items,
        Expr::Nested(column) => vec![*column],
        other => vec![other],
    }
}
