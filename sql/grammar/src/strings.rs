//! String constants. `'…'`, `E'…'`, `U&'…'` and `$tag$…$tag$` are one token to PostgreSQL's grammar, and so they
//! are to the readers here: they see `SingleQuotedString` alone.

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
