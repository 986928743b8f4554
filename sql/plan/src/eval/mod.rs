//! Evaluation of expressions: over one row, and over a batch column by column.

mod answers;
mod batch;
pub mod blocks;
pub mod chains;
pub mod group_table;
pub mod hash_key;
mod invoke;
mod kernel;
pub mod large_key;
mod largest;
mod members;
mod row;
mod subquery_rows;
pub mod values;

pub use answers::{Answers, Question, VolatileResults};
pub use batch::{eval_batch, eval_columns, filter_batch};
pub use invoke::invoke_set;
pub use largest::{COLUMN_BYTES, Largest};
pub use members::{HASHED_MIN, SearchedArrays};
pub use row::{eval_condition, eval_row, eval_scalar, eval_scalars, is_true, values};
pub use subquery_rows::SubqueryRows;

use answers::NO_ANSWERS;
use functions::{EvalContext, FunctionEnv};
use types::{Datum, Settings, SqlError, SqlResult};

/// Rounds of a loop between two looks whether the statement should end.
const LOOK_EVERY: usize = 16;

/// What expressions see besides their row.
#[derive(Clone, Copy)]
pub struct Env<'a> {
    /// Parameters of the statement.
    pub params: &'a [Datum],
    /// The outer row of a correlated subquery: see [`crate::expr::ExprKind::Outer`].
    pub outer: &'a [Datum],
    /// What expressions wait for: see [`crate::expr::ExprKind::Awaited`].
    pub answers: &'a Answers,
    /// Session settings.
    pub settings: &'a Settings,
    /// The session behind functions that ask about it.
    pub functions: &'a dyn FunctionEnv,
    /// Keeps the elements of long arrays from row to row. Without it they are compared one by one.
    pub searched: Option<&'a SearchedArrays>,
    /// Learns how large the results of calls are.
    pub largest: Option<&'a Largest>,
    /// Of the innermost CASE that has a volatile one.
    pub case_operand: Option<&'a Datum>,
    /// Set for a *trial*: an evaluation that calls users' functions by itself, and is made anew in the usual way if it fails.
    /// **A trial has no effect**, because it fails at a volatile function.
    pub calls: Option<&'a dyn PlainCalls>,
}

impl<'a> Env<'a> {
    /// Without parameters and session: plan-time folding, shards.
    pub fn bare(settings: &'a Settings) -> Env<'a> {
        let functions = &functions::NoEnv;
        let answers = &NO_ANSWERS;
        Env {
            params: &[],
            outer: &[],
            answers,
            settings,
            functions,
            searched: None,
            largest: None,
            case_operand: None,
            calls: None,
        }
    }

    /// Asked in long loops, with the number of the round: fails once the statement should end.
    #[inline]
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
    pub fn context(&self) -> EvalContext<'a> {
        EvalContext::new(self.settings, self.functions)
    }
}

/// Calls users' functions as far as they only compute.
pub trait PlainCalls: Sync {
    /// The value of the call with this place among the awaited; `None` if the session has to make it. It may take the arguments.
    fn call(&self, at: usize, args: &mut [Datum]) -> Option<Datum>;
}

/// Ends a trial. Nobody sees this error.
#[cold]
fn given_up() -> SqlError {
    SqlError::new(types::sqlstate::INTERNAL_ERROR, String::new())
}

/// A row that slots are read from.
pub trait Row {
    /// The value in a slot.
    fn slot(&self, at: usize) -> Datum;
}

impl Row for [Datum] {
    #[inline]
    fn slot(&self, at: usize) -> Datum {
        self[at].clone()
    }
}

/// One row of a batch.
pub struct BatchRow<'a> {
    /// The batch.
    pub batch: &'a crate::batch::Batch,
    /// The row.
    pub row: usize,
}

impl Row for BatchRow<'_> {
    #[inline]
    fn slot(&self, at: usize) -> Datum {
        self.batch.columns[at].get(self.row)
    }
}
