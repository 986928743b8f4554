//! Scans skip the spans that their transaction has emptied (`docs/design/transactions.md#deleted-spans`).

use super::scanner::{Part, part_read};
use crate::buffer::Visibility;
use crate::refresh;
use crate::scan_types::TxnScan;
use crate::shortcuts::Shortcut;
use crate::txn::Txn;
use base::{KvError, KvResult, Span, Timestamp};

/// To step over fewer deletions costs less than a refresh.
const DELETIONS_MIN: usize = 32;

impl Txn {
    fn uses_deleted_spans(&self) -> bool {
        self.allows(Shortcut::DeletedSpans) && !self.has_spilled() && !self.hides_some()
    }

    pub(super) fn deleted_head(&self, request: &TxnScan) -> Option<(Span, Timestamp)> {
        self.buffer
            .deleted
            .head(&request.span, request.reverse)
            .filter(|_| self.uses_deleted_spans())
    }

    /// Moves a deleted span up to the snapshot, unless another transaction has written there. Returns the snapshot.
    pub(super) async fn refresh_deleted(
        &mut self,
        span: Span,
        from: Timestamp,
    ) -> KvResult<Timestamp> {
        let to = self.snapshot().await?;
        if from < to {
            match refresh::run(&self.core, self.reading(), vec![span.clone()], from, to).await {
                Ok(()) => self.buffer.deleted.insert(span, to),
                Err(KvError::WriteConflict { .. } | KvError::SnapshotTooOld { .. }) => {
                    self.buffer.deleted.remove(&span)
                }
                Err(error) => return Err(error),
            }
        }
        Ok(to)
    }

    /// Cuts the deleted head off a scan at this timestamp, and counts it as read. False if there is none.
    pub(super) fn skip_deleted(&mut self, request: &mut TxnScan, at: Timestamp) -> bool {
        let Some((head, _)) = self.deleted_head(request).filter(|(_, ts)| *ts == at) else {
            return false;
        };
        self.note_read(&head);
        match request.reverse {
            false => request.span.start = head.end,
            true => request.span.end = head.start,
        }
        true
    }

    /// A scan of `whole` has found no row before this part, which answers `request`.
    pub(super) fn note_deleted(&mut self, whole: &Span, request: &TxnScan, part: &Part) {
        if self.buffer.is_empty() || !self.uses_deleted_spans() {
            return;
        }
        let rest = part.past_deleted.as_ref().unwrap_or(&request.span);
        let head = part_read(whole, request.reverse, Some(rest));
        if self.buffer.range(&head, Visibility::Newest).nth(DELETIONS_MIN).is_some() {
            self.buffer.deleted.insert(head, part.read_ts);
        }
    }
}
