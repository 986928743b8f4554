//! Concatenation, quoting, numbers as text, encodings.

use super::{check_room, too_long};
use crate::casts::{push_as_text, trimmed};
use crate::errors::invalid_parameter;
use crate::native::{Native, bytes_of, integer_of, text as text_result, text_of};
use crate::{Call, EvalContext, Function, Operator, Value};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use grammar::keywords::Quoting;
use types::oid::*;
use types::text::BYTES_MAX;
use types::{Datum, SqlError, SqlResult, SqlType, bytea};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn concat_operator(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (a, b) = (args.text(0)?, args.text(1)?);
    check_room(a, b.len())?;
    out.reserve(a.len() + b.len());
    out.push_str(a);
    out.push_str(b);
    Ok(Value::Text(out))
}

/// `text || anything` and the reverse: by the cast to text, which writes booleans out.
fn concat_any(mut call: Call<'_>) -> SqlResult<Value<'_>> {
    push_as_text(&mut call, 0)?;
    push_as_text(&mut call, 1)?;
    check_room(call.out, 0)?;
    Ok(Value::Text(call.out))
}

fn cast_to_text(args: Args<'_>, at: usize, context: Context<'_, '_>) -> SqlResult<Datum> {
    let ty = context.arg_type(at, &args[at]);
    types::cast::cast(args[at].clone(), ty, SqlType::TEXT, true, context.settings)
}

fn concat_bytea(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (bytes_of(&args[0])?, bytes_of(&args[1])?);
    if a.len() + b.len() > BYTES_MAX {
        return Err(too_long());
    }
    Ok(Bytes::from([&a[..], &b[..]].concat()).put())
}

/// `concat(...)`.
fn concat(call: Call<'_>) -> SqlResult<Value<'_>> {
    join_arguments(call, 0, "")
}

/// `concat_ws(separator, ...)`.
fn concat_ws(call: Call<'_>) -> SqlResult<Value<'_>> {
    if call.args.is_null(0) {
        return Ok(Value::NULL);
    }
    let separator = call.args.text(0)?;
    join_arguments(call, 1, separator)
}

/// Joins the arguments from a place on.
fn join_arguments<'a>(call: Call<'a>, from: usize, separator: &str) -> SqlResult<Value<'a>> {
    // A NULL leaves no separator behind: `concat_ws(',', 'a', NULL, 'b')` is `a,b`.
    let Call { args, context, .. } = call;
    let present = (from..args.len()).filter(|at| !args.is_null(*at));
    join(call, present.map(|at| (args.value(at), args.type_of(at, context))), separator)
}

/// The texts of values with a separator between them.
pub(crate) fn join<'a>(
    Call { context, out, .. }: Call<'a>,
    parts: impl Iterator<Item = (Value<'a>, SqlType)>,
    separator: &str,
) -> SqlResult<Value<'a>> {
    for (at, (part, ty)) in parts.enumerate() {
        let separator = if at > 0 { separator } else { "" };
        let known = if let Value::Text(text) = part { text.len() } else { 0 };
        check_room(out, separator.len() + known)?;
        out.push_str(separator);
        part.format(ty, context.settings, out);
    }
    Ok(Value::Text(out))
}

fn to_hex(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(match &args[0] {
        Datum::Int4(value) => format!("{value:x}"),
        other => format!("{:x}", integer_of(other)?),
    })
}

fn to_bin(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(match &args[0] {
        Datum::Int4(value) => format!("{value:b}"),
        other => format!("{:b}", integer_of(other)?),
    })
}

fn to_oct(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(match &args[0] {
        Datum::Int4(value) => format!("{value:o}"),
        other => format!("{:o}", integer_of(other)?),
    })
}

/// An identifier, quoted when it would not be read back as it is.
pub fn quote_identifier(name: &str) -> String {
    grammar::keywords::quoted(name)
}

