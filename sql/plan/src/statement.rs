//! What binding a statement gives.

use crate::expr::ColId;
use crate::hints::PlanOptions;
use crate::logical::LogicalPlan;
use schema::acl::right;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Oid, SqlType};

/// What a statement's command tag is made of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// `SELECT n`.
    Select,
    /// `INSERT 0 n`.
    Insert,
    /// `UPDATE n`.
    Update,
    /// `DELETE n`.
    Delete,
    /// `MERGE n`.
    Merge,
    /// `CALL`.
    Call,
    /// `EXPLAIN`.
    Explain,
}

/// An output column.
#[derive(Clone, Debug, PartialEq)]
pub struct OutputColumn {
    /// Its name.
    pub name: String,
    /// Its type.
    pub ty: SqlType,
    /// The table it comes from, 0 for computed ones.
    pub table_oid: Oid,
    /// Its number there.
    pub attnum: i16,
}

impl OutputColumn {
    /// A column that comes from no table.
    pub fn computed(name: String, ty: SqlType) -> OutputColumn {
        OutputColumn { name, ty, table_oid: 0, attnum: 0 }
    }
}

/// A bound statement.
#[derive(Clone, Debug)]
pub struct BoundStatement {
    /// The plan; its result is `output`.
    pub rel: LogicalPlan,
    /// Columns of the result, in order. Empty for a write without RETURNING.
    pub output: Vec<(ColId, OutputColumn)>,
    /// Types of the parameters.
    pub params: Vec<SqlType>,
    /// What it is.
    pub command: Command,
    /// Facts about every column of the statement, by [`ColId`].
    pub columns: Vec<ColumnMeta>,
    /// Set for EXPLAIN: `rel` is the statement to explain.
    pub explain: Option<ExplainOptions>,
    /// The query of a cursor, which may not be read to its end.
    pub is_cursor: bool,
    /// Hints and parameters for the planner.
    pub options: Option<Arc<PlanOptions>>,
    /// What it needs privileges for.
    pub accesses: Vec<Access>,
    /// Functions of users that it calls.
    pub functions: Vec<Oid>,
}

/// What is known about a column.
#[derive(Clone, Debug)]
pub struct ColumnMeta {
    /// Name of the table reference it belongs to, empty for computed ones.
    pub relation: String,
    /// Its name.
    pub name: String,
    /// Its type.
    pub ty: SqlType,
    /// The table it comes from and its number there.
    pub origin: Option<(Oid, i16)>,
    /// Its collation, 0 if those of its sources conflict. `None`: that of its type.
    pub collation: Option<Oid>,
    /// For a row that the statement has made: the collations of its fields, 0 for that of the type. Mostly empty.
    pub field_collations: Vec<Oid>,
}

/// Adds a computed column to those of a statement.
pub fn add_column(columns: &mut Vec<ColumnMeta>, name: &str, ty: SqlType) -> ColId {
    let (relation, name) = (String::new(), name.to_owned());
    columns.push(ColumnMeta {
        relation,
        name,
        ty,
        origin: None,
        collation: None,
        field_collations: Vec::new(),
    });
    ColId(columns.len() as u32 - 1)
}

/// A relation that a statement uses.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Access {
    pub relation: Oid,
    /// The role whose privileges count; `None`: the one that runs the statement.
    pub acts_for: Option<Oid>,
    /// What is done: bits of [`schema::acl::right`].
    pub privileges: u32,
    /// Columns that are read, by their places in the descriptor.
    pub read: BTreeSet<usize>,
    /// A system column is read. Those have no privileges of their own, so SELECT on columns is not enough.
    pub reads_system_column: bool,
    pub inserted: BTreeSet<usize>,
    pub updated: BTreeSet<usize>,
}

impl Access {
    /// The column at this place is read.
    pub fn add_read(&mut self, place: usize) {
        self.privileges |= right::SELECT;
        self.read.insert(place);
    }
}

/// FORMAT of EXPLAIN.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ExplainFormat {
    #[default]
    Text,
    Json,
    Xml,
    Yaml,
}

/// Options of EXPLAIN.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExplainOptions {
    /// Run the statement and show what happened.
    pub analyze: bool,
    /// Show output columns.
    pub verbose: bool,
    /// Show estimates.
    pub costs: bool,
    /// Show times.
    pub timing: bool,
    /// SUMMARY OFF: leave out the totals of the run.
    pub omits_summary: bool,
    pub format: ExplainFormat,
    /// GENERIC_PLAN: parameters need no values.
    pub generic: bool,
    /// MEMORY: the bytes that the planner has allocated, once it has run.
    pub memory: Option<u64>,
    /// SERIALIZE: rows are converted as for a client, to the binary format if this is true.
    pub serialize: Option<bool>,
}
