//! Values that go to a part of a column: `SET a[1] = …`, `INSERT INTO t (a[1:2]) …`.

use crate::bind::Binder;
use crate::bind::errors::no_subscripts;
use crate::bind::expr::call_name::CallName;
use crate::bind::make_expr::function_call;
use crate::bind::scope::{Scope, fold};
use crate::plan::expr::{Expr, ExprKind};
use functions::POINT_ASSIGN;
use grammar::node::Step;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use types::{SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// The type of a part of a value.
    pub(super) fn part_type(&self, ty: SqlType, steps: &[Step<'_>]) -> SqlType {
        let ty = if steps.is_empty() { ty } else { types::base_type(ty) };
        if let Some((Step::Field(field), rest)) = steps.split_first() {
            let fields = self.row_type(ty);
            let found = fields.and_then(|f| Some(f.fields[f.position(&fold(field))?].ty));
            return found.map_or(ty, |found| self.part_type(found, rest));
        }

        let count = count_subscripts(steps);
        let is_slice = has_slice(&steps[..count]);
        match types::element_of(ty.oid) {
            Some(element) if count > 0 && !is_slice => {
                self.part_type(SqlType::with_typmod(element, ty.typmod), &steps[count..])
            }
            _ if ty.oid == oid::POINT && count == 1 && !is_slice => SqlType::FLOAT8,
            _ => ty,
        }
    }

    /// The column's value before, as an assignment to a part of it sees it.
    pub(super) fn value_before(&self, column: &ast::Ident, scope: &Scope<'_>) -> Option<Expr> {
        let name = fold(column);
        let target = scope.items.first()?;
        let found = target.columns.iter().find(|column| column.name == name)?;
        Some(found.value())
    }

    /// A value with another part in it. `before` is the whole value so far.
    pub(in crate::bind) fn with_part(
        &mut self,
        before: Expr,
        steps: &[Step<'_>],
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let name = fold(column);
        let ty = before.ty;
        let Some(first) = steps.first() else { return self.assign(value, ty, &name) };
        if types::domain_of(ty.oid).is_some() {
            return self.with_part_in_domain(before, steps, value, column, scope);
        }
        if let Step::Field(field) = first {
            return self.with_field(before, field, &steps[1..], value, column, scope);
        }

        let count = count_subscripts(steps);
        let (subscripts, rest) = steps.split_at(count);
        if ty.oid == oid::JSONB {
            return self.with_json_part(before, subscripts, value, scope);
        }

        // `pairs['key'] = value` for an `hstore`.
        if let (oid::HSTORE, [Step::Index(key)]) = (types::code_of(ty.oid), subscripts) {
            let key = self.expr(key, scope)?;
            return self.with_key(before, key, value);
        }

        // A point has two parts, `p[0]` and `p[1]`.
        if let (oid::POINT, [Step::Index(index)]) = (ty.oid, subscripts) {
            let number = self.assign(value, SqlType::FLOAT8, &name)?;
            let args = vec![before, number, self.array_bound(index, scope)?];
            return Ok(function_call(&POINT_ASSIGN, args, ty));
        }
        let Some(element) = types::element_of(ty.oid) else {
            return Err(self.place(no_subscripts(ty), column.span));
        };

        let element = SqlType::with_typmod(element, ty.typmod);
        self.with_element((before, element), (subscripts, rest), value, column, scope)
    }

    /// The same for a value of a domain.
    fn with_part_in_domain(
        &mut self,
        before: Expr,
        steps: &[Step<'_>],
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ty = before.ty;

        // The whole value has to be one of the domain's again, once all of its parts are there.
        let base = types::base_type(ty);
        let before = match before.kind {
            ExprKind::Cast { arg, .. } if arg.ty.oid == base.oid => *arg,
            _ => self.explicit(before, base)?,
        };
        let whole = self.with_part(before, steps, value, column, scope)?;
        self.assign(whole, ty, &fold(column))
    }

    /// A row with another value in one of its fields.
    fn with_field(
        &mut self,
        before: Expr,
        field: &ast::Ident,
        rest: &[Step<'_>],
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let (name, wanted, ty) = (fold(column), fold(field), before.ty);
        let Some(row_type) = self.context.catalog.fields_of(ty.oid) else {
            let message = format!(
                "cannot assign to field \"{wanted}\" of column \"{name}\" because its type {ty} is \
                 not a composite type"
            );
            return Err(self.error_at(column.span, sqlstate::DATATYPE_MISMATCH, message));
        };

        let Some(at) = row_type.position(&wanted) else {
            let message = format!(
                "cannot assign to field \"{wanted}\" of column \"{name}\" because there is no such \
                 column in data type {ty}"
            );
            return Err(self.error_at(column.span, sqlstate::UNDEFINED_COLUMN, message));
        };

        // All other fields keep their values.
        let old = |at: usize| {
            let field = ExprKind::Field(Box::new(before.clone()), at);
            Expr::new(field, row_type.fields[at].ty)
        };
        let mut values: Vec<Expr> = (0..row_type.fields.len()).map(old).collect();
        values[at] = self.with_part(values[at].clone(), rest, value, field, scope)?;
        Ok(Expr::new(ExprKind::Row(row_type.clone(), values), ty))
    }

    /// `pairs['key'] = value` for an `hstore`.
    fn with_key(&mut self, before: Expr, key: Expr, value: Expr) -> SqlResult<Expr> {
        let ty = before.ty;
        let key = self.assign(key, SqlType::TEXT, "hstore")?;
        let value = self.assign(value, SqlType::TEXT, "hstore")?;
        let mut call =
            |name: &str, args: Vec<Expr>| self.call(&CallName::plain(name, Span::empty()), args);
        let pair = call("hstore.hstore", vec![key, value])?;
        // NULL has no pairs.
        let whole = call("hstore.concat", vec![before, pair.clone()])?;
        Ok(Expr::new(ExprKind::Coalesce(vec![whole, pair]), ty))
    }
}

/// How many of the first steps are subscripts.
fn count_subscripts(steps: &[Step<'_>]) -> usize {
    // Subscripts in a row belong together: one for each dimension.
    steps.iter().take_while(|step| !matches!(step, Step::Field(_))).count()
}

pub(super) fn has_slice(subscripts: &[Step<'_>]) -> bool {
    subscripts.iter().any(|step| matches!(step, Step::Slice(..)))
}
