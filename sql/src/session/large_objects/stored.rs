//! Large objects by their OIDs, with the rights that each call needs.

use super::{Objects, READ_MAX, invalid, missing};
use crate::access::refused;
use crate::session::errors;
use catalog::acl::{AclKind, held};
use catalog::large_objects::{self as store, Address, LargeObject, SIZE_MAX};
use catalog::{CatalogError, Oid};
use types::{SqlError, SqlResult, sqlstate};

impl Objects<'_> {
    pub(super) fn address(&self, oid: Oid) -> Address {
        Address { database: self.view.shared.database, oid }
    }

    pub(super) fn checked<T>(&self, result: Result<T, CatalogError>) -> SqlResult<T> {
        result.map_err(|error| errors::from_catalog(error, &self.view.catalog))
    }

    pub(super) async fn create(&mut self, wanted: Oid) -> SqlResult<Oid> {
        let oid = match wanted {
            0 => self.view.shared.engine.new_oid(&self.view.catalog).await?,
            wanted => wanted,
        };
        let at = self.address(oid);

        // The lock keeps others from making the same object now.
        let before = store::lock(&mut self.transaction.txn, at).await;
        if self.checked(before)?.is_some() {
            return Err(duplicate(oid));
        }
        let object = LargeObject { owner: self.view.role, ..LargeObject::default() };
        store::save(&mut self.transaction.txn, at, &object);
        Ok(oid)
    }

    pub(super) async fn unlink(&mut self, oid: Oid) -> SqlResult<()> {
        let object = self.locked(oid).await?;
        if !self.view.current().has(object.owner) {
            return Err(refused(format!("must be owner of large object {oid}")));
        }

        // An object that is gone cannot be read under the numbers that it was opened with.
        let mut open = self.view.shared.large_objects.lock();
        open.iter_mut().for_each(|slot| *slot = slot.take().filter(|open| open.oid != oid));
        drop(open);
        let at = self.address(oid);
        store::remove(&mut self.transaction.txn, at, &object);
        Ok(())
    }

    /// The object, if the role has these privileges for it.
    pub(super) async fn found(&mut self, oid: Oid, wanted: u32) -> SqlResult<LargeObject> {
        let at = self.address(oid);
        let found = store::find(&mut self.transaction.txn, at).await;
        let object = self.checked(found)?.ok_or_else(|| missing(oid))?;
        let acting = self.view.current();
        let default = AclKind::LargeObject.default(object.owner);
        let acl = object.acl.as_ref().unwrap_or(&default);
        if acting.is_superuser || held(acl, &|role: Oid| acting.has(role), wanted) == wanted {
            return Ok(object);
        }
        Err(refused(format!("permission denied for large object {oid}")))
    }

    pub(super) async fn locked(&mut self, oid: Oid) -> SqlResult<LargeObject> {
        let at = self.address(oid);
        let found = store::lock(&mut self.transaction.txn, at).await;
        self.checked(found)?.ok_or_else(|| missing(oid))
    }

    pub(super) async fn read(
        &mut self,
        oid: Oid,
        object: &LargeObject,
        from: u64,
        length: u64,
    ) -> SqlResult<Vec<u8>> {
        let at = self.address(oid);
        let length = length.min(READ_MAX);
        let bytes = store::read(&mut self.transaction.txn, at, object, from, length).await;
        self.checked(bytes)
    }

    pub(super) async fn put(&mut self, oid: Oid, from: u64, bytes: &[u8]) -> SqlResult<()> {
        if from + bytes.len() as u64 > SIZE_MAX {
            let message = format!("invalid large object write request size: {}", bytes.len());
            return Err(invalid(message));
        }
        let mut object = self.locked(oid).await?;
        let at = self.address(oid);
        let written = store::write(&mut self.transaction.txn, at, &mut object, from, bytes).await;
        self.checked(written)
    }
}

fn duplicate(oid: Oid) -> SqlError {
    let index = "pg_largeobject_metadata_oid_index";
    let message = format!("duplicate key value violates unique constraint \"{index}\"");
    SqlError::new(sqlstate::UNIQUE_VIOLATION, message)
        .with_detail(format!("Key (oid)=({oid}) already exists."))
}