/// A string literal; backslashes make it an escape string.
pub(crate) fn quote_literal_text(text: &str) -> String {
    let prefix = if text.contains('\\') { "E" } else { "" };
    format!("{prefix}'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}

fn quote_ident(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    text_result(quote_identifier(text_of(&args[0])?))
}

/// The text of any value is that of the cast, which writes booleans out.
fn quote_literal(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let text = cast_to_text(args, 0, context)?;
    text_result(quote_literal_text(text_of(&text)?))
}

fn quote_nullable(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    if matches!(args[0], Datum::Null) {
        return text_result("NULL");
    }
    quote_literal(args, context)
}

fn encode(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let bytes = args.bytes(0)?;

    // PostgreSQL takes the names in any case: `'HEX'`.
    let name = args.text(1)?;
    match ["hex", "escape", "base64"].into_iter().find(|own| own.eq_ignore_ascii_case(name)) {
        Some("hex") => bytea::encode_hex(bytes, out),
        Some("escape") => bytes.iter().for_each(|byte| push_escaped(*byte, out)),
        Some(_) => base64_encode(bytes, out),
        None => return Err(unknown_encoding(name)),
    }

    Ok(Value::Text(out))
}

/// Appends a byte in the encoding `escape`.
fn push_escaped(byte: u8, out: &mut String) {
    // Only zero bytes, high bytes and the backslash are escaped here.
    match byte {
        0 | 0x80.. => out.push_str(&format!("\\{byte:03o}")),
        b'\\' => out.push_str("\\\\"),
        plain => out.push(char::from(plain)),
    }
}

fn decode(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let text = text_of(&args[0])?;
    let bytes = match text_of(&args[1])?.to_ascii_lowercase().as_str() {
        "hex" => bytea::decode_hex(text)?,
        "escape" => bytea::decode_escape(text)?,
        "base64" => base64_decode(text)?,
        _ => return Err(unknown_encoding(text_of(&args[1])?)),
    };
    Ok(Bytes::from(bytes).put())
}

fn unknown_encoding(name: &str) -> SqlError {
    invalid_parameter(format!("unrecognized encoding: \"{name}\""))
}

/// RFC 2045: a new line after every 76 characters, as in PostgreSQL also behind the last of them.
fn base64_encode(bytes: &[u8], out: &mut String) {
    const LINE_BYTES: usize = 57;
    let mut digits = [0; LINE_BYTES / 3 * 4];
    for line in bytes.chunks(LINE_BYTES) {
        let length = STANDARD.encode_slice(line, &mut digits).expect("a line has room");
        out.push_str(&String::from_utf8_lossy(&digits[..length]));
        if line.len() == LINE_BYTES {
            out.push('\n');
        }
    }
}

/// PostgreSQL reads on behind padding, which no decoder of the `base64` crate does.
fn base64_decode(text: &str) -> SqlResult<Vec<u8>> {
    let mut out = Vec::with_capacity(text.len() * 3 / 4);
    let (mut word, mut count) = (0u32, 0);
    // How many bytes four digits stand for: three until the first padding.
    let mut bytes = 3;

    // PostgreSQL ignores white space everywhere.
    for c in text.chars().filter(|c| !matches!(c, ' ' | '\t' | '\n' | '\r')) {
        let digit = if c == '=' {
            // As in PostgreSQL, the first one decides for all that follows, which may be more digits.
            if bytes == 3 {
                if count < 2 {
                    let message = "unexpected \"=\" while decoding base64 sequence";
                    return Err(invalid_parameter(message));
                }
                bytes = count - 1;
            }
            0
        } else {
            base64_digit(c)?
        };
        word = word << 6 | digit;
        count += 1;
        if count == 4 {
            out.extend_from_slice(&word.to_be_bytes()[1..=bytes]);
            (word, count) = (0, 0);
        }
    }

    if count != 0 {
        return Err(invalid_parameter("invalid base64 end sequence")
            .with_hint("Input data is missing padding, is truncated, or is otherwise corrupted."));
    }
    Ok(out)
}

/// The six bits that a character stands for.
fn base64_digit(c: char) -> SqlResult<u32> {
    let digit = base64::alphabet::STANDARD.as_str().find(c);
    digit.map(|digit| digit as u32).ok_or_else(|| {
        invalid_parameter(format!("invalid symbol \"{c}\" found while decoding base64 sequence"))
    })
}

const T: &[Oid] = &[TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("concat", &[ANY], TEXT, concat).variadic().null_aware().stable(),
    Function::borrowing("concat_ws", &[TEXT, ANY], TEXT, concat_ws)
        .variadic()
        .null_aware()
        .stable(),
    Function::borrowing("textcat", &[TEXT, TEXT], TEXT, concat_operator),
    Function::new("to_bin", &[INT4], TEXT, to_bin),
    Function::new("to_bin", &[INT8], TEXT, to_bin),
    Function::new("to_oct", &[INT4], TEXT, to_oct),
    Function::new("to_oct", &[INT8], TEXT, to_oct),
    Function::new("to_hex", &[INT4], TEXT, to_hex),
    Function::new("to_hex", &[INT8], TEXT, to_hex),
    Function::new("quote_ident", T, TEXT, quote_ident),
    Function::new("quote_ident.newer", &[INTERNAL], TEXT, |args, _| {
        let quoting = Quoting { version: types::PostgresVersion::V18, quotes_all: false };
        text_result(quoting.name(text_of(&args[0])?))
    }),
    Function::new("quote_ident.all", &[INTERNAL], TEXT, |args, context| {
        text_result(Quoting::of(context.settings).name(text_of(&args[0])?))
    })
    .stable(),
    Function::new("quote_literal", T, TEXT, quote_literal),
    Function::new("quote_literal", &[ANYELEMENT], TEXT, quote_literal).stable(),
    Function::new("quote_nullable", T, TEXT, quote_nullable).null_aware(),
    Function::new("quote_nullable", &[ANYELEMENT], TEXT, quote_nullable).null_aware().stable(),
    Function::borrowing("encode", &[BYTEA, TEXT], TEXT, encode),
    Function::new("decode", &[TEXT, TEXT], BYTEA, decode),
    Function::borrowing("text", &[BPCHAR], TEXT, trimmed),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::borrowing("||", TEXT, TEXT, TEXT, concat_operator),
    Operator::borrowing("||", TEXT, ANYNONARRAY, TEXT, concat_any).stable(),
    Operator::borrowing("||", ANYNONARRAY, TEXT, TEXT, concat_any).stable(),
    Operator::new("||", BYTEA, BYTEA, BYTEA, concat_bytea),
];
