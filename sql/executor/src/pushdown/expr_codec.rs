//! Expressions of fragments as bytes. Only kinds that depend on nothing but the row are here.

use base::codec::CodecError;
use functions::{self, Function, Operator};
use plan::expr::{Callee, Expr, ExprKind};
use std::sync::Arc;
use types::tuple::{
    put_row_type, put_sized, put_value, put_varint, take_row_type, take_sized, take_value,
    take_varint,
};
use types::{Oid, SqlType};

const CONST: u8 = 1;
const SLOT: u8 = 2;
const FUNCTION: u8 = 3;
const OPERATOR: u8 = 4;
const CAST: u8 = 5;
const AND: u8 = 6;
const OR: u8 = 7;
const NOT: u8 = 8;
const IS_NULL: u8 = 9;
const IS_BOOL: u8 = 10;
const DISTINCT: u8 = 11;
const CASE: u8 = 12;
const COALESCE: u8 = 13;
const EXTREME: u8 = 14;
const NULL_IF: u8 = 15;
const ANY_ALL: u8 = 16;
const IN_LIST: u8 = 17;
const ARRAY: u8 = 18;
const ROW: u8 = 19;
const SUBSCRIPT: u8 = 20;
const FIELD: u8 = 21;

/// Appends an expression. Parameters and outer values must have become constants.
pub(super) fn put_expr(out: &mut Vec<u8>, expr: &Expr) {
    plan::walk::deep(|| {
        out.push(tag(&expr.kind));
        put_type(out, expr.ty);
        put_operands(out, &expr.kind);
    });
}

fn tag(kind: &ExprKind) -> u8 {
    match kind {
        ExprKind::Const(_) => CONST,
        ExprKind::Slot(_) => SLOT,
        ExprKind::Call(Callee::Function(_), _) => FUNCTION,
        ExprKind::Call(Callee::Operator(_), _) => OPERATOR,
        ExprKind::Cast { .. } => CAST,
        ExprKind::And(_) => AND,
        ExprKind::Or(_) => OR,
        ExprKind::Not(_) => NOT,
        ExprKind::IsNull(..) => IS_NULL,
        ExprKind::IsBool { .. } => IS_BOOL,
        ExprKind::Distinct { .. } => DISTINCT,
        ExprKind::Case { .. } => CASE,
        ExprKind::Coalesce(_) => COALESCE,
        ExprKind::Extreme(..) => EXTREME,
        ExprKind::NullIf(..) => NULL_IF,
        ExprKind::AnyAll { .. } => ANY_ALL,
        ExprKind::InList { .. } => IN_LIST,
        ExprKind::Array(..) => ARRAY,
        ExprKind::Row(..) => ROW,
        ExprKind::Subscript(..) => SUBSCRIPT,
        ExprKind::Field(..) => FIELD,
        // The planner pushes none of these: the tag 0 makes the decoder refuse.
        ExprKind::Param(_)
        | ExprKind::Outer(_)
        | ExprKind::Awaited { .. }
        | ExprKind::Column(..)
        | ExprKind::Subquery(_)
        | ExprKind::Host(..) => 0,
    }
}

/// Appends what `take_kind` reads behind the tag and the type.
fn put_operands(out: &mut Vec<u8>, kind: &ExprKind) {
    match kind {
        ExprKind::Const(value) => put_value(out, value),
        ExprKind::Slot(at) => put_varint(out, *at as u64),
        // The shard finds the function again by its name and the types of its arguments.
        ExprKind::Call(Callee::Function(f), args) => {
            put_signature(out, f.name, f.args);
            put_exprs(out, args);
        }
        ExprKind::Call(Callee::Operator(op), args) => put_operation(out, op, args),
        ExprKind::And(args) | ExprKind::Or(args) | ExprKind::Coalesce(args) => put_exprs(out, args),
        ExprKind::Not(arg) => put_expr(out, arg),
        ExprKind::IsNull(arg, flag) | ExprKind::Cast { arg, explicit: flag } => {
            out.push(u8::from(*flag));
            put_expr(out, arg);
        }
        ExprKind::IsBool { .. }
        | ExprKind::Distinct { .. }
        | ExprKind::AnyAll { .. }
        | ExprKind::InList { .. } => put_test(out, kind),
        ExprKind::Extreme(flag, args) | ExprKind::Array(args, flag) => {
            out.push(u8::from(*flag));
            put_exprs(out, args);
        }
        ExprKind::NullIf(eq, args) => put_operation(out, eq, &args[..]),
        ExprKind::Case { whens, otherwise } => put_case(out, whens, otherwise.as_deref()),
        ExprKind::Row(..) | ExprKind::Subscript(..) | ExprKind::Field(..) => {
            put_composite(out, kind);
        }
        // These have no tag either.
        ExprKind::Param(_)
        | ExprKind::Outer(_)
        | ExprKind::Awaited { .. }
        | ExprKind::Column(..)
        | ExprKind::Subquery(_)
        | ExprKind::Host(..) => {}
    }
}

