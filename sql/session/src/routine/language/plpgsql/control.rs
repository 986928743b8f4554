//! Blocks, branches, and the statements that need a few lines.

use super::Interpreter;
use super::returns::Returned;
use super::statement_name::name_of;
use crate::execute::read_ahead::before_effect;
use crate::routine::language::retry::with_current_plan;
use executor::{Frame, FrameFuture};
use grammar::plpgsql::{Action, Block, Place, Sql, Step};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// Where the code goes on.
#[derive(Debug)]
pub(super) enum Flow {
    Next,
    /// EXIT and CONTINUE, with the label that is meant.
    Exit(Option<String>),
    Continue(Option<String>),
    /// RETURN with its value.
    Return(Returned),
}

impl Flow {
    /// How a loop with this label ends after a round; `None` if it goes on.
    pub(super) fn after_round(self, label: Option<&str>) -> Option<Flow> {
        match self {
            Flow::Next | Flow::Continue(None) => None,
            Flow::Exit(None) => Some(Flow::Next),
            Flow::Continue(Some(wanted)) if Some(wanted.as_str()) == label => None,
            Flow::Exit(Some(wanted)) if Some(wanted.as_str()) == label => Some(Flow::Next),
            other => Some(other),
        }
    }
}

impl Interpreter<'_> {
    pub(super) async fn block(&mut self, block: &Block) -> SqlResult<Flow> {
        self.declare(&block.declared).await?;
        let flow = match &block.handlers {
            None => self.steps(&block.body).await?,
            Some(handlers) => self.guarded(block, handlers).await?,
        };

        // EXIT with the label of this block ends the block, and nothing around it.
        match flow {
            Flow::Exit(Some(label)) if block.label.as_ref() == Some(&label) => Ok(Flow::Next),
            flow => Ok(flow),
        }
    }

    /// Gives the variables of a block their first values.
    async fn declare(&mut self, declared: &[usize]) -> SqlResult<()> {
        let program = self.program.clone();
        let (line, doing) = (self.line, self.doing);
        for number in declared {
            let variable = &program.code.variables[*number];
            self.line = variable.line;
            self.doing = "during statement block local variable initialization";

            // In a loop the block begins again, without the values of the last round.
            let slot = &mut self.frame.slots[*number];
            (slot.value, slot.ty, slot.held) = (Datum::Null, variable.ty, None);
            let (value, from) = match (&variable.value, &variable.cursor) {
                (Some(sql), _) => self.value(sql).await?,
                // Until PostgreSQL 15 a bound cursor is called as its variable. Later OPEN chooses a name.
                (None, Some(_)) if self.settings.version.is_18() => continue,
                (None, Some(_)) => (Datum::Text(variable.name.as_str().into()), SqlType::TEXT),
                (None, None) if types::domain_of(variable.ty.oid).is_none() => continue,
                // The domain may refuse NULL, which the assignment finds out.
                (None, None) => (Datum::Null, SqlType::UNKNOWN),
            };
            self.cast_and_assign(&Place::Variable(*number), value, from).await?;
        }

        // Later errors are at the place of the block again, not at that of a declaration.
        (self.line, self.doing) = (line, doing);
        Ok(())
    }

    pub(super) async fn steps(&mut self, steps: &[Step]) -> SqlResult<Flow> {
        if steps.is_empty() {
            return Ok(Flow::Next);
        }
        let mut frame = self.transaction.functions.take_frame();
        let flow = self.steps_in(&mut frame, steps).await;
        self.transaction.functions.keep_frame(frame);
        flow
    }

    fn steps_in<'s>(
        &'s mut self,
        frame: &'s mut Frame,
        steps: &'s [Step],
    ) -> FrameFuture<'s, SqlResult<Flow>> {
        frame.hold_with(move || async move {
            for step in steps {
                // The context of errors tells where the code is.
                self.line = step.line;
                self.doing = name_of(&step.action);
                match self.step(&step.action).await? {
                    Flow::Next => {}
                    flow => return Ok(flow),
                }
            }
            Ok(Flow::Next)
        })
    }

    async fn step(&mut self, action: &Action) -> SqlResult<Flow> {
        match action {
            Action::Assign { place, steps, value } => {
                if let Some((new, from)) = self.calculate(value).transpose()? {
                    self.cast_and_assign(place, new, from)
                        .await
                        .map_err(|error| self.in_assignment(error, value))?;
                    self.collate_assigned(place, value);
                    return Ok(Flow::Next);
                }

                let (prepared, (new, from)) = with_current_plan!(self, {
                    let (prepared, params, planned) = match steps.as_slice() {
                        [] => self.prepared_for(value, Some(place))?,
                        // `a[1] := x` sets a part of the variable.
                        steps => self.prepared_part(place, steps, value)?,
                    };
                    let new = self.value_of(&prepared, params, &planned, &value.text).await;
                    (planned, new.map(|new| (prepared, new)))
                })?;
                if let Some(new) = self.change_array(&prepared, new)? {
                    self.cast_and_assign(place, new, from)
                        .await
                        .map_err(|error| self.in_assignment(error, value))?;
                    self.collate_assigned(place, value);
                }
            }
            Action::If { arms, otherwise } => {
                for (condition, body) in arms {
                    if self.is_true(condition).await? {
                        return self.steps(body).await;
                    }
                }
                return self.steps(otherwise).await;
            }
            Action::Loop { label, rounds, body } => {
                return self.rounds(label.as_deref(), rounds, body).await;
            }
            Action::Leave { is_continue, label, when } => {
                // `EXIT WHEN a > 3` leaves the loop only then.
                let leaves = match when {
                    Some(condition) => self.is_true(condition).await?,
                    None => true,
                };
                return Ok(match (leaves, is_continue) {
                    (false, _) => Flow::Next,
                    (true, true) => Flow::Continue(label.clone()),
                    (true, false) => Flow::Exit(label.clone()),
                });
            }
            Action::Return(value) => return self.returned(value.as_ref()).await.map(Flow::Return),
            Action::ReturnNext(value) => self.next_row(value.as_ref()).await?,
            Action::Run { sql, into } => self.statement(sql, into.as_ref()).await?,
            Action::Perform(sql) => {
                // The rows themselves are not needed, but FOUND tells whether there were any.
                self.may_spill = true;
                let answer = self.run_sql(sql, usize::MAX).await;
                self.may_spill = false;
                self.note_count(answer.map(|own| own.rows.len() + own.later.count())? as u64);
            }
            // The rest is rarer, and its futures are large.
            other => return Box::pin(self.further(other)).await,
        }
        Ok(Flow::Next)
    }

    async fn further(&mut self, action: &Action) -> SqlResult<Flow> {
        if !matches!(
            action,
            Action::Block(_)
                | Action::Case { .. }
                | Action::ReturnQuery(_)
                | Action::Execute { .. }
        ) {
            before_effect(self.shared, self.transaction).await?;
        }

        match action {
            Action::Block(block) => return self.block(block).await,
            Action::Case { operand, arms, otherwise } => {
                return self.case(operand.as_ref(), arms, otherwise.as_deref()).await;
            }
            Action::ReturnQuery(query) => self.returned_rows(query).await?,
            Action::Raise(raise) => self.raise(raise).await?,
            Action::Assert { condition, message } => {
                self.assert(condition, message.as_ref()).await?;
            }
            Action::Call(sql) => self.call(sql).await?,
            Action::Diagnostics { is_stacked, items } => self.diagnostics(*is_stacked, items)?,
            Action::Execute { text, into, using } => {
                self.execute(text, into.as_ref(), using).await?;
            }
            Action::Open { cursor, opened, scroll } => {
                self.open(*cursor, opened, *scroll).await?;
            }
            Action::Fetch { cursor, direction, into } => {
                self.fetch(*cursor, direction, into.as_ref()).await?;
            }
            Action::Close { cursor } => self.close(*cursor)?,
            Action::Commit { chain } => self.end_transaction(true, *chain).await?,
            Action::Rollback { chain } => self.end_transaction(false, *chain).await?,
            _ => return Err(SqlError::internal("a statement without a meaning")),
        }

        Ok(Flow::Next)
    }

    async fn case(
        &mut self,
        operand: Option<&(Sql, usize)>,
        arms: &[(Sql, Vec<Step>)],
        otherwise: Option<&[Step]>,
    ) -> SqlResult<Flow> {
        if let Some((sql, variable)) = operand {
            // The conditions of the arms compare with this variable.
            let (value, ty) = self.value(sql).await?;
            let slot = &mut self.frame.slots[*variable];
            (slot.value, slot.ty) = (value, ty);
        }

        for (condition, body) in arms {
            if self.is_true(condition).await? {
                return self.steps(body).await;
            }
        }
        match otherwise {
            Some(body) => self.steps(body).await,
            None => Err(SqlError::new(sqlstate::CASE_NOT_FOUND, "case not found")
                .with_hint("CASE statement is missing ELSE part.")),
        }
    }

    /// [`Interpreter::assign`] for a value of the code, which a user's cast may convert.
    pub(super) async fn cast_and_assign(
        &mut self,
        place: &Place,
        value: Datum,
        from: SqlType,
    ) -> SqlResult<()> {
        let to = self.type_of(place).unwrap_or(from);
        let (value, from) = self.cast_by_user((value, from), to).await?;
        self.assign(place, value, from)
    }

    /// Gives a variable, or a field of one, a new value.
    pub(super) fn assign(&mut self, place: &Place, value: Datum, from: SqlType) -> SqlResult<()> {
        self.frame.assign(&self.program.code, place, value, from, &self.settings)
    }
}
