//! Characters written by their numbers: `U&'d\0061t'`, `U&"d!0061t" UESCAPE '!'`, and what the tokenizer does
//! not read in `E'…'`.

use crate::code_points::{Numbers, hex, wrong};
use crate::locate::Locator;
use crate::words::is_word;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Word};
use types::{SqlError, SqlResult};

/// Makes one token of the pieces in which `U&'…'` and `U&"…"` arrive.
pub(crate) fn join(
    tokens: Vec<TokenWithSpan>,
    locator: &Locator<'_>,
) -> SqlResult<Vec<TokenWithSpan>> {
    // Most statements have no such string, and their tokens need no copy.
    let has_some = tokens.windows(3).any(begins_here);
    if !has_some {
        return Ok(tokens);
    }

    let mut out = Vec::with_capacity(tokens.len());
    let mut at = 0;
    while at < tokens.len() {
        if !tokens.get(at..at + 3).is_some_and(begins_here) {
            out.push(tokens[at].clone());
            at += 1;
            continue;
        }

        let (first, text) = (&tokens[at], &tokens[at + 2]);

        // Errors about an escape tell the place where `U&` begins.
        let place = |error: SqlError| match locator.position(first.span.start) {
            Some(position) => error.with_position(position),
            None => error,
        };
        at += 3;

        // Errors show the text of a token, so the new one covers all of its pieces.
        let mut span = Span::new(first.span.start, text.span.end);
        let mut escape = '\\';

        // `U&'d!0061t' UESCAPE '!'` names another escape character behind the string.
        if let Some((character, behind)) = escape_behind(&tokens, at).map_err(place)? {
            escape = character;
            at = behind;
            span.end = tokens[behind - 1].span.end;
        }

        let token = joined(&text.token, escape).map_err(place)?;
        out.push(TokenWithSpan { token, span });
    }
    Ok(out)
}

/// The token that stands for all pieces.
fn joined(text: &Token, escape: char) -> SqlResult<Token> {
    Ok(match text {
        Token::Word(word) => Token::Word(Word {
            value: decoded(&word.value, escape)?,
            quote_style: Some('"'),
            // In quotes a word is never a keyword: `U&"select"` is a name.
            keyword: Keyword::NoKeyword,
        }),
        Token::SingleQuotedString(text) => Token::UnicodeStringLiteral(decoded(text, escape)?),
        other => other.clone(),
    })
}

/// `U&` with a string or a quoted name right behind it.
fn begins_here(tokens: &[TokenWithSpan]) -> bool {
    let [first, ampersand, text] = tokens else { return false };
    let is_text = match &text.token {
        Token::SingleQuotedString(_) => true,
        Token::Word(word) => word.quote_style == Some('"'),
        _ => false,
    };

    // With a blank between them `u & 'a'` is an operator and its two operands.
    is_text
        && ampersand.token == Token::Ampersand
        && is_word(&first.token, "u")
        && first.span.end == ampersand.span.start
        && ampersand.span.end == text.span.start
}

/// The character that UESCAPE names, and the place behind it.
fn escape_behind(tokens: &[TokenWithSpan], at: usize) -> SqlResult<Option<(char, usize)>> {
    // UESCAPE may stand on the next line.
    let next = |from: usize| {
        let found = tokens[from.min(tokens.len())..].iter();
        let blanks = found.take_while(|token| crate::tokens::is_blank(&token.token)).count();
        from + blanks
    };
    let word = next(at);
    if !tokens.get(word).is_some_and(|token| is_word(&token.token, "uescape")) {
        return Ok(None);
    }

    let text = next(word + 1);
    let Some(Token::SingleQuotedString(escape)) = tokens.get(text).map(|token| &token.token) else {
        return Err(wrong("UESCAPE must be followed by a simple string literal"));
    };
    let mut chars = escape.chars();
    match (chars.next(), chars.next()) {
        // Digits, blanks, `+` and quotes have a meaning of their own in such strings.
        (Some(c), None) if !(c.is_ascii_hexdigit() || c.is_whitespace() || "+'\"".contains(c)) => {
            Ok(Some((c, text + 1)))
        }
        _ => Err(wrong("invalid Unicode escape character")),
    }
}

fn decoded(text: &str, escape: char) -> SqlResult<String> {
    let mut numbers = Numbers::default();
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        rest = &rest[c.len_utf8()..];
        if c != escape {
            numbers.text(c)?;
        } else if let Some(behind) = rest.strip_prefix(escape) {
            // The escape character twice stands for itself.
            numbers.text(escape)?;
            rest = behind;
        } else {
            // `\0061` has four digits, `\+000061` has six.
            let (behind, length) = match rest.strip_prefix('+') {
                Some(behind) => (behind, 6),
                None => (rest, 4),
            };
            let digits = hex(behind, length).ok_or_else(|| {
                wrong("invalid Unicode escape")
                    .with_hint("Unicode escapes must be \\XXXX or \\+XXXXXX.")
            })?;
            numbers.number(digits)?;
            rest = &behind[length..];
        }
    }
    numbers.end()
}
