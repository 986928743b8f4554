//! JSON_EXISTS, JSON_VALUE and JSON_QUERY.

use super::operand::{Operand, is_string};
use super::{call, text_constant};
use crate::Binder;
use crate::coerce::category;
use crate::deparse::tree::Form;
use crate::errors::syntax_error;
use crate::make::{function_call, int4, int8};
use crate::scope::{Scope, fold};
use functions::sql_json::{self, Options, PathFacts, is_datetime};
use grammar::ast::{
    self, JsonBehaviorKind as Behavior, JsonQueryKind as Kind, JsonWrapper, Span, Spanned,
};
use plan::expr::case_operand::{BIND, OPERAND};
use plan::expr::{Expr, ExprKind};
use plan::simplify::{fold_expr, is_stable_cast};
use std::collections::BTreeSet;
use types::cast::CastContext;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

/// An item of PASSING.
pub(crate) type Variable = (String, Operand);

#[derive(Clone, Debug)]
pub(crate) struct Query {
    pub(crate) document: Operand,
    pub(crate) passing: Vec<Variable>,
    pub(crate) query: PathQuery,
}

/// A query function apart from its document and variables, or a column of JSON_TABLE.
#[derive(Clone, Debug)]
pub(crate) struct PathQuery {
    pub(crate) path: Expr,
    pub(crate) options: Options,
    pub(crate) returning: SqlType,
    /// For ON EMPTY and ON ERROR; NULL without DEFAULT.
    pub(crate) defaults: [Expr; 2],
}

impl PathQuery {
    /// One without clauses.
    pub(super) fn new(kind: Kind, path: Expr) -> PathQuery {
        let returning = match kind {
            Kind::Exists => SqlType::BOOL,
            Kind::Value => SqlType::TEXT,
            Kind::Query => SqlType::JSONB,
        };
        let (omit_quotes, behaviors) = (kind == Kind::Value, [Self::implied_behavior(kind); 2]);
        let options = Options {
            kind,
            wrapper: JsonWrapper::Without,
            omit_quotes,
            behaviors,
            is_deferred: false,
        };
        PathQuery { path, options, returning, defaults: no_defaults() }
    }

    pub(crate) fn implied_behavior(kind: Kind) -> Behavior {
        if kind == Kind::Exists { Behavior::False } else { Behavior::Null }
    }

    /// Its arguments in a call of [`sql_json::QUERY`] or [`sql_json::TABLE`].
    pub(super) fn args(&self, binder: &Binder<'_>, column: Option<&str>) -> [Expr; 6] {
        let [on_empty, on_error] =
            if self.options.is_deferred { no_defaults() } else { self.defaults.clone() };
        let column = column.map_or(Expr::null(SqlType::TEXT), text_constant);
        [
            binder.path_with_locale(&self.path),
            int8(self.options.encode()),
            column,
            Expr::null(self.returning),
            on_empty,
            on_error,
        ]
    }

    /// The value, from the fields of the record that a deferred call returns. `first` becomes the first WHEN.
    pub(super) fn completed(
        &self,
        first: Option<Expr>,
        field: impl Fn(usize, SqlType) -> Expr,
    ) -> SqlResult<Expr> {
        let ty = self.returning;
        let mut whens = Vec::from_iter(first.map(|first| (first, Expr::null(ty))));
        for (at, default) in self.defaults.iter().enumerate() {
            let args = vec![int8(self.options.encode()), Expr::bool(at == 1), default.clone()];
            whens.push((field(at, SqlType::BOOL), call(&sql_json::BEHAVIOR, false, args, ty)?));
        }
        Ok(Expr::new(ExprKind::Case { whens, otherwise: Some(Box::new(field(2, ty))) }, ty))
    }
}

fn no_defaults() -> [Expr; 2] {
    [SqlType::BOOL; 2].map(Expr::null)
}

