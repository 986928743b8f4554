//! Numbers of bytes: `pg_size_bytes` reads `1.5 GB`, `pg_size_pretty` writes it, and
//! `pg_column_size` tells how many a value takes in PostgreSQL.

use crate::errors::invalid_parameter;
use crate::native::{has_null, integer_of, numeric_of, text as text_result, text_of};
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, Numeric, SqlError, SqlResult, SqlType, numeric, text};

const UNITS: &[(&str, u32)] =
    &[("bytes", 0), ("b", 0), ("kb", 10), ("mb", 20), ("gb", 30), ("tb", 40), ("pb", 50)];

/// Where a number ends that may begin with a sign.
fn number_end(text: &str, may_have_point: bool) -> usize {
    let digits_end = |from: usize| {
        let other = text[from..].find(|c: char| !c.is_ascii_digit());
        other.map_or(text.len(), |at| from + at)
    };
    let end = digits_end(usize::from(text.starts_with(['+', '-'])));
    match may_have_point && text[end..].starts_with('.') {
        true => digits_end(end + 1),
        false => end,
    }
}

fn size_bytes(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let input = text_of(&args[0])?;
    let trimmed = input.trim();

    let (number, unit) = trimmed.split_at(length_of_number(trimmed));
    if !number.contains(|c: char| c.is_ascii_digit()) {
        return Err(invalid_size(input));
    }

    let unit = unit.trim();
    let shift = match UNITS.iter().find(|(name, _)| unit.eq_ignore_ascii_case(name)) {
        Some((_, shift)) => *shift,
        None if unit.is_empty() => 0,
        None => return Err(invalid_unit(input, unit)),
    };

    product(number, 1i64 << shift, context)
}

fn invalid_size(input: &str) -> SqlError {
    invalid_parameter(format!("invalid size: \"{input}\""))
}

fn invalid_unit(input: &str, unit: &str) -> SqlError {
    invalid_size(input)
        .with_detail(format!("Invalid size unit: \"{unit}\"."))
        .with_hint("Valid units are \"bytes\", \"kB\", \"MB\", \"GB\", \"TB\", and \"PB\".")
}

fn length_of_number(trimmed: &str) -> usize {
    // The number, with an exponent where digits follow the letter.
    let mut end = number_end(trimmed, true);
    let behind = &trimmed[end..];
    if let Some(exponent) = behind.strip_prefix(['e', 'E']) {
        let digits = number_end(exponent, false);

        // Without digits the letter begins a unit.
        if exponent[..digits].contains(|c: char| c.is_ascii_digit()) {
            end += 1 + digits;
        }
    }
    end
}

fn product(number: &str, factor: i64, context: &EvalContext<'_>) -> SqlResult<Datum> {
    // In numerics, so that nothing is lost.
    let number = text::parse(SqlType::NUMERIC, number, context.settings)?;
    let factor = text::parse(SqlType::NUMERIC, &factor.to_string(), context.settings)?;
    let product = match crate::operator("*", NUMERIC, NUMERIC) {
        Some(times) => times.eval(&[number, factor], context)?,
        None => return Err(SqlError::internal("numerics cannot be multiplied")),
    };
    types::cast::cast(product, SqlType::NUMERIC, SqlType::INT8, true, context.settings)
}

/// Below this number of bytes, and of half units, the next unit is not used.
const BYTES_LIMIT: i64 = 10 * 1024;
const HALVES_LIMIT: i64 = 2 * BYTES_LIMIT - 1;

/// The unit that leaves at least ten of it. Half units are counted on the way, so that the last
/// step can round.
fn pretty(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let bytes = integer_of(&args[0])?;
    if bytes.unsigned_abs() < BYTES_LIMIT as u64 {
        return text_result(format!("{bytes} bytes"));
    }

    let half_rounded = |halves: i64| (halves + halves.signum()) / 2;

    // PostgreSQL counts half units, so that only the last step rounds.
    let mut halves = bytes / (1 << 9);
    for unit in ["kB", "MB", "GB", "TB"] {
        // `10239 kB` is still shown like this, and `10 MB` follows.
        if halves.abs() < HALVES_LIMIT {
            return text_result(format!("{} {unit}", half_rounded(halves)));
        }
        halves /= 1 << 10;
    }
    text_result(format!("{} PB", half_rounded(halves)))
}

