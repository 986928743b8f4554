//! Objects are locked before they change.

use super::Ddl;
use super::messages::system_catalog;
use catalog::{Descriptor, Oid, Table, TableKind, TableLock, store};
use sql::access::refused;
use sql::state::errors::catalog_changed;
use std::sync::Arc;
use types::{BUILT_IN_MAX, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Waits for others that are changing the object, and reads it as it is then.
    pub(crate) async fn lock(&mut self, oid: Oid) -> SqlResult<Descriptor> {
        self.check_not_built_in(oid)?;

        // The callers know which fence a change of a table needs. GRANT needs none.
        if self.view.catalog.table(oid).is_none() {
            self.await_fence(oid, TableLock::AccessShare).await?;
        }

        // A fence that is taken later must not wait for a session that waits for this lock.
        self.locked.push(oid);
        let found = self.lock_descriptor(oid).await;
        self.check_locked(oid)?;
        found
    }

    /// The same without keeping the lock.
    pub(super) async fn await_changes(&mut self, oid: Oid) -> SqlResult<Descriptor> {
        let savepoint = self.tx.txn.savepoint();
        let found = self.lock_descriptor(oid).await;
        let unlocked = self.tx.txn.rollback_to(savepoint).await;
        self.tx.txn.release(savepoint);

        let found = found?;
        unlocked.map_err(|error| self.catalog_error(error.into()))?;
        Ok(found)
    }

    async fn lock_descriptor(&mut self, oid: Oid) -> SqlResult<Descriptor> {
        let locked = store::lock(&mut self.tx.txn, oid).await;
        let locked = locked.map_err(|error| self.catalog_error(error))?;

        // The statement goes on to plan queries over the object, which must find it as it is now.
        let known = self.view().catalog.object(oid).map(|known| known.header().version);
        let version = locked.as_ref().map(|found| found.header().version);
        if known.is_some_and(|known| version.is_none_or(|version| known < version)) {
            self.catch_up().await?;
            self.view_version = u64::MAX;
        }

        match locked {
            // A node with a newer version has made the object.
            Some(Descriptor::Unknown(object)) => Err(unknown_kind(&object.name)),
            found => found.ok_or_else(catalog_changed),
        }
    }

    /// Built-in objects have no descriptors that could be changed.
    pub(super) fn check_not_built_in(&self, oid: Oid) -> SqlResult<()> {
        match self.view.catalog.object(oid) {
            Some(Descriptor::Table(table)) if table.kind == TableKind::Virtual => {
                Err(system_catalog(&table.name))
            }
            Some(Descriptor::Schema(schema)) if schema.database == 0 => {
                Err(refused(format!("permission denied for schema {}", schema.name)))
            }
            Some(object @ (Descriptor::View(_) | Descriptor::Type(_))) if oid <= BUILT_IN_MAX => {
                Err(system_catalog(object.name()))
            }
            _ => Ok(()),
        }
    }

    /// Locks a table.
    pub(crate) async fn lock_table(&mut self, oid: Oid) -> SqlResult<Arc<Table>> {
        match self.lock(oid).await? {
            Descriptor::Table(table) => Ok(table),
            other => Err(SqlError::internal(format!("\"{}\" is not a table", other.name()))),
        }
    }

    /// What a statement still writes to, and what deferred constraints have yet to look at, must not
    /// change before they are done.
    pub(crate) fn check_settled(&self, command: &str, table: &Table) -> SqlResult<()> {
        let is_rewritten = self.tx.rewritten.iter().any(|own| own.oid == table.oid);
        if is_rewritten || self.tx.firing.contains(&table.oid) {
            Err(in_use(command, table, IS_QUERIED))
        } else if self.tx.deferred.concerns(table.oid) {
            Err(in_use(command, table, "it has pending trigger events"))
        } else {
            Ok(())
        }
    }

    /// Nor may the table of an open cursor: WHERE CURRENT OF would miss its row.
    pub(crate) fn check_unused(&self, command: &str, table: &Table) -> SqlResult<()> {
        match !table.is_partitioned() && self.shared.has_cursor_on(table.oid) {
            true => Err(in_use(command, table, IS_QUERIED)),
            false => self.check_settled(command, table),
        }
    }
}

const IS_QUERIED: &str = "it is being used by active queries in this session";

fn in_use(command: &str, table: &Table, reason: &str) -> SqlError {
    let message = format!("cannot {command} \"{}\" because {reason}", table.name);
    SqlError::new(sqlstate::OBJECT_IN_USE, message)
}

fn unknown_kind(name: &str) -> SqlError {
    SqlError::not_supported(format!("\"{name}\" is of a kind that this node does not know"))
        .with_hint("Use a node with a newer version.")
}
