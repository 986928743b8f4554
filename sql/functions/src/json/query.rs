//! `jsonb_path_query` and its kin: functions and operators that take a `jsonpath`.

use super::path::{Goal, Item, can_be_silent, find, parsed, with_newer_forms};
use crate::errors::invalid_parameter;
use crate::native::{Native, jsonb as jsonb_result, jsonb_of, text_of};
use crate::set_rows::one_column;
use crate::{EvalContext, Function, Operator, SetRows};
use std::sync::Arc;
use types::oid::*;
use types::{Datum, Jsonb, Oid, Settings, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// What was found, and the error that ended the search if the caller wants to be spared it.
struct PathResult {
    items: Vec<Jsonb>,
    error: Option<SqlError>,
}

/// Arguments: document, path, variables, silent. `session` lets the path use the session's zone.
fn search(
    args: Args<'_>,
    goal: Goal,
    is_silent: bool,
    session: Option<&Settings>,
) -> SqlResult<PathResult> {
    let path = parsed(text_of(&args[1])?)?;
    // An operator has no place for variables.
    let is_operator = is_silent && args.len() == 2;
    let none = if is_operator { Jsonb::Null } else { Jsonb::Object(Vec::new()) };
    let variables = args.get(2).map_or(Ok(&none), jsonb_of)?;

    if !is_operator && !matches!(variables, Jsonb::Object(_)) {
        return Err(variables_not_an_object());
    }

    let is_silent = is_silent || asks_for_silence(args)?;
    let mut items = Vec::new();
    let error = match find(&path, jsonb_of(&args[0])?, (variables, None), session, goal, &mut items)
    {
        Ok(()) => None,
        // A lax search is content with what it has found before.
        Err(error) if can_be_silent(&error) && is_silent => Some(error),
        Err(error) => return Err(error),
    };
    let items = items.into_iter().map(Item::into_json).collect::<SqlResult<_>>()?;
    Ok(PathResult { items, error })
}

fn variables_not_an_object() -> SqlError {
    invalid_parameter("\"vars\" argument is not an object")
        .with_detail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.")
}

/// The argument `silent`, which is false if the call does not have it.
fn asks_for_silence(args: Args<'_>) -> SqlResult<bool> {
    args.get(3).map_or(Ok(false), bool::get)
}

fn exists_in(found: &PathResult) -> Datum {
    match &found.error {
        Some(_) => Datum::Null,
        None => Datum::Bool(!found.items.is_empty()),
    }
}

fn matches_in(args: Args<'_>, is_silent: bool, session: Option<&Settings>) -> SqlResult<Datum> {
    let found = search(args, Goal::Values, is_silent, session)?;
    let is_silent = is_silent || asks_for_silence(args)?;

    match found.items.as_slice() {
        [Jsonb::Bool(value)] => Ok(Datum::Bool(*value)),
        [Jsonb::Null] => Ok(Datum::Null),
        // The operator `@@` gives NULL where the function reports an error.
        _ if is_silent => Ok(Datum::Null),
        _ => Err(SqlError::new(
            sqlstate::SINGLETON_SQL_JSON_ITEM_REQUIRED,
            "single boolean result is expected",
        )),
    }
}

fn exists_operator(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(exists_in(&search(args, Goal::Existence, true, None)?))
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
        Ok(exists_in(&search(args, Goal::Existence, false, Self::session(context))?))
    }

    fn matches(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
        matches_in(args, false, Self::session(context))
    }

    fn query(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
        let items = search(args, Goal::Values, false, Self::session(context))?.items;
        one_column(items.into_iter().map(|item| Datum::Jsonb(Arc::new(item))))
    }

    fn query_array(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
        jsonb_result(Jsonb::Array(search(args, Goal::Values, false, Self::session(context))?.items))
    }

    fn query_first(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
        let items = search(args, Goal::Values, false, Self::session(context))?.items;
        items.into_iter().next().map_or(Ok(Datum::Null), jsonb_result)
    }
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
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::test("@?", JSONB, JSONPATH, exists_operator),
    Operator::test("@@", JSONB, JSONPATH, match_operator),
];
