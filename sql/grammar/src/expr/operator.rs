//! Operators by their symbols and names.

use super::precedence::is_operator;
use crate::ast::{BinaryOperator, Ident, ObjectName};
use crate::parser::Parser;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// An operator between two operands: a symbol, or `OPERATOR(schema.symbol)`.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<BinaryOperator> {
    let operator = match parser.ahead(0) {
        Token::Eq => BinaryOperator::Eq,
        Token::Neq => BinaryOperator::NotEq,
        Token::Lt => BinaryOperator::Lt,
        Token::LtEq => BinaryOperator::LtEq,
        Token::Gt => BinaryOperator::Gt,
        Token::GtEq => BinaryOperator::GtEq,
        Token::Plus => BinaryOperator::Plus,
        Token::Minus => BinaryOperator::Minus,
        Token::Mul => BinaryOperator::Multiply,
        Token::Div => BinaryOperator::Divide,
        Token::Mod => BinaryOperator::Modulo,
        Token::Caret => BinaryOperator::Power,
        Token::Word(_) => return qualified_operator(parser).map(BinaryOperator::Qualified),
        _ => return symbol(parser).map(BinaryOperator::Custom),
    };

    parser.advance_token();
    Ok(operator)
}

/// `OPERATOR(schema.symbol)`: its parts.
fn qualified_operator(parser: &mut Parser<'_>) -> Parsed<Vec<String>> {
    parser.need("operator")?;
    parser.parenthesized(|parser| {
        let mut parts = Vec::new();

        // The schema comes first, then the symbol: `pg_catalog.+`.
        while let Token::Word(_) = parser.ahead(0) {
            parts.push(parser.label()?.folded());
            parser.expect_token(&Token::Period)?;
        }

        parts.push(symbol(parser)?);
        Ok(parts)
    })
}

/// An operator by itself, as USING and CREATE OPERATOR CLASS name one.
pub(crate) fn operator_name(parser: &mut Parser<'_>) -> Parsed<ObjectName> {
    let parts = match parser.is_ahead(0, "operator") {
        true => qualified_operator(parser)?,
        false => vec![symbol(parser)?],
    };
    Ok(ObjectName::from(parts.into_iter().map(Ident::new).collect::<Vec<_>>()))
}

/// Takes the symbol of an operator; something else is an error.
fn symbol(parser: &mut Parser<'_>) -> Parsed<String> {
    if !is_operator(parser.ahead(0)) {
        return parser.unexpected();
    }
    Ok(parser.next_token().token.to_string())
}
