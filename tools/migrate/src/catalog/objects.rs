//! What descriptors of format 1 say. Every owner was the first superuser, and no role had members.
//! Expressions and queries are SQL text.

use super::Oid;
use crate::Result;
use crate::error::malformed;

pub(crate) struct Role {
    pub(crate) name: String,
    pub(crate) is_superuser: bool,
    pub(crate) can_login: bool,
    pub(crate) can_create_db: bool,
    pub(crate) can_create_role: bool,
    pub(crate) inherits: bool,
    /// As it was typed.
    pub(crate) password: Option<String>,
}

pub(crate) struct Database {
    pub(crate) name: String,
    pub(crate) comment: Option<String>,
}

pub(crate) struct Schema {
    pub(crate) database: Oid,
    pub(crate) name: String,
    pub(crate) comment: Option<String>,
}

/// The name of a relation.
pub(crate) struct Name {
    pub(crate) schema: Oid,
    pub(crate) name: String,
}

/// A built-in type, in PostgreSQL's numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Type {
    /// As in `pg_type`.
    pub oid: Oid,
    /// As in `pg_attribute`.
    pub typmod: i32,
}

pub(crate) struct Table {
    pub(crate) name: Name,
    /// Names the rows in keys. DDL that did not commit has written under another id.
    pub(crate) storage: u32,
    /// Without the dropped ones and the hidden row id.
    pub(crate) columns: Vec<Column>,
    /// The primary key among them.
    pub(crate) indexes: Vec<Index>,
    pub(crate) checks: Vec<Check>,
    pub(crate) foreign_keys: Vec<ForeignKey>,
    /// Storage parameters, as in `fillfactor=90`.
    pub(crate) options: Vec<String>,
    pub(crate) comment: Option<String>,
}

pub(crate) struct Column {
    pub(crate) id: u32,
    pub(crate) name: String,
    pub(crate) ty: Type,
    pub(crate) is_not_null: bool,
    pub(crate) default: Option<String>,
    /// The text form of its value in rows that are older than the column.
    pub(crate) missing: Option<String>,
    /// `ALWAYS` or `BY DEFAULT`.
    pub(crate) identity: Option<&'static str>,
    pub(crate) generated: Option<String>,
    pub(crate) sequence: Option<Oid>,
    pub(crate) comment: Option<String>,
}

pub(crate) struct Index {
    pub(crate) oid: Oid,
    pub(crate) name: String,
    /// Column ids, and whether they descend.
    pub(crate) columns: Vec<(u32, bool)>,
    pub(crate) include: Vec<u32>,
    pub(crate) is_unique: bool,
    pub(crate) is_primary: bool,
    pub(crate) is_constraint: bool,
    pub(crate) nulls_not_distinct: bool,
    pub(crate) predicate: Option<String>,
    pub(crate) comment: Option<String>,
}

pub(crate) struct Check {
    pub(crate) name: String,
    pub(crate) condition: String,
}

pub(crate) struct ForeignKey {
    pub(crate) name: String,
    pub(crate) columns: Vec<u32>,
    pub(crate) references: Oid,
    pub(crate) referenced_columns: Vec<u32>,
    pub(crate) on_delete: &'static str,
    pub(crate) on_update: &'static str,
    pub(crate) match_full: bool,
    pub(crate) is_deferrable: bool,
    pub(crate) initially_deferred: bool,
}

pub(crate) struct View {
    pub(crate) name: Name,
    pub(crate) query: String,
    /// The schemas in which the names of the query are looked up.
    pub(crate) search_path: Vec<String>,
    pub(crate) columns: Vec<String>,
    pub(crate) depends_on: Vec<Oid>,
    pub(crate) comment: Option<String>,
}

pub(crate) struct Sequence {
    pub(crate) name: Name,
    pub(crate) ty: Type,
    pub(crate) start: i64,
    pub(crate) increment: i64,
    pub(crate) min: i64,
    pub(crate) max: i64,
    pub(crate) cache: i64,
    pub(crate) cycle: bool,
    /// Names its counter.
    pub(crate) storage: u32,
    /// A table and the id of its column.
    pub(crate) owned_by: Option<(Oid, u32)>,
    pub(crate) comment: Option<String>,
}

/// How far a sequence has counted, the blocks that nodes had cached included.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Counter {
    pub(crate) value: i64,
    /// If false, `value` itself is the next one.
    pub(crate) is_called: bool,
}

impl Table {
    pub(crate) fn column(&self, id: u32) -> Result<&Column> {
        self.columns.iter().find(|column| column.id == id).ok_or_else(|| malformed("descriptor"))
    }
}
