//! Returns parts of JSON text without changing them: `json` keeps its text, and so must its parts.

use super::lexer::{Lexer, Token};
use super::parser::{check_value, elements as each_element, members as each_member};
use crate::SqlResult;
use std::borrow::Cow;
use std::collections::HashSet;

/// True if the text is an array.
pub fn is_array(text: &str) -> bool {
    text.trim_start().starts_with('[')
}

/// The elements of an array. Other values have none.
pub fn elements(text: &str) -> SqlResult<Vec<&str>> {
    let mut lexer = Lexer::new(text, true);
    lexer.advance()?;

    let mut pieces = Vec::new();
    if lexer.token() == Token::OpenBracket {
        each_element(&mut lexer, |lexer| {
            let start = lexer.start();
            check_value(lexer, 1)?;

            // Cut out of the text as it is: `json` keeps spaces and the form of numbers.
            pieces.push(text[start..lexer.previous_end()].trim_end());
            Ok(())
        })?;
    }
    Ok(pieces)
}

/// The members of an object, in the order of the text. Other values have none.
pub fn members(text: &str) -> SqlResult<Vec<(Cow<'_, str>, &str)>> {
    let mut pieces = Vec::new();
    visit_members(text, |key, piece| pieces.push((key, piece)))?;
    Ok(pieces)
}

fn visit_members<'a>(text: &'a str, mut visit: impl FnMut(Cow<'a, str>, &'a str)) -> SqlResult<()> {
    let mut lexer = Lexer::new(text, true);
    lexer.advance()?;
    if lexer.token() != Token::OpenBrace {
        return Ok(());
    }

    each_member(&mut lexer, |lexer, key| {
        let start = lexer.start();
        check_value(lexer, 1)?;
        visit(key, &text[start..lexer.previous_end()]);
        Ok(())
    })
}

/// The last member with this name.
pub fn member<'a>(text: &'a str, name: &str) -> SqlResult<Option<&'a str>> {
    let mut found = None;
    visit_members(text, |key, piece| found = (key == name).then_some(piece).or(found))?;
    Ok(found)
}

/// The element at a position. Negative positions count from the end.
pub fn element(text: &str, place: i64) -> SqlResult<Option<&str>> {
    let pieces = elements(text)?;
    let at = if place < 0 { place + pieces.len() as i64 } else { place };
    Ok(usize::try_from(at).ok().and_then(|at| pieces.get(at).copied()))
}

/// False if an object at any depth has a key twice. The text has been checked, so its depth is limited.
pub fn has_unique_keys(text: &str) -> SqlResult<bool> {
    let (mut lexer, mut is_unique) = (Lexer::new(text, true), true);
    lexer.advance()?;
    compare_keys(&mut lexer, &mut is_unique)?;
    Ok(is_unique)
}

fn compare_keys(lexer: &mut Lexer<'_>, is_unique: &mut bool) -> SqlResult<()> {
    match lexer.token() {
        Token::OpenBracket => each_element(lexer, |lexer| compare_keys(lexer, is_unique)),
        Token::OpenBrace => {
            let mut keys = HashSet::new();
            each_member(lexer, |lexer, key| {
                *is_unique &= keys.insert(key);
                compare_keys(lexer, is_unique)
            })
        }
        _ => lexer.advance(),
    }
}

/// The text without white space and without members that are null. `in_arrays`: nor such elements.
pub fn strip_nulls(text: &str, in_arrays: bool) -> SqlResult<String> {
    let mut lexer = Lexer::new(text, true);
    lexer.advance()?;
    let mut out = String::new();
    strip_value(&mut lexer, in_arrays, &mut out)?;
    Ok(out)
}

fn strip_value(lexer: &mut Lexer<'_>, in_arrays: bool, out: &mut String) -> SqlResult<()> {
    let mut first = true;

    match lexer.token() {
        Token::OpenBracket => {
            out.push('[');
            each_element(lexer, |lexer| {
                if in_arrays && lexer.token() == Token::Null {
                    return lexer.advance();
                }
                if !std::mem::take(&mut first) {
                    out.push(',');
                }
                strip_value(lexer, in_arrays, out)
            })?;
            out.push(']');
            Ok(())
        }
        Token::OpenBrace => {
            out.push('{');
            each_member(lexer, |lexer, key| {
                if lexer.token() == Token::Null {
                    return lexer.advance();
                }
                if !std::mem::take(&mut first) {
                    out.push(',');
                }
                super::escape(&key, out);
                out.push(':');
                strip_value(lexer, in_arrays, out)
            })?;
            out.push('}');
            Ok(())
        }
        // PostgreSQL writes strings anew: `\u0041` becomes `A`.
        Token::String => {
            super::escape(lexer.text(), out);
            lexer.advance()
        }
        // Numbers keep their digits: `1.50` stays as it is.
        _ => {
            out.push_str(lexer.raw());
            lexer.advance()
        }
    }
}
