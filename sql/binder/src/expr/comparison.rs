//! Comparisons with a syntax of their own: BETWEEN, LIKE, SIMILAR TO, IS DISTINCT FROM.

use super::operator::place_at;
use crate::Binder;
use crate::make::and_or;
use crate::scope::Scope;
use grammar::ast::{self, Spanned};
use plan::expr::{Expr, ExprKind};
use types::{SqlError, SqlResult, SqlType};

impl Binder<'_> {
    pub(super) fn distinct_from(
        &mut self,
        a: &ast::Expr,
        b: &ast::Expr,
        negated: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let position = self.operator_position(a.span());

        // Rows are distinct if two of their fields are.
        if let Some(pairs) = self.row_pairs(a, b, scope)? {
            let fields = pairs.into_iter().map(|(a, b)| self.distinct_values(a, b, negated));
            let fields = fields.collect::<Result<Vec<_>, _>>();
            let fields = fields.map_err(|e| place_at(e, position))?;
            return Ok(and_or(negated, fields));
        }

        let a = self.expr(a, scope)?;
        let b = self.expr(b, scope)?;
        self.distinct_values(a, b, negated).map_err(|e| place_at(e, position))
    }

    fn distinct_values(&mut self, mut a: Expr, mut b: Expr, negated: bool) -> SqlResult<Expr> {
        self.compare_versions(&mut a, &mut b);

        // The operator decides only where neither value is NULL. So against a mere NULL the type need not have one.
        let is_null = |own: &Expr| own.is_null_const() && own.ty.oid == types::oid::UNKNOWN;
        let eq = match self.built_in_operator("=", a.ty.oid, b.ty.oid) {
            Err(_) if is_null(&a) || is_null(&b) => {
                let value = Box::new(if is_null(&a) { b } else { a });
                return Ok(Expr::new(ExprKind::IsNull(value, !negated), SqlType::BOOL));
            }
            found => found?,
        };
        let (args, _) = self.operator_args(eq, a, b)?;
        let args = two(args)?;
        Ok(Expr::new(ExprKind::Distinct { eq, args, negated }, SqlType::BOOL))
    }

    pub(super) fn between(
        &mut self,
        arg: &ast::Expr,
        (negated, symmetric): (bool, bool),
        low: &ast::Expr,
        high: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        // SYMMETRIC: the bounds may come in either order.
        if symmetric {
            let parts = vec![
                self.between(arg, (negated, false), low, high, scope)?,
                self.between(arg, (negated, false), high, low, scope)?,
            ];
            return Ok(and_or(negated, parts));
        }

        // PostgreSQL makes two comparisons of BETWEEN, and evaluates the operand in each of them. The first one
        // may decide the type of a parameter that the second one has too.
        let (first, second) = if negated { ("<", ">") } else { (">=", "<=") };
        let first = self.compared(None, arg, first, low, scope)?;
        let second = self.compared(None, arg, second, high, scope)?;
        let parts = vec![first, second];
        Ok(and_or(!negated, parts))
    }

    pub(super) fn like(
        &mut self,
        symbol: &str,
        arg: &ast::Expr,
        pattern: &ast::Expr,
        escape: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let position = self.operator_position(arg.span());
        let a = self.expr(arg, scope)?;
        let mut b = self.expr(pattern, scope)?;

        // The operator has two operands, so the escape character goes into the pattern.
        if let Some(escape) = escape {
            let escape = self.expr(escape, scope)?;
            b = self.call_named("like_escape", vec![b, escape], pattern.span())?;
        }
        self.operator(symbol, a, b).map_err(|e| place_at(e, position))
    }

    pub(super) fn similar(
        &mut self,
        negated: bool,
        arg: &ast::Expr,
        pattern: &ast::Expr,
        escape: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let a = self.expr(arg, scope)?;
        let mut args = vec![self.expr(pattern, scope)?];
        if let Some(escape) = escape {
            args.push(self.expr(escape, scope)?);
        }

        // PostgreSQL translates the pattern of SIMILAR TO into a regular expression.
        let b = self.call_named("similar_to_escape", args, pattern.span())?;
        self.operator(if negated { "!~" } else { "~" }, a, b)
    }
}

pub(super) fn two(args: Vec<Expr>) -> SqlResult<Box<[Expr; 2]>> {
    <[Expr; 2]>::try_from(args)
        .map(Box::new)
        .map_err(|_| SqlError::internal("operator without two operands"))
}
