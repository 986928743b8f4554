//! The value of a window function that is no aggregate.

use super::partition::Partition;
use crate::exec::eval::{Env, eval_row};
use crate::plan::rel::WindowFunction;
use functions::vector::Vector;
use types::{Datum, SqlError, SqlResult, SqlState, sqlstate};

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

    fn buckets(&self, at: usize, env: &Env<'_>) -> SqlResult<Option<usize>> {
        let Datum::Int4(buckets) = self.arg(0, at, env)? else { return Ok(None) };
        positive(buckets, "ntile", sqlstate::INVALID_ARGUMENT_FOR_NTILE).map(Some)
    }

    fn shifted(&self, at: usize, sign: i64, env: &Env<'_>) -> SqlResult<Datum> {
        // `lag(x)` looks at the row before.
        let offset = match self.call.args.len() {
            0 | 1 => 1,
            _ => match self.arg(1, at, env)? {
                Datum::Int4(n) => i64::from(n),
                _ => return Ok(Datum::Null),
            },
        };
        let wanted = at as i64 + sign * offset;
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
fn bucket_of(at: usize, count: usize, buckets: usize) -> usize {
    // If the rows cannot be divided evenly, the first buckets have one row more.
    let (small, larger) = (count / buckets, count % buckets);
    let in_larger = larger * (small + 1);
    if at < in_larger { at / (small + 1) } else { larger + (at - in_larger) / small.max(1) }
}
