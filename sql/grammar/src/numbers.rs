//! Numeric constants. They end where a blank, a sign or a bracket follows: `123abc` is an error, not a number and a name.

use crate::locate::Locator;
use sqlparser::tokenizer::{Location, Token, TokenWithSpan};
use types::digits::{run_length, split_radix};
use types::{Settings, SqlError, SqlResult, SqlType, sqlstate};

/// Refuses letters right behind a number or the number of a parameter. `1_000` and `0x1F` become plain decimal digits, which
/// are all that the grammar and stored texts know.
pub(crate) fn normalize(
    sql: &str,
    locator: &Locator<'_>,
    tokens: &mut [TokenWithSpan],
) -> SqlResult<()> {
    let mut tokens = tokens.iter_mut().peekable();
    while let Some(TokenWithSpan { token, span }) = tokens.next() {
        let is_suspect = match token {
            Token::Number(text, has_suffix) => {
                make_decimal(text).map_err(|error| locator.placed(error, span.start))?;
                *has_suffix
                    || tokens.peek().is_some_and(|next| matches!(next.token, Token::Word(_)))
            }
            // `$a` is no parameter, and `$1$` no tag of a string.
            Token::Placeholder(text) if !begins_with_digit(&text[1..]) => {
                return Err(locator.placed(stray_dollar(), span.start));
            }
            Token::DollarQuotedString(string)
                if string.tag.as_deref().is_some_and(begins_with_digit) =>
            {
                return Err(locator.placed(stray_dollar(), span.start));
            }
            // The tokenizer reads escapes in `X'…'`.
            Token::HexStringLiteral(_)
                if sql[locator.byte(span.start)..locator.byte(span.end)].contains('\\') =>
            {
                let message = "\"\\\" is not a valid hexadecimal digit";
                let error = SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message);
                return Err(locator.placed(error, span.start));
            }
            Token::Placeholder(text) => !text.bytes().skip(1).all(|byte| byte.is_ascii_digit()),
            _ => false,
        };

        if is_suspect {
            check(sql, locator, span.start)?;
        }
    }
    Ok(())
}

fn begins_with_digit(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit())
}

fn stray_dollar() -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, "syntax error at or near \"$\"")
}

fn make_decimal(text: &mut String) -> SqlResult<()> {
    if split_radix(text).0 != 10 {
        let settings = Settings::default();
        let value = types::text::parse(SqlType::NUMERIC, text, &settings)?;
        *text = types::text::to_string(&value, SqlType::NUMERIC, &settings);
    } else if text.contains('_') {
        text.retain(|c| c != '_');
    }
    Ok(())
}

/// Fails if a malformed number or parameter begins at this place.
pub(crate) fn check(sql: &str, locator: &Locator<'_>, start: Location) -> SqlResult<()> {
    let Some((problem, near)) = sql.get(locator.byte(start)..).and_then(problem) else {
        return Ok(());
    };
    let error = SqlError::new(sqlstate::SYNTAX_ERROR, format!("{problem} at or near \"{near}\""));
    Err(locator.placed(error, start))
}

/// What is wrong with the number that a text begins with, and the text to show for it.
fn problem(text: &str) -> Option<(&'static str, &str)> {
    let (problem, length) = match text.as_bytes() {
        [b'$', digits @ ..] if digits.first()?.is_ascii_digit() => (
            "trailing junk after parameter",
            1 + digits.iter().take_while(|byte| byte.is_ascii_digit()).count(),
        ),
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => {
            ("trailing junk after numeric literal", number_length(text))
        }
        _ => return None,
    };

    let rest = &text[length..];
    let junk = match rest.as_bytes() {
        // The sign belongs to what should be an exponent.
        [b'e' | b'E', b'+' | b'-', ..] => 2,
        _ => rest
            .find(|c: char| c.is_ascii() && !c.is_alphanumeric() && c != '_')
            .unwrap_or(rest.len()),
    };
    let near = &text[..length + junk];
    let problem = match split_radix(near) {
        (16, "" | "_") => "invalid hexadecimal integer",
        (8, "" | "_") => "invalid octal integer",
        (2, "" | "_") => "invalid binary integer",
        _ => problem,
    };
    (junk > 0).then_some((problem, near))
}

/// Bytes of the number that a text begins with.
pub(crate) fn number_length(text: &str) -> usize {
    let digits = |from: usize, radix| run_length(&text.as_bytes()[from..], radix);
    let (radix, _) = split_radix(text);
    if radix != 10 && digits(2, radix) > 0 {
        return 2 + digits(2, radix);
    }

    // `1..10` is a range of PL/pgSQL.
    let mut end = digits(0, 10);
    if text[end..].starts_with('.') && !text[end..].starts_with("..") {
        end += 1 + digits(end + 1, 10);
    }

    // Without digits behind it the letter is no exponent: `1e`.
    let Some(exponent) = text[end..].strip_prefix(['e', 'E']) else { return end };
    let from = end + 1 + usize::from(exponent.starts_with(['+', '-']));
    if digits(from, 10) > 0 { from + digits(from, 10) } else { end }
}
