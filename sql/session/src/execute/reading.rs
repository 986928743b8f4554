//! Queries that are read piece by piece: those of cursors, suspended portals and loops.

use super::job::ATTEMPTS_MAX;
use super::query::exec_error;
use super::read_ahead::read_ahead;
use super::retry::{RetryPoint, may_pass};
use super::{pins, storage_checks};
use crate::prepare::planning::{CachedPlan, Run};
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use plan::physical::{Op, PhysicalPlan};
use plan::{Batch, Plan};
use std::collections::VecDeque;
use std::sync::Arc;
use txn::{CursorView, Isolation, MoveWatch, Shortcut, Txn, ViewScope};
use types::{Datum, Oid, SqlResult};

/// A plan between two batches. It sees the snapshot of its first statement and the writes up to then, whatever its
/// transaction does in between.
pub(crate) struct Reading {
    pub run: Run,
    pub access: Access,
    /// For WHERE CURRENT OF, until the portal of a cursor takes it.
    pub moves: Option<MoveWatch>,
    /// The session's role at the last fetch.
    role: Oid,
}

/// How it gets at its rows.
pub(crate) enum Access {
    /// It only reads, and can outlive its transaction.
    Reader(Box<Txn>),
    /// Its locks and calls are those of the transaction.
    Transaction(CursorView),
    /// All its rows have been read ahead.
    Ended,
}

/// A portal reads so many rows more than its client wants, if they cost little and that may spare it a draw.
const ROWS_AHEAD: u64 = 64;

/// True if rows behind the first cost little. Otherwise there may be none for a long time, while the client waits.
fn goes_on_cheaply(plan: &Plan) -> bool {
    let is_short = |node: &PhysicalPlan| match &node.op {
        Op::Scan(scan) => !scan.keys.equal.is_empty(),
        other => matches!(other, Op::Project { .. } | Op::Limit { .. }),
    };
    plan.root.is_single_row() || plan.awaited.is_empty() && plan.root.descendants().all(is_short)
}

type Rows = VecDeque<Vec<Datum>>;

impl Reading {
    pub(crate) fn new(run: Run, access: Access, moves: Option<MoveWatch>) -> Box<Reading> {
        let role = run.planned.view.shared.guc.lock().derived().identity.current;
        Box::new(Reading { run, access, moves, role })
    }

    /// As in PostgreSQL, the privileges for relations are those of the role that has opened it, and functions run for the
    /// one that fetches.
    fn follow_role(&mut self) {
        let view = &self.run.planned.view;
        let role = view.shared.guc.lock().derived().identity.current;
        let is_other = std::mem::replace(&mut self.role, role) != role;
        if is_other && view.security.is_none() && view.lent.is_none() {
            self.run.execution.set_host(Arc::new(view.of_role(role)));
        }
    }

    /// Takes the snapshot. Nothing runs yet.
    pub(crate) async fn open(
        shared: &Arc<SessionState>,
        transaction: &mut Transaction,
        planned: &Arc<CachedPlan>,
        params: &Arc<[Datum]>,
    ) -> SqlResult<Box<Reading>> {
        Reading::open_for(shared, transaction, planned, params, 0).await
    }

    /// The same for a statement of a client, who wants so many rows at once. A short query is read to its end.
    pub(crate) async fn open_for(
        shared: &Arc<SessionState>,
        transaction: &mut Transaction,
        planned: &Arc<CachedPlan>,
        params: &Arc<[Datum]>,
        wanted: u64,
    ) -> SqlResult<Box<Reading>> {
        let mut run = planned.start(params.clone(), shared.settings())?;
        let planned = &run.planned.clone();
        pins::prepare_write(shared, transaction, planned).await?;
        run.execution.read_lazily();

        let has_ctid = planned.plan.output.iter().any(|column| column.ty.oid == types::oid::TID);
        let is_bound = planned.runs_code || planned.has_effects() || transaction.txn.hides_some();
        if wanted > 0
            && !is_bound
            && !has_ctid
            && transaction.txn.allows(Shortcut::OptimisticSnapshot)
        {
            let ahead = if goes_on_cheaply(run.execution.plan()) { ROWS_AHEAD } else { 0 };
            read_ahead(shared, transaction, &mut run, wanted.saturating_add(ahead)).await?;
            if run.execution.is_done() {
                return Ok(Reading::new(run, Access::Ended, None));
            }
        }

        let txn = &mut transaction.txn;
        let had_snapshot = txn.read_ts().is_some();
        let access = if is_bound {
            txn.cursor_view().await.map(Access::Transaction)
        } else {
            txn.reader().await.map(|reader| Access::Reader(Box::new(reader)))
        };
        let access = access.map_err(|e| errors::from_kv(e, &planned.view.catalog))?;
        if !had_snapshot {
            storage_checks::after_first_read(shared, transaction, planned).await?;
        }

        let goes_on = run.execution.plan().rechecks_rows;
        run.execution.hold_rows(planned.has_locks() && !goes_on);
        let moves = has_ctid.then(|| transaction.txn.watch_moves());
        Ok(Reading::new(run, access, moves))
    }

