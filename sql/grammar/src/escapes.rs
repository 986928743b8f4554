//! Characters written by their numbers: `U&'d\0061t'`, `U&"d!0061t" UESCAPE '!'`, and what the tokenizer does
//! not read in `E'…'`.

use crate::code_points::{Numbers, hex, wrong};
use crate::locate::Locator;
use crate::strings;
use crate::tokens::{are_adjacent, is_blank, quoted_name};
use crate::words::is_word;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan};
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
        let place = |error: SqlError| locator.placed(error, first.span.start);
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
        Token::Word(word) => quoted_name(decoded(&word.value, escape)?),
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
        && are_adjacent(first, ampersand)
        && are_adjacent(ampersand, text)
}

/// The character that UESCAPE names, and the place behind it.
fn escape_behind(tokens: &[TokenWithSpan], at: usize) -> SqlResult<Option<(char, usize)>> {
    // UESCAPE may stand on the next line.
    let word = behind_blanks(tokens, at);
    if !tokens.get(word).is_some_and(|token| is_word(&token.token, "uescape")) {
        return Ok(None);
    }

    let text = behind_blanks(tokens, word + 1);
    let mut string = tokens.get(text).map_or(Token::EOF, |token| token.token.clone());
    strings::unify(&mut string);
    let Token::SingleQuotedString(escape) = string else {
        return Err(wrong("UESCAPE must be followed by a simple string literal"));
    };
    let mut chars = escape.chars();
    match (chars.next(), chars.next()) {
        (Some(c), None) if may_escape(c) => Ok(Some((c, text + 1))),
        _ => Err(wrong("invalid Unicode escape character")),
    }
}

/// The first place from this one on that has no blank or comment.
fn behind_blanks(tokens: &[TokenWithSpan], from: usize) -> usize {
    from + tokens.iter().skip(from).take_while(|token| is_blank(&token.token)).count()
}

/// Whether UESCAPE may name this character.
fn may_escape(c: char) -> bool {
    // Digits, blanks, `+` and quotes have a meaning of their own in such strings.
    !(c.is_ascii_hexdigit() || c.is_whitespace() || "+'\"".contains(c))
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
            let digits = hex(behind, length).ok_or_else(invalid_escape)?;
            numbers.number(digits)?;
            rest = &behind[length..];
        }
    }
    numbers.end()
}

fn invalid_escape() -> SqlError {
    wrong("invalid Unicode escape").with_hint("Unicode escapes must be \\XXXX or \\+XXXXXX.")
}
