//! Running plans: operators that pull column batches from each other.
//!
//! A plan is built once and shared; an [`Execution`] is one run of it with parameter values. It is
//! a value that the session holds and polls for batches: a suspended portal is an `Execution` that
//! the session does not poll.
//!
//! ```text
//! let plan = planner::plan(binder::bind_statement(..)?, &context)?;   // once
//! let mut run = executor::start(&plan, params, context);              // per Execute
//! while let Some(batch) = run.next_batch(&mut txn).await? { .. }      // batch.row(i) -> Vec<Datum>
//! run.rows_affected()
//! ```
//!
//! Errors: [`ExecError::Sql`] is the client's; [`ExecError::Restart`] asks the session to roll back
//! to the statement's savepoint and run it again at a fresh snapshot; [`ExecError::Kv`] is the
//! store's, which the session decides about (retry, 40001, 57P03, ...).

mod awaited;
mod cte;
mod deep;
pub mod errors;
pub mod explain;
mod grouping;
pub mod host;
mod keys;
mod kv;
pub mod large_values;
mod one_time;
mod op;
mod owner;
mod portions;
pub mod pushdown;
mod reuse;
mod row_expr;
mod rows;
mod runtime_filters;
mod simple;
mod sort;
pub mod spill;
mod state;
mod subplan;
mod write;

pub use deep::Deep;
pub use errors::{ExecError, ExecResult};
pub use host::{Acting, Firing, Host, Surroundings, TableUse, TriggerEvent, WantedRows};
pub use keys::KeySet;
pub use op::{Operator, ScanDirection, build, key_set, parallel};
pub use owner::{InsertObserver, TxnOwner};
pub use reuse::{Frame, FrameFuture};
pub use row_expr::RowExpr;
pub use simple::{calculated_value, is_calculated, is_simple, simple_row, simple_value};
pub use sort::buffer::SortBuffer;
pub use state::{Cx, NodeStats, RuleResult, SortUse, State};
pub use write::{
    Action, Change, CopyWriter, Deferred, DeferredMark, FillWriter, PeriodQuery, References,
    Restoration, RestoreWriter, RowOrigin, TransitionRows, TransitionTables, empty_period,
    transaction_too_large,
};

use explain::auto::Stopwatch;
use plan::Plan;
use plan::batch::{BATCH_ROWS, Batch};
use plan::physical::{Awaited, Op, Pace};
use reuse::idle::{self, Buffers, OperatorTree};
use std::mem::take;
use std::sync::Arc;
use txn::Shortcut;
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
    /// The number of the plan, if its operators are kept for further runs.
    kept_as: Option<u64>,
    state: State,
    phase: Phase,
    /// Most rows that the reader still wants.
    wanted: usize,
    holds_rows: bool,
    /// The whole result of a plan that may restart, and the number of its next batch.
    result: Option<Box<(spill::Store, usize)>>,
    /// Set if its plan may be logged.
    stopwatch: Option<Box<Stopwatch>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    New,
    Running,
    Done,
}

/// Begins a run. Nothing is read or written before the first [`Execution::next_batch`].
pub fn start(plan: &Arc<Plan>, params: Arc<[Datum]>, context: Context) -> Execution {
    tracing::trace!(target: "statement", "executor::start");
    let stopwatch = Stopwatch::of(plan, &*context.host);
    let counts = stopwatch.is_some() && Stopwatch::analyzes(plan);
    let may_keep = plan.explain.is_none()
        && !counts
        && !plan.has_large_constant
        && tree_bytes(plan) <= idle::TREE_BYTES_MAX;
    let kept_as = plan.identity.begin_run().filter(|_| may_keep);
    let OperatorTree { root, subplans, parents } =
        kept_as.and_then(idle::take_tree).unwrap_or_else(|| OperatorTree::new(build(&plan.root)));
    let buffers = idle::take_buffers();

    Execution {
        root,
        kept_as,
        plan: plan.clone(),
        state: State::with_kept(plan, params, context, buffers, subplans, parents, counts),
        phase: Phase::New,
        wanted: usize::MAX,
        holds_rows: plan.may_restart,
        result: None,
        stopwatch,
    }
}

/// About the memory of a plan's idle operators, whose buffers are bounded, and of the decoders of a wide result.
fn tree_bytes(plan: &Plan) -> usize {
    const OPERATOR_BYTES: usize = 4 << 10;
    const COLUMN_BYTES: usize = 256;
    plan.node_count * OPERATOR_BYTES + plan.output.len() * COLUMN_BYTES
}

