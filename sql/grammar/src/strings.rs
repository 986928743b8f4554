//! String constants. `'…'`, `E'…'`, `U&'…'` and `$tag$…$tag$` are one token to PostgreSQL's grammar, and so they
//! are to the readers here: they see `SingleQuotedString` alone.

use crate::words::Parsed;
use sqlparser::ast::{Value, ValueWithSpan};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;
use std::mem::take;

/// Makes a plain string of a token that is a string of another spelling.
pub(crate) fn unify(token: &mut Token) {
    let text = match token {
        Token::EscapedStringLiteral(text) | Token::UnicodeStringLiteral(text) => take(text),
        Token::DollarQuotedString(string) => take(&mut string.value),
        _ => return,
    };
    *token = Token::SingleQuotedString(text);
}

/// Reads a constant of an expression. The catalog keeps expressions as `sqlparser` prints them, and that takes `''`
/// and `\'` in the value of a plain string for quotes that are escaped already. It prints `E'…'` right.
pub(crate) fn printable_value(parser: &mut Parser<'_>) -> Parsed<ValueWithSpan> {
    let mut constant = parser.parse_value()?;
    if let Value::SingleQuotedString(text) | Value::NationalStringLiteral(text) =
        &mut constant.value
        && text.contains('\'')
        && (text.contains("''") || text.contains("\\'"))
    {
        constant.value = Value::EscapedStringLiteral(take(text));
    }
    Ok(constant)
}
