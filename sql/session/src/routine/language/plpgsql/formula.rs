//! Expressions that read no table, resolved against the frame of their code.

use super::frame::Frame;
use super::plain_call::{CallSite, Caller};
use super::program::{Prepared, Program, VariableUse};
use crate::prepare::planning::CachedPlan;
use plan::eval::{self, Env, PlainCalls, eval_row};
use plan::expr::{Expr, ExprKind};
use plan::physical::{Awaited, Op};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use types::{Datum, SqlResult, SqlType, oid};

/// The plan of such an expression, with the frame's values as its parameters. So it needs neither a run nor a list of its own.
pub(super) struct Formula {
    pub prepared: Arc<Prepared>,
    pub ty: SqlType,
    /// A type to which no user has written a cast from `ty`, or 0.
    pub has_no_cast_to: AtomicU32,
    /// The rows from which `value` is computed, each from the one before. Inlined functions have them.
    below: Vec<Vec<Expr>>,
    value: Expr,
    /// What may have another type at each run. These values are put behind those of the variables.
    fetched: Vec<VariableUse>,
    calls: Vec<CallSite>,
}

impl Formula {
    /// `None` if the expression needs a run of its plan.
    pub(super) fn of(
        program: &Program,
        prepared: &Arc<Prepared>,
        planned: &CachedPlan,
    ) -> Option<Formula> {
        let (plan, Some([field])) = (&planned.plan, planned.fields.as_deref()) else { return None };

        // A run would check the privileges for calls, and write them to the audit log.
        let may_call = || {
            !plan.awaited.is_empty()
                && plan.fails.is_none()
                && executor::is_calculated(plan)
                && !planned.view.is_audited
                && planned.check().is_ok()
        };
        if !prepared.is_simple && !may_call() {
            return None;
        }
        let calls = plan.awaited.iter().map(|awaited| match awaited {
            Awaited::Call(function) => CallSite::of(function),
            Awaited::Query(_) => None,
        });
        let calls = calls.collect::<Option<_>>()?;

        let mut fetched = Vec::new();
        let place_of = |used: &VariableUse| {
            let is_fixed = used.field.is_none()
                && program.variables[used.variable].ty.oid != oid::RECORD
                && !program.instructions.operands.contains(&used.variable);
            if is_fixed {
                return used.variable;
            }
            fetched.push(used.clone());
            program.variables.len() + fetched.len() - 1
        };
        let places: Vec<usize> = prepared.variables.iter().map(place_of).collect();

        let (mut below, mut node) = (Vec::new(), &plan.root);
        while let Op::Project { input, exprs } = &node.op {
            let mut exprs = exprs.clone();
            for expr in &mut exprs {
                expr.rewrite(&mut |part| {
                    if let ExprKind::Param(at) = &mut part.kind {
                        *at = places[*at];
                    }
                });
            }
            below.push(exprs);
            node = input;
        }
        below.reverse();
        let [value] = <[Expr; 1]>::try_from(below.pop()?).ok()?;

        let (prepared, has_no_cast_to) = (prepared.clone(), AtomicU32::new(0));
        Some(Formula { prepared, ty: field.ty, has_no_cast_to, below, value, fetched, calls })
    }

    /// `None` if the plan has to run after all. Nothing has happened then.
    #[inline]
    pub(super) fn compute(
        &self,
        frame: &mut Frame<'_>,
        caller: &Caller<'_>,
    ) -> Option<SqlResult<Datum>> {
        if self.fetched.is_empty() {
            return self.evaluate(&frame.values, caller);
        }

        for used in &self.fetched {
            let Some(value) = frame.parameter(used) else { break };
            frame.values.push(value);
        }
        let are_all = frame.values.len() == frame.variables.len() + self.fetched.len();
        let value = if are_all { self.evaluate(&frame.values, caller) } else { None };
        frame.values.truncate(frame.variables.len());
        value
    }

    #[inline]
    fn evaluate(&self, params: &[Datum], caller: &Caller<'_>) -> Option<SqlResult<Datum>> {
        // A call may find that it has to wait, so nothing before it may have an effect.
        let is_trial = !caller.allows_effects || !self.calls.is_empty();
        let calls = caller.at(&self.calls);
        let env = Env {
            params,
            functions: caller.functions(),
            calls: is_trial.then_some(&calls as &dyn PlainCalls),
            ..Env::bare(caller.settings)
        };

        let value = match self.below.as_slice() {
            [] => eval::eval_scalar(&self.value, &env),
            below => below
                .iter()
                .try_fold(Vec::new(), |row, exprs| eval::values(exprs, &row[..], &env))
                .and_then(|row| eval_row(&self.value, &row[..], &env)),
        };
        (!is_trial || value.is_ok()).then_some(value)
    }
}
