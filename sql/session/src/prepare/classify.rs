//! Which part of the session answers a statement.

use super::catalog_write::CatalogWrite;
use crate::copy::creates_table;
use grammar::ast::Statement;

/// Kinds of statements, by who carries them out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// BEGIN, COMMIT, ROLLBACK, SAVEPOINT, …: the only ones allowed in a failed block.
    Transaction,
    /// Changes or shows the session itself: SET, SHOW, PREPARE, DECLARE, …
    Session,
    /// Goes through binder, planner and executor.
    Plan,
    /// COPY.
    Copy,
    /// Changes the catalog.
    Ddl,
    /// VACUUM, ANALYZE, LOCK, LISTEN, …: within a transaction, without a plan.
    Maintenance,
}

/// The class of a statement.
pub(crate) fn classify(statement: &Statement) -> Class {
    match statement {
        Statement::Transaction(_) => Class::Transaction,
        Statement::Session(_) => Class::Session,
        // SELECT INTO makes a table.
        Statement::Query(query) if creates_table(&query.body) => Class::Ddl,
        Statement::Dml(_) if CatalogWrite::of(statement).is_some() => Class::Ddl,
        Statement::Query(_) | Statement::Dml(_) | Statement::Call(_) | Statement::Explain(_) => {
            Class::Plan
        }
        Statement::Copy(_) => Class::Copy,

        Statement::Utility(utility) if utility.is_ddl() => Class::Ddl,
        Statement::Utility(_)
        | Statement::Lock(_)
        | Statement::Load(_)
        | Statement::Listen(_)
        | Statement::Unlisten(_)
        | Statement::Notify { .. }
        | Statement::Return(_) => Class::Maintenance,
    }
}
