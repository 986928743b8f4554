//! Tokens of a `jsonpath`.

use crate::digits::{run_length, split_radix};
use crate::{SqlError, SqlResult, sqlstate};

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Token {
    /// A key or a keyword.
    Word(String),
    /// In quotes.
    String(String),
    /// `$name`.
    Variable(String),
    Number(String),
    Symbol(&'static str),
    End,
}

/// A token and its text in the input.
pub(super) type SpannedToken<'a> = (Token, &'a str);

/// Longer ones first.
const SYMBOLS: [&str; 30] = [
    "&&", "||", "==", "!=", "<>", "<=", ">=", "**", "<", ">", "!", "?", "%", "$", ".", "[", "]",
    "{", "}", "(", ")", "@", ",", "*", "-", "+", "/", "|", "&", "=",
];

pub(super) fn near(text: &str) -> SqlError {
    let place = match text {
        "" => "at end".to_owned(),
        text => format!("at or near \"{text}\""),
    };
    SqlError::new(sqlstate::SYNTAX_ERROR, format!("syntax error {place} of jsonpath input"))
}

/// Cuts an expression into tokens.
pub(super) fn tokens(input: &str) -> SqlResult<Vec<SpannedToken<'_>>> {
    let mut out = Vec::new();
    let mut rest = input;
    loop {
        rest = rest.trim_start();
        if let Some(comment) = rest.strip_prefix("/*") {
            let end = comment.find("*/").ok_or_else(|| near(""))?;
            rest = &comment[end + 2..];
            continue;
        }

        if rest.is_empty() {
            // The parser looks at the next token often. Here it finds one behind the last.
            out.push((Token::End, ""));
            return Ok(out);
        }

        let (token, after) = next(rest)?;

        // Errors show the text of a token.
        out.push((token, &rest[..rest.len() - after.len()]));
        rest = after;
    }
}

fn next(rest: &str) -> SqlResult<(Token, &str)> {
    if let Some(quoted) = rest.strip_prefix('"') {
        let (text, after) = quoted_text(quoted)?;
        return Ok((Token::String(text), after));
    }
    if let Some(quoted) = rest.strip_prefix("$\"") {
        let (text, after) = quoted_text(quoted)?;
        return Ok((Token::Variable(text), after));
    }

    // `.5` is a number, `.a` is a step.
    if rest.starts_with(|c: char| c.is_ascii_digit())
        || (rest.starts_with('.') && rest[1..].starts_with(|c: char| c.is_ascii_digit()))
    {
        return number(rest);
    }

    // `$` alone is the whole document, and `$name` is a variable.
    if let Some(name) = rest.strip_prefix('$') {
        let (name, after) = escaped_word(name)?;
        if !name.is_empty() {
            return Ok((Token::Variable(name), after));
        }
    }

    // Longer symbols stand first in the list, because `<=` begins with `<`.
    if let Some(symbol) = SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol)) {
        return Ok((Token::Symbol(symbol), &rest[symbol.len()..]));
    }

    // All else is a word: a key, a method, or an operator such as `like_regex`.
    let (name, after) = escaped_word(rest)?;
    match name.is_empty() {
        true => Err(near(&rest[..rest.chars().next().map_or(0, char::len_utf8)])),
        false => Ok((Token::Word(name), after)),
    }
}

/// A word in which escapes may stand.
fn escaped_word(rest: &str) -> SqlResult<(String, &str)> {
    let mut name = String::new();
    let mut rest = rest;
    loop {
        let (part, after) = word(rest);
        name.push_str(part);
        let Some(escape) = after.strip_prefix('\\') else { return Ok((name, after)) };
        let (c, after) = escaped(escape)?;
        name.push(c);
        rest = after;
    }
}

/// Letters and whatever else has no meaning of its own.
fn word(rest: &str) -> (&str, &str) {
    let special = |c: char| c.is_whitespace() || "?%$.[]{}()|&!=<>@#,*:-+/\"\\".contains(c);
    rest.split_at(rest.find(special).unwrap_or(rest.len()))
}

