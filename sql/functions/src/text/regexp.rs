//! `~` and the `regexp_*` functions.

use super::engine::RegexMatch;
use super::regex_cache::{compile, has_match};
use super::regex_flags::Flags;
use super::{Args, Context};
use crate::errors::invalid_parameter;
use crate::native::{int4_of, plain_array, text_of};
use crate::set_rows::one_column;
use crate::{Call, Function, Operator, SetRows, Value};
use types::oid::*;
use types::{Datum, SqlError, SqlResult};

/// `like_regex` of a jsonpath, with the flags of XQuery.
pub(crate) fn like_regex(text: &str, pattern: &str, flags: &str, is_c: bool) -> SqlResult<bool> {
    if let Some(unknown) = flags.chars().find(|flag| !"ismq".contains(*flag)) {
        return Err(SqlError::not_supported(format!("XQuery flag \"{unknown}\" of like_regex")));
    }

    let has = |flag: char| flags.contains(flag);
    let flags = Flags {
        case_insensitive: has('i'),
        // Only with `s` the dot matches a new line.
        newline_stops: !has('s') && !has('q'),
        line_anchors: has('m') && !has('q'),
        literal: has('q'),
        is_c,
        ..Flags::default()
    };
    has_match(pattern, flags, text)
}

/// `None` without a match; else the text of the first group, if that has taken part.
pub fn regex_first_group(text: &str, pattern: &str) -> SqlResult<Option<Option<String>>> {
    let found = compile(pattern, Flags::default(), text)?.find(text, 0)?;
    Ok(found.map(|found| (1..found.len()).next().and_then(|at| found.text(at)).map(str::to_owned)))
}

/// `text ~ pattern`.
pub fn regex_matches(text: &str, pattern: &str) -> SqlResult<bool> {
    has_match(pattern, Flags::default(), text)
}

