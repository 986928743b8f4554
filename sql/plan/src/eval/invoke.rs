//! Calls of functions and operators, once their arguments are known.
//!
//! A call has no pauses. If it may take long, it runs on another thread, and the session hears a
//! cancel request meanwhile.

use super::Env;
use crate::expr::Callee;
use functions::vector::Vector;
use functions::{
    Calls, Code, Effort, EvalContext, Function, FunctionEnv, NoEnv, SetRows, Volatility, effort,
    is_small_throughout, may_run_user_code, offload, reserve_call,
};
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// Calls a function or operator with its arguments.
pub(super) fn invoke(
    callee: &Callee,
    values: &[Datum],
    types: &[SqlType],
    ty: SqlType,
    env: &Env<'_>,
) -> SqlResult<Datum> {
    let callee = *callee;
    let code = move |values: &[Datum], context: &EvalContext<'_>| match callee {
        Callee::Function(function) => function.eval(values, context),
        Callee::Operator(operator) => operator.eval(values, context),
    };
    let run = || call(code, callee, values, types, ty, env);
    let result = if callee.volatility() == Volatility::Volatile {
        if env.calls.is_some() {
            return Err(super::given_up());
        }
        env.answers.call_once(run)
    } else {
        run()
    };

    if let (Some(largest), Ok(value)) = (env.largest, &result) {
        largest.note_datum(value);
    }
    result
}

/// Calls a function or operator that is not volatile for each row of its arguments.
pub(super) fn invoke_batch(
    callee: &Callee,
    columns: &[Arc<Vector>],
    types: &[SqlType],
    (ty, rows): (SqlType, usize),
    env: &Env<'_>,
) -> SqlResult<Vector> {
    let code = match callee {
        Callee::Function(function) => function.code(),
        Callee::Operator(operator) => operator.eval,
    };
    if let Some(code) = code.filter(|_| is_small_throughout(callee.name(), columns)) {
        return call_each(code, callee.is_strict(), columns, types, (ty, rows), env);
    }

    // Some of the calls may take long, so each is judged by itself.
    let (mut out, mut values) = (Vector::for_type(ty.oid, rows), Vec::with_capacity(types.len()));
    for row in 0..rows {
        env.go_on(row)?;
        values.clear();
        values.extend(columns.iter().map(|column| column.get(row)));
        out.push(invoke(callee, &values, types, ty, env)?);
    }
    Ok(out)
}

/// The loop over a batch, for all code whose calls are short.
pub(super) fn call_each(
    code: Code,
    is_strict: bool,
    columns: &[Arc<Vector>],
    types: &[SqlType],
    (ty, rows): (SqlType, usize),
    env: &Env<'_>,
) -> SqlResult<Vector> {
    let mut calls = Calls::new(code, is_strict, columns, env.context().typed(types, ty));
    let mut out = Vector::for_type(ty.oid, rows);

    for row in 0..rows {
        env.go_on(row)?;
        calls.append(row, &mut out, |value| {
            if let Some(largest) = env.largest {
                largest.note(value);
            }
        })?;
    }
    Ok(out)
}

/// Starts a function that returns a set. Most of them make all their rows now.
pub fn invoke_set(
    function: &'static Function,
    values: &[Datum],
    types: &[SqlType],
    ty: SqlType,
    env: &Env<'_>,
) -> SqlResult<SetRows> {
    let code = |values: &[Datum], context: &EvalContext<'_>| function.eval_set(values, context);
    call(code, Callee::Function(function), values, types, ty, env)
}

/// Runs the code of `callee` on this thread or on another one.
#[inline]
fn call<T: Send + 'static>(
    code: impl FnOnce(&[Datum], &EvalContext<'_>) -> SqlResult<T> + Send + 'static,
    callee: Callee,
    values: &[Datum],
    types: &[SqlType],
    ty: SqlType,
    env: &Env<'_>,
) -> SqlResult<T> {
    let effort = effort(callee.name(), values);
    if effort == Effort::Small {
        return code(values, &env.context().typed(types, ty));
    }
    env.check_interrupted()?;
    let reserved = reserve_call(callee.name(), values)?;

    let session = (effort == Effort::Large).then(|| offloaded_session(callee, ty, env)).flatten();
    let Some(session) = session else { return code(values, &env.context().typed(types, ty)) };

    let (values, types, settings) = (values.to_vec(), types.to_vec(), env.settings.clone());
    offload(env.functions, move || {
        // The call may outlast its statement.
        let _reserved = reserved;
        code(&values, &EvalContext::new(&settings, &*session).typed(&types, ty))
    })
}

/// What a call sees of the session on another thread. `None` if it could change the session after
/// its statement has ended.
fn offloaded_session(callee: Callee, ty: SqlType, env: &Env<'_>) -> Option<Arc<dyn FunctionEnv>> {
    match callee.volatility() {
        Volatility::Immutable => Some(Arc::new(NoEnv)),
        Volatility::Stable if !may_run_user_code(ty) => Some(env.functions.for_other_thread()),
        _ => None,
    }
}
