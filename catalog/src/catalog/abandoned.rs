//! Whether a plan has read storage that DDL had abandoned.
//!
//! Readers do not keep DDL out. A statement is planned first and draws its snapshot afterwards, and in
//! between, which a pause makes long, an index may be dropped or a table rewritten. The old keys are then
//! kept up no more, and soon deleted. **So the rows count only if the descriptors at the snapshot still
//! name their storage.** Mostly that is known without a read.

use super::Catalog;
use crate::{CatalogError, store};
use base::{KvError, Timestamp};
use schema::CatalogSnapshot;
use schema::descriptor::{Descriptor, Index, Table};
use txn::Isolation;

impl Catalog {
    /// True if no storage that this snapshot names was abandoned up to now. DDL that abandons some has made its
    /// fence known before.
    pub fn is_undisturbed(&self, planned: &CatalogSnapshot) -> bool {
        planned.fences().is_empty() && self.has_lease() && self.current_id() == planned.base_id()
    }

    /// True if at this timestamp one of the tables had lost its storage or one of its indexes.
    pub async fn has_abandoned(
        &self,
        tables: &[&Table],
        at: Timestamp,
    ) -> Result<bool, CatalogError> {
        let mut txn = self.client.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(at);
        let stored =
            match store::read(&mut txn, &tables.iter().map(|table| table.oid).collect()).await {
                // A leader has picked the time of its last write, so nothing was changed or deleted there.
                Err(CatalogError::Kv(KvError::SnapshotTooOld { .. })) => return Ok(false),
                stored => stored?,
            };

        for planned in tables {
            let is_abandoned = match stored.get(&planned.oid) {
                Some(Some(Descriptor::Table(then))) => {
                    then.version > planned.version && !keeps_storage(planned, then)
                }
                // It was dropped before, or made after a snapshot that a leader has picked.
                _ => {
                    self.adopt(at, None).await?;
                    self.current().table(planned.oid).is_none()
                }
            };
            if is_abandoned {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn keeps_storage(old: &Table, new: &Table) -> bool {
    let is_kept = |id| new.index(id).is_some_and(Index::takes_entries);
    let mut read = old.indexes.iter().filter(|index| index.is_readable());
    new.storage_id == old.storage_id && read.all(|index| is_kept(index.id))
}
