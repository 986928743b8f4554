//! Arrays out of texts, and texts out of arrays.

use super::{Args, Context, result};
use crate::native::{optional_text, text_of};
use crate::set_rows::{no_rows, one_column};
use crate::text::join;
use crate::{Call, Function, SetRows, Value};
use types::array::check_size;
use types::oid::*;
use types::{Array, Datum, SqlResult, SqlType};

/// The text that stands for a NULL element, if the call has one.
fn text_for_null(args: Args<'_>) -> SqlResult<Option<&str>> {
    args.get(2).map_or(Ok(None), optional_text)
}

/// `array_to_string(array, separator [, null text])`.
fn array_to_string(call: Call<'_>) -> SqlResult<Value<'_>> {
    // Not declared strict, because the third argument may be NULL.
    let args = call.args;
    if args.is_null(0) || args.is_null(1) {
        return Ok(Value::NULL);
    }

    let array = args.array(0)?;
    let null_text = (args.len() > 2 && !args.is_null(2)).then(|| args.text(2)).transpose()?;
    let parts = array.values.iter().filter_map(|value| match value {
        // NULLs are left out, unless a text stands for them.
        Datum::Null => null_text.map(|text| (Value::Text(text), SqlType::TEXT)),
        value => Some((Value::of(value), SqlType::new(array.element_oid))),
    });
    join(call, parts, args.text(1)?)
}

/// The pieces of a text; a NULL delimiter cuts characters.
fn pieces(args: Args<'_>) -> SqlResult<Vec<Datum>> {
    let text = text_of(&args[0])?;
    let null_text = text_for_null(args)?;

    // `string_to_array('a,-', ',', '-')` makes NULL of the second piece.
    let piece = |piece: &str| match null_text {
        Some(null_text) if null_text == piece => Datum::Null,
        _ => Datum::Text(piece.into()),
    };

    // An empty text has no piece, not even an empty one.
    if text.is_empty() {
        return Ok(Vec::new());
    }

    // Each piece takes more memory than its text, so they are counted before they are made.
    Ok(match &args[1] {
        Datum::Null => {
            check_pieces(text, text.chars().count())?;
            text.chars().map(|c| piece(c.encode_utf8(&mut [0; 4]))).collect()
        }
        delimiter => match text_of(delimiter)? {
            // An empty delimiter does not cut.
            "" => vec![piece(text)],
            delimiter => {
                check_pieces(text, text.matches(delimiter).count())?;
                text.split(delimiter).map(piece).collect()
            }
        },
    })
}

/// Fails unless an array can hold so many pieces of a text, and there is memory for them.
fn check_pieces(text: &str, count: usize) -> SqlResult<()> {
    check_size(count)?;
    Ok(types::memory::need(text.len() + 2 * count * types::memory::VALUE_BYTES)?)
}

fn string_to_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    if matches!(args[0], Datum::Null) {
        return Ok(Datum::Null);
    }
    result(Array::one_dimensional(TEXT, pieces(args)?))
}

fn string_to_table(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    if matches!(args[0], Datum::Null) {
        return no_rows();
    }
    one_column(pieces(args)?.into_iter())
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::borrowing("array_to_string", &[ANYARRAY, TEXT], TEXT, array_to_string).stable(),
    Function::borrowing("array_to_string", &[ANYARRAY, TEXT, TEXT], TEXT, array_to_string)
        .null_aware()
        .stable(),
    Function::new("string_to_array", &[TEXT, TEXT], TEXT_ARRAY, string_to_array).null_aware(),
    Function::new("string_to_array", &[TEXT, TEXT, TEXT], TEXT_ARRAY, string_to_array).null_aware(),
    Function::set("string_to_table", &[TEXT, TEXT], TEXT, string_to_table).null_aware(),
    Function::set("string_to_table", &[TEXT, TEXT, TEXT], TEXT, string_to_table).null_aware(),
];
