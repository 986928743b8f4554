//! Statements about transactions and sessions; EXPLAIN, COPY and LOCK.

use super::{DataType, Expr, Ident, IntervalFields, ObjectName, Query, Statement};

/// Begins or ends a transaction, or a part of one.
#[derive(Clone, Debug, PartialEq)]
pub enum TransactionCommand {
    /// `is_start`: it is spelled START TRANSACTION.
    Begin {
        modes: Vec<TransactionMode>,
        is_start: bool,
    },
    Commit {
        chain: bool,
    },
    Rollback {
        chain: bool,
    },
    Savepoint(Ident),
    Release(Ident),
    RollbackTo(Ident),
    /// PREPARE TRANSACTION with its identifier.
    Prepare(String),
}

impl TransactionCommand {
    /// The command tag.
    pub fn tag(&self) -> &'static str {
        match self {
            Self::Begin { is_start: true, .. } => "START TRANSACTION",
            Self::Begin { .. } => "BEGIN",
            Self::Commit { .. } => "COMMIT",
            Self::Rollback { .. } | Self::RollbackTo(_) => "ROLLBACK",
            Self::Savepoint(_) => "SAVEPOINT",
            Self::Release(_) => "RELEASE",
            Self::Prepare(_) => "PREPARE TRANSACTION",
        }
    }
}

/// A mode of BEGIN and SET TRANSACTION.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionMode {
    Isolation(IsolationLevel),
    ReadOnly(bool),
    Deferrable(bool),
}

/// An isolation level as it is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationLevel {
    ReadUncommitted,
    ReadCommitted,
    RepeatableRead,
    Serializable,
}

impl IsolationLevel {
    /// From the weakest to the strongest.
    pub const ALL: [IsolationLevel; 4] =
        [Self::ReadUncommitted, Self::ReadCommitted, Self::RepeatableRead, Self::Serializable];

    /// The level as SHOW names it.
    pub fn name(self) -> &'static str {
        match self {
            Self::ReadUncommitted => "read uncommitted",
            Self::ReadCommitted => "read committed",
            Self::RepeatableRead => "repeatable read",
            Self::Serializable => "serializable",
        }
    }
}

/// Changes or shows the session. A name that is `None` stands for ALL.
///
/// Names of parameters are folded. TIME ZONE, ROLE, NAMES and the like arrive as the parameters that they stand for.
#[derive(Clone, Debug, PartialEq)]
pub enum SessionCommand {
    /// No values means DEFAULT.
    Set {
        name: String,
        values: Vec<SetValue>,
        is_local: bool,
    },
    SetTransaction(Vec<TransactionMode>),
    /// SET SESSION CHARACTERISTICS AS TRANSACTION.
    SetCharacteristics(Vec<TransactionMode>),
    /// SET TRANSACTION SNAPSHOT.
    SetSnapshot(String),
    Reset(Option<String>),
    Show(Option<String>),
    Discard(Discard),
    Prepare {
        name: Ident,
        data_types: Vec<DataType>,
        statement: Box<Statement>,
    },
    Execute(Execute),
    Deallocate(Option<Ident>),
    Declare(Declare),
    /// FETCH and MOVE.
    Fetch {
        name: Ident,
        direction: FetchDirection,
        is_move: bool,
    },
    Close(Option<Ident>),
}

impl SessionCommand {
    /// The command tag, without a row count.
    pub fn tag(&self) -> &'static str {
        match self {
            Self::Set { .. }
            | Self::SetTransaction(_)
            | Self::SetCharacteristics(_)
            | Self::SetSnapshot(_) => "SET",
            Self::Reset(_) => "RESET",
            Self::Show(_) => "SHOW",
            Self::Discard(Discard::All) => "DISCARD ALL",
            Self::Discard(Discard::Plans) => "DISCARD PLANS",
            Self::Discard(Discard::Sequences) => "DISCARD SEQUENCES",
            Self::Discard(Discard::Temp) => "DISCARD TEMP",

            Self::Prepare { .. } => "PREPARE",
            Self::Execute(_) => "EXECUTE",
            Self::Deallocate(Some(_)) => "DEALLOCATE",
            Self::Deallocate(None) => "DEALLOCATE ALL",

            Self::Declare(_) => "DECLARE CURSOR",
            Self::Fetch { is_move: true, .. } => "MOVE",
            Self::Fetch { .. } => "FETCH",
            Self::Close(Some(_)) => "CLOSE CURSOR",
            Self::Close(None) => "CLOSE CURSOR ALL",
        }
    }
}