impl Execution {
    /// True if [`Execution::next_batch`] has nothing left to do.
    pub fn is_done(&self) -> bool {
        self.phase == Phase::Done && self.result.is_none()
    }

    /// Takes back a batch that its reader is done with.
    pub fn recycle(&mut self, batch: Batch) {
        self.state.pool.recycle(batch);
    }

    /// The session as further rows see it.
    pub fn set_host(&mut self, host: Arc<dyn Surroundings>) {
        self.state.host = host;
    }

    /// The reader may stop at any row: no effect happens for a row before that is asked for.
    pub fn read_lazily(&mut self) {
        self.state.is_read_lazily = true;
    }

    /// The reader keeps its rows after an error, so an expression that fails for one row of a batch must not take the
    /// earlier rows with it.
    pub fn give_rows_before_error(&mut self) {
        self.state.gives_rows_before_error = true;
    }

    /// No other statement shares its snapshot, so it may find the rows to lock without a draw. The storage of its tables was
    /// complete at `floor`.
    pub fn search_optimistically(&mut self, floor: base::Timestamp) {
        self.state.search_floor = Some(floor);
    }

    /// Whether it runs to its end before it gives a row, so that it can still restart.
    pub fn hold_rows(&mut self, on: bool) {
        self.holds_rows = on;
    }

    /// That reader is sure to take so many more rows. They are locked together, unless calls could tell.
    pub fn ask_for(&mut self, rows: u64) {
        let mut node = &self.plan.root;
        while let Op::Project { input, .. } | Op::Limit { input, .. } | Op::Fetch { input, .. } =
            &node.op
        {
            node = input;
        }
        let locked = match &node.op {
            Op::Lock { input, .. } => input.id,
            Op::Scan(scan) if scan.lock.is_some() => node.id,
            _ => return,
        };

        if self.plan.pace.get(locked) == Some(&Pace::AsRead)
            && !self.plan.awaited.iter().any(Awaited::is_volatile)
        {
            let rows = if self.holds_rows { u64::MAX } else { rows };
            self.state.demand = Some((locked, rows.clamp(1, BATCH_ROWS as u64) as usize));
        }
    }

    /// Its reader may go back. If effects have to happen again then, it gives single rows in either direction.
    pub fn allow_scrolling(&mut self) {
        if self.phase == Phase::New && !self.plan.pace.is_empty() && self.plan.root.runs_backward()
        {
            self.root = op::build_scrolling(&self.plan.root);
            self.kept_as = None;
            self.state.direction = Some(ScanDirection::Forward);
        }
    }

    pub fn scrolls(&self) -> bool {
        self.state.direction.is_some()
    }

    /// Sets the direction of a run that scrolls.
    pub fn turn(&mut self, direction: ScanDirection) {
        if self.state.direction.replace(direction) != Some(direction) && self.phase == Phase::Done {
            self.phase = Phase::Running;
        }
    }

    /// True if a run that scrolls has passed its last row.
    pub fn is_behind_last(&self) -> bool {
        self.phase == Phase::Done && self.state.direction == Some(ScanDirection::Forward)
    }

    /// Ends a query that writes nothing itself after so many rows.
    pub fn stop_after(&mut self, rows: usize) {
        self.wanted = rows;
        self.read_lazily();
    }

