//! What an expression begins with: constants, names, calls, signs, parentheses.

use super::precedence::{self, is_operator, is_string};
use super::word::word;
use crate::node;
use crate::query;
use crate::strings::printable_value;
use crate::words::{Parsed, Words, names_function};
use sqlparser::ast::{AccessExpr, Expr, Ident, Subscript, UnaryOperator};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// Reads an operand; `None` leaves it to `sqlparser`.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Expr>> {
    match parser.ahead(0) {
        Token::Word(_) => word(parser),
        Token::LParen => parentheses(parser).map(Some),
        token if is_string(token) || matches!(token, Token::Number(..) | Token::Placeholder(_)) => {
            printable_value(parser).map(Expr::Value).map(Some)
        }
        Token::Minus => sign(parser, UnaryOperator::Minus).map(Some),
        Token::Plus => sign(parser, UnaryOperator::Plus).map(Some),
        token if is_operator(token) => prefix_operator(parser).map(Some),
        _ => parser.unexpected(),
    }
}

fn sign(parser: &mut Parser<'_>, op: UnaryOperator) -> Parsed<Expr> {
    parser.advance_token();
    let expr = Box::new(parser.parse_subexpr(precedence::SIGN)?);
    Ok(Expr::UnaryOp { op, expr })
}

/// Operators that stand between operands alone.
const BINARY: &[&str] = &["*", "/", "%", "^", "<", ">", "=", "<=", ">=", "<>", "!="];

fn prefix_operator(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let op = match parser.ahead(0) {
        Token::Tilde => UnaryOperator::BitwiseNot,
        Token::PGSquareRoot => UnaryOperator::PGSquareRoot,
        Token::PGCubeRoot => UnaryOperator::PGCubeRoot,
        Token::AtSign => UnaryOperator::PGAbs,
        token => {
            let symbol = token.to_string();

            // These need a left side too: `SELECT * 2` is an error.
            if BINARY.contains(&symbol.as_str()) {
                return parser.unexpected();
            }

            // Any other symbol may be an operator that a user has defined: `!! a`.
            parser.advance_token();
            return parser.parse_subexpr(precedence::OPERATOR).map(|a| node::operator(&symbol, a));
        }
    };

    parser.advance_token();
    let expr = Box::new(parser.parse_subexpr(precedence::OPERATOR)?);
    Ok(Expr::UnaryOp { op, expr })
}

/// A query, an expression or a row in parentheses, with fields or elements of it.
fn parentheses(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let root = if query::is_next(parser) {
        Expr::Subquery(parser.parenthesized(query::read)?)
    } else {
        let mut items = parser.parenthesized(|parser| parser.list(inner_expr))?;

        // `(a)` is a value in parentheses, `(a, b)` is a row.
        match items.len() {
            1 => Expr::Nested(Box::new(items.remove(0))),
            _ => Expr::Tuple(items),
        }
    };
    indirection(parser, root)
}

/// An expression in parentheses. `sqlparser` leaves COLLATE to a column's definition even here.
fn inner_expr(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let mut expr = parser.parse_expr()?;
    while parser.take("collate") {
        expr = Expr::Collate { expr: Box::new(expr), collation: parser.qualified_name()? };
    }
    Ok(expr)
}

/// `.field`, `.*`, `[index]` and `[from:to]` behind a value.
fn indirection(parser: &mut Parser<'_>, root: Expr) -> Parsed<Expr> {
    let mut chain = Vec::new();

    loop {
        if parser.consume_token(&Token::Period) {
            chain.push(AccessExpr::Dot(Expr::Identifier(field(parser)?)));
        } else if parser.consume_token(&Token::LBracket) {
            chain.push(AccessExpr::Subscript(subscript(parser)?));
        } else if chain.is_empty() {
            return Ok(root);
        } else {
            return Ok(Expr::CompoundFieldAccess { root: Box::new(root), access_chain: chain });
        }
    }
}

/// What stands behind the period: a name or a star.
fn field(parser: &mut Parser<'_>) -> Parsed<Ident> {
    match parser.ahead(0) {
        // The star counts as a field: `node::is_star` tells it from others.
        Token::Mul => Ok(Ident::with_span(parser.next_token().span, "*")),
        _ => parser.label(),
    }
}

fn subscript(parser: &mut Parser<'_>) -> Parsed<Subscript> {
    let (first, second, is_slice) = super::bounds(parser)?;
    Ok(match first {
        Some(index) if !is_slice => Subscript::Index { index },
        lower_bound => Subscript::Slice { lower_bound, upper_bound: second, stride: None },
    })
}

/// An argument of a call that may be `VARIADIC array`.
pub(super) fn last_argument(parser: &mut Parser<'_>) -> Parsed<Expr> {
    match parser.take("variadic") {
        true => parser.parse_expr().map(node::variadic),
        false => parser.parse_expr(),
    }
}

/// Whether the next word may name a function in FROM.
pub(crate) fn is_function(parser: &Parser<'_>) -> bool {
    matches!(parser.ahead(0), Token::Word(word) if names_function(word))
}
