//! `regexp_replace`.

use super::check_room;
use super::engine::RegexMatch;
use super::regex_cache::compile;
use super::regex_flags::Flags;
use super::regexp::{flags_at, parameter_problem, positive};
use super::{Args, Context};
use crate::Function;
use crate::native::{int4_of, text as text_result, text_of};
use types::oid::*;
use types::{Datum, SqlResult};

/// `regexp_replace(text, pattern, replacement [, flags])`.
fn replace(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    // A digit would be the start of the longer form.
    let flags = flags_at(args, context, 3)?;
    let occurrence = if flags.global { 0 } else { 1 };
    replace_occurrence(args, 1, occurrence, flags)
}

/// `regexp_replace(text, pattern, replacement, start [, N [, flags]])`.
fn replace_from(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let start = positive("start", args.get(3))?;
    let number = args.get(4).map(int4_of).transpose()?;
    if let Some(negative) = number.filter(|number| *number < 0) {
        return Err(parameter_problem("n", negative));
    }
    let flags = flags_at(args, context, 5)?;
    let occurrence = match number {
        Some(number) => number,
        // Without a number, the option `g` replaces all matches.
        None if flags.global => 0,
        None => 1,
    };

    replace_occurrence(
        args,
        start,
        occurrence,
        // The occurrence says all, so `g` has done its part.
        Flags { global: false, ..flags },
    )
}

/// `occurrence` 0 replaces all.
fn replace_occurrence(
    args: Args<'_>,
    start: i32,
    occurrence: i32,
    flags: Flags,
) -> SqlResult<Datum> {
    let (text, pattern, replacement) = (text_of(&args[0])?, text_of(&args[1])?, text_of(&args[2])?);
    // Compiled expressions are kept by their flags, and `g` does not change an expression.
    let regex = compile(pattern, Flags { global: false, ..flags }, text)?;
    let mut out = String::with_capacity(text.len());
    let mut kept = 0;
    let from = byte_at(text, start);
    let limit = if occurrence > 0 { occurrence as usize } else { usize::MAX };

    for (at, found) in regex.matches(text, from).take(limit).enumerate() {
        let found = found?;

        // Matches before the wanted one stay as they are.
        if occurrence > 0 && at + 1 != limit {
            continue;
        }
        let Some((start, end)) = found.place(0) else { continue };
        out.push_str(&text[kept..start]);
        expand(replacement, &found, &mut out)?;
        kept = end;
    }
    out.push_str(&text[kept..]);
    text_result(out)
}

/// Byte position of a character counted from 1. Behind the end of the text there is none.
pub(super) fn byte_at(text: &str, start: i32) -> Option<usize> {
    let mut places = text.char_indices().map(|(at, _)| at).chain([text.len()]);
    places.nth(start.max(1) as usize - 1)
}

/// `\1` to `\9`, `\&` and `\\` of a replacement.
fn expand(replacement: &str, found: &RegexMatch<'_>, out: &mut String) -> SqlResult<()> {
    check_room(out, replacement.len())?;
    let mut chars = replacement.chars();
    while let Some(c) = chars.next() {
        if c != '\\' {
            out.push(c);
            continue;
        }

        // A group without a part in the match is empty.
        let part = |at: usize| found.text(at).unwrap_or_default();
        match chars.next() {
            // `\&` is the whole match, which has the number 0.
            Some(sign @ ('1'..='9' | '&')) => {
                let part = part(sign.to_digit(10).unwrap_or_default() as usize);
                check_room(out, part.len())?;
                out.push_str(part);
            }
            Some('\\') | None => out.push('\\'),
            // An unknown escape stays as it is.
            Some(other) => {
                out.push('\\');
                out.push(other);
            }
        }
    }
    Ok(())
}

const TTT: &[Oid] = &[TEXT, TEXT, TEXT];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("regexp_replace", TTT, TEXT, replace),
    Function::new("regexp_replace", &[TEXT, TEXT, TEXT, TEXT], TEXT, replace),
    Function::new("regexp_replace", &[TEXT, TEXT, TEXT, INT4], TEXT, replace_from),
    Function::new("regexp_replace", &[TEXT, TEXT, TEXT, INT4, INT4], TEXT, replace_from),
    Function::new("regexp_replace", &[TEXT, TEXT, TEXT, INT4, INT4, TEXT], TEXT, replace_from),
];
