//! Which definition a relation has at a timestamp (`docs/design/catalog.md#definitions-of-a-snapshot`).
//!
//! A snapshot may be older than a transaction's pin, and a paused node may lose its pins. So a plan may be younger or older than its
//! snapshot. **Rows count only under a descriptor that fits the one at the snapshot.** Mostly that is known without a read, because
//! DDL has made its fence known before it commits.

use super::Catalog;
use crate::{CatalogError, Garbage, store};
use base::Timestamp;
use schema::descriptor::{Descriptor, Oid, Table};
use schema::{CatalogSnapshot, FenceOwner};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use txn::{Isolation, Txn};

impl Catalog {
    /// True if no definition of this snapshot has changed up to now.
    pub fn is_undisturbed(&self, planned: &CatalogSnapshot) -> bool {
        planned.fences().is_empty() && self.has_lease() && self.current_id() == planned.base_id()
    }

    /// True if the process knows of no change of a table after this time.
    pub fn is_unchanged_since(&self, at: Timestamp) -> bool {
        self.last_change.load(Ordering::Acquire) <= at.0
    }

    /// The time of the newest change that this process knows.
    pub fn last_change(&self) -> Timestamp {
        Timestamp(self.last_change.load(Ordering::Acquire))
    }

    /// An object whose storage and meaning have certainly been the same from a time up to now. Of a function only the present is
    /// known. `own`: a session whose fences do not count.
    pub fn settled(&self, object: Oid, since: Timestamp, own: FenceOwner) -> Option<Descriptor> {
        // A lease is granted only after the catalog is loaded, so it comes first.
        let has_lease = self.has_lease();
        let current = self.current.read();
        let mut fences = current.snapshot.fences().get(&object).into_iter().flatten();

        let is_settled = has_lease
            && fences.all(|fence| fence.owner == own)
            && self.history.lock().last_change_of(object) <= since;
        current.snapshot.object(object).filter(|_| is_settled).cloned()
    }

    /// The tables and views that have changed since a time, as the process knew them then.
    pub fn earlier_relations(&self, at: Timestamp) -> BTreeMap<Oid, Descriptor> {
        self.history.lock().relations_at(at)
    }

    /// One of these; `None` if it has not changed, or was made later.
    pub fn earlier_relation(&self, relation: Oid, at: Timestamp) -> Option<Descriptor> {
        self.history.lock().relation_at(relation, at).cloned()
    }

    /// Reads descriptors at a timestamp; `None` for objects that did not exist.
    pub async fn objects_at(
        &self,
        objects: &BTreeSet<Oid>,
        at: Timestamp,
    ) -> Result<BTreeMap<Oid, Option<Descriptor>>, CatalogError> {
        store::read(&mut self.reader_at(at), objects).await
    }

    /// Reads an object's descriptor in a transaction.
    pub async fn read_object(txn: &mut Txn, oid: Oid) -> Result<Option<Descriptor>, CatalogError> {
        Ok(store::read(txn, &[oid].into()).await?.remove(&oid).flatten())
    }

    /// True if the table's storage was being loaded at a timestamp, which then shows a part of its rows.
    pub async fn was_loading(&self, table: &Table, at: Timestamp) -> Result<bool, CatalogError> {
        let note = Garbage { storage: table.storage_id, index: None, table: table.oid };
        Ok(self.reader_at(at).get(&[note.key()]).await?.pop().flatten().is_some())
    }

    fn reader_at(&self, at: Timestamp) -> Txn {
        let mut txn = self.client.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(at);
        txn
    }
}
