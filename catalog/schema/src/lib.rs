//! What the catalog holds, as plain values: descriptors, privileges, statistics, the layout of rows, and
//! the snapshot of all objects. Nothing here reads or writes the store; the crate `catalog` does.

pub mod acl;
pub mod buckets;
pub mod builtin_roles;
mod chosen_names;
pub mod colocation;
mod copied;
mod definitions;
pub mod descriptor;
pub mod fence;
pub mod former_key;
#[cfg(test)]
mod kept_bytes;
pub mod key_comparison;
pub mod large_values;
pub mod layout;
pub mod map;
mod membership;
mod names;
mod object_columns;
pub mod record;
mod row_encoder;
pub mod sampled_keys;
pub mod search_keys;
mod snapshot;
mod spellings;
pub mod statistics;
pub mod stored_hint;
mod table_lock;
pub mod validate;
pub mod wire;

pub use builtin_roles::{
    PG_CHECKPOINT, PG_DATABASE_OWNER, PG_READ_ALL_DATA, PG_READ_ALL_STATS, PG_SIGNAL_BACKEND,
    PG_WRITE_ALL_DATA,
};
pub use chosen_names::{free_name, object_name};
pub use descriptor::{
    AclItem, Actions, Aggregate, Attribute, BaseBody, BoundKind, BoundValue, BuiltInAcl, Cast,
    CastApplies, Check, CheckOption, ClassOptions, CodedBody, Collation, Column, ColumnId,
    CompositeBody, Condition, Database, DbRoleSetting, DdlEvent, DefaultAcl, Dependency,
    DependencyKind, Descriptor, DomainBody, DomainCheck, EnumBody, EventTrigger, Extension,
    ForeignKey, ForeignKeyAction, Function, FunctionKind, FunctionVolatility, Header, Identity,
    Index, IndexColumn, IndexMethod, IndexState, InitialAcl, Label, Locale, Mapping, Materialized,
    Membership, MovingAggregate, MultirangeBody, NotNull, NotNullConstraint, NotNullSyntax, Object,
    Oid, OnCommit, Operator, OperatorClass, OwnedBy, PG_DEFAULT, PG_GLOBAL, Parallel, Parameter,
    ParameterMode, PartComment, PartitionBound, PartitionKey, PartitionKeyPart, PartitionStrategy,
    Policy, PolicyCommand, Publication, PublishedSchema, PublishedTable, RangeBody, Role,
    RoleSetting, Rule, RuleEvent, SYSTEM, Schema, SearchConfiguration, SearchDictionary, Sequence,
    Setting, SourceColumn, StatisticsExpression, StatisticsObject, StoredExtension, Subscription,
    Table, TableKind, Tablespace, Timing, Trigger, TriggerFiring, TriggerTiming, Type, TypeBody,
    Unknown, View, ViewColumn, ViewSource,
};
pub use descriptor::{ForeignOptions, ForeignServer, ForeignSource, ForeignWrapper, UserMapping};
pub use fence::{Fence, FenceOwner};
pub use membership::{RoleSet, Through};
pub use names::{Name, NameKind};
pub use record::UnknownFields;
pub use row_encoder::{RowEncoder, stored_columns};
pub use snapshot::{
    CatalogSnapshot, INFORMATION_SCHEMA, PG_CATALOG, PG_TOAST, POSTGRES_DATABASE, POSTGRES_ROLE,
    PUBLIC, Relation, SHARDDB, SystemObjects, split_stored_path, stored_path,
};
pub use statistics::{
    ColumnStatistics, Combinations, CommonTuple, CommonValue, JointStatistics, Statistics,
    ValueDependency,
};
pub use table_lock::TableLock;
pub use wire::Malformed;
