//! A volatile operand of CASE is computed once, whatever the number of comparisons:
//!
//! ```text
//! CASE f() WHEN 1 THEN …        CASE WHEN case_bind(f()) THEN NULL WHEN case_operand(f()) = 1 THEN …
//! ```
//!
//! The evaluator knows both functions. The argument of the second only tells the collation, and is never computed.
//! Several operands are bound as a record, and a second argument gives the position of one.

use super::{Callee, Expr, ExprKind};
use functions::{EvalContext, Function};
use types::oid::{ANYELEMENT, BOOL};
use types::{Datum, SqlError, SqlResult};

pub static BIND: Function = Function::new("case_bind", &[ANYELEMENT], BOOL, misplaced).volatile();

pub static OPERAND: Function =
    Function::new("case_operand", &[ANYELEMENT], ANYELEMENT, misplaced).volatile();

fn misplaced(_: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Err(SqlError::internal("the operand of a CASE stands outside of it"))
}

/// Lets the caller compute the operand that a step of a row comparison binds: `take` leaves a reference to the value.
pub fn unbind(step: &mut Expr, take: &mut dyn FnMut(&mut Expr)) {
    let ExprKind::Case { whens, otherwise: Some(ordered) } = &mut step.kind else { return };
    let [(bind, _), (equal, _)] = whens.as_mut_slice() else { return };
    let ExprKind::Call(callee, args) = &mut bind.kind else { return };
    let [Expr { kind: ExprKind::Row(_, operands), .. }] = args.as_mut_slice() else { return };
    if !callee.is(&BIND) || operands.len() > 1 {
        return;
    }

    if let Some(mut operand) = operands.pop() {
        take(&mut operand);
        let mut refer = |part: &mut Expr| {
            if matches!(&part.kind, ExprKind::Call(callee, _) if callee.is(&OPERAND)) {
                *part = operand.clone();
            }
        };
        equal.rewrite(&mut refer);
        ordered.rewrite(&mut refer);
    }
    whens.remove(0);
}

impl Callee {
    #[inline]
    pub(crate) fn is(&self, function: &Function) -> bool {
        matches!(self, Callee::Function(own) if std::ptr::eq(*own, function))
    }
}
