//! Transaction blocks: BEGIN, and the commands that end a block or work with its savepoints.

use super::Session;
use crate::common::names;
use crate::common::sink::RowSink;
use crate::execute::ending;
use crate::execute::two_phase;
use crate::prepare::prepared::Statement;
use crate::state::guc::isolation;
use crate::state::session_state::{Modes, SessionState};
use crate::transaction::failed::Failed;
use crate::transaction::misplaced::{NO_TRANSACTION, failed_block, outside_block, warning};
use crate::transaction::{Savepoint, State, Transaction, begin};
use base::BoxFuture;
use futures::channel::oneshot;
use futures::future::{Either, select};
use grammar::Utility;
use grammar::ast::{self, TransactionCommand, TransactionMode};
use std::sync::Arc;
use std::time::Duration;
use txn::Isolation;
use types::{Severity, SqlError, SqlResult, sqlstate};

impl Session {
    /// A transaction under the session's defaults.
    pub(super) fn new_transaction(&mut self) -> Box<Transaction> {
        // It begins with its first statement, whose constants, such as `'now'::timestamp`, are known by now.
        let started = self.shared.guc.lock().derived().types.statement_timestamp;
        if self.kept.transaction.is_some() {
            return ending::begin_reusing(self.kept.transaction.take(), &self.shared, started);
        }
        let mut transaction = ending::begin_transaction(&self.shared, started);
        transaction.functions = std::mem::take(&mut self.kept.functions);
        transaction
    }

    /// Commits, then does what DDL has left to be done.
    pub(super) async fn commit_transaction(
        &mut self,
        mut transaction: Box<Transaction>,
    ) -> SqlResult<()> {
        tracing::trace!(target: "statement", "Session::commit_transaction");
        if ending::try_commit(&self.shared, &mut transaction) {
            self.kept.transaction = Some(transaction);
            return Ok(());
        }
        self.kept.functions = transaction.functions.take_lasting();
        ending::commit(&mut self.kept.commit, &self.shared, transaction).await
    }

    /// Rolls a transaction back and gives up what it holds.
    pub(super) async fn roll_back(&mut self, mut transaction: Box<Transaction>) {
        self.kept.functions = transaction.functions.take_lasting();
        ending::roll_back(&self.shared, transaction).await;
    }

    /// Carries out a statement of the class [`Class::Transaction`].
    #[inline(never)]
    pub(super) fn run_transaction_command<'a>(
        &'a mut self,
        command: &'a TransactionCommand,
        sink: &'a mut dyn RowSink,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            // A block that has failed ends with the tag ROLLBACK, whatever the command.
            let mut tag = command.tag();
            match command {
                TransactionCommand::Begin { modes, .. } => self.begin_block(modes)?,
                TransactionCommand::Prepare(identifier) => {
                    tag = self.prepare_block(identifier).await?
                }
                TransactionCommand::Commit { chain } => {
                    self.shared.note_last_tag("COMMIT");
                    tag = self.commit_block(*chain).await?;
                }
                TransactionCommand::Rollback { chain } => {
                    tag = self.roll_back_block(*chain).await?
                }
                TransactionCommand::RollbackTo(name) => {
                    self.roll_back_to(&names::fold(name)).await?
                }
                TransactionCommand::Savepoint(name) => self.set_savepoint(names::fold(name))?,
                TransactionCommand::Release(name) => self.release_savepoint(&names::fold(name))?,
            }

