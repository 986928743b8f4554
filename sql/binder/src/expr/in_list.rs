//! IN, ANY and ALL: comparisons with several values.

use super::call::CallName;
use super::host_call::{concrete, run_by_session};
use super::operator::{place_at, schema_of, symbol, text_operator};
use super::resolve_call::Meaning;
use super::rows::is_written_row;
use crate::common::{common_type, plain};
use crate::deparse::tree::Form;
use crate::make::and_or;
use crate::polymorphic::polymorphic;
use crate::scope::Scope;
use crate::{Binder, can_coerce};
use grammar::ast::{self, BinaryOperator as B, Spanned};
use plan::catalog_view::{HostFunction, Quantifier};
use plan::expr::{Expr, ExprKind};
use std::sync::Arc;
use types::cast::CastContext;
use types::{Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    pub(super) fn is_in(
        &mut self,
        arg: &ast::Expr,
        target: &ast::InTarget,
        negated: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let list = match target {
            ast::InTarget::List(list) => list,
            ast::InTarget::Subquery(query) => {
                return self.in_subquery(arg, query, negated, scope);
            }
        };

        // `(a, b) IN ((1, 2), (3, 4))` compares fields, and not records.
        if is_written_row(arg) && list.iter().all(is_written_row) {
            return self.row_in_list(arg, list, negated, scope);
        }

        let position = self.operator_position(arg.span());
        let arg = self.expr(arg, scope)?;

        // The operators of `citext` count only where the search path finds them.
        let arg = self.comparable(None, arg)?;
        let mut items = Vec::with_capacity(list.len());
        for item in list {
            let item = self.expr(item, scope)?;
            items.push(self.comparable(None, item)?);
        }
        self.in_list(arg, items, negated).map_err(|e| place_at(e, position))
    }

    /// `(a, b) IN ((1, 2), (3, 4))`.
    fn row_in_list(
        &mut self,
        row: &ast::Expr,
        list: &[ast::Expr],
        negated: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let symbol = item_symbol(negated);
        let mut parts = Vec::with_capacity(list.len());
        for item in list {
            match self.row_comparison(row, (None, symbol), item, scope)? {
                Some(part) => parts.push(part),
                None => return Err(SqlError::not_supported("IN over a row of other shape")),
            }
        }
        Ok(and_or(negated, parts))
    }

    fn in_list(&mut self, arg: Expr, items: Vec<Expr>, negated: bool) -> SqlResult<Expr> {
        if self.is_recording() {
            return self.written_in_list(arg, items, negated);
        }

        // PostgreSQL makes a list of two or more items without columns. Each other item has a comparison of its own,
        // which chooses its operator and computes the left side again.
        let is_mixed = !items.iter().all(|item| compares_alike(arg.ty.oid, item.ty.oid));
        let is_fixed = |item: &Expr| item.columns().is_empty();
        let is_mixed = is_mixed && !self.has_legacy_resolution();
        if (is_mixed || arg.has_volatile())
            && (is_mixed && items.len() == 1 || !items.iter().all(is_fixed))
        {
            if items.iter().filter(|item| is_fixed(item)).count() < 2 {
                return self.compared_with_each(arg, items, negated);
            }
            let (listed, single) = items.into_iter().partition(is_fixed);
            let listed = self.in_list(arg.clone(), listed, negated)?;
            return Ok(and_or(
                negated,
                vec![listed, self.compared_with_each(arg, single, negated)?],
            ));
        }

        // One list can be searched only if all its items have the same type.
        let types: Vec<Oid> =
            std::iter::once(arg.ty.oid).chain(items.iter().map(|i| i.ty.oid)).collect();
        let common = common_type(&types).ok().filter(|&c| {
            // An operator of a user compares only two values.
            self.user_operator(None, "=", arg.ty.oid, c).is_none()
                && items.iter().all(|i| can_coerce(i.ty.oid, c, CastContext::Implicit))
        });
        let Some(common) = common else {
            // No common type: each comparison for itself.
            return self.compared_with_each(arg, items, negated);
        };

        // An operator for any array names no type that the operands could be converted to. They
        // take their common type.
        let eq = self.built_in_operator("=", arg.ty.oid, common)?;
        let ne = negated.then(|| self.built_in_operator("<>", arg.ty.oid, common).ok()).flatten();
        self.note_operator(ne.unwrap_or(eq));
        let own = |code: Oid| if types::code_of(common) == code { common } else { code };
        let arg_type = if arg.ty.oid == oid::UNKNOWN { common } else { own(eq.left) };
        let arg = if crate::coerce::is_polymorphic(arg_type) {
            self.decided(arg)?
        } else {
            self.implicit(arg, SqlType::new(arg_type))?
        };

        // Nor does the one for any row.
        let is_general = crate::coerce::is_polymorphic(eq.right) || eq.right == oid::RECORD;
        let element = if is_general { common } else { own(eq.right) };
        let list = self.items_as(items, common, element)?;
        let kind = ExprKind::InList { eq, arg: Box::new(arg), list, negated };
        Ok(Expr::new(kind, SqlType::BOOL))
    }

    /// The items of a list as what the operator compares: `element`.
    fn items_as(&mut self, items: Vec<Expr>, common: Oid, element: Oid) -> SqlResult<Vec<Expr>> {
        // Among several items each is of their common type first: a name is one of a `regclass`.
        let is_list = items.len() > 1;
        let mut list = Vec::with_capacity(items.len());
        for mut item in items {
            let differs = !compares_alike(common, item.ty.oid) && !self.has_legacy_resolution();
            if is_list && (item.ty.oid == oid::UNKNOWN || differs) {
                item = self.implicit(item, SqlType::new(common))?;
            }
            list.push(self.implicit(item, SqlType::new(element))?);
        }
        Ok(list)
    }

    /// `a = x OR a = y`, or `a <> x AND a <> y`.
    fn compared_with_each(
        &mut self,
        arg: Expr,
        items: Vec<Expr>,
        negated: bool,
    ) -> SqlResult<Expr> {
        let symbol = item_symbol(negated);
        let mut parts = Vec::with_capacity(items.len());
        for item in items {
            parts.push(self.operator(symbol, arg.clone(), item)?);
        }
        Ok(and_or(negated, parts))
    }

    /// `x IN (a, b, …)` in the form that PostgreSQL keeps: items without columns are one array, the
    /// others are compared one by one.
    fn written_in_list(&mut self, arg: Expr, items: Vec<Expr>, negated: bool) -> SqlResult<Expr> {
        let symbol = item_symbol(negated);
        let reads = |item: &Expr| self.recorder.as_ref().is_some_and(|r| r.reads_columns(item));
        let (mut single, mut listed): (Vec<Expr>, Vec<Expr>) = items.into_iter().partition(reads);

        // PostgreSQL makes an array of two items or more, and only if their types have one in
        // common.
        let types: Vec<Oid> = std::iter::once(&arg).chain(&listed).map(|e| e.ty.oid).collect();
        let common = common_type(&types).ok().filter(|common| {
            listed.len() > 1 && self.user_operator(None, symbol, arg.ty.oid, *common).is_none()
        });
        let array_type = common.and_then(types::array_of);
        let mut result = None;

        match (common, array_type) {
            (Some(common), Some(array_type)) => {
                let element = SqlType::new(common);
                let items = listed.into_iter().map(|item| self.implicit(item, element));
                let items = items.collect::<Result<Vec<_>, _>>()?;
                let array = Expr::new(ExprKind::Array(items, false), SqlType::new(array_type));
                result = Some(self.quantify(symbol, arg.clone(), (array, common), negated)?);
            }
            _ => {
                // Without an array, each item is compared by itself.
                listed.append(&mut single);
                single = listed;
            }
        }

        for item in single {
            let test = self.operator(symbol, arg.clone(), item)?;
            result = Some(joined(result, test, negated));
        }
        result.ok_or_else(|| SqlError::internal("IN without items"))
    }

    pub(super) fn any_all(
        &mut self,
        left: &ast::Expr,
        op: &B,
        right: &ast::Expr,
        all: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let symbol = symbol(op)?;

        // `1 = ANY (SELECT …)` compares with rows, `1 = ANY (array)` with elements.
        if let ast::Expr::Subquery(query) = unnest(right) {
            return self.quantified(left, (schema_of(op), symbol), query, all, scope);
        }

        let position = self.operator_position(left.span());
        let arg = self.expr(left, scope)?;
        let array = self.expr(right, scope)?;

        let element = quantified_element(array.ty.oid).map_err(|e| place_at(e, position))?;

        // The pattern operators of `citext` are built-in ones under other symbols.
        self.check_operator_schema(schema_of(op))?;
        let function = self.user_operator(schema_of(op), symbol, arg.ty.oid, element);
        if let Some(function) = function.filter(|_| text_operator(symbol, arg.ty.oid) == symbol) {
            let test = self.quantify_user_operator((symbol, function), arg, (array, element), all);
            return test.map_err(|e| place_at(e, position));
        }

        let arg = self.comparable(schema_of(op), arg)?;
        let element = self.comparable(schema_of(op), Expr::null(SqlType::new(element)))?.ty.oid;
        let is_own = self.is_stored || function.is_some();
        let symbol = if is_own { text_operator(symbol, arg.ty.oid) } else { symbol };
        self.quantify(symbol, arg, (array, element), all).map_err(|e| place_at(e, position))
    }

    /// `arg op ANY (array)` or `arg op ALL (array)`.
    fn quantify(
        &mut self,
        symbol: &str,
        arg: Expr,
        (array, element): (Expr, Oid),
        all: bool,
    ) -> SqlResult<Expr> {
        // A literal on the left has the type of the elements.
        let op = self.built_in_operator(symbol, arg.ty.oid, element)?;
        if op.returns != oid::BOOL {
            return Err(not_boolean());
        }
        self.note_operator(op);
        let decided_left = if arg.ty.oid == oid::UNKNOWN { element } else { arg.ty.oid };
        let poly = polymorphic(&[op.left, op.right], &[decided_left, element]).unwrap_or_default();
        let arg = self.argument(arg, op.left, &poly)?;

        // One cast of the array converts all elements.
        let element = poly.or_declared(op.right);
        let array_type = types::array_of(element).unwrap_or(array.ty.oid);
        let array = self.implicit(array, SqlType::new(array_type))?;
        let kind = ExprKind::AnyAll { op, arg: Box::new(arg), array: Box::new(array), all };
        Ok(Expr::new(kind, SqlType::BOOL))
    }

    /// The same for a user-defined operator, whose function the session calls for each element.
    fn quantify_user_operator(
        &mut self,
        (symbol, operator_function): (&str, Oid),
        arg: Expr,
        (array, element): (Expr, Oid),
        is_all: bool,
    ) -> SqlResult<Expr> {
        let name = CallName::of_oid(operator_function, symbol);
        let operands = vec![arg, Expr::null(SqlType::new(element))];
        let Meaning::Call(resolved) = self.resolve_call(&name, operands.into())? else {
            return Err(not_boolean());
        };
        self.note_called(operator_function);

        let function = run_by_session(resolved.function, operator_function, 2);
        let quantifier = Some(Quantifier { is_all, is_strict: function.strict });
        let function = Arc::new(HostFunction { quantifier, strict: false, ..function });
        let (mut args, poly) = self.converted(resolved.args, &resolved.declared)?;
        let function = concrete(function, &args, &poly);
        if function.returns.oid != oid::BOOL || function.returns_set {
            return Err(not_boolean());
        }

        let Some(array_type) = types::array_of(args[1].ty.oid) else {
            let message = format!("could not find array type for data type {}", args[1].ty);
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        };
        args[1] = self.implicit(array, SqlType::new(array_type))?;
        let test = Expr::new(ExprKind::Host(function, args), SqlType::BOOL);
        let Some(args) = self.recorded_args(&test) else { return Ok(test) };
        Ok(self.formed(test, || Form::AnyAll(symbol.to_owned(), args, operator_function, is_all)))
    }
}

