//! CREATE TABLE and ALTER TABLE, with columns and constraints.

use super::{
    DataType, Execute, Expr, Ident, IndexElement, ObjectName, ObjectType, Query, SequenceOption,
    StorageParameter,
};
use crate::utility::foreign::{OptionChange, ServerClause};
use crate::utility::role::RoleName;

/// What CREATE TABLE and CREATE TABLE AS both say of their table.
#[derive(Clone, Debug, PartialEq)]
pub struct NewTable {
    pub name: ObjectName,
    pub temporary: bool,
    pub unlogged: bool,
    pub if_not_exists: bool,
    pub options: Vec<StorageParameter>,
    pub on_commit: Option<OnCommit>,
    pub tablespace: Option<Ident>,
}

/// What a commit does to a temporary table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnCommit {
    PreserveRows,
    DeleteRows,
    Drop,
}

/// CREATE TABLE.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateTable {
    pub table: NewTable,
    pub columns: Vec<ColumnDef>,
    pub constraints: Vec<TableConstraint>,
    pub likes: Vec<TableLike>,
    /// OF a type.
    pub row_type: Option<ObjectName>,
    pub inherits: Vec<ObjectName>,
    pub partition_of: Option<(ObjectName, ForValues)>,
    pub partition_by: Option<PartitionBy>,
    /// For CREATE FOREIGN TABLE.
    pub foreign: Option<ServerClause>,
}

/// CREATE TABLE AS.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateTableAs {
    pub table: NewTable,
    pub columns: Vec<Ident>,
    pub source: TableSource,
    pub with_data: bool,
}

/// What stands behind the AS of CREATE TABLE.
#[derive(Clone, Debug, PartialEq)]
pub enum TableSource {
    Query(Box<Query>),
    Execute(Execute),
}

/// LIKE in CREATE TABLE.
#[derive(Clone, Debug, PartialEq)]
pub struct TableLike {
    /// How many columns stand in front of it.
    pub before: usize,
    pub source: ObjectName,
    /// What is copied besides the names and types of columns: "defaults", "indexes", ….
    pub included: Vec<&'static str>,
}

/// `PARTITION BY RANGE (a, lower(b))`
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionBy {
    pub strategy: Ident,
    pub elements: Vec<IndexElement>,
}

/// The bound of a partition.
#[derive(Clone, Debug, PartialEq)]
pub enum ForValues {
    Default,
    In(Vec<Expr>),
    From { from: Vec<PartitionBoundValue>, to: Vec<PartitionBoundValue> },
    With { modulus: u64, remainder: u64 },
}

/// A value in the bound of a range partition.
#[derive(Clone, Debug, PartialEq)]
pub enum PartitionBoundValue {
    MinValue,
    MaxValue,
    Expr(Expr),
}

/// The definition of a column.
#[derive(Clone, Debug, PartialEq)]
pub struct ColumnDef {
    pub name: Ident,
    /// Partitions and typed tables name their columns without one.
    pub data_type: Option<DataType>,
    pub options: Vec<ColumnOption>,
}

/// What stands behind the type of a column.
#[derive(Clone, Debug, PartialEq)]
pub enum ColumnOption {
    Null,
    NotNull {
        name: Option<Ident>,
        no_inherit: bool,
    },
    Default(Expr),
    /// GENERATED ALWAYS AS (…).
    Generated {
        expr: Expr,
        is_virtual: bool,
    },
    Storage(Ident),
    Compression(Ident),
    Identity(IdentityDef),
    Collation(ObjectName),
    /// OPTIONS, in a foreign table.
    Foreign(Vec<OptionChange>),
    /// `a int PRIMARY KEY` arrives as `PRIMARY KEY (a)`.
    Constraint(TableConstraint),
}

/// GENERATED … AS IDENTITY.
#[derive(Clone, Debug, PartialEq)]
pub struct IdentityDef {
    /// ALWAYS, else BY DEFAULT.
    pub always: bool,
    pub options: Vec<SequenceOption>,
}

