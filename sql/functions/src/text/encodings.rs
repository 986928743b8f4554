//! Texts in other encodings than UTF-8: `convert_from`, `convert_to`, `convert`.

use super::encoding_names::{Code, ENCODINGS, find, named};
use super::{Args, Context};
use crate::Function;
use crate::errors::invalid_parameter;
use crate::native::{Native, bytes_of, int4_of, text as text_result, text_of};
use bytes::Bytes;
use encoding_rs::{EncoderResult, Encoding};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// Differences of Latin-5 from Latin-1.
const TURKISH: [(u8, char); 6] =
    [(0xd0, 'Ğ'), (0xdd, 'İ'), (0xde, 'Ş'), (0xf0, 'ğ'), (0xfd, 'ı'), (0xfe, 'ş')];

fn untranslatable(bytes: &[u8], from: &str, to: &str) -> SqlError {
    let bytes: Vec<String> = bytes.iter().map(|byte| format!("0x{byte:02x}")).collect();
    let message = format!(
        "character with byte sequence {} in encoding \"{from}\" has no equivalent in encoding \
         \"{to}\"",
        bytes.join(" ")
    );
    SqlError::new(sqlstate::UNTRANSLATABLE_CHARACTER, message)
}

fn missing(from: &str, to: &str) -> SqlError {
    let message = format!("conversion from \"{from}\" to \"{to}\" is not supported");
    SqlError::not_supported(message)
}

/// The text of bytes in an encoding.
pub(super) fn decode(bytes: &[u8], encoding: usize) -> SqlResult<String> {
    let (name, length, code) = ENCODINGS[encoding];

    let encoding = match code {
        Code::Utf8 | Code::Ascii => return decode_utf8(bytes),
        Code::Latin1 => return Ok(bytes.iter().map(|byte| char::from(*byte)).collect()),
        Code::Latin5 => return Ok(bytes.iter().copied().map(latin5_letter).collect()),
        Code::Table(encoding) => encoding,
        Code::Missing => return Err(missing(name, "UTF8")),
    };

    decode_by_table(bytes, name, length, encoding)
}

fn decode_utf8(bytes: &[u8]) -> SqlResult<String> {
    // The usual reader refuses bytes that are no valid text.
    match types::binary::decode(SqlType::TEXT, bytes)? {
        Datum::Text(text) => Ok(text.to_string()),
        _ => Err(SqlError::internal("a text is no text")),
    }
}

fn latin5_letter(byte: u8) -> char {
    let turkish = TURKISH.iter().find(|(code, _)| *code == byte);
    turkish.map_or(char::from(byte), |(_, letter)| *letter)
}

fn decode_by_table(
    bytes: &[u8],
    name: &str,
    length: i32,
    encoding: &'static Encoding,
) -> SqlResult<String> {
    // Some tables give control characters for bytes that mean nothing.
    let is_windows = name.starts_with("WIN");
    let is_nothing = |c: char| c == '\u{fffd}' || is_windows && ('\u{80}'..'\u{a0}').contains(&c);

    let (text, has_problem) = encoding.decode_without_bom_handling(bytes);

    // With one byte a character, the same place in text and bytes is the same character.
    if length == 1 {
        let wrong = text.chars().zip(bytes).find(|(c, _)| is_nothing(*c));
        if let Some((_, byte)) = wrong {
            return Err(untranslatable(&[*byte], name, "UTF8"));
        }
    }

    // The text in front of the first wrong byte tells where that is.
    if has_problem {
        let valid = text.split('\u{fffd}').next().unwrap_or_default();
        let at = encoding.encode(valid).0.len().min(bytes.len().saturating_sub(1));
        return Err(invalid_byte(name, bytes[at]));
    }
    Ok(text.into_owned())
}

fn invalid_byte(encoding: &str, byte: u8) -> SqlError {
    let message = format!("invalid byte sequence for encoding \"{encoding}\": 0x{byte:02x}");
    SqlError::new(sqlstate::CHARACTER_NOT_IN_REPERTOIRE, message)
}