/// True if it makes no difference whether an item takes the type of the operand or both take a common one.
fn compares_alike(operand: Oid, item: Oid) -> bool {
    const FAMILIES: [&[Oid]; 2] =
        [&[oid::INT2, oid::INT4, oid::INT8, oid::NUMERIC], &[oid::TEXT, oid::VARCHAR]];
    let (operand, item) = (plain(operand), plain(item));
    item == operand
        || item == oid::UNKNOWN
        || FAMILIES.iter().any(|family| family.contains(&operand) && family.contains(&item))
}

fn not_boolean() -> SqlError {
    let message = "op ANY/ALL (array) requires operator to yield boolean";
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}

/// One more test of an item: IN joins them by OR, and NOT IN by AND.
fn joined(before: Option<Expr>, test: Expr, negated: bool) -> Expr {
    match before {
        None => test,
        Some(before) => and_or(negated, vec![before, test]),
    }
}

/// The operator by which IN or NOT IN compares with each item.
fn item_symbol(negated: bool) -> &'static str {
    if negated { "<>" } else { "=" }
}

/// The type of the elements of what stands behind ANY or ALL.
fn quantified_element(array: Oid) -> SqlResult<Oid> {
    // A domain over an array counts as the array. A literal gets its type from the left
    // operand.
    let of_literal = (array == oid::UNKNOWN).then_some(oid::UNKNOWN);
    let element = types::element_of(types::base_oid(array)).or(of_literal);
    let message = "op ANY/ALL (array) requires array on right side";
    element.ok_or_else(|| SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
}

pub(crate) fn unnest(expr: &ast::Expr) -> &ast::Expr {
    match expr {
        ast::Expr::Nested(inner) => unnest(inner),
        other => other,
    }
}