impl Binder<'_> {
    pub(super) fn json_query(
        &mut self,
        written: &ast::JsonQuery,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let document =
            self.json_operand(&written.document.value, written.document.format, scope)?;
        let path = self.expr(&written.path, scope)?;
        let mut query = PathQuery::new(written.kind, self.json_path(path, written.path.span())?);
        let passing = self.json_passing(&written.passing, scope)?;

        if let Some(returning) = &written.returning {
            query.returning = self.json_query_returning(written.kind, returning)?;
        }
        self.json_clauses(&mut query, &written.clauses, (None, written.keyword.0), scope)?;
        self.json_query_value(Query { document, passing, query })
    }

    /// The same without clauses: `args` are the document and the path.
    pub(super) fn json_query_call(
        &mut self,
        kind: Kind,
        mut args: Vec<Operand>,
    ) -> SqlResult<Expr> {
        let (path, mut document) = (args.remove(1), args.remove(0));
        document.value = self.decided(document.value)?;
        let query = PathQuery::new(kind, self.json_path(path.value, path.span)?);
        self.json_query_value(Query { document, passing: Vec::new(), query })
    }

    fn json_query_value(&mut self, whole: Query) -> SqlResult<Expr> {
        let Query { document, passing, query } = &whole;
        let mut args = vec![self.json_document(document, SqlType::JSONB)?];
        args.extend(query.args(self, None));
        args.extend(self.json_variables(passing)?);

        let value = if query.options.is_deferred {
            let outcome = call(&sql_json::QUERY, false, args, SqlType::RECORD)?;
            let field =
                |at: usize, ty| function_call(&OPERAND, vec![Expr::null(ty), int4(at as i32)], ty);
            query.completed(Some(function_call(&BIND, vec![outcome], SqlType::BOOL)), field)?
        } else {
            call(&sql_json::QUERY, self.is_immutable_query(&whole)?, args, query.returning)?
        };
        Ok(self.formed(value, || Form::JsonQuery(Box::new(whole))))
    }

    /// As in PostgreSQL, an index may have any RETURNING type. Shards compute only those that need no setting.
    fn is_immutable_query(&self, Query { passing, query, .. }: &Query) -> SqlResult<bool> {
        let Some(Datum::Text(path)) = query.path.as_const() else {
            return Ok(query.path.is_null_const() && self.checks_immutability);
        };
        let variables: Vec<_> =
            passing.iter().map(|(name, operand)| (name.as_str(), operand.value.ty.oid)).collect();
        let facts = PathFacts::of(path, &variables)?;
        let is_fixed = |ty| is_datetime(ty) || self.is_immutable_json(SqlType::new(ty));

        let needs_settings = facts.has_datetimes || !is_stable_cast(SqlType::TEXT, query.returning);
        Ok(!facts.is_mutable
            && variables.iter().all(|(_, ty)| is_fixed(*ty))
            && (self.checks_immutability || !needs_settings))
    }

    pub(super) fn json_path(&mut self, path: Expr, span: Span) -> SqlResult<Expr> {
        let ty = path.ty;
        self.try_coerce(path, SqlType::new(oid::JSONPATH), CastContext::Explicit)?.ok_or_else(
            || {
                let message = format!(
                    "JSON path expression must be of type jsonpath, not of type {}",
                    self.type_name(ty)
                );
                self.error_at(span, sqlstate::DATATYPE_MISMATCH, message)
            },
        )
    }

    pub(super) fn json_passing(
        &mut self,
        passing: &[ast::JsonVariable],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Variable>> {
        let variable = |ast::JsonVariable { value, name }: &ast::JsonVariable| {
            Ok((fold(name), self.json_operand(&value.value, value.format, scope)?))
        };
        passing.iter().map(variable).collect()
    }

    /// Names and values in turn. Of two variables with one name the first counts.
    pub(super) fn json_variables(&mut self, passing: &[Variable]) -> SqlResult<Vec<Expr>> {
        let (mut names, mut args) = (BTreeSet::new(), Vec::new());
        for (name, operand) in passing.iter().filter(|(name, _)| names.insert(name.clone())) {
            let value = if is_string(operand.value.ty) {
                self.json_formatted(operand, false)?
            } else {
                operand.value.clone()
            };
            args.extend([text_constant(name), value]);
        }
        Ok(args)
    }

    pub(super) fn json_query_returning(
        &mut self,
        kind: Kind,
        returning: &ast::JsonReturning,
    ) -> SqlResult<SqlType> {
        let ty = self.json_returning(returning)?;
        let Some(format) = returning.format else { return Ok(ty) };

        let error = match kind {
            Kind::Query if is_string(ty) || matches!(ty.oid, oid::JSON | oid::JSONB) => {
                return Ok(ty);
            }
            Kind::Query => {
                SqlError::not_supported("cannot use JSON format with non-string output types")
            }
            _ => {
                syntax_error(format!("cannot specify FORMAT JSON in RETURNING clause of {kind}()"))
            }
        };
        Err(self.place(error, format.keyword.0))
    }

    /// `column` and `span` are for errors.
    pub(super) fn json_clauses(
        &mut self,
        query: &mut PathQuery,
        clauses: &ast::JsonQueryClauses,
        (column, span): (Option<&str>, Span),
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let options = &mut query.options;
        options.wrapper = clauses.wrapper.unwrap_or(options.wrapper);
        options.omit_quotes = clauses.omit_quotes.unwrap_or(options.omit_quotes);
        if options.omit_quotes && options.wrapper != JsonWrapper::Without {
            let message =
                "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used";
            return Err(self.error_at(span, sqlstate::SYNTAX_ERROR, message));
        }

        for (at, behavior) in [&clauses.on_empty, &clauses.on_error].into_iter().enumerate() {
            let Some(behavior) = behavior else { continue };
            check_behavior(options.kind, behavior.kind, Options::CLAUSES[at], column)
                .map_err(|error| self.place(error, behavior.keyword.0))?;
            options.behaviors[at] = behavior.kind;
            let Some(default) = &behavior.default else { continue };
            query.defaults[at] = self
                .json_default(default, query.returning, scope)
                .map_err(|error| self.place(error, default.span()))?;

            // Anything but a constant may fail or have an effect, so it runs only where its clause applies.
            let mut folded = query.defaults[at].clone();
            fold_expr(&mut folded, self.context.settings);
            options.is_deferred |= folded.as_const().is_none() && !self.checks_immutability;
        }
        Ok(())
    }

    fn json_default(
        &mut self,
        default: &ast::Expr,
        returning: SqlType,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let before = self.level_marks();
        let value = self.expr(default, scope)?;
        let after = self.level_marks();
        // While a query is recorded or a function is inlined, columns also stand for other things.
        if !self.is_recording() && self.parameters.is_none() {
            check_default(default, &value, before[..3] != after[..3], before[3] != after[3])?;
        }
        if let ast::Expr::Collate { collation, .. } = default {
            self.check_default_collation(collation, returning)?;
        }

        // The function converts these like the items of a path, and checks domains.
        let (from, to) = (value.ty, types::plain_type(returning));
        if matches!(from.oid, oid::JSONB | oid::BOOL) || from == returning {
            return Ok(value);
        }
        let context = if matches!(category(to.oid), 'S' | 'V') {
            CastContext::Assignment
        } else {
            CastContext::Explicit
        };
        self.try_coerce(value, to, context)?.ok_or_else(|| {
            let (from, to) = (self.type_name(from), self.type_name(returning));
            SqlError::new(
                sqlstate::CANNOT_COERCE,
                format!("cannot cast behavior expression of type {from} to {to}"),
            )
            .with_hint(format!("You will need to explicitly cast the expression to type {to}."))
        })
    }

    fn check_default_collation(&self, name: &ast::ObjectName, returning: SqlType) -> SqlResult<()> {
        let wanted = self.declared_collation(0, returning).unwrap_or(types::collation::DEFAULT);
        if category(returning.oid) != 'S' || self.collation_named(name)?.oid == wanted {
            return Ok(());
        }
        Err(SqlError::new(
            sqlstate::COLLATION_MISMATCH,
            "collation of DEFAULT expression conflicts with RETURNING clause",
        ))
    }
}

