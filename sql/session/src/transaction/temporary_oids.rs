//! Lends OIDs to a session's temporary objects, and takes them back when a transaction ends
//! (`docs/design/catalog.md#oid-reuse`).

use super::Transaction;
use crate::state::errors;
use crate::state::session_state::SessionState;
use base::layout::{PRIMARY_INDEX, table_span};
use base::{BoxFuture, KvResult};
use catalog::{Descriptor, Garbage, Oid, garbage};
use std::collections::BTreeSet;
use txn::{Txn, TxnScan};
use types::SqlResult;

/// Lower OIDs are used once: a cluster with little churn does not pay for reuse.
const FIRST_REUSED_OID: Oid = 1 << 18;

/// Larger storage is left to the sweeper.
const DELETED_KEYS_MAX: u64 = 2000;

impl SessionState {
    /// True for an OID that will be reused after its object.
    pub fn is_lent(&self, oid: Oid) -> bool {
        self.lent_oids.lock().contains(&oid)
    }

    /// Keeps storage from reuse: a load or a sweeper may write there at any later time.
    pub fn retire_storage(&self, storage: u32) {
        self.lent_oids.lock().remove(&storage);
    }

    /// It is certain that no descriptor has these OIDs.
    pub(crate) fn release_oids(&self, oids: Vec<Oid>) {
        for oid in oids {
            if self.lent_oids.lock().remove(&oid) {
                self.sequences.lock().current.remove(&oid);
                self.engine.oid_pool.lock().release(oid);
            }
        }
    }
}

impl Transaction {
    /// An OID for a temporary object of the session, or for its part or storage.
    #[inline(never)]
    pub fn temporary_oid<'a>(
        &'a mut self,
        shared: &'a SessionState,
    ) -> BoxFuture<'a, SqlResult<Oid>> {
        Box::pin(async move {
            let (engine, catalog) = (&shared.engine, shared.engine.catalog().current());
            let reused = engine
                .reused_oid()
                .await
                .inspect_err(|error| tracing::debug!(%error, "some OIDs are not reused"));
            let oid = match reused {
                Ok(Some(oid)) => oid,
                _ => engine.new_oid(&catalog).await?,
            };

            if oid >= FIRST_REUSED_OID {
                shared.lent_oids.lock().insert(oid);
                self.drawn_oids.push(oid);
            }
            Ok(oid)
        })
    }

    /// Just before the commit: finds the lent OIDs that it will leave unused, and empties the storage among them.
    #[inline(never)]
    pub(crate) fn free_temporary_oids<'a>(
        &'a mut self,
        shared: &'a SessionState,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            if shared.lent_oids.lock().is_empty() {
                return Ok(());
            }
            let before = shared.engine.catalog().current();
            let (after, changed) = (self.changes.over(&before), self.changes.changed());
            let mut unused: BTreeSet<Oid> = self.drawn_oids.iter().copied().collect();
            let mut storages = self.new_storages.clone();

            for &oid in &changed {
                unused.extend(before.object(oid).into_iter().flat_map(oids_of));
                let Some(table) = before.table(oid) else { continue };
                storages.push(table.storage_id);

                // A CASCADE of another session may have left an index to the sweeper.
                if (PRIMARY_INDEX + 1..table.next_index).any(|id| table.index(id).is_none()) {
                    shared.retire_storage(table.storage_id);
                }
            }
            let used: BTreeSet<Oid> =
                changed.iter().filter_map(|oid| after.object(*oid)).flat_map(oids_of).collect();
            unused.retain(|oid| !used.contains(oid) && shared.is_lent(*oid));
            storages.retain(|storage| unused.contains(storage));

            for storage in storages {
                let is_deleted = delete_small_storage(&mut self.txn, storage).await;
                if !is_deleted.map_err(|error| errors::from_kv(error, &after))? {
                    shared.retire_storage(storage);
                }
            }
            self.freed_oids = unused.into_iter().collect();
            Ok(())
        })
    }
}

/// Those of an object, its parts and its storage.
fn oids_of(object: &Descriptor) -> impl Iterator<Item = Oid> + use<> {
    let storage = match object {
        Descriptor::Table(table) => Some(table.storage_id),
        Descriptor::Sequence(sequence) => Some(sequence.storage_id),
        _ => None,
    };
    object.parts().into_iter().chain([object.oid()]).chain(storage)
}

/// Deletes abandoned keys in the place of the sweeper. False unless one page has them all.
async fn delete_small_storage(txn: &mut Txn, storage: u32) -> KvResult<bool> {
    txn.begin_statement(false);
    let request = TxnScan { limit_rows: DELETED_KEYS_MAX, ..TxnScan::forward(table_span(storage)) };
    let page = txn.scan(request).await?;
    if page.resume.is_some() || page.rows.len() as u64 > DELETED_KEYS_MAX {
        return Ok(false);
    }

    page.rows.into_iter().for_each(|(key, _)| txn.delete_unconditional(key));
    garbage::forget(txn, &Garbage { storage, index: None, table: storage });
    Ok(true)
}
