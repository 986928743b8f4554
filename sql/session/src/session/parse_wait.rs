//! Parse waits for DDL that has locked the tables of a query, as in PostgreSQL.
//!
//! A driver prepares `SELECT * FROM t` while `ALTER TABLE t ADD …` is under way. If only Execute waited, the statement would
//! have been described with the old columns, and fail with 0A000 once the table has the new ones.

use super::Session;
use crate::locks::fence_wait;
use crate::prepare::prepared::Statement;
use crate::state::cancel::interruptible;
use crate::transaction::{self, State, Transaction};
use bytestring::ByteString;
use catalog::{Fence, Oid, TableLock};
use std::sync::Arc;
use txn::Isolation;
use types::SqlResult;

impl Session {
    /// Answers the new statement of a Parse message, or after a wait the one that its text gives then.
    pub(super) async fn prepared_after_ddl(
        &mut self,
        mut statement: Arc<Statement>,
        (name, sql, params): (&str, &ByteString, &[Oid]),
    ) -> SqlResult<Arc<Statement>> {
        while let Some(relation) = self.locked_relation(&statement) {
            self.await_readable(relation).await?;
            statement = self.prepared(name, sql, params).await?;
        }
        Ok(statement)
    }

    /// A relation of a statement with a result that another session keeps readers out of.
    fn locked_relation(&mut self, statement: &Statement) -> Option<Oid> {
        let view = self.view();
        let planned = statement.known_plan(&view).filter(|planned| planned.fields.is_some())?;
        let wanted = Fence { owner: self.shared.fence_owner(), lock: TableLock::AccessShare };
        let held = |relation| match &self.state {
            State::Implicit(open) | State::Block(open) => open.locks_on(relation),
            _ => Vec::new(),
        };

        let mut relations = planned.needs.accesses().iter().map(|access| access.relation);
        relations.find(|oid| view.catalog.in_the_way_of(*oid, wanted, &held(*oid)).is_some())
    }

    async fn await_readable(&mut self, relation: Oid) -> SqlResult<()> {
        let (shared, mut own) = (self.shared.clone(), None);
        let transaction = match &mut self.state {
            State::Implicit(open) | State::Block(open) => open,
            _ => {
                let (level, now) = (Isolation::ReadCommitted, shared.now_micros());
                let txn = transaction::begin(&shared, &shared.guc.lock(), level);
                own.insert(Box::new(Transaction::new(&shared, txn, level, true, now)))
            }
        };
        let wait = fence_wait::wait(&shared, transaction, relation, TableLock::AccessShare);
        interruptible(&shared.cancel, shared.engine.clock(), wait).await
    }
}
