//! Where rows come from: tables, rows of the session, functions.

use crate::catalog_view::{HostFunction, Relation};
use crate::expr::{ColId, Expr};
use crate::hints::{Methods, PlanOptions};
use crate::partition_tree::Unexpanded;
use crate::pruning::PartitionLevel;
use base::api::local::LockMode;
use base::api::lock::{LockStrength, LockWait};
use functions::Function;
use schema::Statistics;
use schema::descriptor::{Column, Table};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Oid, RowType};

/// Rows of a stored table.
#[derive(Clone, Debug)]
pub struct Get {
    /// The table.
    pub table: Arc<Table>,
    /// Its name in the query.
    pub alias: String,
    /// For a partition or a child: the name in the query of the table that stands for it.
    pub parent_alias: Option<String>,
    /// Columns by position in the table's descriptor.
    pub columns: Vec<(ColId, usize)>,
    /// What is true of the rows in partial indexes, by the numbers of these.
    pub predicates: Vec<(u16, Expr)>,
    /// The planner moves those here that its conditions do not imply. An arm of an OR still may.
    pub unproven: Vec<(u16, Expr)>,
    /// Partial indexes that have all rows which the conditions above a security barrier let pass.
    pub proven: Vec<u16>,
    /// The hidden columns of indexed expressions, with these expressions.
    pub computed: Vec<(ColId, Expr)>,
    /// For a partition: what the tables above it say of its rows, the nearest first.
    pub partition: Vec<PartitionLevel>,
    /// Set while it stands for the partitions of its table.
    pub unexpanded: Option<Box<Unexpanded>>,
    /// The role whose policies apply, if that is a view's or rule's owner.
    pub acts_for: Option<Oid>,
    /// The conditions on it begin with those of a policy or a security barrier, so they keep their order.
    pub is_guarded: bool,
    /// The row's full key as bytea, where something above wants to lock or change the row.
    pub row_key: Option<ColId>,
    /// Lock what is found.
    pub lock: Option<RowLock>,
    /// What ANALYZE has found out about the table.
    pub statistics: Option<Arc<Statistics>>,
    /// The expressions of the table's statistics objects, in their order; none where they are not looked at.
    pub expressions: Vec<Expr>,
    /// Set by the planner on the table that drives a query of which only the first rows are wanted.
    pub goal: Option<ScanGoal>,
    /// Set by the planner on all tables of a statement with hints or disabled methods.
    pub options: Option<Arc<ScanOptions>>,
}

/// How a table may be read.
#[derive(Debug)]
pub struct ScanOptions {
    pub statement: Arc<PlanOptions>,
    /// The position of its scan hint.
    pub hint: Option<usize>,
    pub disabled: Methods,
    /// The indexes that the hint names.
    pub indexes: Option<Vec<u16>>,
}

/// How a table is read for the first rows of a query.
#[derive(Clone, Copy, Debug)]
pub struct ScanGoal {
    /// Through the index with this number.
    pub index: u16,
    /// The share of its entries that is expected to be read.
    pub fraction: f64,
    /// How many of them the first page has.
    pub rows: f64,
}

impl Get {
    /// A plain scan of these columns.
    pub fn new(table: Arc<Table>, alias: String, columns: Vec<(ColId, usize)>) -> Get {
        Get {
            table,
            alias,
            columns,

            parent_alias: None,
            predicates: Vec::new(),
            unproven: Vec::new(),
            proven: Vec::new(),
            computed: Vec::new(),
            partition: Vec::new(),
            unexpanded: None,
            acts_for: None,
            is_guarded: false,
            row_key: None,
            lock: None,
            statistics: None,
            expressions: Vec::new(),
            goal: None,
            options: None,
        }
    }

    pub fn allows(&self, method: Methods) -> bool {
        self.options.as_ref().is_none_or(|options| !options.disabled.has(method))
    }

    pub fn allows_index(&self, index: u16) -> bool {
        let named = self.options.as_ref().and_then(|options| options.indexes.as_ref());
        named.is_none_or(|named| named.contains(&index))
    }

    /// How many rows the table has, if ANALYZE has counted them.
    pub fn rows(&self) -> Option<u64> {
        self.statistics.as_ref().map(|statistics| statistics.rows)
    }

    /// Its columns, without the row's key.
    pub fn own_columns(&self) -> BTreeSet<ColId> {
        self.columns.iter().map(|(column, _)| *column).collect()
    }

