//! Functions and operators of `bit` and `bit varying`, whose digits are kept as text.

use super::errors::{invalid_parameter, negative_length, subscript_problem};
use super::native::{int4_of, text as digits_result, text_of};
use super::{EvalContext, Function, Operator};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// Combines the digits of two strings of one length.
pub(super) fn combine(
    args: Args<'_>,
    verb: &str,
    digit: impl Fn(bool, bool) -> bool,
) -> SqlResult<Datum> {
    let (a, b) = (text_of(&args[0])?, text_of(&args[1])?);
    if a.len() != b.len() {
        let message = format!("cannot {verb} bit strings of different sizes");
        return Err(SqlError::new(sqlstate::STRING_DATA_LENGTH_MISMATCH, message));
    }
    let both = a.bytes().zip(b.bytes());
    let digits = both.map(|(a, b)| if digit(a == b'1', b == b'1') { '1' } else { '0' });
    digits_result(digits.collect::<String>())
}

fn and(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    combine(args, "AND", |a, b| a && b)
}

fn or(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    combine(args, "OR", |a, b| a || b)
}

fn xor(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    combine(args, "XOR", |a, b| a != b)
}

fn not(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let flipped = text_of(&args[0])?.chars().map(|digit| if digit == '1' { '0' } else { '1' });
    digits_result(flipped.collect::<String>())
}

/// Moves the digits to the left (or right, below zero) and keeps the length.
fn shift(digits: &str, places: i64) -> String {
    let length = digits.len();

    // No more digits can go than there are.
    let gone = (places.unsigned_abs() as usize).min(length);
    let zeros = "0".repeat(gone);
    match places >= 0 {
        true => format!("{}{zeros}", &digits[gone..]),
        false => format!("{zeros}{}", &digits[..length - gone]),
    }
}

fn shift_left(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    digits_result(shift(text_of(&args[0])?, i64::from(int4_of(&args[1])?)))
}

fn shift_right(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    digits_result(shift(text_of(&args[0])?, -i64::from(int4_of(&args[1])?)))
}

fn concatenate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    digits_result(format!("{}{}", text_of(&args[0])?, text_of(&args[1])?))
}

fn length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(text_of(&args[0])?.len() as i32))
}

fn octet_length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(text_of(&args[0])?.len().div_ceil(8) as i32))
}

fn count(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int8(text_of(&args[0])?.bytes().filter(|digit| *digit == b'1').count() as i64))
}

/// The digits from a place (1 is the first) on, as many as wanted.
fn part(digits: &str, from: i64, length: Option<i64>) -> SqlResult<&str> {
    if length.is_some_and(|length| length < 0) {
        return Err(negative_length());
    }
    let end = length.map_or(digits.len() as i64, |length| from - 1 + length);

    // Places in front of the first digit count too: `substring(B'101' from 0 for 2)` is `1`.
    let clamp = |place: i64| place.clamp(0, digits.len() as i64) as usize;
    Ok(digits.get(clamp(from - 1)..clamp(end)).unwrap_or_default())
}

fn substring(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let length = args.get(2).map(int4_of).transpose()?.map(i64::from);
    digits_result(part(text_of(&args[0])?, i64::from(int4_of(&args[1])?), length)?)
}

fn overlay(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (digits, new) = (text_of(&args[0])?, text_of(&args[1])?);
    let from = i64::from(int4_of(&args[2])?);
    let length = args.get(3).map_or(Ok(new.len() as i32), int4_of)?;
    if from <= 0 {
        return Err(negative_length());
    }

    let before = part(digits, 1, Some(from - 1))?;
    let behind = part(digits, from + i64::from(length), None)?;
    digits_result(format!("{before}{new}{behind}"))
}

fn position(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let digits = text_of(&args[0])?;
    let found = digits.find(text_of(&args[1])?).filter(|_| !digits.is_empty());
    Ok(Datum::Int4(found.map_or(0, |at| at as i32 + 1)))
}

/// The place of a digit, counted from 0 on the left.
fn place(digits: &str, at: i32) -> SqlResult<usize> {
    usize::try_from(at).ok().filter(|at| *at < digits.len()).ok_or_else(|| {
        let last = digits.len() as i64 - 1;
        subscript_problem(format!("bit index {at} out of valid range (0..{last})"))
    })
}

fn get_bit(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let digits = text_of(&args[0])?;
    let at = place(digits, int4_of(&args[1])?)?;
    Ok(Datum::Int4(i32::from(digits.as_bytes()[at] == b'1')))
}

fn set_bit(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    // The first digit has the number 0 here, unlike in `substring`.
    let (digits, new) = (text_of(&args[0])?, int4_of(&args[2])?);
    let at = place(digits, int4_of(&args[1])?)?;
    let digit = u8::from(new_bit(new)?);
    digits_result(format!("{}{digit}{}", &digits[..at], &digits[at + 1..]))
}

/// Whether `set_bit` is asked to set a bit, not to clear it.
pub(super) fn new_bit(number: i32) -> SqlResult<bool> {
    match number {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(invalid_parameter("new bit must be 0 or 1")),
    }
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("length", &[BIT], INT4, length),
    Function::new("octet_length", &[BIT], INT4, octet_length),
    Function::new("bit_length", &[BIT], INT4, length),
    Function::new("bit_count", &[BIT], INT8, count),
    Function::new("substring", &[BIT, INT4], BIT, substring),
    Function::new("substring", &[BIT, INT4, INT4], BIT, substring),
    Function::new("overlay", &[BIT, BIT, INT4], BIT, overlay),
    Function::new("overlay", &[BIT, BIT, INT4, INT4], BIT, overlay),
    Function::new("position", &[BIT, BIT], INT4, position),
    Function::new("get_bit", &[BIT, INT4], INT4, get_bit),
    Function::new("set_bit", &[BIT, INT4, INT4], BIT, set_bit),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("&", BIT, BIT, BIT, and),
    Operator::new("|", BIT, BIT, BIT, or),
    Operator::new("#", BIT, BIT, BIT, xor),
    Operator::prefix("~", BIT, BIT, not),
    Operator::new("<<", BIT, INT4, BIT, shift_left),
    Operator::new(">>", BIT, INT4, BIT, shift_right),
    Operator::new("||", VARBIT, VARBIT, VARBIT, concatenate),
];
