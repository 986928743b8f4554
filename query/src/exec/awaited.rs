//! What expressions wait for.
//!
//! The evaluator never waits. Where it gets to a subquery or a call into the session whose value is
//! not known yet, it fails and leaves a question; [`Cx::evaluate`] finds the answer and evaluates
//! again. So a subquery runs only where evaluation gets to it: not behind a CASE that takes another
//! branch, and not for a table without rows.

use super::batch::{Batch, null_column};
use super::errors::ExecResult;
use super::eval::{BatchRow, Env, eval_batch, eval_condition, eval_row, filter_batch};
use super::hash_key;
use super::op::Reading;
use super::state::Cx;
use super::subplan::Rows;
use crate::plan::expr::{Callee, Expr, ExprKind};
use crate::plan::physical::Awaited;
use functions::vector::Vector;
use functions::{NoEnv, Volatility, is_huge, run_apart};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// Bytes of the answers, and of the rows behind them, that are kept for one subquery; beyond it all are
/// forgotten.
const KEPT_BYTES: usize = 16 << 20;
/// Bytes of an answer beside its arguments.
const ANSWER_BYTES: usize = 64;

/// The answers that are known, and the one that is missing.
#[derive(Default)]
pub struct Answers {
    known: Vec<Known>,
    missing: Mutex<Option<Question>>,
}

/// What is known of one [`Awaited`].
#[derive(Default)]
pub(super) struct Known {
    /// The answer for the row at hand, or for all rows when it depends on none.
    here: Option<Datum>,
    /// Answers by their arguments.
    by_args: FxHashMap<Vec<u8>, Datum>,
    bytes: usize,
    /// Rows of a subquery with a test, by the values of the rows around it that it reads. Other arguments
    /// matter to the test alone.
    rows: FxHashMap<Vec<u8>, Arc<Rows>>,
    rows_bytes: usize,
}

/// A value that an evaluation could not do without.
pub(super) struct Question {
    pub(super) at: usize,
    pub(super) args: Vec<Datum>,
}

/// Knows nothing and never will: for expressions without a run.
pub(super) static NO_ANSWERS: Answers =
    Answers { known: Vec::new(), missing: parking_lot::const_mutex(None) };

impl Answers {
    pub(super) fn new(count: usize) -> Answers {
        Answers { known: (0..count).map(|_| Known::default()).collect(), ..Answers::default() }
    }

    /// The answer for these arguments, or the error that makes the evaluation begin again.
    pub fn get(&self, at: usize, args: Vec<Datum>) -> SqlResult<Datum> {
        let unknown = || SqlError::internal("a subquery or a session call cannot stand here");
        let known = self.known.get(at).ok_or_else(unknown)?;

        // An answer for the row at hand holds whatever the arguments are.
        let answer = match &known.here {
            None if !args.is_empty() => known.by_args.get(&encoded(&args)?),
            here => here.as_ref(),
        };
        if let Some(answer) = answer {
            return Ok(answer.clone());
        }

        // `Cx::evaluate` reads the question, finds the answer and begins again. The error gets no
        // further.
        *self.missing.lock() = Some(Question { at, args });
        Err(unknown())
    }

    /// Keeps an answer: for the row at hand only, or for all later questions with these arguments.
    fn keep(&mut self, question: Question, only_here: bool, answer: Datum) -> SqlResult<()> {
        let Some(known) = self.known.get_mut(question.at) else { return Ok(()) };
        if only_here || question.args.is_empty() {
            known.here = Some(answer);
            return Ok(());
        }
        let key = encoded(&question.args)?;

        // It is not known which answers later rows will ask for, so all are forgotten at once.
        if known.bytes > KEPT_BYTES {
            known.by_args.clear();
            known.bytes = 0;
        }
        known.bytes += key.len() + ANSWER_BYTES;
        known.by_args.insert(key, answer);
        Ok(())
    }

    /// The rows that a subquery has had for these values of the rows around it.
    pub(super) fn rows(&self, at: usize, outer: &[Datum]) -> SqlResult<Option<Arc<Rows>>> {
        let known = self.known.get(at).filter(|known| !known.rows.is_empty());
        let Some(known) = known else { return Ok(None) };
        Ok(known.rows.get(&encoded(outer)?).cloned())
    }

    /// Keeps the rows of a subquery for its next question.
    pub(super) fn keep_rows(
        &mut self,
        at: usize,
        outer: &[Datum],
        rows: &Arc<Rows>,
    ) -> SqlResult<()> {
        let Some(known) = self.known.get_mut(at) else { return Ok(()) };

        // Without outer values these are the rows for the whole run, whatever their size.
        if !outer.is_empty() {
            let bytes = rows.memory() + ANSWER_BYTES;
            if known.rows_bytes + bytes > KEPT_BYTES {
                known.rows.clear();
                known.rows_bytes = 0;
            }
            if bytes > KEPT_BYTES {
                return Ok(());
            }
            known.rows_bytes += bytes;
        }
        known.rows.insert(encoded(outer)?, rows.clone());
        Ok(())
    }

