//! Operators between two operands.

use super::call_name::CallName;
use super::find_operator::{no_operator, operator_by_casts};
use super::in_list::unnest;
use super::operator_symbol::{schema_of, symbol};
use crate::bind::Binder;
use crate::bind::errors::{undefined_schema, unsupported_operator};
use crate::bind::make_expr::and_or;
use crate::bind::polymorphic::{Polymorphic, polymorphic};
use crate::bind::resolve::Choice;
use crate::bind::scope::Scope;
use crate::plan::expr::{Callee, Expr, ExprKind};
use crate::print::tree::Form;
use functions::Operator;
use sqlparser::ast::{self, BinaryOperator as B, Spanned};
use types::{Oid, SqlError, SqlResult, SqlType, oid};

impl Binder<'_> {
    pub(super) fn binary(
        &mut self,
        whole: &ast::Expr,
        left: &ast::Expr,
        op: &B,
        right: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        if matches!(op, B::And | B::Or) {
            return self.logic(whole, op, scope);
        }
        let symbol = symbol(op).ok_or_else(|| unsupported_operator(op))?;
        self.compared(schema_of(op), left, &symbol, right, scope)
    }

    /// An operator between two expressions as they are written, which may be rows.
    pub(super) fn compared(
        &mut self,
        schema: Option<&str>,
        left: &ast::Expr,
        symbol: &str,
        right: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        // PostgreSQL compares two written rows field by field, and not by an operator for records.
        if let Some(expr) = self.row_comparison(left, symbol, right, scope)? {
            return Ok(expr);
        }
        let a = self.expr(left, scope)?;
        let b = self.expr(right, scope)?;

        // Errors point at the operator.
        let position = self.operator_position(left.span());
        self.operator_in(schema, symbol, a, b).map_err(|e| place_at(e, position))
    }

    /// AND and OR chains are left-deep in the grammar's tree: taken apart in a loop.
    fn logic(&mut self, whole: &ast::Expr, op: &B, scope: &Scope<'_>) -> SqlResult<Expr> {
        let what = if *op == B::And { "AND" } else { "OR" };
        let mut parts = Vec::new();
        let mut rest = whole;
        while let ast::Expr::BinaryOp { left, op: inner, right } = rest {
            if inner != op {
                break;
            }
            parts.push(right.as_ref());
            rest = unnest(left);
        }
        parts.push(rest);

        // The loop has met the last operand first.
        let mut bound = Vec::with_capacity(parts.len());
        for part in parts.into_iter().rev() {
            bound.push(self.condition(part, what, scope)?);
        }
        Ok(and_or(*op == B::And, bound))
    }

    /// `a op b` by PostgreSQL's resolution.
    pub fn operator(&mut self, symbol: &str, a: Expr, b: Expr) -> SqlResult<Expr> {
        self.operator_in(None, symbol, a, b)
    }

    /// `a OPERATOR(schema.op) b`; without a schema the search path finds the operator.
    fn operator_in(
        &mut self,
        schema: Option<&str>,
        symbol: &str,
        a: Expr,
        b: Expr,
    ) -> SqlResult<Expr> {
        if let Some(schema) = schema {
            self.check_operators_in(schema, symbol, [a.ty.oid, b.ty.oid])?;
        }
        if let Some(function) = self.written_operator(schema, symbol, a.ty.oid, b.ty.oid) {
            let name = CallName::of_oid(function, symbol);
            let call = self.call(&name, vec![a, b])?;
            return Ok(self.as_written(call, symbol));
        }
        let (a, b) = (self.comparable(schema, a)?, self.comparable(schema, b)?);
        let op = self.built_in_operator(symbol, a.ty.oid, b.ty.oid)?;
        // `*=` and its kin compare the bytes of fields, so they need nothing of the types.
        if (op.left, op.right) == (oid::RECORD, oid::RECORD) && !symbol.starts_with('*') {
            self.check_fields(a.ty, symbol)?;
            self.check_fields(b.ty, symbol)?;
        }
        let (args, ty) = self.operator_args(op, a, b)?;
        Ok(Expr::new(ExprKind::Call(Callee::Operator(op), args), ty))
    }

    /// An operator of a user as definitions show it: in the plan it is a call of its function.
    fn as_written(&mut self, call: Expr, symbol: &str) -> Expr {
        let Some(args) = self.recorded_args(&call) else { return call };
        self.formed(call, || Form::Operator(symbol.to_owned(), args))
    }

    /// Fails if a schema has no operator of this name.
    fn check_operators_in(
        &self,
        schema: &str,
        symbol: &str,
        [left, right]: [Oid; 2],
    ) -> SqlResult<()> {
        if !self.context.catalog.schema_exists(schema) {
            return Err(undefined_schema(schema));
        }
        match self.context.catalog.operators(Some(schema), symbol).is_empty() {
            true => {
                Err(no_operator(&format!("{schema}.{symbol}"), Some(left), right, Choice::None))
            }
            false => Ok(()),
        }
    }

    /// The operator for two operand types, which casts of users may lead to.
    pub(super) fn built_in_operator(
        &self,
        symbol: &str,
        left: Oid,
        right: Oid,
    ) -> SqlResult<&'static Operator> {
        operator_by_casts(symbol, left, right, &|from, to| self.casts_implicitly(from, to))
    }

    /// An operand as operators see it. Those of `citext` are found by the search path as all are: without its
    /// schema in it values are text, unless the operator is written with it.
    pub(super) fn comparable(&mut self, schema: Option<&str>, operand: Expr) -> SqlResult<Expr> {
        let ty = operand.ty.oid;
        if types::code_of(ty) != oid::CITEXT || ty == oid::CITEXT || self.is_stored {
            return Ok(operand);
        }
        let equal = self.context.catalog.operators(schema, "=");
        match equal.iter().any(|op| op.left == ty) {
            true => Ok(operand),
            false => self.implicit(operand, SqlType::TEXT),
        }
    }

    /// Brings operands to the operator's types.
    pub fn operator_args(
        &mut self,
        op: &'static Operator,
        a: Expr,
        b: Expr,
    ) -> SqlResult<(Vec<Expr>, SqlType)> {
        let declared = [op.left, op.right];
        let actual = [a.ty.oid, b.ty.oid];
        let poly = polymorphic(&declared, &actual).unwrap_or_default();
        let args = vec![self.argument(a, op.left, &poly)?, self.argument(b, op.right, &poly)?];
        let returns = poly.or_declared(op.returns);
        Ok((args, SqlType::new(returns)))
    }

    /// Brings one argument to its declared type.
    pub fn argument(&mut self, arg: Expr, declared: Oid, poly: &Polymorphic) -> SqlResult<Expr> {
        match poly.actual(declared) {
            // A function that takes anything takes a literal as it is.
            Some(oid::ANY) if self.is_recording() && arg.ty.oid == oid::UNKNOWN => Ok(arg),
            Some(oid::ANY) | None => self.decided_unless_param(arg),
            Some(ty) if ty == arg.ty.oid => Ok(arg),
            // A function that makes a row like its argument has to know of a domain over the row's type.
            Some(ty)
                if declared == oid::ANYELEMENT
                    && types::fields_of(ty).is_some()
                    && types::plain_type(arg.ty).oid == ty =>
            {
                Ok(arg)
            }
            Some(ty) => self.implicit(arg, SqlType::new(ty)),
        }
    }
}

/// Adds a position to an error that has none.
pub(in crate::bind) fn place_at(error: SqlError, position: Option<u32>) -> SqlError {
    match position {
        Some(position) if error.position.is_none() => error.with_position(position),
        _ => error,
    }
}
