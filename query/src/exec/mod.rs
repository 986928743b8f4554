//! Running plans: operators that pull column batches from each other.
//!
//! A plan is built once and shared; an [`Execution`] is one run of it with parameter values. It is
//! a value that the session holds and polls for batches: a suspended portal is an `Execution` that
//! the session does not poll.
//!
//! ```text
//! let plan = plan::plan(bind::bind_statement(..)?, &planner)?;        // once
//! let mut run = exec::start(&plan, params, context);                  // per Execute
//! while let Some(batch) = run.next_batch(&mut txn).await? { .. }      // batch.row(i) -> Vec<Datum>
//! run.rows_affected()
//! ```
//!
//! Errors: [`ExecError::Sql`] is the client's; [`ExecError::Restart`] asks the session to roll back
//! to the statement's savepoint and run it again at a fresh snapshot; [`ExecError::Kv`] is the
//! store's, which the session decides about (retry, 40001, 57P03, ...).

mod awaited;
pub mod batch;
mod blocks;
mod chains;
mod cte;
mod deep;
pub mod errors;
pub mod eval;
mod exprs;
pub(crate) mod group_table;
pub(crate) mod grouping;
pub mod hash_key;
pub mod host;
mod kept;
mod key_arena;
mod keys;
pub mod kv;
mod large_key;
mod one_time;
mod op;
mod partners;
mod point;
mod quicksort;
mod row_expr;
mod rows;
mod simple;
mod sort_key;
mod sorting;
pub mod spill;
mod state;
mod subplan;
mod values;
mod write;

pub use batch::Batch;
pub use deep::Deep;
pub use errors::{ExecError, ExecResult};
pub use host::{Acting, Firing, Host, Surroundings, TriggerEvent, WantedRows};
pub use kv::Kv;
pub use state::{NodeStats, SortUse};

pub use kept::Kept;
pub use keys::KeySet;
pub(crate) use keys::as_key_value;
pub use op::{Operator, build, key_set};
pub use point::PointRead;
pub use row_expr::RowExpr;
pub use simple::{is_calculated, is_simple, simple_row};
pub use state::{Cx, State, Told};
pub use write::{
    Action, Change, Deferred, PartialIndexes, References, TransitionTables, transaction_too_large,
};

use crate::plan::Plan;
use std::sync::Arc;
use types::{Datum, Settings};

/// What a run needs from the session.
pub struct Context {
    /// The session.
    pub host: Arc<dyn Surroundings>,
    /// Its settings, times included.
    pub settings: Settings,
}

/// One run of a plan.
pub struct Execution {
    plan: Arc<Plan>,
    root: Box<dyn Operator>,
    state: State,
    phase: Phase,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    New,
    Running,
    Done,
}

/// Begins a run. Nothing is read or written before the first [`Execution::next_batch`].
pub fn start(plan: &Arc<Plan>, params: Arc<[Datum]>, context: Context) -> Execution {
    tracing::trace!(target: "statement", "exec::start");
    let state = State::new(plan, params, context);
    Execution { root: build(&plan.root), plan: plan.clone(), state, phase: Phase::New }
}

impl Execution {
    /// The next rows; `None` at the end. A write without RETURNING gives no rows: its work is done
    /// when this answers `None`.
    pub async fn next_batch(&mut self, txn: &mut dyn Kv) -> ExecResult<Option<Batch>> {
        if self.phase == Phase::Done {
            return Ok(None);
        }
        if let Some(error) = self.state.host.interrupted() {
            return Err(error.into());
        }

        // PREPARE accepts `SELECT 1 / 0`. The statement fails each time it is executed.
        if let Some(error) = &self.plan.fails {
            return Err(error.clone().into());
        }
        if self.plan.explain.is_some() {
            self.phase = Phase::Done;
            let lines = crate::explain::run(self, txn).await?;
            return Ok(Some(lines));
        }
        self.pull(txn).await
    }

    /// Pulls from the plan itself, also under EXPLAIN ANALYZE.
    pub async fn pull(&mut self, txn: &mut dyn Kv) -> ExecResult<Option<Batch>> {
        let plan = self.plan.clone();
        let mut cx = Cx { txn, state: &mut self.state };
        if self.phase == Phase::New {
            self.phase = Phase::Running;
            // A statement must not meet the rows that it has written itself.
            cx.txn.hide_writes(plan.hides_writes);
        }

        // Without RETURNING, the rows of a write are not for the client.
        let silent = plan.output.is_empty() && plan.command != crate::bind::Command::Select;

        loop {
            match self.root.next(&plan.root, &mut cx).await? {
                Some(_) if silent => {}
                Some(batch) if batch.rows == 0 => {}
                Some(batch) => return Ok(Some(batch)),
                None => {
                    // Foreign keys and triggers look at the result of the whole statement.
                    write::check_references(&mut cx).await?;
                    self.phase = Phase::Done;
                    return Ok(None);
                }
            }
        }
    }

    /// Runs a statement inside of another one; what its writes mean for foreign keys is the other's.
    async fn run_inside(&mut self, txn: &mut dyn Kv) -> ExecResult<References> {
        let plan = self.plan.clone();
        let mut cx = Cx { txn, state: &mut self.state };
        cx.txn.hide_writes(plan.hides_writes);
        while self.root.next(&plan.root, &mut cx).await?.is_some() {}
        self.phase = Phase::Done;
        Ok(std::mem::take(&mut self.state.references))
    }

    /// Runs a query inside of another statement, for its rows.
    async fn rows_inside(&mut self, txn: &mut dyn Kv) -> ExecResult<Vec<Vec<Datum>>> {
        txn.hide_writes(self.plan.hides_writes);
        self.rows_beside(txn).await
    }

    /// The same in the midst of a statement that goes on to write: what is hidden from that one stays hidden.
    async fn rows_beside(&mut self, txn: &mut dyn Kv) -> ExecResult<Vec<Vec<Datum>>> {
        let plan = self.plan.clone();
        let mut cx = Cx { txn, state: &mut self.state };
        let mut out = Vec::new();
        while let Some(batch) = self.root.next(&plan.root, &mut cx).await? {
            out.extend((0..batch.rows).map(|at| batch.row(at)));
        }
        self.phase = Phase::Done;
        Ok(out)
    }

    /// What deferred constraints have to say at the end of the transaction, taken out.
    pub fn take_deferred(&mut self) -> Deferred {
        self.state.references.take_deferred()
    }

    /// The rows of queries that rules have added, taken out.
    pub fn take_told(&mut self) -> Vec<Told> {
        std::mem::take(&mut self.state.told)
    }

    /// Rows written, or those of the outermost write.
    pub fn rows_affected(&self) -> u64 {
        self.state.affected
    }

    pub fn plan(&self) -> &Arc<Plan> {
        &self.plan
    }

    pub fn state(&self) -> &State {
        &self.state
    }

    pub fn reopen(&mut self) {
        self.phase = Phase::New;
    }
}

impl Drop for Execution {
    fn drop(&mut self) {
        // The operators of a cancelled statement may hold millions of values.
        if self.state.holds_much() {
            let operators = std::mem::replace(&mut self.root, op::ended());
            self.state.host.free_apart(Box::new(operators));
        }
    }
}

#[cfg(test)]
mod tests;