    /// Forgets what subqueries have made of WITH queries that begin anew.
    pub(super) fn forget_readers(&mut self, awaited: &[Awaited], cte: usize) {
        for (known, awaited) in self.known.iter_mut().zip(awaited) {
            if matches!(awaited, Awaited::Query(sub) if sub.reads.contains(&cte)) {
                *known = Known::default();
            }
        }
    }
}

/// Arguments with all their digits and blanks: values that are equal may still look different.
fn encoded(args: &[Datum]) -> SqlResult<Vec<u8>> {
    let encode = |args: &[Datum]| types::tuple::encode((1u32..).zip(args));
    if !args.iter().any(is_huge) {
        return Ok(encode(args));
    }

    // A digest stands for huge values, as in the keys of hash tables.
    let args = args.to_vec();
    run_apart(&NoEnv, move || Ok(hash_key::digest(&encode(&args)).to_vec()))
}

/// Whether an expression reads what a call beside it may set: `SELECT log_in(), current_setting('app.user')`.
fn reads_settings(expr: &Expr) -> bool {
    expr.any(&|part| match &part.kind {
        ExprKind::Call(Callee::Function(function), _) => function.name == "current_setting",
        _ => false,
    })
}

impl Cx<'_> {
    /// Evaluates with everything that the expressions wait for.
    pub async fn evaluate<T: Send>(
        &mut self,
        mut step: impl FnMut(&Env<'_>) -> SqlResult<T> + Send,
    ) -> ExecResult<T> {
        let mut only_here = Vec::new();

        loop {
            let result = step(&self.state.env());
            let error = match result {
                Ok(value) => {
                    self.forget(&only_here);
                    return Ok(value);
                }
                Err(error) => error,
            };

            // An error without a question is that of the expression itself.
            let Some(question) = self.state.answers.missing.lock().take() else {
                return Err(error.into());
            };

            // An answer may run a subquery, whose expressions come back to this function.
            let answer = Box::pin(self.answer(&question)).await?;
            let is_volatile = match self.state.plan.awaited.get(question.at) {
                Some(Awaited::Query(sub)) => sub.is_volatile,
                Some(Awaited::Call(function)) => function.volatility == Volatility::Volatile,
                None => true,
            };

            // A volatile call has another result for the next row.
            if is_volatile {
                only_here.push(question.at);
            }
            self.state.answers.keep(question, is_volatile, answer)?;
        }
    }

    /// The next row gets answers of its own.
    fn forget(&mut self, answered: &[usize]) {
        for at in answered {
            if let Some(known) = self.state.answers.known.get_mut(*at) {
                known.here = None;
            }
        }
    }

    /// Evaluates expressions for every row of a batch.
    pub async fn columns(&mut self, exprs: &[Expr], batch: &Batch) -> ExecResult<Vec<Arc<Vector>>> {
        let mut columns = Vec::with_capacity(exprs.len());
        let mut by_row = Vec::new();
        let has_calls = exprs.iter().any(|expr| self.depends_on_row(expr));
        for (at, expr) in exprs.iter().enumerate() {
            // A column that waits for something in each row is filled below. Until then it has a
            // placeholder.
            if self.depends_on_row(expr) || has_calls && reads_settings(expr) {
                by_row.push((at, Vector::for_type(expr.ty.oid, batch.rows)));
                columns.push(null_column(0));
            } else {
                columns.push(self.evaluate(|env| eval_batch(expr, batch, env)).await?);
            }
        }

        // Calls happen row by row, and within a row from left to right.
        let mut ahead =
            Reading::new(by_row.iter().map(|(at, _)| &exprs[*at]), batch, &self.state.plan);
        for row in 0..if by_row.is_empty() { 0 } else { batch.rows } {
            ahead.reach(row, batch, self).await?;
            for (at, values) in &mut by_row {
                let here = BatchRow { batch, row };
                values.push(self.evaluate(|env| eval_row(&exprs[*at], &here, env)).await?);
            }
        }
        for (at, values) in by_row {
            columns[at] = Arc::new(values);
        }
        Ok(columns)
    }

    /// The rows of a batch for which a condition is true.
    pub async fn filtered(&mut self, condition: &Expr, batch: Batch) -> ExecResult<Batch> {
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
                let mut ahead = Reading::new([part], &batch, &self.state.plan);
                for row in 0..batch.rows {
                    ahead.reach(row, &batch, self).await?;
                    let here = BatchRow { batch: &batch, row };
                    if self.evaluate(|env| eval_condition(part, &here, env)).await? {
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

    /// True when rows wait for something of their own.
    pub(super) fn depends_on_row(&self, expr: &Expr) -> bool {
        !self.state.plan.awaited.is_empty()
            && expr.any(&|e| matches!(e.kind, ExprKind::Awaited { once: false, .. }))
    }
}
