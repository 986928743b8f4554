//! `tid`, the type of `ctid` (`docs/design/catalog.md#ctid`). A value is the key of a stored row, or a page and a line that
//! no row equals. For ranges all rows lie between `(0,1)` and `(0,2)`.
//!
//! As in PostgreSQL, an UPDATE gives the row another value: a version follows the key ([`of_row`]). So a `ctid` that was
//! saved before does not find the renewed row.
//!
//! A key is written as a page and a line if it can be [`packed`] or has one of the session's [`aliases`], and else in
//! hexadecimal. **Each form is read back as the key that it was made of, or is refused.**

mod aliases;
mod packed;

pub use aliases::{TextAliasScope, TidAliases};

use crate::{Datum, Drafts, Settings, SqlError, SqlResult, bytea, sqlstate};
use bytes::Bytes;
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

/// Follows a version, and so tells it from the end of a key.
const VERSIONED: [u8; 4] = [0xff, 0xfe, 0x76, 0xa5];

/// The value for the row with this key. `stamp` is what its last UPDATE has left in it, or NULL.
pub fn of_row(key: &Bytes, stamp: &Datum, settings: &Settings) -> Bytes {
    // With 31 bits, the page that holds a version fits into the signed numbers that clients parse it into.
    let version = match stamp {
        Datum::Int4(stamp) if settings.has_versioned_tids => (stamp & i32::MAX).max(1) as u32,
        _ => 0,
    };
    if version == 0 && !key.ends_with(&VERSIONED) {
        key.clone()
    } else {
        joined(key, version).into()
    }
}

/// The key of the row that a value names, in whichever version.
pub fn key_of(tid: &Bytes) -> Bytes {
    tid.slice(..split(tid).0.len())
}

fn joined(key: &[u8], version: u32) -> Vec<u8> {
    [key, &version.to_be_bytes(), &VERSIONED].concat()
}

/// The key and the version, which is 0 for a row that was never updated.
fn split(tid: &[u8]) -> (&[u8], u32) {
    let versioned = tid.strip_suffix(&VERSIONED).filter(|_| !is_page(tid));
    let parts = versioned.and_then(<[u8]>::split_last_chunk);
    parts.map_or((tid, 0), |(key, version)| (key, u32::from_be_bytes(*version)))
}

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
    packed::pack(tid).or_else(|| Some(FIRST_ALIAS + alias()?)).map(place_of_number)
}

fn place_of_number(number: u64) -> (u32, u16) {
    ((number >> LINE_BITS) as u32, LINES.start + (number % (1 << LINE_BITS)) as u16)
}

/// A text has room for the version of a packed key, above the 32 bits of its page.
fn to_wide_place(tid: &[u8]) -> Option<(u64, u16)> {
    let (key, version) = Some(split(tid)).filter(|(_, version)| *version != 0)?;
    let (page, line) = place_of_number(packed::pack(key)?);
    Some(((u64::from(version) << 32) | u64::from(page), line))
}

fn from_wide_place(digits: &str) -> Option<Vec<u8>> {
    let (page, line) = digits.split_once(',')?;
    let (page, line): (u64, u16) = (page.trim().parse().ok()?, line.trim().parse().ok()?);
    let offset = LINES.contains(&line).then(|| u64::from(line - LINES.start))?;
    let key = packed::unpack((u64::from(page as u32) << LINE_BITS) | offset)?;
    Some(joined(&key, (page >> 32) as u32))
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

    if let Some(versioned) = digits.and_then(from_wide_place) {
        return Ok(versioned);
    }

    // Without a comma it is the key of a row, in hex.
    let bytes = digits.and_then(bytea::decode_digits).filter(|key| key.len() > 6 && !is_page(key));
    bytes.ok_or_else(|| SqlError::invalid_text("tid", input))
}

pub(crate) fn format(tid: &[u8], settings: &Settings, out: &mut String) {
    let place = to_place(tid, settings.uses_tid_aliases).map(|(page, line)| (page.into(), line));
    if let Some((page, line)) = place.or_else(|| to_wide_place(tid)) {
        out.push_str(&format!("({page},{line})"));
        return;
    }
    out.push('(');
    bytea::encode_hex(tid, out);
    out.push(')');
}
