//! Parts of values: `array[i]`, `array[from:to]`, `(record).field`.

use super::call::CallName;
use super::in_list::unnest;
use crate::deparse::tree::Form;
use crate::errors::{no_json_slices, no_subscripts};
use crate::make::{function_call, int4, text_array};
use crate::scope::{Scope, find_item, fold};
use crate::{Binder, can_coerce};
use functions::{ARRAY_SLICE, NAME_ELEMENT};
use grammar::ast::{self, AccessExpr, Span, Spanned, Subscript};
use plan::expr::{Expr, ExprKind};
use types::cast::CastContext;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    pub(super) fn field_access(
        &mut self,
        root: &ast::Expr,
        chain: &[AccessExpr],
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let (mut value, mut rest) = self.access_root(root, chain, scope)?;
        while let [access, tail @ ..] = rest {
            match access {
                AccessExpr::Field(name) => {
                    value = self.field_or_call(value, name, scope)?;
                    rest = tail;
                }
                AccessExpr::Star(star) => {
                    let message = "row expansion via \"*\" is not supported here";
                    return Err(self.error_at(star.0, sqlstate::FEATURE_NOT_SUPPORTED, message));
                }
                AccessExpr::Subscript(_) => {
                    // Subscripts in a row belong together: one for each dimension.
                    let subscripts = leading_subscripts(rest);
                    value = self.subscript(value, &subscripts, root.span(), scope)?;
                    rest = &rest[subscripts.len()..];
                }
            }
        }
        Ok(value)
    }

    fn field_or_call(
        &mut self,
        value: Expr,
        name: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let is_field = self
            .row_type(value.ty)
            .is_some_and(|row| self.field_place(value.ty.oid, &row, &fold(name)).is_some());
        if !is_field && let Some(call) = self.field_notation_call(&value, name, scope)? {
            return Ok(call);
        }
        self.field(value, name)
    }

    /// `value.f`, where f is no field: the aggregate or function f of the value.
    pub(crate) fn field_notation_call(
        &mut self,
        value: &Expr,
        name: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        // A definition without bindings prefers a function.
        if self.has_legacy_resolution()
            && !self.is_user_aggregate(&super::call::call_name(&name.clone().into())?)
            && let Some(call) = self.called_as_field(value, name)?
        {
            return Ok(Some(call));
        }
        match self.aggregate_as_field(value, name, scope)? {
            None => self.called_as_field(value, name),
            aggregate => Ok(aggregate),
        }
    }

    /// The value in front, and what is left of the chain.
    fn access_root<'c>(
        &mut self,
        root: &ast::Expr,
        chain: &'c [AccessExpr],
        scope: &Scope<'_>,
    ) -> SqlResult<(Expr, &'c [AccessExpr])> {
        // In `(t).a`, t is a column if there is one of that name, and else a table.
        if let (ast::Expr::Identifier(table), [AccessExpr::Field(column), rest @ ..]) =
            (unnest(root), chain)
            && self.find_column(table, scope)?.is_none()
            && find_item(scope, &fold(table)).is_some()
        {
            return Ok((self.qualified_column(&[table.clone(), column.clone()], scope)?, rest));
        }

        Ok((self.expr(root, scope)?, chain))
    }

    fn subscript(
        &mut self,
        value: Expr,
        subscripts: &[Subscript],
        span: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        if value.ty.oid == oid::JSONB {
            return self.json_subscript(value, subscripts, scope);
        }

        // A `name` is an array of single characters to PostgreSQL.
        if let (oid::NAME, [Subscript::Index { index }]) = (value.ty.oid, subscripts) {
            let args = vec![value, self.array_bound(index, scope)?];
            return Ok(function_call(&NAME_ELEMENT, args, SqlType::new(oid::CHAR)));
        }

        // The value of a key.
        let base = types::base_oid(value.ty.oid);
        if let (oid::HSTORE, [Subscript::Index { index }]) = (base, subscripts) {
            let key = self.expr(index, scope)?;
            let name = CallName::plain("hstore.fetchval", span);
            return self.call(&name, vec![value, key]);
        }
        self.element(value, subscripts, span, scope)
    }

    /// An element of an array, or a slice.
    fn element(
        &mut self,
        value: Expr,
        subscripts: &[Subscript],
        span: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let base = types::base_oid(value.ty.oid);
        let is_slice =
            subscripts.iter().any(|subscript| matches!(subscript, Subscript::Slice { .. }));

        // Points, boxes and other geometric values are arrays of a fixed length.
        let fixed = types::geometry::element_of(base);
        if is_slice && fixed.is_some() {
            return Err(SqlError::not_supported("slices of fixed-length arrays not implemented"));
        }

        let Some(element) = types::element_of(base).or(fixed) else {
            return Err(self.place(no_subscripts(value.ty), span));
        };

        if is_slice {
            return self.slice(value, subscripts, scope);
        }

        let bound = self.array_bounds(subscripts, scope)?;

        // An element of `numeric(5,2)[]` has the precision of the array.
        let ty = SqlType::with_typmod(element, value.ty.typmod);
        Ok(Expr::new(ExprKind::Subscript(Box::new(value), bound), ty))
    }

    /// The subscripts of an element, one for each dimension.
    fn array_bounds(
        &mut self,
        subscripts: &[Subscript],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        let mut bound = Vec::with_capacity(subscripts.len());
        for subscript in subscripts {
            if let Subscript::Index { index } = subscript {
                bound.push(self.array_bound(index, scope)?);
            }
        }

        // PostgreSQL's arrays have at most six dimensions.
        if bound.len() > DIMENSIONS_MAX {
            return Err(too_many_dimensions(bound.len()));
        }
        Ok(bound)
    }

    /// `document['key'][0]` is `document #> '{key,0}'`.
    fn json_subscript(
        &mut self,
        value: Expr,
        subscripts: &[Subscript],
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let (mut path, mut steps) = (Vec::with_capacity(subscripts.len()), Vec::new());
        for subscript in subscripts {
            let Subscript::Index { index } = subscript else { return Err(no_json_slices()) };

            let step = self.expr(index, scope)?;

            // A step is a key of an object or a place in a list.
            let becomes = |ty| can_coerce(step.ty.oid, ty, CastContext::Implicit);
            if !becomes(oid::INT4) && !becomes(oid::TEXT) {
                return Err(self.place(bad_json_subscript(step.ty), index.span()));
            }

            let step = self.decided(step)?;
            steps.extend(self.is_recording().then(|| step.clone()));
            path.push(self.explicit(step, SqlType::TEXT)?);
        }

        // The operator takes all steps as one array of texts.
        let document = self.is_recording().then(|| value.clone());
        let bound = self.operator("#>", value, text_array(path))?;
        Ok(match document {
            Some(document) => self.formed(bound, || Form::Subscript(document, steps)),
            None => bound,
        })
    }

    /// `array[from:to]`, one pair of bounds for each dimension. One slice makes slices of all: a
    /// plain `n` beside it means `1:n`. A bound that is left out reaches as far as the array does.
    fn slice(
        &mut self,
        value: Expr,
        subscripts: &[Subscript],
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ty = value.ty;

        // The function takes two bounds for each dimension. Extreme numbers mean that there is
        // none.
        let mut args = vec![value];
        for subscript in subscripts {
            let (lower, upper) = match subscript {
                Subscript::Index { index } => (int4(1), self.array_bound(index, scope)?),
                Subscript::Slice { lower_bound, upper_bound } => {
                    let lower = lower_bound.as_ref().map(|e| self.array_bound(e, scope));
                    let upper = upper_bound.as_ref().map(|e| self.array_bound(e, scope));
                    let (lower, upper) = (lower.transpose()?, upper.transpose()?);
                    (
                        lower.unwrap_or_else(|| int4(i32::MIN)),
                        upper.unwrap_or_else(|| int4(i32::MAX)),
                    )
                }
            };
            args.extend([lower, upper]);
        }

        Ok(function_call(&ARRAY_SLICE, args, ty))
    }

    pub(crate) fn array_bound(&mut self, index: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        let bound = self.expr(index, scope)?;
        let ty = bound.ty;
        let bound = self.try_coerce(bound, SqlType::INT4, CastContext::Assignment)?;
        bound.ok_or_else(|| {
            self.error_at(
                index.span(),
                sqlstate::DATATYPE_MISMATCH,
                format!("array subscript must have type integer, not {}", ty.name()),
            )
        })
    }
}

/// How many dimensions an array may have.
const DIMENSIONS_MAX: usize = 6;

fn too_many_dimensions(count: usize) -> SqlError {
    let message = format!(
        "number of array dimensions ({count}) exceeds the maximum allowed ({DIMENSIONS_MAX})"
    );
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message)
}

fn leading_subscripts(chain: &[AccessExpr]) -> Vec<Subscript> {
    let subscript = |access: &AccessExpr| match access {
        AccessExpr::Subscript(subscript) => Some(subscript.clone()),
        AccessExpr::Field(_) | AccessExpr::Star(_) => None,
    };
    chain.iter().map_while(subscript).collect()
}

fn bad_json_subscript(ty: SqlType) -> SqlError {
    let message = format!("subscript type {} is not supported", ty.name());
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
        .with_hint("jsonb subscript must be coercible to either integer or text.")
}
