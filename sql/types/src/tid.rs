//! `tid`, the type of `ctid`: the key of a stored row, shown in hexadecimal between parentheses. It
//! finds the row again as PostgreSQL's page and line do, and looks like them from afar. Pages and
//! lines can be written as well. No row equals one, and for ranges all rows lie between `(0,1)` and `(0,2)`.

use crate::{SqlError, SqlResult, bytea};
use std::cmp::Ordering;

/// In front of a page and a line. No key begins like this.
const PAGE: [u8; 2] = [0xff, 0xff];

/// The order of the comparison operators. Tools read a table in consecutive ranges of pages, and find all rows in the first.
pub fn compare(a: &[u8], b: &[u8]) -> Ordering {
    let is_behind_start = |tid: &[u8]| !matches!(tid, [0xff, 0xff, 0, 0, 0, 0, 0, 0 | 1]);
    (is_behind_start(a), a).cmp(&(is_behind_start(b), b))
}

/// Binary input: a page and a line have six bytes, and every key is longer.
pub(crate) fn decode(input: &[u8]) -> SqlResult<Vec<u8>> {
    match input.len() {
        0..6 => Err(crate::binary::short()),
        6 => Ok([&PAGE[..], input].concat()),
        _ => Ok(input.to_vec()),
    }
}

pub(crate) fn encode(tid: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(
        tid.strip_prefix(&PAGE[..]).filter(|rest| rest.len() == 6).unwrap_or(tid),
    );
}

/// `(page,line)`.
fn page_and_line(digits: &str) -> Option<Vec<u8>> {
    let (page, line) = digits.split_once(',')?;
    let (page, line): (u32, u16) = (page.trim().parse().ok()?, line.trim().parse().ok()?);
    Some([&PAGE[..], &page.to_be_bytes(), &line.to_be_bytes()].concat())
}

pub(crate) fn parse(input: &str) -> SqlResult<Vec<u8>> {
    let digits = input.trim().strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    if let Some(place) = digits.and_then(page_and_line) {
        return Ok(place);
    }

    // Without a comma it is the key of a row, in hex.
    let bytes = digits.and_then(bytea::decode_digits).filter(|key| key.len() > 6);
    bytes.ok_or_else(|| SqlError::invalid_text("tid", input))
}

pub(crate) fn format(key: &[u8], out: &mut String) {
    if let [0xff, 0xff, a, b, c, d, e, f] = *key {
        let (page, line) = (u32::from_be_bytes([a, b, c, d]), u16::from_be_bytes([e, f]));
        out.push_str(&format!("({page},{line})"));
        return;
    }
    out.push('(');
    bytea::encode_hex(key, out);
    out.push(')');
}
