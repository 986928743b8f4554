//! pgvector's `vector` and `halfvec`: floats of four or two bytes, one after the other, the low byte first.

use crate::{Datum, Oid, SqlError, SqlResult, float, oid, sqlstate};
use half::f16;

pub const DIMENSIONS_MAX: usize = 16_000;

pub fn name(type_oid: Oid) -> &'static str {
    if type_oid == oid::HALFVEC { "halfvec" } else { "vector" }
}

pub fn bad_data(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::DATA_EXCEPTION, message.into())
}

/// The numbers of a value.
pub fn read(bytes: &[u8], type_oid: Oid) -> Vec<f32> {
    match type_oid {
        oid::HALFVEC => {
            bytes.as_chunks().0.iter().map(|half| f16::from_le_bytes(*half).to_f32()).collect()
        }
        _ => bytes.as_chunks().0.iter().map(|float| f32::from_le_bytes(*float)).collect(),
    }
}

/// The value of numbers, unless they cannot be one.
pub fn make(numbers: &[f32], type_oid: Oid) -> SqlResult<Datum> {
    let name = name(type_oid);
    match numbers {
        [] => return Err(bad_data(format!("{name} must have at least 1 dimension"))),
        _ if numbers.len() > DIMENSIONS_MAX => {
            return Err(SqlError::new(
                sqlstate::PROGRAM_LIMIT_EXCEEDED,
                format!("{name} cannot have more than {DIMENSIONS_MAX} dimensions"),
            ));
        }
        _ if numbers.iter().any(|number| number.is_nan()) => {
            return Err(bad_data(format!("NaN not allowed in {name}")));
        }
        _ if numbers.iter().any(|number| number.is_infinite()) => {
            return Err(bad_data(format!("infinite value not allowed in {name}")));
        }
        _ => {}
    }

    if type_oid != oid::HALFVEC {
        return Ok(Datum::Bytea(numbers.iter().flat_map(|number| number.to_le_bytes()).collect()));
    }
    match numbers.iter().find(|number| f16::from_f32(**number).is_infinite()) {
        Some(large) => Err(out_of_range(&large.to_string(), type_oid)),
        None => Ok(Datum::Bytea(
            numbers.iter().flat_map(|number| f16::from_f32(*number).to_le_bytes()).collect(),
        )),
    }
}

fn out_of_range(text: &str, type_oid: Oid) -> SqlError {
    SqlError::new(
        sqlstate::NUMERIC_VALUE_OUT_OF_RANGE,
        format!("\"{text}\" is out of range for type {}", name(type_oid)),
    )
}

pub(crate) fn parse(input: &str, type_oid: Oid) -> SqlResult<Datum> {
    let invalid = || SqlError::invalid_text(name(type_oid), input);
    let inside = input
        .trim_ascii()
        .strip_prefix('[')
        .ok_or_else(|| invalid().with_detail("Vector contents must start with \"[\"."))?;
    let (inside, behind) = inside.split_once(']').ok_or_else(invalid)?;
    if !behind.is_empty() {
        return Err(invalid().with_detail("Junk after closing right brace."));
    }

    let mut numbers = Vec::new();
    for text in inside
        .split(',')
        .map(str::trim_ascii)
        .filter(|_| !inside.trim_ascii().is_empty())
        .take(DIMENSIONS_MAX + 1)
    {
        let number: f32 = text.parse().map_err(|_| invalid())?;
        if number.is_infinite() && text.contains(|c: char| c.is_ascii_digit()) {
            return Err(out_of_range(text, type_oid));
        }
        numbers.push(number);
    }
    make(&numbers, type_oid)
}

pub(crate) fn format(bytes: &[u8], type_oid: Oid, out: &mut String) {
    for (at, number) in read(bytes, type_oid).into_iter().enumerate() {
        out.push(if at == 0 { '[' } else { ',' });
        float::format_float4(number, 1, out);
    }
    out.push(']');
}

fn width(type_oid: Oid) -> usize {
    if type_oid == oid::HALFVEC { 2 } else { 4 }
}

/// The binary form: the dimensions, two unused bytes, and the numbers with the high byte first.
pub(crate) fn decode(input: &[u8], type_oid: Oid) -> SqlResult<Datum> {
    match input {
        [high, low, 0, 0, rest @ ..]
            if usize::from(u16::from_be_bytes([*high, *low])) * width(type_oid) == rest.len() =>
        {
            let turned: Vec<u8> = rest
                .chunks(width(type_oid))
                .flat_map(|number| number.iter().rev().copied())
                .collect();
            make(&read(&turned, type_oid), type_oid)
        }
        _ => Err(SqlError::new(
            sqlstate::INVALID_BINARY_REPRESENTATION,
            "incorrect binary data format",
        )),
    }
}

pub(crate) fn encode(bytes: &[u8], type_oid: Oid, out: &mut Vec<u8>) {
    out.extend(((bytes.len() / width(type_oid)) as u16).to_be_bytes());
    out.extend([0, 0]);
    out.extend(bytes.chunks(width(type_oid)).flat_map(|number| number.iter().rev()));
}

/// Of `vector(3)`.
pub(crate) fn typmod(type_oid: Oid, arguments: &[i32]) -> SqlResult<i32> {
    let problem = match arguments {
        [..=0] => format!("dimensions for type {} must be at least 1", name(type_oid)),
        [dimensions] if *dimensions as usize <= DIMENSIONS_MAX => return Ok(*dimensions),
        [_] => format!("dimensions for type {} cannot exceed {DIMENSIONS_MAX}", name(type_oid)),
        _ => "invalid type modifier".to_owned(),
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, problem))
}

pub(crate) fn check_dimensions(bytes: &[u8], type_oid: Oid, wanted: i32) -> SqlResult<()> {
    match bytes.len() / width(type_oid) {
        found if found == wanted as usize => Ok(()),
        found => Err(bad_data(format!("expected {wanted} dimensions, not {found}"))),
    }
}
