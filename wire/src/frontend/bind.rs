//! Bind: creates a portal from a prepared statement and values for its parameters.

use super::{Format, Formats};
use crate::error::{PROTOCOL_VIOLATION, WireError};
use crate::reader::BodyReader;
use bytes::{Bytes, BytesMut};
use bytestring::ByteString;
use smallvec::SmallVec;

/// Length on the wire that means NULL.
const NULL: i32 = -1;

/// The portal to create.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bind {
    /// Empty for the unnamed portal.
    pub portal: String,
    /// Empty for the unnamed statement.
    pub statement: ByteString,
    pub params: Params,
    /// Formats of the result's columns. The session checks their number, as only it knows the
    /// columns.
    pub result_formats: Formats,
}

/// Parameter values. They stay in the message's memory; only their positions are stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Params {
    body: Bytes,
    /// Start and length of each value; `None` is NULL.
    values: SmallVec<Option<(u32, u32)>, 12>,
    formats: Formats,
}

impl Params {
    /// Number of parameters.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Bytes of the whole message, which these values keep in memory.
    pub fn size(&self) -> usize {
        self.body.len()
    }

    /// The bytes of one parameter, `None` for NULL (and beyond the last).
    pub fn value(&self, index: usize) -> Option<&[u8]> {
        let (start, len) = (*self.values.get(index)?)?;
        self.body.get(start as usize..(start + len) as usize)
    }

    /// Like [`Params::value`], but shares the message's memory, so that the value can outlive this.
    pub fn bytes(&self, index: usize) -> Option<Bytes> {
        let (start, len) = (*self.values.get(index)?)?;
        Some(self.body.slice(start as usize..(start + len) as usize))
    }

    /// The format of one parameter.
    pub fn format(&self, index: usize) -> Format {
        self.formats.of(index)
    }

    /// All parameters in order, each with its format.
    pub fn iter(&self) -> impl Iterator<Item = (Format, Option<&[u8]>)> {
        (0..self.len()).map(|index| (self.format(index), self.value(index)))
    }

    /// The same parameters with other bytes for those in text format.
    pub(crate) fn map_texts(
        &self,
        convert: impl Fn(&[u8]) -> Result<Bytes, WireError>,
    ) -> Result<Params, WireError> {
        let mut body = BytesMut::with_capacity(self.body.len());
        let mut values = SmallVec::with_capacity(self.values.len());

        for (format, value) in self.iter() {
            let start = body.len() as u32;
            match (format, value) {
                (_, None) => {
                    values.push(None);
                    continue;
                }
                (Format::Text, Some(text)) => body.extend_from_slice(&convert(text)?),
                (Format::Binary, Some(bytes)) => body.extend_from_slice(bytes),
            }
            values.push(Some((start, body.len() as u32 - start)));
        }
        Ok(Params { body: body.freeze(), values, formats: self.formats.clone() })
    }

    #[inline(always)]
    pub(super) fn decode(reader: &mut BodyReader<'_>, body: &Bytes) -> Result<Params, WireError> {
        let formats = Formats::decode(reader)?;

        // Each value takes at least its four-byte length word.
        let count = reader.count(4)?;
        if !formats.fits(count) {
            let message = format!(
                "bind message has {} parameter formats but {count} parameters",
                formats.given()
            );
            return Err(WireError::error(PROTOCOL_VIOLATION, message));
        }

        // Record where each value lies in the message instead of copying it.
        let mut values = SmallVec::with_capacity(count);
        for _ in 0..count {
            values.push(match reader.i32()? {
                NULL => None,
                len => {
                    // A negative length other than NULL fits into no message.
                    let len = u32::try_from(len).unwrap_or(u32::MAX);
                    Some((reader.skip(len as usize)? as u32, len))
                }
            });
        }
        Ok(Params { body: body.clone(), values, formats })
    }
}

impl Bind {
    pub(crate) fn decode(&mut self, body: &Bytes) -> Result<(), WireError> {
        let mut reader = BodyReader::new(body);
        self.portal = reader.text()?.to_owned();
        self.statement = reader.shared_text()?;
        self.params = Params::decode(&mut reader, body)?;
        self.result_formats = Formats::decode(&mut reader)?;
        reader.end()
    }
}
