//! Cuts characters off the ends of texts, and fills texts up to a length.

use super::edit::byte_position;
use super::{Args, Context, too_long};
use crate::long_work::make_text;
use crate::native::{Native, bytes_of};
use crate::{Call, Function, Value};
use types::oid::*;
use types::text::BYTES_MAX;
use types::{Datum, SqlResult};

fn btrim(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let set = args.text_or(1, " ")?;
    Ok(Value::Text(args.text(0)?.trim_matches(|c| set.contains(c))))
}

fn ltrim(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let set = args.text_or(1, " ")?;
    Ok(Value::Text(args.text(0)?.trim_start_matches(|c| set.contains(c))))
}

fn rtrim(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let set = args.text_or(1, " ")?;
    Ok(Value::Text(args.text(0)?.trim_end_matches(|c| set.contains(c))))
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

/// Fills or cuts a text to the wanted length.
fn pad<const IS_LEFT: bool>(call: Call<'_>) -> SqlResult<Value<'_>> {
    let wanted = call.args.int4(1)?.max(0) as usize;
    if wanted.saturating_mul(4) > BYTES_MAX {
        return Err(too_long());
    }

    make_text(call, wanted, |args, out| {
        let (text, wanted) = (args.text(0)?, args.int4(1)?.max(0) as usize);
        let kept = &text[..byte_position(text, wanted)];

        // Without fill characters the text is only cut.
        let filling = args.text_or(2, " ")?.chars().cycle().take(wanted - kept.chars().count());
        out.push_str(if IS_LEFT { "" } else { kept });
        out.extend(filling);
        out.push_str(if IS_LEFT { kept } else { "" });
        Ok(())
    })
}

const T: &[Oid] = &[TEXT];

const TT: &[Oid] = &[TEXT, TEXT];

const BB: &[Oid] = &[BYTEA, BYTEA];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("btrim", T, TEXT, btrim),
    Function::borrowing("btrim", TT, TEXT, btrim),
    Function::borrowing("ltrim", T, TEXT, ltrim),
    Function::borrowing("ltrim", TT, TEXT, ltrim),
    Function::borrowing("rtrim", T, TEXT, rtrim),
    Function::borrowing("rtrim", TT, TEXT, rtrim),
    Function::new("btrim", BB, BYTEA, btrim_bytea),
    Function::new("ltrim", BB, BYTEA, ltrim_bytea),
    Function::new("rtrim", BB, BYTEA, rtrim_bytea),
    Function::borrowing("lpad", &[TEXT, INT4], TEXT, pad::<true>),
    Function::borrowing("lpad", &[TEXT, INT4, TEXT], TEXT, pad::<true>),
    Function::borrowing("rpad", &[TEXT, INT4], TEXT, pad::<false>),
    Function::borrowing("rpad", &[TEXT, INT4, TEXT], TEXT, pad::<false>),
];
