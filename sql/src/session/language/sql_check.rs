//! The code of a new function in SQL is checked before it is kept.

use super::is_pseudo;
use super::plpgsql::{added, place_in};
use super::statement::{parameters, planned_node};
use crate::session::Field;
use crate::session::apart::Trees;
use crate::session::functions::host_function;
use crate::session::planning::plan_in_function;
use crate::session::text::parse_body;
use crate::session::view::SessionView;
use binder::{TextIndex, can_coerce};
use catalog::{Function, Oid};
use grammar::Parsed;
use grammar::plpgsql::is_row;
use plan::{CatalogView, HostFunction};
use sqlparser::ast::Statement;
use std::sync::Arc;
use types::cast::CastContext;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// Checks the body of a new function. `sql`: the statement that makes it, in which errors have their places.
pub(super) async fn check(
    view: &Arc<SessionView>,
    function: &Function,
    sql: &str,
) -> SqlResult<()> {
    if matches!(function.returns, oid::TRIGGER | oid::EVENT_TRIGGER) {
        let returns = types::sql_name(function.returns);
        let message = format!("SQL functions cannot return type {returns}");
        return Err(SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message));
    }

    let statements = parse_body(&view.shared, &function.body).await;
    let statements = statements.map(|read| Trees::new(&view.shared, function.body.len(), read));
    statements.and_then(|statements| check_code(view, function, &statements)).map_err(
        |mut error| {
            // The place in the code is one in the statement that holds it. Other errors name the function.
            error.position = error.position.and_then(|at| place_in(sql, &function.body, at));
            match error.position.is_some() || error.context.is_some() {
                true => error,
                false => error.with_context(format!("SQL function \"{}\"", function.name)),
            }
        },
    )
}

/// The statements can be planned, and the last one gives what the function says it returns.
fn check_code(
    view: &Arc<SessionView>,
    function: &Function,
    statements: &[Parsed],
) -> SqlResult<()> {
    // Dumps turn this off: they make functions before the tables that their bodies name.
    let is_on = !view.shared.is_off("check_function_bodies");
    let declared = as_declared(view, function);

    let is_polymorphic = |ty: &Oid| is_pseudo(*ty) && !matches!(*ty, oid::RECORD | oid::VOID);

    // The types of polymorphic parameters are known in a call only.
    let mut types = declared.args.iter().chain([&function.returns]);
    if !is_on || types.any(is_polymorphic) {
        return Ok(());
    }

    let last = check_statements(view, function, &declared, statements)?;
    check_result(view, function, &declared, last.as_deref())
}

/// A function as its own body sees it: only the inputs have names there.
pub(super) fn as_declared(view: &SessionView, function: &Function) -> HostFunction {
    let names = function.inputs().map(|parameter| parameter.name.clone()).collect();
    HostFunction { names, ..host_function(view, function) }
}

/// Plans the statements of a body; answers the columns of the last one.
fn check_statements(
    view: &Arc<SessionView>,
    function: &Function,
    declared: &HostFunction,
    statements: &[Parsed],
) -> SqlResult<Option<Arc<[Field]>>> {
    let args = function.argument_types();
    let index = TextIndex::new(&function.body);
    let mut last = None;

    for parsed in statements {
        view.interrupted().map_or(Ok(()), Err)?;
        let Some(statement) = planned_node(parsed) else {
            // Only the last statement decides the result.
            last = None;
            continue;
        };

        let parameters = parameters(declared, &args);
        let settings = view.shared.settings();
        let text = ((function.body.as_str(), Some(&index)), function.sources.as_slice());
        let planned = plan_in_function(view, statement, text, &args, parameters, &settings)?;
        if matches!(statement, Statement::Call(_)) && planned.fields.is_some() {
            let message =
                "calling procedures with output arguments is not supported in SQL functions";
            return Err(SqlError::not_supported(message));
        }
        last = planned.fields.clone();
    }
    Ok(last)
}

/// The last statement has to give what the function says it returns.
fn check_result(
    view: &SessionView,
    function: &Function,
    declared: &HostFunction,
    last: Option<&[Field]>,
) -> SqlResult<()> {
    // A function without a result may end with any statement.
    if function.returns == oid::VOID {
        return Ok(());
    }

    let mismatch = |detail: &str| {
        let returns = view.type_name(function.returns);
        other_result(&returns.unwrap_or_else(|| types::sql_name(function.returns)), detail)
    };
    let Some(fields) = last else {
        return Err(mismatch(
            "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.",
        ));
    };

    // A row comes as one value, or value by value.
    let is_row = function.returns == oid::RECORD
        || types::type_by_oid(function.returns).is_some_and(|info| info.category == 'C');
    if is_row {
        let whole =
            |field: &Field| can_coerce(field.ty.oid, function.returns, CastContext::Assignment);
        return match fields {
            [field] if whole(field) && field.ty.oid != oid::UNKNOWN => Ok(()),
            _ => {
                let types: Vec<SqlType> = fields.iter().map(|field| field.ty).collect();
                check_row(&declared.columns, &types, mismatch)
            }
        };
    }
    let [field] = fields else {
        return Err(mismatch("Final statement must return exactly one column."));
    };

    // The function converts its result as an assignment does.
    match can_coerce(field.ty.oid, function.returns, CastContext::Assignment) {
        true => Ok(()),
        false => {
            Err(mismatch(&format!("Actual return type is {}.", types::sql_name(field.ty.oid))))
        }
    }
}

fn other_result(returns: &str, detail: &str) -> SqlError {
    let message = format!("return type mismatch in function declared to return {returns}");
    SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message).with_detail(detail)
}

/// Checks a call once more: the query that calls a function gives a plain RECORD its columns, and the tables of the
/// function may have changed. `types`: those of the last statement's columns.
pub(super) fn check_called(function: &HostFunction, types: &[SqlType]) -> SqlResult<()> {
    // A row that comes as one value is looked at when it is there. The columns of a table may be those of before a
    // change that this transaction has made.
    let is_whole = matches!(types, [only] if is_row(*only));
    let is_told = function.returns.oid == oid::RECORD && function.schema != "pg_catalog";
    if is_whole || !is_told || types.is_empty() {
        return Ok(());
    }

    let context = format!("SQL function \"{}\" during startup", function.name);
    let mismatch = |detail: &str| added(other_result("record", detail), &context);
    check_row(&function.columns, types, mismatch)
}

/// The types of the last statement's columns against the columns of the function.
fn check_row(
    wanted: &[(String, SqlType)],
    found: &[SqlType],
    mismatch: impl Fn(&str) -> SqlError,
) -> SqlResult<()> {
    // The columns of a plain RECORD are known in a call only.
    if wanted.is_empty() {
        return Ok(());
    }
    if found.len() < wanted.len() {
        return Err(mismatch("Final statement returns too few columns."));
    }
    if found.len() > wanted.len() {
        return Err(mismatch("Final statement returns too many columns."));
    }

    for (at, (found, (_, ty))) in found.iter().zip(wanted).enumerate() {
        // The function converts its result as an assignment does.
        if !can_coerce(found.oid, ty.oid, CastContext::Assignment) {
            let (found, ty) = (types::sql_name(found.oid), types::sql_name(ty.oid));
            let detail =
                format!("Final statement returns {found} instead of {ty} at column {}.", at + 1);
            return Err(mismatch(&detail));
        }
    }
    Ok(())
}

pub(super) fn without_place(mut error: SqlError) -> SqlError {
    error.position = None;
    error
}
