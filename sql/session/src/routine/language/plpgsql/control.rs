//! Runs the instructions of a call: those that only compute on a [`Machine`], and the others one by one.

use super::Interpreter;
use super::instruction::{Op, Use};
use super::machine::{Machine, Stop};
use super::plain_call::Caller;
use super::session_program::{Resolved, Scope};
use crate::execute::read_ahead::before_effect;
use crate::routine::language::cache::borrow_view;
use crate::routine::language::retry::with_current_plan;
use executor::{Frame, FrameFuture};
use grammar::plpgsql::{Action, Place, Sql};
use std::ops::Range;
use types::{Datum, SqlError, SqlResult, SqlType};

/// Rounds between two looks whether others should run first.
pub(super) const LOOK_EVERY: u32 = 64;

impl<'a> Interpreter<'a> {
    /// Runs instructions from the first one on, until the next is not among them. Answers that one.
    pub(super) async fn run(&mut self, within: &Range<usize>) -> SqlResult<usize> {
        let mut at = within.start;
        let stop = self.compute(&mut at, within)?;
        if stop == Stop::Left {
            return Ok(at);
        }

        let mut frame = self.transaction.functions.take_frame();
        let next = self.run_on(&mut frame, (at, stop), within).await;
        self.transaction.functions.keep_frame(frame);
        next
    }

