//! Stored rows with large values, of which only a portion is fetched at a time.
//!
//! **Rows keep their order**: while some wait, all later ones do, and the scan reads and locks no more.

use super::ScanOp;
use crate::errors::ExecResult;
use crate::large_values::{portion, read_by, resolve_scanned, values_of};
use crate::state::Cx;
use base::Key;
use base::chunks::has_references;
use bytes::Bytes;
use plan::physical::Scan;

/// What is left to do with rows once they have their values.
#[derive(Clone, Copy)]
pub(super) enum Remaining {
    /// The work of the fragment, which the shards have not run.
    Fragment,
    /// The conditions; with `recheck` also the one that led to the key.
    Conditions { recheck: bool },
    /// They are locked, and have satisfied the conditions.
    Nothing,
}

pub(super) type StoredRows = (Vec<(Key, Bytes)>, Remaining);

impl ScanOp {
    /// Takes rows that come behind all others so far. A single one is taken at once, unless others are ready.
    pub(super) async fn take_rows(
        &mut self,
        scan: &Scan,
        (rows, remaining): StoredRows,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let is_large = || rows.iter().any(|(_, row)| has_references(row));
        if !self.portioned.is_empty() || !self.ready.is_empty() && is_large() {
            self.portioned.push_back((rows, remaining));
            return Ok(());
        }
        self.take_portion(scan, (rows, remaining), cx).await
    }

    /// Takes the first of some rows that come before all that wait.
    pub(super) async fn take_portion(
        &mut self,
        scan: &Scan,
        (mut rows, remaining): StoredRows,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if rows.iter().any(|(_, row)| has_references(row)) {
            let rest = rows.split_off(portion(&rows, &read_by(scan))?);
            if !rest.is_empty() {
                self.portioned.push_front((rest, remaining));
            }
            resolve_scanned(scan, values_of(&mut rows), cx.txn).await?;
        }

        match remaining {
            Remaining::Fragment => Box::pin(self.take_resolved(scan, rows, cx)).await,
            Remaining::Conditions { recheck } => {
                let batch = self.decoder.decode(rows, &mut cx.state.pool)?;
                self.keep_matching(scan, batch, recheck, cx).await
            }
            Remaining::Nothing => {
                let batch = self.decoder.decode(rows, &mut cx.state.pool)?;
                self.ready
                    .extend((batch.rows > 0).then(|| cx.state.pool.project(batch, &scan.emit)));
                Ok(())
            }
        }
    }
}
