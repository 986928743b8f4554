//! Values of `jsonb` in rows.

use super::payload::{put_numeric, read_numeric};
use super::varint::{put_framed, put_sized, put_varint, take, take_count, take_sized, take_str};
use crate::jsonb::Jsonb;
use primitives::codec::CodecError;

pub(super) fn put_jsonb(out: &mut Vec<u8>, value: &Jsonb) {
    match value {
        Jsonb::Null => out.push(0),
        // 1 is false, 2 is true.
        Jsonb::Bool(value) => out.push(1 + u8::from(*value)),
        Jsonb::Number(value) => {
            out.push(3);
            // The bytes of a number do not show where it ends, so their length goes in front.
            put_framed(out, |out| put_numeric(out, value));
        }
        Jsonb::String(value) => {
            out.push(4);
            put_sized(out, value.as_bytes());
        }
        Jsonb::Array(values) => {
            out.push(5);
            put_varint(out, values.len() as u64);
            values.iter().for_each(|value| put_jsonb(out, value));
        }
        Jsonb::Object(pairs) => {
            out.push(6);
            put_varint(out, pairs.len() as u64);
            for (key, value) in pairs {
                put_sized(out, key.as_bytes());
                put_jsonb(out, value);
            }
        }
    }
}

pub(super) fn take_jsonb(rest: &mut &[u8], depth: u32) -> Result<Jsonb, CodecError> {
    // Damaged bytes must not exhaust the stack.
    if depth > crate::jsonb::DEPTH_MAX {
        return Err(CodecError("row jsonb: nested too deep"));
    }

    Ok(match take(rest, 1)?[0] {
        0 => Jsonb::Null,
        1 => Jsonb::Bool(false),
        2 => Jsonb::Bool(true),
        3 => Jsonb::Number(read_numeric(take_sized(rest)?)?),
        4 => Jsonb::String(take_str(rest)?.into()),
        5 => {
            // A false count is an error already, because each value has at least one byte.
            let count = take_count(rest)?;
            Jsonb::Array((0..count).map(|_| take_jsonb(rest, depth + 1)).collect::<Result<_, _>>()?)
        }
        6 => {
            let count = take_count(rest)?;
            Jsonb::Object(
                (0..count)
                    .map(|_| Ok((take_str(rest)?.into(), take_jsonb(rest, depth + 1)?)))
                    .collect::<Result<_, CodecError>>()?,
            )
        }
        _ => return Err(CodecError("row jsonb tag")),
    })
}