    fn run_on<'s>(
        &'s mut self,
        frame: &'s mut Frame,
        (mut at, mut stop): (usize, Stop),
        within: &'s Range<usize>,
    ) -> FrameFuture<'s, SqlResult<usize>> {
        frame.hold_with(move || async move {
            loop {
                match stop {
                    Stop::Left => return Ok(at),
                    Stop::Pauses => self.pause().await?,
                    Stop::Waits => at = self.wait_for(at).await?,
                }
                stop = self.compute(&mut at, within)?;
            }
        })
    }

    /// Runs instructions as far as they only compute.
    fn compute(&mut self, at: &mut usize, within: &Range<usize>) -> SqlResult<Stop> {
        if !within.contains(at) {
            return Ok(Stop::Left);
        }
        let instructions = &self.program.instructions.list;
        let stop = match instructions[*at].op {
            Op::Guarded(_) | Op::Rows(_) | Op::Statement(_) => Ok(Stop::Waits),
            _ => self.current_machine().run(at, within),
        };

        // The context of errors tells where the code is.
        if within.contains(at) {
            (self.line, self.doing) = (instructions[*at].line, instructions[*at].doing);
        }
        stop
    }

    /// A machine whose formulas hold for the session as it is now. Only what waits can change that.
    pub(super) fn current_machine(&mut self) -> Machine<'_, 'a> {
        let view = borrow_view(self.shared, self.transaction);
        if !self.own.resolved.scope.holds(view) {
            let view = view.clone();
            let scope = Scope::new(&mut self.transaction.functions, view);
            self.own.resolved = Resolved::apart(self.program.clone(), scope);
        }
        self.machine()
    }

    pub(super) fn machine(&mut self) -> Machine<'_, 'a> {
        let resolved = &*self.own.resolved;
        let caller = Caller {
            scope: &resolved.scope,
            settings: &self.settings,
            fuel: &self.fuel,
            depth: 0,
            // A run settles an optimistic snapshot ahead of effects.
            allows_effects: !self.transaction.txn.is_optimistic(),
        };
        Machine { resolved, frame: &mut self.frame, caller, wanted: &self.wanted }
    }

    /// Between two rounds: ends with the statement, and lets others run.
    pub(super) async fn pause(&mut self) -> SqlResult<()> {
        *self.fuel.get_mut() = LOOK_EVERY;
        if !self.frame.next_rows.is_empty() {
            self.add_rows(Vec::new()).await?;
        }
        self.check_interrupted()?;
        base::yield_if_due(|| self.shared.is_time_slice_over()).await;
        Ok(())
    }

    /// Runs an instruction at which the machine has stopped, and answers the next one.
    async fn wait_for(&mut self, at: usize) -> SqlResult<usize> {
        match &self.program.instructions.list[at].op {
            Op::Compute(sql, usage) => return self.run_expression(at, sql, usage).await,
            Op::NextElement { depth, target, .. } => self.put_element(*depth, target).await?,
            Op::Guarded(block) => return self.guarded(block).await,
            // The futures of queries are large, so they do not lie inside of that of every statement.
            Op::Rows(rows) => return Box::pin(self.rounds(rows)).await,
            Op::Statement(action) => self.step(action).await?,
            _ => return Err(SqlError::internal("an instruction that only computes has stopped")),
        }
        Ok(at + 1)
    }

    /// An expression that has no plan yet, needs a run of it, or whose value a user's cast converts.
    async fn run_expression(&mut self, at: usize, sql: &Sql, usage: &Use) -> SqlResult<usize> {
        let (prepared, (mut value, from)) = with_current_plan!(self, {
            let (prepared, params, planned) = match usage {
                Use::Assign { place, steps } if !steps.is_empty() => {
                    self.prepared_part(place, steps, sql)?
                }
                _ => self.prepared_for(sql, usage.changed())?,
            };
            let value = self.value_of(&prepared, params, &planned, &sql.text).await;
            (planned, value.map(|value| (prepared, value)))
        })?;
        if self.current_machine().change_array(&prepared, &mut value)? {
            return Ok(at + 1);
        }

        let to = usage.wanted(&self.frame, self.wanted.ty).unwrap_or(from);
        let value = self.cast_by_user((value, from), to).await;
        let (mut value, from) = value.map_err(|error| match usage {
            Use::Assign { .. } => super::assigning::in_assignment(error, sql, &prepared),
            _ => error,
        })?;
        self.machine().take(at, (sql, &prepared), usage, (&mut value, from))
    }

    async fn step(&mut self, action: &Action) -> SqlResult<()> {
        match action {
            Action::Run { sql, into } => self.statement(sql, into.as_ref()).await,
            Action::Perform(sql) => {
                // The rows themselves are not needed, but FOUND tells whether there were any.
                self.may_spill = true;
                let answer = self.run_sql(sql, usize::MAX).await;
                self.may_spill = false;
                self.note_count(answer.map(|own| own.rows.len() + own.later.count())? as u64);
                Ok(())
            }
            // The rest is rarer, and its futures are large.
            other => Box::pin(self.further(other)).await,
        }
    }

    async fn further(&mut self, action: &Action) -> SqlResult<()> {
        if !matches!(action, Action::ReturnQuery(_) | Action::Execute { .. }) {
            before_effect(self.shared, self.transaction).await?;
        }

        match action {
            Action::ReturnQuery(query) => self.returned_rows(query).await,
            Action::Raise(raise) => self.raise(raise).await,
            Action::Assert { condition, message } => self.assert(condition, message.as_ref()).await,
            Action::Call(sql) => self.call(sql).await,
            Action::Diagnostics { is_stacked, items } => self.diagnostics(*is_stacked, items),
            Action::Execute { text, into, using } => self.execute(text, into.as_ref(), using).await,
            Action::Open { cursor, opened, scroll } => self.open(*cursor, opened, *scroll).await,
            Action::Fetch { cursor, direction, into } => {
                self.fetch(*cursor, direction, into.as_ref()).await
            }
            Action::Close { cursor } => self.close(*cursor),
            Action::Commit { chain } => self.end_transaction(true, *chain).await,
            Action::Rollback { chain } => self.end_transaction(false, *chain).await,
            _ => Err(SqlError::internal("a statement without a meaning")),
        }
    }

    /// [`Interpreter::assign`] for a value of the code, which a user's cast may convert.
    pub(super) async fn cast_and_assign(
        &mut self,
        place: &Place,
        value: Datum,
        from: SqlType,
    ) -> SqlResult<()> {
        let to = self.frame.type_of(place).unwrap_or(from);
        let (value, from) = self.cast_by_user((value, from), to).await?;
        self.assign(place, value, from)
    }

    /// Gives a variable, or a field of one, a new value.
    pub(super) fn assign(&mut self, place: &Place, value: Datum, from: SqlType) -> SqlResult<()> {
        self.frame.assign(place, value, from, &self.settings)
    }
}
