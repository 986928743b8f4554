//! `regexp_count`, `regexp_like`, `regexp_substr` and `regexp_instr`.

use super::engine::RegexMatch;
use super::regex_cache::{compile, has_match};
use super::regex_flags::Flags;
use super::regexp::{flags_without_global, group, parameter_problem, positive};
use super::regexp_replace::byte_at;
use super::{Args, Context};
use crate::Function;
use crate::native::{int4_of, text_of};
use types::oid::*;
use types::{Datum, SqlResult};

/// `regexp_count(text, pattern [, start [, flags]])`.
fn count(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let start = positive("start", args.get(2))?;
    let flags = flags_without_global(args, context, 3, "regexp_count")?;
    let found = find_from(args, flags, start, usize::MAX)?;
    Ok(Datum::Int4(found.len() as i32))
}

/// `regexp_like(text, pattern [, flags])`.
fn like(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let flags = flags_without_global(args, context, 2, "regexp_like")?;
    has_match(text_of(&args[1])?, flags, text_of(&args[0])?).map(Datum::Bool)
}

/// `regexp_substr(text, pattern [, start [, N [, flags [, subexpression]]]])`.
fn substr(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let start = positive("start", args.get(2))?;
    let occurrence = positive("n", args.get(3))?;
    let part = group_number(args.get(5))?;
    let flags = flags_without_global(args, context, 4, "regexp_substr")?;

    // Matches behind the wanted one are not looked for.
    let found = find_from(args, flags, start, occurrence as usize)?;
    let found = found.get(occurrence as usize - 1);
    Ok(found.map_or(Datum::Null, |found| group(found, part)))
}

/// `regexp_instr(text, pattern [, start [, N [, endoption [, flags [, subexpression]]]]])`.
fn position(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let start = positive("start", args.get(2))?;
    let occurrence = positive("n", args.get(3))?;

    // 0 asks for the start of the match, 1 for the place behind it.
    let end = args.get(4).map_or(Ok(0), int4_of)?;
    if !(0..=1).contains(&end) {
        return Err(parameter_problem("endoption", end));
    }

    let part = group_number(args.get(6))?;
    let flags = flags_without_global(args, context, 5, "regexp_instr")?;

    // Matches behind the wanted one are not looked for.
    let found = find_from(args, flags, start, occurrence as usize)?;
    let place = found.get(occurrence as usize - 1).and_then(|found| found.place(part));
    let text = text_of(&args[0])?;

    // Counted in characters from 1. Without a match it is 0.
    Ok(Datum::Int4(place.map_or(0, |place| {
        let byte = if end == 1 { place.1 } else { place.0 };
        text[..byte].chars().count() as i32 + 1
    })))
}

/// The argument `subexpression`.
fn group_number(argument: Option<&Datum>) -> SqlResult<usize> {
    // 0 is the whole match, 1 the first group.
    let number = argument.map_or(Ok(0), int4_of)?;
    usize::try_from(number).map_err(|_| parameter_problem("subexpr", number))
}

/// The matches of the pattern in the text from a character on, so many at most.
fn find_from(
    args: Args<'_>,
    flags: Flags,
    start: i32,
    limit: usize,
) -> SqlResult<Vec<RegexMatch<'_>>> {
    let regex = compile(text_of(&args[1])?, flags, text_of(&args[0])?)?;
    let text = text_of(&args[0])?;
    regex.find_all(text, byte_at(text, start), limit)
}

const TT: &[Oid] = &[TEXT, TEXT];

const TTT: &[Oid] = &[TEXT, TEXT, TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("regexp_count", TT, INT4, count),
    Function::new("regexp_count", &[TEXT, TEXT, INT4], INT4, count),
    Function::new("regexp_count", &[TEXT, TEXT, INT4, TEXT], INT4, count),
    Function::new("regexp_like", TT, BOOL, like),
    Function::new("regexp_like", TTT, BOOL, like),
    Function::new("regexp_substr", TT, TEXT, substr),
    Function::new("regexp_substr", &[TEXT, TEXT, INT4], TEXT, substr),
    Function::new("regexp_substr", &[TEXT, TEXT, INT4, INT4], TEXT, substr),
    Function::new("regexp_substr", &[TEXT, TEXT, INT4, INT4, TEXT], TEXT, substr),
    Function::new("regexp_substr", &[TEXT, TEXT, INT4, INT4, TEXT, INT4], TEXT, substr),
    Function::new("regexp_instr", TT, INT4, position),
    Function::new("regexp_instr", &[TEXT, TEXT, INT4], INT4, position),
    Function::new("regexp_instr", &[TEXT, TEXT, INT4, INT4], INT4, position),
    Function::new("regexp_instr", &[TEXT, TEXT, INT4, INT4, INT4], INT4, position),
    Function::new("regexp_instr", &[TEXT, TEXT, INT4, INT4, INT4, TEXT], INT4, position),
    Function::new("regexp_instr", &[TEXT, TEXT, INT4, INT4, INT4, TEXT, INT4], INT4, position),
];
