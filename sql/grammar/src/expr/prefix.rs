//! What an expression begins with: constants, names, calls, signs, parentheses.

use super::precedence::{self, is_operator, is_string};
use super::word::word;
use crate::ast::{AccessExpr, Expr, TokenSpan, UnaryOperator, Value, ValueWithSpan};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words, names_function};
use sqlparser::tokenizer::Token;

/// Reads an operand.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Expr> {
    match parser.ahead(0) {
        Token::Word(_) if is_qualified_operator(parser) => qualified_operator(parser),
        Token::Word(_) => word(parser),
        Token::LParen => parentheses(parser),
        token if is_string(token) || matches!(token, Token::Number(..) | Token::Placeholder(_)) => {
            parser.parse_value().map(Expr::Value)
        }
        Token::Minus => sign(parser, UnaryOperator::Minus),
        Token::Plus => sign(parser, UnaryOperator::Plus),
        token if is_operator(token) => prefix_operator(parser),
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
    let symbol = parser.ahead(0).to_string();
    if BINARY.contains(&symbol.as_str()) {
        return parser.unexpected();
    }

    // Any other symbol may be an operator that a user has defined: `!! a`.
    let op = UnaryOperator::Custom(symbol);
    parser.advance_token();
    let expr = Box::new(parser.parse_subexpr(precedence::OPERATOR)?);
    Ok(Expr::UnaryOp { op, expr })
}

fn is_qualified_operator(parser: &Parser<'_>) -> bool {
    matches!((parser.ahead(1), parser.ahead(3)), (Token::LParen, Token::Period))
        && parser.is_ahead(0, "operator")
        && is_operator(parser.ahead(4))
}

/// `OPERATOR(schema.!!) a`
fn qualified_operator(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let name = super::operator::read(parser)?;
    let op = UnaryOperator::Qualified {
        schema: name.qualifiers().concat().into(),
        symbol: name.symbol().into(),
    };
    let expr = Box::new(parser.parse_subexpr(precedence::OPERATOR)?);
    Ok(Expr::UnaryOp { op, expr })
}

/// A query, an expression or a row in parentheses, with fields or elements of it.
fn parentheses(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let root = if query::is_next(parser) {
        Expr::Subquery(parser.parenthesized(query::read)?)
    } else {
        let mut items =
            parser.at_same_level(|parser| parser.parenthesized_list(Parser::parse_expr))?;

        // `(a)` is a value in parentheses, `(a, b)` is a row.
        match items.len() {
            1 => Expr::Nested(Box::new(items.remove(0))),
            _ => Expr::Row { keyword: None, items },
        }
    };
    indirection(parser, root)
}

/// `.field`, `.*`, `[index]` and `[from:to]` behind a name, a parameter or parentheses. So `f(a)[1]` is an error.
pub(super) fn indirection(parser: &mut Parser<'_>, root: Expr) -> Parsed<Expr> {
    let may_have_parts = matches!(
        root,
        Expr::Identifier(_)
            | Expr::CompoundIdentifier(_)
            | Expr::Value(ValueWithSpan { value: Value::Placeholder(_), .. })
            | Expr::Nested(_)
            | Expr::Subquery(_)
    );
    if !may_have_parts && !parser.takes_old_spellings() {
        return Ok(root);
    }

    let mut chain = Vec::new();
    loop {
        if parser.consume_token(&Token::Period) {
            chain.push(field(parser)?);
        } else if parser.consume_token(&Token::LBracket) {
            chain.push(AccessExpr::Subscript(super::subscript(parser)?));
        } else if chain.is_empty() {
            return Ok(root);
        } else {
            return Ok(Expr::CompoundFieldAccess { root: Box::new(root), access_chain: chain });
        }
    }
}

/// What stands behind the period: a name or a star.
fn field(parser: &mut Parser<'_>) -> Parsed<AccessExpr> {
    match parser.ahead(0) {
        Token::Mul => Ok(AccessExpr::Star(TokenSpan(parser.next_token().span))),
        _ => parser.label().map(AccessExpr::Field),
    }
}

/// Whether the next word may name a function in FROM.
pub(crate) fn is_function(parser: &Parser<'_>) -> bool {
    matches!(parser.ahead(0), Token::Word(word) if names_function(word))
}
