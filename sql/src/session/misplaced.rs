//! The errors of statements that cannot run in the state in which the transaction is.

use super::blocks::outside_block;
use super::prepared::Statement;
use super::session::Session;
use super::transaction::State;
use crate::utility::Command;
use grammar::Utility;
use sqlparser::ast;
use types::{Severity, SqlError, SqlResult, sqlstate};

impl Session {
    /// Whether the statement may run where it stands. `announce`: as in [`Output`].
    pub(super) fn check_place(
        &self,
        statement: &Statement,
        announce: bool,
        alone: bool,
    ) -> SqlResult<()> {
        // Commands such as VACUUM commit what they do, and ROLLBACK could not take it back.
        if let Some(command) = statement.command().and_then(Command::needs_no_block)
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
        if alone && matches!(statement.utility, Some(Utility::SetConstraints { .. })) {
            self.warn_outside_block("SET CONSTRAINTS");
        }
        Ok(())
    }

    /// Warns of a command that has no effect without a transaction block.
    pub(super) fn warn_outside_block(&self, command: &str) {
        self.notice(outside_block(command).with_severity(Severity::Warning));
    }
}

/// Message of the warning for COMMIT and ROLLBACK outside of a block.
pub(super) const NO_TRANSACTION: &str = "there is no transaction in progress";

/// `current transaction is aborted`.
pub(super) fn failed_block() -> SqlError {
    SqlError::new(
        sqlstate::IN_FAILED_SQL_TRANSACTION,
        "current transaction is aborted, commands ignored until end of transaction block",
    )
}

/// `cannot execute … in a read-only transaction`.
pub(crate) fn read_only(command: &str) -> SqlError {
    SqlError::new(
        sqlstate::READ_ONLY_SQL_TRANSACTION,
        format!("cannot execute {command} in a read-only transaction"),
    )
}
