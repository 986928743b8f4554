//! Assignments to parts of documents: `SET doc['list'][2] = …`.

use super::not_an_integer;
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::{integer_of, jsonb as jsonb_result, jsonb_of, texts};
use crate::{EvalContext, Function};
use types::jsonb::{Node, Writer};
use types::oid::{INT8, JSONB, TEXT_ARRAY};
use types::{Datum, SqlError, SqlResult, sqlstate};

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
    jsonb_result(|out| with_part(Some(jsonb_of(&args[0])?), &path, 1, jsonb_of(&args[3])?, out))
}

/// `depth`: the number of the path's first step, as errors count it.
fn with_part(
    before: Option<Node<'_>>,
    path: &[(&str, bool)],
    depth: usize,
    new: Node<'_>,
    out: &mut Writer,
) -> SqlResult<()> {
    let Some(((step, is_position), rest)) = path.split_first() else { return out.node(new) };

    // A part that does not exist becomes an array or an object, as its step asks for.
    let before =
        before.unwrap_or(if *is_position { Node::EMPTY_ARRAY } else { Node::EMPTY_OBJECT });
    match before.is_container() {
        _ if before.is_array() => {
            out.array(|out| with_element(before, step, rest, depth, new, out))
        }
        true => out.object(|out| with_member(before, step, rest, depth, new, out)),
        false => Err(step_into_scalar()),
    }
}

fn step_into_scalar() -> SqlError {
    invalid_parameter("cannot replace existing key")
        .with_detail("The path assumes key is a composite object, but it is a scalar value.")
}

fn with_member(
    object: Node<'_>,
    name: &str,
    rest: &[(&str, bool)],
    depth: usize,
    new: Node<'_>,
    out: &mut Writer,
) -> SqlResult<()> {
    // Of equal keys the last one counts, so this replaces the member if it exists.
    out.members(object.members())?;
    out.key(name)?;
    with_part(object.get(name), rest, depth + 1, new, out)
}

fn with_element(
    array: Node<'_>,
    step: &str,
    rest: &[(&str, bool)],
    depth: usize,
    new: Node<'_>,
    out: &mut Writer,
) -> SqlResult<()> {
    let place = step.trim().parse::<i32>().map_err(|_| not_an_integer(depth, step))?;
    let place = i64::from(place);

    // Negative places count from the end.
    let at = if place < 0 { place + array.count() as i64 } else { place };
    let Ok(at) = usize::try_from(at) else {
        let message = format!("path element at position {depth} is out of range: {place}");
        return Err(invalid_parameter(message));
    };
    // A position far behind the end would fill the memory with NULLs.
    if at > array.count() + 10_000_000 {
        let message = "total size of jsonb array elements exceeds the maximum";
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message));
    }

    // The places between the old end and the new value become null.
    let mut values = array.elements();
    (0..at).try_for_each(|_| out.node(values.next().unwrap_or(Node::NULL)))?;
    with_part(values.next(), rest, depth + 1, new, out)?;
    out.elements(values)
}