/// The same for tests.
fn put_test(out: &mut Vec<u8>, kind: &ExprKind) {
    match kind {
        ExprKind::IsBool { arg, value, negated } => {
            // IS TRUE, IS FALSE and their negations take two bits.
            out.push(u8::from(*value) | u8::from(*negated) << 1);
            put_expr(out, arg);
        }
        ExprKind::Distinct { eq, args, negated } => {
            put_operator(out, eq);
            out.push(u8::from(*negated));
            put_exprs(out, &args[..]);
        }
        ExprKind::AnyAll { op, arg, array, all } => {
            put_operator(out, op);
            out.push(u8::from(*all));
            put_expr(out, arg);
            put_expr(out, array);
        }
        ExprKind::InList { eq, arg, list, negated } => {
            put_operator(out, eq);
            out.push(u8::from(*negated));
            put_expr(out, arg);
            put_exprs(out, list);
        }
        // `put_operands` hands over no others.
        _ => {}
    }
}

/// The same for records, and for parts of composite values.
fn put_composite(out: &mut Vec<u8>, kind: &ExprKind) {
    match kind {
        ExprKind::Row(row_type, fields) => {
            put_row_type(out, row_type);
            put_exprs(out, fields);
        }
        ExprKind::Subscript(value, indexes) => {
            put_expr(out, value);
            put_exprs(out, indexes);
        }
        ExprKind::Field(value, at) => {
            put_varint(out, *at as u64);
            put_expr(out, value);
        }
        // `put_operands` hands over no others.
        _ => {}
    }
}

fn put_operation(out: &mut Vec<u8>, op: &Operator, args: &[Expr]) {
    put_operator(out, op);
    put_exprs(out, args);
}

fn put_case(out: &mut Vec<u8>, whens: &[(Expr, Expr)], otherwise: Option<&Expr>) {
    put_varint(out, whens.len() as u64);
    for (when, then) in whens {
        put_expr(out, when);
        put_expr(out, then);
    }
    put_optional(out, otherwise);
}

fn put_operator(out: &mut Vec<u8>, op: &Operator) {
    put_signature(out, op.symbol, &[op.left, op.right]);
}

// Expressions of fragments from bytes.

/// Deepest nesting that is decoded. The grammar accepts 8,000 levels, each of which may come with a cast.
const DEPTH_MAX: usize = 20_000;

/// Reads an expression.
pub(super) fn get_expr(rest: &mut &[u8]) -> Result<Expr, CodecError> {
    thread_local! {
        static DEPTH: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
    }
    let depth = DEPTH.with(|d| d.replace(d.get() + 1));

    // A damaged fragment must not use up the stack.
    let result = if depth > DEPTH_MAX {
        Err(CodecError("fragment: nested too deep"))
    } else {
        plan::walk::deep(|| {
            let tag = take_byte(rest)?;
            let ty = take_type(rest)?;
            Ok(Expr::new(take_kind(tag, rest)?, ty))
        })
    };
    DEPTH.with(|d| d.set(depth));
    result
}

