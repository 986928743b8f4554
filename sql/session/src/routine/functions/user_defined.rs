//! Functions that users have written, as the binder and the executor know them.

use crate::resolve::statement_context::StatementContext;
use crate::routine::language::{AGGREGATE, EXTENSION};
use ::functions::Volatility;
use catalog::{Function, FunctionKind, FunctionVolatility, Oid, Parameter, ParameterMode};
use plan::catalog_view::{Code, HostFunction, States};
use std::sync::Arc;
use types::{SqlType, oid};

/// Adds the functions of this name, in the order of the search path.
pub(super) fn add_named(
    view: &StatementContext,
    schema: Option<&str>,
    name: &str,
    out: &mut Vec<Arc<HostFunction>>,
) {
    let add = |schema: Oid, out: &mut Vec<Arc<HostFunction>>| {
        let found = view.catalog.functions_named(schema, name);
        out.extend(found.map(|function| Arc::new(host_function(view, function))));
    };
    match schema {
        Some(schema) => {
            if let Some(schema) = view.schema_oid(schema) {
                add(schema, out);
            }
        }
        None => {
            // Functions of the session's own schema are called by its name only, so that no query
            // calls one by mistake.
            let own = view.schema_oid("pg_temp");
            let schemas = view.path.iter().filter(|schema| Some(**schema) != own);
            schemas.for_each(|schema| add(*schema, out));
        }
    }
}

/// A function of the catalog.
pub(crate) fn host_function(view: &StatementContext, function: &Function) -> HostFunction {
    let variadic = function.inputs().any(|p| p.mode == ParameterMode::Variadic);
    let mut args = function.argument_types();
    let columns = columns_of(view, function);
    let schema = view.catalog.schema(function.schema).map_or("", |schema| &schema.name);
    let is_written = |(at, p): (usize, &Parameter)| (p.mode == ParameterMode::Out).then_some(at);
    let written = function.parameters.iter().enumerate().filter_map(is_written).collect();

    // CALL names what a procedure writes to as well.
    let mut names: Vec<String> = function.inputs().map(|p| p.name.clone()).collect();
    if function.kind == FunctionKind::Procedure {
        args = function.parameters.iter().map(|p| p.ty.oid).collect();
        names = function.parameters.iter().map(|p| p.name.clone()).collect();
    }

    let mut host = HostFunction {
        oid: function.oid,
        names,
        defaults: function.inputs().filter_map(|p| p.default.clone()).collect(),
        strict: function.is_strict,
        volatility: volatility_of(function),
        returns_set: function.returns_set,
        columns: numbered(columns),
        result_name: only_output(function),
        code: Some(Arc::new(code_of(view, function, written))),
        ..HostFunction::new(schema, &function.name, &args, SqlType::new(function.returns))
    };
    host.set_variadic(variadic);
    host
}

/// The parameters in the SET clauses of a function, with their values.
pub(crate) fn own_settings(function: &Function) -> Vec<(String, String)> {
    function.settings.iter().map(|s| (s.name.clone(), s.value.clone())).collect()
}

fn volatility_of(function: &Function) -> Volatility {
    match function.volatility {
        FunctionVolatility::Volatile => Volatility::Volatile,
        FunctionVolatility::Stable => Volatility::Stable,
        FunctionVolatility::Immutable => Volatility::Immutable,
    }
}

/// The name in `RETURNS TABLE (a int)`, or of the only OUT parameter.
fn only_output(function: &Function) -> Option<String> {
    let mut names = function.outputs().map(|parameter| &parameter.name);
    match (names.next(), names.next()) {
        (Some(name), None) if !name.is_empty() => Some(name.clone()),
        _ => None,
    }
}

/// The columns of the rows that a function returns.
fn columns_of(view: &StatementContext, function: &Function) -> Vec<(String, SqlType)> {
    let outputs = function.outputs().map(|p| (p.name.clone(), p.ty));

    // `fields_of` knows the row of a table only after the catalog has defined it.
    view.define_rows(function.returns);
    match types::fields_of(function.returns) {
        _ if function.returns == oid::RECORD => outputs.collect(),
        // The rows of a table have its columns.
        Some(row) => row.fields.iter().map(|field| (field.name.to_string(), field.ty)).collect(),
        None => Vec::new(),
    }
}

/// `written`: the places of the parameters that a procedure writes to.
fn code_of(view: &StatementContext, function: &Function, written: Vec<usize>) -> Code {
    Code {
        language: match function.kind {
            FunctionKind::Aggregate => AGGREGATE.to_owned(),
            _ => function.language.clone(),
        },
        body: function.body.clone(),
        is_procedure: function.kind == FunctionKind::Procedure,
        written,
        // What was bound when it was written goes on to mean the same.
        search_path: function.is_sql_body.then(|| function.search_path.clone()),
        sources: function.sources.clone(),
        shares_snapshot: false,
        acts_for: match function.is_security_definer {
            true => Some(function.owner),
            false if function.language == EXTENSION => view.lent,
            false => view.lent.or_else(|| view.function_author(function)),
        },
        states: function.aggregate.as_ref().map(|parts| States {
            ty: SqlType::new(parts.state),
            initial: parts.initial.clone(),
            is_step_strict: parts.is_step_strict,
            is_last_strict: parts.is_last_strict,
            has_inverse: false,
            moving: parts
                .moving
                .as_ref()
                .map(|own| Box::new((own.body.clone(), moving_states(own)))),
        }),
        settings: own_settings(function),
    }
}

fn moving_states(parts: &catalog::MovingAggregate) -> States {
    States {
        ty: SqlType::new(parts.state),
        initial: parts.initial.clone(),
        is_step_strict: parts.is_step_strict,
        is_last_strict: parts.is_last_strict,
        has_inverse: true,
        moving: None,
    }
}

/// Columns without a name are called by their places.
fn numbered(columns: Vec<(String, SqlType)>) -> Vec<(String, SqlType)> {
    let named = columns.into_iter().zip(1..).map(|((name, ty), place)| match name.as_str() {
        "" => (format!("column{place}"), ty),
        _ => (name, ty),
    });
    named.collect()
}
