//! The catalog: databases, schemas, tables, indexes, sequences, views and roles as versioned
//! descriptors in ordinary MVCC rows, so that DDL is transactional like any other write.
//!
//! ```text
//!  table 1  descriptors  oid -> Descriptor
//!  table 2  names        (kind, parent, name) -> oid     unique through Txn::insert
//!  table 3  state        one row: the catalog is set up
//!  table 4  counters of sequences        table 5  counters of hidden row ids
//!  table 6  fences                       table 7  keys to be deleted
//!  table 8  counters of index numbers    table 9  changes: which objects a transaction has changed
//!  table 10 statistics of tables         table 11 advisory locks
//!  table 12 notifications                table 13 large objects
//! ```
//!
//! A process keeps the newest committed catalog in memory ([`CatalogSnapshot`]); a transaction that
//! runs DDL keeps its changes beside it ([`CatalogChanges`]) and sees both.
//!
//! **No statement reads a descriptor from the key space**: they all see the snapshot.

pub mod acl;
pub mod advisory;
mod bootstrap;
mod catalog;
pub mod changes;
mod counters;
mod definitions;
pub mod descriptor;
mod error;
pub mod fence;
pub mod garbage;
pub mod large_objects;
pub mod layout;
mod map;
mod membership;
mod names;
pub mod notifications;
mod pending;
mod record;
mod row_writer;
pub mod search_keys;
mod snapshot;
pub mod statistics;
pub mod store;
mod sweeper;
mod table_lock;
mod wire;

pub use bootstrap::{
    PG_CHECKPOINT, PG_DATABASE_OWNER, PG_READ_ALL_DATA, PG_READ_ALL_STATS, PG_SIGNAL_BACKEND,
    PG_WRITE_ALL_DATA, public_schema,
};
pub use catalog::{Catalog, CatalogBroadcast, Claim, DRAIN_TIMEOUT, Drain, Pin};
pub use counters::{Counters, next_index_number};

pub use descriptor::{
    AclItem, Aggregate, Attribute, BaseBody, BoundKind, BoundValue, BuiltInAcl, Cast, CastApplies,
    Check, CheckOption, CodedBody, Column, ColumnId, CompositeBody, Condition, Database, DdlEvent,
    DefaultAcl, Dependency, DependencyKind, Descriptor, DomainBody, DomainCheck, EnumBody,
    EventTrigger, Extension, ForeignKey, ForeignKeyAction, Function, FunctionKind,
    FunctionVolatility, Header, Identity, Index, IndexColumn, IndexMethod, IndexState, Label,
    Materialized, Membership, MultirangeBody, Object, Oid, OnCommit, Operator, OperatorClass,
    OwnedBy, Parallel, Parameter, ParameterMode, PartComment, PartitionBound, PartitionKey,
    PartitionKeyPart, PartitionStrategy, Policy, PolicyCommand, Preset, RangeBody, Role,
    RoleSetting, Rule, RuleEvent, SYSTEM, Schema, Sequence, Setting, SourceColumn,
    StatisticsExpression, StatisticsObject, Table, TableKind, Timing, Trigger, TriggerFiring,
    TriggerTiming, Type, TypeBody, Unknown, View, ViewColumn, ViewSource,
};
pub use error::CatalogError;
pub use fence::{Fence, FenceOwner};
pub use garbage::Garbage;
pub use membership::Through;
pub use names::{Name, NameKind};
pub use pending::{Analysed, CatalogChanges};
pub use record::UnknownFields;
pub use row_writer::RowWriter;
pub use snapshot::{
    CatalogSnapshot, INFORMATION_SCHEMA, PG_CATALOG, PG_TOAST, POSTGRES_DATABASE, POSTGRES_ROLE,
    PUBLIC, Relation, SHARDDB,
};
pub use statistics::{
    ColumnStatistics, Combinations, CommonTuple, CommonValue, JointStatistics, Statistics,
    ValueDependency,
};
pub use sweeper::Sweeper;
pub use table_lock::TableLock;
pub use wire::Malformed;
