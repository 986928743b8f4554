//! The two formats of a value on the wire, text and binary, and how Bind assigns them.

use crate::error::{PROTOCOL_VIOLATION, WireError};
use crate::reader::BodyReader;
use smallvec::SmallVec;

/// How a value is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    #[default]
    Text,
    Binary,
}

impl Format {
    /// The code on the wire.
    pub fn code(self) -> u16 {
        match self {
            Format::Text => 0,
            Format::Binary => 1,
        }
    }

    pub(super) fn decode(reader: &mut BodyReader<'_>) -> Result<Format, WireError> {
        match reader.i16()? {
            0 => Ok(Format::Text),
            1 => Ok(Format::Binary),
            // PostgreSQL answers an unknown code with 22023 (invalid_parameter_value).
            code => Err(WireError::error("22023", format!("unsupported format code: {code}"))),
        }
    }
}

/// The formats of a list of values as Bind gives them: none (all text), one for all, or one each.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Formats(SmallVec<Format, 16>);

impl Formats {
    /// The same format for every value.
    pub fn all(format: Format) -> Formats {
        Formats(SmallVec::from([format]))
    }

    #[inline(always)]
    pub(crate) fn decode(reader: &mut BodyReader<'_>) -> Result<Formats, WireError> {
        let count = reader.count(2)?;
        let mut formats = SmallVec::with_capacity(count);
        for _ in 0..count {
            formats.push(Format::decode(reader)?);
        }
        Ok(Formats(formats))
    }

    /// Number of format codes that the client sent: 0, 1, or one for each value.
    pub fn given(&self) -> usize {
        self.0.len()
    }

    /// True when the codes fit this many values.
    pub fn fits(&self, values: usize) -> bool {
        self.0.len() <= 1 || self.0.len() == values
    }

    /// The format of one value. Out of range is text, never a panic.
    pub fn of(&self, index: usize) -> Format {
        match self.0.as_slice() {
            [one] => *one,
            each => each.get(index).copied().unwrap_or_default(),
        }
    }

    /// Refuses result formats that do not fit the columns of the query.
    pub fn check_columns(&self, columns: usize) -> Result<(), WireError> {
        if self.fits(columns) {
            return Ok(());
        }

        // Only now the columns are known: Bind itself does not say how many there are.
        let message = format!(
            "bind message has {} result formats but query has {columns} columns",
            self.given()
        );
        Err(WireError::error(PROTOCOL_VIOLATION, message))
    }
}
