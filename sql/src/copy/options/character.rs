//! Characters that COPY can use between values and around them.

use super::invalid;
use types::{SqlError, SqlResult};

/// The delimiter must be told from the data and, in csv, from the quote.
pub(super) fn check_delimiter(delimiter: u8, quote: Option<u8>) -> SqlResult<()> {
    // A delimiter in the data is written behind a backslash, where these characters have other
    // meanings.
    let forbidden = b"\\.abcdefghijklmnopqrstuvwxyz0123456789";
    if quote.is_none() && forbidden.contains(&delimiter) {
        return Err(invalid(format!("COPY delimiter cannot be \"{}\"", delimiter as char)));
    }

    if quote == Some(delimiter) {
        return Err(invalid("COPY delimiter and quote must be different"));
    }
    Ok(())
}

/// What stands for NULL must not be taken for two fields or for a quoted value.
pub(super) fn check_null(null: &str, delimiter: u8, quote: Option<u8>) -> SqlResult<()> {
    if null.contains(delimiter as char) {
        let message = "COPY delimiter must not appear in the NULL specification";
        return Err(SqlError::not_supported(message));
    }
    if quote.is_some_and(|quote| null.contains(quote as char)) {
        let message = "CSV quote character must not appear in the NULL specification";
        return Err(SqlError::not_supported(message));
    }
    Ok(())
}

pub(super) fn single(given: Option<char>, default: char, what: &str) -> SqlResult<u8> {
    let c = given.unwrap_or(default);
    if c == '\n' || c == '\r' {
        return Err(invalid(format!("{what} cannot be newline or carriage return")));
    }

    // Rows are cut byte by byte, so the character has to be a single byte.
    u8::try_from(c).ok().filter(u8::is_ascii).ok_or_else(|| {
        SqlError::not_supported(format!("{what} must be a single one-byte character"))
    })
}
