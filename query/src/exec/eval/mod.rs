//! Evaluation of expressions: over one row, and over a batch column by column.

mod batch;
mod branches;
mod invoke;
mod kernel;
mod largest;
mod members;
mod row;
mod row_array;
mod row_choice;

pub use batch::{eval_batch, eval_columns, filter_batch};
pub(super) use invoke::invoke_set;
pub use largest::Largest;
pub use members::HASHED_MIN;
pub use members::SearchedArrays;
pub use row::{eval_condition, eval_row, eval_scalar, is_true};
pub(super) use row::{eval_scalars, values};

use super::awaited::{Answers, NO_ANSWERS};
use functions::{EvalContext, FunctionEnv};
use types::{Datum, Settings, SqlResult};

/// Rounds of a loop between two looks whether the statement should end.
const LOOK_EVERY: usize = 16;

/// What expressions see besides their row.
#[derive(Clone, Copy)]
pub struct Env<'a> {
    /// Parameters of the statement.
    pub params: &'a [Datum],
    /// The outer row of a correlated subquery: see [`crate::plan::expr::ExprKind::Outer`].
    pub outer: &'a [Datum],
    /// What expressions wait for: see [`crate::plan::expr::ExprKind::Awaited`].
    pub answers: &'a Answers,
    /// Session settings.
    pub settings: &'a Settings,
    /// The session behind functions that ask about it.
    pub functions: &'a dyn FunctionEnv,
    /// Keeps the elements of long arrays from row to row. Without it they are compared one by one.
    pub searched: Option<&'a SearchedArrays>,
    /// Learns how large the results of calls are.
    pub largest: Option<&'a Largest>,
}

impl<'a> Env<'a> {
    /// Without parameters and session: plan-time folding, shards.
    pub fn bare(settings: &'a Settings) -> Env<'a> {
        let functions = &functions::NoEnv;
        let answers = &NO_ANSWERS;
        Env { params: &[], outer: &[], answers, settings, functions, searched: None, largest: None }
    }

    /// Asked in long loops, with the number of the round: fails once the statement should end.
    pub fn go_on(&self, round: usize) -> SqlResult<()> {
        if round % LOOK_EVERY < LOOK_EVERY - 1 {
            return Ok(());
        }
        self.check_interrupted()
    }

    /// Fails once the statement should end.
    pub fn check_interrupted(&self) -> SqlResult<()> {
        self.functions.interrupted().map_or(Ok(()), Err)
    }

    /// What a function sees of these surroundings.
    pub(super) fn context(&self) -> EvalContext<'a> {
        EvalContext::new(self.settings, self.functions)
    }
}

/// A row that slots are read from.
pub trait Row {
    /// The value in a slot.
    fn slot(&self, at: usize) -> Datum;
}

impl Row for [Datum] {
    fn slot(&self, at: usize) -> Datum {
        self[at].clone()
    }
}

/// One row of a batch.
pub struct BatchRow<'a> {
    /// The batch.
    pub batch: &'a super::batch::Batch,
    /// The row.
    pub row: usize,
}

impl Row for BatchRow<'_> {
    fn slot(&self, at: usize) -> Datum {
        self.batch.columns[at].get(self.row)
    }
}