fn matches<const IS_WANTED: bool, const ANY_CASE: bool>(call: Call<'_>) -> SqlResult<Value<'_>> {
    let flags = Flags { case_insensitive: ANY_CASE, ..Flags::of_call(call.context) };
    Ok((has_match(call.args.text(1)?, flags, call.args.text(0)?)? == IS_WANTED).into())
}

pub(super) fn flags_at(args: Args<'_>, context: Context<'_, '_>, at: usize) -> SqlResult<Flags> {
    Flags::parse(args.get(at).map_or(Ok(""), text_of)?, context)
}

/// `substring(text from pattern)`: the first group, or the whole match.
fn substring(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let regex = compile(text_of(&args[1])?, Flags::of_call(context), text_of(&args[0])?)?;
    let Some(found) = regex.find(text_of(&args[0])?, 0)? else { return Ok(Datum::Null) };
    Ok(group(&found, usize::from(found.len() > 1)))
}

pub(super) fn group(found: &RegexMatch<'_>, at: usize) -> Datum {
    found.text(at).map_or(Datum::Null, |part| Datum::Text(part.into()))
}

/// The groups of a match as an array; the whole match when there are no groups.
fn groups(found: &RegexMatch<'_>) -> Datum {
    let from = usize::from(found.len() > 1);
    let values = (from..found.len()).map(|at| group(found, at)).collect();
    plain_array(TEXT, values)
}

/// The flags of a function that refuses the option `g`.
pub(super) fn flags_without_global(
    args: Args<'_>,
    context: Context<'_, '_>,
    at: usize,
    function: &str,
) -> SqlResult<Flags> {
    let flags = flags_at(args, context, at)?;
    if flags.global { Err(no_global(function)) } else { Ok(flags) }
}

fn no_global(function: &str) -> SqlError {
    invalid_parameter(format!("{function}() does not support the \"global\" option"))
}

/// `regexp_match(text, pattern [, flags])`.
fn first_match(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let flags = flags_at(args, context, 2)?;
    if flags.global {
        return Err(no_global("regexp_match").with_hint("Use the regexp_matches function instead."));
    }

    let regex = compile(text_of(&args[1])?, flags, text_of(&args[0])?)?;
    Ok(regex.find(text_of(&args[0])?, 0)?.map_or(Datum::Null, |found| groups(&found)))
}

/// `regexp_matches(text, pattern [, flags])`.
fn all_matches(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let flags = flags_at(args, context, 2)?;
    let regex = compile(text_of(&args[1])?, Flags { global: false, ..flags }, text_of(&args[0])?)?;
    let limit = if flags.global { usize::MAX } else { 1 };
    let found = regex.find_all(text_of(&args[0])?, Some(0), limit)?;
    let rows = found.iter().map(|found| {
        types::memory::check()?;
        Ok(vec![groups(found)])
    });
    Ok(Box::new(rows.collect::<SqlResult<Vec<_>>>()?.into_iter().map(Ok)))
}

/// The pieces between matches; empty matches at the ends and beside others cut nothing.
fn split(args: Args<'_>, context: Context<'_, '_>, function: &str) -> SqlResult<Vec<Datum>> {
    // These functions always cut at all matches, so PostgreSQL refuses the option `g`.
    let flags = flags_without_global(args, context, 2, function)?;
    let text = text_of(&args[0])?;
    let regex = compile(text_of(&args[1])?, flags, text_of(&args[0])?)?;
    let mut pieces = Vec::new();
    let mut kept = 0;

    for found in regex.matches(text, Some(0)) {
        let found = found?;
        let Some((start, end)) = found.place(0) else { continue };
        // An empty match here would cut off an empty piece.
        if start == end && (start == kept || start == text.len()) {
            continue;
        }
        pieces.push(Datum::Text(text[kept..start].into()));
        kept = end;
    }
    pieces.push(Datum::Text(text[kept..].into()));
    Ok(pieces)
}

fn split_to_array(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let pieces = split(args, context, "regexp_split_to_array")?;
    Ok(plain_array(TEXT, pieces))
}

fn split_to_table(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let pieces = split(args, context, "regexp_split_to_table")?;
    one_column(pieces.into_iter())
}

pub(super) fn parameter_problem(name: &str, value: i32) -> SqlError {
    invalid_parameter(format!("invalid value for parameter \"{name}\": {value}"))
}

/// An argument that counts from 1, which is also its default.
pub(super) fn positive(name: &str, argument: Option<&Datum>) -> SqlResult<i32> {
    let value = argument.map_or(Ok(1), int4_of)?;
    if value > 0 { Ok(value) } else { Err(parameter_problem(name, value)) }
}

const TT: &[Oid] = &[TEXT, TEXT];
const TTT: &[Oid] = &[TEXT, TEXT, TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("substring", TT, TEXT, substring),
    Function::new("regexp_match", TT, TEXT_ARRAY, first_match),
    Function::new("regexp_match", TTT, TEXT_ARRAY, first_match),
    Function::set("regexp_matches", TT, TEXT_ARRAY, all_matches),
    Function::set("regexp_matches", TTT, TEXT_ARRAY, all_matches),
    Function::new("regexp_split_to_array", TT, TEXT_ARRAY, split_to_array),
    Function::new("regexp_split_to_array", TTT, TEXT_ARRAY, split_to_array),
    Function::set("regexp_split_to_table", TT, TEXT, split_to_table),
    Function::set("regexp_split_to_table", TTT, TEXT, split_to_table),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::borrowing("~", TEXT, TEXT, BOOL, matches::<true, false>),
    Operator::borrowing("~", BPCHAR, TEXT, BOOL, matches::<true, false>),
    Operator::borrowing("~", NAME, TEXT, BOOL, matches::<true, false>),
    Operator::borrowing("!~", TEXT, TEXT, BOOL, matches::<false, false>),
    Operator::borrowing("!~", BPCHAR, TEXT, BOOL, matches::<false, false>),
    Operator::borrowing("!~", NAME, TEXT, BOOL, matches::<false, false>),
    Operator::borrowing("~*", TEXT, TEXT, BOOL, matches::<true, true>),
    Operator::borrowing("~*", BPCHAR, TEXT, BOOL, matches::<true, true>),
    Operator::borrowing("~*", NAME, TEXT, BOOL, matches::<true, true>),
    Operator::borrowing("!~*", TEXT, TEXT, BOOL, matches::<false, true>),
    Operator::borrowing("!~*", BPCHAR, TEXT, BOOL, matches::<false, true>),
    Operator::borrowing("!~*", NAME, TEXT, BOOL, matches::<false, true>),
];
