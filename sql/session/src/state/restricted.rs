//! What code may not do while it runs for another role than the session's: it would leave something that the session
//! then uses with its own rights.

use super::session_state::SessionState;
use crate::access::refused;
use catalog::{CatalogSnapshot, Descriptor, TypeBody};
use grammar::ast::{SessionCommand, Statement};
use types::{SqlError, SqlResult};

/// The error for something that a security-restricted operation cannot do.
pub(crate) fn cannot(what: &str) -> SqlError {
    refused(format!("cannot {what} within security-restricted operation"))
}

impl SessionState {
    /// True within maintenance and a subscriber's changes, and while a job acts for a role that it distrusts.
    pub(crate) fn is_restricted(&self) -> bool {
        let identity = self.identity();
        identity.is_restricted || self.distrusts(identity.current)
    }

    /// Fails there for the commands that PostgreSQL refuses.
    pub(crate) fn check_unrestricted(&self, statement: &Statement) -> SqlResult<()> {
        let command = match statement {
            Statement::Listen(_) => "LISTEN",
            Statement::Unlisten(_) => "UNLISTEN",
            Statement::Session(SessionCommand::Prepare { .. }) => "PREPARE",
            Statement::Session(SessionCommand::Deallocate(_)) => "DEALLOCATE",
            Statement::Session(SessionCommand::Close(_)) => "CLOSE",
            Statement::Session(SessionCommand::Discard(_)) => "DISCARD",
            _ => return Ok(()),
        };
        if self.is_restricted() { Err(cannot(&format!("execute {command}"))) } else { Ok(()) }
    }

    /// Fails there for a new temporary relation, which would hide a table from the session.
    pub fn check_new_object(
        &self,
        catalog: &CatalogSnapshot,
        object: &Descriptor,
    ) -> SqlResult<()> {
        let is_relation = match object {
            Descriptor::Table(_) | Descriptor::View(_) | Descriptor::Sequence(_) => true,
            Descriptor::Type(ty) => matches!(ty.body, TypeBody::Composite(_)),
            _ => false,
        };
        if !is_relation || !self.is_restricted() {
            return Ok(());
        }

        match catalog.schema(object.header().schema) {
            Some(own) if own.name == self.temp_schema_name() => {
                Err(cannot("create temporary table"))
            }
            _ => Ok(()),
        }
    }

    /// Subscribers and jobs refuse DDL too while they act for another role.
    pub(crate) fn check_not_confined(&self, command: &str) -> SqlResult<()> {
        let identity = self.identity();
        if self.is_subscriber() && identity.is_restricted || self.distrusts(identity.current) {
            return Err(cannot(&format!("execute {command}")));
        }
        Ok(())
    }
}
