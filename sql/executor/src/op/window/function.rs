//! The values of window functions.

use super::moving::is_moving;
use super::{Boundary, Partition};
use crate::state::{MEMORY_MAX, out_of_memory};
use functions::EvalContext;
use functions::vector::{Typed, Vector};
use plan::eval::values::has_null;
use plan::eval::{Env, eval_condition, eval_row};
use plan::logical::WindowFunction;
use plan::physical::WindowNode;
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlState, SqlType, sqlstate};

// The value of a window function that is no aggregate.

impl Partition<'_> {
    pub(super) fn value(&self, at: usize, env: &Env<'_>) -> SqlResult<Datum> {
        let count = self.count;
        let (first_peer, last_peer) = self.peers[at];

        // Only the functions that name a value of the frame look at it. The others count all rows
        // of the partition.
        Ok(match self.call.function {
            WindowFunction::RowNumber => Datum::Int8(at as i64 + 1),
            WindowFunction::Rank => Datum::Int8(first_peer as i64 + 1),
            WindowFunction::DenseRank => Datum::Int8(self.groups[at] as i64 + 1),
            WindowFunction::PercentRank => Datum::Float8(match count {
                // A single row would divide by zero.
                0 | 1 => 0.0,
                n => first_peer as f64 / (n - 1) as f64,
            }),
            WindowFunction::CumeDist => Datum::Float8(last_peer as f64 / count as f64),
            WindowFunction::Lag => self.shifted(at, -1, env)?,
            WindowFunction::Lead => self.shifted(at, 1, env)?,
            WindowFunction::FirstValue => match self.pieces(at, env)?.into_iter().next() {
                Some((from, _)) => self.arg(0, from, env)?,
                None => Datum::Null,
            },
            WindowFunction::LastValue => match self.pieces(at, env)?.into_iter().next_back() {
                Some((_, to)) => self.arg(0, to - 1, env)?,
                None => Datum::Null,
            },
            WindowFunction::NthValue => self.nth_value(at, env)?,
            // `aggregate` and `ntile` compute these for all rows together.
            WindowFunction::Aggregate(_) | WindowFunction::Ntile => Datum::Null,
        })
    }

    fn nth_value(&self, at: usize, env: &Env<'_>) -> SqlResult<Datum> {
        let Datum::Int4(n) = self.arg(1, at, env)? else { return Ok(Datum::Null) };
        let n = positive(n, "nth_value", sqlstate::INVALID_ARGUMENT_FOR_NTH_VALUE)?;
        match self.frame_rows(at, env)?.nth(n - 1) {
            Some(wanted) => self.arg(0, wanted, env),
            None => Ok(Datum::Null),
        }
    }

    /// The values of `ntile` for all rows.
    pub(super) fn ntile(&self, out: &mut Vector, env: &Env<'_>) -> SqlResult<()> {
        // The first argument that is not NULL holds for the rest of the partition, and the first
        // bucket begins at its row.
        let mut begun = None;
        for at in 0..self.count {
            env.go_on(at)?;
            if begun.is_none() {
                begun = self.buckets(at, env)?.map(|buckets| (at, buckets));
            }
            let bucket = begun.map(|(first, buckets)| bucket_of(at - first, self.count, buckets));
            out.push(bucket.map_or(Datum::Null, |bucket| Datum::Int4(bucket as i32 + 1)));
        }
        Ok(())
    }

    pub(super) fn buckets(&self, at: usize, env: &Env<'_>) -> SqlResult<Option<usize>> {
        let Datum::Int4(buckets) = self.arg(0, at, env)? else { return Ok(None) };
        positive(buckets, "ntile", sqlstate::INVALID_ARGUMENT_FOR_NTILE).map(Some)
    }

    /// The row that `lag` or `lead` looks at. It may lie outside the partition.
    pub(super) fn shifted_row(
        &self,
        at: usize,
        sign: i64,
        env: &Env<'_>,
    ) -> SqlResult<Option<i64>> {
        // `lag(x)` looks at the row before.
        let offset = match self.call.args.len() {
            0 | 1 => 1,
            _ => match self.arg(1, at, env)? {
                Datum::Int4(n) => i64::from(n),
                _ => return Ok(None),
            },
        };
        Ok(Some(at as i64 + sign * offset))
    }

    fn shifted(&self, at: usize, sign: i64, env: &Env<'_>) -> SqlResult<Datum> {
        let Some(wanted) = self.shifted_row(at, sign, env)? else { return Ok(Datum::Null) };
        if wanted >= 0 && (wanted as usize) < self.count {
            return self.arg(0, wanted as usize, env);
        }

        // Beyond the partition there is only the default, which is the third argument.
        self.arg(2, at, env)
    }

    fn arg(&self, number: usize, at: usize, env: &Env<'_>) -> SqlResult<Datum> {
        match self.call.args.get(number) {
            Some(expr) => eval_row(expr, &self.row(at), env),
            None => Ok(Datum::Null),
        }
    }
}

/// The argument of a function that counts from 1.
fn positive(argument: i32, function: &str, code: SqlState) -> SqlResult<usize> {
    if argument < 1 {
        let message = format!("argument of {function} must be greater than zero");
        return Err(SqlError::new(code, message));
    }
    Ok(argument as usize)
}

/// The bucket of a row, counted from 0, when `count` rows are divided among so many buckets.
pub(super) fn bucket_of(at: usize, count: usize, buckets: usize) -> usize {
    // If the rows cannot be divided evenly, the first buckets have one row more.
    let (small, larger) = (count / buckets, count % buckets);
    let in_larger = larger * (small + 1);
    if at < in_larger { at / (small + 1) } else { larger + (at - in_larger) / small.max(1) }
}

