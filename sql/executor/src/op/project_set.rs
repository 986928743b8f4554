//! Functions that return sets in a select list.

use super::function::{host_rows, one_row, start_set};
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::state::Cx;
use functions::SetRows;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::{self, BatchRow, Env};
use plan::expr::Expr;
use plan::logical::FunctionSource;
use plan::physical::{Op, PhysicalPlan};
use std::sync::Arc;
use types::{Datum, Record, RowType, SqlResult, SqlType};

/// Set-returning functions in a select list: all advance together, the shorter ones end in NULLs.
pub(super) struct ProjectSetOp {
    input: Box<dyn Operator>,
    current: Option<SetsOfRow>,
}

/// The input row in work, and what is left of its sets.
struct SetsOfRow {
    batch: Batch,
    row: usize,
    sets: Vec<SetOfRow>,
}

/// What is left of a set, and the type of its rows if they are records.
struct SetOfRow {
    rows: SetRows,
    row_type: Option<Arc<RowType>>,
}

impl ProjectSetOp {
    pub(super) fn new(input: Box<dyn Operator>) -> ProjectSetOp {
        ProjectSetOp { input, current: None }
    }
}

impl Step for ProjectSetOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::ProjectSet { input, calls } = &node.op else { return mismatch() };
        let mut out = BatchBuilder::new(&node.types);
        while out.rows() < BATCH_ROWS {
            let Some(mut current) = self.current.take() else {
                // What has gathered is given out before anything is waited for.
                if out.rows() > 0 {
                    break;
                }
                let Some(batch) = self.input.next(input, cx).await? else { return Ok(None) };
                self.current = SetsOfRow::start(batch, 0, calls, node, cx).await?;
                continue;
            };

            self.current = match current.next()? {
                Some(values) => {
                    out.push(values);
                    Some(current)
                }
                None => {
                    // The sets of this row have ended, so the next row begins.
                    let SetsOfRow { batch, row, .. } = current;
                    SetsOfRow::start(batch, row + 1, calls, node, cx).await?
                }
            };
        }
        Ok(Some(out.finish()))
    }
}

impl SetsOfRow {
    /// Calls the functions for a row of the batch; `None` when it has no such row.
    async fn start(
        batch: Batch,
        row: usize,
        calls: &[(FunctionSource, Vec<Expr>)],
        node: &PhysicalPlan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<SetsOfRow>> {
        if row >= batch.rows {
            return Ok(None);
        }

        let mut sets = Vec::with_capacity(calls.len());
        for (i, (function, args)) in calls.iter().enumerate() {
            // The sets are the columns behind those of the input.
            let ty = node.types[batch.columns.len() + i];
            let here = BatchRow { batch: &batch, row };
            let rows = start_one(function, args, &here, ty, cx).await?;
            sets.push(SetOfRow { rows, row_type: row_type(function, ty) });
        }
        Ok(Some(SetsOfRow { batch, row, sets }))
    }

    /// The row with the next values of its sets; `None` once all have ended.
    fn next(&mut self) -> SqlResult<Option<Vec<Datum>>> {
        let mut values = self.batch.row(self.row);
        let mut any = false;
        for set in &mut self.sets {
            match set.rows.next() {
                Some(found) => {
                    any = true;
                    values.push(one_value(found?, set.row_type.as_ref()));
                }
                // A shorter set gives NULLs until the longest one has ended.
                None => values.push(Datum::Null),
            }
        }
        Ok(any.then_some(values))
    }
}

/// Calls one function for a row.
async fn start_one(
    function: &FunctionSource,
    args: &[Expr],
    here: &BatchRow<'_>,
    ty: SqlType,
    cx: &mut Cx<'_>,
) -> ExecResult<SetRows> {
    let values = |env: &Env<'_>| eval::values(args, here, env);

    match function {
        FunctionSource::Set(function) => start_set(function, args, here, ty, cx).await,
        FunctionSource::Host(function) => {
            let values = cx.evaluate(values).await?;
            host_rows(function, values, cx).await
        }
        FunctionSource::Scalar => Ok(one_row(cx.evaluate(values).await?)),
    }
}

/// The type of a function's rows, if they are records.
fn row_type(function: &FunctionSource, declared: SqlType) -> Option<Arc<RowType>> {
    // The type of a record comes from the function's columns, or else from its declared
    // type.
    let own = || types::fields_of(types::base_oid(declared.oid)).cloned();
    function.row_type().map(Arc::new).or_else(own)
}

/// What a function gives in one row, as one value. Functions that return records name their fields.
fn one_value(mut row: Vec<Datum>, row_type: Option<&Arc<RowType>>) -> Datum {
    let is_record = matches!(row.as_slice(), [Datum::Record(_)]);
    match row_type {
        // `SELECT f()` shows the columns of the function as one record.
        Some(row_type) if !is_record && row.len() == row_type.fields.len() => {
            Datum::Record(Arc::new(Record { row_type: row_type.clone(), values: row }))
        }
        _ => row.pop().unwrap_or(Datum::Null),
    }
}
