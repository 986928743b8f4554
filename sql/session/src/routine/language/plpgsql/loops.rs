//! Loops.

use super::control::Flow;
use super::rows::{Consumer, Rows};
use super::{Interpreter, null_not_allowed};
use grammar::plpgsql::{Action, Query, Rounds, Sql, Step, Target};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// Rounds between two looks whether others should run first.
const LOOK_EVERY: u64 = 64;

impl Interpreter<'_> {
    pub(super) async fn rounds(
        &mut self,
        label: Option<&str>,
        rounds: &Rounds,
        body: &[Step],
    ) -> SqlResult<Flow> {
        match rounds {
            Rounds::Forever => self.repeat(label, None, body).await,
            Rounds::While(condition) => self.repeat(label, Some(condition), body).await,
            Rounds::Numbers { variable, is_reverse, first, last, step } => {
                let bounds = self.bounds(first, last, step.as_ref()).await?;
                self.count(label, *variable, *is_reverse, bounds, body).await
            }
            // The futures of queries are large, so they do not lie inside of that of every loop.
            Rounds::Rows { target, query } => {
                let consumer = if may_exit(body) { Consumer::ExitingLoop } else { Consumer::Loop };
                let rows = match query {
                    Query::Static(sql) => Box::pin(self.start_rows(sql, consumer)).await?,
                    Query::Dynamic { text, using } => {
                        Box::pin(self.start_dynamic_rows(text, using, consumer)).await?
                    }
                };
                let writes = rows.writes;
                self.transaction.calls.enter_loop(writes);
                let flow = self.each(label, target, rows, body).await;
                self.transaction.calls.leave_loop(writes);
                flow
            }
            Rounds::Cursor { record, cursor, arguments } => {
                Box::pin(self.each_of_cursor(label, *record, *cursor, arguments.as_ref(), body))
                    .await
            }
            Rounds::Elements { target, slice, array } => {
                self.elements(label, target, *slice, array, body).await
            }
        }
    }

    /// Between two rounds: ends with the statement, and lets others run.
    async fn pause(&mut self, round: u64) -> SqlResult<()> {
        if round.is_multiple_of(LOOK_EVERY) {
            self.check_interrupted()?;
            base::yield_if_due(|| self.shared.is_time_slice_over()).await;
        }
        Ok(())
    }

    async fn repeat(
        &mut self,
        label: Option<&str>,
        condition: Option<&Sql>,
        body: &[Step],
    ) -> SqlResult<Flow> {
        let place = (self.line, self.doing);
        for round in 1.. {
            self.pause(round).await?;

            // The body has changed the line that errors name.
            (self.line, self.doing) = place;

            if let Some(condition) = condition
                && !self.is_true(condition).await?
            {
                break;
            }
            if let Some(flow) = self.steps(body).await?.after_round(label) {
                return Ok(flow);
            }
        }

        Ok(Flow::Next)
    }

    /// First and last number of a loop, and its step.
    async fn bounds(&mut self, first: &Sql, last: &Sql, step: Option<&Sql>) -> SqlResult<[i32; 3]> {
        // Without BY the step is 1.
        let mut bounds = [0, 0, 1];
        let parts = [("lower bound", Some(first)), ("upper bound", Some(last)), ("BY value", step)];
        for (bound, (name, sql)) in bounds.iter_mut().zip(parts) {
            let Some(sql) = sql else { continue };
            let Datum::Int4(value) = self.value_as(sql, SqlType::INT4).await? else {
                return Err(null_not_allowed(format!("{name} of FOR loop cannot be null")));
            };
            *bound = value;
        }

        if bounds[2] <= 0 {
            let message = "BY value of FOR loop must be greater than zero";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        Ok(bounds)
    }

    async fn count(
        &mut self,
        label: Option<&str>,
        variable: usize,
        is_reverse: bool,
        [first, last, step]: [i32; 3],
        body: &[Step],
    ) -> SqlResult<Flow> {
        let (mut at, mut found) = (first, false);
        let mut flow = Flow::Next;

        for round in 1.. {
            // `FOR i IN 2..1` has no rounds.
            if if is_reverse { at < last } else { at > last } {
                break;
            }

            self.pause(round).await?;
            found = true;
            self.frame.slots[variable].value = Datum::Int4(at);
            if let Some(end) = self.steps(body).await?.after_round(label) {
                flow = end;
                break;
            }
            // Numbers end where their type does.
            let next = if is_reverse { at.checked_sub(step) } else { at.checked_add(step) };
            let Some(next) = next else { break };
            at = next;
        }
        self.note_found(found);
        Ok(flow)
    }

    /// Rounds for each row.
    pub(super) async fn each(
        &mut self,
        label: Option<&str>,
        target: &Target,
        mut rows: Rows,
        body: &[Step],
    ) -> SqlResult<Flow> {
        let (mut flow, mut found) = (Flow::Next, false);
        let place = (self.line, self.doing);
        for round in 1.. {
            self.pause(round).await?;

            // The body has changed the line that errors name.
            (self.line, self.doing) = place;
            let Some(row) = self.next_of(&mut rows).await? else { break };
            found = true;
            self.put(target, &rows.columns, Some(row)).await?;
            if let Some(end) = self.steps(body).await?.after_round(label) {
                flow = end;
                break;
            }
        }

        // PostgreSQL sets the target to NULL if there were no rows.
        if !found {
            self.put(target, &rows.columns, None).await?;
        }
        self.note_found(found);
        Ok(flow)
    }
}

/// Whether the body of a loop has an EXIT or a RETURN, outside of further loops.
fn may_exit(body: &[Step]) -> bool {
    body.iter().any(|step| match &step.action {
        Action::Leave { is_continue: false, .. } | Action::Return(_) => true,
        Action::Block(block) => may_exit(&block.body),
        Action::If { arms, otherwise } => {
            arms.iter().any(|(_, steps)| may_exit(steps)) || may_exit(otherwise)
        }
        _ => false,
    })
}
