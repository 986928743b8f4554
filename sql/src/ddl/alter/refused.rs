//! The errors of ALTER TABLE for relations that are no tables.

use crate::ddl::messages::{action_refused, not_of_kind, unsupported_for};
use catalog::Relation;
use grammar::utility::{SourceChange, TableChange};
use grammar::{StorageChange, storage_change};
use sqlparser::ast::{AlterColumnOperation, AlterTableOperation};
use types::SqlError;

/// `ALTER action ADD COLUMN cannot be performed on relation "v"`.
pub(super) fn no_table(relation: &Relation, change: &TableChange) -> SqlError {
    let name = relation.name();
    let Some(action) = action(change) else {
        return not_of_kind(name, "a table");
    };

    // A materialized view is stored as a table.
    let kinds = match relation {
        Relation::Table(_) => "materialized views",
        Relation::View(_) => "views",
        Relation::Sequence(_) => "sequences",
        Relation::Index(..) => "indexes",
    };
    unsupported_for(kinds, action_refused(action, name))
}

/// What PostgreSQL calls an action.
fn action(change: &TableChange) -> Option<&'static str> {
    Some(match change {
        TableChange::Plain(operation) => return of_operation(operation),
        TableChange::Source { change, .. } => match change {
            SourceChange::DropExpression { .. } => "ALTER COLUMN ... DROP EXPRESSION",
            SourceChange::DropIdentity { .. } => "ALTER COLUMN ... DROP IDENTITY",
            SourceChange::AlterIdentity { .. } => "ALTER COLUMN ... SET",
        },
        TableChange::Constraint { .. } => "ALTER CONSTRAINT",
        TableChange::RowType(Some(_)) => "OF",
        TableChange::RowType(None) => "NOT OF",
    })
}

fn of_operation(operation: &AlterTableOperation) -> Option<&'static str> {
    use AlterTableOperation as Op;
    Some(match operation {
        Op::AddColumn { .. } => "ADD COLUMN",
        Op::DropColumn { .. } => "DROP COLUMN",
        Op::AlterColumn { op, .. } => return of_column(op),
        Op::AddConstraint { .. } => "ADD CONSTRAINT",
        Op::DropConstraint { .. } => "DROP CONSTRAINT",
        Op::ValidateConstraint { .. } => "VALIDATE CONSTRAINT",
        Op::AttachPartitionOf { .. } => "ATTACH PARTITION",
        Op::DetachPartitionOf { .. } => "DETACH PARTITION",
        Op::Inherit { .. } => "INHERIT",
        Op::NoInherit { .. } => "NO INHERIT",
        Op::SetLogged => "SET LOGGED",
        Op::SetUnlogged => "SET UNLOGGED",
        Op::ReplicaIdentity { .. } => "REPLICA IDENTITY",
        Op::EnableRowLevelSecurity => "ENABLE ROW SECURITY",
        Op::DisableRowLevelSecurity => "DISABLE ROW SECURITY",
        Op::ForceRowLevelSecurity => "FORCE ROW SECURITY",
        Op::NoForceRowLevelSecurity => "NO FORCE ROW SECURITY",
        Op::SetOptionsParens { .. } => "SET",
        Op::ResetOptions { .. } => "RESET",
        Op::SetTblProperties { table_properties } => match storage_change(table_properties)? {
            StorageChange::Cluster(Some(_)) => "CLUSTER ON",
            StorageChange::Cluster(None) => "SET WITHOUT CLUSTER",
            StorageChange::Statistics(..) => "ALTER COLUMN ... SET STATISTICS",
            StorageChange::Storage(..) => "ALTER COLUMN ... SET STORAGE",
            StorageChange::Compression(..) => "ALTER COLUMN ... SET COMPRESSION",
            StorageChange::Options(..) => "ALTER COLUMN ... SET",
            StorageChange::ResetOptions(..) => "ALTER COLUMN ... RESET",
        },
        _ => return None,
    })
}

fn of_column(operation: &AlterColumnOperation) -> Option<&'static str> {
    Some(match operation {
        AlterColumnOperation::SetNotNull => "ALTER COLUMN ... SET NOT NULL",
        AlterColumnOperation::DropNotNull => "ALTER COLUMN ... DROP NOT NULL",
        AlterColumnOperation::SetDefault { .. } | AlterColumnOperation::DropDefault => {
            "ALTER COLUMN ... SET DEFAULT"
        }
        AlterColumnOperation::SetDataType { .. } => "ALTER COLUMN ... SET DATA TYPE",
        AlterColumnOperation::AddGenerated { .. } => "ALTER COLUMN ... ADD IDENTITY",
        _ => return None,
    })
}
