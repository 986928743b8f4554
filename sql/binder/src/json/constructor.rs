//! JSON_OBJECT, JSON_ARRAY, their aggregates, JSON, JSON_SCALAR and JSON_SERIALIZE.

use super::call;
use super::operand::{Operand, is_string};
use crate::Binder;
use crate::deparse::tree::Form;
use crate::expr::call::CallName;
use crate::query::Clause;
use crate::scope::Scope;
use functions::sql_json;
use grammar::ast::{self, Ident, JsonConstructorKind as Kind, Spanned};
use plan::expr::{ColId, Expr};
use plan::logical::AggregateCall;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

#[derive(Clone, Debug)]
pub(crate) struct Constructor {
    pub(crate) kind: Kind,
    pub(crate) args: Vec<Operand>,
    pub(crate) absent_on_null: bool,
    pub(crate) unique_keys: bool,
    pub(crate) returning: SqlType,
    /// The column of its aggregate or window function.
    pub(crate) aggregate: Option<ColId>,
}

impl Constructor {
    /// The type in which the document is built.
    fn built_as(&self) -> SqlType {
        if self.returning.oid == oid::JSONB { SqlType::JSONB } else { SqlType::JSON }
    }

    fn aggregate_name(&self) -> String {
        let when = |condition: bool, text: &'static str| if condition { text } else { "" };
        let (object, unique) =
            (when(self.kind.is_object(), "_object"), when(self.unique_keys, "_unique"));
        format!("{}{object}_agg{unique}{}", self.built_as(), when(self.absent_on_null, "_strict"))
    }
}

