//! Runs the instructions that only compute, without a future and without the transaction.
//!
//! It stops in front of the first one that needs more. The [`Interpreter`](super::Interpreter) then runs that one and comes
//! back, and a [plain call](super::plain_call) gives up.

use super::assigning::in_assignment;
use super::context::in_prepared;
use super::elements::Elements;
use super::formula::Formula;
use super::frame::{Frame, LoopState, converted};
use super::instruction::{Bound, Op, RETURNED, Use};
use super::null_not_allowed;
use super::plain_call::Caller;
use super::program::Prepared;
use super::returns::{ResultType, not_composite};
use super::session_program::Resolved;
use super::user_casts::cast_function;
use super::word::store;
use grammar::plpgsql::{Place, Sql, is_row};
use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

/// Why a [`Machine`] has stopped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    /// The next instruction is outside of those that it was to run.
    Left,
    Waits,
    /// It has run as many rounds as its caller allows.
    Pauses,
}

pub(super) struct Machine<'m, 'f> {
    pub resolved: &'m Resolved,
    pub frame: &'m mut Frame<'f>,
    pub caller: Caller<'m>,
    /// What the function returns.
    pub wanted: &'m ResultType<'m>,
}

impl Machine<'_, '_> {
    /// Runs from `at` on, and leaves there the instruction that is next or has failed.
    pub(super) fn run(&mut self, at: &mut usize, within: &Range<usize>) -> SqlResult<Stop> {
        let instructions = &self.resolved.program.instructions.list;
        while within.contains(at) {
            let Some(next) = self.step(*at, &instructions[*at].op)? else { return Ok(Stop::Waits) };
            let is_round = next <= *at;
            *at = next;
            if is_round && !self.caller.spend() {
                return Ok(Stop::Pauses);
            }
        }
        Ok(Stop::Left)
    }

    /// Answers the next instruction; `None` if this one has to wait, and has done nothing.
    #[inline(always)]
    fn step(&mut self, at: usize, op: &Op) -> SqlResult<Option<usize>> {
        Ok(Some(match op {
            Op::Compute(sql, usage) => return self.compute_and_take(at, sql, usage),
            Op::Jump(to) => *to,
            Op::Declare(variable) => {
                self.frame.declare(*variable, self.caller.settings)?;
                at + 1
            }
            Op::FirstNumber { depth, variable, is_reverse, end } => {
                let [first, last, _] = *self.frame.numbers(*depth);
                // `FOR i IN 2..1` has no rounds.
                if if *is_reverse { first < last } else { first > last } {
                    self.frame.set_found(false);
                    return Ok(Some(*end));
                }
                self.frame.values[*variable] = Datum::Int4(first);
                at + 1
            }
            Op::NextNumber { depth, variable, is_reverse, body } => {
                // Numbers end where their type does.
                let [number, last, step] = self.frame.numbers(*depth);
                let next = match is_reverse {
                    true => number.checked_sub(*step).filter(|next| next >= last),
                    false => number.checked_add(*step).filter(|next| next <= last),
                };
                let Some(next) = next else {
                    self.frame.set_found(true);
                    return Ok(Some(at + 1));
                };
                *number = next;
                store(next.into(), oid::INT4, &mut self.frame.values[*variable]);
                *body
            }
            Op::NextElement { depth, target, end } => {
                return self.next_element(at, *depth, target, *end);
            }
            Op::SetFound => {
                self.frame.set_found(true);
                at + 1
            }
            Op::Return => {
                self.frame.returned = (Datum::Null, SqlType::UNKNOWN);
                RETURNED
            }
            Op::ReturnNext => {
                self.return_outputs();
                at + 1
            }
            Op::CaseNotFound => {
                return Err(SqlError::new(sqlstate::CASE_NOT_FOUND, "case not found")
                    .with_hint("CASE statement is missing ELSE part."));
            }
            Op::Guarded(_) | Op::Rows(_) | Op::Statement(_) => return Ok(None),
        }))
    }

    #[inline(always)]
    fn compute_and_take(&mut self, at: usize, sql: &Sql, usage: &Use) -> SqlResult<Option<usize>> {
        let Some(formula) = self.resolved.formula(sql) else { return Ok(None) };
        let (from, to) = (formula.ty, usage.wanted(self.frame, self.wanted.ty));
        let is_same = to.is_some_and(|to| to.oid == from.oid);
        if !is_same && to.is_some_and(|to| self.has_user_cast(formula, to)) {
            return Ok(None);
        }
        if !formula.fetch(self.frame) {
            return Ok(None);
        }

        // A word that needs no cast goes to its place without becoming a datum first.
        let word = formula.word.as_ref().filter(|_| is_same);
        let word = word.and_then(|word| word.value(&self.frame.values));
        let next = match (word, usage) {
            (Some(word), Use::JumpUnless(to)) => {
                if word == 0 {
                    *to
                } else {
                    at + 1
                }
            }
            (
                Some(word),
                Use::Assign { place: Place::Variable(to), .. }
                | Use::Initialize(Place::Variable(to)),
            ) => {
                store(word, from.oid, &mut self.frame.values[*to]);
                at + 1
            }
            (Some(word), Use::Return) => {
                store(word, from.oid, &mut self.frame.returned.0);
                self.frame.returned.1 = from;
                RETURNED
            }
            _ => return self.evaluate_and_take(at, (sql, formula), usage),
        };
        formula.release(self.frame);
        Ok(Some(next))
    }

