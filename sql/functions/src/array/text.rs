//! Arrays out of texts, and texts out of arrays.

use super::{Args, Context, result};
use crate::native::{array_of, optional_text, text_of};
use crate::set_rows::{no_rows, one_column};
use crate::text::joined;
use crate::{Function, SetRows};
use types::array::check_size;
use types::oid::*;
use types::{Array, Datum, SqlResult, SqlType};

fn shown(value: &Datum, element: SqlType, context: Context<'_, '_>) -> String {
    types::text::to_string(value, element, context.settings)
}

/// The text that stands for a NULL element, if the call has one.
fn text_for_null(args: Args<'_>) -> SqlResult<Option<&str>> {
    args.get(2).map_or(Ok(None), optional_text)
}

/// `array_to_string(array, separator [, null text])`.
fn array_to_string(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    // Not declared strict, because the third argument may be NULL.
    if matches!(args[0], Datum::Null) || matches!(args[1], Datum::Null) {
        return Ok(Datum::Null);
    }

    let array = array_of(&args[0])?;
    let element = SqlType::new(array.element_oid);
    let null_text = text_for_null(args)?;

    let parts = array.values.iter().filter_map(|value| match value {
        // NULLs are left out, unless a text stands for them.
        Datum::Null => null_text.map(str::to_owned),
        value => Some(shown(value, element, context)),
    });
    joined(parts, text_of(&args[1])?)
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
    Function::new("array_to_string", &[ANYARRAY, TEXT], TEXT, array_to_string).stable(),
    Function::new("array_to_string", &[ANYARRAY, TEXT, TEXT], TEXT, array_to_string)
        .null_aware()
        .stable(),
    Function::new("string_to_array", &[TEXT, TEXT], TEXT_ARRAY, string_to_array).null_aware(),
    Function::new("string_to_array", &[TEXT, TEXT, TEXT], TEXT_ARRAY, string_to_array).null_aware(),
    Function::set("string_to_table", &[TEXT, TEXT], TEXT, string_to_table).null_aware(),
    Function::set("string_to_table", &[TEXT, TEXT, TEXT], TEXT, string_to_table).null_aware(),
];
