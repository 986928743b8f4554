//! Functions in FROM, and calls of functions of the session.

use super::{Step, mismatch};
use crate::errors::ExecResult;
use crate::spill::ResultRows;
use crate::state::Cx;
use functions::{Function, SetRows};
use plan::HostFunction;
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::values::has_null;
use plan::eval::{self, Env, Row, eval_scalars};
use plan::expr::Expr;
use plan::logical::FunctionSource;
use plan::physical::{Op, PhysicalPlan};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// A function in FROM.
#[derive(Default)]
pub(super) struct FunctionOp {
    rows: Option<CallRows>,
    count: i64,
}

/// The rows of a call that were not given yet.
pub(super) struct CallRows {
    ready: SetRows,
    later: ResultRows,
}

impl From<SetRows> for CallRows {
    fn from(ready: SetRows) -> CallRows {
        CallRows { ready, later: ResultRows::default() }
    }
}

impl From<ResultRows> for CallRows {
    fn from(later: ResultRows) -> CallRows {
        CallRows { ready: Box::new(std::iter::empty()), later }
    }
}

impl CallRows {
    pub(super) async fn next(&mut self) -> SqlResult<Option<Vec<Datum>>> {
        if let Some(row) = self.ready.next() {
            return row.map(Some);
        }
        let mut part = self.later.take_part().await?.into_iter();
        let row = part.next();
        if part.len() > 0 {
            self.ready = Box::new(part.map(Ok));
        }
        Ok(row)
    }
}

impl Step for FunctionOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Function { source, args, ordinality, .. } = &node.op else {
            return mismatch();
        };

        // The arguments are evaluated with the first batch, not when the plan is built.
        if self.rows.is_none() {
            self.rows = Some(start(source, args, node, cx).await?);
        }

        let Some(rows) = &mut self.rows else { return mismatch() };

        // WITH ORDINALITY adds a column that the function does not return.
        let width = node.types.len() - usize::from(*ordinality);
        let mut out = BatchBuilder::new(&node.types);
        let first = rows.next().await?.map(Ok);

        // A batch ends with the part that is in memory.
        for row in first.into_iter().chain(&mut rows.ready).take(BATCH_ROWS) {
            let mut row = spread(row?, &node.types[..width])?;
            self.count += 1;
            if *ordinality {
                row.push(Datum::Int8(self.count));
            }
            out.push(row);
        }
        Ok((out.rows() > 0).then(|| out.finish()))
    }
}

/// A row value stands for its fields where columns of other types are expected.
pub(super) fn spread(row: Vec<Datum>, columns: &[SqlType]) -> SqlResult<Vec<Datum>> {
    let mut row = match (row.as_slice(), columns) {
        // The only column has the type of the row itself.
        ([Datum::Record(_)], [only]) if is_row(only) => row,
        // The query names the columns itself: `f() AS t(a int, b text)`.
        ([Datum::Record(record)], _) if record.values.len() != columns.len() => {
            return Err(row_mismatch(record.values.len(), columns.len()));
        }
        ([Datum::Record(record)], _) => record.values.clone(),
        _ => row,
    };
    row.resize(columns.len(), Datum::Null);
    Ok(row)
}

fn is_row(ty: &SqlType) -> bool {
    let base = types::base_oid(ty.oid);
    base == types::oid::RECORD || types::fields_of(base).is_some()
}

fn row_mismatch(have: usize, want: usize) -> SqlError {
    let message = "function return row and query-specified return row do not match";
    let detail = format!("Returned row contains {have} attributes, but query expects {want}.");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail)
}

/// A set with one row.
pub(super) fn one_row(values: Vec<Datum>) -> SetRows {
    Box::new(std::iter::once(Ok(values)))
}

async fn start(
    source: &FunctionSource,
    args: &[Expr],
    node: &PhysicalPlan,
    cx: &mut Cx<'_>,
) -> ExecResult<CallRows> {
    let values = |env: &Env<'_>| eval_scalars(args, env);

    match source {
        // A function without a set gives one row with its value.
        FunctionSource::Scalar => Ok(one_row(cx.evaluate(values).await?).into()),
        FunctionSource::Set(function) => {
            let none: &[Datum] = &[];
            let ty = node.types.first().copied().unwrap_or(SqlType::UNKNOWN);
            Ok(start_set(function, args, none, ty, cx).await?.into())
        }
        FunctionSource::Host(function) => {
            let values = cx.evaluate(values).await?;
            host_rows(function, values, cx).await
        }
    }
}

/// Calls a built-in function that returns a set.
pub(super) async fn start_set<R: Row + Sync + ?Sized>(
    function: &'static Function,
    args: &[Expr],
    row: &R,
    ty: SqlType,
    cx: &mut Cx<'_>,
) -> ExecResult<SetRows> {
    let types: Vec<SqlType> = args.iter().map(|a| a.ty).collect();
    let start =
        |env: &Env<'_>| eval::invoke_set(function, &eval::values(args, row, env)?, &types, ty, env);

    let rows = cx.evaluate(start).await?;
    cx.state.note_set(rows.size_hint().0);
    Ok(rows)
}

/// The rows of a function of the session: those of a set, or one with its value.
pub(super) async fn host_rows(
    function: &HostFunction,
    args: Vec<Datum>,
    cx: &mut Cx<'_>,
) -> ExecResult<CallRows> {
    // A strict function is not called with a NULL: it has no rows, or NULL for its value.
    let is_null = function.strict && has_null(&args);
    if is_null && function.returns_set {
        return Ok(ResultRows::default().into());
    }
    if is_null {
        return Ok(one_row(vec![Datum::Null]).into());
    }

    let host = cx.state.host.clone();
    Ok(host.call_rows(function, args, cx.txn).await?.into())
}

/// Calls a function of the session for one value.
pub(crate) async fn call_host(
    function: &HostFunction,
    args: Vec<Datum>,
    cx: &mut Cx<'_>,
) -> ExecResult<Datum> {
    if function.strict && has_null(&args) {
        return Ok(Datum::Null);
    }
    if function.is_elementwise {
        return Box::pin(map_elements(function, args, cx)).await;
    }
    let host = cx.state.host.clone();
    let Some(quantifier) = function.quantifier else {
        return host.call(function, args, cx.txn).await;
    };

    let [value, Datum::Array(array)] = &args[..] else { return Ok(Datum::Null) };
    let mut result = Datum::Bool(quantifier.is_all);
    for element in &array.values {
        let pair = vec![value.clone(), element.clone()];
        let found = match quantifier.is_strict && has_null(&pair) {
            true => Datum::Null,
            false => host.call(function, pair, cx.txn).await?,
        };
        match found {
            Datum::Bool(holds) if holds == quantifier.is_all => {}
            Datum::Bool(_) => return Ok(found),
            _ => result = Datum::Null,
        }
    }
    Ok(result)
}

/// Calls a cast function for each element of an array.
async fn map_elements(
    function: &HostFunction,
    mut args: Vec<Datum>,
    cx: &mut Cx<'_>,
) -> ExecResult<Datum> {
    let Some(Datum::Array(array)) = args.first().cloned() else { return Ok(Datum::Null) };
    let host = cx.state.host.clone();
    let mut result = array.with_values(Vec::with_capacity(array.values.len()));
    result.element_oid = function.returns.oid;

    for element in &array.values {
        args[0] = element.clone();
        result.values.push(match function.strict && has_null(&args) {
            true => Datum::Null,
            false => host.call(function, args.clone(), cx.txn).await?,
        });
    }
    Ok(Datum::Array(Arc::new(result)))
}
