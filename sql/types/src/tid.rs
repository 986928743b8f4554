//! `tid`, the type of `ctid` (`docs/design/catalog.md#ctid`). A value is the key of a stored row, or a page and a line that
//! no row equals. For ranges all rows lie between `(0,1)` and `(0,2)`.
//!
//! A key is written as a page and a line if it can be [`packed`] or has one of the session's [`aliases`], and else in
//! hexadecimal. **Each form is read back as the key that it was made of, or is refused.**

mod aliases;
mod packed;

pub use aliases::{TextAliasScope, TidAliases};

use crate::{Drafts, Settings, SqlError, SqlResult, bytea, sqlstate};
use std::cmp::Ordering;
use std::ops::Range;

/// In front of a page and a line. No key begins like this.
const PAGE: [u8; 2] = [0xff, 0xff];

/// The lines that stand for keys. PostgreSQL has none so high, and clients that read them with a sign get them right.
const LINES: Range<u16> = 8192..8192 + (1 << LINE_BITS);
const LINE_BITS: u32 = 14;

/// With the page they make numbers of 46 bits. The last quarter of these are aliases.
const QUARTER_BITS: u32 = 44;
const FIRST_ALIAS: u64 = 3 << QUARTER_BITS;

/// The order of the comparison operators. Tools read a table in consecutive ranges of pages, and find all rows in the first.
pub fn compare(a: &[u8], b: &[u8]) -> Ordering {
    (!precedes_rows(a), a).cmp(&(!precedes_rows(b), b))
}

/// True for `(0,0)` and `(0,1)`. All other values compare with keys by their bytes.
pub fn precedes_rows(tid: &[u8]) -> bool {
    matches!(tid, [0xff, 0xff, 0, 0, 0, 0, 0, 0 | 1])
}

/// False for the key of a row.
pub fn is_page(tid: &[u8]) -> bool {
    tid.starts_with(&PAGE)
}

fn from_place(page: u32, line: u16) -> SqlResult<Vec<u8>> {
    let plain = || [&PAGE[..], &page.to_be_bytes(), &line.to_be_bytes()].concat();
    if !LINES.contains(&line) {
        return Ok(plain());
    }

    let number = (u64::from(page) << LINE_BITS) | u64::from(line - LINES.start);
    let Some(alias) = number.checked_sub(FIRST_ALIAS) else {
        return Ok(packed::unpack(number).unwrap_or_else(plain));
    };
    Drafts::applied().and_then(|own| own.tid_aliases().key(alias)).ok_or_else(|| {
        let message = format!("ctid ({page},{line}) has expired or belongs to another session");
        let error = SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
        error.with_hint("Use it in the transaction that has read it, or use the primary key.")
    })
}

fn to_place(tid: &[u8], demands_alias: bool) -> Option<(u32, u16)> {
    if let [0xff, 0xff, a, b, c, d, e, f] = *tid {
        return Some((u32::from_be_bytes([a, b, c, d]), u16::from_be_bytes([e, f])));
    }
    let alias = || Drafts::applied()?.tid_aliases().alias(tid, demands_alias);
    let number = packed::pack(tid).or_else(|| Some(FIRST_ALIAS + alias()?))?;
    Some(((number >> LINE_BITS) as u32, LINES.start + (number % (1 << LINE_BITS)) as u16))
}

/// Binary input: a page and a line have six bytes, and every key is longer.
pub(crate) fn decode(input: &[u8]) -> SqlResult<Vec<u8>> {
    match *input {
        [a, b, c, d, e, f] => {
            from_place(u32::from_be_bytes([a, b, c, d]), u16::from_be_bytes([e, f]))
        }
        _ if input.len() < 6 => Err(crate::binary::short()),
        _ if is_page(input) => Err(SqlError::bad_binary("incorrect binary data format")),
        _ => Ok(input.to_vec()),
    }
}

pub(crate) fn encode(tid: &[u8], out: &mut Vec<u8>) {
    match to_place(tid, true) {
        Some((page, line)) => out.extend(page.to_be_bytes().into_iter().chain(line.to_be_bytes())),
        None => out.extend_from_slice(tid),
    }
}

/// `page,line`. As in PostgreSQL, a page may be written with a sign.
fn page_and_line(digits: &str) -> Option<(u32, u16)> {
    let (page, line) = digits.split_once(',')?;
    let signed = || page.trim().parse::<i32>().ok().map(i32::cast_unsigned);
    Some((page.trim().parse().ok().or_else(signed)?, line.trim().parse().ok()?))
}

pub fn parse(input: &str) -> SqlResult<Vec<u8>> {
    let digits = input.trim().strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    if let Some((page, line)) = digits.and_then(page_and_line) {
        return from_place(page, line);
    }

    // Without a comma it is the key of a row, in hex.
    let bytes = digits.and_then(bytea::decode_digits).filter(|key| key.len() > 6 && !is_page(key));
    bytes.ok_or_else(|| SqlError::invalid_text("tid", input))
}

pub(crate) fn format(tid: &[u8], settings: &Settings, out: &mut String) {
    if let Some((page, line)) = to_place(tid, settings.uses_tid_aliases) {
        out.push_str(&format!("({page},{line})"));
        return;
    }
    out.push('(');
    bytea::encode_hex(tid, out);
    out.push(')');
}
