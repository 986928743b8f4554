//! What expressions wait for.
//!
//! The evaluator never waits. Where it gets to a subquery or a call into the session whose value is
//! not known yet, it fails and leaves a question; [`Cx::evaluate`] finds the answer and evaluates
//! again. So a subquery runs only where evaluation gets to it: not behind a CASE that takes another
//! branch, and not for a table without rows.
//!
//! That costs more than most functions of users do. So once one is called for many rows, [`Cx::evaluate_row`] begins with a
//! trial, in which the evaluator calls such functions itself ([`Env::calls`]).

use crate::errors::ExecResult;
use crate::host::SessionCalls;
use crate::op::Prefetcher;
use crate::state::Cx;
use functions::vector::Vector;
use plan::batch::{Batch, null_column};
use plan::eval::{BatchRow, Env, eval_batch, eval_condition, eval_row, filter_batch};
use plan::expr::{Callee, Expr, ExprKind};
use plan::physical::{Awaited, Pace};
use plan::volatility::sets_state;
use std::sync::Arc;
use types::SqlResult;

/// Up to so many rows, a condition is evaluated without a column of its results.
const FEW_ROWS: usize = 7;

/// Rows between two looks whether others should run first, where each row has calls.
const LOOK_EVERY: usize = 64;

/// What the trials of a run call.
#[derive(Default)]
pub(crate) enum Calls {
    /// No function was called for more than one row yet.
    #[default]
    Unasked,
    Plain(Box<dyn SessionCalls>),
    None,
}

/// Whether an expression has a subquery or a call into the session.
pub(crate) fn waits(expr: &Expr) -> bool {
    expr.any(&|e| matches!(e.kind, ExprKind::Awaited { .. }))
}

/// Moves the rows that satisfy a condition to the front, and counts them. Each conjunct sees what the former ones have left.
fn retain(condition: &Expr, batch: &Batch, rows: &mut [u32], env: &Env<'_>) -> SqlResult<usize> {
    if let ExprKind::And(parts) = &condition.kind {
        return parts
            .iter()
            .try_fold(rows.len(), |count, part| retain(part, batch, &mut rows[..count], env));
    }

    let mut count = 0;
    for at in 0..rows.len() {
        if eval_condition(condition, &BatchRow { batch, row: rows[at] as usize }, env)? {
            rows.swap(count, at);
            count += 1;
        }
    }
    Ok(count)
}

/// Whether an expression shares settings with a call beside it: `SELECT log_in(), current_setting('app.user')`.
fn uses_settings(expr: &Expr) -> bool {
    expr.any(&|part| match &part.kind {
        ExprKind::Call(Callee::Function(function), _) => {
            matches!(function.name, "current_setting" | "current_user") || sets_state(function)
        }
        _ => false,
    })
}

pub(crate) fn sets_settings(expr: &Expr) -> bool {
    expr.any(&|part| matches!(&part.kind, ExprKind::Call(Callee::Function(function), _) if sets_state(function)))
}

