//! Parts of fragments as bytes: numbers, types, names, lists of expressions.

use super::expr_codec::put_expr;
use super::expr_decode::get_expr;
use crate::plan::expr::Expr;
use base::codec::CodecError;
use types::tuple::{put_sized, put_varint, take_sized, take_varint};
use types::{Oid, SqlType};

pub(super) fn take_byte(rest: &mut &[u8]) -> Result<u8, CodecError> {
    let (&first, tail) = rest.split_first().ok_or(CodecError("fragment: it ends early"))?;
    *rest = tail;
    Ok(first)
}

pub(super) fn take_flag(rest: &mut &[u8]) -> Result<bool, CodecError> {
    Ok(take_byte(rest)? != 0)
}

/// A length; never more than there are bytes left.
pub(super) fn take_count(rest: &mut &[u8]) -> Result<usize, CodecError> {
    let count = take_varint(rest)? as usize;
    if count > rest.len() { Err(CodecError("fragment: length")) } else { Ok(count) }
}

/// A length, and so many items.
pub(super) fn take_list<T>(
    rest: &mut &[u8],
    mut take_item: impl FnMut(&mut &[u8]) -> Result<T, CodecError>,
) -> Result<Vec<T>, CodecError> {
    let count = take_count(rest)?;
    // A damaged length must not reserve much memory.
    let mut items = Vec::with_capacity(count.min(1024));
    for _ in 0..count {
        items.push(take_item(rest)?);
    }
    Ok(items)
}

/// A slot below `width`.
pub(super) fn take_slot(rest: &mut &[u8], width: usize) -> Result<usize, CodecError> {
    let slot = take_varint(rest)? as usize;

    // A damaged slot must end in an error, and not in a panic when a row is read.
    if slot < width { Ok(slot) } else { Err(CodecError("fragment: slot out of range")) }
}

pub(super) fn put_type(out: &mut Vec<u8>, ty: SqlType) {
    put_varint(out, u64::from(ty.oid));
    put_varint(out, types::tuple::zigzag(i64::from(ty.typmod)));
}

pub(super) fn take_type(rest: &mut &[u8]) -> Result<SqlType, CodecError> {
    let oid = take_varint(rest)? as u32;
    let typmod = types::tuple::unzigzag(take_varint(rest)?) as i32;
    Ok(SqlType { oid, typmod })
}

pub(super) fn put_optional(out: &mut Vec<u8>, expr: Option<&Expr>) {
    out.push(u8::from(expr.is_some()));
    if let Some(expr) = expr {
        put_expr(out, expr);
    }
}

pub(super) fn take_optional(rest: &mut &[u8]) -> Result<Option<Expr>, CodecError> {
    if take_byte(rest)? == 0 { Ok(None) } else { get_expr(rest).map(Some) }
}

pub(super) fn put_exprs(out: &mut Vec<u8>, exprs: &[Expr]) {
    put_varint(out, exprs.len() as u64);
    exprs.iter().for_each(|e| put_expr(out, e));
}

pub(super) fn take_exprs(rest: &mut &[u8]) -> Result<Vec<Expr>, CodecError> {
    let count = take_count(rest)?;
    (0..count).map(|_| get_expr(rest)).collect()
}

/// A name and argument types.
pub(super) fn put_signature(out: &mut Vec<u8>, name: &str, args: &[Oid]) {
    put_sized(out, name.as_bytes());
    put_varint(out, args.len() as u64);
    args.iter().for_each(|a| put_varint(out, u64::from(*a)));
}

pub(super) fn take_signature(rest: &mut &[u8]) -> Result<(String, Vec<u32>), CodecError> {
    let name = std::str::from_utf8(take_sized(rest)?).map_err(|_| CodecError("fragment: name"))?;
    let args = take_list(rest, |rest| Ok(take_varint(rest)? as u32))?;
    Ok((name.to_owned(), args))
}
