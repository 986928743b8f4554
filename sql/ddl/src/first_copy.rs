//! New storage for the first copy of an imported table (`docs/design/jobs.md#first-copy-of-a-subscription`).
//!
//! **Its commit is that of a TRUNCATE and a COPY, under the same lock.** But that lock is taken only after the load, which may
//! take hours. Until then a weaker one keeps the table empty.

use super::Ddl;
use catalog::layout::row_span;
use catalog::{Descriptor, Oid, Table, TableKind, TableLock};
use sql::state::errors::is_catalog_changed;
use txn::{Isolation, TxnScan};
use types::SqlResult;

impl Ddl<'_> {
    /// False if the table keeps its storage.
    pub(super) async fn renew_if_empty(&mut self, oid: Oid) -> SqlResult<bool> {
        self.fence_as(oid, TableLock::Exclusive).await?;
        let old = self.lock_table(oid).await?;

        // An unfinished build goes on only in the storage that it has begun with.
        let is_plain = old.kind == TableKind::Ordinary
            && !old.is_partitioned()
            && old.indexes.iter().all(|index| index.is_valid());
        if !is_plain || self.has_committed_row(&old).await? {
            return Ok(false);
        }

        // To older snapshots, slots and the undo, a truncation says that the new storage has none of the old rows.
        let mut new = Table { truncations: old.truncations + 1, ..(*old).clone() };
        self.move_storage(&mut new).await?;
        self.put(&Descriptor::Table(old), new.into()).await?;
        Ok(true)
    }

    pub(super) async fn fence_readers(&mut self, oid: Oid) -> SqlResult<()> {
        let lock = TableLock::AccessExclusive;
        match self.fence_as(oid, lock).await {
            // Other copies commit meanwhile. The load rests on nothing that refers to its table, and cannot run again.
            Err(error) if is_catalog_changed(&error) && self.has_fenced(oid, lock) => Ok(()),
            fenced => fenced,
        }
    }

    async fn has_committed_row(&mut self, table: &Table) -> SqlResult<bool> {
        let mut reader = self.shared.engine.client().begin(Isolation::RepeatableRead, true);
        let mut next = Some(row_span(table));
        while let Some(span) = next {
            let page = reader.scan(TxnScan { limit_rows: 1, ..TxnScan::forward(span) }).await;
            let page = page.map_err(|error| self.kv(error))?;
            if !page.rows.is_empty() {
                return Ok(true);
            }
            next = page.resume;
        }
        Ok(false)
    }
}