/// A value of SET.
#[derive(Clone, Debug, PartialEq)]
pub enum SetValue {
    Word(Ident),
    Text(String),
    /// With its sign.
    Number(String),
    /// The string of `TIME ZONE INTERVAL '-08:00' HOUR TO MINUTE`, and its fields.
    Interval(String, Option<IntervalFields>),
    /// FROM CURRENT.
    Current,
}

/// SET or RESET of a parameter that is kept with a function, a database or a role.
#[derive(Clone, Debug, PartialEq)]
pub struct SettingChange {
    /// As in [`SessionCommand`]: folded, and `None` for ALL.
    pub name: Option<String>,
    /// None for RESET and DEFAULT.
    pub values: Vec<SetValue>,
}

/// What DISCARD releases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Discard {
    All,
    Plans,
    Sequences,
    Temp,
}

/// `EXECUTE name (1, 'a')`
#[derive(Clone, Debug, PartialEq)]
pub struct Execute {
    pub name: Ident,
    pub arguments: Vec<Expr>,
}

/// DECLARE CURSOR.
#[derive(Clone, Debug, PartialEq)]
pub struct Declare {
    pub name: Ident,
    pub binary: bool,
    pub insensitive: bool,
    /// SCROLL is true, NO SCROLL is false.
    pub scroll: Option<bool>,
    pub hold: bool,
    pub query: Box<Query>,
}

/// Where FETCH and MOVE go. NEXT is FORWARD 1, LAST is ABSOLUTE -1, and so on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchDirection {
    Forward(i64),
    Backward(i64),
    ForwardAll,
    BackwardAll,
    Absolute(i64),
    Relative(i64),
}

/// EXPLAIN. ANALYZE and VERBOSE without parentheses are options too.
#[derive(Clone, Debug, PartialEq)]
pub struct Explain {
    pub options: Vec<ExplainOption>,
    pub statement: Box<Statement>,
}

/// `COSTS off`
#[derive(Clone, Debug, PartialEq)]
pub struct ExplainOption {
    pub name: Ident,
    /// Without quotes. A word is in lower case.
    pub value: Option<String>,
}

/// COPY.
#[derive(Clone, Debug, PartialEq)]
pub struct CopyStatement {
    pub source: CopySource,
    /// COPY TO, else COPY FROM.
    pub to: bool,
    pub target: CopyTarget,
    pub options: Vec<CopyOption>,
    /// WHERE.
    pub condition: Option<Expr>,
}

/// The rows that COPY is about.
#[derive(Clone, Debug, PartialEq)]
pub enum CopySource {
    Table { table_name: ObjectName, columns: Vec<Ident> },
    Query(Box<Query>),
}

/// Where the data of COPY comes from or goes to.
#[derive(Clone, Debug, PartialEq)]
pub enum CopyTarget {
    /// STDIN and STDOUT.
    Client,
    File(String),
    Program(String),
}

/// An option of COPY, in either spelling. Columns that are `None` stand for `*`.
#[derive(Clone, Debug, PartialEq)]
pub enum CopyOption {
    Format(String),
    Freeze(bool),
    Delimiter(String),
    Null(String),
    Header(CopyHeader),
    Quote(String),
    Escape(String),
    ForceQuote(Option<Vec<Ident>>),
    ForceNotNull(Option<Vec<Ident>>),
    ForceNull(Option<Vec<Ident>>),
    Encoding(String),
    Default(String),
    OnError(String),
    RejectLimit(String),
    LogVerbosity(String),
}

/// The value of HEADER.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyHeader {
    Off,
    On,
    /// The header has to name the columns.
    Match,
}

/// LOCK TABLE.
#[derive(Clone, Debug, PartialEq)]
pub struct Lock {
    pub tables: Vec<RelationName>,
    pub mode: LockMode,
    pub nowait: bool,
}

/// `ONLY t`, or a table with those that inherit from it.
#[derive(Clone, Debug, PartialEq)]
pub struct RelationName {
    pub name: ObjectName,
    pub only: bool,
}

/// The mode of LOCK TABLE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockMode {
    AccessShare,
    RowShare,
    RowExclusive,
    ShareUpdateExclusive,
    Share,
    ShareRowExclusive,
    Exclusive,
    AccessExclusive,
}