/// The same for a numeric, whose digits behind the point are shown for bytes.
fn pretty_numeric(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let bytes = numeric_of(&args[0])?;
    let show = |value: &Numeric, unit: &str| {
        let value = Datum::Numeric(value.clone().into());
        let shown = text::to_string(&value, SqlType::NUMERIC, context.settings);
        text_result(format!("{shown} {unit}"))
    };
    if bytes.abs() < Numeric::from(BYTES_LIMIT) {
        return show(bytes, "bytes");
    }

    // Half a unit is rounded away from zero.
    let half_rounded = |halves: &Numeric| {
        let more = numeric::add(halves, &Numeric::from(if halves.signum() < 0 { -1 } else { 1 }))?;
        numeric::div_trunc(&more, &Numeric::from(2))
    };

    // 512 bytes are half a kB.
    let mut halves = numeric::div_trunc(bytes, &Numeric::from(1 << 9))?;
    for unit in ["kB", "MB", "GB", "TB"] {
        if halves.abs() < Numeric::from(HALVES_LIMIT) {
            return show(&half_rounded(&halves)?, unit);
        }
        halves = numeric::div_trunc(&halves, &Numeric::from(1 << 10))?;
    }
    show(&half_rounded(&halves)?, "PB")
}

/// `pg_column_size(any)`.
fn column_size(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(size_of(&args[0], context.arg_type(0, &args[0]), context) as i32))
}

/// Bytes in front of a value of no fixed length, which say how long it is.
const HEADER: usize = 4;

/// In a row one byte says so for values up to this length, header included.
const SHORT_MAX: usize = 127;

/// How many bytes a value takes in PostgreSQL's memory.
fn size_of(value: &Datum, ty: SqlType, context: &EvalContext<'_>) -> usize {
    let known = types::type_by_oid(types::base_oid(ty.oid));
    if let Some(length) = known.and_then(|known| usize::try_from(known.len).ok()) {
        return length;
    }

    match value {
        Datum::Text(text) => HEADER + text.len(),
        Datum::Bytea(bytes) => HEADER + bytes.len(),
        Datum::Numeric(_) => {
            // Its binary form has six bytes more in front of the same digits.
            let mut encoded = Vec::new();
            types::binary::encode(value, SqlType::NUMERIC, &mut encoded);
            HEADER + encoded.len() - 6
        }
        Datum::Array(array) => {
            let nulls = null_bitmap_size(&array.values);
            let head = 16 + 8 * array.dimensions.len();
            let head = if nulls > 0 { (head + nulls).next_multiple_of(8) } else { head };
            let element = SqlType::new(array.element_oid);
            laid_out(head, array.values.iter().map(|value| (value, element)), true, context)
        }
        Datum::Record(record) => {
            let nulls = null_bitmap_size(&record.values);
            let fields = record.fields().map(|(field, value)| (value, field.ty));

            // A row begins with 23 bytes, and its fields begin at a multiple of 8.
            laid_out((23 + nulls).next_multiple_of(8), fields, false, context)
        }
        other => HEADER + text::to_string(other, ty, context.settings).len(),
    }
}

fn null_bitmap_size(values: &[Datum]) -> usize {
    // A bit for each value says whether it is NULL. Without NULLs there are no bits.
    if has_null(values) { values.len().div_ceil(8) } else { 0 }
}

/// Where the last of some values ends that are written one after the other, each at a place that
/// its type allows. In an array the place behind the last one counts too.
fn laid_out<'a>(
    start: usize,
    values: impl Iterator<Item = (&'a Datum, SqlType)>,
    is_array: bool,
    context: &EvalContext<'_>,
) -> usize {
    let mut end = start;

    // A NULL takes no place: a bit in front stands for it.
    for (value, ty) in values.filter(|(value, _)| !matches!(value, Datum::Null)) {
        let known = types::type_by_oid(types::base_oid(ty.oid));
        let size = size_of(value, ty, context);

        // A short value of no fixed length may stand anywhere in a row.
        let short = size.saturating_sub(HEADER) + 1;
        if !is_array && known.as_ref().is_some_and(|known| known.len < 0) && short <= SHORT_MAX {
            end += short;
            continue;
        }

        // PostgreSQL's letters: char, short, double, and int for all others.
        let align = match known.map(|known| known.alignment()) {
            Some('c') => 1,
            Some('s') => 2,
            Some('d') => 8,
            _ => 4,
        };
        end = end.next_multiple_of(align) + size;
        if is_array {
            end = end.next_multiple_of(align);
        }
    }
    end
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_size_bytes", &[TEXT], INT8, size_bytes),
    Function::new("pg_size_pretty", &[INT8], TEXT, pretty),
    Function::new("pg_size_pretty", &[NUMERIC], TEXT, pretty_numeric),
    Function::new("pg_column_size", &[ANY], INT4, column_size).stable(),
];
