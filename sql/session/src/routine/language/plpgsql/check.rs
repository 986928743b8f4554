//! The code of a new function is checked before it is kept.

use super::program::Program;
use super::{compile, context};
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::is_pseudo;
use crate::state::offload::Trees;
use catalog::Function;
use grammar::plpgsql::Misread;
use plan::HostFunction;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, SqlType, oid, sqlstate};

/// PL/pgSQL knows few pseudo-types as arguments and results.
fn check_types(function: &Function) -> SqlResult<()> {
    for ty in function.inputs().map(|parameter| parameter.ty.oid) {
        if is_pseudo(ty) && !is_polymorphic(ty) && ty != oid::RECORD {
            let message = format!("PL/pgSQL functions cannot accept type {}", types::sql_name(ty));
            return Err(SqlError::not_supported(message));
        }
    }

    // Of the pseudo-types, PL/pgSQL knows only these as results.
    let is_known =
        matches!(function.returns, oid::VOID | oid::RECORD | oid::TRIGGER | oid::EVENT_TRIGGER);
    if is_pseudo(function.returns) && !is_polymorphic(function.returns) && !is_known {
        let returns = types::sql_name(function.returns);
        let message = format!("PL/pgSQL functions cannot return type {returns}");
        return Err(SqlError::not_supported(message));
    }
    Ok(())
}

/// Checks the code of a new function.
pub(in crate::routine::language) fn check(
    view: &Arc<StatementContext>,
    function: &Function,
    sql: &str,
) -> SqlResult<()> {
    let is_on = !view.shared.is_off("check_function_bodies");
    check_types(function)?;

    if function.returns == oid::TRIGGER && !function.parameters.is_empty() {
        let message = "trigger functions cannot have declared arguments";
        let hint = "The arguments of the trigger can be accessed through TG_NARGS and TG_ARGV \
                    instead.";
        return Err(misdefined(function, message, 0).with_hint(hint));
    }

    if function.returns == oid::EVENT_TRIGGER && !function.parameters.is_empty() {
        let message = "event trigger functions cannot have declared arguments";
        return Err(misdefined(function, message, 0));
    }

    if let Some(twice) = repeated_name(function) {
        let message = format!("parameter name \"{twice}\" used more than once");
        return Err(misdefined(function, &message, 1));
    }

    // Dumps turn the check off, since they may restore a function before the tables that it uses.
    if !is_on {
        return Ok(());
    }
    let function = Arc::new(function.clone());

    // Polymorphic parameters have no types before a call, so the code is compiled as for integers.
    let declared = example(crate::routine::functions::host_function(view, &function));
    let compiled = compile::function(view, &declared, &function).and_then(|program| {
        let program = Trees::new(&view.shared, function.body.len(), program);
        let severity = view.shared.extra_checks().shadowed_variables;
        tell_shadowing(view, &program, &function, sql, severity)
    });
    compiled.map_err(|error| context::transposed(error, &function.body, sql, &function.name))
}

/// Only reads the code of a function.
pub(in crate::routine::language) fn read_code(
    view: &Arc<StatementContext>,
    function: &Arc<Function>,
) -> SqlResult<()> {
    let declared = example(crate::routine::functions::host_function(view, function));
    let program = compile::function(view, &declared, function).map_err(|misread| misread.error)?;
    drop(Trees::new(&view.shared, function.body.len(), program));
    Ok(())
}

/// The first name that two parameters have.
fn repeated_name(function: &Function) -> Option<&str> {
    let mut names = function.parameters.iter().map(|parameter| parameter.name.as_str());
    let mut seen = BTreeSet::new();

    // Parameters without a name are used as `$1`, so they cannot be mixed up.
    names.find(|name| !name.is_empty() && !seen.insert(*name))
}

fn misdefined(function: &Function, message: &str, line: u32) -> SqlError {
    let error = SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message);
    context::near_line(error, &function.name, line)
}

/// Warnings, or an error, for variables that hide others.
fn tell_shadowing(
    view: &StatementContext,
    program: &Program,
    function: &Function,
    sql: &str,
    severity: Option<Severity>,
) -> Result<(), Misread> {
    let Some(severity) = severity else { return Ok(()) };
    for (name, place) in &program.shadowing {
        let message = format!("variable \"{name}\" shadows a previously defined variable");
        let error = SqlError::new(sqlstate::DUPLICATE_ALIAS, message);
        let misread = Misread { error: error.with_position(*place), line: 1 };

        // An error ends the command at the first variable. Warnings tell of all of them.
        if severity == Severity::Error {
            return Err(misread);
        }
        let notice = context::transposed(misread, &function.body, sql, &function.name);
        view.shared.notice(notice.with_severity(severity));
    }

    Ok(())
}

fn is_polymorphic(ty: types::Oid) -> bool {
    example_of(ty) != ty
}

/// A function as a call with integers sees it.
fn example(function: HostFunction) -> HostFunction {
    let columns = function.columns.iter();
    HostFunction {
        args: function.args.iter().map(|ty| example_of(*ty)).collect(),
        returns: SqlType::new(example_of(function.returns.oid)),
        columns: columns
            .map(|(name, ty)| (name.clone(), SqlType::new(example_of(ty.oid))))
            .collect(),
        ..function
    }
}

fn example_of(ty: types::Oid) -> types::Oid {
    match ty {
        oid::ANYELEMENT
        | oid::ANYNONARRAY
        | oid::ANYCOMPATIBLE
        | oid::ANYCOMPATIBLENONARRAY
        | oid::ANYENUM => oid::INT4,
        oid::ANYARRAY | oid::ANYCOMPATIBLEARRAY => oid::INT4_ARRAY,
        oid::ANYRANGE | oid::ANYCOMPATIBLERANGE => oid::INT4RANGE,
        oid::ANYMULTIRANGE | oid::ANYCOMPATIBLEMULTIRANGE => oid::INT4MULTIRANGE,
        ty => ty,
    }
}
