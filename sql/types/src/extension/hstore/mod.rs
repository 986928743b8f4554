//! `hstore`: texts by keys. The stored form sorts as PostgreSQL's operator class does, so comparison, keys
//! and hashes need to know nothing of it:
//!
//! ```text
//! all keys and values in a row │ 0 │ number of pairs │ for each key and value: where it ends, is it NULL
//! ```

use crate::{SqlError, SqlResult, sqlstate};
use std::str::from_utf8;

/// A key with its value.
pub type Pair<'a> = (&'a str, Option<&'a str>);

/// Bytes of a key or value behind the texts.
const ENTRY: usize = 5;

/// The stored form of pairs in any order. Of several with one key the first stays.
pub fn store(mut pairs: Vec<Pair<'_>>) -> Vec<u8> {
    pairs.sort_by_key(|(key, _)| (key.len(), *key));
    pairs.dedup_by_key(|(key, _)| *key);

    let parts = || pairs.iter().flat_map(|(key, value)| [Some(*key), *value]);
    let texts: usize = parts().flatten().map(str::len).sum();
    let mut out = Vec::with_capacity(texts + 5 + 2 * ENTRY * pairs.len());
    parts().flatten().for_each(|text| out.extend_from_slice(text.as_bytes()));

    // No text has a zero byte, so this one ends the texts.
    out.push(0);
    out.extend((pairs.len() as u32).to_be_bytes());

    let mut end = 0;
    for part in parts() {
        end += part.map_or(0, str::len) as u32;
        out.extend(end.to_be_bytes());

        // NULL and the empty text have the same length.
        out.push(u8::from(part.is_none()));
    }
    out
}

/// The pairs of a stored value, by the length of their keys and then by the keys.
pub fn pairs(stored: &[u8]) -> Vec<Pair<'_>> {
    let Some(texts) = stored.iter().position(|byte| *byte == 0) else { return Vec::new() };

    // The number of pairs stands between the zero byte and the entries.
    let entries = stored.get(texts + 5..).unwrap_or_default().as_chunks::<ENTRY>().0.iter();
    let mut start = 0;
    let parts = entries.map(|entry| {
        let end = u32::from_be_bytes([entry[0], entry[1], entry[2], entry[3]]) as usize;
        let text = stored[..texts].get(start..end).and_then(|text| from_utf8(text).ok());
        start = end;
        text.filter(|_| entry[4] == 0)
    });
    let parts: Vec<Option<&str>> = parts.collect();
    parts.as_chunks::<2>().0.iter().map(|pair| (pair[0].unwrap_or_default(), pair[1])).collect()
}

/// The bytes that PostgreSQL keeps in a row, for hashes: the number of pairs, where each key and value
/// ends, and the texts. The highest bits are flags.
pub fn image(stored: &[u8]) -> Vec<u8> {
    let pairs = pairs(stored);
    let mut out = (pairs.len() as u32 | 1 << 31).to_le_bytes().to_vec();
    let mut end = 0;
    for (at, part) in pairs.iter().flat_map(|(key, value)| [Some(*key), *value]).enumerate() {
        end += part.map_or(0, str::len) as u32;

        // PostgreSQL marks the first entry, and each NULL.
        let flags = u32::from(at == 0) << 31 | u32::from(part.is_none()) << 30;
        out.extend((end | flags).to_le_bytes());
    }
    out.extend(stored.iter().take_while(|byte| **byte != 0));
    out
}

/// Appends the text form: `"a"=>"1", "b"=>NULL`.
pub fn format(stored: &[u8], out: &mut String) {
    for (at, (key, value)) in pairs(stored).into_iter().enumerate() {
        if at > 0 {
            out.push_str(", ");
        }
        quote(key, out);
        out.push_str("=>");
        match value {
            Some(value) => quote(value, out),
            None => out.push_str("NULL"),
        }
    }
}

fn quote(text: &str, out: &mut String) {
    out.push('"');
    for c in text.chars() {
        if matches!(c, '"' | '\\') {
            out.push('\\');
        }
        out.push(c);
    }
    out.push('"');
}

