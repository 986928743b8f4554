//! Finds a few rows to lock without a draw (`docs/design/transactions.md#optimistic-snapshots`).
//!
//! **The search is over before the first lock, and its snapshot serves only these locks.** So a search that meets a
//! conflict, or turns out to be long, can be thrown away.

use super::{LockPhase, ScanOp, Source};
use crate::errors::{ExecError, ExecResult};
use crate::state::Cx;
use base::KvError;
use plan::batch::BATCH_ROWS;
use plan::logical::RowLock;
use plan::physical::Scan;
use txn::ViewScope;

impl ScanOp {
    /// Finds and locks all rows, or leaves the scan as it was.
    pub(super) async fn lock_optimistically(
        &mut self,
        scan: &Scan,
        lock: RowLock,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let is_one_read = match self.source {
            Source::Points => self.points.len() <= BATCH_ROWS,
            Source::Spans => self.spans.len() == 1,
            _ => false,
        };
        let Some(floor) = cx.state.search_floor.filter(|_| is_one_read && self.left != Some(0))
        else {
            return Ok(());
        };
        let Some(mut search) = ViewScope::search(cx, floor) else { return Ok(()) };
        let (cx, points, span) = (&mut *search, self.points.clone(), self.spans.front().cloned());

        self.locks.phase = LockPhase::Searching;
        let found = match span {
            Some(_) => self.read_spans(scan, cx).await,
            None => self.read_points(scan, cx).await,
        };
        self.locks.phase = LockPhase::Undecided;

        // All rows have to be found, and to be locked in one step.
        let most = if cx.state.is_paced(self.id) { 1 } else { BATCH_ROWS };
        match found {
            Ok(()) if self.spans.is_empty() && self.locks.unlocked.len() <= most => {
                search.pin_search();
                self.lock_next(scan, lock, &mut search).await
            }
            Ok(()) | Err(ExecError::Kv(KvError::WriteConflict { .. })) => {
                self.locks.reset();
                self.ready.clear();
                self.keys.clear();
                (self.points, self.spans) = (points, span.into_iter().collect());
                Ok(())
            }
            Err(error) => Err(error),
        }
    }
}
