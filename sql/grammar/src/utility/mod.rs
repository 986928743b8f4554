//! Statements of PostgreSQL that `sqlparser` has no node for.
//!
//! Each has a file with its reader. A reader looks at the first words, answers `None` if the
//! statement is another one, and leaves the parser where it was then.

mod absent;
pub mod aggregate;
mod alter_table;
mod block;
mod cast;
mod checked;
mod column_source;
mod comment;
mod constraints;
mod create_schema;
mod data_type;
mod database;
pub mod definition;
mod domain;
pub mod event_trigger;
mod extension;
mod firing;
pub mod function;
pub mod grant;
mod grant_target;
mod index;
mod large_object;
mod maintain;
mod nothing;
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
mod tag;
pub mod trigger;
mod unsupported;

pub use alter_table::TableChange;
pub use cast::{CastMethod, CastTypes, CastUse};
pub(crate) use checked::Checked;
pub use column_source::SourceChange;
pub use comment::Commented;
pub(crate) use comment::operator_with_operands;
pub use create_schema::SchemaElement;
pub use data_type::TypeChange;
pub use database::DatabaseOption;
pub use domain::{DomainChange, DomainCommand, DomainCondition, DomainPart};
pub use extension::ExtensionChange;
pub use index::IndexChange;
pub use preset::PresetOf;
pub use reindex::{Reindex, ReindexOf};
pub(crate) use sequence::{option as sequence_option, restart};
pub use statistics::{CreateStatistics, StatisticsChange};

use crate::words::Parsed;
use aggregate::{AggregateValue, CreateAggregate};
use firing::{Firing, TriggerChoice};
use function::{CreateFunction, FunctionChange, FunctionName, FunctionOption, RoutineKind};
use grant::Grant;
use policy::PolicyCommand;
use role::{RoleCommand, RoleName};
use rule::RuleCommand;
use sqlparser::ast::{AlterTable, Ident, ObjectName, SequenceOptions};
use sqlparser::parser::Parser;
use trigger::CreateTrigger;

/// A statement without a node in `sqlparser`'s tree.
#[derive(Clone, Debug, PartialEq)]
pub enum Utility {
    /// VACUUM and ANALYZE; no tables means all.
    Vacuum {
        vacuum: bool,
        analyze: bool,
        /// Tables that other sessions have locked are left out.
        skips_locked: bool,
        tables: Vec<(ObjectName, Vec<Ident>)>,
    },
    /// ALTER SEQUENCE. `restart`: RESTART, with a value if one was given.
    AlterSequence {
        name: ObjectName,
        if_exists: bool,
        options: Vec<SequenceOptions>,
        restart: Option<Option<i64>>,
    },
    /// ALTER SEQUENCE … RENAME TO.
    RenameSequence { name: ObjectName, if_exists: bool, to: Ident },
    /// Event triggers.
    EventTrigger(event_trigger::EventTriggerCommand),
    /// Publications and subscriptions.
    Replication(replication::ReplicationCommand),
    /// CREATE DATABASE.
    CreateDatabase { name: ObjectName, options: Vec<DatabaseOption> },
    /// ALTER DATABASE … RENAME TO.
    RenameDatabase { name: ObjectName, to: ObjectName },
    /// ALTER SYSTEM and ALTER DATABASE … SET and RESET. The change is one of a function's settings.
    Preset { tag: &'static str, of: PresetOf, change: FunctionOption },
    /// ALTER LARGE OBJECT … OWNER TO.
    OwnLargeObject { oid: u32, owner: RoleName },
    /// ALTER DATABASE with options.
    AlterDatabase { name: ObjectName, options: Vec<DatabaseOption> },
    /// REFRESH MATERIALIZED VIEW; `with_data`: not WITH NO DATA.
    Refresh { name: ObjectName, is_concurrent: bool, with_data: bool },
    /// REINDEX.
    Reindex(Reindex),
    /// CREATE SCHEMA with an owner, or with objects in it. Without a name it is called like its
    /// owner.
    CreateSchema {
        name: Option<Ident>,
        owner: Option<RoleName>,
        if_not_exists: bool,
        elements: Vec<SchemaElement>,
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
    /// ALTER TABLE with an action that `sqlparser` does not know. The table stands without the actions.
    AlterTable { table: Box<AlterTable>, changes: Vec<TableChange> },
    /// ALTER TABLE and ALTER SEQUENCE … SET SCHEMA.
    SetSchema { tag: &'static str, name: ObjectName, if_exists: bool, schema: Ident },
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
    /// ALTER TABLE … ENABLE TRIGGER and DISABLE TRIGGER.
    FireTriggers {
        table: ObjectName,
        if_exists: bool,
        is_only: bool,
        changes: Vec<(Firing, TriggerChoice)>,
    },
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
            Utility::Vacuum { vacuum: true, .. } => Some("VACUUM"),
            Utility::Reindex(reindex) => reindex.needs_no_block(),
            Utility::CreateDatabase { .. } => Some("CREATE DATABASE"),
            Utility::DropDatabase { .. } => Some("DROP DATABASE"),
            Utility::EndPrepared { commits: true, .. } => Some("COMMIT PREPARED"),
            Utility::EndPrepared { .. } => Some("ROLLBACK PREPARED"),
            Utility::Preset { tag, of, .. } if of.is_system => Some(*tag),
            _ => None,
        }
    }

    /// True for what read-only transactions may do.
    pub fn is_read_only(&self) -> bool {
        // PostgreSQL lets them run since they do not change what tables hold, or check that by themselves.
        matches!(
            self,
            Utility::Vacuum { .. }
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

type Reader = fn(&mut Parser<'_>) -> Parsed<Option<Utility>>;

const READERS: &[Reader] = &[
    definition::read,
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
    comment::read,
    constraints::read,
    data_type::read,
    domain::read,
    event_trigger::read,
    extension::read,
    trigger::read,
    alter_table::read,
    schema::read,
    index::read,
    refresh::read,
    reindex::read,
    create_schema::read,
    nothing::read,
    block::read,
    cast::read,
    statistics::read,
    large_object::read,
    absent::read,
    unsupported::read,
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
