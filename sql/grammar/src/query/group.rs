//! GROUP BY with grouping sets, which may hold others.

use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{Expr, GroupByExpr};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// What stands behind GROUP BY. DISTINCT drops grouping sets that are there twice.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<GroupByExpr> {
    let is_distinct = parser.take("distinct");
    if !is_distinct {
        // ALL is the default.
        parser.take("all");
    }
    let items = parser.list(item)?;
    let modifiers = match is_distinct {
        true => vec![crate::node::distinct_sets()],
        false => Vec::new(),
    };
    Ok(GroupByExpr::Expressions(items, modifiers))
}

/// An item of GROUP BY or of GROUPING SETS.
fn item(parser: &mut Parser<'_>) -> Parsed<Expr> {
    if parser.take("grouping sets") {
        let sets = parser.parenthesized(|parser| parser.list(set))?;
        return Ok(Expr::GroupingSets(sets));
    }

    // ROLLUP and CUBE are not reserved: without a parenthesis they are columns.
    let is_call = *parser.ahead(1) == Token::LParen;
    if is_call && parser.take("rollup") {
        return parser.parenthesized_list(columns).map(Expr::Rollup);
    }
    if is_call && parser.take("cube") {
        return parser.parenthesized_list(columns).map(Expr::Cube);
    }

    // `()` groups by nothing: all rows are one group.
    if *parser.ahead(0) == Token::LParen && *parser.ahead(1) == Token::RParen {
        parser.skip(2);
        return Ok(Expr::Tuple(Vec::new()));
    }
    parser.parse_expr()
}

/// One of GROUPING SETS: columns, or more sets as a single item.
fn set(parser: &mut Parser<'_>) -> Parsed<Vec<Expr>> {
    Ok(spread(item(parser)?))
}

/// Columns that ROLLUP and CUBE take together.
fn columns(parser: &mut Parser<'_>) -> Parsed<Vec<Expr>> {
    parser.parse_expr().map(spread)
}

fn spread(item: Expr) -> Vec<Expr> {
    match item {
        Expr::Tuple(columns) => columns,
        Expr::Nested(column) => vec![*column],
        other => vec![other],
    }
}
