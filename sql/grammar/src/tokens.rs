//! Work on the token stream before the grammar sees it: cutting statements apart.

use crate::words::is_word;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan, Word};

/// The tokens of one statement and the semicolon behind it.
pub(super) type Cut = (Vec<TokenWithSpan>, Option<TokenWithSpan>);

/// Cuts the tokens at semicolons, but for those in parentheses (CREATE RULE) and those of a body between BEGIN
/// ATOMIC and its END; blanks and empty statements are dropped.
pub(super) fn statements(tokens: Vec<TokenWithSpan>) -> Vec<Cut> {
    let mut out: Vec<Cut> = Vec::new();
    let mut current: Vec<TokenWithSpan> = Vec::new();
    let (mut open, mut parentheses) = (0usize, 0usize);
    for token in tokens {
        let is = |word: &str| is_word(&token.token, word);
        if open > 0 {
            // CASE has an END too.
            open = if is("case") { open + 1 } else { open - usize::from(is("end")) };
        } else if is("atomic") && current.last().is_some_and(|t| is_word(&t.token, "begin")) {
            open = 1;
        }

        match token.token {
            // `BEGIN ATOMIC …; END` and `DO ALSO (…; …)` are one statement each.
            Token::SemiColon if open + parentheses > 0 => current.push(token),
            Token::SemiColon => {
                // Many short lists with room to grow would exceed what was reserved for their tokens.
                if !out.is_empty() {
                    current.shrink_to_fit();
                }
                out.push((std::mem::take(&mut current), Some(token)));
            }
            Token::LParen => {
                parentheses += 1;
                current.push(token);
            }
            Token::RParen => {
                // A parenthesis too many is an error that the grammar reports.
                parentheses = parentheses.saturating_sub(1);
                current.push(token);
            }
            Token::EOF => {}
            ref t if is_blank(t) => {}
            _ => current.push(token),
        }
    }
    out.push((current, None));

    // PostgreSQL ignores empty statements: `SELECT 1;;`.
    out.retain(|(statement, _)| !statement.is_empty());
    out
}

pub(super) fn is_blank(token: &Token) -> bool {
    matches!(token, Token::Whitespace(_))
}

pub(super) fn without_blanks(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    tokens.retain(|token| !is_blank(&token.token));
    tokens
}

/// Whether the second token begins right where the first one ends.
pub(super) fn are_adjacent(first: &TokenWithSpan, second: &TokenWithSpan) -> bool {
    first.span.end == second.span.start
}

/// The token of a name in quotes.
pub(super) fn quoted_name(value: String) -> Token {
    // In quotes a word is never a keyword: `"select"` is a name.
    Token::Word(Word { value, quote_style: Some('"'), keyword: Keyword::NoKeyword })
}
