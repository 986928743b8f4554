//! Cuts characters off the ends of texts, and fills texts up to a length.

use super::{Args, Context, too_long};
use crate::Function;
use crate::long_work::make_result;
use crate::native::{Native, bytes_of, int4_of, text as text_result, text_of};
use types::oid::*;
use types::text::BYTES_MAX;
use types::{Datum, SqlResult};

fn trim_set(args: &[Datum]) -> SqlResult<&str> {
    args.get(1).map_or(Ok(" "), text_of)
}

fn btrim(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let set = trim_set(args)?;
    text_result(text_of(&args[0])?.trim_matches(|c| set.contains(c)))
}

fn ltrim(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let set = trim_set(args)?;
    text_result(text_of(&args[0])?.trim_start_matches(|c| set.contains(c)))
}

fn rtrim(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let set = trim_set(args)?;
    text_result(text_of(&args[0])?.trim_end_matches(|c| set.contains(c)))
}

fn trim_bytes(args: Args<'_>, front: bool, back: bool) -> SqlResult<Datum> {
    let (bytes, set) = (bytes_of(&args[0])?, bytes_of(&args[1])?);
    let (mut start, mut end) = (0, bytes.len());
    while front && start < end && set.contains(&bytes[start]) {
        start += 1;
    }
    while back && end > start && set.contains(&bytes[end - 1]) {
        end -= 1;
    }
    Ok(bytes.slice(start..end).put())
}

fn btrim_bytea(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    trim_bytes(args, true, true)
}

fn ltrim_bytea(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    trim_bytes(args, true, false)
}

fn rtrim_bytea(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    trim_bytes(args, false, true)
}

/// Fills or cuts a text to the wanted length. `join` gets what is kept of the text, and the filling.
fn pad(
    args: Args<'_>,
    context: Context<'_, '_>,
    join: fn(String, String) -> String,
) -> SqlResult<Datum> {
    let wanted = int4_of(&args[1])?.max(0) as usize;
    if wanted.saturating_mul(4) > BYTES_MAX {
        return Err(too_long());
    }

    let (text, fill) = (args[0].clone(), args.get(2).cloned());
    make_result(context.env, wanted, move || {
        let fill = fill.as_ref().map_or(Ok(" "), text_of)?;
        let kept: String = text_of(&text)?.chars().take(wanted).collect();

        // Without fill characters the text is only cut.
        let missing = if fill.is_empty() { 0 } else { wanted - kept.chars().count() };
        text_result(join(kept, fill.chars().cycle().take(missing).collect()))
    })
}

fn lpad(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    pad(args, context, |text, filling| filling + &text)
}

fn rpad(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    pad(args, context, |text, filling| text + &filling)
}

const T: &[Oid] = &[TEXT];

const TT: &[Oid] = &[TEXT, TEXT];

const BB: &[Oid] = &[BYTEA, BYTEA];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("btrim", T, TEXT, btrim),
    Function::new("btrim", TT, TEXT, btrim),
    Function::new("ltrim", T, TEXT, ltrim),
    Function::new("ltrim", TT, TEXT, ltrim),
    Function::new("rtrim", T, TEXT, rtrim),
    Function::new("rtrim", TT, TEXT, rtrim),
    Function::new("btrim", BB, BYTEA, btrim_bytea),
    Function::new("ltrim", BB, BYTEA, ltrim_bytea),
    Function::new("rtrim", BB, BYTEA, rtrim_bytea),
    Function::new("lpad", &[TEXT, INT4], TEXT, lpad),
    Function::new("lpad", &[TEXT, INT4, TEXT], TEXT, lpad),
    Function::new("rpad", &[TEXT, INT4], TEXT, rpad),
    Function::new("rpad", &[TEXT, INT4, TEXT], TEXT, rpad),
];