/// A text as bytes in an encoding.
pub(super) fn encode(text: &str, encoding: usize) -> SqlResult<Vec<u8>> {
    let (name, _, code) = ENCODINGS[encoding];
    let refused = |c: char| untranslatable(c.encode_utf8(&mut [0; 4]).as_bytes(), "UTF8", name);

    let encoding = match code {
        Code::Utf8 | Code::Ascii => return Ok(text.as_bytes().to_vec()),
        Code::Latin1 => {
            // The characters of Latin-1 have the same numbers in Unicode.
            return text.chars().map(|c| u8::try_from(c).map_err(|_| refused(c))).collect();
        }
        Code::Latin5 => {
            return text.chars().map(|c| latin5_byte(c).ok_or_else(|| refused(c))).collect();
        }
        Code::Table(encoding) => encoding,
        Code::Missing => return Err(missing("UTF8", name)),
    };

    let mut encoder = encoding.new_encoder();

    // The encoder does not make the buffer longer, so the longest result must fit.
    let room = encoder.max_buffer_length_from_utf8_without_replacement(text.len());
    let mut out = Vec::with_capacity(room.unwrap_or(4 * text.len() + 16));
    match encoder.encode_from_utf8_to_vec_without_replacement(text, &mut out, true) {
        (EncoderResult::InputEmpty, _) => Ok(out),
        (EncoderResult::Unmappable(c), _) => Err(refused(c)),
        (EncoderResult::OutputFull, _) => Err(SqlError::internal("a text is longer than thought")),
    }
}

fn latin5_byte(c: char) -> Option<u8> {
    let turkish = TURKISH.iter().find(|(_, letter)| *letter == c).map(|(code, _)| *code);
    // Where Latin-5 has a Turkish letter, it has no byte for the letter of Latin-1.
    let plain = u8::try_from(c).ok().filter(|byte| TURKISH.iter().all(|(code, _)| code != byte));
    turkish.or(plain)
}

/// The text in a `bytea`. No text has a zero byte in it, whatever its encoding.
fn decode_argument(argument: &Datum, encoding: usize) -> SqlResult<String> {
    let bytes = bytes_of(argument)?;
    if bytes.contains(&0) {
        return Err(invalid_byte(ENCODINGS[encoding].0, 0));
    }
    decode(bytes, encoding)
}

fn convert_from(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(decode_argument(&args[0], named(text_of(&args[1])?, "source")?)?)
}

fn convert_to(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let encoding = named(text_of(&args[1])?, "destination")?;
    Ok(Bytes::from(encode(text_of(&args[0])?, encoding)?).put())
}

fn convert(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let from = named(text_of(&args[1])?, "source")?;
    let to = named(text_of(&args[2])?, "destination")?;
    Ok(Bytes::from(encode(&decode_argument(&args[0], from)?, to)?).put())
}

/// The length of a text in characters of an encoding.
fn length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let name = text_of(&args[1])?;
    let encoding =
        find(name).ok_or_else(|| invalid_parameter(format!("invalid encoding name \"{name}\"")))?;
    Ok(Datum::Int4(decode_argument(&args[0], encoding)?.chars().count() as i32))
}

fn numbered(datum: &Datum) -> SqlResult<Option<&'static (&'static str, i32, Code)>> {
    Ok(usize::try_from(int4_of(datum)?).ok().and_then(|number| ENCODINGS.get(number)))
}

fn name_of(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(numbered(&args[0])?.map_or("", |(name, ..)| *name))
}

fn number_of(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(find(text_of(&args[0])?).map_or(-1, |number| number as i32)))
}

fn length_max(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(numbered(&args[0])?.map_or(Datum::Null, |(_, length, _)| Datum::Int4(*length)))
}

/// `to_ascii` knows no way from UTF-8.
fn to_ascii(_: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Err(SqlError::not_supported("encoding conversion from UTF8 to ASCII not supported"))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("convert_from", &[BYTEA, NAME], TEXT, convert_from).stable(),
    Function::new("convert_to", &[TEXT, NAME], BYTEA, convert_to).stable(),
    Function::new("convert", &[BYTEA, NAME, NAME], BYTEA, convert).stable(),
    Function::new("length", &[BYTEA, NAME], INT4, length).stable(),
    Function::new("pg_encoding_to_char", &[INT4], NAME, name_of).stable(),
    Function::new("pg_char_to_encoding", &[NAME], INT4, number_of).stable(),
    Function::new("pg_encoding_max_length", &[INT4], INT4, length_max),
    Function::new("to_ascii", &[TEXT], TEXT, to_ascii),
];
