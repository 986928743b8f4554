//! Rows that need no run: those of plans that read nothing and wait for nothing, such as
//! `SELECT $1 + 1`. Code evaluates its expressions this way.

use crate::awaited::sets_settings;
use functions::FunctionEnv;
use plan::Plan;
use plan::eval::{self, Env};
use plan::physical::{Awaited, Op, PhysicalPlan};
use types::{Datum, Settings, SqlResult};

/// Whether [`simple_row`] can answer for a plan. Only a run follows the settings that it changes.
pub fn is_simple(plan: &Plan) -> bool {
    plan.explain.is_none()
        && plan.awaited.is_empty()
        && is_computed(&plan.root)
        && !changes_settings(&plan.root)
}

fn changes_settings(node: &PhysicalPlan) -> bool {
    let Op::Project { input, exprs } = &node.op else { return false };
    exprs.iter().any(sets_settings) || changes_settings(input)
}

/// Whether a plan calculates one row without reading any, apart from functions that it may call.
pub fn is_calculated(plan: &Plan) -> bool {
    let is_call = |awaited: &Awaited| matches!(awaited, Awaited::Call(_));
    plan.explain.is_none() && plan.awaited.iter().all(is_call) && is_computed(&plan.root)
}

fn is_computed(node: &PhysicalPlan) -> bool {
    match &node.op {
        Op::Unit => true,
        Op::Project { input, .. } => is_computed(input),
        _ => false,
    }
}

/// The only row of a simple plan.
pub fn simple_row(
    plan: &Plan,
    params: &[Datum],
    settings: &Settings,
    functions: &dyn FunctionEnv,
) -> SqlResult<Vec<Datum>> {
    let env = Env { params, functions, ..Env::bare(settings) };
    row(&plan.root, &env)
}

/// The first value of that row.
pub fn simple_value(
    plan: &Plan,
    params: &[Datum],
    settings: &Settings,
    functions: &dyn FunctionEnv,
) -> SqlResult<Datum> {
    calculated_value(plan, &Env { params, functions, ..Env::bare(settings) })
}

/// The same for a plan that [`is_calculated`], with [`Env::calls`] for its calls.
pub fn calculated_value(plan: &Plan, env: &Env<'_>) -> SqlResult<Datum> {
    match &plan.root.op {
        Op::Project { input, exprs } if exprs.len() == 1 => {
            eval::eval_row(&exprs[0], &row(input, env)?[..], env)
        }
        _ => Ok(row(&plan.root, env)?.into_iter().next().unwrap_or(Datum::Null)),
    }
}

fn row(node: &PhysicalPlan, env: &Env<'_>) -> SqlResult<Vec<Datum>> {
    let Op::Project { input, exprs } = &node.op else { return Ok(Vec::new()) };
    let below = row(input, env)?;
    eval::values(exprs, &below[..], env)
}
