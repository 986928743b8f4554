//! Objects out of arrays of keys and values: `jsonb_object`.

use crate::errors::{null_not_allowed, subscript_problem, wrong_dimensions};
use crate::native::{array_of, jsonb as jsonb_result, text as text_result};
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, jsonb};

type Args<'a> = &'a [Datum];

type Context<'a, 'b> = &'a EvalContext<'b>;

/// `jsonb_object(text[])`, keys and values alternating, or `jsonb_object(text[], text[])`.
fn object_pairs(args: Args<'_>) -> SqlResult<Vec<(&str, Option<&str>)>> {
    check_dimensions(args)?;

    let first = &array_of(&args[0])?.values;
    let (keys, values): (Vec<&Datum>, Vec<&Datum>) = match args.get(1) {
        Some(second) => {
            let second = &array_of(second)?.values;
            if first.len() != second.len() {
                return Err(subscript_problem("mismatched array dimensions"));
            }
            (first.iter().collect(), second.iter().collect())
        }
        None if first.len() % 2 == 1 => {
            return Err(subscript_problem("array must have even number of elements"));
        }
        None => first.chunks(2).map(|pair| (&pair[0], &pair[1])).unzip(),
    };

    keys.into_iter().zip(values).map(|(key, value)| member(key, value)).collect()
}

fn member<'a>(key: &'a Datum, value: &'a Datum) -> SqlResult<(&'a str, Option<&'a str>)> {
    match (key, value) {
        (Datum::Text(key), Datum::Text(value)) => Ok((key, Some(value))),
        // Only a value may be NULL.
        (Datum::Text(key), _) => Ok((key, None)),
        _ => Err(null_not_allowed("null value not allowed for object key")),
    }
}

fn check_dimensions(args: Args<'_>) -> SqlResult<()> {
    let dimensions = |datum: &Datum| Ok::<_, SqlError>(array_of(datum)?.dimensions.len());
    let columns = array_of(&args[0])?.dimensions.get(1).map(|columns| columns.length);
    match (dimensions(&args[0])?, args.get(1).map(dimensions).transpose()?) {
        // `{a,1,b,2}`, or the keys and the values in arrays of their own.
        (0 | 1, None | Some(0 | 1)) => {}
        // An array of two dimensions has a pair in each row.
        (2, None) if columns == Some(2) => {}
        (2, None) => return Err(subscript_problem("array must have two columns")),
        _ => return Err(wrong_dimensions()),
    }
    // An empty array has no dimension at all.
    if let Some(Datum::Array(values)) = args.get(1)
        && values.dimensions.len() != array_of(&args[0])?.dimensions.len()
    {
        return Err(wrong_dimensions());
    }
    Ok(())
}

fn jsonb_object(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let pairs = object_pairs(args)?;
    jsonb_result(|out| {
        out.object(|out| {
            pairs.into_iter().try_for_each(|(key, value)| {
                out.key(key)?;
                match value {
                    Some(text) => out.string(text),
                    None => out.null(),
                }
            })
        })
    })
}

fn json_object(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut out = String::from("{");
    for (at, (key, value)) in object_pairs(args)?.iter().enumerate() {
        if at > 0 {
            out.push_str(", ");
        }
        jsonb::escape(key, &mut out);

        // PostgreSQL puts a space on both sides of this colon.
        out.push_str(" : ");
        match value {
            Some(text) => jsonb::escape(text, &mut out),
            None => out.push_str("null"),
        }
    }
    out.push('}');
    text_result(out)
}

const A: &[Oid] = &[TEXT_ARRAY];

const AA: &[Oid] = &[TEXT_ARRAY, TEXT_ARRAY];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("json_object", A, JSON, json_object),
    Function::new("json_object", AA, JSON, json_object),
    Function::new("jsonb_object", A, JSONB, jsonb_object),
    Function::new("jsonb_object", AA, JSONB, jsonb_object),
];
