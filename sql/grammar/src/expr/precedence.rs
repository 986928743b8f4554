//! How strongly operators bind, from PostgreSQL's grammar.

use crate::parser::Parser;
use crate::words::Words;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

pub(crate) const NONE: u8 = 0;
const OR: u8 = 10;
const AND: u8 = 20;
pub(crate) const NOT: u8 = 30;
pub(crate) const IS: u8 = 40;
pub(crate) const COMPARISON: u8 = 50;
/// LIKE, IN, BETWEEN.
pub(crate) const LIKE: u8 = 60;
/// Every operator that has no line of its own.
pub(crate) const OPERATOR: u8 = 70;
const SUM: u8 = 80;
const PRODUCT: u8 = 90;
const POWER: u8 = 100;
const AT: u8 = 110;
const COLLATE: u8 = 120;
/// A sign.
pub(crate) const SIGN: u8 = 125;
const CAST: u8 = 140;

/// The precedence of the next token as an operator behind an expression; [`NONE`] if it is none.
pub(crate) fn of_next(parser: &Parser<'_>) -> u8 {
    match parser.ahead(0) {
        Token::Word(word) if word.quote_style.is_none() => match word.keyword {
            Keyword::OR => OR,
            Keyword::AND => AND,
            Keyword::IS | Keyword::NOTNULL => IS,
            Keyword::IN | Keyword::BETWEEN | Keyword::LIKE | Keyword::ILIKE => LIKE,
            Keyword::SIMILAR if parser.is_ahead(1, "to") => LIKE,
            Keyword::NOT if is_negated_like(parser) => LIKE,
            Keyword::OVERLAPS => LIKE,
            // Without a parenthesis the word is an alias: `SELECT a operator`.
            Keyword::OPERATOR if *parser.ahead(1) == Token::LParen => OPERATOR,
            Keyword::AT if parser.is_ahead(1, "time") || parser.is_ahead(1, "local") => AT,
            Keyword::COLLATE => COLLATE,
            Keyword::NoKeyword if word.value.eq_ignore_ascii_case("isnull") => IS,
            _ => NONE,
        },
        Token::Eq | Token::Neq | Token::Lt | Token::LtEq | Token::Gt | Token::GtEq => COMPARISON,
        Token::Plus | Token::Minus => SUM,
        Token::Mul | Token::Div | Token::Mod => PRODUCT,
        Token::Caret => POWER,
        Token::DoubleColon => CAST,
        // A word in quotes is a name and never an operator.
        Token::Word(_) => NONE,
        token if is_operator(token) => OPERATOR,
        _ => NONE,
    }
}

fn is_negated_like(parser: &Parser<'_>) -> bool {
    matches!(
        keyword_of(parser.ahead(1)),
        Keyword::IN | Keyword::BETWEEN | Keyword::LIKE | Keyword::ILIKE | Keyword::SIMILAR
    )
}

/// The keyword that a token is; `NoKeyword` for names and for all that is no word.
pub(crate) fn keyword_of(token: &Token) -> Keyword {
    match token {
        // A word in quotes is always a name: `"null"` may be a column.
        Token::Word(word) if word.quote_style.is_none() => word.keyword,
        _ => Keyword::NoKeyword,
    }
}

/// Whether a token is an operator: made of the characters that operators are made of.
pub(crate) fn is_operator(token: &Token) -> bool {
    // Users may define operators, so the tokens that cannot be one are listed.
    !matches!(
        token,
        Token::EOF
            | Token::Word(_)
            | Token::Number(..)
            | Token::Char(_)
            | Token::Comma
            | Token::LParen
            | Token::RParen
            | Token::Period
            | Token::Colon
            | Token::DoubleColon
            | Token::Assignment
            | Token::SemiColon
            | Token::Backslash
            | Token::LBracket
            | Token::RBracket
            | Token::LBrace
            | Token::RBrace
            | Token::RArrow
            | Token::Placeholder(_)
            | Token::Whitespace(_)
    ) && !is_string(token)
}

/// Whether a token is a string constant of any kind.
pub(crate) fn is_string(token: &Token) -> bool {
    matches!(
        token,
        Token::SingleQuotedString(_)
            | Token::NationalStringLiteral(_)
            | Token::HexStringLiteral(_)
            | Token::SingleQuotedByteStringLiteral(_)
    )
}
