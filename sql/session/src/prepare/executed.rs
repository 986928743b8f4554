//! EXECUTE inside of another statement: CREATE TABLE AS EXECUTE, EXPLAIN EXECUTE.

use super::planning::plan_single;
use crate::common::names::fold;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use sqlparser::ast::{Expr, Ident, Statement, Value, visit_expressions_mut};
use std::ops::ControlFlow;
use std::sync::Arc;
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType};

/// A prepared statement with the arguments of EXECUTE in the place of its parameters.
pub fn executed(
    view: &Arc<StatementContext>,
    name: &Ident,
    arguments: &[&Expr],
) -> SqlResult<Statement> {
    let (statement, _, values) = with_arguments(view, name, arguments)?;
    Ok(with_values(&statement, &values))
}

/// A prepared statement, the types of its parameters, and the arguments of EXECUTE as values of these types.
fn with_arguments(
    view: &Arc<StatementContext>,
    name: &Ident,
    arguments: &[&Expr],
) -> SqlResult<(Statement, Vec<SqlType>, Vec<Expr>)> {
    view.shared.require_gateway()?;
    let name = fold(name);
    let known = view.shared.statements.lock().get(&name).cloned();
    let prepared = known.ok_or_else(|| errors::no_statement(&name))?;
    let Some(statement) = &prepared.ast else {
        return Err(SqlError::not_supported("the prepared statement has no plan"));
    };

    // The types come from the plan: PREPARE need not name them.
    let types = prepared.plan(view, &view.shared.settings())?.param_types.to_vec();
    if types.len() != arguments.len() {
        return Err(errors::wrong_parameter_count(&name, types.len(), arguments.len()));
    }
    let values: SqlResult<Vec<Expr>> =
        types.iter().zip(arguments).map(|(ty, argument)| value_of(*ty, argument)).collect();
    let values = values?;
    Ok((statement.clone(), types, values))
}

/// The statement becomes a part of another one (EXPLAIN, CREATE TABLE AS), which has no parameters.
/// So their values take their places.
fn with_values(statement: &Statement, values: &[Expr]) -> Statement {
    let mut statement = statement.clone();
    let _ = visit_expressions_mut(&mut statement, |expr| {
        if let Some(value) = parameter_index(expr).and_then(|at| values.get(at)) {
            *expr = value.clone();
        }
        ControlFlow::<()>::Continue(())
    });
    statement
}

/// The place of a parameter, from 0; `None` for other expressions.
fn parameter_index(expr: &Expr) -> Option<usize> {
    let Expr::Value(value) = expr else { return None };
    let Value::Placeholder(name) = &value.value else { return None };
    name.strip_prefix('$')?.parse::<usize>().ok()?.checked_sub(1)
}

/// An argument as a value of its parameter's type.
fn value_of(ty: SqlType, argument: &Expr) -> SqlResult<Expr> {
    let cast =
        grammar::parse_expression(&format!("NULL::{}", types::format_type(ty.oid, ty.typmod)))?;
    let Expr::Cast { kind, data_type, format, .. } = cast else {
        return Err(SqlError::internal("a type without a name"));
    };
    let expr = Box::new(Expr::Nested(Box::new(argument.clone())));
    Ok(Expr::Nested(Box::new(Expr::Cast { kind, expr, data_type, format })))
}

/// True for EXPLAIN EXECUTE: what it means depends on the statements of the session.
pub(crate) fn explains_execute(statement: &Statement) -> bool {
    matches!(statement, Statement::Explain { statement, .. }
        if matches!(**statement, Statement::Execute { .. }))
}

/// EXPLAIN of a prepared statement.
pub(crate) struct Explained {
    pub statement: Statement,
    /// The types of its parameters, and their values. Without values, the arguments stand in the statement.
    pub params: Vec<Oid>,
    pub arguments: Option<Arc<[Datum]>>,
}

/// EXPLAIN EXECUTE as EXPLAIN of the prepared statement, which gets the same plan as EXECUTE does; `None` for any other
/// statement.
pub(crate) fn explained(
    view: &Arc<StatementContext>,
    statement: &Statement,
    settings: &Settings,
) -> SqlResult<Option<Explained>> {
    let mut explain = statement.clone();
    let Statement::Explain { statement: inner, .. } = &mut explain else { return Ok(None) };
    let Statement::Execute { name: Some(name), parameters, .. } = &**inner else {
        return Ok(None);
    };
    let name = name.0.last().and_then(|part| part.as_ident()).cloned();
    let Some(name) = name else { return Ok(None) };
    let arguments: Vec<&Expr> = parameters.iter().collect();
    let (prepared, types, values) = with_arguments(view, &name, &arguments)?;

    let arguments = computed(view, &values, settings);
    **inner = if arguments.is_some() { prepared } else { with_values(&prepared, &values) };
    let params = types.iter().filter(|_| arguments.is_some()).map(|ty| ty.oid).collect();
    Ok(Some(Explained { statement: explain, params, arguments }))
}

/// The values of arguments that call no function of the session.
fn computed(
    view: &Arc<StatementContext>,
    arguments: &[Expr],
    settings: &Settings,
) -> Option<Arc<[Datum]>> {
    let numbers: Vec<String> = (1..=arguments.len()).map(|number| format!("${number}")).collect();
    let query = grammar::parse_statement(&format!("SELECT {}", numbers.join(", "))).ok()?;
    let planned = plan_single(view, &with_values(&query, arguments), "", &[], settings).ok()?;

    let is_simple =
        executor::is_simple(&planned.plan) && planned.params.is_empty() && planned.check().is_ok();
    let settings = Settings { names: Some(types::Names(view.clone())), ..settings.clone() };
    is_simple
        .then(|| executor::simple_row(&planned.plan, &[], &settings, &**view))?
        .ok()
        .map(Arc::from)
}
