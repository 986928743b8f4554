//! Binding waits for DDL that has locked the tables of a statement, as in PostgreSQL.
//!
//! A driver prepares `SELECT * FROM t` while `ALTER TABLE t ADD …` is under way. If only Execute waited, the statement would
//! have been described with the old columns, and fail with 0A000 once the table has the new ones. A statement that
//! names the new column would fail at once.

use super::Session;
use crate::locks::fence_wait;
use crate::prepare::planning::{CachedPlan, relations_bound};
use crate::prepare::prepared::Statement;
use crate::state::cancel::interruptible;
use crate::transaction::{self, State, Transaction};
use bytestring::ByteString;
use catalog::{Fence, Oid, TableLock};
use grammar::ast;
use std::sync::Arc;
use txn::Isolation;
use types::{SqlError, SqlResult};

impl Session {
    /// Answers the new statement of a Parse message, or after a wait the one that its text gives then.
    pub(super) async fn prepared_after_ddl(
        &mut self,
        mut statement: Arc<Statement>,
        (name, sql, params): (&str, &ByteString, &[Oid]),
    ) -> SqlResult<Arc<Statement>> {
        while let Some(relation) = self.locked_relation(&statement) {
            self.await_readable(relation, sql).await?;
            statement = self.prepared(name, sql, params).await?;
        }
        Ok(statement)
    }

    /// After a statement could not be planned: answers its plan if DDL that was under way makes it valid.
    pub(super) async fn plan_after_ddl(
        &mut self,
        statement: &Statement,
        error: SqlError,
    ) -> SqlResult<Arc<CachedPlan>> {
        match &statement.ast {
            Some(ast) if self.await_ddl(statement, ast).await? => self.current_plan(statement),
            _ => Err(error),
        }
    }

    /// Waits for DDL on the relations of a tree that is, or is a part of, this statement. False if there was none.
    pub(super) async fn await_ddl(
        &mut self,
        statement: &Statement,
        ast: &ast::Statement,
    ) -> SqlResult<bool> {
        let mut has_waited = false;
        while !self.view().catalog.fences().is_empty() {
            let (view, settings) = (self.view(), self.settings());
            let relations =
                relations_bound(&view, ast, &statement.sql, &statement.declared, &settings);
            let Some(relation) = self.first_locked(relations.into_iter()) else { break };
            self.await_readable(relation, &statement.text).await?;
            has_waited = true;
        }
        Ok(has_waited)
    }

    fn locked_relation(&mut self, statement: &Statement) -> Option<Oid> {
        let planned = statement.known_plan(&self.view())?;
        self.first_locked(planned.needs.accesses().iter().map(|access| access.relation))
    }

    /// The first of these that another session keeps readers out of.
    fn first_locked(&mut self, mut relations: impl Iterator<Item = Oid>) -> Option<Oid> {
        let view = self.view();
        let wanted = Fence { owner: self.shared.fence_owner(), lock: TableLock::AccessShare };
        let held = |relation| match &self.state {
            State::Implicit(open) | State::Block(open) => open.locks_on(relation),
            _ => Vec::new(),
        };
        relations.find(|oid| view.catalog.in_the_way_of(*oid, wanted, &held(*oid)).is_some())
    }

    /// `pg_stat_activity` shows the session as active with this text meanwhile, also in Parse.
    async fn await_readable(&mut self, relation: Oid, text: &ByteString) -> SqlResult<()> {
        let is_active = self.info.activity.lock().state == "active";
        if is_active {
            return self.await_fences(relation).await;
        }

        self.begin_activity(text);
        let outcome = self.await_fences(relation).await;
        self.end_activity();
        outcome
    }

    async fn await_fences(&mut self, relation: Oid) -> SqlResult<()> {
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
