//! `||`, `-`, `#-`, `jsonb_set` and what else changes documents.

use super::delete::check_names;
use super::{is_container, not_an_integer};
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::{Native, jsonb as jsonb_result, jsonb_of, texts};
use crate::{EvalContext, Function, Operator};
use types::oid::*;
use types::{Datum, Jsonb, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// Objects merge, everything else joins as arrays.
fn concat(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (jsonb_of(&args[0])?, jsonb_of(&args[1])?);
    jsonb_result(match (a, b) {
        (Jsonb::Object(a), Jsonb::Object(b)) => Jsonb::object(a.iter().chain(b).cloned().collect()),
        (a, b) => Jsonb::Array([as_elements(a), as_elements(b)].concat()),
    })
}

fn as_elements(value: &Jsonb) -> &[Jsonb] {
    match value {
        Jsonb::Array(values) => values,
        // A value that is no array counts as an array of one.
        other => std::slice::from_ref(other),
    }
}

/// The index of a place that may count from the end.
pub(super) fn place_in(place: i64, length: usize) -> Option<usize> {
    let at = if place < 0 { place + length as i64 } else { place };
    usize::try_from(at).ok().filter(|&at| at < length)
}

/// What is done at the end of a path.
#[derive(Clone, Copy)]
enum Change<'a> {
    Delete,
    /// Replaces; creates when the flag says so.
    Set(&'a Jsonb, bool),
    /// Inserts into an array, behind the place when the flag says so; creates in an object.
    Insert(&'a Jsonb, bool),
}

fn change_at(
    value: &Jsonb,
    path: &[Option<&str>],
    depth: usize,
    change: Change<'_>,
) -> SqlResult<Jsonb> {
    let Some(name) = path[depth] else {
        return Err(null_not_allowed(format!("path element at position {} is null", depth + 1)));
    };
    let last = depth + 1 == path.len();
    match value {
        Jsonb::Object(pairs) => change_member(value, pairs, name, path, depth, last, change),
        Jsonb::Array(values) => change_element(values, name, path, depth, last, change),
        // A scalar has no parts: the path leads nowhere, and nothing changes.
        other => Ok(other.clone()),
    }
}

type Pairs = [(std::sync::Arc<str>, Jsonb)];

fn change_member(
    value: &Jsonb,
    pairs: &Pairs,
    name: &str,
    path: &[Option<&str>],
    depth: usize,
    last: bool,
    change: Change<'_>,
) -> SqlResult<Jsonb> {
    let exists = value.get(name).is_some();

    // Only the last step of a path changes something. The others lead to its place.
    if !last {
        let changed = pairs.iter().map(|(key, inner)| {
            let inner = if **key == *name {
                change_at(inner, path, depth + 1, change)?
            } else {
                inner.clone()
            };
            Ok((key.clone(), inner))
        });
        return Ok(Jsonb::Object(changed.collect::<SqlResult<_>>()?));
    }

    let mut pairs = pairs.to_vec();
    match change {
        Change::Delete => pairs.retain(|pair| *pair.0 != *name),
        Change::Insert(..) if exists => {
            return Err(invalid_parameter("cannot replace existing key")
                .with_hint("Try using the function jsonb_set to replace key value."));
        }
        Change::Set(_, false) if !exists => {}
        // Of equal keys the last one counts, so this replaces the member if it exists.
        Change::Set(new, _) | Change::Insert(new, _) => pairs.push((name.into(), new.clone())),
    }

    // The keys must be sorted again, and each may stand there only once.
    Ok(Jsonb::object(pairs))
}

fn change_element(
    values: &[Jsonb],
    name: &str,
    path: &[Option<&str>],
    depth: usize,
    last: bool,
    change: Change<'_>,
) -> SqlResult<Jsonb> {
    let place: i64 = name.trim().parse().map_err(|_| not_an_integer(depth + 1, name))?;

    let at = place_in(place, values.len());
    let mut values = values.to_vec();
    if !last {
        // Without this element the path leads nowhere.
        if let Some(at) = at {
            values[at] = change_at(&values[at], path, depth + 1, change)?;
        }
        return Ok(Jsonb::Array(values));
    }

    change_at_end(&mut values, place, at, change);
    Ok(Jsonb::Array(values))
}

/// Changes the array in which a path ends. `at` is the index of the place, if the array has it.
fn change_at_end(values: &mut Vec<Jsonb>, place: i64, at: Option<usize>, change: Change<'_>) {
    // A place beyond the array means its nearest end.
    let beyond = if place < 0 { 0 } else { values.len() };
    match (change, at) {
        (Change::Delete, Some(at)) => drop(values.remove(at)),
        (Change::Delete, None) | (Change::Set(_, false), None) => {}
        (Change::Set(new, _), Some(at)) => values[at] = new.clone(),
        (Change::Set(new, true), None) => values.insert(beyond, new.clone()),
        // The new element goes in front of this one, or behind it if the caller says so.
        (Change::Insert(new, after), Some(at)) => {
            values.insert(at + usize::from(after), new.clone());
        }
        (Change::Insert(new, _), None) => values.insert(beyond, new.clone()),
    }
}

fn apply(
    document: &Datum,
    path: &Datum,
    change: Change<'_>,
    scalar_message: &str,
) -> SqlResult<Datum> {
    check_names(path)?;
    let value = jsonb_of(document)?;
    if !is_container(value) {
        return Err(invalid_parameter(scalar_message));
    }

    let only_changes = matches!(change, Change::Delete | Change::Set(_, false));
    let path = texts(path)?;

    // An empty path names no place. An empty document has no place to change, so the path is not
    // followed.
    if path.is_empty() || is_empty(value) && only_changes {
        return Ok(document.clone());
    }
    jsonb_result(change_at(value, &path, 0, change)?)
}

/// Whether a value is `[]` or `{}`.
fn is_empty(value: &Jsonb) -> bool {
    match value {
        Jsonb::Array(values) => values.is_empty(),
        Jsonb::Object(pairs) => pairs.is_empty(),
        _ => false,
    }
}

fn delete_path(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    apply(&args[0], &args[1], Change::Delete, "cannot delete path in scalar")
}

/// `jsonb_set(document, path, value [, create])`.
fn set(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let create = args.get(3).map_or(Ok(true), bool::get)?;
    let change = Change::Set(jsonb_of(&args[2])?, create);
    apply(&args[0], &args[1], change, "cannot set path in scalar")
}

/// `jsonb_set` that may be given NULL: `null_value_treatment` says what happens then.
fn set_lax(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    // Only the new value may be NULL. Any other NULL makes the result NULL, as for `jsonb_set`.
    if [0, 1, 3].iter().any(|at| matches!(args.get(*at), Some(Datum::Null))) {
        return Ok(Datum::Null);
    }
    if !matches!(args[2], Datum::Null) {
        // `jsonb_set` does not know the fifth argument.
        return set(&args[..args.len().min(4)], context);
    }

    let treatment = match args.get(4) {
        Some(Datum::Text(treatment)) => &**treatment,
        Some(_) => return Err(bad_treatment()),
        None => "use_json_null",
    };

    match treatment {
        "use_json_null" => {
            let mut args = args[..args.len().min(4)].to_vec();

            // The NULL of SQL becomes the null of JSON.
            args[2] = Datum::Jsonb(Jsonb::Null.into());
            set(&args, context)
        }
        // The member that would get the NULL is removed.
        "delete_key" => delete_path(&args[..2], context),
        "return_target" => Ok(args[0].clone()),
        "raise_exception" => Err(null_refused()),
        _ => Err(bad_treatment()),
    }
}

fn bad_treatment() -> SqlError {
    invalid_parameter(
        "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \
         \"raise_exception\"",
    )
}

fn null_refused() -> SqlError {
    null_not_allowed("JSON value must not be null")
        .with_detail("Exception was raised because null_value_treatment is \"raise_exception\".")
        .with_hint(
            "To avoid, either change the null_value_treatment argument or ensure that an \
             SQL NULL is not passed.",
        )
}

/// `jsonb_insert(document, path, value [, after])`.
fn insert(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let after = args.get(3).map_or(Ok(false), bool::get)?;
    let change = Change::Insert(jsonb_of(&args[2])?, after);
    apply(&args[0], &args[1], change, "cannot set path in scalar")
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("jsonb_concat", &[JSONB, JSONB], JSONB, concat),
    Function::new("jsonb_set", &[JSONB, TEXT_ARRAY, JSONB, BOOL], JSONB, set),
    Function::new("jsonb_set_lax", &[JSONB, TEXT_ARRAY, JSONB, BOOL, TEXT], JSONB, set_lax)
        .null_aware(),
    Function::new("jsonb_insert", &[JSONB, TEXT_ARRAY, JSONB, BOOL], JSONB, insert),
    Function::new("jsonb_delete_path", &[JSONB, TEXT_ARRAY], JSONB, delete_path),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::new("||", JSONB, JSONB, JSONB, concat),
    Operator::new("#-", JSONB, TEXT_ARRAY, JSONB, delete_path),
];
