//! `tsvector` and `tsquery`: documents as sorted lexemes, and what to look for in them.
//!
//! Both are kept as bytes that sort as PostgreSQL sorts the values ([`TsVector::to_bytes`]), so rows,
//! keys and comparison need no code of their own. What turns text into lexemes, and what finds them,
//! is in the crate of functions.

pub mod config;
mod query;
mod query_binary;
mod query_parser;
mod query_text;
mod vector;
mod words;

pub use query::{DEPTH_MAX, Node, TsQuery, too_deep};
pub use query_parser::{Operand, Style, parse_query};
pub use vector::{Lexeme, Position, TsVector, Weight};

use crate::oid::{self, Oid};
use crate::{SqlError, SqlResult, sqlstate};

/// Longest lexeme, in bytes.
pub const WORD_MAX: usize = (1 << 11) - 1;
/// Highest position: words behind it have this one.
pub const POSITION_MAX: u16 = (1 << 14) - 1;
/// Most positions of one lexeme.
pub const POSITIONS_MAX: usize = 255;

/// Reads the text form of a `tsvector` or `tsquery`.
pub(crate) fn parse(input: &str, type_oid: Oid) -> SqlResult<Vec<u8>> {
    match type_oid {
        oid::TSVECTOR => vector::parse(input)?.to_bytes(),
        _ => Ok(query_parser::parse(input)?.to_bytes()),
    }
}

/// Appends the text form.
pub(crate) fn format(bytes: &[u8], type_oid: Oid, out: &mut String) {
    match type_oid {
        oid::TSVECTOR => vector::format(&TsVector::from_bytes(bytes), out),
        _ => query_text::format(&TsQuery::from_bytes(bytes), out),
    }
}

/// Reads the binary form.
pub(crate) fn decode(input: &[u8], type_oid: Oid) -> SqlResult<Vec<u8>> {
    match type_oid {
        oid::TSVECTOR => vector::decode(input)?.to_bytes(),
        _ => Ok(query_binary::decode(input)?.to_bytes()),
    }
}

/// Appends the binary form.
pub(crate) fn encode(bytes: &[u8], type_oid: Oid, out: &mut Vec<u8>) {
    match type_oid {
        oid::TSVECTOR => vector::encode(&TsVector::from_bytes(bytes), out),
        _ => query_binary::encode(&TsQuery::from_bytes(bytes), out),
    }
}

fn syntax_error(message: String) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

fn limit_exceeded(message: String) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message)
}

/// Appends a word in quotes, as both types print it.
fn quote(word: &str, out: &mut String) {
    out.push('\'');
    for c in word.chars() {
        if matches!(c, '\'' | '\\') {
            out.push(c);
        }
        out.push(c);
    }
    out.push('\'');
}

/// Takes a word that ends with a zero byte.
fn take_word<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let end = rest.iter().position(|byte| *byte == 0)?;
    let word = &rest[..end];
    *rest = &rest[end + 1..];
    Some(word)
}

fn take_u16(rest: &mut &[u8]) -> Option<u16> {
    let (first, behind) = rest.split_first_chunk::<2>()?;
    *rest = behind;
    Some(u16::from_be_bytes(*first))
}

fn take_u32(rest: &mut &[u8]) -> Option<u32> {
    let (first, behind) = rest.split_first_chunk::<4>()?;
    *rest = behind;
    Some(u32::from_be_bytes(*first))
}

fn take_u8(rest: &mut &[u8]) -> Option<u8> {
    let (first, behind) = rest.split_first()?;
    *rest = behind;
    Some(*first)
}

/// The text of bytes that were text when they were written.
fn text_of(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
