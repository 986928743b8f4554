//! Functions that return sets in a select list.

use super::function::{CallRows, host_rows, start_set};
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::host::PausedCall;
use crate::spill::ResultRows;
use crate::state::Cx;
use plan::HostFunction;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::values::has_null;
use plan::eval::{self, BatchRow, COLUMN_BYTES, eval_row};
use plan::expr::Expr;
use plan::logical::FunctionSource;
use plan::physical::{Op, PhysicalPlan};
use std::sync::Arc;
use types::{Datum, Record, RowType, SqlType};

/// Set-returning functions in a select list: all advance together, the shorter ones end in NULLs.
pub(super) struct ProjectSetOp {
    input: Box<dyn Operator>,
    /// The input row in work.
    batch: Batch,
    row: usize,
    /// What is left of its sets, as far as they have begun.
    sets: Vec<SetOfRow>,
}

/// What is left of a set, and the type of its rows if they are records.
struct SetOfRow {
    rows: CallRows,
    row_type: Option<Arc<RowType>>,
    /// Set while the function may have further rows.
    paused: Option<PausedCall>,
}

impl SetOfRow {
    /// Calls one function for a row.
    async fn start(
        function: &FunctionSource,
        args: &[Expr],
        here: &BatchRow<'_>,
        ty: SqlType,
        is_lazy: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<SetOfRow> {
        let mut set = SetOfRow {
            rows: ResultRows::default().into(),
            row_type: row_type(function, ty),
            paused: None,
        };

        match function {
            FunctionSource::Set(function) => {
                set.rows = start_set(function, args, here, ty, cx).await?.into()
            }
            FunctionSource::Host(function) => {
                let values = cx.evaluate(|env| eval::values(args, here, env)).await?;
                if !is_lazy || function.strict && has_null(&values) {
                    set.rows = host_rows(function, values, cx).await?;
                } else {
                    set.call(function, values, cx).await?;
                }
            }
            FunctionSource::Scalar => return mismatch(),
        }
        Ok(set)
    }

    async fn call(
        &mut self,
        function: &HostFunction,
        args: Vec<Datum>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let host = cx.state.host.clone();
        let rows = host.call_lazily(function, args, &mut self.paused, cx.txn).await?;
        self.rows = rows.into();
        Ok(())
    }
}

impl ProjectSetOp {
    pub(super) fn new(input: Box<dyn Operator>) -> ProjectSetOp {
        ProjectSetOp { input, batch: Batch::default(), row: 0, sets: Vec::new() }
    }
}

impl Step for ProjectSetOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::ProjectSet { input, calls } = &node.op else { return mismatch() };
        let mut out = BatchBuilder::new(&node.types[node.types.len() - calls.len()..]);
        let is_single = cx.state.is_paced(node.id) || cx.state.plan.row_by_row;
        let (mut bytes, mut values, mut owners) = (0, Vec::new(), Vec::new());
        while out.rows() < if is_single { 1 } else { BATCH_ROWS } && bytes < COLUMN_BYTES {
            if self.row == self.batch.rows {
                // What has gathered is given out before anything is waited for.
                if out.rows() > 0 {
                    break;
                }
                let Some(batch) = self.input.next(input, cx).await? else { return Ok(None) };
                (self.batch, self.row) = (batch, 0);
                continue;
            }

            values.clear();
            if self.next_values(calls, node, &mut values, cx).await? {
                bytes += values.iter().map(functions::weight).sum::<usize>();
                out.push(values.drain(..));
                owners.push(self.row as u32);
            } else {
                self.sets.clear();
                self.row += 1;
            }
        }

        // The columns of the input are repeated for the rows of its sets.
        let mut columns = self.batch.gather(&owners).columns;
        columns.extend(out.finish().columns);
        Ok(Some(Batch::new(columns, owners.len())))
    }
}

impl ProjectSetOp {
    /// Appends the next values of the row's sets. False once all have ended.
    async fn next_values(
        &mut self,
        calls: &[(FunctionSource, Vec<Expr>)],
        node: &PhysicalPlan,
        values: &mut Vec<Datum>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        let here = BatchRow { batch: &self.batch, row: self.row };
        let (mut at, mut any) = (0, false);
        for (function, args) in calls {
            if let (FunctionSource::Scalar, [value]) = (function, args.as_slice()) {
                values.push(cx.evaluate(|env| eval_row(value, &here, env)).await?);
                continue;
            }
            if at == self.sets.len() {
                let ty = node.types[self.batch.columns.len() + values.len()];
                let is_lazy = cx.state.is_paced(node.id);
                self.sets.push(SetOfRow::start(function, args, &here, ty, is_lazy, cx).await?);
            }

            // A shorter set gives NULLs until the longest one has ended.
            let set = &mut self.sets[at];
            let mut found = set.rows.next().await?;
            if found.is_none()
                && set.paused.is_some()
                && let FunctionSource::Host(function) = function
            {
                set.call(function, Vec::new(), cx).await?;
                found = set.rows.next().await?;
            }
            any |= found.is_some();
            let is_by_fields = matches!(function, FunctionSource::Host(own) if own.code.is_some() && own.returns_set && !own.columns.is_empty());
            values
                .push(found.map_or(Datum::Null, |row| {
                    one_value(row, set.row_type.as_ref(), is_by_fields)
                }));
            at += 1;
        }
        Ok(any)
    }
}

/// The type of a function's rows, if they are records.
fn row_type(function: &FunctionSource, declared: SqlType) -> Option<Arc<RowType>> {
    // The type of a record comes from the function's columns, or else from its declared
    // type.
    let own = || types::fields_of(types::base_oid(declared.oid));
    function.row_type().map(Arc::new).or_else(own)
}

/// What a function gives in one row, as one value. Functions that return records name their fields.
/// `is_by_fields`: a record in it is a field, and not the whole row.
fn one_value(mut row: Vec<Datum>, row_type: Option<&Arc<RowType>>, is_by_fields: bool) -> Datum {
    let is_record = !is_by_fields && matches!(row.as_slice(), [Datum::Record(_)]);
    match row_type {
        // `SELECT f()` shows the columns of the function as one record.
        Some(row_type) if !is_record && row.len() == row_type.fields.len() => {
            Datum::Record(Arc::new(Record { row_type: row_type.clone(), values: row }))
        }
        _ => row.pop().unwrap_or(Datum::Null),
    }
}