            // The client hears of changed parameters before the command is complete.
            self.send_reports(sink);
            sink.complete(tag);
            Ok(())
        })
    }

    fn begin_block(&mut self, modes: &[TransactionMode]) -> SqlResult<()> {
        match std::mem::take(&mut self.state) {
            State::Idle => {
                self.state = State::Block(self.new_transaction());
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
        self.shared.roll_back_settings();
    }

    /// In a failed block only its end is accepted.
    pub(super) fn check_not_failed(&self, statement: &Statement) -> SqlResult<()> {
        use TransactionCommand::{Commit, Prepare, Rollback, RollbackTo};
        let is_end = matches!(
            statement.ast,
            None | Some(ast::Statement::Transaction(
                Commit { .. } | Prepare(_) | Rollback { .. } | RollbackTo(_)
            ))
        );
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

// COMMIT, ROLLBACK and PREPARE TRANSACTION of a block.

impl Session {
    async fn commit_block(&mut self, chain: bool) -> SqlResult<&'static str> {
        // PostgreSQL stops the timer of `statement_timeout` before a transaction ends.
        self.shared.cancel.clear_deadline();

        // AND CHAIN gives the next transaction the modes of this one.
        let modes = self.chained_modes();

        // Cursors WITH HOLD read their remaining rows while the transaction is open.
        let held = match self.state {
            State::Block(_) => self.finish_held_cursors().await,
            _ => Ok(Vec::new()),
        };

        // A COMMIT that fails ends the block too.
        if held.is_err() {
            Box::pin(self.roll_back_open()).await;
        }
        let held = held?;

        let outcome = match std::mem::take(&mut self.state) {
            State::Idle => {
                self.no_transaction(chain, "COMMIT AND CHAIN")?;
                return Ok("COMMIT");
            }
            // Several statements in one message are a transaction without BEGIN.
            State::Implicit(transaction) => {
                if chain {
                    self.state = State::Implicit(transaction);
                    return Err(chain_without_block("COMMIT AND CHAIN"));
                }
                self.notice(warning(sqlstate::NO_ACTIVE_SQL_TRANSACTION, NO_TRANSACTION));
                self.end_portals();
                self.commit_transaction(transaction).await.map(|()| "COMMIT")
            }
            State::Block(transaction) => {
                self.end_portals();
                let committed = self.commit_transaction(transaction).await;
                committed.inspect_err(|_| self.shared.portals.close(&held)).map(|()| "COMMIT")
            }
            // COMMIT of a failed block rolls it back, and its tag says so.
            State::Failed(failed) => {
                self.end_portals();
                self.shared.roll_back_settings();
                if let Some(transaction) = failed.into_transaction().await {
                    Box::pin(self.roll_back(transaction)).await;
                }
                Ok("ROLLBACK")
            }
        }?;

        self.chain(chain, modes)?;
        Ok(outcome)
    }

    async fn prepare_block(&mut self, identifier: &str) -> SqlResult<&'static str> {
        match std::mem::take(&mut self.state) {
            State::Block(transaction) => {
                self.shared.cancel.clear_deadline();
                let prepared =
                    Box::pin(two_phase::prepare(&self.shared, transaction, identifier)).await;
                self.end_portals();
                prepared.map(|()| "PREPARE TRANSACTION")
            }
            // Without a block it warns and answers ROLLBACK, as in PostgreSQL.
            other => {
                self.state = other;
                self.roll_back_block(false).await
            }
        }
    }

    async fn roll_back_block(&mut self, chain: bool) -> SqlResult<&'static str> {
        // AND CHAIN gives the next transaction the modes of this one.
        let modes = self.chained_modes();
        match &self.state {
            State::Idle => {
                self.no_transaction(chain, "ROLLBACK AND CHAIN")?;
                return Ok("ROLLBACK");
            }
            State::Implicit(_) => {
                // ROLLBACK undoes what the query string has done so far.
                if chain {
                    return Err(chain_without_block("ROLLBACK AND CHAIN"));
                }
                self.notice(warning(sqlstate::NO_ACTIVE_SQL_TRANSACTION, NO_TRANSACTION));
            }
            State::Block(_) | State::Failed(_) => {}
        }

        self.roll_back_open().await;
        self.chain(chain, modes)?;
        Ok("ROLLBACK")
    }

    fn no_transaction(&self, chain: bool, command: &str) -> SqlResult<()> {
        if chain {
            return Err(chain_without_block(command));
        }
        self.notice(warning(sqlstate::NO_ACTIVE_SQL_TRANSACTION, NO_TRANSACTION));
        Ok(())
    }

    fn chained_modes(&self) -> Option<(Isolation, Modes)> {
        let modes = *self.shared.modes.lock();
        match &self.state {
            State::Block(_) | State::Failed(_) => Some((isolation(modes.isolation), modes)),
            _ => None,
        }
    }

    fn chain(&mut self, chain: bool, modes: Option<(Isolation, Modes)>) -> SqlResult<()> {
        if !chain {
            return Ok(());
        }
        let mut next = self.new_transaction();

        // The new transaction has the defaults of the session, unless the old one was a block with
        // modes of its own.
        if let Some((isolation, modes)) = modes {
            next.isolation = isolation;
            next.is_read_only = modes.is_read_only;
            let guc = self.shared.guc.lock();
            next.txn = begin(&self.shared, &guc, isolation);
            *self.shared.modes.lock() = modes;
        }
        self.state = State::Block(next);
        Ok(())
    }
}

