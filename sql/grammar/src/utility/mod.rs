//! DDL and maintenance statements.
//!
//! Each has a file with its reader. A reader looks at the first words, answers `None` if the
//! statement is another one, and leaves the parser where it was then.

mod absent;
pub mod aggregate;
mod block;
mod cast;
mod checked;
mod comment;
mod constraints;
mod create;
mod data_type;
pub(crate) mod database;
pub mod definition;
mod domain;
mod drop;
pub mod event_trigger;
mod extension;
pub mod foreign;
pub mod function;
pub mod grant;
mod grant_target;
mod index;
mod large_object;
mod maintain;
mod nothing;
mod operator;
mod operator_class;
mod parameter;
mod pieces;
pub mod policy;
mod prepared;
mod preset;
mod refresh;
mod reindex;
pub mod replication;
pub mod role;
pub mod rule;
mod schema;
mod sequence;
mod statistics;
mod table;
pub mod tablespace;
mod tag;
pub mod trigger;
mod unsupported;
mod view;

pub use cast::{CastMethod, CastTypes, CastUse};
pub(crate) use checked::Checked;
pub use comment::Commented;
pub use data_type::TypeChange;
pub use database::DatabaseOption;
pub use domain::{DomainChange, DomainCommand, DomainCondition, DomainPart};
pub use extension::{ExtensionChange, ExtensionMember};
pub use index::IndexChange;
pub use maintain::Vacuum;
pub(crate) use parameter::option_text;
pub(crate) use pieces::{add_once, relation_name};
pub use preset::PresetOf;
pub use reindex::{Reindex, ReindexOf};
pub(crate) use sequence::integer;
pub use statistics::{CreateStatistics, StatisticsChange};

use crate::ast::{
    AlterOperator, AlterTable, AlterTableOperation, CreateExtension, CreateIndex, CreateOperator,
    CreateOperatorClass, CreateTable, CreateTableAs, CreateView, DetachPartitionMode, DropObjects,
    DropOperator, DropOperatorClass, Ident, NewLabel, ObjectName, ObjectType, SequenceOption,
    Truncate, TypeDefinition,
};
use crate::parser::Parser;
use crate::words::Parsed;
use aggregate::{AggregateValue, CreateAggregate};
use function::{CreateFunction, FunctionChange, FunctionName, RoutineKind};
use grant::Grant;
use policy::PolicyCommand;
use role::{RoleCommand, RoleName};
use rule::RuleCommand;
use trigger::CreateTrigger;

