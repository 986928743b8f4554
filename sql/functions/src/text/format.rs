//! `format`.

use super::build::quote_literal_text;
use super::check_room;
use crate::declare::Args;
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::{Call, EvalContext, Function, Value};
use std::borrow::Cow;
use types::oid::*;
use types::{SqlError, SqlResult, sqlstate};

/// One `%` specification.
#[derive(Default)]
struct Specification {
    position: Option<usize>,
    left: bool,
    width: Width,
}

#[derive(Default)]
enum Width {
    #[default]
    None,
    Fixed(i64),
    /// `*` or `*n$`: an argument says.
    Argument(Option<usize>),
}

/// A `%` begins no valid specification.
fn invalid_specifier(message: &str) -> SqlError {
    invalid_parameter(message).with_hint("For a single \"%\" use \"%%\".")
}

fn unterminated() -> SqlError {
    invalid_specifier("unterminated format() type specifier")
}

fn too_few_arguments() -> SqlError {
    invalid_parameter("too few arguments for format()")
}

/// `format(text, ...)`.
fn format(Call { args, context, out }: Call<'_>) -> SqlResult<Value<'_>> {
    if args.is_null(0) {
        return Ok(Value::NULL);
    }

    // The first argument is the template itself.
    let mut next = 1;
    let mut rest = args.text(0)?;
    while let Some(at) = rest.find('%') {
        out.push_str(&rest[..at]);
        rest = &rest[at + 1..];
        if let Some(after) = rest.strip_prefix('%') {
            out.push('%');
            rest = after;
            continue;
        }

        let (specification, after) = parse(rest)?;
        let kind = after.chars().next().ok_or_else(unterminated)?;
        rest = &after[kind.len_utf8()..];
        if !matches!(kind, 's' | 'I' | 'L') {
            return Err(invalid_specifier(&format!(
                "unrecognized format() type specifier \"{kind}\""
            )));
        }

        // An argument for the width comes before the value.
        let width = width_of(&specification, args, &mut next, context)?;
        let at = take_place(specification.position, &mut next);

        // Arguments that are left over are no error.
        if at >= args.len() {
            return Err(too_few_arguments());
        }
        let piece = convert(kind, args, at, context)?;
        pad(&piece, width, specification.left, out)?;
    }

    out.push_str(rest);
    Ok(Value::Text(out))
}

/// `[n$][-][width]`.
fn parse(text: &str) -> SqlResult<(Specification, &str)> {
    let mut specification = Specification::default();
    // A number in front is the place of an argument if `$` follows, and the width otherwise.
    let (number, mut rest) = digits(text)?;
    if let (Some(position), Some(after)) = (number, rest.strip_prefix('$')) {
        specification.position = Some(argument_number(position)?);
        rest = after;
    } else if let Some(width) = number {
        specification.width = Width::Fixed(width);
        return Ok((specification, rest));
    }

    // PostgreSQL allows several of them.
    while let Some(after) = rest.strip_prefix('-') {
        specification.left = true;
        rest = after;
    }

    // `%*s` takes its width from the next argument, and `%*2$s` from the second one.
    if let Some(after) = rest.strip_prefix('*') {
        (specification.width, rest) = width_argument(after)?;
        return Ok((specification, rest));
    }

    let (width, tail) = digits(rest)?;
    if let Some(width) = width {
        specification.width = Width::Fixed(width);
    }
    Ok((specification, tail))
}

/// The argument that a `*` names, and the text behind it.
fn width_argument(after: &str) -> SqlResult<(Width, &str)> {
    let (number, tail) = digits(after)?;
    match (number, tail.strip_prefix('$')) {
        (Some(position), Some(end)) => Ok((Width::Argument(Some(argument_number(position)?)), end)),
        (Some(_), None) => Err(invalid_parameter("width argument position must be ended by \"$\"")),
        (None, _) => Ok((Width::Argument(None), after)),
    }
}

fn argument_number(position: i64) -> SqlResult<usize> {
    if position == 0 {
        return Err(invalid_parameter(
            "format specifies argument 0, but arguments are numbered from 1",
        ));
    }
    Ok(position as usize)
}

fn digits(text: &str) -> SqlResult<(Option<i64>, &str)> {
    let end = text.bytes().take_while(u8::is_ascii_digit).count();
    if end == 0 {
        return Ok((None, text));
    }
    let number: i32 = text[..end].parse().map_err(|_| {
        SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, "number is out of range")
    })?;

    // A kind has to follow the number: `%5s`.
    if end == text.len() {
        return Err(unterminated());
    }
    Ok((Some(i64::from(number)), &text[end..]))
}

/// The number of the argument to use. `next` is the one behind the last that was used.
fn take_place(position: Option<usize>, next: &mut usize) -> usize {
    let at = position.unwrap_or(*next);

    // After a numbered argument the count goes on from there.
    *next = at + 1;
    at
}

fn width_of(
    specification: &Specification,
    args: Args<'_>,
    next: &mut usize,
    context: &EvalContext<'_>,
) -> SqlResult<i64> {
    let at = match specification.width {
        Width::None => return Ok(0),
        Width::Fixed(width) => return Ok(width),
        // The arguments behind this one come next.
        Width::Argument(position) => take_place(position, next),
    };

    if at >= args.len() {
        return Err(too_few_arguments());
    }
    // A NULL stands for no width.
    if args.is_null(at) {
        return Ok(0);
    }
    let text = shown(args, at, context);
    text.trim().parse().map_err(|_| SqlError::invalid_text("integer", &text))
}

/// The text of an argument of any type, by its output function.
fn shown<'a>(args: Args<'a>, at: usize, context: &EvalContext<'_>) -> Cow<'a, str> {
    args.value(at).to_text(args.type_of(at, context), context.settings)
}

fn convert<'a>(
    kind: char,
    args: Args<'a>,
    at: usize,
    context: &EvalContext<'_>,
) -> SqlResult<Cow<'a, str>> {
    if args.is_null(at) {
        return match kind {
            's' => Ok("".into()),
            // Without quotes, because `'NULL'` would be a text.
            'L' => Ok("NULL".into()),
            _ => Err(null_not_allowed("null values cannot be formatted as an SQL identifier")),
        };
    }

    let text = shown(args, at, context);
    Ok(match kind {
        // `%s` takes the text as it is.
        's' => text,
        'I' => grammar::keywords::Quoting::of(context.settings).name(&text).into(),
        _ => quote_literal_text(&text).into(),
    })
}

/// A negative width pads on the right, as the flag does.
fn pad(piece: &str, width: i64, left: bool, out: &mut String) -> SqlResult<()> {
    let missing = (width.unsigned_abs() as usize).saturating_sub(piece.chars().count());
    check_room(out, missing.saturating_add(piece.len()))?;

    let blanks = || std::iter::repeat_n(' ', missing);
    if left || width < 0 {
        out.push_str(piece);
        out.extend(blanks());
    } else {
        out.extend(blanks());
        out.push_str(piece);
    }
    Ok(())
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("format", &[TEXT], TEXT, format).null_aware().stable(),
    Function::borrowing("format", &[TEXT, ANY], TEXT, format).variadic().null_aware().stable(),
];
