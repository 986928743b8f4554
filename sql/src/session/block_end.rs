//! COMMIT, ROLLBACK and PREPARE TRANSACTION of a block.

use super::blocks::{begin, outside_block, warning};
use super::guc::isolation;
use super::misplaced::NO_TRANSACTION;
use super::session::Session;
use super::shared::Modes;
use super::transaction::State;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

impl Session {
    pub(super) async fn commit_block(&mut self, chain: bool) -> SqlResult<&'static str> {
        // AND CHAIN gives the next transaction the modes of this one.
        let modes = self.chained_modes();

        // Cursors WITH HOLD read their remaining rows while the transaction is open.
        if matches!(self.state, State::Block(_)) {
            self.finish_held_cursors().await?;
        }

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
                self.commit_transaction(transaction).await.map(|()| "COMMIT")
            }
            // COMMIT of a failed block rolls it back, and its tag says so.
            State::Failed(failed) => {
                self.end_portals();
                self.shared.guc.lock().rollback();
                if let Some(transaction) = failed.into_transaction().await {
                    Box::pin(self.roll_back(transaction)).await;
                }
                Ok("ROLLBACK")
            }
        }?;

        self.chain(chain, modes)?;
        Ok(outcome)
    }

    /// PREPARE TRANSACTION: there is no room for any, as in PostgreSQL with its own settings. The block
    /// ends with the error.
    pub(super) async fn prepare_block(&mut self) -> SqlResult<&'static str> {
        // Without a block, PREPARE TRANSACTION warns and answers ROLLBACK, as in PostgreSQL.
        if !matches!(self.state, State::Block(_)) {
            return self.roll_back_block(false).await;
        }
        // PostgreSQL looks at temporary objects first. Which ones a transaction has read is not known here.
        let has_temporary = self.view().schema_named(&self.shared.temp_schema_name()).is_some();
        self.roll_back_open().await;
        if has_temporary {
            let message = "cannot PREPARE a transaction that has operated on temporary objects";
            return Err(SqlError::not_supported(message));
        }
        let message = "prepared transactions are disabled";
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
            .with_hint("Set max_prepared_transactions to a nonzero value."))
    }

    pub(super) async fn roll_back_block(&mut self, chain: bool) -> SqlResult<&'static str> {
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
        self.state = State::Block(Box::new(next));
        Ok(())
    }
}

fn chain_without_block(command: &str) -> SqlError {
    outside_block(command)
}