/// A constraint of a table.
#[derive(Clone, Debug, PartialEq)]
pub enum TableConstraint {
    PrimaryKey(KeyConstraint),
    Unique(KeyConstraint),
    UsingIndex(ConstraintUsingIndex),
    Check(CheckConstraint),
    ForeignKey(ForeignKeyConstraint),
    Exclude(ExcludeConstraint),
    NotNull(NotNullConstraint),
}

/// `CONSTRAINT c NOT NULL a`
#[derive(Clone, Debug, PartialEq)]
pub struct NotNullConstraint {
    pub name: Option<Ident>,
    pub column: Ident,
    pub no_inherit: bool,
}

/// What ALTER CONSTRAINT changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConstraintChange {
    pub deferral: Option<Deferral>,
    pub is_enforced: Option<bool>,
    pub no_inherit: Option<bool>,
}

/// When a constraint is checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Deferral {
    pub is_deferrable: bool,
    pub initially_deferred: bool,
}

/// PRIMARY KEY or UNIQUE.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyConstraint {
    pub name: Option<Ident>,
    pub columns: Vec<Ident>,
    /// The last column is WITHOUT OVERLAPS.
    pub has_period: bool,
    pub include: Vec<Ident>,
    pub nulls_not_distinct: bool,
    pub options: Vec<StorageParameter>,
    pub tablespace: Option<Ident>,
    pub deferral: Deferral,
}

/// PRIMARY KEY or UNIQUE with an existing index.
#[derive(Clone, Debug, PartialEq)]
pub struct ConstraintUsingIndex {
    pub name: Option<Ident>,
    pub is_primary: bool,
    pub index_name: Ident,
    pub deferral: Deferral,
}

/// CHECK.
#[derive(Clone, Debug, PartialEq)]
pub struct CheckConstraint {
    pub name: Option<Ident>,
    pub expr: Expr,
    pub no_inherit: bool,
    pub is_not_enforced: bool,
}

/// FOREIGN KEY and REFERENCES.
#[derive(Clone, Debug, PartialEq)]
pub struct ForeignKeyConstraint {
    pub name: Option<Ident>,
    pub columns: Vec<Ident>,
    pub foreign_table: ObjectName,
    pub referred_columns: Vec<Ident>,
    /// PERIOD stands before the last of `columns`, and before the last of `referred_columns`.
    pub has_period: bool,
    pub refers_to_period: bool,
    pub is_not_enforced: bool,
    pub match_kind: KeyMatch,
    pub on_update: ReferentialAction,
    pub on_delete: ReferentialAction,
    /// The columns of `ON DELETE SET NULL (a, b)`.
    pub on_delete_columns: Vec<Ident>,
    pub deferral: Deferral,
}

/// MATCH of a foreign key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyMatch {
    Simple,
    Full,
}

/// What stands behind ON UPDATE and ON DELETE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReferentialAction {
    NoAction,
    Restrict,
    Cascade,
    SetNull,
    SetDefault,
}

/// EXCLUDE.
#[derive(Clone, Debug, PartialEq)]
pub struct ExcludeConstraint {
    pub name: Option<Ident>,
    pub method: Option<Ident>,
    /// Each with its operator.
    pub elements: Vec<(IndexElement, ObjectName)>,
    pub include: Vec<Ident>,
    pub options: Vec<StorageParameter>,
    pub tablespace: Option<Ident>,
    pub predicate: Option<Expr>,
    pub deferral: Deferral,
}

/// ALTER TABLE, VIEW and MATERIALIZED VIEW.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterTable {
    pub kind: ObjectType,
    pub name: ObjectName,
    pub if_exists: bool,
    pub only: bool,
    pub operations: Vec<AlterTableOperation>,
}

/// One action of ALTER TABLE.
#[derive(Clone, Debug, PartialEq)]
pub enum AlterTableOperation {
    AddColumn {
        column_def: ColumnDef,
        if_not_exists: bool,
    },
    DropColumn {
        column_name: Ident,
        if_exists: bool,
        cascade: bool,
    },
    AlterColumn {
        column_name: Ident,
        op: AlterColumnOperation,
    },
    SetType(ColumnType),
    Source {
        column_name: Ident,
        change: SourceChange,
    },
    RenameColumn {
        from: Ident,
        to: Ident,
    },

