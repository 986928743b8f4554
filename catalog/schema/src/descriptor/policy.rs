//! Policies: which rows of a table a role may see and write.

use super::{Oid, ViewSource};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;

/// CREATE POLICY.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Policy {
    pub oid: Oid,
    pub name: String,
    pub command: PolicyCommand,
    /// AS RESTRICTIVE: it has to hold as well; of the others one is enough.
    pub is_restrictive: bool,
    /// For whom it is; 0 is everybody.
    pub roles: Vec<Oid>,
    /// USING: rows that are there.
    pub using: Option<Condition>,
    /// WITH CHECK: new rows.
    pub check: Option<Condition>,
    /// Text of COMMENT ON.
    pub comment: Option<String>,
    pub unknown: UnknownFields,
}
record!(Policy {
    1: oid,
    2: name,
    3: command,
    4: is_restrictive,
    5: roles,
    6: using,
    7: check,
    8: comment,
});

/// The condition of a policy. It may hold subqueries, so it is kept like the query of a view: the
/// one that gives the table's rows for which it is true.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Condition {
    /// `SELECT FROM t WHERE condition`.
    pub query: String,
    /// The search path (schema names) under which it was written.
    pub search_path: Vec<String>,
    /// The relations that the query names, the table first.
    pub sources: Vec<ViewSource>,
    pub unknown: UnknownFields,
}
record!(Condition { 1: query, 2: search_path, 3: sources });

/// The commands that a policy is for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PolicyCommand {
    #[default]
    All,
    Select,
    Insert,
    Update,
    Delete,
}
wire_enum!(PolicyCommand { All = 1, Select = 2, Insert = 3, Update = 4, Delete = 5 });

impl PolicyCommand {
    /// `polcmd`.
    pub fn letter(self) -> char {
        match self {
            PolicyCommand::All => '*',
            PolicyCommand::Select => 'r',
            PolicyCommand::Insert => 'a',
            PolicyCommand::Update => 'w',
            PolicyCommand::Delete => 'd',
        }
    }

    /// The command's name.
    pub fn name(self) -> &'static str {
        match self {
            PolicyCommand::All => "ALL",
            PolicyCommand::Select => "SELECT",
            PolicyCommand::Insert => "INSERT",
            PolicyCommand::Update => "UPDATE",
            PolicyCommand::Delete => "DELETE",
        }
    }
}