/// Reads the text form.
pub fn parse(input: &str) -> SqlResult<Vec<u8>> {
    let mut reader = Reader { input: input.as_bytes(), at: 0 };
    let mut found: Vec<(String, Option<String>)> = Vec::new();
    while let Some((key, _)) = reader.word(b'=')? {
        reader.skip_spaces();
        for wanted in *b"=>" {
            reader.expect(wanted)?;
        }

        let (value, is_quoted) = reader.word(b',')?.ok_or_else(ends_early)?;

        // `"null"` in quotes is a text.
        let is_null = !is_quoted && value.eq_ignore_ascii_case("null");
        found.push((key, (!is_null).then_some(value)));

        reader.skip_spaces();
        if reader.peek().is_none() {
            break;
        }

        // No pair needs to follow the comma: `a=>1,` is valid.
        reader.expect(b',')?;
    }
    Ok(store(found.iter().map(|(key, value)| (key.as_str(), value.as_deref())).collect()))
}

struct Reader<'a> {
    input: &'a [u8],
    at: usize,
}

impl Reader<'_> {
    fn peek(&self) -> Option<u8> {
        self.input.get(self.at).copied()
    }

    fn skip_spaces(&mut self) {
        while self.peek().is_some_and(is_space) {
            self.at += 1;
        }
    }

    fn expect(&mut self, wanted: u8) -> SqlResult<()> {
        match self.peek() {
            Some(found) if found == wanted => {
                self.at += 1;
                Ok(())
            }
            Some(_) => Err(self.unexpected()),
            None => Err(ends_early()),
        }
    }

    /// A key or value, and whether it is quoted. Without quotes it ends in front of `end` or a blank; `None` where the
    /// input ends before one begins.
    fn word(&mut self, end: u8) -> SqlResult<Option<(String, bool)>> {
        self.skip_spaces();
        let is_quoted = match self.peek() {
            None => return Ok(None),
            // `=>1` has no key.
            Some(b'=') if end == b'=' => return Err(self.unexpected()),
            Some(first) => first == b'"',
        };
        self.at += usize::from(is_quoted);

        let mut out = Vec::new();
        let mut is_first = !is_quoted;
        loop {
            match self.peek() {
                Some(b'"') if is_quoted => {
                    self.at += 1;
                    break;
                }
                Some(b'\\') => {
                    self.at += 1;
                    out.push(self.peek().ok_or_else(ends_early)?);
                }
                // A word may begin with the character that ends it: the value of `a=>,` is a comma.
                Some(byte) if !is_quoted && !is_first && (byte == end || is_space(byte)) => break,
                Some(byte) => out.push(byte),
                None if is_quoted => return Err(ends_early()),
                None => break,
            }
            is_first = false;
            self.at += 1;
        }
        // The input is cut at characters of ASCII only.
        Ok(Some((String::from_utf8_lossy(&out).into_owned(), is_quoted)))
    }

    fn unexpected(&self) -> SqlError {
        let found = String::from_utf8_lossy(&self.input[self.at..]).chars().next();
        let found = found.unwrap_or_default();
        SqlError::internal(format!("Syntax error near '{found}' at position {}", self.at))
    }
}

fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t'..=b'\r')
}

fn ends_early() -> SqlError {
    SqlError::internal("Unexpected end of string")
}

/// Appends the binary form.
pub fn encode(stored: &[u8], out: &mut Vec<u8>) {
    let pairs = pairs(stored);
    out.extend((pairs.len() as u32).to_be_bytes());
    for part in pairs.into_iter().flat_map(|(key, value)| [Some(key), value]) {
        let length = part.map_or(-1, |part| part.len() as i32);
        out.extend(length.to_be_bytes());
        out.extend(part.unwrap_or_default().as_bytes());
    }
}

/// Reads the binary form.
pub fn decode(input: &[u8]) -> SqlResult<Vec<u8>> {
    let mut rest = input;
    let mut found = Vec::new();
    for _ in 0..take_length(&mut rest)? {
        let Some(key) = take_text(&mut rest)? else {
            let message = "null value not allowed for hstore key";
            return Err(SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message));
        };
        found.push((key, take_text(&mut rest)?));
    }
    Ok(store(found))
}

fn take_length(rest: &mut &[u8]) -> SqlResult<i32> {
    let (length, tail) = rest.split_first_chunk().ok_or_else(too_short)?;
    *rest = tail;
    Ok(i32::from_be_bytes(*length))
}

fn take_text<'a>(rest: &mut &'a [u8]) -> SqlResult<Option<&'a str>> {
    // Length -1 is NULL.
    let Ok(length) = usize::try_from(take_length(rest)?) else { return Ok(None) };
    let (text, tail) = rest.split_at_checked(length).ok_or_else(too_short)?;
    *rest = tail;
    crate::binary::utf8(text).map(Some)
}

fn too_short() -> SqlError {
    SqlError::new(sqlstate::PROTOCOL_VIOLATION, "insufficient data left in message")
}

#[cfg(test)]
mod tests;
