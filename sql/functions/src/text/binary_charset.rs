//! Converts the texts within a value of the binary format, for a client whose character set is not UTF-8.
//!
//! The code of the types reads and writes only UTF-8. So this walks their bytes: `text[]` has a header and a length in
//! front of each element, and each length changes with its text. One walk serves both directions.

use super::Charset;
use std::borrow::Cow;
use types::oid::*;
use types::{Oid, SqlError, SqlResult};

type Convert<'a> = &'a dyn Fn(&[u8]) -> SqlResult<Vec<u8>>;

impl Charset {
    /// A value of this type as the server has written it, with its texts in this character set.
    pub fn encode_binary(self, ty: Oid, value: &[u8]) -> SqlResult<Cow<'_, [u8]>> {
        converted(ty, value, &|text| self.encode(&String::from_utf8_lossy(text)))
    }

    /// A value of this type as the client has sent it, with its texts in UTF-8.
    pub fn decode_binary(self, ty: Oid, value: &[u8]) -> SqlResult<Cow<'_, [u8]>> {
        converted(ty, value, &|text| self.decode(text).map(String::into_bytes))
    }
}

fn converted<'v>(ty: Oid, value: &'v [u8], convert: Convert<'_>) -> SqlResult<Cow<'v, [u8]>> {
    // ASCII is the same in all character sets.
    if value.is_ascii() {
        return Ok(Cow::Borrowed(value));
    }
    let mut walk = Walk { rest: value, out: Vec::with_capacity(value.len()), convert, depth: 0 };
    walk.value(ty)?;
    Ok(Cow::Owned(walk.out))
}

/// A client may nest records as deep as it likes.
const DEPTH_MAX: usize = 200;

struct Walk<'a> {
    rest: &'a [u8],
    out: Vec<u8>,
    convert: Convert<'a>,
    depth: usize,
}

impl<'a> Walk<'a> {
    /// All that is left is one value.
    fn value(&mut self, ty: Oid) -> SqlResult<()> {
        match types::base_oid(ty) {
            TEXT | VARCHAR | BPCHAR | NAME | UNKNOWN | CSTRING | REFCURSOR | JSON | XML
            | CITEXT | UNICODE_CITEXT => self.text(self.rest.len())?,
            own if types::labels_of(own).is_some() => self.text(self.rest.len())?,
            // The version of the layout comes first.
            JSONB | JSONPATH | LTREE | LQUERY | LTXTQUERY => {
                self.copy(1)?;
                self.text(self.rest.len())?;
            }
            HSTORE => self.list(TEXT)?,
            TSVECTOR => self.lexemes()?,
            TSQUERY => self.query_items()?,

            own if let Some(range) = types::range_of(own) => self.list(range)?,
            // The flags come first.
            own if let Some(subtype) = types::subtype_of(own) => {
                self.copy(1)?;
                self.all_sized(subtype)?;
            }
            // The dimensions, a flag for NULLs and the type of the elements, then a length and a bound for each dimension.
            own if let Some(element) = types::element_of(own) => {
                let dimensions = self.number::<4>()?;
                self.copy(8 + 8 * dimensions)?;
                self.all_sized(element)?;
            }
            own if types::is_row_type(own) => {
                let fields = types::fields_of(own);
                for at in 0..self.number::<4>()? {
                    let sent = self.number::<4>()? as Oid;
                    let declared = fields.as_ref().and_then(|row| row.fields.get(at));
                    self.sized(declared.map_or(sent, |field| field.ty.oid))?;
                }
            }
            _ => {}
        }
        self.copy(self.rest.len()).map(drop)
    }

    /// A count, and values with their lengths.
    fn list(&mut self, ty: Oid) -> SqlResult<()> {
        self.copy(4)?;
        self.all_sized(ty)
    }

    fn all_sized(&mut self, ty: Oid) -> SqlResult<()> {
        while !self.rest.is_empty() {
            self.sized(ty)?;
        }
        Ok(())
    }

    /// A length and so many bytes, or -1 for NULL.
    fn sized(&mut self, ty: Oid) -> SqlResult<()> {
        let length = self.number::<4>()?;
        if length == u32::MAX as usize {
            return Ok(());
        }
        if self.depth == DEPTH_MAX {
            return Err(malformed());
        }

        let (own, start) = (self.take(length)?, self.out.len());
        let behind = std::mem::replace(&mut self.rest, own);
        self.depth += 1;
        self.value(ty)?;
        (self.rest, self.depth) = (behind, self.depth - 1);

        let length = (self.out.len() - start) as u32;
        self.out[start - 4..start].copy_from_slice(&length.to_be_bytes());
        Ok(())
    }

    /// Each word has a count of positions of two bytes behind it.
    fn lexemes(&mut self) -> SqlResult<()> {
        for _ in 0..self.number::<4>()? {
            self.word()?;
            let positions = self.number::<2>()?;
            self.copy(2 * positions)?;
        }
        Ok(())
    }

    /// A word has its weights and a flag in front. Of the operators only that of phrases has a distance.
    fn query_items(&mut self) -> SqlResult<()> {
        const WORD: u8 = 1;
        const PHRASE: u8 = 4;
        for _ in 0..self.number::<4>()? {
            match self.copy(2)? {
                [WORD, _] => self.copy(1).and_then(|_| self.word())?,
                [_, PHRASE] => self.copy(2).map(drop)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// A text with a NUL behind it.
    fn word(&mut self) -> SqlResult<()> {
        self.text(self.rest.iter().position(|byte| *byte == 0).ok_or_else(malformed)?)?;
        self.copy(1).map(drop)
    }

    fn text(&mut self, length: usize) -> SqlResult<()> {
        let text = (self.convert)(self.take(length)?)?;
        self.out.extend(text);
        Ok(())
    }

    fn number<const BYTES: usize>(&mut self) -> SqlResult<usize> {
        Ok(self.copy(BYTES)?.iter().fold(0, |high, low| (high << 8) | usize::from(*low)))
    }

    fn copy(&mut self, length: usize) -> SqlResult<&'a [u8]> {
        let bytes = self.take(length)?;
        self.out.extend_from_slice(bytes);
        Ok(bytes)
    }

    fn take(&mut self, length: usize) -> SqlResult<&'a [u8]> {
        self.rest.split_off(..length).ok_or_else(malformed)
    }
}

fn malformed() -> SqlError {
    SqlError::bad_binary("incorrect binary data format")
}