    /// Its cursor may go back. Rows that it has locked are only met once.
    pub(crate) fn allow_scrolling(&mut self) {
        if !self.run.planned.has_locks() {
            self.run.execution.allow_scrolling();
        }
    }

    /// The next rows; none at the end. The caller is sure to take `wanted` rows, if there are so many.
    #[inline(never)]
    pub(crate) fn next<'a>(
        &'a mut self,
        transaction: &'a mut Transaction,
        wanted: u64,
    ) -> BoxFuture<'a, SqlResult<Rows>> {
        Box::pin(async move {
            self.follow_role();
            let Reading { run, access, .. } = self;
            let may_restart = run.rows_sent == 0
                && run.planned.has_locks()
                && transaction.isolation == Isolation::ReadCommitted;

            let batch = match (run.ahead.pop_front(), access) {
                (Some(batch), _) => Some(batch?),
                (None, Access::Ended) => None,
                (None, Access::Reader(reader)) => {
                    let batch = run.execution.next_batch(&mut **reader).await;
                    transaction.txn.answer_for(reader);
                    batch.map_err(|error| exec_error(error, &run.planned))?
                }
                (None, Access::Transaction(view)) if may_restart => {
                    Box::pin(first_locked(transaction, run, view, wanted)).await?
                }
                (None, Access::Transaction(view)) => resume(transaction, run, view, wanted).await?,
            };
            let shared = &run.planned.view.shared;
            if shared.domain_checks.has_any() {
                super::domain_condition::settle(shared, transaction).await?;
            }
            Ok(batch.map(|batch| run.hand_out(&batch)).unwrap_or_default())
        })
    }
}

async fn resume(
    transaction: &mut Transaction,
    run: &mut Run,
    view: &CursorView,
    wanted: u64,
) -> SqlResult<Option<Batch>> {
    run.execution.ask_for(wanted);
    let mut resumed = ViewScope::cursor(transaction, view);
    let batch = run.execution.next_batch(&mut *resumed).await;
    batch.map_err(|error| exec_error(error, &run.planned))
}

/// Until it has given a row, a query can begin again after a conflict, with a newer snapshot.
async fn first_locked(
    transaction: &mut Transaction,
    run: &mut Run,
    view: &mut CursorView,
    wanted: u64,
) -> SqlResult<Option<Batch>> {
    let (shared, savepoint) = (run.planned.view.shared.clone(), transaction.txn.savepoint());
    let (before, catalog) = (RetryPoint::of(&shared, transaction), transaction.changes_version);
    let (mut result, mut has_kept) = (resume(transaction, run, view, wanted).await, false);
    for _ in 1..ATTEMPTS_MAX {
        let Err(error) = &result else { break };
        if errors::is_catalog_changed(error)
            || !may_pass(error, has_kept)
            || transaction.txn.is_doomed()
        {
            break;
        }
        if transaction.changes_version != catalog {
            result = Err(errors::not_undone(error.clone()));
            break;
        }

        // The statement that fetches goes on to see what it saw.
        let mut nested = ViewScope::function(&mut *transaction, true);
        has_kept = before.restore(&shared, &mut nested, savepoint, error).await?;
        drop(nested);

        let renewed = transaction.txn.renew_view(view).await;
        renewed.map_err(|e| errors::from_kv(e, &run.planned.view.catalog))?;
        run.execution.restart(0);
        result = resume(transaction, run, view, wanted).await;
        shared.sequences.lock().forget_unused();
    }
    transaction.txn.release(savepoint);
    before.release(&shared);
    if has_kept {
        before.release_unused_locks(&shared).await;
    }
    result
}
