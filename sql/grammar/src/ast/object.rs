//! Definitions of indexes, views, sequences, types, extensions and operators; DROP and TRUNCATE.

use super::{DataType, Expr, Ident, ObjectName, Query, RelationName};

/// Kinds of objects that a name alone identifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObjectType {
    Table,
    View,
    MaterializedView,
    ForeignTable,
    Index,
    Sequence,
    Schema,
    Database,
    Type,
    Extension,
}

impl ObjectType {
    /// The kind as statements and messages spell it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Table => "table",
            Self::View => "view",
            Self::MaterializedView => "materialized view",
            Self::ForeignTable => "foreign table",
            Self::Index => "index",
            Self::Sequence => "sequence",
            Self::Schema => "schema",
            Self::Database => "database",
            Self::Type => "type",
            Self::Extension => "extension",
        }
    }
}

/// DROP of such objects.
#[derive(Clone, Debug, PartialEq)]
pub struct DropObjects {
    pub kind: ObjectType,
    pub concurrently: bool,
    pub if_exists: bool,
    pub names: Vec<ObjectName>,
    pub cascade: bool,
}

/// TRUNCATE.
#[derive(Clone, Debug, PartialEq)]
pub struct Truncate {
    pub tables: Vec<RelationName>,
    pub restart_identity: bool,
    pub cascade: bool,
}

/// `fillfactor = 70` in WITH, SET and RESET.
#[derive(Clone, Debug, PartialEq)]
pub struct StorageParameter {
    pub name: ObjectName,
    /// Without quotes. A word that had none is in lower case.
    pub value: Option<String>,
}

impl StorageParameter {
    /// The value. A parameter without one is switched on.
    pub fn text(&self) -> &str {
        self.value.as_deref().unwrap_or("true")
    }
}

/// CREATE INDEX.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateIndex {
    pub unique: bool,
    pub concurrently: bool,
    pub if_not_exists: bool,
    pub name: Option<ObjectName>,
    pub table: RelationName,
    pub method: Option<Ident>,
    pub columns: Vec<IndexElement>,
    pub include: Vec<Ident>,
    pub nulls_not_distinct: bool,
    pub options: Vec<StorageParameter>,
    pub tablespace: Option<Ident>,
    pub predicate: Option<Expr>,
}

/// A column or expression of an index or a partition key.
#[derive(Clone, Debug, PartialEq)]
pub struct IndexElement {
    /// Without the parentheses around it.
    pub expr: Expr,
    pub collation: Option<ObjectName>,
    pub operator_class: Option<ObjectName>,
    /// `gist_trgm_ops (siglen = 32)`.
    pub class_options: Vec<StorageParameter>,
    /// DESC is true, ASC is false.
    pub descending: Option<bool>,
    pub nulls_first: Option<bool>,
}

/// CREATE VIEW and CREATE MATERIALIZED VIEW.
///
/// As in PostgreSQL, RECURSIVE arrives as a query with WITH RECURSIVE, and WITH CHECK OPTION as the parameter `check_option`.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateView {
    pub or_replace: bool,
    pub temporary: bool,
    pub materialized: bool,
    pub if_not_exists: bool,
    pub name: ObjectName,
    pub columns: Vec<Ident>,
    pub options: Vec<StorageParameter>,
    pub tablespace: Option<Ident>,
    pub query: Box<Query>,
    /// False for WITH NO DATA.
    pub with_data: bool,
}

/// An option of a sequence. `None` stands for NO and NONE.
#[derive(Clone, Debug, PartialEq)]
pub enum SequenceOption {
    DataType(DataType),
    Increment(i64),
    MinValue(Option<i64>),
    MaxValue(Option<i64>),
    Start(i64),
    Cache(i64),
    Cycle(bool),
    OwnedBy(Option<ObjectName>),
    /// SEQUENCE NAME of an identity column.
    Name(ObjectName),
}

/// What stands behind the name in CREATE TYPE.
#[derive(Clone, Debug, PartialEq)]
pub enum TypeDefinition {
    Shell,
    Enum(Vec<String>),
    Composite(Vec<AttributeDef>),
    Range(Vec<RangeOption>),
}

/// An attribute of a composite type.
#[derive(Clone, Debug, PartialEq)]
pub struct AttributeDef {
    pub name: Ident,
    pub data_type: DataType,
    pub collation: Option<ObjectName>,
}

/// An option of CREATE TYPE … AS RANGE.
#[derive(Clone, Debug, PartialEq)]
pub enum RangeOption {
    Subtype(DataType),
    SubtypeOpClass(ObjectName),
    SubtypeDiff(ObjectName),
    Collation(ObjectName),
    Canonical(ObjectName),
    MultirangeTypeName(ObjectName),
}

/// ALTER TYPE … ADD VALUE.
#[derive(Clone, Debug, PartialEq)]
pub struct NewLabel {
    pub if_not_exists: bool,
    pub label: String,
    pub position: LabelPosition,
}

/// Where a new label of an enum goes.
#[derive(Clone, Debug, PartialEq)]
pub enum LabelPosition {
    Last,
    Before(String),
    After(String),
}

/// CREATE EXTENSION.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateExtension {
    pub if_not_exists: bool,
    pub name: Ident,
    pub schema: Option<Ident>,
    pub version: Option<String>,
    pub cascade: bool,
}

/// CREATE OPERATOR.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateOperator {
    pub name: ObjectName,
    /// Without one the command is an error, but not one of syntax.
    pub function: Option<ObjectName>,
    pub left_arg: Option<DataType>,
    pub right_arg: Option<DataType>,
    pub options: Vec<OperatorOption>,
}

/// What CREATE OPERATOR tells the planner.
#[derive(Clone, Debug, PartialEq)]
pub enum OperatorOption {
    Commutator(ObjectName),
    Negator(ObjectName),
    /// `None` for NONE.
    Restrict(Option<ObjectName>),
    Join(Option<ObjectName>),
    Hashes(bool),
    Merges(bool),
}

/// ALTER OPERATOR … SET (…).
#[derive(Clone, Debug, PartialEq)]
pub struct AlterOperator {
    pub name: ObjectName,
    pub left: Option<DataType>,
    pub right: DataType,
    pub options: Vec<OperatorOption>,
    /// SET SCHEMA, in place of options.
    pub schema: Option<Ident>,
}

/// DROP OPERATOR.
#[derive(Clone, Debug, PartialEq)]
pub struct DropOperator {
    pub if_exists: bool,
    /// Each with its left and right operand; a prefix operator has no left one.
    pub operators: Vec<(ObjectName, Option<DataType>, DataType)>,
    pub cascade: bool,
}

/// CREATE OPERATOR CLASS.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateOperatorClass {
    pub name: ObjectName,
    pub default: bool,
    pub for_type: DataType,
    pub using: Ident,
    pub family: Option<ObjectName>,
    pub items: Vec<OperatorClassItem>,
}

/// A member of an operator class.
#[derive(Clone, Debug, PartialEq)]
pub enum OperatorClassItem {
    Operator { strategy_number: u64, operator_name: ObjectName },
    Function { support_number: u64, function_name: ObjectName, argument_types: Vec<DataType> },
    Storage { storage_type: DataType },
}

/// DROP OPERATOR CLASS.
#[derive(Clone, Debug, PartialEq)]
pub struct DropOperatorClass {
    pub if_exists: bool,
    pub names: Vec<ObjectName>,
    pub using: Ident,
    pub cascade: bool,
}