// Window functions that only count rows. They need not know the whole partition, which may be larger than
// memory.

/// The numbers of the last row in its partition.
#[derive(Default)]
pub(super) struct Numbers {
    row: i64,
    /// The number of the first of its peers.
    rank: i64,
    /// The number of its group of peers.
    group: i64,
}

/// Whether a call does nothing but count.
pub(super) fn only_counts(call: &WindowNode) -> bool {
    use WindowFunction::{DenseRank, Rank, RowNumber};
    matches!(call.function, RowNumber | Rank | DenseRank)
}

impl Numbers {
    /// The values of some calls for the next rows.
    pub(super) fn next(&mut self, calls: &[WindowNode], begins: &[Boundary]) -> Vec<Arc<Vector>> {
        let mut columns = vec![Vec::with_capacity(begins.len()); calls.len()];
        for begins in begins {
            if *begins == Boundary::Partition {
                *self = Numbers::default();
            }
            self.row += 1;

            // With ties, `rank()` gives 1, 2, 2, 4 and `dense_rank()` gives 1, 2, 2, 3.
            if *begins != Boundary::Nothing {
                self.rank = self.row;
                self.group += 1;
            }

            for (column, call) in columns.iter_mut().zip(calls) {
                column.push(match call.function {
                    WindowFunction::RowNumber => self.row,
                    WindowFunction::Rank => self.rank,
                    _ => self.group,
                });
            }
        }

        let column = |values| Arc::new(Vector::Int8(Typed { values, nulls: None }));
        columns.into_iter().map(column).collect()
    }
}

// Aggregates over the frames of a partition.

impl Partition<'_> {
    pub(super) fn aggregate(
        &self,
        function: &'static functions::Aggregate,
        wanted: usize,
        out: &mut Vector,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let types: Vec<SqlType> = self.call.args.iter().map(|a| a.ty).collect();
        let context = env.context().typed(&types, self.call.ty);
        if is_moving(function, &self.call.frame) {
            return self.aggregate_moving(function, wanted, &context, out, env);
        }
        if self.call.frame.exclude.is_some() {
            return self.aggregate_anew(function, wanted, &context, out, env);
        }

        let mut state = function.start();
        let mut done = (0, 0);
        let mut last: Option<Datum> = None;
        let mut held = 0;
        for at in 0..wanted {
            env.go_on(at)?;
            let (from, to) = self.frame(at, env)?;
            // A frame that only grows continues the state; any other starts anew.
            if from != done.0 || to < done.1 {
                state = function.start();
                done = (from, from);
                last = None;
            }
            if done.1 < to {
                self.feed_all(function, state.as_mut(), done.1..to, &context, env)?;
                last = None;
            }
            done = (from, to.max(from));

            // Rows with the same frame share one value: `array_agg(x) OVER ()` is as large as its input.
            let value = match last {
                Some(value) => value,
                None => finish(state.as_ref(), &mut held, &context)?,
            };
            last = Some(value.clone());
            out.push(value);
        }
        Ok(())
    }

    /// The same with EXCLUDE, for which each row needs a state of its own.
    fn aggregate_anew(
        &self,
        function: &'static functions::Aggregate,
        wanted: usize,
        context: &EvalContext<'_>,
        out: &mut Vector,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let mut held = 0;
        for at in 0..wanted {
            env.go_on(at)?;
            // What is left out moves with the row: nothing of the last state can be kept.
            let mut state = function.start();
            for row in self.frame_rows(at, env)? {
                env.go_on(row)?;
                self.feed(function, state.as_mut(), row, context, env)?;
            }
            out.push(finish(state.as_ref(), &mut held, context)?);
        }
        Ok(())
    }

    /// Feeds consecutive rows; many at once if the arguments are plain columns.
    fn feed_all(
        &self,
        function: &'static functions::Aggregate,
        state: &mut dyn functions::AggState,
        rows: Range<usize>,
        context: &EvalContext<'_>,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        if rows.len() > 8 && function.strict && self.call.filter.is_none() {
            let columns =
                self.call.args.iter().map(|arg| Some(self.rows.columns[arg.as_slot()?].clone()));
            if let Some(columns) = columns.collect::<Option<Vec<_>>>()
                && state.update_all(&columns, self.first + rows.start..self.first + rows.end)?
            {
                return env.check_interrupted();
            }
        }

        for row in rows {
            env.go_on(row)?;
            self.feed(function, state, row, context, env)?;
        }
        Ok(())
    }

    pub(super) fn feed(
        &self,
        function: &'static functions::Aggregate,
        state: &mut dyn functions::AggState,
        at: usize,
        context: &EvalContext<'_>,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let row = &self.row(at);

        // FILTER comes first, as the arguments may fail for the rows that it leaves out.
        if let Some(filter) = &self.call.filter
            && !eval_condition(filter, row, env)?
        {
            return Ok(());
        }

        let mut values = Vec::with_capacity(self.call.args.len());
        for arg in &self.call.args {
            values.push(eval_row(arg, row, env)?);
        }
        if function.strict && has_null(&values) {
            return Ok(());
        }
        state.update(&values, context)
    }
}

/// The value of an aggregate for a row. `held`: bytes of all values.
pub(super) fn finish(
    state: &dyn functions::AggState,
    held: &mut usize,
    context: &EvalContext<'_>,
) -> SqlResult<Datum> {
    // `array_agg(x) OVER (ORDER BY y)` gives each row a larger array than the one before.
    *held += state.memory();
    if *held > MEMORY_MAX {
        return Err(out_of_memory());
    }
    state.finish(context)
}
