//! Tells of each database whether one of its large objects has a comment.
//!
//! Such a comment lies with its object. Drivers join `pg_description` whenever they list columns, and must not wait for a scan
//! of millions of objects. So the first COMMENT ON LARGE OBJECT leaves a note in the database. Release 0.3.1 leaves none, and
//! the lack of a note says nothing until all nodes are newer and one of them has looked at the objects.

use crate::pending::CatalogChanges;
use crate::{Catalog, CatalogError, large_objects, store};
use base::Version;
use schema::descriptor::{Database, Descriptor, Oid};
use std::sync::Arc;
use txn::{Isolation, Txn};

impl Catalog {
    /// Looks at the databases that an earlier release has made or backed up. Several nodes may try at once.
    pub async fn note_comments(self: &Arc<Self>) -> Result<(), CatalogError> {
        let (client, catalog) = (self.client(), self.current());
        if client.active_version() < Version::LARGE_OBJECT_COMMENTS || self.is_standby() {
            return Ok(());
        }

        for database in catalog.databases().filter(|database| !database.notes_comments) {
            let mut txn = client.begin(Isolation::ReadCommitted, false);
            match note(&mut txn, database.oid).await {
                Ok(changes) if !changes.is_empty() => self.commit(txn, &changes).await?,
                other => {
                    txn.rollback().await;
                    other?;
                }
            }
        }
        Ok(())
    }
}

/// A transaction that makes the first comment locks the descriptor too, and leaves its own note.
async fn note(txn: &mut Txn, oid: Oid) -> Result<CatalogChanges, CatalogError> {
    let mut changes = CatalogChanges::default();
    if let Some(old) = store::lock(txn, oid).await?
        && let Descriptor::Database(database) = &old
        && !database.notes_comments
    {
        let mut new = Database { notes_comments: true, ..Database::clone(database) };
        new.has_large_object_comments |= !large_objects::commented(txn, oid).await?.is_empty();
        store::replace(txn, &mut changes, &old, new.into()).await?;
    }
    Ok(changes)
}
