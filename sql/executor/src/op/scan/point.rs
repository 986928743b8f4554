//! The row of an UPDATE or DELETE by primary key. Such a statement reads nothing else, so it needs no snapshot: the lock
//! reads the newest version.

use super::ScanOp;
use crate::errors::ExecResult;
use crate::large_values::resolve_scanned;
use crate::rows::filters;
use crate::state::Cx;
use base::Key;
use base::api::lock::LockWait;
use plan::Batch;
use plan::logical::RowLock;
use plan::physical::{Locking, Scan};
use std::slice::from_ref;
use txn::{LockMethod, RowLockRequest, TxnLocked};

impl ScanOp {
    /// Locks the row, and gives it if it satisfies the conditions.
    pub(super) async fn lock_point(
        &mut self,
        scan: &Scan,
        lock: RowLock,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let Some(key) = self.points.pop_front() else {
            return Ok(None);
        };
        cx.state.count_read(self.id, scan, 1);

        // Only a row that satisfies the conditions is waited for.
        let mut tested = None;
        if filters(scan).next().is_some() {
            let candidate = cx.txn.read_candidate(key.clone(), lock.mode()).await?;
            let mut value = candidate.value.clone();
            resolve_scanned(scan, value.as_mut(), cx.txn).await?;
            match self.matching(scan, key.clone(), value.as_deref(), cx)? {
                Some(row) if candidate.is_locked => return Ok(Some(row)),
                Some(row) => tested = Some((candidate.value, row)),
                None => return Ok(candidate.reject(cx.txn).await.map(|()| None)?),
            }
        }

        let mut request = RowLockRequest::new(from_ref(&key), lock.strength, LockWait::Block);
        request.mode.accepts_proposed = self.method.locking == Locking::Blind;
        let mut value = match cx.txn.lock_rows(request.by(LockMethod::Point)).await?.pop() {
            Some(TxnLocked::Held { value, .. }) => value,
            _ => None,
        };
        match tested {
            Some((seen, row)) if seen == value => Ok(Some(row)),
            _ => {
                resolve_scanned(scan, value.as_mut(), cx.txn).await?;
                self.matching(scan, key, value.as_deref(), cx)
            }
        }
    }

    /// What the scan emits of a row that satisfies its conditions.
    fn matching(
        &mut self,
        scan: &Scan,
        key: Key,
        value: Option<&[u8]>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<Option<Batch>> {
        let Some(value) = value.filter(|_| !cx.txn.is_hidden(&key)) else { return Ok(None) };
        let mut row = self.decoder.decode([(key, value)], &mut cx.state.pool)?;
        for filter in filters(scan) {
            row = cx.plain_filter(filter, row)?;
        }
        Ok((row.rows > 0).then(|| cx.state.pool.project(row, &scan.emit)))
    }
}