    /// Whether a column is one of the table's; the row's key is not.
    pub fn has_column(&self, column: ColId) -> bool {
        self.position(column).is_some()
    }

    /// Where a column stands in the table's descriptor.
    pub fn position(&self, column: ColId) -> Option<usize> {
        self.columns.iter().find(|(own, _)| *own == column).map(|(_, position)| *position)
    }

    /// What the table's descriptor says of a column.
    pub fn table_column(&self, column: ColId) -> Option<&Column> {
        self.position(column).map(|position| &self.table.columns[position])
    }

    /// The numbers of the partial indexes that it has predicates for.
    pub fn partial_indexes(&self) -> Vec<u16> {
        self.predicates.iter().map(|(index, _)| *index).collect()
    }

    /// What is true of the rows in a partial index.
    pub fn predicate(&self, index: u16) -> Option<&Expr> {
        self.predicates.iter().find(|(id, _)| *id == index).map(|(_, predicate)| predicate)
    }
}

/// How rows are locked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowLock {
    /// Shared or exclusive.
    pub strength: LockStrength,
    /// What to do about the lock of another transaction.
    pub wait: LockWait,
    /// The lock of a query, and not that of a write.
    pub is_lock_only: bool,
}

impl RowLock {
    pub fn mode(self) -> LockMode {
        LockMode { is_lock_only: self.is_lock_only, ..LockMode::rows(self.strength) }
    }
}

/// Rows that the session makes up, or fetches from another server.
#[derive(Clone, Debug)]
pub struct HostRows {
    /// What they belong to.
    pub relation: Relation,
    /// Its name in the query.
    pub alias: String,
    /// Columns by position.
    pub columns: Vec<(ColId, usize)>,
    /// About how many rows there are.
    pub rows: u64,
    /// See [`Get::acts_for`].
    pub acts_for: Option<Oid>,
}

impl HostRows {
    pub fn foreign_table(&self) -> Option<&Arc<Table>> {
        match &self.relation {
            Relation::Table(table) if table.is_foreign() => Some(table),
            _ => None,
        }
    }
}

/// A function in FROM.
#[derive(Clone, Debug)]
pub struct FunctionScan {
    /// What is called.
    pub source: FunctionSource,
    /// Arguments.
    pub args: Vec<Expr>,
    /// Its name in the query.
    pub alias: String,
    /// Result columns.
    pub columns: Vec<ColId>,
    /// WITH ORDINALITY.
    pub ordinality: Option<ColId>,
    /// Set for `sharddb.as_of`, whose last argument is the time.
    pub past: Option<Arc<PastTable>>,
}

/// The table whose past a function scan reads, as it is now.
#[derive(Debug)]
pub struct PastTable {
    pub table: Arc<Table>,
    /// Those of the scan's columns in its descriptor.
    pub positions: Vec<usize>,
    pub statistics: Option<Arc<Statistics>>,
}

impl FunctionScan {
    /// For `sharddb.as_of`: the same scan of the present. **It is good for estimates alone**: the table may have had other
    /// constraints and indexes.
    pub fn as_present(&self) -> Option<Get> {
        let PastTable { table, positions, statistics } = self.past.as_deref()?;
        let columns = self.columns.iter().copied().zip(positions.iter().copied()).collect();
        let get = Get::new(table.clone(), self.alias.clone(), columns);
        Some(Get { statistics: statistics.clone(), ..get })
    }
}

/// What a function in FROM is, or one that returns a set in a select list.
#[derive(Clone, Debug)]
pub enum FunctionSource {
    /// Returns one value: one row.
    Scalar,
    /// Returns a set of values.
    Set(&'static Function),
    /// Answered by the session.
    Host(Arc<HostFunction>),
}

impl FunctionSource {
    /// The function's name.
    pub fn name(&self) -> &str {
        match self {
            FunctionSource::Scalar => "",
            FunctionSource::Set(function) => function.name,
            FunctionSource::Host(function) => &function.name,
        }
    }

    /// The fields of its rows, when they are records.
    pub fn row_type(&self) -> Option<RowType> {
        match self {
            FunctionSource::Scalar => None,
            FunctionSource::Set(function) => function.row_type(),
            FunctionSource::Host(function) => function.row_type(),
        }
    }
}
