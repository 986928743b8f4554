//! Operators by their symbols and names.

use super::precedence::is_operator;
use crate::parts::folded;
use crate::words::{Parsed, Words};
use sqlparser::ast::{BinaryOperator, Ident, ObjectName};
use sqlparser::keywords::Keyword;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// An operator between two operands.
pub(super) fn binary_operator(token: &Token) -> Option<BinaryOperator> {
    Some(match token {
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
        Token::StringConcat => BinaryOperator::StringConcat,
        // In PostgreSQL `^` is the power; XOR is `#`.
        Token::Caret => BinaryOperator::PGExp,
        Token::Pipe => BinaryOperator::BitwiseOr,
        Token::Ampersand => BinaryOperator::BitwiseAnd,
        Token::Sharp => BinaryOperator::PGBitwiseXor,
        Token::Tilde => BinaryOperator::PGRegexMatch,
        Token::TildeAsterisk => BinaryOperator::PGRegexIMatch,
        Token::ExclamationMarkTilde => BinaryOperator::PGRegexNotMatch,
        Token::ExclamationMarkTildeAsterisk => BinaryOperator::PGRegexNotIMatch,
        Token::DoubleTilde => BinaryOperator::PGLikeMatch,
        Token::DoubleTildeAsterisk => BinaryOperator::PGILikeMatch,
        Token::ExclamationMarkDoubleTilde => BinaryOperator::PGNotLikeMatch,
        Token::ExclamationMarkDoubleTildeAsterisk => BinaryOperator::PGNotILikeMatch,
        // A word in quotes is a name: in `SELECT a "and"` it is an alias.
        Token::Word(word) if word.quote_style.is_none() => match word.keyword {
            Keyword::AND => BinaryOperator::And,
            Keyword::OR => BinaryOperator::Or,
            Keyword::OVERLAPS => BinaryOperator::Overlaps,
            _ => return None,
        },
        // Any other symbol may be an operator of a user.
        token if is_operator(token) => BinaryOperator::Custom(token.to_string()),
        _ => return None,
    })
}

/// `OPERATOR(schema.symbol)`: its parts.
pub(super) fn qualified_operator(parser: &mut Parser<'_>) -> Parsed<Vec<String>> {
    parser.need("operator")?;
    parser.parenthesized(|parser| {
        let mut parts = Vec::new();

        // The schema comes first, then the symbol: `pg_catalog.+`.
        while let Token::Word(_) = parser.ahead(0) {
            parts.push(folded(&parser.label()?));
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
