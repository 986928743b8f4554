//! Assignments to parts of documents: `SET doc['list'][2] = …`.

use super::not_an_integer;
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::{integer_of, jsonb as jsonb_result, jsonb_of, texts};
use crate::{EvalContext, Function};
use types::oid::{INT8, JSONB, TEXT_ARRAY};
use types::{Datum, Jsonb, SqlError, SqlResult, sqlstate};

/// The document, a path, which steps of it are positions (a bit each), and the value. Objects and
/// arrays that are missing on the way are made, and NULLs fill an array up to the position.
pub static JSONB_ASSIGN: Function =
    Function::new("jsonb_assign", &[JSONB, TEXT_ARRAY, INT8, JSONB], JSONB, assign);

fn assign(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let positions = integer_of(&args[2])?;
    let mut path = Vec::new();
    for (at, step) in texts(&args[1])?.into_iter().enumerate() {
        let step =
            step.ok_or_else(|| null_not_allowed("jsonb subscript in assignment must not be null"))?;
        // Each bit says whether the step was written as a number.
        path.push((step, positions >> at.min(63) & 1 == 1));
    }
    jsonb_result(with_part(Some(jsonb_of(&args[0])?), &path, 1, jsonb_of(&args[3])?)?)
}

/// `depth`: the number of the path's first step, as errors count it.
fn with_part(
    before: Option<&Jsonb>,
    path: &[(&str, bool)],
    depth: usize,
    new: &Jsonb,
) -> SqlResult<Jsonb> {
    let Some(((step, is_position), rest)) = path.split_first() else { return Ok(new.clone()) };

    match before {
        // A part that does not exist becomes an array or an object, as its step asks for.
        None if *is_position => with_element(&[], step, rest, depth, new),
        None => with_member(&[], step, rest, depth, new),
        Some(Jsonb::Array(values)) => with_element(values, step, rest, depth, new),
        Some(Jsonb::Object(pairs)) => with_member(pairs, step, rest, depth, new),
        Some(_) => Err(step_into_scalar()),
    }
}

fn step_into_scalar() -> SqlError {
    invalid_parameter("cannot replace existing key")
        .with_detail("The path assumes key is a composite object, but it is a scalar value.")
}

fn with_member(
    pairs: &[(std::sync::Arc<str>, Jsonb)],
    name: &str,
    rest: &[(&str, bool)],
    depth: usize,
    new: &Jsonb,
) -> SqlResult<Jsonb> {
    let mut pairs = pairs.to_vec();

    // An assignment may add a member: `a['new'] = '1'`.
    let at = pairs.iter().position(|pair| *pair.0 == *name);
    let value = with_part(at.map(|at| &pairs[at].1), rest, depth + 1, new)?;
    match at {
        Some(at) => pairs[at].1 = value,
        None => pairs.push((name.into(), value)),
    }
    Ok(Jsonb::object(pairs))
}

fn with_element(
    values: &[Jsonb],
    step: &str,
    rest: &[(&str, bool)],
    depth: usize,
    new: &Jsonb,
) -> SqlResult<Jsonb> {
    let place = step.trim().parse::<i32>().map_err(|_| not_an_integer(depth, step))?;
    let place = i64::from(place);

    // Negative places count from the end.
    let at = if place < 0 { place + values.len() as i64 } else { place };
    let Ok(at) = usize::try_from(at) else {
        let message = format!("path element at position {depth} is out of range: {place}");
        return Err(invalid_parameter(message));
    };
    // A position far behind the end would fill the memory with NULLs.
    if at > values.len() + 10_000_000 {
        let message = "total size of jsonb array elements exceeds the maximum";
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message));
    }

    let value = with_part(values.get(at), rest, depth + 1, new)?;
    let mut values = values.to_vec();

    // The places between the old end and the new value become null.
    if at >= values.len() {
        values.resize(at + 1, Jsonb::Null);
    }
    values[at] = value;
    Ok(Jsonb::Array(values))
}
