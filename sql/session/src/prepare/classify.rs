//! Which part of the session answers a statement.

use crate::copy::creates_table;
use grammar::node::is_concurrent_drop;
use sqlparser::ast::{AlterTableOperation, DetachPartitionMode, ObjectType, Statement};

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
        Statement::StartTransaction { .. }
        | Statement::Commit { .. }
        | Statement::Rollback { .. }
        | Statement::Savepoint { .. }
        | Statement::ReleaseSavepoint { .. } => Class::Transaction,
        // SELECT INTO makes a table.
        Statement::Query(query) if creates_table(&query.body) => Class::Ddl,
        Statement::Query(_) => Class::Plan,
        Statement::Insert(_)
        | Statement::Update(_)
        | Statement::Delete(_)
        | Statement::Merge(_)
        | Statement::Call(_)
        | Statement::Explain { .. } => Class::Plan,
        Statement::Copy { .. } => Class::Copy,
        Statement::Vacuum(_)
        | Statement::Analyze(_)
        | Statement::Lock(_)
        | Statement::LockTables { .. }
        | Statement::LISTEN { .. }
        | Statement::UNLISTEN { .. }
        | Statement::NOTIFY { .. } => Class::Maintenance,
        Statement::Set(_)
        | Statement::Reset(_)
        | Statement::ShowVariable { .. }
        | Statement::ShowTables { .. }
        | Statement::ShowColumns { .. }
        | Statement::Discard { .. }
        | Statement::Prepare { .. }
        | Statement::Execute { .. }
        | Statement::Deallocate { .. }
        | Statement::Declare { .. }
        | Statement::Fetch { .. }
        | Statement::Close { .. } => Class::Session,
        // What has no branch of its own changes the catalog, or `ddl` refuses it.
        _ => Class::Ddl,
    }
}

/// True for statements that PostgreSQL refuses inside a transaction block.
pub(crate) fn needs_no_block(statement: &Statement) -> Option<&'static str> {
    match statement {
        Statement::Vacuum(_) => Some("VACUUM"),
        Statement::CreateDatabase { .. } => Some("CREATE DATABASE"),
        Statement::Drop { object_type: ObjectType::Database, .. } => Some("DROP DATABASE"),
        Statement::CreateIndex(create) if create.concurrently => Some("CREATE INDEX CONCURRENTLY"),
        Statement::AlterTable(alter) if alter.operations.iter().any(is_concurrent_detach) => {
            Some("ALTER TABLE ... DETACH CONCURRENTLY")
        }
        drop if is_concurrent_drop(drop) => Some("DROP INDEX CONCURRENTLY"),
        _ => None,
    }
}

fn is_concurrent_detach(operation: &AlterTableOperation) -> bool {
    let concurrently = Some(DetachPartitionMode::Concurrently);
    matches!(operation, AlterTableOperation::DetachPartitionOf { mode, .. } if *mode == concurrently)
}

/// The command of a statement, as tags and errors name it.
pub fn command_name(statement: &Statement) -> String {
    // The printed form of a statement begins with its words, whatever comments and spaces the
    // client has written.
    let text = statement.to_string();
    let mut words = text.split_whitespace().map(str::to_ascii_uppercase);
    let first = words.next().unwrap_or_default();

    match first.as_str() {
        "CREATE" | "DROP" | "ALTER" => {
            // These words stand between the verb and the kind of the object.
            let rest = words.find(|word| {
                !matches!(
                    word.as_str(),
                    "TEMPORARY"
                        | "TEMP"
                        | "UNLOGGED"
                        | "UNIQUE"
                        | "OR"
                        | "REPLACE"
                        | "GLOBAL"
                        | "LOCAL"
                )
            });
            match (rest.as_deref(), words.next().as_deref()) {
                (Some("OPERATOR"), Some("CLASS")) => format!("{first} OPERATOR CLASS"),
                (Some("MATERIALIZED"), Some("VIEW")) => format!("{first} MATERIALIZED VIEW"),
                (rest, _) => format!("{first} {}", rest.unwrap_or_default()),
            }
        }
        "TRUNCATE" => "TRUNCATE TABLE".to_owned(),
        "LOCK" => "LOCK TABLE".to_owned(),
        "DECLARE" | "CLOSE" => format!("{first} CURSOR"),
        _ => first,
    }
}
