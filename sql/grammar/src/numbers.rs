//! Numbers end where a blank, a sign or a bracket follows: `123abc` is an error, not a number and a
//! name.

use crate::locate::Locator;
use sqlparser::tokenizer::{Token, TokenWithSpan};
use types::{SqlError, SqlResult, sqlstate};

/// Refuses letters right behind a number or the number of a parameter.
pub(crate) fn check(locator: &Locator<'_>, tokens: &[TokenWithSpan]) -> SqlResult<()> {
    for (at, token) in tokens.iter().enumerate() {
        let text = match &token.token {
            Token::Number(text, is_long) => {
                let behind = letters_behind(tokens.get(at + 1), *is_long);
                let sign = exponent_sign(behind, tokens.get(at + 2));
                let text = format!("{text}{behind}{sign}");
                junk(&text, number_length(&text)).map(|near| ("numeric literal", near.to_owned()))
            }
            // `$1` is a parameter, `$1a` is an error.
            Token::Placeholder(text) if text[1..].starts_with(|c: char| c.is_ascii_digit()) => {
                junk(text, 1 + digits(&text[1..])).map(|near| ("parameter", near.to_owned()))
            }
            _ => None,
        };
        let Some((what, near)) = text else { continue };
        let message = format!("trailing junk after {what} at or near \"{near}\"");
        let error = SqlError::new(sqlstate::SYNTAX_ERROR, message);
        return Err(locator.placed(error, token.span.start));
    }

    Ok(())
}

/// The letters right behind a number, from the token that follows it.
fn letters_behind(next: Option<&TokenWithSpan>, is_long: bool) -> &str {
    // The tokenizer makes a word of the letters behind a number, and drops an `L`.
    match next.map(|next| &next.token) {
        // A name in quotes may stand right behind a number: `SELECT 1"a"`.
        Some(Token::Word(word)) if word.quote_style.is_none() => &word.value,
        _ if is_long => "L",
        _ => "",
    }
}

/// The sign behind these letters if they begin an exponent.
fn exponent_sign(letters: &str, next: Option<&TokenWithSpan>) -> &'static str {
    // In `1e+a` the sign still belongs to what should be an exponent.
    match (letters, next.map(|next| &next.token)) {
        ("e" | "E", Some(Token::Plus)) => "+",
        ("e" | "E", Some(Token::Minus)) => "-",
        _ => "",
    }
}

/// The text with the name that follows a number of this length in it, if there is one.
fn junk(text: &str, length: usize) -> Option<&str> {
    let next = text[length..].chars().next()?;
    (next.is_alphabetic() || next == '_').then_some(text)
}

fn digits(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_digit).count()
}

/// Bytes of the number that a text begins with.
fn number_length(text: &str) -> usize {
    let mut end = digits(text);
    if text[end..].starts_with('.') {
        end += 1 + digits(&text[end + 1..]);
    }
    if let Some(exponent) = text[end..].strip_prefix(['e', 'E']) {
        let sign = usize::from(exponent.starts_with(['+', '-']));
        let length = digits(&exponent[sign..]);

        // Without digits behind it the letter is no exponent: `1e`.
        if length > 0 {
            end += 1 + sign + length;
        }
    }
    end
}