impl Binder<'_> {
    pub(super) fn json_arguments(
        &mut self,
        call: &ast::JsonConstructor,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Operand>> {
        let argument =
            |(at, arg): (usize, &ast::JsonArgument)| match call.kind.is_object() && at % 2 == 0 {
                // A key is printed without a type.
                true => Ok(Operand {
                    value: self.expr(&arg.value, scope)?,
                    format: None,
                    span: arg.value.span(),
                }),
                false => self.json_operand(&arg.value, arg.format, scope),
            };
        call.args.iter().enumerate().map(argument).collect()
    }

    /// Fills in the clauses that are left out.
    fn constructor_of(
        &mut self,
        written: &ast::JsonConstructor,
        mut args: Vec<Operand>,
    ) -> SqlResult<Constructor> {
        let kind = written.kind;
        for arg in
            args.iter_mut().filter(|arg| arg.value.ty.oid == oid::UNKNOWN && !kind.is_object())
        {
            self.convert_in_place(&mut arg.value, SqlType::TEXT)?;
        }

        let returning = match (&written.returning, kind) {
            (Some(returning), _) => self.json_returning(returning)?,
            (None, Kind::Serialize) => SqlType::TEXT,
            (None, Kind::Parse | Kind::Scalar) => SqlType::JSON,
            _ if args.iter().any(|arg| arg.value.ty.oid == oid::JSONB) => SqlType::JSONB,
            _ => SqlType::JSON,
        };
        if kind == Kind::Serialize && !is_string(returning) {
            let message = format!(
                "cannot use type {} in RETURNING clause of {kind}()",
                self.type_name(returning)
            );
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
                .with_hint("Try returning a string type or bytea."));
        }

        let absent_on_null = written.absent_on_null.unwrap_or(kind.is_array());
        let unique_keys = written.unique_keys == Some(true);
        Ok(Constructor { kind, args, absent_on_null, unique_keys, returning, aggregate: None })
    }

    /// `args` stand for the arguments of `written`.
    pub(super) fn json_constructor(
        &mut self,
        written: &ast::JsonConstructor,
        args: Vec<Operand>,
    ) -> SqlResult<Expr> {
        let constructor = self.constructor_of(written, args)?;
        let document = match (constructor.kind, constructor.args.as_slice()) {
            (Kind::Parse, [text]) if constructor.unique_keys => {
                self.json_with_unique_keys(text, written.keyword.0)?
            }
            (Kind::Parse, [text]) => self.json_document(text, SqlType::JSON)?,
            (Kind::Serialize, [document]) => self.json_formatted(document, true)?,
            _ => self.json_built(&constructor)?,
        };
        self.constructed(document, constructor, written)
    }

    fn constructed(
        &mut self,
        document: Expr,
        constructor: Constructor,
        written: &ast::JsonConstructor,
    ) -> SqlResult<Expr> {
        let value = self
            .json_returned(document, constructor.returning)
            .map_err(|error| self.place(error, written.keyword.0))?;
        Ok(self.formed(value, || Form::JsonConstructor(constructor)))
    }

    fn json_with_unique_keys(&mut self, operand: &Operand, keyword: ast::Span) -> SqlResult<Expr> {
        if !is_string(operand.value.ty) {
            let message = "cannot use non-string types with WITH UNIQUE KEYS clause";
            return Err(self.error_at(keyword, sqlstate::DATATYPE_MISMATCH, message));
        }
        call(&sql_json::UNIQUE, true, vec![self.json_text(operand)?], SqlType::JSON)
    }

    fn json_members(&mut self, constructor: &Constructor) -> SqlResult<Vec<Expr>> {
        constructor
            .args
            .iter()
            .map(|arg| self.json_formatted(arg, false).and_then(|value| self.decided(value)))
            .collect()
    }

    fn json_built(&mut self, constructor: &Constructor) -> SqlResult<Expr> {
        let mut args = self.json_members(constructor)?;
        let is_immutable = args.iter().all(|arg| self.is_immutable_json(arg.ty));
        let (function, clauses) = match constructor.kind {
            Kind::Object => {
                (sql_json::OBJECT, vec![constructor.absent_on_null, constructor.unique_keys])
            }
            Kind::Array => (sql_json::ARRAY, vec![constructor.absent_on_null]),
            _ => (sql_json::SCALAR, Vec::new()),
        };
        args.extend(clauses.into_iter().map(Expr::bool));
        call(&function, is_immutable, args, constructor.built_as())
    }

    pub(super) fn json_aggregate(
        &mut self,
        written: &ast::JsonConstructor,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let name =
            CallName::plain(&written.kind.keywords().to_ascii_lowercase(), written.keyword.0);
        let (value, constructor) = match &written.over {
            Some(over) => self.over_window(&name, over, scope, |binder| {
                let (aggregate, constructor) = binder.json_aggregate_parts(written, scope)?;
                Ok((binder.windowed(aggregate, false, &name)?, constructor))
            })?,
            None => {
                let parts = |binder: &mut Self| binder.json_aggregate_parts(written, scope);
                let (aggregate, constructor) = self.in_clause(Clause::AggregateArgument, parts)?;
                (self.place_aggregate(false, &name, scope, aggregate)?, constructor)
            }
        };

        let constructor = Constructor { aggregate: value.as_column(), ..constructor };
        self.constructed(value, constructor, written)
    }

    fn json_aggregate_parts(
        &mut self,
        written: &ast::JsonConstructor,
        scope: &Scope<'_>,
    ) -> SqlResult<(AggregateCall, Constructor)> {
        let operands = self.json_arguments(written, scope)?;
        let constructor = self.constructor_of(written, operands)?;
        let members = self.json_members(&constructor)?;
        let (function, args, ty) = self.resolve_aggregate(
            &CallName::built_in(&constructor.aggregate_name()),
            members,
            false,
        )?;

        let order = self.aggregate_order(&written.order_by, scope)?;
        let filter = self.aggregate_filter(written.filter.as_deref(), scope)?;
        let aggregate = AggregateCall {
            function,
            args,
            direct: 0,
            unused_sets: Vec::new(),
            distinct: false,
            order,
            filter,
            ty,
        };
        Ok((aggregate, constructor))
    }

    /// Bound and printed as `(SELECT JSON_ARRAYAGG(a) FROM (query) q(a))`, as in PostgreSQL.
    pub(super) fn json_array_subquery(
        &mut self,
        array: &ast::JsonArraySubquery,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        // An alias may name fewer columns than the query has, so only the query itself can tell.
        if !has_one_target(&array.query) {
            self.scalar_subquery(&array.query, scope)?;
        }

        let ast::JsonArraySubquery { keyword, query, format, returning } = array.clone();
        // PostgreSQL prints `a`, but a function may have a variable of that name.
        let column = Ident::new(if self.is_recording() { "a" } else { "json_array element" });
        let element = ast::JsonArgument { value: ast::Expr::Identifier(column.clone()), format };
        let aggregate = ast::JsonConstructor {
            returning,
            ..ast::JsonConstructor::new(keyword, Kind::ArrayAgg, vec![element])
        };
        let alias = ast::TableAlias { name: Ident::new("q"), columns: vec![column.into()] };
        let rows =
            ast::TableFactor::Derived { lateral: false, subquery: query, alias: Some(alias) };
        let projection =
            vec![ast::SelectItem::UnnamedExpr(ast::JsonExpr::Constructor(aggregate).into())];
        self.scalar_subquery(&ast::Select { projection, ..ast::Select::all_of(rows) }.into(), scope)
    }
}

/// True if the text alone shows that a query has one column.
fn has_one_target(query: &ast::Query) -> bool {
    use ast::SelectItem::{ExprWithAlias, UnnamedExpr};
    let ast::SetExpr::Select(select) = &*query.body else { return false };
    matches!(select.projection.as_slice(), [UnnamedExpr(expr) | ExprWithAlias { expr, .. }] if !matches!(expr, ast::Expr::CompoundFieldAccess { .. }))
}
