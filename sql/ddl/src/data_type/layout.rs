//! How values of a base type lie in memory. Nothing depends on it but what `pg_type` shows.

use super::base::{RawOptions, invalid};
use catalog::BaseBody;
use types::{SqlError, SqlResult, sqlstate};

/// How values lie in memory; nothing here depends on it but what `pg_type` shows.
pub(super) fn set_layout(body: &mut BaseBody, said: &RawOptions<'_>) -> SqlResult<()> {
    if let Some(length) = said.length {
        body.len = match length.to_ascii_lowercase().as_str() {
            // -1 means that each value has a length of its own.
            "variable" => -1,
            number => number.parse().map_err(|_| invalid("invalid type internal size"))?,
        };
    }
    if let Some(alignment) = said.alignment {
        let alignment = alignment.to_ascii_lowercase();
        body.align =
            align_letter(&alignment).ok_or_else(|| not_recognized("alignment", &alignment))?;
    }
    if let Some(storage) = said.storage {
        let storage = storage.to_ascii_lowercase();
        body.storage =
            storage_letter(&storage).ok_or_else(|| not_recognized("storage", &storage))?;
    }
    if let Some(category) = said.category {
        // Only the first letter counts, as in PostgreSQL.
        body.category = match category.as_bytes() {
            [letter @ 32..=126, ..] => *letter,
            _ => {
                let message = format!("invalid type category \"{category}\": must be simple ASCII");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
        };
    }

    // PostgreSQL moves only values of variable length out of the row.
    if body.storage != b'p' && body.len != -1 {
        return Err(invalid("fixed-size types must have storage PLAIN"));
    }
    Ok(())
}

fn align_letter(name: &str) -> Option<u8> {
    match name {
        "double" | "float8" | "double precision" => Some(b'd'),
        "int4" | "integer" => Some(b'i'),
        "int2" | "smallint" => Some(b's'),
        "char" | "bpchar" => Some(b'c'),
        _ => None,
    }
}

/// The letter that the catalog has for a word behind STORAGE.
pub(crate) fn storage_letter(name: &str) -> Option<u8> {
    match name {
        "plain" => Some(b'p'),
        "external" => Some(b'e'),
        "extended" => Some(b'x'),
        "main" => Some(b'm'),
        _ => None,
    }
}

fn not_recognized(what: &str, text: &str) -> SqlError {
    let message = format!("{what} \"{text}\" not recognized");
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}
