//! Conditions with a syntax of their own: IS NULL, IN, BETWEEN, LIKE, `= ANY`.

use crate::Binder;
use crate::deparse::tree::Form;
use crate::make::null_test;
use crate::scope::Scope;
use plan::expr::{Expr, ExprKind};
use sqlparser::ast;
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// A condition, or else a [`Binder::phrase`].
    pub(super) fn predicate(&mut self, ast: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        use ast::Expr as A;
        match ast {
            A::IsNull(e) => self.is_null(e, false, scope),
            A::IsNotNull(e) => self.is_null(e, true, scope),
            A::IsTrue(e) => self.is_bool(e, true, false, "IS TRUE", scope),
            A::IsNotTrue(e) => self.is_bool(e, true, true, "IS NOT TRUE", scope),
            A::IsFalse(e) => self.is_bool(e, false, false, "IS FALSE", scope),
            A::IsNotFalse(e) => self.is_bool(e, false, true, "IS NOT FALSE", scope),
            A::IsUnknown(e) => self.is_unknown(e, false, "IS UNKNOWN", scope),
            A::IsNotUnknown(e) => self.is_unknown(e, true, "IS NOT UNKNOWN", scope),
            A::IsDistinctFrom(a, b) => self.distinct_from(a, b, false, scope),
            A::IsNotDistinctFrom(a, b) => self.distinct_from(a, b, true, scope),
            A::In { expr, target, negated, .. } => self.is_in(expr, target, *negated, scope),
            A::Between { expr, negated, low, high } => {
                self.between(expr, *negated, low, high, scope)
            }
            A::Like { negated, expr, pattern, escape_char, any: false } => {
                // PostgreSQL's LIKE is the operator `~~`.
                let op = if *negated { "!~~" } else { "~~" };
                self.like(op, expr, pattern, escape_char.as_deref(), scope)
            }
            A::ILike { negated, expr, pattern, escape_char, any: false } => {
                let op = if *negated { "!~~*" } else { "~~*" };
                self.like(op, expr, pattern, escape_char.as_deref(), scope)
            }
            A::SimilarTo { negated, expr, pattern, escape_char } => {
                self.similar(*negated, expr, pattern, escape_char.as_deref(), scope)
            }
            // `= SOME (…)` is another form of `= ANY (…)`.
            A::AnyOp { left, compare_op, right, .. } => {
                self.any_all(left, compare_op, right, false, scope)
            }
            A::AllOp { left, compare_op, right } => {
                self.any_all(left, compare_op, right, true, scope)
            }
            _ => self.phrase(ast, scope),
        }
    }

    fn is_null(&mut self, arg: &ast::Expr, negated: bool, scope: &Scope<'_>) -> SqlResult<Expr> {
        let arg = self.expr(arg, scope)?;
        let arg = self.decided_unless_param(arg)?;
        Ok(null_test(arg, negated))
    }

    fn is_bool(
        &mut self,
        arg: &ast::Expr,
        value: bool,
        negated: bool,
        what: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let arg = self.condition(arg, what, scope)?;
        Ok(Expr::new(ExprKind::IsBool { arg: Box::new(arg), value, negated }, SqlType::BOOL))
    }

    fn is_unknown(
        &mut self,
        arg: &ast::Expr,
        negated: bool,
        what: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let arg = self.condition(arg, what, scope)?;
        let test = null_test(arg.clone(), negated);
        Ok(self.formed(test, || Form::Unknown { arg, negated }))
    }
}
