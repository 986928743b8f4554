//! Operators between two operands.

use super::call::CallName;
use super::find_operator::{no_operator, operator_by_casts};
use super::in_list::unnest;
use crate::Binder;
use crate::deparse::tree::Form;
use crate::errors::{undefined_schema, unsupported_operator};
use crate::make::{and_or, negation};
use crate::polymorphic::{Polymorphic, polymorphic};
use crate::resolve::{self, Choice};
use crate::scope::Scope;
use crate::syntax::number_text;
use functions::Operator;
use functions::postgres::operator_function;
use grammar::ast::{self, BinaryOperator as B, Spanned, UnaryOperator as U};
use plan::expr::{Callee, Expr, ExprKind};
use types::{Oid, SqlError, SqlResult, SqlType, oid};

/// The symbol of an operator, behind its schema if that is written.
pub(super) type OperatorName<'a> = (Option<&'a str>, &'a str);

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
        if *op == B::Eq
            && let Some(tested) = self.compared_with_null(left, right)?
        {
            return self.is_test(tested, ast::IsTest::Null, false, scope);
        }
        let symbol = match symbol(op)? {
            // Earlier releases took it for `=`, and a stored body has the text as it was written.
            "==" if self.reads_definition()
                && self.context.catalog.all_operators("==").is_empty() =>
            {
                "="
            }
            symbol => symbol,
        };
        self.compared(schema_of(op), left, symbol, right, scope)
    }

    /// The `a` of `a = NULL`, if `transform_null_equals` makes that `a IS NULL`.
    fn compared_with_null<'e>(
        &self,
        left: &'e ast::Expr,
        right: &'e ast::Expr,
    ) -> SqlResult<Option<&'e ast::Expr>> {
        if !self.context.settings.transforms_null_equals || self.reads_definition() {
            return Ok(None);
        }
        let is_null = |side: &ast::Expr| matches!(unnest(side), ast::Expr::Value(own) if own.value == ast::Value::Null);
        let tested = if is_null(right) { Some(left) } else { is_null(left).then_some(right) };

        // A definition is kept as it was written, and would mean something else later.
        if tested.is_some() && self.is_kept() && self.parameters.is_none() {
            let message = "transform_null_equals is not supported in a stored definition";
            return Err(SqlError::not_supported(message).with_hint("Write IS NULL."));
        }
        Ok(tested)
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
        if let Some(expr) = self.row_comparison(left, (schema, symbol), right, scope)? {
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
    pub(super) fn operator_in(
        &mut self,
        schema: Option<&str>,
        symbol: &str,
        mut a: Expr,
        mut b: Expr,
    ) -> SqlResult<Expr> {
        self.check_operator_schema(schema)?;
        if matches!(symbol, "=" | "<>") {
            self.compare_versions(&mut a, &mut b);
        }
        if let Some(schema) = schema.filter(|own| *own != "pg_catalog" && self.bindings.is_none()) {
            self.check_operators_in(schema, symbol, [a.ty.oid, b.ty.oid])?;
        }
        if let Some(function) = self.user_operator(schema, symbol, a.ty.oid, b.ty.oid) {
            let name = CallName::of_oid(function, symbol);
            let call = self.call(&name, vec![a, b])?;
            return Ok(self.as_written(call, symbol, function));
        }
        let (a, b) = (self.comparable(schema, a)?, self.comparable(schema, b)?);

        // The conditions of domains are bound without the extension's operators.
        let symbol = if self.is_stored { text_operator(symbol, a.ty.oid) } else { symbol };
        let op = self.built_in_operator(symbol, a.ty.oid, b.ty.oid)?;
        // `*=` and its kin compare the bytes of fields, so they need nothing of the types.
        if (op.left, op.right) == (oid::RECORD, oid::RECORD) && !symbol.starts_with('*') {
            self.check_fields(a.ty, symbol)?;
            self.check_fields(b.ty, symbol)?;
        }
        let (mut args, ty) = self.operator_args(op, a, b)?;
        self.note_name_arguments(op.symbol, &args);
        let callee =
            self.revise(op.symbol, &mut args).map_or(Callee::Operator(op), Callee::Function);
        Ok(Expr::new(ExprKind::Call(callee, args), ty))
    }

    /// An operator of a user as definitions show it: in the plan it is a call of its function.
    fn as_written(&mut self, call: Expr, symbol: &str, function: Oid) -> Expr {
        let Some(args) = self.recorded_args(&call) else { return call };
        self.formed(call, || Form::Operator(symbol.to_owned(), args, function))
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
        let ty = types::plain_type(operand.ty).oid;
        if !oid::is_citext(types::code_of(ty)) || oid::is_citext(ty) {
            return Ok(operand);
        }
        match self.sees_operators_of(self.operator_qualifier(schema), ty) {
            true => Ok(operand),
            false => self.implicit(operand, SqlType::TEXT),
        }
    }

    /// An operator needs EXECUTE on its function. For the type of an extension, the catalog's operator names that.
    pub(super) fn note_operator(&mut self, op: &Operator) {
        let is_same = |own: &plan::UserOperator| {
            own.left.max(own.right) > types::BUILT_IN_MAX
                && [own.left, own.right].map(types::code_of) == [op.left, op.right]
        };
        let function = match operator_function(op) {
            0 => {
                // A database may have thousands of schemas, so those of the search path are asked first.
                let catalog = self.context.catalog;
                let find = |among: Vec<_>| among.into_iter().find(is_same);
                let found = find(catalog.operators(None, op.symbol))
                    .or_else(|| find(catalog.all_operators(op.symbol)));
                found.map_or(0, |own| own.function)
            }
            function => function,
        };
        self.note_called(function);
    }

    /// Brings operands to the operator's types.
    pub fn operator_args(
        &mut self,
        op: &'static Operator,
        a: Expr,
        b: Expr,
    ) -> SqlResult<(Vec<Expr>, SqlType)> {
        self.note_operator(op);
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

/// The pattern operators of `citext` are those of `text` that ignore case.
pub(super) fn text_operator(symbol: &str, left: Oid) -> &str {
    match symbol {
        _ if !oid::is_citext(types::base_oid(left)) => symbol,
        "~" => "~*",
        "!~" => "!~*",
        "~~" => "~~*",
        "!~~" => "!~~*",
        other => other,
    }
}

/// Adds a position to an error that has none.
pub(crate) fn place_at(error: SqlError, position: Option<u32>) -> SqlError {
    match position {
        Some(position) if error.position.is_none() => error.with_position(position),
        _ => error,
    }
}

// Operators in front of their operand.

impl Binder<'_> {
    pub(super) fn unary(&mut self, op: &U, arg: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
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
            U::Custom(symbol) => symbol,
            U::Qualified { schema, symbol } => {
                return self.prefix_operator((Some(&**schema), &**symbol), arg, scope);
            }
        };

        self.prefix_operator((None, symbol), arg, scope)
    }

    /// An operator in front of its operand.
    fn prefix_operator(
        &mut self,
        (schema, symbol): OperatorName<'_>,
        arg: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let bound = self.expr(arg, scope)?;
        self.prefix((schema, symbol), bound).map_err(|e| {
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

    fn prefix(&mut self, (schema, symbol): OperatorName<'_>, arg: Expr) -> SqlResult<Expr> {
        self.check_operator_schema(schema)?;

        // An operator of CREATE OPERATOR is a call of its function.
        if let Some(function) = self.user_operator(schema, symbol, 0, arg.ty.oid) {
            let name = CallName::of_oid(function, symbol);
            let call = self.call(&name, vec![arg])?;
            return Ok(self.as_written(call, symbol, function));
        }

        if let Some(schema) = schema.filter(|own| *own != "pg_catalog") {
            return Err(no_operator(&format!("{schema}.{symbol}"), None, arg.ty.oid, Choice::None));
        }

        // An operator with one operand is chosen like a function with one parameter.
        let candidates: Vec<&'static Operator> =
            functions::operators(symbol).iter().copied().filter(|o| o.left == 0).collect();
        let signatures: Vec<_> =
            candidates.iter().filter_map(|o| resolve::spread(&[o.right], false, 1)).collect();
        match self.choose(&signatures, &[arg.ty.oid]) {
            Choice::One(i) => {
                let op = candidates[i];
                self.note_operator(op);
                let arg = self.implicit(arg, SqlType::new(op.right))?;
                let ty = SqlType::new(op.returns);
                Ok(Expr::new(ExprKind::Call(Callee::Operator(op), vec![arg]), ty))
            }
            choice => Err(no_operator(symbol, None, arg.ty.oid, choice)),
        }
    }
}

// The names of operators, from the parser's tree.

/// The schema that an operator is written with.
pub(super) fn schema_of(op: &B) -> Option<&str> {
    op.qualifiers().last().map(String::as_str)
}

/// The name of an operator in `pg_operator`.
pub(super) fn symbol(op: &B) -> SqlResult<&str> {
    if matches!(op, B::And | B::Or) || op.qualifiers().len() > 1 {
        return Err(unsupported_operator(op));
    }
    Ok(op.symbol())
}
