//! Lengths, positions, codes.

use crate::errors::invalid_parameter;
use crate::native::{bytes_of, int4_of, text as text_result};
use crate::{Call, EvalContext, Function, Value};
use types::oid::*;
use types::tuple::deferred_length;
use types::{Datum, SqlError, SqlResult, compare, sqlstate};

fn char_length(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(Value::from(args.text(0)?.chars().count() as i32))
}

/// `char(n)`: padding does not count.
fn bpchar_length(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(Value::from(compare::trim_pad(args.text(0)?).chars().count() as i32))
}

/// The planner lets a large value come as its reference, here and in [`bytea_length`].
fn octet_length(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let length = args.deferred_length(0).map_or_else(|| args.text(0).map(str::len), Ok)?;
    Ok(Value::from(length as i32))
}

fn bit_length(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(Value::from(args.text(0)?.len() as i32 * 8))
}

fn bytea_length(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let own = || bytes_of(&args[0]).map(|bytes| bytes.len());
    Ok(Datum::Int4(deferred_length(&args[0]).map_or_else(own, Ok)? as i32))
}

fn bytea_bit_length(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(bytes_of(&args[0])?.len() as i32 * 8))
}

/// Character position of the first occurrence, from 1; 0 when there is none.
fn strpos(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let (text, wanted) = (args.text(0)?, args.text(1)?);
    let position = text.find(wanted).map_or(0, |at| text[..at].chars().count() + 1);
    Ok(Value::from(position as i32))
}

fn bytea_position(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let (bytes, wanted) = (bytes_of(&args[0])?, bytes_of(&args[1])?);
    if wanted.is_empty() {
        return Ok(Datum::Int4(1));
    }
    let position = bytes.windows(wanted.len()).position(|window| window == &wanted[..]);
    Ok(Datum::Int4(position.map_or(0, |at| at as i32 + 1)))
}

/// The code point of the first character.
fn ascii(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(Value::from(args.text(0)?.chars().next().map_or(0, |c| c as i32)))
}

fn chr(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let code = int4_of(&args[0])?;
    let problem = |message: String| SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message);

    // A text of PostgreSQL cannot have this character.
    if code == 0 {
        return Err(problem("null character not permitted".to_owned()));
    }
    if code < 0 {
        return Err(invalid_parameter("character number must be positive"));
    }
    if code > 0x10_ffff {
        return Err(problem(format!("requested character too large for encoding: {code}")));
    }

    // Half of a surrogate pair is no character.
    let c = char::from_u32(code as u32)
        .ok_or_else(|| problem(format!("requested character not valid for encoding: {code}")))?;
    text_result(c.to_string())
}

fn starts_with(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(Value::from(args.text(0)?.starts_with(args.text(1)?)))
}

const T: &[Oid] = &[TEXT];
const TT: &[Oid] = &[TEXT, TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("length", T, INT4, char_length),
    Function::borrowing("length", &[BPCHAR], INT4, bpchar_length),
    Function::new("length", &[BYTEA], INT4, bytea_length),
    Function::borrowing("char_length", T, INT4, char_length),
    Function::borrowing("char_length", &[BPCHAR], INT4, bpchar_length),
    Function::borrowing("character_length", T, INT4, char_length),
    Function::borrowing("character_length", &[BPCHAR], INT4, bpchar_length),
    Function::borrowing("octet_length", T, INT4, octet_length),
    Function::borrowing("octet_length", &[BPCHAR], INT4, octet_length),
    Function::new("octet_length", &[BYTEA], INT4, bytea_length),
    Function::borrowing("bit_length", T, INT4, bit_length),
    Function::new("bit_length", &[BYTEA], INT4, bytea_bit_length),
    Function::borrowing("strpos", TT, INT4, strpos),
    Function::borrowing("position", TT, INT4, strpos),
    Function::new("position", &[BYTEA, BYTEA], INT4, bytea_position),
    Function::borrowing("ascii", T, INT4, ascii),
    Function::new("chr", &[INT4], TEXT, chr),
    Function::borrowing("starts_with", TT, BOOL, starts_with),
];
