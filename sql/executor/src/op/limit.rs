//! LIMIT, OFFSET, WITH TIES.

use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::sort::key;
use crate::state::Cx;
use plan::batch::Batch;
use plan::eval::{Env, eval_scalar};
use plan::expr::Expr;
use plan::physical::{LimitExprs, Op, PhysicalPlan, SortSlot};
use types::{Datum, SqlError, SqlResult, SqlState, sqlstate};

/// A running limit.
pub(super) struct LimitOp {
    input: Box<dyn Operator>,
    bounds: Option<Bounds>,
    /// Sort key of the last row that was counted.
    last: Option<Vec<u8>>,
}

/// Rows to skip and rows to give.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub skip: u64,
    pub take: Option<u64>,
}

impl Bounds {
    /// How many of the first rows are looked at; `None` is all.
    pub(crate) fn wanted(&self) -> Option<u64> {
        self.take.map(|take| take.saturating_add(self.skip))
    }
}

/// Evaluates LIMIT and OFFSET.
pub(crate) fn bounds(exprs: &LimitExprs, env: &Env<'_>) -> SqlResult<Bounds> {
    // OFFSET comes first, as in PostgreSQL.
    let skip = count(exprs.offset.as_ref(), env)?;
    refuse_negative(skip, "OFFSET", sqlstate::INVALID_ROW_COUNT_IN_RESULT_OFFSET_CLAUSE)?;
    let take = count(exprs.limit.as_ref(), env)?;
    refuse_negative(take, "LIMIT", sqlstate::INVALID_ROW_COUNT_IN_LIMIT_CLAUSE)?;
    Ok(Bounds { skip: skip.unwrap_or(0) as u64, take: take.map(|n| n as u64) })
}

/// The number behind LIMIT or OFFSET, if there is one.
fn count(expr: Option<&Expr>, env: &Env<'_>) -> SqlResult<Option<i64>> {
    let Some(expr) = expr else { return Ok(None) };
    match eval_scalar(expr, env)? {
        Datum::Int8(n) => Ok(Some(n)),
        // LIMIT NULL is no limit.
        _ => Ok(None),
    }
}

fn refuse_negative(count: Option<i64>, clause: &str, code: SqlState) -> SqlResult<()> {
    if count.is_some_and(|n| n < 0) {
        return Err(SqlError::new(code, format!("{clause} must not be negative")));
    }
    Ok(())
}

impl LimitOp {
    pub(super) fn new(input: Box<dyn Operator>) -> LimitOp {
        LimitOp { input, bounds: None, last: None }
    }
}

impl Step for LimitOp {
    fn reset(&mut self) -> bool {
        (self.bounds, self.last) = (None, None);
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Limit { input, bounds: exprs, ties } = &node.op else { return mismatch() };
        if self.bounds.is_none() {
            self.bounds = Some(cx.evaluate(|env| bounds(exprs, env)).await?);
        }
        let Some(bounds) = &mut self.bounds else { return mismatch() };

        loop {
            // With ties, the rows of the next batch may still be equal to the last one that was
            // counted.
            if bounds.take == Some(0) && (ties.is_none() || self.last.is_none()) {
                return Ok(None);
            }
            let Some(batch) = self.input.next(input, cx).await? else { return Ok(None) };
            let skip = bounds.skip.min(batch.rows as u64) as usize;
            bounds.skip -= skip as u64;
            if skip == batch.rows {
                continue;
            }

            let available = batch.rows - skip;
            let mut count = bounds.take.map_or(available, |t| available.min(t as usize));
            if let Some(take) = &mut bounds.take {
                *take -= count as u64;
                // Rows behind the last one belong to the result as long as they have its sort key.
                if let (Some(keys), 0) = (ties, *take) {
                    if count > 0 {
                        self.last = Some(key_of(&batch, skip + count - 1, keys)?);
                    }
                    while count < available
                        && self.last.as_deref() == Some(&key_of(&batch, skip + count, keys)?)
                    {
                        count += 1;
                    }

                    // The next batch need not be looked at.
                    if count < available {
                        self.last = None;
                    }
                }
            }

            if count > 0 {
                return Ok(Some(if count == batch.rows {
                    batch
                } else {
                    batch.slice(skip, count)
                }));
            }
        }
    }
}

fn key_of(batch: &Batch, row: usize, keys: &[SortSlot]) -> SqlResult<Vec<u8>> {
    let mut out = Vec::new();
    key::put_row(batch, row, keys, &mut out)?;
    Ok(out)
}
