//! A string constant may go on in the lines below: `'a'` and under it `'b'` are `'ab'`.

use crate::escape_string::escaped_body;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Whitespace};
use types::SqlResult;

/// Makes one token of the pieces of each such constant.
pub(crate) fn join(tokens: Vec<TokenWithSpan>) -> SqlResult<Vec<TokenWithSpan>> {
    // Most statements have no such constant, and their tokens need no copy.
    if !(0..tokens.len()).any(|at| continuation(&tokens, at).is_some()) {
        return Ok(tokens);
    }

    let mut out = Vec::with_capacity(tokens.len());
    let mut at = 0;
    while at < tokens.len() {
        let mut whole = tokens[at].clone();
        while let Some((next, more)) = continuation(&tokens, at) {
            add(&mut whole.token, more)?;
            // Errors show the text of a token, so the new one covers all of its pieces.
            whole.span = Span::new(whole.span.start, tokens[next].span.end);
            at = next;
        }
        out.push(whole);
        at += 1;
    }
    Ok(out)
}

/// The piece that continues the constant at this place, and where it stands.
fn continuation(tokens: &[TokenWithSpan], at: usize) -> Option<(usize, &str)> {
    if !may_go_on(&tokens[at].token) {
        return None;
    }

    // There has to be a new line between them, and no comment but one that ends with its line.
    let mut has_line = false;
    for (next, token) in tokens.iter().enumerate().skip(at + 1) {
        match &token.token {
            Token::Whitespace(Whitespace::MultiLineComment(_)) => return None,
            Token::Whitespace(Whitespace::Newline | Whitespace::SingleLineComment { .. }) => {
                has_line = true;
            }
            Token::Whitespace(_) => {}
            Token::SingleQuotedString(more) if has_line => return Some((next, more)),
            _ => return None,
        }
    }
    None
}

fn may_go_on(token: &Token) -> bool {
    matches!(
        token,
        Token::SingleQuotedString(_)
            | Token::EscapedStringLiteral(_)
            | Token::NationalStringLiteral(_)
            | Token::HexStringLiteral(_)
            | Token::SingleQuotedByteStringLiteral(_)
    )
}

fn add(token: &mut Token, more: &str) -> SqlResult<()> {
    match token {
        Token::SingleQuotedString(text)
        | Token::NationalStringLiteral(text)
        | Token::HexStringLiteral(text)
        | Token::SingleQuotedByteStringLiteral(text) => text.push_str(more),
        // The first piece alone has the letter, but backslashes mean the same in all of them.
        Token::EscapedStringLiteral(text) => {
            let quoted = format!("{}'", more.replace('\'', "''"));
            text.push_str(&escaped_body(&quoted, 0)?.map_or_else(String::new, |(more, _)| more));
        }
        _ => {}
    }
    Ok(())
}
