//! Literals, parameters, typed strings, intervals, arrays.

use crate::coerce::is_vector;
use crate::errors::no_array_type;
use crate::make::{int4, int8};
use crate::scope::Scope;
use crate::{Binder, unknown_text};
use grammar::ast::{self, Span, Value};
use plan::expr::{Expr, ExprKind};
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// Highest number of a parameter, as the protocol counts them in 16 bits.
const PARAM_MAX: usize = 65_535;

impl Binder<'_> {
    pub(super) fn value(&mut self, literal: &ast::ValueWithSpan) -> SqlResult<Expr> {
        match &literal.value {
            Value::Number(text) => self.number(text),
            Value::String(s) | Value::NationalString(s) => Ok(self.text_literal(s, literal.span)),
            // `B'101'` and `X'1F'`.
            Value::BitString(digits) => self.bits('b', digits, literal.span),
            Value::HexString(digits) => self.bits('x', digits, literal.span),
            Value::Boolean(b) => Ok(Expr::bool(*b)),
            Value::Null => Ok(Expr::null(SqlType::UNKNOWN)),
            Value::Placeholder(text) => self.placeholder(text, literal.span),
        }
    }

    fn text_literal(&mut self, text: &str, span: Span) -> Expr {
        let expr = unknown_text(text);
        self.note_literal(&expr, span);
        expr
    }

    fn bits(&self, base: char, digits: &str, span: Span) -> SqlResult<Expr> {
        let ty = SqlType::new(oid::BIT);
        let value = types::text::parse(ty, &format!("{base}{digits}"), self.context.settings);
        Ok(Expr::constant(value.map_err(|e| self.place(e, span))?, ty))
    }

    pub(super) fn number(&mut self, text: &str) -> SqlResult<Expr> {
        if let Ok(value) = text.parse::<i32>() {
            return Ok(int4(value));
        }
        if let Ok(value) = text.parse::<i64>() {
            return Ok(int8(value));
        }

        // As in PostgreSQL, `1.5` and numbers too large for a bigint are numerics.
        let value = types::text::parse(SqlType::NUMERIC, text, self.context.settings)?;
        Ok(Expr::constant(value, SqlType::NUMERIC))
    }

    fn placeholder(&mut self, text: &str, span: Span) -> SqlResult<Expr> {
        let number = text.strip_prefix('$').and_then(|n| n.parse::<usize>().ok());
        // In PL/pgSQL, `$1` is a variable like others.
        if self.variables.is_some() {
            let ident = ast::Ident::with_span(span, text);
            if let Some(variable) = self.variable(&[ident])? {
                return Ok(variable);
            }
            return Err(self.no_parameter(text, span));
        }

        match number {
            // In the body of an SQL function, `$1` is an argument of the call.
            Some(n) if self.parameters.is_some() => {
                self.parameter(n.wrapping_sub(1)).ok_or_else(|| self.no_parameter(text, span))
            }
            // Everywhere else it is a value that the client sends.
            Some(n) if (1..=PARAM_MAX).contains(&n) => {
                let ty = self.param(n - 1);
                Ok(Expr::new(ExprKind::Param(n - 1), ty))
            }
            _ => Err(self.no_parameter(text, span)),
        }
    }

    pub(crate) fn no_parameter(&self, text: &str, span: Span) -> SqlError {
        let message = format!("there is no parameter {text}");
        self.error_at(span, sqlstate::UNDEFINED_PARAMETER, message)
    }

    pub(super) fn typed_string(&mut self, typed: &ast::TypedString) -> SqlResult<Expr> {
        let to = self.data_type(&typed.data_type)?;
        let literal = self.value(&typed.value)?;
        self.note_typed_string(typed, &literal, to);
        self.explicit(literal, to).map_err(|e| self.place(e, typed.value.span))
    }

    pub(super) fn interval(
        &mut self,
        value: &ast::Expr,
        ty: &ast::DataType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let to = self.data_type(ty)?;
        let value = self.expr(value, scope)?;
        self.explicit(value, to)
    }

    pub(crate) fn array(&mut self, elements: &[ast::Expr], scope: &Scope<'_>) -> SqlResult<Expr> {
        if elements.is_empty() {
            return Err(empty_array());
        }
        let mut bound = Vec::with_capacity(elements.len());
        for element in elements {
            bound.push(self.array_element(element, scope)?);
        }

        // All elements get one type: `ARRAY[1, 2.5]` has numeric ones.
        let (bound, ty) = self.unify(bound, "ARRAY")?;
        self.finish_array(bound, ty)
    }

    /// Inner brackets of a nested constructor come without the word ARRAY.
    fn array_element(&mut self, element: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        match element {
            ast::Expr::Array(inner) => self.array(&inner.elem, scope),
            other => self.expr(other, scope),
        }
    }

    /// ARRAY[…]::element[].
    pub(super) fn array_of(
        &mut self,
        elements: &[ast::Expr],
        element: SqlType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let array = types::array_of(element.oid)
            .ok_or_else(|| SqlError::internal("type has no array type"))?;
        let array = SqlType::with_typmod(array, element.typmod);

        // The cast goes to each element, however deep: `ARRAY[['1'], ['2']]::int[]`.
        let mut bound = Vec::with_capacity(elements.len());
        let mut nested = false;
        for item in elements {
            bound.push(match item {
                ast::Expr::Array(inner) => {
                    nested = true;
                    self.array_of(&inner.elem, element, scope)?
                }
                other => self.expr(other, scope)?,
            });
        }

        // Arrays among the items are the rows of a wider one, unless they convert to an element: a domain, or a `vector`.
        // In a definition without bindings they also convert to a string.
        let is_string = |item: &Expr| {
            self.has_legacy_resolution()
                && crate::can_coerce(item.ty.oid, element.oid, types::cast::CastContext::Explicit)
        };
        let is_row = |item: &Expr| {
            types::element_of(item.ty.oid).is_some()
                && !is_vector(item.ty.oid)
                && types::element_of(types::base_oid(element.oid)).is_none()
                && self.user_cast(item.ty.oid, element.oid).is_none()
                && !is_string(item)
        };
        nested |= bound.iter().any(is_row);

        let to = if nested { array } else { element };
        let bound =
            bound.into_iter().map(|item| self.explicit(item, to)).collect::<SqlResult<_>>()?;
        Ok(Expr::new(ExprKind::Array(bound, nested), array))
    }

    fn finish_array(&mut self, elements: Vec<Expr>, ty: SqlType) -> SqlResult<Expr> {
        // A vector is one value, not a row of a wider array.
        if types::element_of(ty.oid).is_some() && !is_vector(ty.oid) {
            return Ok(Expr::new(ExprKind::Array(elements, true), ty));
        }
        // A modifier that all elements have holds for the array too: `varchar(3)[]`.
        let first = elements.first().map_or(ty, |first| first.ty);
        let is_common = first.oid == ty.oid && elements.iter().all(|element| element.ty == first);
        let typmod = if is_common { first.typmod } else { -1 };

        let array = types::array_of(ty.oid).ok_or_else(|| no_array_type(ty))?;
        Ok(Expr::new(ExprKind::Array(elements, false), SqlType::with_typmod(array, typmod)))
    }
}

fn empty_array() -> SqlError {
    SqlError::new(sqlstate::INDETERMINATE_DATATYPE, "cannot determine type of empty array")
        .with_hint("Explicitly cast to the desired type, for example ARRAY[]::integer[].")
}