fn chain_without_block(command: &str) -> SqlError {
    outside_block(command)
}

/// How long the answer to a cancelled statement waits for the return to the last savepoint. Nearly
/// all returns are done by then.
const UNDO_WAIT: Duration = Duration::from_millis(30);

impl Session {
    /// A statement has failed: its transaction fails with it.
    #[inline(never)]
    pub(super) fn statement_failed(&mut self) -> BoxFuture<'_, ()> {
        (self.gateway.observation, self.gateway.replay) = (None, None);
        self.shared.domain_checks.discard(0);
        Box::pin(async move {
            match std::mem::take(&mut self.state) {
                State::Idle => self.shared.roll_back_settings(),
                State::Implicit(open) => {
                    self.end_portals();
                    Box::pin(self.roll_back(open)).await;
                }
                // Without savepoints the block cannot go on, so all of it is undone now.
                State::Block(open) if open.savepoints.is_empty() => {
                    self.end_portals();
                    Box::pin(self.roll_back(open)).await;
                    self.state = State::Failed(Failed::RolledBack);
                }
                State::Block(open) => {
                    let failed = match self.shared.interrupted() {
                        Some(_) => self.undo_spawned(open).await,
                        None => {
                            Failed::AtSavepoint(Box::pin(undo(self.shared.clone(), open)).await)
                        }
                    };
                    self.state = State::Failed(failed);
                }
                failed => self.state = failed,
            }
        })
    }

    /// Returns to the last savepoint in another task. The client has cancelled the statement, and
    /// should not wait while a million writes are undone or a range is silent.
    async fn undo_spawned(&mut self, open: Box<Transaction>) -> Failed {
        let (sender, undone) = oneshot::channel();
        let shared = self.shared.clone();
        self.clock().spawn_long(Box::pin(async move {
            // If the session is gone, the drop of the transaction releases its locks.
            let _ = sender.send(undo(shared, open).await);
        }));

        match select(undone, self.clock().sleep(UNDO_WAIT)).await {
            Either::Left((open, _)) => open.map_or(Failed::RolledBack, Failed::AtSavepoint),
            Either::Right(((), undone)) => Failed::Undoing(undone),
        }
    }
}

/// Undoes the writes and releases the locks since the last savepoint. The block cannot keep them,
/// so no other transaction should wait for them.
async fn undo(shared: Arc<SessionState>, mut open: Box<Transaction>) -> Box<Transaction> {
    let Some(last) = open.savepoints.pop() else { return open };

    if let Err(error) = open.txn.rollback_to(last.id).await {
        tracing::debug!(%error, "locks of a failed block stay until its end");
    }
    if let Err(error) = last.unlock(&shared, &mut open).await {
        tracing::debug!(%error, "table locks of a failed block stay until its end");
    }

    open.savepoints.push(last);
    open
}

