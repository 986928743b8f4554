//! Conversions between types: how an expression gets one.

use crate::Binder;
use crate::errors::few_or_many;
use crate::expr::call::CallName;
use crate::make::{cast_expr, int4};
use crate::reg_constant::resolve_reg_constant;
use plan::expr::{Expr, ExprKind};
use std::sync::Arc;
use types::cast::{self, CastContext};
use types::{
    Datum, Oid, RowType, SqlError, SqlResult, SqlType, is_reg, oid, sqlstate, type_by_oid,
};

impl Binder<'_> {
    /// Converts, or `None` when there is no such conversion in the context.
    pub fn try_coerce(
        &mut self,
        expr: Expr,
        to: SqlType,
        context: CastContext,
    ) -> SqlResult<Option<Expr>> {
        let from = expr.ty;
        if from.oid == oid::UNKNOWN {
            return self.coerce_unknown(expr, to, context).map(Some);
        }
        if from.oid == to.oid {
            // Another length or precision still needs a cast: `name::varchar(3)`. So does `name::varchar`, which has
            // none: CREATE TABLE … AS takes it for its column. The modifiers of records tell their fields, and stay.
            let is_written = context == CastContext::Explicit && !holds_records(from.oid);
            let keeps = to.typmod == from.typmod || (to.typmod < 0 && !is_written);
            return Ok(Some(if keeps { expr } else { self.cast_to(expr, to, context)? }));
        }

        // The code of an extension's type stands for that type: only the name changes.
        if is_polymorphic(to.oid) || types::code_of(from.oid) == to.oid {
            return Ok(Some(expr));
        }
        if types::code_of(to.oid) == from.oid {
            return Ok(Some(Expr { ty: to, ..expr }));
        }

        // Casts of users come before built-in ones. Bindings lack those that another object has come to need, such
        // as a column whose type was altered.
        let written = self.user_cast(from.oid, to.oid).or_else(|| {
            let is_needed = self.bindings.is_some() && !can_coerce(from.oid, to.oid, context);
            is_needed.then(|| self.context.catalog.cast(from.oid, to.oid))?
        });
        if let Some(written) = written.filter(|written| written.context <= context) {
            self.note_cast(from.oid, to.oid, written);
            return match written.is_relabel {
                true => self.cast_to(expr, to, CastContext::Explicit).map(Some),
                false if self.is_recording() => {
                    Ok(Some(cast_expr(expr, to, context == CastContext::Explicit)))
                }
                false => self.cast_as_written(expr, to, context, written.function).map(Some),
            };
        }
        if let Some(cast) =
            self.element_cast(from.oid, to.oid).filter(|cast| cast.context <= context)
            && !(self.has_legacy_resolution() && can_coerce(from.oid, to.oid, context))
        {
            return self.cast_elements(expr, to, context, &cast).map(Some);
        }
        let is_integer_bytes =
            context == CastContext::Explicit && types::cast::has_integer_bytes(from, to);
        if !is_integer_bytes && !can_coerce(from.oid, to.oid, context) {
            return Ok(None);
        }

        // `ROW(1, 'a')::pair` converts each field by itself.
        if let (ExprKind::Row(..), Some(fields)) = (&expr.kind, types::fields_of(to.oid)) {
            return self.row_as(expr, to, &fields, context).map(Some);
        }
        self.cast_to(expr, to, context).map(Some)
    }

    /// True when a cast of a user applies in any expression.
    pub(crate) fn casts_implicitly(&self, from: Oid, to: Oid) -> bool {
        let written = self
            .user_cast(from, to)
            .or_else(|| self.element_cast(from, to).filter(|_| !self.has_legacy_resolution()));
        written.is_some_and(|written| written.context == CastContext::Implicit)
    }

    /// A value taken for one of another type that has the same form; general types take any.
    pub(crate) fn relabelled(&mut self, expr: Expr, to: SqlType) -> SqlResult<Expr> {
        match is_general(to.oid) || expr.ty.oid == to.oid {
            true => Ok(expr),
            false => self.cast_to(expr, to, CastContext::Explicit),
        }
    }

    /// Converts by a cast of a user: with its function, or by way of the value's text.
    fn cast_as_written(
        &mut self,
        expr: Expr,
        to: SqlType,
        context: CastContext,
        function: Option<Oid>,
    ) -> SqlResult<Expr> {
        // For example CREATE CAST … WITH INOUT: the value becomes text, which is read as the other type.
        let Some(function) = function else {
            let text = self.cast_to(expr, SqlType::TEXT, CastContext::Explicit)?;
            return self.cast_to(text, to, CastContext::Explicit);
        };

        let args = self.cast_arguments(expr, to, context, function);
        let name = CallName::of_oid(function, "cast");
        let converted = self.call(&name, args)?;
        match converted.ty.oid == to.oid && to.typmod < 0 {
            true => Ok(converted),
            false => self.cast_to(converted, to, CastContext::Explicit),
        }
    }

    /// A cast function may ask for the type modifier, and for whether the cast was written.
    pub(crate) fn cast_arguments(
        &self,
        value: Expr,
        to: SqlType,
        context: CastContext,
        function: Oid,
    ) -> Vec<Expr> {
        let wanted = self.context.catalog.function(function).map_or(1, |found| found.args.len());
        let is_written = Datum::Bool(context == CastContext::Explicit);
        let mut args = vec![value, int4(to.typmod), Expr::constant(is_written, SqlType::BOOL)];
        args.truncate(wanted);
        args
    }

    /// `ROW(…)` as a composite type: field by field.
    fn row_as(
        &mut self,
        row: Expr,
        to: SqlType,
        row_type: &Arc<RowType>,
        context: CastContext,
    ) -> SqlResult<Expr> {
        let ExprKind::Row(_, mut values) = row.kind else { return Ok(row) };
        let fields = &row_type.fields;
        let problem =
            |b: &Self, detail: String| b.cannot_cast(SqlType::RECORD, to).with_detail(detail);

        // Fields that the type has gained since the text was stored are NULL.
        self.note_fields(to.oid, |_| false);
        if let Some(known) = self
            .bound_fields(to.oid)
            .filter(|known| row.ty.oid == oid::RECORD && known.len() == values.len())
        {
            let nulls = fields.iter().map(|field| Expr::null(field.ty)).collect();
            for (value, field) in std::mem::replace(&mut values, nulls).into_iter().zip(known) {
                if let Some(place) = field.place {
                    values[place] = value;
                }
            }
        }

        // For example `ROW(1)::t`, where the table t has two columns.
        if values.len() != fields.len() {
            let amount = few_or_many(values.len(), fields.len());
            return Err(problem(self, format!("Input has too {amount} columns.")));
        }
        let mut bound = Vec::with_capacity(values.len());
        for (number, (value, field)) in (1..).zip(values.into_iter().zip(fields)) {
            // A literal was text for the want of another type.
            let is_literal = matches!(value.kind, ExprKind::Const(Datum::Null | Datum::Text(_)));
            let from = match value.ty {
                SqlType::TEXT if is_literal => SqlType::UNKNOWN,
                ty => ty,
            };
            let value = self.try_coerce(Expr { ty: from, ..value }, field.ty, context)?;
            bound.push(value.ok_or_else(|| {
                let (from, to) = (self.type_name(from), self.type_name(field.ty));
                problem(self, format!("Cannot cast type {from} to {to} in column {number}."))
            })?);
        }
        Ok(Expr::new(ExprKind::Row(row_type.clone(), bound), to))
    }

    pub(crate) fn cast_to(
        &mut self,
        expr: Expr,
        to: SqlType,
        context: CastContext,
    ) -> SqlResult<Expr> {
        let explicit = context == CastContext::Explicit;

        // Unlike a literal, a text finds its object when it is cast: `nextval('s'::text::regclass)` may be a default
        // before there is such a sequence. If there is one, the statement need not look for it again and again.
        if let ExprKind::Const(Datum::Text(text)) = &expr.kind
            && is_reg(to.oid)
            && !self.is_recording()
            && self.context.catalog.check_reg_schemas(to.oid, text).is_ok()
            && let Ok(value) = resolve_reg_constant(self.context.catalog, to.oid, text)
        {
            return Ok(Expr::constant(value, to));
        }

        self.note_called(functions::postgres::cast_function(expr.ty, to));
        Ok(cast_expr(expr, to, explicit))
    }

    /// Converts without being asked to.
    pub fn implicit(&mut self, expr: Expr, to: SqlType) -> SqlResult<Expr> {
        let from = expr.ty;
        self.try_coerce(expr, to, CastContext::Implicit)?.ok_or_else(|| self.cannot_cast(from, to))
    }

    /// Converts because the user said so.
    pub fn explicit(&mut self, expr: Expr, to: SqlType) -> SqlResult<Expr> {
        let from = expr.ty;
        self.try_coerce(expr, to, CastContext::Explicit)?.ok_or_else(|| self.cannot_cast(from, to))
    }

    /// Converts to the type of the column that is assigned to.
    pub fn assign(&mut self, expr: Expr, to: SqlType, column: &str) -> SqlResult<Expr> {
        let from = expr.ty;
        let assigned = self.try_coerce(expr, to, CastContext::Assignment)?;
        assigned.ok_or_else(|| self.cannot_assign(from, to, column))
    }

    /// The same for an element or a field. A part of a variable also takes any value by way of its text, as the whole does.
    pub(crate) fn assign_to_part(
        &mut self,
        expr: Expr,
        to: SqlType,
        name: &str,
    ) -> SqlResult<Expr> {
        if !self.facts.assigns_variable {
            return self.assign(expr, to, name);
        }
        if let Some(assigned) = self.try_coerce(expr.clone(), to, CastContext::Assignment)? {
            return Ok(assigned);
        }
        let read = self.cast_as_written(expr, SqlType::new(to.oid), CastContext::Explicit, None)?;
        self.assign(read, to, name)
    }

    /// A condition: must be boolean.
    pub fn boolean(&mut self, expr: Expr, what: &str) -> SqlResult<Expr> {
        let from = expr.ty;
        let condition = self.try_coerce(expr, SqlType::BOOL, CastContext::Assignment)?;
        condition.ok_or_else(|| self.not_boolean(from, what))
    }

    pub(crate) fn cannot_cast(&self, from: SqlType, to: SqlType) -> SqlError {
        let (from, to) = (self.type_name(from), self.type_name(to));
        SqlError::new(sqlstate::CANNOT_COERCE, format!("cannot cast type {from} to {to}"))
    }

    fn cannot_assign(&self, from: SqlType, to: SqlType, column: &str) -> SqlError {
        let (to, from) = (self.type_name(to), self.type_name(from));
        let message =
            format!("column \"{column}\" is of type {to} but expression is of type {from}");
        SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
            .with_hint("You will need to rewrite or cast the expression.")
    }

    fn not_boolean(&self, ty: SqlType, what: &str) -> SqlError {
        let ty = self.type_name(ty);
        let message = format!("argument of {what} must be type boolean, not type {ty}");
        SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
    }

    /// A type as messages call it: without its schema if the session finds it so.
    pub(crate) fn type_name(&self, ty: SqlType) -> String {
        match ty.oid > types::BUILT_IN_MAX {
            true => types::type_in_sight(ty.oid, self.context.settings),
            false => ty.name(),
        }
    }
}

