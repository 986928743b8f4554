//! `jsonb_path_query` and its kin: functions and operators that take a `jsonpath`.

use super::path::{Goal, Item, can_be_silent, find, parsed, with_newer_forms};
use crate::errors::invalid_parameter;
use crate::native::{Native, jsonb_of, text_of};
use crate::set_rows::one_column;
use crate::{EvalContext, Function, Operator, SetRows};
use types::jsonb::{Node, View};
use types::oid::*;
use types::{Datum, Oid, Settings, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// What was found, and the error that ended the search if the caller wants to be spared it.
struct PathResult<'a> {
    items: Vec<Item<'a>>,
    error: Option<SqlError>,
}

/// Arguments: document, path, variables, silent. `session` lets the path use the session's zone.
/// `take` gets what was found.
fn search<T>(
    args: Args<'_>,
    goal: Goal,
    is_silent: bool,
    session: Option<&Settings>,
    take: impl FnOnce(PathResult<'_>) -> SqlResult<T>,
) -> SqlResult<T> {
    let path = parsed(text_of(&args[1])?)?;
    // An operator has no place for variables.
    let is_operator = is_silent && args.len() == 2;
    let none = if is_operator { Node::NULL } else { Node::EMPTY_OBJECT };
    let variables = args.get(2).map_or(Ok(none), jsonb_of)?;

    if !is_operator && !variables.is_object() {
        return Err(variables_not_an_object());
    }

    let is_silent = is_silent || asks_for_silence(args)?;
    let mut items = Vec::with_capacity(8);
    let error = match find(&path, jsonb_of(&args[0])?, (variables, None), session, goal, &mut items)
    {
        Ok(()) => None,
        // A lax search is content with what it has found before.
        Err(error) if can_be_silent(&error) && is_silent => Some(error),
        Err(error) => return Err(error),
    };
    take(PathResult { items, error })
}

fn variables_not_an_object() -> SqlError {
    invalid_parameter("\"vars\" argument is not an object")
        .with_detail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.")
}

/// The argument `silent`, which is false if the call does not have it.
fn asks_for_silence(args: Args<'_>) -> SqlResult<bool> {
    args.get(3).map_or(Ok(false), bool::get)
}

fn exists_in(found: PathResult<'_>) -> SqlResult<Datum> {
    Ok(found.error.map_or(Datum::Bool(!found.items.is_empty()), |_| Datum::Null))
}

fn matches_in(args: Args<'_>, is_silent: bool, session: Option<&Settings>) -> SqlResult<Datum> {
    let truth = search(args, Goal::Values, is_silent, session, |found| {
        let [item] = &found.items[..] else { return Ok(None) };
        Ok(match item.json() {
            Some(View::Bool(value)) => Some(Datum::Bool(value)),
            Some(View::Null) => Some(Datum::Null),
            _ => None,
        })
    })?;
    let is_silent = is_silent || asks_for_silence(args)?;

    match truth {
        Some(truth) => Ok(truth),
        // The operator `@@` gives NULL where the function reports an error.
        _ if is_silent => Ok(Datum::Null),
        _ => Err(SqlError::new(
            sqlstate::SINGLETON_SQL_JSON_ITEM_REQUIRED,
            "single boolean result is expected",
        )),
    }
}

fn exists_operator(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    search(args, Goal::Existence, true, None, exists_in)
}

fn match_operator(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    matches_in(args, true, None)
}

/// The functions, with the session's zone for times that have none or without.
struct Zone<const IS_USED: bool>;

impl<const IS_USED: bool> Zone<IS_USED> {
    fn session<'s>(context: &'s EvalContext<'_>) -> Option<&'s Settings> {
        IS_USED.then_some(context.settings)
    }

    fn exists(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
        search(args, Goal::Existence, false, Self::session(context), exists_in)
    }

    fn matches(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
        matches_in(args, false, Self::session(context))
    }

    fn query(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
        let values: Vec<Datum> =
            search(args, Goal::Values, false, Self::session(context), |found| {
                found.items.into_iter().map(document).collect()
            })?;
        one_column(values.into_iter())
    }

    fn query_array(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
        search(args, Goal::Values, false, Self::session(context), |found| {
            Item::array(&found.items).map(Datum::Jsonb)
        })
    }

    fn query_first(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
        search(args, Goal::Values, false, Self::session(context), |found| {
            found.items.into_iter().next().map_or(Ok(Datum::Null), document)
        })
    }
}

fn document(item: Item<'_>) -> SqlResult<Datum> {
    item.into_json().map(Datum::Jsonb)
}

type Plain = Zone<false>;
type Zoned = Zone<true>;

const PATH: &[Oid] = &[JSONB, JSONPATH, JSONB, BOOL];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("jsonb_path_exists", PATH, BOOL, Plain::exists),
    Function::new("jsonb_path_exists_tz", PATH, BOOL, Zoned::exists).stable(),
    Function::new("jsonb_path_match", PATH, BOOL, Plain::matches),
    Function::new("jsonb_path_match_tz", PATH, BOOL, Zoned::matches).stable(),
    Function::set("jsonb_path_query", PATH, JSONB, Plain::query),
    Function::set("jsonb_path_query_tz", PATH, JSONB, Zoned::query).stable(),
    Function::new("jsonb_path_query_array", PATH, JSONB, Plain::query_array),
    Function::new("jsonb_path_query_array_tz", PATH, JSONB, Zoned::query_array).stable(),
    Function::new("jsonb_path_query_first", PATH, JSONB, Plain::query_first),
    Function::new("jsonb_path_query_first_tz", PATH, JSONB, Zoned::query_first).stable(),
    Function::new("jsonpath.newer", &[INTERNAL], JSONPATH, |args, _| {
        Ok(Datum::Text(with_newer_forms(text_of(&args[0])?).into()))
    }),
    Function::new("jsonpath.ascii", &[INTERNAL], JSONPATH, |args, _| {
        Ok(Datum::Text([types::jsonpath::ASCII_MARK, text_of(&args[0])?].concat().into()))
    }),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("@?", JSONB, JSONPATH, exists_operator),
    Operator::test("@@", JSONB, JSONPATH, match_operator),
];