impl Session {
    /// Whether the statement may run where it stands. `announce`: as in [`Output`].
    pub(super) fn check_place(
        &self,
        statement: &Statement,
        announce: bool,
        alone: bool,
    ) -> SqlResult<()> {
        // Commands such as VACUUM commit what they do, and ROLLBACK could not take it back.
        if let Some(command) = statement.ast.as_ref().and_then(ast::Statement::needs_no_block)
            && !alone
        {
            // Without BEGIN, earlier messages up to the last Sync are the reason.
            let is_pipeline = !announce && !matches!(self.state, State::Block(_));
            let place = match is_pipeline {
                true => "be executed within a pipeline",
                false => "run inside a transaction block",
            };
            return Err(SqlError::new(
                sqlstate::ACTIVE_SQL_TRANSACTION,
                format!("{command} cannot {place}"),
            ));
        }

        // The lock would end together with the statement.
        if alone && matches!(statement.ast, Some(ast::Statement::Lock(_))) {
            return Err(outside_block("LOCK TABLE"));
        }

        // So would the modes of constraints. PostgreSQL only warns of that.
        let utility = statement.ast.as_ref().and_then(ast::Statement::utility);
        if alone && matches!(utility, Some(Utility::SetConstraints { .. })) {
            self.warn_outside_block("SET CONSTRAINTS");
        }
        Ok(())
    }

    /// Warns of a command that has no effect without a transaction block.
    pub(super) fn warn_outside_block(&self, command: &str) {
        self.notice(outside_block(command).with_severity(Severity::Warning));
    }
}

impl Session {
    fn set_savepoint(&mut self, name: String) -> SqlResult<()> {
        match &mut self.state {
            State::Block(open) => {
                let savepoint = Savepoint::set(&self.shared, open, name);
                open.savepoints.push(savepoint);
                Ok(())
            }
            State::Failed(_) => Err(failed_block()),
            _ => Err(outside_block("SAVEPOINT")),
        }
    }

    fn release_savepoint(&mut self, name: &str) -> SqlResult<()> {
        match &mut self.state {
            State::Block(open) => {
                let at = open.find_savepoint(name).ok_or_else(|| no_savepoint(name))?;

                // RELEASE also ends the savepoints that were set after this one.
                let savepoint = open.savepoints.swap_remove(at);
                open.savepoints.truncate(at);
                savepoint.undo.restore_modes(&self.shared, open);
                open.txn.release(savepoint.id);
                Ok(())
            }
            // After an error one can only return to a savepoint.
            State::Failed(_) => Err(failed_block()),
            _ => Err(outside_block("RELEASE SAVEPOINT")),
        }
    }

    async fn roll_back_to(&mut self, name: &str) -> SqlResult<()> {
        let was_failed = self.is_failed();
        let mut open = match std::mem::take(&mut self.state) {
            State::Block(open) => open,
            State::Failed(failed) => match failed.into_transaction().await {
                Some(open) => open,
                None => {
                    self.state = State::Failed(Failed::RolledBack);
                    return Err(no_savepoint(name));
                }
            },
            other => {
                self.state = other;
                return Err(outside_block("ROLLBACK TO SAVEPOINT"));
            }
        };

        // The caller makes a block fail, which gives its locks back.
        let Some(at) = open.find_savepoint(name) else {
            self.state = if was_failed {
                State::Failed(Failed::AtSavepoint(open))
            } else {
                State::Block(open)
            };
            return Err(no_savepoint(name));
        };

        // Later savepoints are gone, but this one stays: the block can return to it again.
        open.savepoints.truncate(at + 1);
        let Some(savepoint) = open.savepoints.pop() else { return Err(no_savepoint(name)) };

        let restored = savepoint.restore(&self.shared, &mut open).await;
        open.savepoints.push(savepoint);
        if let Err(error) = restored {
            self.state = State::Failed(Failed::AtSavepoint(open));
            return Err(error);
        }

        self.state = State::Block(open);
        Ok(())
    }
}

fn no_savepoint(name: &str) -> SqlError {
    SqlError::new(
        sqlstate::S_E_INVALID_SPECIFICATION,
        format!("savepoint \"{name}\" does not exist"),
    )
}
