//! Expressions of fragments from bytes.

use super::expr_codec::{
    AND, ANY_ALL, ARRAY, CASE, CAST, COALESCE, CONST, DISTINCT, EXTREME, FIELD, FUNCTION, IN_LIST,
    IS_BOOL, IS_NULL, NOT, NULL_IF, OPERATOR, OR, ROW, SLOT, SUBSCRIPT,
};
use super::parts_codec::{
    take_byte, take_exprs, take_flag, take_list, take_optional, take_signature, take_type,
};
use crate::plan::expr::{Callee, Expr, ExprKind};
use base::codec::CodecError;
use functions::{self, Function, Operator};
use std::sync::Arc;
use types::tuple::{take_row_type, take_value, take_varint};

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
        crate::plan::walk::deep(|| {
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
