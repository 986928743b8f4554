//! What comes out of a fragment, as bytes.

use super::expr_codec::put_expr;
use super::expr_decode::get_expr;
use super::fragment::{Output, PartialCall};
use super::parts_codec::{
    put_exprs, put_optional, put_signature, put_type, take_byte, take_exprs, take_flag, take_list,
    take_optional, take_signature, take_slot, take_type,
};
use crate::plan::expr::Expr;
use base::codec::CodecError;
use functions::{self, Aggregate};
use types::tuple::put_varint;

const EMIT: u8 = 0;
const PARTIAL: u8 = 1;
const TOP: u8 = 2;

/// What comes out; `width`: how many slots there are.
pub(super) fn take_output(rest: &mut &[u8], width: usize) -> Result<Output, CodecError> {
    Ok(match take_byte(rest)? {
        EMIT => Output::Emit(take_slots(rest, width)?),
        TOP => {
            let emit = take_slots(rest, width)?;
            Output::Top { emit, keys: take_list(rest, take_sort_key)? }
        }
        PARTIAL => {
            let groups = take_exprs(rest)?;
            Output::Partial { groups, calls: take_list(rest, take_call)? }
        }
        _ => return Err(CodecError("fragment: kind of output")),
    })
}

pub(super) fn put_output(out: &mut Vec<u8>, output: &Output) {
    match output {
        Output::Emit(slots) => {
            out.push(EMIT);
            put_slots(out, slots);
        }
        // `SELECT count(*) … GROUP BY a`: the shard aggregates its own rows.
        Output::Partial { groups, calls } => {
            out.push(PARTIAL);
            put_exprs(out, groups);
            put_varint(out, calls.len() as u64);
            for call in calls {
                put_signature(out, call.function.name, call.function.args);
                put_exprs(out, &call.args);
                put_optional(out, call.filter.as_ref());
                put_type(out, call.ty);
            }
        }
        // `ORDER BY a LIMIT 5`: the shard sends its first rows in this order.
        Output::Top { emit, keys } => {
            out.push(TOP);
            put_slots(out, emit);
            put_varint(out, keys.len() as u64);
            for (key, desc, nulls_first) in keys {
                put_expr(out, key);
                out.extend([u8::from(*desc), u8::from(*nulls_first)]);
            }
        }
    }
}

fn put_slots(out: &mut Vec<u8>, slots: &[usize]) {
    put_varint(out, slots.len() as u64);
    slots.iter().for_each(|slot| put_varint(out, *slot as u64));
}

/// Slots below `width`.
fn take_slots(rest: &mut &[u8], width: usize) -> Result<Vec<usize>, CodecError> {
    take_list(rest, |rest| take_slot(rest, width))
}

/// An expression, whether it is descending, and whether NULLs come first.
fn take_sort_key(rest: &mut &[u8]) -> Result<(Expr, bool, bool), CodecError> {
    Ok((get_expr(rest)?, take_flag(rest)?, take_flag(rest)?))
}

fn take_call(rest: &mut &[u8]) -> Result<PartialCall, CodecError> {
    Ok(PartialCall {
        function: take_aggregate(rest)?,
        args: take_exprs(rest)?,
        filter: take_optional(rest)?,
        ty: take_type(rest)?,
    })
}

fn take_aggregate(rest: &mut &[u8]) -> Result<&'static Aggregate, CodecError> {
    let (name, args) = take_signature(rest)?;
    let found = functions::aggregates(&name).iter().find(|a| a.args == args.as_slice());
    found.copied().ok_or(CodecError("fragment: unknown aggregate"))
}