fn number(rest: &str) -> SqlResult<(Token, &str)> {
    let bytes = rest.as_bytes();
    let digits = |at: usize| at + run_length(&bytes[at..], 10);

    // Unlike in SQL, no underscore may follow the prefix.
    let (radix, behind) = split_radix(rest);
    let is_decimal = radix == 10 || !behind.starts_with(|c: char| c.is_digit(radix));
    let mut end = if is_decimal { digits(0) } else { 2 + run_length(behind.as_bytes(), radix) };

    // `01` is no number.
    let mut has_junk = is_decimal && end > 1 && bytes[0] == b'0';
    if is_decimal && bytes.get(end) == Some(&b'.') {
        end = digits(end + 1);
    }
    if is_decimal && matches!(bytes.get(end), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
        let from = end + 1 + sign;
        end = digits(from);

        // `1e` has no exponent.
        has_junk |= end == from;
    }

    // `1a` is an error, not a number and a key.
    let junk = rest[end..].chars().next().filter(|c| c.is_alphabetic() || *c == '_');
    if has_junk || junk.is_some() {
        let text = &rest[..end + junk.map_or(0, char::len_utf8)];
        return Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            format!("trailing junk after numeric literal at or near \"{text}\" of jsonpath input"),
        ));
    }
    Ok((Token::Number(rest[..end].to_owned()), &rest[end..]))
}

/// The text up to the closing quote, escapes decoded, and what follows it.
fn quoted_text(quoted: &str) -> SqlResult<(String, &str)> {
    let mut text = String::new();
    let mut rest = quoted;
    loop {
        let plain = rest.find(['"', '\\']).ok_or_else(|| near(""))?;
        text.push_str(&rest[..plain]);
        let after = &rest[plain + 1..];
        if rest[plain..].starts_with('"') {
            return Ok((text, after));
        }
        let (c, after) = escaped(after)?;
        text.push(c);
        rest = after;
    }
}

/// The character that an escape stands for, given what follows its backslash.
fn escaped(rest: &str) -> SqlResult<(char, &str)> {
    let c = rest.chars().next().ok_or_else(|| near(""))?;
    let after = &rest[c.len_utf8()..];
    Ok(match c {
        'b' => ('\u{8}', after),
        'f' => ('\u{c}', after),
        'n' => ('\n', after),
        'r' => ('\r', after),
        't' => ('\t', after),
        'v' => ('\u{b}', after),
        'u' | 'x' => {
            let (code, after) = code(c, after)?;
            let shown = || near(&format!("\\{}", &rest[..rest.len() - after.len()]));

            // A character beyond 16 bits may be written in two halves.
            if (0xD800..0xDC00).contains(&code) {
                let unpaired = || {
                    SqlError::new(
                        sqlstate::INVALID_TEXT_REPRESENTATION,
                        "invalid input syntax for type jsonpath",
                    )
                    .with_detail("Unicode low surrogate must follow a high surrogate.")
                };
                let behind = after.strip_prefix("\\u").ok_or_else(unpaired)?;
                let (low, behind) = self::code('u', behind)?;
                let low =
                    low.checked_sub(0xDC00).filter(|low| *low < 0x400).ok_or_else(unpaired)?;
                let whole = 0x10000 + ((code - 0xD800) << 10) + low;
                return Ok((char::from_u32(whole).ok_or_else(shown)?, behind));
            }
            (char::from_u32(code).filter(|c| *c != '\0').ok_or_else(shown)?, after)
        }
        // Other characters stand for themselves.
        other => (other, after),
    })
}

/// The number behind `\u` or `\x`: `0067`, `{67}`, `67`.
fn code(letter: char, rest: &str) -> SqlResult<(u32, &str)> {
    let wrong = || {
        let end = rest.find(|c: char| !c.is_ascii_hexdigit() && c != '{').unwrap_or(rest.len());
        near(&format!("\\{letter}{}", &rest[..end]))
    };

    // `\u{1F600}` has up to six digits, `\u0067` has four, and `\x67` has two.
    let (digits, after) = match rest.strip_prefix('{').filter(|_| letter == 'u') {
        Some(inside) => inside.split_once('}').filter(|(d, _)| (1..=6).contains(&d.len())),
        None => rest.split_at_checked(if letter == 'u' { 4 } else { 2 }),
    }
    .ok_or_else(wrong)?;
    let is_hex = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let code = u32::from_str_radix(digits, 16).ok().filter(|_| is_hex).ok_or_else(wrong)?;
    Ok((code, after))
}
