//! Transaction blocks: BEGIN, and the commands that end a block or work with its savepoints.

use super::guc::Guc;
use super::misplaced::failed_block;
use super::prepared::Statement;
use super::session::Session;
use super::shared::Shared;
use super::transaction::{State, Transaction};
use super::{RowSink, classify::Class, ending, names};
use sqlparser::ast::{self, TransactionMode, TransactionModifier};
use std::sync::Arc;
use txn::{Isolation, Txn};
use types::{Severity, SqlError, SqlResult, sqlstate};

impl Session {
    /// A transaction under the session's defaults.
    pub(crate) fn new_transaction(&self) -> Transaction {
        // It begins with its first statement, whose constants, such as `'now'::timestamp`, are known by now.
        let started = self.shared.guc.lock().derived().types.statement_timestamp;
        ending::begin_transaction(&self.shared, started)
    }

    /// Commits, then does what DDL has left to be done.
    pub(crate) async fn commit_transaction(
        &mut self,
        transaction: Box<Transaction>,
    ) -> SqlResult<()> {
        tracing::trace!(target: "statement", "Session::commit_transaction");
        commit_within_budget(&self.shared, transaction).await
    }

    /// Rolls a transaction back and gives up what it holds.
    pub(crate) async fn roll_back(&mut self, transaction: Box<Transaction>) {
        ending::roll_back(&self.shared, transaction).await;
    }

    /// Carries out a statement of the class [`Class::Transaction`].
    pub(super) async fn run_transaction_command<S: RowSink>(
        &mut self,
        statement: &ast::Statement,
        sink: &mut S,
    ) -> SqlResult<()> {
        let tag = match statement {
            ast::Statement::StartTransaction { modes, begin, modifier, .. } => {
                refuse_modifier(modifier.as_ref())?;
                self.begin_block(modes)?;
                if *begin { "BEGIN" } else { "START TRANSACTION" }
            }
            // The parser has PREPARE TRANSACTION as a COMMIT with a modifier.
            ast::Statement::Commit { modifier, .. }
                if grammar::node::is_first_phase(modifier.as_ref()) =>
            {
                self.prepare_block().await?
            }
            ast::Statement::Commit { chain, modifier, .. } => {
                refuse_modifier(modifier.as_ref())?;
                self.commit_block(*chain).await?
            }
            ast::Statement::Rollback { chain, savepoint: None } => {
                self.roll_back_block(*chain).await?
            }
            ast::Statement::Rollback { savepoint: Some(name), .. } => {
                self.roll_back_to(&names::fold(name)).await?;
                "ROLLBACK"
            }
            ast::Statement::Savepoint { name } => {
                self.set_savepoint(names::fold(name))?;
                "SAVEPOINT"
            }
            ast::Statement::ReleaseSavepoint { name } => {
                self.release_savepoint(&names::fold(name))?;
                "RELEASE"
            }
            other => {
                return Err(SqlError::internal(format!("not a transaction command: {other}")));
            }
        };

        // The client hears of changed parameters before the command is complete.
        self.send_reports(sink);
        sink.complete(tag);
        Ok(())
    }

    fn begin_block(&mut self, modes: &[TransactionMode]) -> SqlResult<()> {
        match std::mem::take(&mut self.state) {
            State::Idle => {
                self.state = State::Block(Box::new(self.new_transaction()));
                let applied = self.set_transaction_modes(modes);

                // A BEGIN that fails leaves no block open.
                if applied.is_err() {
                    self.state = State::Idle;
                }
                applied
            }
            // What the query string has done so far becomes part of the block.
            State::Implicit(transaction) => {
                self.state = State::Implicit(transaction);

                // Modes that come too late leave no block open either.
                self.set_transaction_modes(modes)?;
                if let State::Implicit(transaction) = std::mem::take(&mut self.state) {
                    self.state = State::Block(transaction);
                }
                Ok(())
            }
            State::Block(transaction) => {
                self.state = State::Block(transaction);
                self.notice(warning(
                    sqlstate::ACTIVE_SQL_TRANSACTION,
                    "there is already a transaction in progress",
                ));
                self.set_transaction_modes(modes)
            }
            failed => {
                // After an error, a block takes only the commands that end it or return to a
                // savepoint.
                self.state = failed;
                Err(failed_block())
            }
        }
    }

    /// Rolls back whatever is open; the session is idle afterwards.
    pub(super) async fn roll_back_open(&mut self) {
        self.end_portals();
        let open = match std::mem::take(&mut self.state) {
            State::Implicit(open) | State::Block(open) => Some(open),
            State::Failed(failed) => failed.into_transaction().await,
            State::Idle => None,
        };

        if let Some(open) = open {
            Box::pin(self.roll_back(open)).await;
        }
        self.shared.guc.lock().rollback();
    }

    /// In a failed block only its end is accepted.
    pub(super) fn check_not_failed(&self, statement: &Statement) -> SqlResult<()> {
        let is_end = statement.is_empty()
            || (statement.class == Class::Transaction
                && matches!(
                    statement.ast,
                    Some(ast::Statement::Commit { .. } | ast::Statement::Rollback { .. })
                ));
        if self.is_failed() && !is_end { Err(failed_block()) } else { Ok(()) }
    }

    pub(super) fn is_failed(&self) -> bool {
        matches!(self.state, State::Failed(_))
    }

    /// The transaction ends: portals end with it, held cursors stay.
    pub(super) fn end_portals(&mut self) {
        self.shared.portals.retain(|portal| portal.is_held);
    }
}

/// Begins a transaction of the store under the session's settings.
pub(super) fn begin(shared: &Shared, guc: &Guc, isolation: Isolation) -> Txn {
    // A read-only transaction may write to temporary tables and large objects. So its statements are
    // checked, and not what the store is told.
    let mut txn = shared.engine.client().begin(isolation, false);
    txn.set_watch(shared.transaction.rows.clone());
    txn.set_lock_timeout(guc.derived().lock_timeout);
    txn.set_follower_reads(guc.derived().follower_reads);
    txn
}

fn refuse_modifier(modifier: Option<&TransactionModifier>) -> SqlResult<()> {
    match modifier {
        None => Ok(()),
        Some(_) => Err(SqlError::new(sqlstate::SYNTAX_ERROR, "syntax error in BEGIN or COMMIT")),
    }
}

pub(super) fn warning(code: types::SqlState, message: &str) -> SqlError {
    SqlError::new(code, message).with_severity(Severity::Warning)
}

pub(super) fn outside_block(command: &str) -> SqlError {
    SqlError::new(
        sqlstate::NO_ACTIVE_SQL_TRANSACTION,
        format!("{command} can only be used in transaction blocks"),
    )
}

/// Commits if there is memory for it. A commit that has begun cannot be told to stop.
pub(super) async fn commit_within_budget(
    shared: &Arc<Shared>,
    transaction: Box<Transaction>,
) -> SqlResult<()> {
    let _reserved = match types::memory::reserve(transaction.txn.commit_bytes()) {
        Ok(reserved) => reserved,
        Err(refusal) => {
            Box::pin(ending::roll_back(shared, transaction)).await;
            return Err(refusal.into());
        }
    };
    ending::commit(shared, transaction).await
}