    /// The value stays where the evaluator has put it for as long as possible: reading a datum whole just after its parts were
    /// written stalls the processor.
    #[inline(never)]
    fn evaluate_and_take(
        &mut self,
        at: usize,
        (sql, formula): (&Sql, &Formula),
        usage: &Use,
    ) -> SqlResult<Option<usize>> {
        let mut result = match &formula.prepared.array_change {
            None => formula.evaluate(&self.frame.values, &self.caller),
            Some(change) => match self.change_by_formula(formula, change).transpose() {
                Some(whole) => whole,
                None => return Ok(Some(at + 1)),
            },
        };
        formula.release(self.frame);

        let Ok(value) = &mut result else {
            return self.failed(formula, result).transpose().map(|_| None);
        };
        self.take(at, (sql, &formula.prepared), usage, (value, formula.ty)).map(Some)
    }

    /// `None` if the expression needs a run of its plan.
    pub(super) fn compute(&mut self, formula: &Formula) -> Option<SqlResult<Datum>> {
        if !formula.fetch(self.frame) {
            return None;
        }
        let result = formula.evaluate(&self.frame.values, &self.caller);
        formula.release(self.frame);
        if result.is_ok() { Some(result) } else { self.failed(formula, result) }
    }

    /// The error of a formula with its context; `None` for that of a trial.
    #[cold]
    fn failed(&self, formula: &Formula, result: SqlResult<Datum>) -> Option<SqlResult<Datum>> {
        let told = || result.map_err(|error| in_prepared(error, &formula.prepared));
        (!formula.is_trial(&self.caller)).then(told)
    }

    fn has_user_cast(&self, formula: &Formula, to: SqlType) -> bool {
        if formula.has_no_cast_to.load(Relaxed) == to.oid {
            return false;
        }
        let has_cast = cast_function(&self.resolved.scope.view, formula.ty, to).is_some();
        if !has_cast {
            formula.has_no_cast_to.store(to.oid, Relaxed);
        }
        has_cast
    }

    /// Uses the value of the instruction `at`, to which no user's cast applies any more. Answers the next instruction.
    #[inline(always)]
    pub(super) fn take(
        &mut self,
        at: usize,
        (sql, prepared): (&Sql, &Prepared),
        usage: &Use,
        (value, from): (&mut Datum, SqlType),
    ) -> SqlResult<usize> {
        if let (Use::JumpUnless(to), Datum::Bool(holds), oid::BOOL) = (usage, &*value, from.oid) {
            return Ok(if *holds { at + 1 } else { *to });
        }

        let (value, settings) = (std::mem::replace(value, Datum::Null), self.caller.settings);
        match usage {
            Use::Assign { place, .. } => {
                let assigned = self.frame.assign(place, value, from, settings);
                assigned.map_err(|error| in_assignment(error, sql, prepared))?;
                self.frame.collate_record(place, prepared);
            }
            Use::Initialize(place) => self.frame.assign(place, value, from, settings)?,
            Use::JumpUnless(to) => {
                if !matches!(converted(value, from, SqlType::BOOL, settings)?, Datum::Bool(true)) {
                    return Ok(*to);
                }
            }
            Use::Operand(variable) => self.frame.set_operand(*variable, value, from),
            Use::Bound { depth, bound } => {
                self.set_bound(*depth, *bound, converted(value, from, SqlType::INT4, settings)?)?;
            }
            Use::Elements { depth, slice } => {
                let Op::NextElement { target, .. } =
                    &self.resolved.program.instructions.list[at + 1].op
                else {
                    return Err(SqlError::internal("FOREACH without a target"));
                };
                let elements = Elements::of((value, from), *slice, target, self.frame)?;
                self.frame.begin_loop(*depth, LoopState::Elements(elements));
            }
            Use::Return => {
                if is_row(self.wanted.ty) && !matches!(value, Datum::Null) && !is_row(from) {
                    return Err(not_composite());
                }
                self.frame.returned = (value, from);
                return Ok(RETURNED);
            }
            Use::ReturnNext => self.return_next(value, from)?,
        }
        Ok(at + 1)
    }

    fn set_bound(&mut self, depth: usize, bound: Bound, value: Datum) -> SqlResult<()> {
        let Datum::Int4(value) = value else {
            let name = ["lower bound", "upper bound", "BY value"][bound as usize];
            return Err(null_not_allowed(format!("{name} of FOR loop cannot be null")));
        };
        match bound {
            // Without BY the step is 1.
            Bound::First => self.frame.begin_loop(depth, LoopState::Numbers([value, value, 1])),
            Bound::Step if value <= 0 => {
                let message = "BY value of FOR loop must be greater than zero";
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
            Bound::Last | Bound::Step => self.frame.numbers(depth)[bound as usize] = value,
        }
        Ok(())
    }
}

impl Use {
    /// The type that a user's cast may convert the value to.
    #[inline(always)]
    pub(super) fn wanted(&self, frame: &Frame<'_>, returns: SqlType) -> Option<SqlType> {
        match self {
            Use::Assign { place, .. } | Use::Initialize(place) => frame.type_of(place),
            Use::JumpUnless(_) => Some(SqlType::BOOL),
            Use::Bound { .. } => Some(SqlType::INT4),
            Use::Return | Use::ReturnNext => Some(returns),
            Use::Operand(_) | Use::Elements { .. } => None,
        }
    }

    /// The place whose array the plan may change where it is.
    pub(super) fn changed(&self) -> Option<&Place> {
        match self {
            Use::Assign { place, .. } => Some(place),
            _ => None,
        }
    }
}
