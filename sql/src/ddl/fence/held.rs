//! The fences of one transaction.

use super::release::release;
use crate::session::errors;
use crate::session::query::catalog_changed;
use crate::session::shared::Shared;
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use catalog::{Claim, Oid, TableLock, fence};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use txn::Txn;
use types::SqlResult;

/// The fences of one transaction. They go with its commit, and not before: savepoints do not undo
/// them. Whatever else ends the transaction releases them, in the background if need be.
pub(crate) struct Fences {
    shared: Arc<Shared>,
    /// False as long as it may or may not be taken yet.
    held: BTreeMap<(Oid, TableLock), bool>,
    /// One for each table of `held`.
    claims: BTreeMap<Oid, Claim>,
}

impl Fences {
    pub(crate) fn new(shared: Arc<Shared>) -> Fences {
        Fences { shared, held: BTreeMap::new(), claims: BTreeMap::new() }
    }

    /// Notes a fence before it is taken, so that it is released whatever happens.
    pub(super) fn claim(&mut self, table: Oid, lock: TableLock) {
        let (catalog, owner) = (self.shared.engine.catalog(), self.shared.fence_owner());
        self.claims.entry(table).or_insert_with(|| fence::claim(catalog, table, owner));
        self.held.insert((table, lock), false);
    }

    /// The fence stands, and keeps others out.
    pub(super) fn set_taken(&mut self, table: Oid, lock: TableLock) {
        self.held.insert((table, lock), true);
    }

    /// The epoch of the lease in which the first one was claimed.
    pub(crate) fn epoch(&self) -> Option<LeaseEpoch> {
        self.claims.values().map(Claim::epoch).min().filter(|_| !Bug::FenceNotChecked.is_planted())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    /// True when no other session writes to the table, or has a lock of this kind on it.
    pub(crate) fn has(&self, table: Oid) -> bool {
        let of_table = (table, TableLock::AccessShare)..=(table, TableLock::Definition);
        self.held.range(of_table).any(|((_, lock), is_taken)| *is_taken && lock.is_alone())
    }

    pub(super) fn has_taken(&self, table: Oid, lock: TableLock) -> bool {
        self.held.get(&(table, lock)) == Some(&true)
    }

    /// The tables that have one, or may have.
    pub(crate) fn tables(&self) -> Vec<Oid> {
        let mut tables: Vec<Oid> = self.held.keys().map(|(table, _)| *table).collect();
        tables.dedup();
        tables
    }

    /// Makes the transaction's commit remove those that no other session can have as well. Answers their
    /// tables.
    pub(crate) async fn release_with(&self, txn: &mut Txn) -> SqlResult<Vec<Oid>> {
        let catalog = self.shared.engine.catalog().current();

        // Locks that several sessions can have at once are released after the commit.
        let tables: Vec<Oid> = self.tables().into_iter().filter(|table| self.has(*table)).collect();
        for table in &tables {
            let released = fence::release(txn, *table, self.shared.fence_owner()).await;
            if !released.map_err(|error| errors::from_catalog(error, &catalog))? {
                return Err(catalog_changed());
            }
        }
        Ok(tables)
    }

    /// Those that [`Fences::release_with`] has removed are gone with the commit.
    pub(crate) fn forget_removed(&mut self) {
        let removed: Vec<Oid> = self.tables().into_iter().filter(|t| self.has(*t)).collect();
        self.held.retain(|(table, _), is_taken| !*is_taken || !removed.contains(table));
        self.claims.retain(|table, _| !removed.contains(table));
    }

    /// Removes those that are left after the transaction's end.
    pub(crate) async fn release(&mut self) -> SqlResult<()> {
        self.retain(&BTreeSet::new()).await
    }

    /// Removes all but those of some tables.
    pub(crate) async fn retain(&mut self, used: &BTreeSet<Oid>) -> SqlResult<()> {
        let mut tables = self.tables();
        tables.retain(|table| !used.contains(table));
        if tables.is_empty() {
            return Ok(());
        }

        // Without their claims they protect nothing, also if the release fails.
        self.claims.retain(|table, _| used.contains(table));
        self.held.iter_mut().for_each(|((table, _), is_taken)| *is_taken &= used.contains(table));

        // Every COMMIT comes here, and few have fences: in a box, the others need not make room for it.
        let owner = self.shared.fence_owner();
        Box::pin(release(&self.shared.engine, &tables, owner)).await?;
        self.held.retain(|(table, _), _| used.contains(table));
        Ok(())
    }
}

impl Drop for Fences {
    fn drop(&mut self) {
        if self.held.is_empty() {
            return;
        }
        let (engine, owner) = (self.shared.engine.clone(), self.shared.fence_owner());
        let tables = self.tables();
        self.held.clear();
        self.claims.clear();
        self.shared.engine.clock().spawn(Box::pin(async move {
            if let Err(error) = release(&engine, &tables, owner).await {
                // The next writer finds the fence abandoned.
                tracing::warn!(%error, "fences could not be released");
            }
        }));
    }
}