// Which conversions between types exist, and what the choice of a function asks of types.

/// May a value of one type become another in this context?
pub fn can_coerce(from: Oid, to: Oid, context: CastContext) -> bool {
    // A literal without a type takes any type. If its text does not fit, that shows later.
    if from == to || from == oid::UNKNOWN || is_polymorphic(to) {
        return true;
    }
    coercion(from, to).is_some_and(|needed| needed <= context)
}

/// The weakest context in which a conversion is allowed.
fn coercion(from: Oid, to: Oid) -> Option<CastContext> {
    if from == to {
        return Some(CastContext::Implicit);
    }
    // An array does not become a vector by its elements, as in PostgreSQL: every operator for
    // arrays would have a rival.
    if is_vector(to) && types::element_of(from).is_some() {
        return None;
    }
    if let Some(context) = cast::context(from, to) {
        return Some(context);
    }
    let (from, to) = (types::element_of(from)?, types::element_of(to)?);
    coercion(from, to)
}

/// Pseudo-types that stand for any argument.
pub(crate) fn is_polymorphic(ty: Oid) -> bool {
    matches!(
        ty,
        oid::ANY
            | oid::ANYELEMENT
            | oid::ANYARRAY
            | oid::ANYNONARRAY
            | oid::ANYENUM
            | oid::ANYRANGE
            | oid::ANYMULTIRANGE
            | oid::ANYCOMPATIBLE
            | oid::ANYCOMPATIBLEARRAY
            | oid::ANYCOMPATIBLENONARRAY
            | oid::ANYCOMPATIBLERANGE
            | oid::ANYCOMPATIBLEMULTIRANGE
    )
}

/// The category of a type.
pub(crate) fn category(ty: Oid) -> char {
    type_by_oid(ty).map_or('U', |info| info.category)
}

/// Is it the preferred type of its category?
pub(crate) fn is_preferred(ty: Oid) -> bool {
    type_by_oid(ty).is_some_and(|info| info.preferred)
}

/// Pseudo-types, such as `record` and `anyelement`: each stands for values of many types.
pub(crate) fn is_general(ty: Oid) -> bool {
    category(ty) == 'P'
}

/// `int2vector` and `oidvector`: arrays that always have one dimension.
pub(crate) fn is_vector(ty: Oid) -> bool {
    matches!(ty, oid::INT2VECTOR | oid::OIDVECTOR)
}

/// Records and arrays of them: the binder keeps the number of their row type in the modifier.
pub(crate) fn holds_records(ty: Oid) -> bool {
    matches!(ty, oid::RECORD | oid::RECORD_ARRAY)
}
