//! SQL/JSON. Its constructs become calls of [`functions::sql_json`], casts and aggregates.
//!
//! PostgreSQL 15 has none of its keywords, and many schemas define a `json_value` or a `json_array`. So a call without any
//! clause means the construct only if no function takes its arguments.

mod constructor;
mod operand;
mod query;
mod table;

pub(crate) use constructor::Constructor;
pub(crate) use operand::Operand;
pub(crate) use query::{PathQuery, Query, Variable};
pub(crate) use table::{RowPath, Table};

use crate::Binder;
use crate::deparse::tree::Form;
use crate::expr::Args;
use crate::expr::call::CallName;
use crate::make::{function_call, int4, negation};
use crate::notes::Meaning;
use crate::scope::Scope;
use functions::postgres::is_immutable_cast;
use functions::{Function, sql_json};
use grammar::ast::{self, JsonConstructorKind as Kind, JsonQueryKind, TokenSpan};
use plan::expr::Expr;
use plan::simplify::is_stable_cast;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

/// The constructs that can be written like ordinary calls.
const CALLS: [&str; 8] = [
    "json",
    "json_array",
    "json_object",
    "json_scalar",
    "json_serialize",
    "json_exists",
    "json_query",
    "json_value",
];

/// The construct that has the name of a call.
pub(crate) fn construct_named(name: &CallName) -> Option<&'static str> {
    CALLS
        .into_iter()
        .find(|own| *own == name.name && name.oid.is_none() && name.may_be_in_pg_catalog())
}

impl Binder<'_> {
    pub(crate) fn json(&mut self, json: &ast::JsonExpr, scope: &Scope<'_>) -> SqlResult<Expr> {
        match json {
            ast::JsonExpr::Predicate(predicate) => self.json_predicate(predicate, scope),
            ast::JsonExpr::Constructor(call) if call.kind.is_aggregate() => {
                self.json_aggregate(call, scope)
            }
            ast::JsonExpr::Constructor(call) => {
                let args = self.json_arguments(call, scope)?;
                self.json_constructor(call, args)
            }
            ast::JsonExpr::ArraySubquery(array) => self.json_array_subquery(array, scope),
            ast::JsonExpr::Query(query) => self.json_query(query, scope),
        }
    }

    /// The construct that an ordinary call means, if any.
    pub(crate) fn json_call(&mut self, name: &CallName, args: &Args) -> SqlResult<Option<Expr>> {
        let Some(own) = construct_named(name) else { return Ok(None) };
        let kind = Kind::named(own);
        let count = match kind {
            Some(Kind::Array) => args.values.len(),
            Some(Kind::Object) => 0,
            Some(_) => 1,
            None => 2,
        };
        if args.values.len() != count
            || !args.names.is_empty()
            || args.variadic
            || self.means_function(name, args)
        {
            return Ok(None);
        }

        self.note(name.span, name.end, || Meaning::BuiltIn(own));
        let operands = args.values.iter().map(|value| Operand {
            value: value.clone(),
            format: None,
            span: name.span,
        });
        match (kind, JsonQueryKind::named(own)) {
            (Some(kind), _) => {
                let call = ast::JsonConstructor::new(TokenSpan(name.span), kind, Vec::new());
                self.json_constructor(&call, operands.collect()).map(Some)
            }
            (_, Some(kind)) => self.json_query_call(kind, operands.collect()).map(Some),
            _ => Ok(None),
        }
    }

    /// Whether PostgreSQL 15 has a meaning for a call. Its cast `json(a)` is the construct of 18, which is printed otherwise.
    fn means_function(&mut self, name: &CallName, args: &Args) -> bool {
        let is_18 = self.context.catalog.postgres_version().is_18();
        if name.name == "json" && is_18 && !types::is_row_type(args.values[0].ty.oid) {
            return self.has_candidate(name, args);
        }
        !matches!(self.resolve_call(name, args.clone()), Err(error) if error.code == sqlstate::UNDEFINED_FUNCTION)
    }

    /// The same for JSON_ARRAYAGG, whose arguments are not bound yet.
    pub(crate) fn json_aggregate_call(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        const NAME: &str = "json_arrayagg";
        let [ast::FunctionArg { name: None, variadic: false, value }] = call.args.as_slice() else {
            return Ok(None);
        };
        let fits = name.name == NAME
            && name.may_be_in_pg_catalog()
            && !call.distinct
            && call.within_group.is_empty();
        if !fits || !self.host_functions_meant(name).is_empty() {
            return Ok(None);
        }

        self.note(name.span, name.end, || Meaning::BuiltIn(NAME));
        let args = vec![ast::JsonArgument { value: value.clone(), format: None }];
        let aggregate = ast::JsonConstructor {
            order_by: call.order_by.clone(),
            filter: call.filter.clone(),
            over: call.over.clone(),
            ..ast::JsonConstructor::new(TokenSpan(name.span), Kind::ArrayAgg, args)
        };
        self.json_aggregate(&aggregate, scope).map(Some)
    }

    fn json_predicate(
        &mut self,
        predicate: &ast::JsonPredicate,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ast::JsonPredicate { value, negated, item_type, unique_keys } = predicate;
        let operand = self.json_operand(value, None, scope)?;
        let text = self.json_text(&operand)?;
        if !matches!(text.ty.oid, oid::TEXT | oid::JSON | oid::JSONB) {
            let message =
                format!("cannot use type {} in IS JSON predicate", self.type_name(text.ty));
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }

        let (item_type, unique_keys) = (*item_type, *unique_keys == Some(true));
        let value = if operand.value.ty.oid == oid::BYTEA { operand.value } else { text.clone() };
        let args = vec![text, int4(item_type as i32), Expr::bool(unique_keys)];
        let test = call(&sql_json::IS_JSON, true, args, SqlType::BOOL)?;
        let test = self.formed(test, || Form::IsJson { value, item_type, unique_keys });
        Ok(if *negated { negation(test) } else { test })
    }

    /// Whether values of a type always become the same JSON. Indexes accept more than shards can compute, such as floats,
    /// whose digits are a setting.
    fn is_immutable_json(&self, ty: SqlType) -> bool {
        match self.checks_immutability {
            true => is_immutable_cast(ty, SqlType::TEXT),
            false => is_stable_cast(ty, SqlType::TEXT),
        }
    }
}

fn call(function: &Function, is_immutable: bool, args: Vec<Expr>, ty: SqlType) -> SqlResult<Expr> {
    Ok(function_call(sql_json::variant(function, is_immutable)?, args, ty))
}

fn text_constant(text: &str) -> Expr {
    Expr::constant(Datum::Text(text.into()), SqlType::TEXT)
}