/// A DDL or maintenance statement.
#[derive(Clone, Debug, PartialEq)]
pub enum Utility {
    /// CREATE TABLE.
    CreateTable(CreateTable),
    /// CREATE TABLE AS.
    CreateTableAs(CreateTableAs),
    /// CREATE INDEX.
    CreateIndex(CreateIndex),
    /// CREATE VIEW and CREATE MATERIALIZED VIEW.
    CreateView(CreateView),
    /// CREATE SEQUENCE.
    CreateSequence {
        name: ObjectName,
        temporary: bool,
        if_not_exists: bool,
        options: Vec<SequenceOption>,
    },
    /// DROP of relations, schemas, types and extensions.
    Drop(DropObjects),
    /// TRUNCATE.
    Truncate(Truncate),
    /// ALTER SCHEMA … RENAME TO.
    RenameSchema { name: Ident, to: Ident },
    /// CREATE TYPE of all but base types.
    CreateType { name: ObjectName, definition: TypeDefinition },
    /// ALTER TYPE … RENAME TO.
    RenameType { name: ObjectName, to: Ident },
    /// ALTER TYPE … ADD VALUE.
    AddLabel { name: ObjectName, label: NewLabel },
    /// ALTER TYPE … RENAME VALUE.
    RenameLabel { name: ObjectName, from: String, to: String },
    /// CREATE EXTENSION.
    CreateExtension(CreateExtension),
    /// CREATE OPERATOR.
    CreateOperator(CreateOperator),
    /// ALTER OPERATOR … SET (…).
    AlterOperator(AlterOperator),
    /// DROP OPERATOR.
    DropOperator(DropOperator),
    /// CREATE OPERATOR CLASS.
    CreateOperatorClass(CreateOperatorClass),
    /// DROP OPERATOR CLASS.
    DropOperatorClass(DropOperatorClass),
    /// VACUUM and ANALYZE.
    Vacuum(Vacuum),
    /// ALTER SEQUENCE. `restart`: RESTART, with a value if one was given.
    AlterSequence {
        name: ObjectName,
        if_exists: bool,
        options: Vec<SequenceOption>,
        restart: Option<Option<i64>>,
    },
    /// ALTER SEQUENCE … RENAME TO.
    RenameSequence { name: ObjectName, if_exists: bool, to: Ident },
    /// Event triggers.
    EventTrigger(event_trigger::EventTriggerCommand),
    /// Tablespaces.
    Tablespace(tablespace::TablespaceCommand),
    /// Foreign-data wrappers, servers and user mappings.
    Foreign(Box<foreign::ForeignCommand>),
    /// Publications and subscriptions.
    Replication(replication::ReplicationCommand),
    /// CREATE DATABASE.
    CreateDatabase { name: ObjectName, options: Vec<DatabaseOption> },
    /// ALTER DATABASE … RENAME TO.
    RenameDatabase { name: ObjectName, to: ObjectName },
    /// ALTER SYSTEM and ALTER DATABASE … SET and RESET. The change is one of a function's settings.
    Preset { tag: &'static str, of: PresetOf, change: crate::ast::SettingChange },
    /// ALTER LARGE OBJECT … OWNER TO.
    OwnLargeObject { oid: u32, owner: RoleName },
    /// ALTER DATABASE with options.
    AlterDatabase { name: ObjectName, options: Vec<DatabaseOption> },
    /// REFRESH MATERIALIZED VIEW; `with_data`: not WITH NO DATA.
    Refresh { name: ObjectName, is_concurrent: bool, with_data: bool },
    /// REINDEX.
    Reindex(Reindex),
    /// CREATE SCHEMA. Without a name it is called like its owner.
    CreateSchema {
        name: Option<Ident>,
        owner: Option<RoleName>,
        if_not_exists: bool,
        elements: Vec<Utility>,
    },
    /// Roles, and who owns what.
    Role(RoleCommand),
    /// GRANT and REVOKE of privileges, ALTER DEFAULT PRIVILEGES.
    Grant(Grant),
    /// Policies of tables.
    Policy(PolicyCommand),
    /// Rules of tables and views.
    Rule(RuleCommand),
    /// Collations, and configurations and dictionaries of text search.
    Definition(definition::Definition),
    /// DROP DATABASE. `force`: sessions that use it are ended.
    DropDatabase { name: ObjectName, if_exists: bool, force: bool },
    /// COMMENT ON for other objects.
    CommentOn { object: Commented, text: Option<String> },
    /// COMMENT ON CONSTRAINT.
    CommentOnConstraint { constraint: Ident, table: ObjectName, text: Option<String> },
    /// COMMENT ON FUNCTION, PROCEDURE and ROUTINE.
    CommentOnFunction { kind: RoutineKind, function: FunctionName, text: Option<String> },
    /// ALTER TABLE, VIEW and MATERIALIZED VIEW.
    AlterTable(AlterTable),
    /// SET SCHEMA of a relation.
    SetSchema { kind: ObjectType, name: ObjectName, if_exists: bool, schema: Ident },
    /// ALTER INDEX.
    AlterIndex { name: ObjectName, if_exists: bool, change: IndexChange },
    /// ALTER INDEX … ATTACH PARTITION.
    AttachIndex { name: ObjectName, if_exists: bool, partition: ObjectName },
    /// CREATE TYPE of a base type, with its functions.
    CreateBaseType { name: ObjectName, options: Vec<(Ident, AggregateValue)> },
    /// ALTER TYPE: fields of a composite type, schema, owner. `cascade`: typed tables change too.
    AlterType { name: ObjectName, changes: Vec<TypeChange>, cascade: bool },
    /// ALTER EXTENSION.
    AlterExtension { name: Ident, change: ExtensionChange },
    /// CREATE, ALTER and DROP DOMAIN.
    Domain(DomainCommand),
    /// SET CONSTRAINTS; no names means all.
    SetConstraints { names: Vec<ObjectName>, deferred: bool },
    /// CREATE FUNCTION and CREATE PROCEDURE.
    CreateFunction(Box<CreateFunction>),
    /// CREATE AGGREGATE.
    CreateAggregate(Box<CreateAggregate>),
    /// DROP FUNCTION, PROCEDURE and ROUTINE.
    DropFunction { kind: RoutineKind, if_exists: bool, functions: Vec<FunctionName>, cascade: bool },
    /// ALTER FUNCTION, PROCEDURE and ROUTINE.
    AlterFunction { kind: RoutineKind, function: FunctionName, change: FunctionChange },
    /// CREATE TRIGGER.
    CreateTrigger(Box<CreateTrigger>),
    /// DROP TRIGGER.
    DropTrigger { if_exists: bool, name: Ident, table: ObjectName, cascade: bool },
    /// ALTER TRIGGER … RENAME TO.
    RenameTrigger { name: Ident, table: ObjectName, to: Ident },
    /// COMMENT ON TRIGGER.
    CommentOnTrigger { name: Ident, table: ObjectName, text: Option<String> },
    /// CREATE CAST.
    CreateCast { types: CastTypes, method: CastMethod, applies: CastUse },
    /// DROP CAST.
    DropCast { types: CastTypes, if_exists: bool, cascade: bool },
    /// CREATE STATISTICS.
    CreateStatistics(CreateStatistics),
    /// ALTER STATISTICS.
    AlterStatistics { name: ObjectName, if_exists: bool, change: StatisticsChange },
    /// DROP STATISTICS.
    DropStatistics { names: Vec<ObjectName>, if_exists: bool },
    /// DO with a block of code.
    Do { language: String, code: String },
    /// DROP of a kind of object that there are none of.
    DropAbsent { kind: &'static str, name: String, if_exists: bool },
    /// A command that is known and not supported.
    Unsupported(String),
    /// COMMIT PREPARED or ROLLBACK PREPARED.
    EndPrepared { identifier: String, commits: bool },
    /// CLUSTER, which marks the index.
    Cluster { table: Option<ObjectName>, index: Option<Ident> },
    /// Accepted without effect; the command tag.
    Nothing(&'static str),
}

impl Utility {
    /// The command's name if PostgreSQL refuses it inside a transaction block.
    pub fn needs_no_block(&self) -> Option<&'static str> {
        match self {
            Utility::Vacuum(Vacuum { is_vacuum: true, .. }) => Some("VACUUM"),
            Utility::Reindex(reindex) => reindex.needs_no_block(),
            Utility::CreateDatabase { .. } => Some("CREATE DATABASE"),
            Utility::DropDatabase { .. } => Some("DROP DATABASE"),
            Utility::Tablespace(command) => command.needs_no_block(),
            Utility::EndPrepared { commits: true, .. } => Some("COMMIT PREPARED"),
            Utility::EndPrepared { .. } => Some("ROLLBACK PREPARED"),
            Utility::Preset { tag, of, .. } if of.is_system => Some(*tag),

            Utility::CreateIndex(create) if create.concurrently => {
                Some("CREATE INDEX CONCURRENTLY")
            }
            Utility::Drop(drop) if drop.concurrently => Some("DROP INDEX CONCURRENTLY"),
            Utility::AlterTable(alter) if alter.operations.iter().any(is_concurrent_detach) => {
                Some("ALTER TABLE ... DETACH CONCURRENTLY")
            }
            _ => None,
        }
    }

    /// False for what leaves the catalog alone.
    pub fn is_ddl(&self) -> bool {
        !matches!(
            self,
            Utility::Vacuum(_)
                | Utility::SetConstraints { .. }
                | Utility::Do { .. }
                | Utility::DropAbsent { .. }
                | Utility::Unsupported(_)
                | Utility::EndPrepared { .. }
                | Utility::Nothing(_)
        )
    }

    /// True for what read-only transactions may do.
    pub fn is_read_only(&self) -> bool {
        // PostgreSQL lets them run since they do not change what tables hold, or check that by themselves.
        matches!(
            self,
            Utility::Vacuum(_)
                | Utility::Preset { of: PresetOf { is_system: true, .. }, .. }
                | Utility::Reindex(_)
                | Utility::Cluster { .. }
                | Utility::SetConstraints { .. }
                | Utility::Do { .. }
                | Utility::Unsupported(_)
                | Utility::EndPrepared { .. }
                | Utility::Nothing(_)
        )
    }
}

fn is_concurrent_detach(operation: &AlterTableOperation) -> bool {
    matches!(
        operation,
        AlterTableOperation::DetachPartition { mode: Some(DetachPartitionMode::Concurrently), .. }
    )
}

type Reader = fn(&mut Parser<'_>) -> Parsed<Option<Utility>>;

const READERS: &[Reader] = &[
    definition::read,
    foreign::read,
    role::read,
    grant::read,
    policy::read,
    replication::read,
    rule::read,
    aggregate::read,
    function::read,
    maintain::read,
    sequence::read,
    prepared::read,
    preset::read,
    database::read,
    tablespace::read,
    comment::read,
    constraints::read,
    data_type::read,
    domain::read,
    event_trigger::read,
    extension::read,
    trigger::read,
    operator::read,
    operator_class::read,
    schema::read,
    index::read,
    refresh::read,
    reindex::read,
    nothing::read,
    block::read,
    cast::read,
    statistics::read,
    large_object::read,
    absent::read,
    unsupported::read,
    // These take all that begins with their first words.
    table::alter::read,
    create::read,
    drop::read,
    comment::read_named,
];

/// Reads such a statement if one is next.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    for reader in READERS {
        if let Some(utility) = reader(parser)? {
            return Ok(Some(utility));
        }
    }
    Ok(None)
}