    /// The next rows; `None` at the end. A write without RETURNING gives no rows: its work is done
    /// when this answers `None`.
    pub async fn next_batch(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<Option<Batch>> {
        if self.is_done() {
            return Ok(None);
        }
        if self.phase != Phase::Running || self.state.unchecked_calls == 0 {
            self.state.pause().await?;
        }

        // PREPARE accepts `SELECT 1 / 0`. The statement fails each time it is executed.
        if let Some(error) = &self.plan.fails {
            return Err(error.clone().into());
        }
        if self.plan.explain.is_some() {
            self.phase = Phase::Done;
            let lines = explain::run(self, txn).await?;
            return Ok(Some(lines));
        }
        if self.stopwatch.is_some() {
            return self.next_timed(txn).await;
        }
        if self.holds_rows { Box::pin(self.next_held(txn)).await } else { self.pull(txn).await }
    }

    /// A client cannot give rows back, so it gets none before the statement has all its locks.
    async fn next_held(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<Option<Batch>> {
        let mut result = self.result.take().unwrap_or_default();
        while self.phase != Phase::Done
            && let Some(batch) = self.pull(txn).await?
        {
            result.0.push(batch, &mut self.state).await?;
        }

        let batch = result.0.get(result.1).await?;
        result.1 += 1;
        self.result = batch.is_some().then_some(result);
        Ok(batch)
    }

    /// Pulls from the plan itself, also under EXPLAIN ANALYZE.
    pub async fn pull(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<Option<Batch>> {
        let plan = &*self.plan;
        let mut cx = Cx { txn, state: &mut self.state };
        if self.phase == Phase::New {
            self.phase = Phase::Running;
            self.kept_as = self.kept_as.filter(|_| cx.txn.allows(Shortcut::OperatorReuse));
            // A statement must not meet the rows that it has written itself.
            cx.txn.begin_command(plan.hides_writes);
        }

        // Without RETURNING, the rows of a write are not for the client.
        let silent = plan.output.is_empty() && plan.command != plan::Command::Select;

        loop {
            let next =
                if self.wanted == 0 { None } else { self.root.next(&plan.root, &mut cx).await? };
            match next {
                Some(batch) if silent || batch.rows == 0 => cx.state.pool.recycle(batch),
                Some(batch) => {
                    let batch =
                        if batch.rows > self.wanted { batch.slice(0, self.wanted) } else { batch };
                    self.wanted -= batch.rows;

                    // Nothing follows the only row of a query without calls, so its operators are not asked again.
                    if plan.awaited.is_empty()
                        && cx.state.direction.is_none()
                        && self.stopwatch.is_none()
                        && plan.root.is_single_row()
                    {
                        debug_assert!(self.root.next(&plan.root, &mut cx).await?.is_none());
                        self.phase = Phase::Done;
                    }
                    return Ok(Some(batch));
                }
                None => {
                    // Foreign keys and triggers look at the result of the whole statement.
                    write::check_references(&mut cx).await?;
                    cx.txn.spill_log().await?;
                    self.phase = Phase::Done;
                    return Ok(None);
                }
            }
        }
    }

    /// Runs a statement inside of another one; what its writes mean for foreign keys is the other's.
    async fn run_inside(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<References> {
        let plan = self.plan.clone();
        let mut cx = Cx { txn, state: &mut self.state };
        cx.txn.begin_command(plan.hides_writes);
        while self.root.next(&plan.root, &mut cx).await?.is_some() {}
        write::settle(&mut cx).await?;
        self.phase = Phase::Done;
        Ok(take(&mut self.state.references))
    }

    /// Runs a query inside of another statement, for its rows.
    async fn rows_inside(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<Vec<Vec<Datum>>> {
        txn.begin_command(self.plan.hides_writes);
        self.rows_beside(txn).await
    }

    /// The same in the midst of a statement that goes on to write: what is hidden from that one stays hidden.
    async fn rows_beside(&mut self, txn: &mut dyn TxnOwner) -> ExecResult<Vec<Vec<Datum>>> {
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
    pub fn take_rule_results(&mut self) -> Vec<RuleResult> {
        take(&mut self.state.rule_results)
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

    /// Begins a query again, whose reader has thrown away the `taken` rows that it got.
    pub fn restart(&mut self, taken: usize) {
        let mut fresh = start(&self.plan, self.state.params.clone(), self.state.context());
        fresh.wanted = self.wanted.saturating_add(taken);
        fresh.state.is_read_lazily = self.state.is_read_lazily;
        fresh.state.gives_rows_before_error = self.state.gives_rows_before_error;
        fresh.holds_rows = self.holds_rows;
        fresh.stopwatch = self.stopwatch.take();
        *self = fresh;
    }

    pub fn reopen(&mut self) {
        self.phase = Phase::New;
    }
}

impl Drop for Execution {
    fn drop(&mut self) {
        if self.stopwatch.is_some() {
            self.log_plan();
        }
        let (mut root, state) = (std::mem::replace(&mut self.root, op::ended()), &mut self.state);

        // The operators of a cancelled statement may hold millions of values.
        if state.holds_much() {
            return state.host.offload_drop(Box::new(root));
        }

        // After an error or a cancel they may be anywhere within a step.
        if self.phase != Phase::Done {
            return;
        }
        idle::keep_buffers(Buffers {
            pool: take(&mut state.pool),
            stored: take(&mut state.stored),
        });
        if let Some(number) = self.kept_as
            && root.reset()
        {
            let (subplans, parents) = (take(&mut state.subplans), state.references.take_parents());
            idle::keep_tree(
                number,
                tree_bytes(&self.plan),
                OperatorTree { root, subplans, parents },
            );
        }
    }
}

#[cfg(test)]
mod tests;
