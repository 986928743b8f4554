//! A volatile operand of CASE is computed once, whatever the number of comparisons:
//!
//! ```text
//! CASE f() WHEN 1 THEN …        CASE WHEN case_bind(f()) THEN NULL WHEN case_operand(f()) = 1 THEN …
//! ```
//!
//! The evaluator knows both functions. The argument of the second only tells the collation, and is never computed.
//! Several operands are bound as a record, and a second argument gives the position of one.

use super::Callee;
use functions::{EvalContext, Function};
use types::oid::{ANYELEMENT, BOOL};
use types::{Datum, SqlError, SqlResult};

pub static BIND: Function = Function::new("case_bind", &[ANYELEMENT], BOOL, misplaced).volatile();

pub static OPERAND: Function =
    Function::new("case_operand", &[ANYELEMENT], ANYELEMENT, misplaced).volatile();

fn misplaced(_: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    Err(SqlError::internal("the operand of a CASE stands outside of it"))
}

impl Callee {
    #[inline]
    pub fn is(&self, function: &Function) -> bool {
        matches!(self, Callee::Function(own) if std::ptr::eq(*own, function))
    }
}