/// Reads what `put_operands` has appended. Fields are read in the order in which they stand here.
fn take_kind(tag: u8, rest: &mut &[u8]) -> Result<ExprKind, CodecError> {
    Ok(match tag {
        CONST => ExprKind::Const(take_value(rest)?),
        SLOT => ExprKind::Slot(take_varint(rest)? as usize),
        FUNCTION => ExprKind::Call(Callee::Function(take_function(rest)?), take_exprs(rest)?),
        OPERATOR => ExprKind::Call(Callee::Operator(take_operator(rest)?), take_exprs(rest)?),
        CAST => ExprKind::Cast { explicit: take_flag(rest)?, arg: take_boxed(rest)? },
        AND => ExprKind::And(take_exprs(rest)?),
        OR => ExprKind::Or(take_exprs(rest)?),
        COALESCE => ExprKind::Coalesce(take_exprs(rest)?),
        ROW => ExprKind::Row(Arc::new(take_row_type(rest)?), take_exprs(rest)?),
        NOT => ExprKind::Not(take_boxed(rest)?),
        IS_NULL => {
            let negated = take_flag(rest)?;
            ExprKind::IsNull(take_boxed(rest)?, negated)
        }
        IS_BOOL | DISTINCT | ANY_ALL | IN_LIST => take_test(tag, rest)?,
        CASE => take_case(rest)?,
        EXTREME => ExprKind::Extreme(take_flag(rest)?, take_exprs(rest)?),
        NULL_IF => ExprKind::NullIf(take_operator(rest)?, two(take_exprs(rest)?)?),
        ARRAY => {
            let nested = take_flag(rest)?;
            ExprKind::Array(take_exprs(rest)?, nested)
        }
        SUBSCRIPT => ExprKind::Subscript(take_boxed(rest)?, take_exprs(rest)?),
        FIELD => {
            let at = take_varint(rest)? as usize;
            ExprKind::Field(take_boxed(rest)?, at)
        }
        // A newer node may send kinds that this one does not know.
        _ => return Err(CodecError("fragment: kind of expression")),
    })
}

fn take_test(tag: u8, rest: &mut &[u8]) -> Result<ExprKind, CodecError> {
    // Here too, fields are read in the order in which they stand.
    Ok(match tag {
        IS_BOOL => {
            let bits = take_byte(rest)?;
            let (value, negated) = (bits & 1 != 0, bits & 2 != 0);
            ExprKind::IsBool { arg: take_boxed(rest)?, value, negated }
        }
        DISTINCT => ExprKind::Distinct {
            eq: take_operator(rest)?,
            negated: take_flag(rest)?,
            args: two(take_exprs(rest)?)?,
        },
        ANY_ALL => ExprKind::AnyAll {
            op: take_operator(rest)?,
            all: take_flag(rest)?,
            arg: take_boxed(rest)?,
            array: take_boxed(rest)?,
        },
        IN_LIST => ExprKind::InList {
            eq: take_operator(rest)?,
            negated: take_flag(rest)?,
            arg: take_boxed(rest)?,
            list: take_exprs(rest)?,
        },
        _ => return Err(CodecError("fragment: kind of test")),
    })
}

fn take_case(rest: &mut &[u8]) -> Result<ExprKind, CodecError> {
    let whens = take_list(rest, |rest| Ok((get_expr(rest)?, get_expr(rest)?)))?;
    Ok(ExprKind::Case { whens, otherwise: take_optional(rest)?.map(Box::new) })
}

fn take_boxed(rest: &mut &[u8]) -> Result<Box<Expr>, CodecError> {
    get_expr(rest).map(Box::new)
}

fn two(args: Vec<Expr>) -> Result<Box<[Expr; 2]>, CodecError> {
    <[Expr; 2]>::try_from(args).map(Box::new).map_err(|_| CodecError("fragment: operands"))
}

fn take_function(rest: &mut &[u8]) -> Result<&'static Function, CodecError> {
    let (name, args) = take_signature(rest)?;
    let found = functions::lookup(&name).iter().find(|f| f.args == args.as_slice());
    found.copied().ok_or(CodecError("fragment: unknown function"))
}

fn take_operator(rest: &mut &[u8]) -> Result<&'static Operator, CodecError> {
    let (symbol, args) = take_signature(rest)?;
    let [left, right] = args.as_slice() else { return Err(CodecError("fragment: operator")) };
    functions::operator(&symbol, *left, *right).ok_or(CodecError("fragment: unknown operator"))
}

// Parts of fragments as bytes: numbers, types, names, lists of expressions.

pub(super) fn take_byte(rest: &mut &[u8]) -> Result<u8, CodecError> {
    let (&first, tail) = rest.split_first().ok_or(CodecError("fragment: it ends early"))?;
    *rest = tail;
    Ok(first)
}

pub(super) fn take_flag(rest: &mut &[u8]) -> Result<bool, CodecError> {
    Ok(take_byte(rest)? != 0)
}

/// A length; never more than there are bytes left.
fn take_count(rest: &mut &[u8]) -> Result<usize, CodecError> {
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
