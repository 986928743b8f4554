//! Scalar expressions.

mod access;
pub(crate) mod aggregate;
pub(crate) mod arguments;
mod array_cast;
pub(crate) mod call;
mod case;
mod collation;
mod comparison;
pub(crate) mod find_operator;
mod function_body;
mod hashed_key;
pub(crate) mod host_call;
mod in_list;
mod inline;
mod literal;
mod newer;
mod operator;
mod phrase;
mod predicate;
mod procedure;
pub(crate) mod resolve_call;
mod retention;
mod revised;
mod rows;
mod special;
mod subquery;
mod type_call;
mod user_aggregate;

pub(crate) use arguments::Args;
pub(crate) use call::SortOrder;
pub(crate) use function_body::only_value;
pub(crate) use in_list::unnest;
pub use inline::Parameters;
pub(crate) use operator::place_at;
pub(crate) use rows::has_star;

use crate::Binder;
use crate::coerce::is_vector;
use crate::deparse::tree::Special;
use crate::scope::{Scope, find_item};
use grammar::ast::{self, Spanned};
use plan::expr::Expr;
use plan::walk::deep;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    /// Binds an expression; literals and parameters may come out with the type `unknown`.
    pub fn expr(&mut self, ast: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        self.go_on()?;
        deep(|| self.expr_inner(ast, scope))
    }

    /// Binds expressions in their order.
    pub fn exprs(&mut self, list: &[&ast::Expr], scope: &Scope<'_>) -> SqlResult<Vec<Expr>> {
        list.iter().map(|ast| self.expr(ast, scope)).collect()
    }

    fn expr_inner(&mut self, ast: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        use ast::Expr as A;
        match ast {
            A::Identifier(ident) => self.identifier(ident, scope),
            A::CompoundIdentifier(idents) => self.compound(idents, scope),
            A::Nested(inner) => self.expr(inner, scope),
            A::Value(value) => self.value(value),
            A::TypedString(typed) => self.typed_string(typed),
            A::Interval { value, data_type } => self.interval(value, data_type, scope),
            // DEFAULT can only be the whole value of a column in INSERT and UPDATE.
            A::Default(word) => {
                let message = "DEFAULT is not allowed in this context";
                Err(self.error_at(word.0, sqlstate::SYNTAX_ERROR, message))
            }
            A::CurrentOf(_) => Err(self.unsupported(ast)),

            A::BinaryOp { left, op, right } => self.binary(ast, left, op, right, scope),
            A::UnaryOp { op, expr } => self.unary(op, expr, scope),
            A::Cast { kind, expr, data_type } => self.cast(kind, expr, data_type, scope),
            A::Collate { expr, collation } => self.collate(expr, collation, scope),
            A::Function(function) => self.function(function, scope),
            A::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref(), scope)
            }
            A::Exists { subquery, negated } => self.exists(subquery, *negated, scope),
            A::Subquery(query) => self.scalar_subquery(query, scope),
            A::ArraySubquery { query, .. } => self.array_subquery(query, scope),
            A::Row { items, .. } => self.row(items, scope),
            A::Array(array) => self.array(&array.elem, scope),
            // `(t.*)::text`: the whole row.
            A::QualifiedWildcard(name, _) => self.wildcard_row(name, scope),
            A::CompoundFieldAccess { root, access_chain } => {
                self.field_access(root, access_chain, scope)
            }

            A::Is { expr, test, negated } => self.is_test(expr, *test, *negated, scope),
            A::IsDistinctFrom { left, right, negated } => {
                self.distinct_from(left, right, *negated, scope)
            }
            A::In { expr, target, negated } => self.is_in(expr, target, *negated, scope),
            A::Between { expr, negated, symmetric, low, high } => {
                self.between(expr, (*negated, *symmetric), low, high, scope)
            }
            A::Like { kind, negated, expr, pattern, escape_char } => {
                self.pattern_match((*kind, *negated), expr, pattern, escape_char.as_deref(), scope)
            }
            A::AnyOp { left, compare_op, right } => {
                self.any_all(left, compare_op, right, false, scope)
            }
            A::AllOp { left, compare_op, right } => {
                self.any_all(left, compare_op, right, true, scope)
            }

            A::ValueFunction { name, precision: Some(digits) } => {
                self.moment(&name.folded(), *digits)
            }
            A::ValueFunction { name, precision: None } => {
                self.bare_word(&name.folded())?.ok_or_else(|| self.unsupported(ast))
            }
            A::AtTimeZone { timestamp, time_zone: None } => self.at_local(timestamp, scope),
            A::AtTimeZone { timestamp, time_zone: Some(time_zone) } => {
                self.phrase(("timezone", Special::AtTimeZone), &[time_zone, timestamp], ast, scope)
            }
            A::Position { expr, r#in } => {
                self.phrase(("position", Special::Position), &[r#in, expr], ast, scope)
            }
            A::Overlay { expr, overlay_what, overlay_from, overlay_for } => {
                let mut args: Vec<&ast::Expr> = vec![expr, overlay_what, overlay_from];
                args.extend(overlay_for.as_deref());
                self.phrase(("overlay", Special::Overlay), &args, ast, scope)
            }
            A::Extract { field, expr } => self.extract(field, expr, scope),
            A::Substring { expr, substring_from, substring_for } => {
                self.substring(expr, substring_from.as_deref(), substring_for.as_deref(), scope)
            }
            A::Trim { trim_where, trim_what, expr, trim_characters } => {
                self.trim(*trim_where, trim_what.as_deref(), expr, trim_characters, scope)
            }
            A::Xml(xml) => self.expr(&xml.to_call(), scope),
            A::Json(json) => self.json(json, scope),
        }
    }

    fn unsupported(&self, expr: &ast::Expr) -> SqlError {
        let error = SqlError::not_supported(format!("expression is not supported: {expr}"));
        self.place(error, expr.span())
    }

    fn identifier(&mut self, ident: &ast::Ident, scope: &Scope<'_>) -> SqlResult<Expr> {
        if let Some(stored) = grammar::referenced_expression(ident) {
            return self.embedded_expression(stored, scope);
        }

        // A stored text names a type, a function or an object of text search.
        if let Some(object) = grammar::referenced_object(&ident.value)
            && let Some(ty) = crate::referenced_reg_type(grammar::plain_name(&ident.value))
                .or_else(|| self.context.catalog.reg_type_of(object))
        {
            return Ok(Expr::constant(types::Datum::Oid(object), SqlType::new(ty)));
        }
        if let Some(found) = self.find_column(ident, scope)? {
            return self.or_variable(found, std::slice::from_ref(ident));
        }

        // As in PostgreSQL, a column hides a parameter of the same name.
        if let Some(parameter) = self.parameter_named(std::slice::from_ref(ident)) {
            return Ok(parameter);
        }
        self.column(ident, scope)
    }

    /// `table.column`, or `function.parameter` in the body of a function.
    fn compound(&mut self, idents: &[ast::Ident], scope: &Scope<'_>) -> SqlResult<Expr> {
        let is_table = find_item(scope, &crate::scope::fold(&idents[0])).is_some();
        if !is_table && let Some(parameter) = self.parameter_named(idents) {
            return Ok(parameter);
        }
        // A field of a parameter.
        if let ([first, field], false) = (idents, is_table)
            && let Some(row) = self.parameter_named(std::slice::from_ref(first))
        {
            return self.field(row, field);
        }
        let column = self.qualified_column(idents, scope)?;
        if is_table { self.or_variable(column, idents) } else { Ok(column) }
    }

    /// An expression that must be boolean.
    pub fn condition(&mut self, ast: &ast::Expr, what: &str, scope: &Scope<'_>) -> SqlResult<Expr> {
        let expr = self.expr(ast, scope)?;
        self.boolean(expr, what).map_err(|e| self.place(e, ast.span()))
    }

    fn cast(
        &mut self,
        kind: &ast::CastKind,
        arg: &ast::Expr,
        data_type: &ast::DataType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        // PostgreSQL's error points to `::`, or to the word CAST.
        let is_infix = *kind == ast::CastKind::DoubleColon;
        let behind = |binder: &Self| match is_infix {
            true => binder.positions_behind(arg.span(), "::", casts_in(arg)),
            false => binder.positions_behind(arg.span(), " as ", 0),
        };
        let to = self.data_type(data_type).map_err(|e| {
            let place = behind(self).map(|(_, ty)| ty);
            place_at(e, place)
        })?;
        // ARRAY[…]::type[] decides the type of the elements.
        let constructor = if is_vector(to.oid) { in_list::unnest(arg) } else { arg };
        if let (ast::Expr::Array(array), Some(element)) = (constructor, types::element_of(to.oid)) {
            return self.cast_array(&array.elem, element, to, scope);
        }

        let bound = self.expr(arg, scope)?;
        self.explicit(bound, to).map_err(|e| {
            let place = match is_infix {
                true => behind(self).map(|(operator, _)| operator),
                false => self.position_before(arg.span(), "cast"),
            };
            place_at(e, place)
        })
    }

    /// `ARRAY[…]::type[]`.
    fn cast_array(
        &mut self,
        items: &[ast::Expr],
        element: types::Oid,
        to: SqlType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        if !is_vector(to.oid) {
            return self.array_of(items, SqlType::with_typmod(element, to.typmod), scope);
        }
        // These two have one dimension, always.
        if items.is_empty() {
            let message = format!("array is not a valid {to}");
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }
        let array = self.array_of(items, SqlType::new(element), scope)?;
        Ok(crate::make::cast_expr(array, to, true))
    }
}

/// How many casts stand between the end of a value and the next one: two in `a::b::c::d`.
fn casts_in(expr: &ast::Expr) -> usize {
    match expr {
        ast::Expr::Nested(inner) | ast::Expr::BinaryOp { right: inner, .. } => casts_in(inner),
        ast::Expr::Cast { kind: ast::CastKind::DoubleColon, expr, .. } => 1 + casts_in(expr),
        _ => 0,
    }
}
