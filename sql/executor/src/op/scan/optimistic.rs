//! Finds a few rows to lock without a draw (`docs/design/transactions.md#optimistic-snapshots`).
//!
//! **The search is over before the first lock, and its snapshot serves only these locks.** So a search that meets a
//! conflict, or turns out to be long, can be thrown away.

use super::ScanOp;
use crate::errors::{ExecError, ExecResult};
use crate::op::mismatch;
use crate::state::Cx;
use base::api::lock::LockStrength;
use base::layout::PRIMARY_INDEX;
use base::{Key, KvError, Span};
use plan::batch::BATCH_ROWS;
use plan::logical::RowLock;
use plan::physical::{Awaited, Op, PhysicalPlan, Scan};
use txn::{TxnScan, ViewScope};

/// Beside more expected rows a draw does not count.
const ROWS_MAX: f64 = 256.0;

/// True for a short locking scan that is the only read of its statement.
pub(super) fn is_eligible(node: &PhysicalPlan, scan: &Scan, cx: &Cx<'_>) -> bool {
    let is_short = match scan.keys.is_point() {
        // The lock itself reads a row by its primary key.
        true => scan.index != PRIMARY_INDEX,
        false => scan.limit.is_none() && !scan.condition.is_empty() && node.rows <= ROWS_MAX,
    };
    let is_plain = scan.local_filter.is_none()
        && scan.search.is_none()
        && scan.top.is_none()
        && !scan.has_groups();

    // FOR KEY SHARE answers the rows of its snapshot, and an optimistic one is current only for what the search has read.
    let is_plain =
        is_plain && scan.lock.is_some_and(|lock| lock.strength > LockStrength::KeyShared);

    let plan = &cx.state.plan;
    let is_built_in =
        |awaited: &Awaited| matches!(awaited, Awaited::Call(call) if call.code.is_none());
    is_short && is_plain && plan.awaited.iter().all(is_built_in) && source(&plan.root).id == node.id
}

/// The first operator that may read.
fn source(node: &PhysicalPlan) -> &PhysicalPlan {
    match &node.op {
        Op::Project { input, .. } | Op::Limit { input, .. } => source(input),
        Op::Update(update) => source(&update.input),
        Op::Delete(delete) => source(&delete.input),
        _ => node,
    }
}

impl ScanOp {
    /// Finds and locks all rows, or leaves the scan as it was.
    pub(super) async fn lock_optimistically(
        &mut self,
        scan: &Scan,
        lock: RowLock,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let (Some(floor), Some(work)) = (cx.state.search_floor, &mut self.plan) else {
            return Ok(());
        };
        let is_one_read = work.spans.len() <= 1 && work.keys.len() <= BATCH_ROWS;
        if !is_one_read || self.left == Some(0) {
            return Ok(());
        }
        let Some(mut search) = ViewScope::search(cx, floor) else { return Ok(()) };
        let cx = &mut *search;
        let (keys, spans) = (std::mem::take(&mut work.keys), std::mem::take(&mut work.spans));

        self.is_searching = true;
        let found = self.find_all(scan, keys.clone().into(), spans.front().cloned(), cx).await;
        self.is_searching = false;

        match found {
            Ok(true) => {
                cx.txn.pin_search();
                self.lock_next(scan, lock, cx).await
            }
            Ok(false) | Err(ExecError::Kv(KvError::WriteConflict { .. })) => {
                self.unlocked.clear();
                self.ready.clear();
                self.keys.clear();
                if let Some(work) = &mut self.plan {
                    (work.keys, work.spans) = (keys, spans);
                }
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Queues rows for their locks. False unless these are all, and may be locked in one step.
    async fn find_all(
        &mut self,
        scan: &Scan,
        keys: Vec<Key>,
        span: Option<Span>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        match span {
            Some(span) => {
                if !self.local_page(scan, &span, cx).await? {
                    self.page(scan, TxnScan::forward(span), cx).await?;
                }
            }
            None => {
                self.keys = keys;
                self.points(scan, cx).await?;
            }
        }

        let Some(work) = &self.plan else { return mismatch() };
        let most = if cx.state.is_paced(self.id) { 1 } else { BATCH_ROWS };
        Ok(work.spans.is_empty() && self.unlocked.len() <= most)
    }
}