impl Cx<'_> {
    /// Evaluates with everything that the expressions wait for.
    pub async fn evaluate<T: Send>(
        &mut self,
        mut step: impl FnMut(&Env<'_>) -> SqlResult<T> + Send,
    ) -> ExecResult<T> {
        let (mut only_here, mut computed) = (Vec::new(), None);

        loop {
            self.state.answers.begin_attempt(computed);
            let result = step(&self.state.env());
            computed = self.state.answers.end_attempt();
            let error = match result {
                Ok(value) => {
                    self.state.answers.forget(&only_here);
                    return Ok(value);
                }
                Err(error) => error,
            };

            // An error without a question is that of the expression itself.
            let Some(question) = self.state.answers.take_question() else {
                return Err(error.into());
            };

            // An answer may run a subquery, whose expressions come back to this function.
            let answer = Box::pin(self.answer(&question)).await?;
            self.note_answer(question.at);
            let is_volatile =
                self.state.plan.awaited.get(question.at).is_none_or(Awaited::is_volatile);

            // A volatile call has another result for the next row.
            if is_volatile {
                only_here.push(question.at);
            }
            self.state.answers.keep(question, is_volatile, answer)?;
        }
    }

    /// The same for one of many rows, if nothing relies on the answers being kept.
    pub(crate) async fn evaluate_row<T: Send>(
        &mut self,
        mut step: impl FnMut(&Env<'_>) -> SqlResult<T> + Send,
    ) -> ExecResult<T> {
        match self.trial(&mut step) {
            Some(value) => Ok(value),
            None => self.evaluate(step).await,
        }
    }

    #[inline]
    fn trial<T>(&mut self, step: impl FnOnce(&Env<'_>) -> SqlResult<T>) -> Option<T> {
        let Calls::Plain(calls) = &self.state.calls else { return None };
        if !calls.is_current(self.txn) {
            self.state.calls = Calls::Unasked;
            return None;
        }
        let value = step(&Env { calls: Some(&**calls), ..self.state.env() });
        value.inspect_err(|_| drop(self.state.answers.take_question())).ok()
    }

    /// Trials begin with the second call of a user's function in one place.
    fn note_answer(&mut self, at: usize) {
        let state = &mut *self.state;
        if !matches!(state.plan.awaited.get(at), Some(Awaited::Call(own)) if own.code.is_some()) {
            return;
        }
        state.answers.note_call(at);
        if matches!(state.calls, Calls::Unasked) && state.answers.is_called_often(at) {
            let calls = state.host.plain_calls(&state.plan, self.txn);
            state.calls = calls.map_or(Calls::None, Calls::Plain);
        }
    }

    /// A row of a batch is next, whose expressions may wait or call.
    async fn reach_row(
        &mut self,
        row: usize,
        batch: &Batch,
        ahead: &mut Prefetcher,
    ) -> ExecResult<()> {
        if row % LOOK_EVERY == LOOK_EVERY - 1 {
            self.state.pause().await?;
        }
        ahead.reach(row, batch, self).await
    }

    /// Evaluates expressions for every row of a batch.
    pub async fn columns(&mut self, exprs: &[Expr], batch: &Batch) -> ExecResult<Vec<Arc<Vector>>> {
        if exprs.iter().any(|expr| self.may_wait(expr)) || self.may_set(exprs) {
            return Box::pin(self.awaited_columns(exprs, batch)).await;
        }

        let mut columns = self.state.pool.list();
        for expr in exprs {
            columns.push(if batch.rows == 1 && !matches!(expr.kind, ExprKind::Slot(_)) {
                let value = eval_row(expr, &BatchRow { batch, row: 0 }, &self.state.env())?;
                self.state.pool.share(Vector::Const(value, 1))
            } else {
                eval_batch(expr, batch, &self.state.env())?
            });
        }
        Ok(columns)
    }

    async fn awaited_columns(
        &mut self,
        exprs: &[Expr],
        batch: &Batch,
    ) -> ExecResult<Vec<Arc<Vector>>> {
        let mut columns = self.state.pool.list();
        let mut by_row = Vec::new();
        let may_set = self.may_set(exprs);
        let has_calls = exprs.iter().any(|expr| self.depends_on_row(expr));
        for (at, expr) in exprs.iter().enumerate() {
            // A column that waits for something in each row is filled below. Until then it has a
            // placeholder.
            if may_set || self.depends_on_row(expr) || has_calls && uses_settings(expr) {
                by_row.push((at, self.state.pool.vector(expr.ty)));
                columns.push(null_column(0));
            } else {
                columns.push(self.evaluate(|env| eval_batch(expr, batch, env)).await?);
            }
        }

        // Calls happen row by row, and within a row from left to right.
        let mut ahead =
            Prefetcher::new(by_row.iter().map(|(at, _)| &exprs[*at]), batch, &self.state.plan);
        for row in 0..if by_row.is_empty() { 0 } else { batch.rows } {
            self.reach_row(row, batch, &mut ahead).await?;
            for (at, values) in &mut by_row {
                let here = BatchRow { batch, row };
                values.push(self.evaluate_row(|env| eval_row(&exprs[*at], &here, env)).await?);
                if may_set
                    && let Some(changed) = self.state.host.changed_settings(&self.state.settings)
                {
                    self.state.settings = changed;
                }
            }
        }
        for (at, values) in by_row {
            columns[at] = self.state.pool.share(values);
        }
        Ok(columns)
    }

    /// The rows of a batch for which a condition is true.
    pub async fn filtered(&mut self, condition: &Expr, batch: Batch) -> ExecResult<Batch> {
        match self.may_wait(condition) {
            true => Box::pin(self.awaited_filter(condition, batch)).await,
            false => self.plain_filter(condition, batch),
        }
    }

    /// The same for a condition that waits for nothing.
    pub(crate) fn plain_filter(&mut self, condition: &Expr, batch: Batch) -> ExecResult<Batch> {
        if batch.rows <= FEW_ROWS {
            let mut rows: [u32; FEW_ROWS] = std::array::from_fn(|row| row as u32);
            let count = retain(condition, &batch, &mut rows[..batch.rows], &self.state.env())?;
            return Ok(self.state.pool.gather(batch, &rows[..count]));
        }
        Ok(match filter_batch(condition, &batch, &self.state.env())? {
            Some(kept) => batch.gather(&kept),
            None => batch,
        })
    }

    async fn awaited_filter(&mut self, condition: &Expr, batch: Batch) -> ExecResult<Batch> {
        // Calls of a condition happen only for the rows that the conditions before it have left.
        let parts = match &condition.kind {
            ExprKind::And(parts) if self.depends_on_row(condition) => parts.as_slice(),
            _ => std::slice::from_ref(condition),
        };

        let mut batch = batch;
        for part in parts {
            // No row is left for which the next condition could matter.
            if batch.rows == 0 {
                break;
            }

            // What a row waits for is asked for row by row.
            let kept = if self.depends_on_row(part) {
                let mut kept = Vec::new();
                let mut ahead = Prefetcher::new([part], &batch, &self.state.plan);
                for row in 0..batch.rows {
                    self.reach_row(row, &batch, &mut ahead).await?;
                    let here = BatchRow { batch: &batch, row };
                    if self.evaluate_row(|env| eval_condition(part, &here, env)).await? {
                        kept.push(row as u32);
                    }
                }
                Some(kept)
            } else {
                self.evaluate(|env| filter_batch(part, &batch, env)).await?
            };

            if let Some(kept) = kept {
                batch = batch.gather(&kept);
            }
        }
        Ok(batch)
    }

    /// True if one of them may change the time zone, for example, under which the next is computed.
    fn may_set(&self, exprs: &[Expr]) -> bool {
        self.state.plan.pace.contains(&Pace::Rows) && exprs.iter().any(sets_settings)
    }

    fn may_wait(&self, expr: &Expr) -> bool {
        !self.state.plan.awaited.is_empty() && waits(expr)
    }

    /// True when rows wait for something of their own.
    pub(crate) fn depends_on_row(&self, expr: &Expr) -> bool {
        !self.state.plan.awaited.is_empty()
            && expr.any(&|e| matches!(e.kind, ExprKind::Awaited { once: false, .. }))
    }
}
