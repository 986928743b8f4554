//! Scalar expressions.

mod access;
pub(crate) mod aggregate;
pub(crate) mod arguments;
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
mod rows;
mod special;
mod subquery;
mod type_call;
mod user_aggregate;

pub(crate) use arguments::Args;
pub(crate) use call::sort_key;
pub(crate) use function_body::only_value;
pub(crate) use in_list::unnest;
pub use inline::Parameters;
pub(crate) use operator::place_at;

use crate::Binder;
use crate::coerce::is_vector;
use crate::scope::{Scope, find_item};
use grammar::node::Node;
use plan::expr::Expr;
use plan::walk::deep;
use sqlparser::ast::{self, Spanned};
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
            A::Interval(interval) => self.interval(interval, scope),
            A::BinaryOp { left, op, right } => self.binary(ast, left, op, right, scope),
            A::UnaryOp { op, expr } => self.unary(*op, expr, scope),
            A::Cast { kind, expr, data_type, format, .. } => {
                if let Some(modifier) = grammar::ignored_modifier(data_type) {
                    self.context.catalog.warn(&format!("{modifier} has no effect"));
                }
                if format.is_some() {
                    self.context.catalog.warn("FORMAT in a cast has no effect");
                }
                self.cast(kind, expr, data_type, scope)
            }
            A::Collate { expr, collation } => self.collate(expr, collation, scope),
            A::Function(function) => self.function(function, scope),
            A::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref(), scope)
            }
            A::Exists { subquery, negated } => self.exists(subquery, *negated, scope),
            A::Subquery(query) => self.scalar_subquery(query, scope),
            // `(a, b)` is short for `ROW(a, b)`.
            A::Tuple(items) => {
                let items: Vec<_> = items.iter().cloned().map(Into::into).collect();
                self.row(&items, scope)
            }
            A::Array(array) => self.array(&array.elem, scope),
            // `(t.*)::text`: the whole row.
            A::QualifiedWildcard(name, _) => self.wildcard_row(name, scope),
            A::CompoundFieldAccess { root, access_chain } => {
                self.field_access(root, access_chain, scope)
            }
            // An operator in front of its operand that the parser has no name for.
            A::Prefixed { .. } => match Node::of(ast) {
                Some(Node::Operator(symbol, operand)) => {
                    self.prefix_operator(symbol, operand, scope)
                }
                _ => Err(self.unsupported(ast)),
            },
            _ => self.predicate(ast, scope),
        }
    }

    fn unsupported(&self, expr: &ast::Expr) -> SqlError {
        let error = SqlError::not_supported(format!("expression is not supported: {expr}"));
        self.place(error, expr.span())
    }

    fn identifier(&mut self, ident: &ast::Ident, scope: &Scope<'_>) -> SqlResult<Expr> {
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
        // Words that are functions without parentheses come here when the grammar lets them pass.
        if ident.quote_style.is_none() {
            // DEFAULT can only be the whole value of a column in INSERT and UPDATE.
            if ident.value.eq_ignore_ascii_case("default") {
                return Err(self.error_at(
                    ident.span,
                    sqlstate::SYNTAX_ERROR,
                    "DEFAULT is not allowed in this context",
                ));
            }
            if let Some(expr) = self.bare_word(&ident.value.to_ascii_lowercase())? {
                return Ok(expr);
            }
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
        if let (ast::Expr::Array(array), Some(element)) = (arg, types::element_of(to.oid)) {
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
        self.explicit(array, to)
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
