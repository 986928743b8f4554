//! Operators in front of their operand.

use super::call_name::CallName;
use super::find_operator::no_operator;
use super::operator::place_at;
use crate::bind::Binder;
use crate::bind::errors::unsupported_operator;
use crate::bind::make_expr::negation;
use crate::bind::resolve::{self, Choice};
use crate::bind::scope::Scope;
use crate::bind::syntax::number_text;
use crate::plan::expr::{Callee, Expr, ExprKind};
use functions::Operator;
use sqlparser::ast::{self, Spanned, UnaryOperator as U};
use types::{SqlResult, SqlType};

impl Binder<'_> {
    pub(super) fn unary(&mut self, op: U, arg: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        let symbol = match op {
            U::Not => {
                let arg = self.condition(arg, "NOT", scope)?;
                return Ok(negation(arg));
            }
            U::Minus => {
                // The sign belongs to the number: `-2147483648` is an integer.
                if let Some(constant) = self.negative_literal(arg)? {
                    return Ok(constant);
                }
                "-"
            }
            U::Plus => "+",
            U::BitwiseNot => "~",
            U::PGSquareRoot => "|/",
            U::PGCubeRoot => "||/",
            U::PGAbs => "@",
            other => return Err(unsupported_operator(other)),
        };

        self.prefix_operator(symbol, arg, scope)
    }

    /// An operator in front of its operand.
    pub(super) fn prefix_operator(
        &mut self,
        symbol: &str,
        arg: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let bound = self.expr(arg, scope)?;
        self.prefix(symbol, bound).map_err(|e| {
            let place = self.position_before(arg.span(), symbol);
            place_at(e, place)
        })
    }

    /// `-9223372036854775808` fits bigint only together with its sign.
    fn negative_literal(&mut self, arg: &ast::Expr) -> SqlResult<Option<Expr>> {
        let Some(digits) = number_text(arg) else { return Ok(None) };

        // A number that is too large for a bigint is a numeric.
        self.number(&format!("-{digits}")).map(Some)
    }

    fn prefix(&mut self, symbol: &str, arg: Expr) -> SqlResult<Expr> {
        // An operator of CREATE OPERATOR is a call of its function.
        if let Some(function) = self.written_operator(None, symbol, 0, arg.ty.oid) {
            let name = CallName::of_oid(function, symbol);
            return self.call(&name, vec![arg]);
        }

        // An operator with one operand is chosen like a function with one parameter.
        let candidates: Vec<&'static Operator> =
            functions::operators(symbol).iter().copied().filter(|o| o.left == 0).collect();
        let signatures: Vec<_> =
            candidates.iter().filter_map(|o| resolve::spread(&[o.right], false, 1)).collect();
        match self.choose(&signatures, &[arg.ty.oid]) {
            Choice::One(i) => {
                let op = candidates[i];
                let arg = self.implicit(arg, SqlType::new(op.right))?;
                let ty = SqlType::new(op.returns);
                Ok(Expr::new(ExprKind::Call(Callee::Operator(op), vec![arg]), ty))
            }
            choice => Err(no_operator(symbol, None, arg.ty.oid, choice)),
        }
    }
}
