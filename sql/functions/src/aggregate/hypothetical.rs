//! `rank(x) WITHIN GROUP (ORDER BY y)` and its kin: the place that a row would have among the rows of a
//! group.
//!
//! The binder hands in three arguments for each key: its value in the hypothetical row, its value in
//! the group's row, and how it is sorted.

use super::{gathering, start};
use crate::native::integer_of;
use crate::{AggState, Aggregate, EvalContext};
use std::cmp::Ordering;
use types::oid::*;
use types::{Datum, SqlResult, compare};

/// Bits of the third argument. Its lower half is the type as which the values are compared.
pub const DESCENDING: i64 = 1 << 32;
pub const NULLS_FIRST: i64 = 2 << 32;

/// What is asked.
trait Question: Send + Default {
    fn answer(counts: &Counts) -> Datum;
}

/// Rows of the group, as they lie about the hypothetical one.
#[derive(Default)]
struct Counts {
    all: i64,
    before: i64,
    /// Each of several equal rows once.
    distinct_before: i64,
    equal: i64,
}

#[derive(Default)]
struct Rank;
#[derive(Default)]
struct DenseRank;
#[derive(Default)]
struct PercentRank;
#[derive(Default)]
struct CumulativeShare;

impl Question for Rank {
    fn answer(counts: &Counts) -> Datum {
        Datum::Int8(counts.before + 1)
    }
}

impl Question for DenseRank {
    fn answer(counts: &Counts) -> Datum {
        Datum::Int8(counts.distinct_before + 1)
    }
}

impl Question for PercentRank {
    fn answer(counts: &Counts) -> Datum {
        Datum::Float8(match counts.all {
            0 => 0.0,
            all => counts.before as f64 / all as f64,
        })
    }
}

impl Question for CumulativeShare {
    fn answer(counts: &Counts) -> Datum {
        let up_to = counts.before + counts.equal + 1;
        Datum::Float8(up_to as f64 / (counts.all + 1) as f64)
    }
}

#[derive(Default)]
struct Hypothetical<Q> {
    counts: Counts,
    /// The keys of the row before.
    last: Vec<Datum>,
    question: std::marker::PhantomData<Q>,
}

/// Compares a row of the group with the hypothetical one.
fn order(row: &[Datum], wanted: &[Datum], sorting: &[Datum]) -> SqlResult<Ordering> {
    for ((row, wanted), sorting) in row.iter().zip(wanted).zip(sorting) {
        let sorting = integer_of(sorting)?;
        let is_null = |value: &Datum| matches!(value, Datum::Null);
        let nulls_first = sorting & NULLS_FIRST != 0;

        // NULL sorts behind all values, unless the query says NULLS FIRST.
        let order = match (is_null(row), is_null(wanted)) {
            (true, true) => Ordering::Equal,
            (true, false) if nulls_first => Ordering::Less,
            (false, true) if !nulls_first => Ordering::Less,
            (true, false) | (false, true) => Ordering::Greater,
            // DESC turns only the values around. NULLs have their own flag.
            (false, false) if sorting & DESCENDING != 0 => {
                compare::cmp_as(sorting as Oid, wanted, row)
            }
            (false, false) => compare::cmp_as(sorting as Oid, row, wanted),
        };
        if order.is_ne() {
            return Ok(order);
        }
    }
    Ok(Ordering::Equal)
}

impl<Q: Question> AggState for Hypothetical<Q> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        let keys = args.len() / 3;

        // First come the values of the hypothetical row, then those of the group's row.
        let (wanted, rest) = args.split_at(keys);
        let (row, sorting) = rest.split_at(keys);
        self.counts.all += 1;

        match order(row, wanted, sorting)? {
            Ordering::Greater => {}
            Ordering::Equal => self.counts.equal += 1,
            Ordering::Less => {
                self.counts.before += 1;
                // The rows come sorted, so equal ones follow each other.
                if self.last.is_empty() || order(row, &self.last, sorting)?.is_ne() {
                    self.counts.distinct_before += 1;
                    self.last = row.to_vec();
                }
            }
        }
        Ok(())
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(Q::answer(&self.counts))
    }
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    gathering("rank", &[ANY], INT8, start::<Hypothetical<Rank>>),
    gathering("dense_rank", &[ANY], INT8, start::<Hypothetical<DenseRank>>),
    gathering("percent_rank", &[ANY], FLOAT8, start::<Hypothetical<PercentRank>>),
    gathering("cume_dist", &[ANY], FLOAT8, start::<Hypothetical<CumulativeShare>>),
];
