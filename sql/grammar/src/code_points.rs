//! Text that is made of characters and of their numbers.

use std::string::FromUtf8Error;
use types::{SqlError, SqlResult, sqlstate};

/// Text made of characters and of their numbers. Two numbers may make one character, as in UTF-16.
#[derive(Default)]
pub(super) struct Numbers {
    pub(super) bytes: Vec<u8>,
    first: Option<u32>,
}

impl Numbers {
    pub(super) fn text(&mut self, c: char) -> SqlResult<()> {
        self.is_whole()?;
        self.bytes.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
        Ok(())
    }

    pub(super) fn number(&mut self, number: u32) -> SqlResult<()> {
        let number = match (self.first.take(), number) {
            // Two numbers make one character, as in UTF-16: `\D83D\DE00`.
            (Some(first), 0xdc00..=0xdfff) => 0x10000 + ((first & 0x3ff) << 10) + (number & 0x3ff),
            (None, 0xd800..=0xdbff) => {
                self.first = Some(number);
                return Ok(());
            }
            // One half of a pair means nothing without the other half.
            (Some(_), _) | (None, 0xdc00..=0xdfff) => return Err(unpaired()),
            (None, number) => number,
        };
        match char::from_u32(number).filter(|c| *c != '\0') {
            Some(c) => self.text(c),
            None => Err(wrong("invalid Unicode escape value")),
        }
    }

    fn is_whole(&self) -> SqlResult<()> {
        self.first.map_or(Ok(()), |_| Err(unpaired()))
    }

    pub(super) fn end(self) -> SqlResult<String> {
        self.is_whole()?;
        // No text has a zero byte.
        if self.bytes.contains(&0) {
            return Err(invalid_bytes(&[0]));
        }
        String::from_utf8(self.bytes).map_err(|error| not_utf8(&error))
    }
}

/// A number of so many digits in base 16.
pub(super) fn hex(text: &str, length: usize) -> Option<u32> {
    let digits = text.get(..length)?;
    let is_number = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_number.then(|| u32::from_str_radix(digits, 16).ok()).flatten()
}

pub(super) fn wrong(message: &str) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

fn not_utf8(error: &FromUtf8Error) -> SqlError {
    // PostgreSQL shows the bytes from the first wrong one on.
    let at = error.utf8_error().valid_up_to();
    invalid_bytes(&error.as_bytes()[at..])
}

fn invalid_bytes(bytes: &[u8]) -> SqlError {
    let shown: Vec<String> = bytes.iter().take(2).map(|byte| format!("0x{byte:02x}")).collect();
    let message = format!("invalid byte sequence for encoding \"UTF8\": {}", shown.join(" "));
    SqlError::new(sqlstate::CHARACTER_NOT_IN_REPERTOIRE, message)
}

fn unpaired() -> SqlError {
    wrong("invalid Unicode surrogate pair")
}
