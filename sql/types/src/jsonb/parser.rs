//! The grammar of JSON. It builds a [`Jsonb`], or only checks the text.

use super::lexer::{Lexer, Token};
use super::{Jsonb, Writer, limits};
use crate::memory::SMALL_BYTES;
use crate::{Numeric, SqlResult, numeric};
use std::borrow::Cow;

/// Reads JSON text.
pub fn parse(input: &str) -> SqlResult<Jsonb> {
    // Sorting the keys takes room for a second copy. A long text asks the budget as it grows.
    let mut out = Writer::with_capacity((2 * input.len() + 32).min(SMALL_BYTES));
    parse_into(input, &mut out)?;
    out.finish()
}

/// Reads JSON text as the next value of a document.
pub fn parse_into(input: &str, out: &mut Writer) -> SqlResult<()> {
    let mut lexer = Lexer::new(input, true);
    lexer.advance()?;
    value(&mut lexer, 0, out)?;
    end(&lexer)
}

/// Checks JSON text without building a value. Escapes need not be valid characters.
pub fn check(input: &str) -> SqlResult<()> {
    let mut lexer = Lexer::new(input, false);
    lexer.advance()?;
    check_value(&mut lexer, 0)?;
    end(&lexer)
}

fn end(lexer: &Lexer<'_>) -> SqlResult<()> {
    if lexer.token() == Token::End { Ok(()) } else { Err(lexer.expected("end of input")) }
}

fn value(lexer: &mut Lexer<'_>, depth: u32, out: &mut Writer) -> SqlResult<()> {
    lexer.values += 1;
    limits::check_value(depth, lexer.values)?;

    match lexer.token() {
        Token::OpenBrace => return object(lexer, depth, out),
        Token::OpenBracket => {
            return out.array(|out| elements(lexer, |lexer| value(lexer, depth + 1, out)));
        }
        Token::String => out.string(lexer.text())?,
        Token::Number => out.number(&number(lexer.raw())?)?,
        Token::True => out.bool(true)?,
        Token::False => out.bool(false)?,
        Token::Null => out.null()?,
        _ => return Err(lexer.expected("JSON value")),
    }

    // Objects and arrays have moved to the next token themselves.
    lexer.advance()
}

fn object(lexer: &mut Lexer<'_>, depth: u32, out: &mut Writer) -> SqlResult<()> {
    out.object(|out| {
        members(lexer, |lexer, key| {
            out.key(&key)?;
            value(lexer, depth + 1, out)
        })
    })
}

/// Most numbers are integers.
fn number(text: &str) -> SqlResult<Numeric> {
    text.parse::<i64>().map(Numeric::from).or_else(|_| numeric::parse(text))
}

pub(super) fn check_value(lexer: &mut Lexer<'_>, depth: u32) -> SqlResult<()> {
    limits::check_value(depth, 0)?;
    match lexer.token() {
        Token::OpenBrace => members(lexer, |lexer, _| check_value(lexer, depth + 1)),
        Token::OpenBracket => elements(lexer, |lexer| check_value(lexer, depth + 1)),
        Token::String | Token::Number | Token::True | Token::False | Token::Null => lexer.advance(),
        _ => Err(lexer.expected("JSON value")),
    }
}

/// `[` element `,` ... `]`
pub(super) fn elements<'a>(
    lexer: &mut Lexer<'a>,
    mut element: impl FnMut(&mut Lexer<'a>) -> SqlResult<()>,
) -> SqlResult<()> {
    lexer.advance()?;

    // Only an empty array may end here: `[1,]` is an error.
    if lexer.token() == Token::CloseBracket {
        return lexer.advance();
    }

    loop {
        element(lexer)?;
        match lexer.token() {
            Token::Comma => lexer.advance()?,
            Token::CloseBracket => return lexer.advance(),
            _ => return Err(lexer.expected("\",\" or \"]\"")),
        }
    }
}

/// `{` string `:` value `,` ... `}`
pub(super) fn members<'a>(
    lexer: &mut Lexer<'a>,
    mut member: impl FnMut(&mut Lexer<'a>, Cow<'a, str>) -> SqlResult<()>,
) -> SqlResult<()> {
    lexer.advance()?;

    // Only an empty object may end here: `{"a":1,}` is an error.
    match lexer.token() {
        Token::CloseBrace => return lexer.advance(),
        Token::String => {}
        _ => return Err(lexer.expected("string or \"}\"")),
    }

    loop {
        if lexer.token() != Token::String {
            return Err(lexer.expected("string"));
        }

        // The next token overwrites the text.
        let key = lexer.take_text();
        lexer.advance()?;

        if lexer.token() != Token::Colon {
            return Err(lexer.expected("\":\""));
        }

        lexer.advance()?;
        member(lexer, key)?;

        match lexer.token() {
            Token::Comma => lexer.advance()?,
            Token::CloseBrace => return lexer.advance(),
            _ => return Err(lexer.expected("\",\" or \"}\"")),
        }
    }
}
