//! Objects are locked before they change.

use super::Ddl;
use crate::session::errors;
use crate::session::query::catalog_changed;
use catalog::{Descriptor, Oid, Table, TableKind, store};
use std::sync::Arc;
use types::{BUILT_IN_MAX, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Waits for others that are changing the object, and reads it as it is then.
    pub(crate) async fn lock(&mut self, oid: Oid) -> SqlResult<Descriptor> {
        self.check_not_built_in(oid)?;

        // A fence that is taken later must not wait for a session that waits for this lock.
        self.locked.push(oid);
        let locked = store::lock(&mut self.tx.txn, oid).await;
        let locked = locked.map_err(|error| errors::from_catalog(error, &self.view.catalog))?;
        match locked {
            // A node with a newer version has made the object.
            Some(Descriptor::Unknown(object)) => {
                let message =
                    format!("\"{}\" is of a kind that this node does not know", object.name);
                Err(SqlError::not_supported(message).with_hint("Use a node with a newer version."))
            }
            found => found.ok_or_else(catalog_changed),
        }
    }

    /// Built-in objects have no descriptors that could be changed.
    fn check_not_built_in(&self, oid: Oid) -> SqlResult<()> {
        let message = match self.view.catalog.object(oid) {
            Some(Descriptor::Table(table)) if table.kind == TableKind::Virtual => {
                format!("permission denied: \"{}\" is a system catalog", table.name)
            }
            Some(Descriptor::Schema(schema)) if schema.database == 0 => {
                format!("permission denied for schema {}", schema.name)
            }
            Some(object @ (Descriptor::View(_) | Descriptor::Type(_))) if oid <= BUILT_IN_MAX => {
                format!("permission denied: \"{}\" is a system catalog", object.name())
            }
            _ => return Ok(()),
        };
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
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
        let reason = if self.tx.firing.contains(&table.oid) {
            "it is being used by active queries in this session"
        } else if self.tx.deferred.concerns(table.oid) {
            "it has pending trigger events"
        } else {
            return Ok(());
        };
        let message = format!("cannot {command} \"{}\" because {reason}", table.name);
        Err(SqlError::new(sqlstate::OBJECT_IN_USE, message))
    }
}