    AddConstraint {
        constraint: TableConstraint,
        not_valid: bool,
    },
    AlterConstraint {
        name: Ident,
        change: ConstraintChange,
    },
    DropConstraint {
        name: Ident,
        if_exists: bool,
        cascade: bool,
    },
    RenameConstraint {
        from: Ident,
        to: Ident,
    },
    ValidateConstraint(Ident),

    Rename(Ident),
    OwnerTo(RoleName),
    /// OF a type; without one NOT OF.
    RowType(Option<ObjectName>),
    AttachPartition {
        partition: ObjectName,
        for_values: ForValues,
    },
    DetachPartition {
        partition: ObjectName,
        mode: Option<DetachPartitionMode>,
    },
    Inherit(ObjectName),
    NoInherit(ObjectName),

    /// SET LOGGED is true, SET UNLOGGED is false.
    SetLogged(bool),
    ReplicaIdentity(ReplicaIdentity),
    Storage(StorageChange),
    SetOptions(Vec<StorageParameter>),
    ResetOptions(Vec<StorageParameter>),
    SetTablespace(Ident),
    /// OPTIONS of a foreign table, or of one of its columns.
    ForeignOptions(Option<Ident>, Vec<OptionChange>),
    /// An action that asks for what is so anyway, by its name: SET ACCESS METHOD, SET WITHOUT OIDS.
    Nothing(&'static str),

    FireTrigger(Firing, TriggerChoice),
    FireRule(Firing, Ident),
    /// ENABLE is true, DISABLE is false.
    RowSecurity(bool),
    /// FORCE is true, NO FORCE is false.
    ForceRowSecurity(bool),
}

/// ALTER COLUMN.
#[derive(Clone, Debug, PartialEq)]
pub enum AlterColumnOperation {
    SetNotNull,
    DropNotNull,
    SetDefault(Expr),
    DropDefault,
    AddIdentity(IdentityDef),
}

/// `ALTER a TYPE text COLLATE "C" USING b || 'x'`
#[derive(Clone, Debug, PartialEq)]
pub struct ColumnType {
    pub column_name: Ident,
    pub data_type: DataType,
    pub collation: Option<ObjectName>,
    pub using: Option<Expr>,
}

/// Another source for the values of a column.
#[derive(Clone, Debug, PartialEq)]
pub enum SourceChange {
    SetExpression(Expr),
    DropExpression {
        if_exists: bool,
    },
    DropIdentity {
        if_exists: bool,
    },
    /// SET GENERATED, SET with options of the sequence, RESTART.
    AlterIdentity {
        /// GENERATED ALWAYS, else BY DEFAULT.
        always: Option<bool>,
        options: Vec<SequenceOption>,
        /// RESTART, with a value if one was given.
        restart: Option<Option<i64>>,
    },
}

/// How rows lie on disk. All but CLUSTER name their column first.
#[derive(Clone, Debug, PartialEq)]
pub enum StorageChange {
    /// CLUSTER ON an index; without one SET WITHOUT CLUSTER.
    Cluster(Option<Ident>),
    Statistics(Ident, i64),
    Storage(Ident, Ident),
    Compression(Ident, Ident),
    Options(Ident, Vec<StorageParameter>),
    ResetOptions(Ident, Vec<StorageParameter>),
}

/// The last word of DETACH PARTITION.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DetachPartitionMode {
    Concurrently,
    Finalize,
}

/// REPLICA IDENTITY.
#[derive(Clone, Debug, PartialEq)]
pub enum ReplicaIdentity {
    Default,
    Full,
    Nothing,
    Index(Ident),
}

/// When triggers and rules run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Firing {
    Enable,
    Disable,
    Replica,
    Always,
}

/// The triggers that are enabled or disabled. ALL has those of foreign keys too, USER has not.
#[derive(Clone, Debug, PartialEq)]
pub enum TriggerChoice {
    Named(Ident),
    All,
    User,
}