fn check_behavior(
    kind: Kind,
    behavior: Behavior,
    clause: &str,
    column: Option<&str>,
) -> SqlResult<()> {
    use Behavior::{Default, EmptyArray, EmptyObject, Error, False, Null, True, Unknown};
    let (allowed, columns) = match (kind, behavior) {
        (_, Error)
        | (Kind::Exists, True | False | Unknown)
        | (Kind::Value | Kind::Query, Null | Default)
        | (Kind::Query, EmptyArray | EmptyObject) => return Ok(()),
        (Kind::Exists, _) => ("TRUE, FALSE, or UNKNOWN", "EXISTS"),
        (Kind::Value, _) => ("NULL, or DEFAULT expression", "scalar"),
        (Kind::Query, _) => ("NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression", "formatted"),
    };

    let (of, user) = match column {
        Some(name) => (format!(" for column \"{name}\""), format!("{columns} columns")),
        None => (String::new(), format!("{kind}()")),
    };
    let detail = format!("Only ERROR, {allowed} is allowed in {clause} for {user}.");
    Err(syntax_error(format!("invalid {clause} behavior{of}")).with_detail(detail))
}

fn check_default(
    written: &ast::Expr,
    value: &Expr,
    has_aggregate: bool,
    has_set: bool,
) -> SqlResult<()> {
    let is_refused = matches!(written, ast::Expr::Subquery(_) | ast::Expr::Case { .. })
        || matches!(value.kind, ExprKind::Column(..) | ExprKind::Param(_));
    let message = if has_set {
        "DEFAULT expression must not return a set"
    } else if is_refused || has_aggregate {
        "can only specify a constant, non-aggregate function, or operator expression for DEFAULT"
    } else if !value.columns().is_empty() {
        "DEFAULT expression must not contain column references"
    } else {
        return Ok(());
    };
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}
