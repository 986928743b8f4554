//! EXECUTE inside of another statement: CREATE TABLE AS EXECUTE, EXPLAIN EXECUTE.

use super::planning::{CachedPlan, plan_single};
use super::prepared::Statement as Prepared;
use crate::common::names::fold;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use grammar::ast::{
    self, Execute, Expr, Ident, Select, SelectItem, SessionCommand, Statement, Value,
    visit_expressions_mut,
};
use std::ops::ControlFlow;
use std::sync::Arc;
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

/// A prepared statement, the types of its parameters, and the query whose row has their values.
pub fn executed(
    view: &Arc<StatementContext>,
    name: &Ident,
    arguments: &[Expr],
) -> SqlResult<(Statement, Vec<Oid>, CachedPlan)> {
    let (statement, types, values) = with_arguments(view, name, arguments)?;
    let values = plan_single(view, &select_of(&values), "", &[], &view.shared.settings())?;
    Ok((tree_of(&statement)?.clone(), types.iter().map(|ty| ty.oid).collect(), values))
}

/// A prepared statement, the types of its parameters, and the arguments of EXECUTE as values of these types.
pub(crate) fn with_arguments(
    view: &Arc<StatementContext>,
    name: &Ident,
    arguments: &[Expr],
) -> SqlResult<(Arc<Prepared>, Vec<SqlType>, Vec<Expr>)> {
    view.shared.require_gateway()?;
    let name = fold(name);
    let known = view.shared.statements.lock().get(&name).cloned();
    let prepared = known.ok_or_else(|| errors::no_statement(&name))?;
    tree_of(&prepared)?;

    // The types come from the plan: PREPARE need not name them.
    let types = prepared.plan(view, &view.shared.settings())?.param_types.to_vec();
    if types.len() != arguments.len() {
        return Err(errors::wrong_parameter_count(&name, types.len(), arguments.len()));
    }
    let values: SqlResult<Vec<Expr>> =
        types.iter().zip(arguments).map(|(ty, argument)| value_of(view, *ty, argument)).collect();
    let values = values?;
    Ok((prepared, types, values))
}

fn tree_of(prepared: &Prepared) -> SqlResult<&Statement> {
    prepared
        .ast
        .as_ref()
        .ok_or_else(|| SqlError::not_supported("the prepared statement has no plan"))
}

/// The statement, if it is EXECUTE.
pub(crate) fn as_execute(statement: &Statement) -> Option<&Execute> {
    let Statement::Session(SessionCommand::Execute(execute)) = statement else { return None };
    Some(execute)
}

/// `SELECT values`
pub(crate) fn select_of(values: &[Expr]) -> Statement {
    let projection = values.iter().cloned().map(SelectItem::UnnamedExpr).collect();
    Statement::Query(Box::new(Select { projection, ..Select::default() }.into()))
}

/// The statement becomes a part of EXPLAIN, which has no parameters.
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
fn value_of(view: &Arc<StatementContext>, ty: SqlType, argument: &Expr) -> SqlResult<Expr> {
    if let Some(text) = assigned(view, ty, argument) {
        return grammar::parse_expression(&text);
    }
    Ok(argument.clone().cast(grammar::parse_data_type(&types::format_type(ty.oid, ty.typmod))?))
}

/// An argument as it is assigned to a parameter, if a written cast to that type may cut it: `bit` means `bit(1)`, and
/// domains and fields have lengths. What cannot be assigned is left to the cast, which releases have accepted.
pub(crate) fn assigned(
    view: &Arc<StatementContext>,
    ty: SqlType,
    argument: &Expr,
) -> Option<String> {
    if ty.oid <= types::BUILT_IN_MAX && !matches!(ty.oid, oid::BIT | oid::BIT_ARRAY) {
        return None;
    }

    let text = grammar::assignment_reference(&argument.to_string(), ty.oid, ty.typmod);
    let query = select_of(&[grammar::parse_expression(&text).ok()?]);
    let planned = plan_single(view, &query, "", &[], &view.shared.settings());
    (!planned.is_err_and(|error| error.code == sqlstate::DATATYPE_MISMATCH)).then_some(text)
}

/// The cast of an argument is not written, so its error is about the parameter with this number.
pub(crate) fn about_parameter(error: SqlError, number: usize) -> SqlError {
    let names = error.message.strip_prefix("cannot cast type ");
    let Some((from, to)) = names.and_then(|names| names.split_once(" to ")) else { return error };
    let message =
        format!("parameter ${number} of type {from} cannot be coerced to the expected type {to}");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
        .with_hint("You will need to rewrite or cast the expression.")
}

/// True for EXPLAIN EXECUTE: what it means depends on the statements of the session.
pub(crate) fn explains_execute(statement: &Statement) -> bool {
    matches!(statement, Statement::Explain(explain) if as_execute(&explain.statement).is_some())
}

/// EXPLAIN of a prepared statement.
pub(crate) struct Explained {
    pub prepared: Arc<Prepared>,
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
    let Statement::Explain(ast::Explain { statement: inner, .. }) = &mut explain else {
        return Ok(None);
    };
    let Some(execute) = as_execute(inner) else { return Ok(None) };

    let (prepared, types, values) = with_arguments(view, &execute.name, &execute.arguments)?;
    let tree = tree_of(&prepared)?;

    let arguments = computed(view, &values, settings);
    **inner = if arguments.is_some() { tree.clone() } else { with_values(tree, &values) };
    let params = types.iter().filter(|_| arguments.is_some()).map(|ty| ty.oid).collect();
    Ok(Some(Explained { prepared, statement: explain, params, arguments }))
}

/// The values of arguments that call no function of the session.
fn computed(
    view: &Arc<StatementContext>,
    arguments: &[Expr],
    settings: &Settings,
) -> Option<Arc<[Datum]>> {
    let planned = plan_single(view, &select_of(arguments), "", &[], settings).ok()?;

    let is_simple =
        executor::is_simple(&planned.plan) && planned.params.is_empty() && planned.check().is_ok();
    let settings = Settings { names: Some(types::Names(view.clone())), ..settings.clone() };
    is_simple
        .then(|| executor::simple_row(&planned.plan, &[], &settings, &**view))?
        .ok()
        .map(Arc::from)
}
