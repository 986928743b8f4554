//! `||`, `-`, `#-`, `jsonb_set` and what else changes documents.

use super::delete::check_names;
use super::not_an_integer;
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::{Native, jsonb as jsonb_result, jsonb_of, texts};
use crate::{EvalContext, Function, Operator};
use types::jsonb::{Node, Writer};
use types::oid::*;
use types::{Datum, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// Objects merge, everything else joins as arrays.
fn concat(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (jsonb_of(&args[0])?, jsonb_of(&args[1])?);
    jsonb_result(|out| {
        if a.is_object() && b.is_object() {
            return out.object(|out| [a, b].iter().try_for_each(|own| out.members(own.members())));
        }
        out.array(|out| {
            // A value that is no array counts as an array of one.
            [a, b].into_iter().try_for_each(|own| match own.is_array() {
                true => out.elements(own.elements()),
                false => out.node(own),
            })
        })
    })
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
    Set(Node<'a>, bool),
    /// Inserts into an array, behind the place when the flag says so; creates in an object.
    Insert(Node<'a>, bool),
}

/// A change, and the way to its place.
#[derive(Clone, Copy)]
struct Route<'a> {
    path: &'a [Option<&'a str>],
    /// The steps that were taken.
    depth: usize,
    change: Change<'a>,
}

impl Route<'_> {
    /// Appends a value with the change made in it.
    fn write(self, value: Node<'_>, out: &mut Writer) -> SqlResult<()> {
        let Some(name) = self.path[self.depth] else {
            let position = self.depth + 1;
            return Err(null_not_allowed(format!("path element at position {position} is null")));
        };

        let next = Route { depth: self.depth + 1, ..self };
        match value.is_container() {
            _ if value.is_object() => out.object(|out| next.write_members(value, name, out)),
            true => out.array(|out| next.write_elements(value, name, out)),
            // A scalar has no parts: the path leads nowhere, and nothing changes.
            false => out.node(value),
        }
    }

    /// Only the last step of a path changes something. The others lead to its place.
    fn has_arrived(self) -> bool {
        self.depth == self.path.len()
    }

    fn write_members(self, object: Node<'_>, name: &str, out: &mut Writer) -> SqlResult<()> {
        let mut exists = false;
        for (key, value) in object.members() {
            exists |= key == name;
            match self.change {
                _ if key != name => out.key(key).and_then(|()| out.node(value))?,
                _ if !self.has_arrived() => out.key(key).and_then(|()| self.write(value, out))?,
                Change::Delete => {}
                Change::Set(new, _) => out.key(key).and_then(|()| out.node(new))?,
                Change::Insert(..) => {
                    return Err(invalid_parameter("cannot replace existing key")
                        .with_hint("Try using the function jsonb_set to replace key value."));
                }
            }
        }

        match self.change {
            Change::Set(new, true) | Change::Insert(new, _) if self.has_arrived() && !exists => {
                out.key(name).and_then(|()| out.node(new))
            }
            _ => Ok(()),
        }
    }

    fn write_elements(self, array: Node<'_>, name: &str, out: &mut Writer) -> SqlResult<()> {
        let place: i64 = name.trim().parse().map_err(|_| not_an_integer(self.depth, name))?;
        let found = place_in(place, array.count());

        // A place beyond the array means its nearest end.
        let at = found.unwrap_or(if place < 0 { 0 } else { array.count() });
        let mut rest = array.elements();
        rest.by_ref().take(at).try_for_each(|value| out.node(value))?;

        match (self.change, found.and_then(|_| rest.next())) {
            (_, Some(old)) if !self.has_arrived() => self.write(old, out)?,
            // Without this element the path leads nowhere.
            (_, None) if !self.has_arrived() => {}
            (Change::Delete, _) | (Change::Set(_, false), None) => {}
            (Change::Set(new, _), _) | (Change::Insert(new, _), None) => out.node(new)?,
            // The new element goes in front of this one, or behind it if the caller says so.
            (Change::Insert(new, after), Some(old)) => {
                let both = if after { [old, new] } else { [new, old] };
                both.into_iter().try_for_each(|value| out.node(value))?;
            }
        }
        out.elements(rest)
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
    if !value.is_container() {
        return Err(invalid_parameter(scalar_message));
    }

    let only_changes = matches!(change, Change::Delete | Change::Set(_, false));
    let path = texts(path)?;

    // An empty path names no place. An empty document has no place to change, so the path is not
    // followed.
    if path.is_empty() || value.count() == 0 && only_changes {
        return Ok(document.clone());
    }
    jsonb_result(|out| Route { path: &path, depth: 0, change }.write(value, out))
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
            args[2] = Datum::Jsonb(Node::NULL.into());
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
