//! The command tags of [`Utility`]. Errors name the statements by them too.

use super::Utility;
use crate::ast::AlterTable;

impl Utility {
    /// The command tag.
    pub fn tag(&self) -> String {
        // Clients read the tag, so it has to be the same as PostgreSQL's.
        let tag = match self {
            Utility::Vacuum(vacuum) if vacuum.is_vacuum => "VACUUM",
            Utility::Vacuum(_) => "ANALYZE",
            Utility::AlterSequence { .. } | Utility::RenameSequence { .. } => "ALTER SEQUENCE",
            Utility::CreateDatabase { .. } => "CREATE DATABASE",
            Utility::RenameDatabase { .. } | Utility::AlterDatabase { .. } => "ALTER DATABASE",
            Utility::DropDatabase { .. } => "DROP DATABASE",
            Utility::Refresh { .. } => "REFRESH MATERIALIZED VIEW",
            Utility::Reindex(_) => "REINDEX",
            Utility::CreateSchema { .. } => "CREATE SCHEMA",
            Utility::Role(command) => command.tag(),
            Utility::Grant(grant) => grant.tag(),
            Utility::Policy(command) => command.tag(),
            Utility::EventTrigger(command) => command.tag(),
            Utility::Tablespace(command) => command.tag(),
            Utility::Foreign(command) => return command.tag(),
            Utility::Rule(command) => command.tag(),
            Utility::Definition(command) => return command.tag(),
            Utility::Replication(command) => command.tag(),
            // The tag does not tell what kind of object the comment is about.
            Utility::CommentOn { .. }
            | Utility::CommentOnConstraint { .. }
            | Utility::CommentOnFunction { .. }
            | Utility::CommentOnTrigger { .. } => "COMMENT",
            Utility::AlterTable(AlterTable { kind, .. }) | Utility::SetSchema { kind, .. } => {
                return format!("ALTER {}", kind.word().to_uppercase());
            }
            Utility::Drop(drop) => return format!("DROP {}", drop.kind.word().to_uppercase()),
            Utility::CreateView(create) if create.materialized => "CREATE MATERIALIZED VIEW",
            Utility::CreateView(_) => "CREATE VIEW",
            Utility::CreateTable(create) if create.foreign.is_some() => "CREATE FOREIGN TABLE",
            Utility::CreateTable(_) => "CREATE TABLE",
            Utility::CreateTableAs(_) => "CREATE TABLE AS",
            Utility::CreateIndex(_) => "CREATE INDEX",
            Utility::CreateExtension(_) => "CREATE EXTENSION",
            Utility::CreateOperator(_) => "CREATE OPERATOR",
            Utility::AlterOperator(_) => "ALTER OPERATOR",
            Utility::DropOperator(_) => "DROP OPERATOR",
            Utility::CreateOperatorClass(_) => "CREATE OPERATOR CLASS",
            Utility::DropOperatorClass(_) => "DROP OPERATOR CLASS",
            Utility::CreateSequence { .. } => "CREATE SEQUENCE",
            Utility::Truncate(_) => "TRUNCATE TABLE",
            Utility::RenameSchema { .. } => "ALTER SCHEMA",
            Utility::AlterIndex { .. } | Utility::AttachIndex { .. } => "ALTER INDEX",
            Utility::CreateType { .. } | Utility::CreateBaseType { .. } => "CREATE TYPE",
            Utility::RenameType { .. }
            | Utility::AddLabel { .. }
            | Utility::RenameLabel { .. }
            | Utility::AlterType { .. } => "ALTER TYPE",
            Utility::AlterExtension { .. } => "ALTER EXTENSION",
            Utility::Domain(command) => command.tag(),
            Utility::SetConstraints { .. } => "SET CONSTRAINTS",
            Utility::CreateFunction(create) if create.is_procedure => "CREATE PROCEDURE",
            Utility::CreateFunction(_) => "CREATE FUNCTION",
            Utility::CreateAggregate(_) => "CREATE AGGREGATE",
            // Here the kind is part of the tag: `DROP PROCEDURE`.
            Utility::DropFunction { kind, .. } => {
                return format!("DROP {}", kind.word().to_uppercase());
            }
            Utility::AlterFunction { kind, .. } => {
                return format!("ALTER {}", kind.word().to_uppercase());
            }
            Utility::CreateTrigger(_) => "CREATE TRIGGER",
            Utility::DropTrigger { .. } => "DROP TRIGGER",
            Utility::RenameTrigger { .. } => "ALTER TRIGGER",
            Utility::CreateCast { .. } => "CREATE CAST",
            Utility::DropCast { .. } => "DROP CAST",
            Utility::CreateStatistics(_) => "CREATE STATISTICS",
            Utility::AlterStatistics { .. } => "ALTER STATISTICS",
            Utility::DropStatistics { .. } => "DROP STATISTICS",
            Utility::OwnLargeObject { .. } => "ALTER LARGE OBJECT",
            Utility::Do { .. } => "DO",
            Utility::Cluster { .. } => "CLUSTER",
            Utility::DropAbsent { kind, .. } => return format!("DROP {kind}"),
            Utility::Unsupported(command) => command,
            Utility::EndPrepared { commits: true, .. } => "COMMIT PREPARED",
            Utility::EndPrepared { .. } => "ROLLBACK PREPARED",
            Utility::Preset { tag, .. } | Utility::Nothing(tag) => tag,
        };

        tag.to_owned()
    }
}
