//! Expressions that read no table, resolved against the frame of their code.

use super::frame::Frame;
use super::plain_call::{CallSite, Caller};
use super::program::{Prepared, Program, VariableUse};
use super::word::{Word, store};
use crate::prepare::planning::CachedPlan;
use plan::eval::{self, Env, PlainCalls, eval_row};
use plan::expr::{Expr, ExprKind};
use plan::physical::{Awaited, Op};
use smallvec::SmallVec;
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
    /// The same, if it is simple enough.
    pub word: Option<Word>,
    /// For a change of an array, `value` is a row of operands. These are their words.
    operands: Vec<Option<Word>>,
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

        let word = Word::of(&value).filter(|_| below.is_empty());
        let operands = match &value.kind {
            _ if prepared.array_change.is_none() => Vec::new(),
            ExprKind::Row(_, operands) if below.is_empty() => {
                operands.iter().map(Word::of).collect()
            }
            _ => return None,
        };
        let (prepared, has_no_cast_to) = (prepared.clone(), AtomicU32::new(0));
        Some(Formula {
            prepared,
            ty: field.ty,
            has_no_cast_to,
            below,
            value,
            word,
            operands,
            fetched,
            calls,
        })
    }

    /// Adds the values that [`Formula::release`] takes away again. False, without any, if one has another type now.
    #[inline(always)]
    pub(super) fn fetch(&self, frame: &mut Frame<'_>) -> bool {
        for used in &self.fetched {
            let Some(value) = frame.parameter(used) else {
                self.release(frame);
                return false;
            };
            frame.values.push(value);
        }
        true
    }

    #[inline(always)]
    pub(super) fn release(&self, frame: &mut Frame<'_>) {
        if !self.fetched.is_empty() {
            frame.values.truncate(frame.variables.len());
        }
    }

    /// True if an error only means that the plan has to run after all. A call may find that it has to wait, so nothing before
    /// it may have an effect.
    #[inline(always)]
    pub(super) fn is_trial(&self, caller: &Caller<'_>) -> bool {
        !caller.allows_effects || !self.calls.is_empty()
    }

    pub(super) fn evaluate(&self, params: &[Datum], caller: &Caller<'_>) -> SqlResult<Datum> {
        let calls = caller.at(&self.calls);
        let env = self.env(params, caller, &calls);
        if self.below.is_empty() {
            return eval::eval_scalar(&self.value, &env);
        }

        let below = |row: Vec<Datum>, exprs: &Vec<Expr>| eval::values(exprs, &row[..], &env);
        eval_row(&self.value, &self.below.iter().try_fold(Vec::new(), below)?[..], &env)
    }

    /// Computes the operands of a change of an array, without making a row of them.
    pub(super) fn add_operands(
        &self,
        params: &[Datum],
        caller: &Caller<'_>,
        out: &mut SmallVec<Datum, 4>,
    ) -> SqlResult<()> {
        let ExprKind::Row(_, operands) = &self.value.kind else { return Ok(()) };
        let calls = caller.at(&self.calls);
        out.resize_with(operands.len(), || Datum::Null);

        for ((operand, word), value) in operands.iter().zip(&self.operands).zip(out.iter_mut()) {
            match word.as_ref().and_then(|word| word.value(params)) {
                Some(word) => store(word, operand.ty.oid, value),
                None => *value = eval::eval_scalar(operand, &self.env(params, caller, &calls))?,
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn env<'a>(
        &self,
        params: &'a [Datum],
        caller: &Caller<'a>,
        calls: &'a dyn PlainCalls,
    ) -> Env<'a> {
        let calls = self.is_trial(caller).then_some(calls);
        Env { params, functions: caller.functions(), calls, ..Env::bare(caller.settings) }
    }
}
