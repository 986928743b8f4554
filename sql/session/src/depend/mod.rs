//! What needs what: a graph over all objects of a database and their parts. DROP walks a part of it, and
//! `pg_depend` shows it.
//!
//! ```text
//! view v ── rule _RETURN ── column x of table t ── schema public
//! ```
//!
//! An object and a part of one have an address as in PostgreSQL: the catalog that lists it, its OID there,
//! and the number of a column. A new kind of object adds its edges in [`edges`] and its name in
//! [`describe::describe`].

pub mod describe;
mod edges;
mod graph;
mod names;
mod search;

pub use describe::{constraint_name, describe, is_visible_statistics};
pub(crate) use graph::column_with;
pub use graph::{Graph, PartOf, Target, needs};
pub(crate) use names::{policy_name, rule_name, trigger_name};
pub use names::{relation_word, rules_of, triggers_of};

use catalog::Oid;

/// `pg_class`: tables, views, sequences, indexes, and their columns.
pub const RELATION: Oid = 1259;
/// `pg_constraint`.
pub const CONSTRAINT: Oid = 2606;
/// `pg_attrdef`: defaults of columns, and expressions of generated ones.
pub const DEFAULT: Oid = 2604;
/// `pg_namespace`.
pub const SCHEMA: Oid = 2615;
/// `pg_type`.
pub const TYPE: Oid = 1247;
/// `pg_rewrite`: the query of a view is its rule.
pub const RULE: Oid = 2618;
/// `pg_policy`.
pub const POLICY: Oid = 3256;
/// `pg_proc`: functions and procedures.
pub const FUNCTION: Oid = 1255;
/// `pg_operator`.
pub const OPERATOR: Oid = 2617;
/// `pg_opfamily`.
pub const OPERATOR_FAMILY: Oid = 2753;
/// `pg_opclass`.
pub const OPERATOR_CLASS: Oid = 2616;
/// `pg_cast`.
pub const CAST: Oid = 2605;
/// `pg_collation`.
pub const COLLATION: Oid = 3456;
/// `pg_ts_config`.
pub const CONFIGURATION: Oid = 3602;
/// `pg_ts_dict`.
pub const DICTIONARY: Oid = 3600;
/// `pg_ts_template`.
pub const TEMPLATE: Oid = 3764;
/// `pg_extension`.
pub const EXTENSION: Oid = 3079;
/// `pg_statistic_ext`: statistics objects.
pub const STATISTICS: Oid = 3381;
/// `pg_event_trigger`.
pub const EVENT_TRIGGER: Oid = 3466;

/// `pg_publication`, `pg_publication_rel`, `pg_publication_namespace`.
pub const PUBLICATION: Oid = 6104;
pub const PUBLISHED_TABLE: Oid = 6106;
pub const PUBLISHED_SCHEMA: Oid = 6237;
/// `pg_subscription`.
pub const SUBSCRIPTION: Oid = 6100;

/// `pg_foreign_data_wrapper`, `pg_foreign_server`, `pg_user_mapping`.
pub const FOREIGN_WRAPPER: Oid = 2328;
pub const FOREIGN_SERVER: Oid = 1417;
pub const USER_MAPPING: Oid = 1418;

/// `pg_trigger`.
pub const TRIGGER: Oid = 2620;
/// Kinds of objects that only a newer program knows.
pub const UNKNOWN: Oid = <catalog::Unknown as catalog::Object>::CLASS;

/// An object or a part of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Address {
    /// OID of the catalog that lists it.
    pub class: Oid,
    pub oid: Oid,
    /// Number of a column; 0 for the object as a whole.
    pub part: i16,
}

impl Address {
    pub fn new(class: Oid, oid: Oid) -> Address {
        Address { class, oid, part: 0 }
    }

    /// A table, view, sequence or index as a whole.
    pub fn relation(oid: Oid) -> Address {
        Address::new(RELATION, oid)
    }

    /// A column of a table or view.
    pub fn column(relation: Oid, attnum: i16) -> Address {
        Address { class: RELATION, oid: relation, part: attnum }
    }

    pub(crate) fn is_same_object(self, other: Address) -> bool {
        (self.class, self.oid) == (other.class, other.oid)
    }
}

/// What happens to the dependent object when the other one is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// It keeps the other one, unless CASCADE is said.
    Normal,
    /// It goes too.
    Auto,
    /// An index or constraint of a partition, and that of the table above which it belongs to: it goes too.
    Partition,
    /// The same one, and the partition.
    OfPartition,
    /// It is a part of the other one: it goes too, and cannot go alone.
    Internal,
    /// The other one is the extension that has made it: the same.
    Extension,
}

impl Kind {
    /// True when the dependent object cannot go alone.
    pub(crate) fn is_part(self) -> bool {
        matches!(self, Kind::Internal | Kind::Extension)
    }
}

/// One dependency.
#[derive(Clone, Copy, Debug)]
pub struct Edge {
    pub dependent: Address,
    pub on: Address,
    pub kind: Kind,
}
