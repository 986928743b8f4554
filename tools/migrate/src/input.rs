//! Takes numbers and strings from stored bytes.

use crate::error::malformed;
use crate::{Error, Result};

/// What is left to decode.
pub(crate) struct Input<'a> {
    rest: &'a [u8],
    /// What the bytes should be, for errors.
    what: &'static str,
}

impl<'a> Input<'a> {
    pub(crate) fn new(bytes: &'a [u8], what: &'static str) -> Input<'a> {
        Input { rest: bytes, what }
    }

    pub(crate) fn rest(&self) -> &'a [u8] {
        self.rest
    }

    pub(crate) fn malformed(&self) -> Error {
        malformed(self.what)
    }

    /// Returns what was decoded, if nothing is left.
    pub(crate) fn end<T>(self, decoded: T) -> Result<T> {
        if self.rest.is_empty() { Ok(decoded) } else { Err(self.malformed()) }
    }

    pub(crate) fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        self.rest.split_off(..length).ok_or_else(|| self.malformed())
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        self.take(N)?.try_into().map_err(|_| self.malformed())
    }

    pub(crate) fn byte(&mut self) -> Result<u8> {
        Ok(self.take(1)?[0])
    }

    pub(crate) fn expect(&mut self, byte: u8) -> Result<()> {
        if self.byte()? == byte { Ok(()) } else { Err(self.malformed()) }
    }

    pub(crate) fn flag(&mut self) -> Result<bool> {
        match self.byte()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(self.malformed()),
        }
    }

    /// Seven bits a byte, low bits first.
    pub(crate) fn unsigned<T: TryFrom<u64>>(&mut self) -> Result<T> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return T::try_from(value).map_err(|_| self.malformed());
            }
        }
        Err(self.malformed())
    }

    /// The same, with the sign in the lowest bit.
    pub(crate) fn signed<T: TryFrom<i64>>(&mut self) -> Result<T> {
        let raw: u64 = self.unsigned()?;
        T::try_from((raw >> 1) as i64 ^ -((raw & 1) as i64)).map_err(|_| self.malformed())
    }

    /// Bytes with their length in front.
    pub(crate) fn bytes(&mut self) -> Result<&'a [u8]> {
        let length = self.unsigned()?;
        self.take(length)
    }

    /// The same, to be decoded further.
    pub(crate) fn frame(&mut self) -> Result<Input<'a>> {
        Ok(Input::new(self.bytes()?, self.what))
    }

    pub(crate) fn text(&mut self) -> Result<&'a str> {
        std::str::from_utf8(self.bytes()?).map_err(|_| self.malformed())
    }

    pub(crate) fn string(&mut self) -> Result<String> {
        self.text().map(str::to_owned)
    }

    pub(crate) fn option<T>(
        &mut self,
        item: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<Option<T>> {
        self.flag()?.then(|| item(self)).transpose()
    }

    /// Items with their count in front.
    pub(crate) fn list<T>(
        &mut self,
        mut item: impl FnMut(&mut Self) -> Result<T>,
    ) -> Result<Vec<T>> {
        let count: usize = self.unsigned()?;
        (0..count).map(|_| item(self)).collect()
    }
}
