//! The character sets of clients and files. The server's own is UTF-8.

use super::encoding_names::{Code, ENCODINGS, find};
use super::encodings::{decode, encode};
use types::SqlResult;

/// A character set, by its place in PostgreSQL's list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Charset(usize);

impl Charset {
    /// `None` for a name that no character set has.
    pub fn named(name: &str) -> Option<Charset> {
        find(name).map(Charset)
    }

    /// Whether texts in it can be read and written.
    pub fn is_known(self) -> bool {
        !matches!(ENCODINGS[self.0].2, Code::Missing)
    }

    /// The character set if its texts have to be converted. UTF-8 is taken as it is, and SQL_ASCII stands for
    /// "no conversion".
    pub fn if_foreign(self) -> Option<Charset> {
        (!matches!(ENCODINGS[self.0].2, Code::Utf8 | Code::Ascii)).then_some(self)
    }

    /// Bytes in this character set as a text.
    pub fn decode(self, bytes: &[u8]) -> SqlResult<String> {
        decode(bytes, self.0)
    }

    /// A text as bytes in this character set. Fails for characters that it does not have.
    pub fn encode(self, text: &str) -> SqlResult<Vec<u8>> {
        encode(text, self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_foreign_texts_are_converted() {
        let named = |name| Charset::named(name).expect("it is in the list");
        assert_eq!(named("utf-8").if_foreign(), None);
        assert_eq!(named("SQL_ASCII").if_foreign(), None);

        let windows = named("WIN1252").if_foreign().expect("it is not UTF-8");
        assert_eq!(windows.encode("5 €").expect("it has the sign"), b"5 \x80");
        assert_eq!(windows.decode(b"caf\xe9").expect("all bytes mean something"), "café");
        assert!(!named("EUC_TW").is_known());
    }
}
