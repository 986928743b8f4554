//! OpenPGP's ASCII armour.

use super::{Args, Context};
use crate::Function;
use crate::extension::cipher::failure;
use crate::native::{bytes_of, plain_array, text, text_of};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// CRC-24, as its line has it.
fn checksum(bytes: &[u8]) -> String {
    let shift = |sum: u32, _| if sum & 0x80_0000 == 0 { sum << 1 } else { sum << 1 ^ 0x186_4cfb };
    let sum =
        bytes.iter().fold(0xb7_04ce, |sum, byte| (0..8).fold(sum ^ u32::from(*byte) << 16, shift));
    format!("={}", STANDARD.encode(&sum.to_be_bytes()[1..]))
}

/// The data, and the keys and values of headers.
fn armor(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (data, Datum::Array(keys), Datum::Array(values)) =
        (bytes_of(&args[0])?, &args[1], &args[2])
    else {
        return Ok(Datum::Null);
    };
    if keys.values.len() != values.values.len() {
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, "mismatched array dimensions"));
    }

    let mut out = "-----BEGIN PGP MESSAGE-----\n".to_owned();
    for pair in keys.values.iter().zip(&values.values) {
        let (Datum::Text(key), Datum::Text(value)) = pair else {
            return Err(SqlError::new(
                sqlstate::NULL_VALUE_NOT_ALLOWED,
                "null value not allowed for a header",
            ));
        };
        let line = format!("{key}: {value}");
        if !line.is_ascii() || line.contains('\n') || key.contains(": ") {
            return Err(SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                "a header must be one line of ASCII, with no \": \" in its key",
            ));
        }
        out.push_str(&(line + "\n"));
    }
    out.push('\n');
    data.chunks(57).for_each(|line| out.push_str(&(STANDARD.encode(line) + "\n")));
    text(format!("{out}{}\n-----END PGP MESSAGE-----\n", checksum(data)))
}

/// The lines of the headers, and the data.
fn read(text: &str) -> SqlResult<(Vec<&str>, Vec<u8>)> {
    let mut lines =
        text.lines().map(str::trim_end).skip_while(|line| !line.starts_with("-----BEGIN")).skip(1);
    let headers = lines.by_ref().take_while(|line| !line.is_empty()).collect();
    let body: Vec<&str> = lines.take_while(|line| !line.starts_with("-----END")).collect();
    let data = body.split_last().and_then(|(sum, lines)| {
        STANDARD.decode(lines.concat()).ok().filter(|data| checksum(data) == *sum)
    });
    Ok((
        headers,
        data.filter(|_| text.contains("-----END")).ok_or_else(|| failure("Corrupt ascii-armor"))?,
    ))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pgcrypto.armor", &[BYTEA, TEXT_ARRAY, TEXT_ARRAY], TEXT, armor),
    Function::new("pgcrypto.dearmor", &[TEXT], BYTEA, |args, _| {
        Ok(Datum::Bytea(read(text_of(&args[0])?)?.1.into()))
    }),
    Function::new("pgcrypto.armor_headers", &[TEXT], TEXT_ARRAY, |args, _| {
        Ok(plain_array(
            TEXT,
            read(text_of(&args[0])?)?.0.into_iter().map(|line| Datum::Text(line.into())).collect(),
        ))
    }),
];
