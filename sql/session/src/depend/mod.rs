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

pub(crate) mod describe;
mod edges;
mod graph;
mod names;
mod search;

pub(crate) use describe::{constraint_name, describe, is_visible_statistics};
pub(crate) use graph::{Graph, PartOf, Target, column_with, needs};
pub(crate) use names::{
    policy_name, relation_word, rule_name, rules_of, trigger_name, triggers_of,
};

use catalog::Oid;

/// `pg_class`: tables, views, sequences, indexes, and their columns.
pub(crate) const RELATION: Oid = 1259;
/// `pg_constraint`.
pub(crate) const CONSTRAINT: Oid = 2606;
/// `pg_attrdef`: defaults of columns, and expressions of generated ones.
pub(crate) const DEFAULT: Oid = 2604;
/// `pg_namespace`.
pub(crate) const SCHEMA: Oid = 2615;
/// `pg_type`.
pub(crate) const TYPE: Oid = 1247;
/// `pg_rewrite`: the query of a view is its rule.
pub(crate) const RULE: Oid = 2618;
/// `pg_policy`.
pub(crate) const POLICY: Oid = 3256;
/// `pg_proc`: functions and procedures.
pub(crate) const FUNCTION: Oid = 1255;
/// `pg_operator`.
pub(crate) const OPERATOR: Oid = 2617;
/// `pg_opclass`.
pub(crate) const OPERATOR_CLASS: Oid = 2616;
/// `pg_cast`.
pub(crate) const CAST: Oid = 2605;
/// `pg_collation`.
pub(crate) const COLLATION: Oid = 3456;
/// `pg_ts_config`.
pub(crate) const CONFIGURATION: Oid = 3602;
/// `pg_ts_dict`.
pub(crate) const DICTIONARY: Oid = 3600;
/// `pg_extension`.
pub(crate) const EXTENSION: Oid = 3079;
/// `pg_statistic_ext`: statistics objects.
pub(crate) const STATISTICS: Oid = 3381;
/// `pg_event_trigger`.
pub(crate) const EVENT_TRIGGER: Oid = 3466;

/// `pg_publication`, `pg_publication_rel`, `pg_publication_namespace`.
pub(crate) const PUBLICATION: Oid = 6104;
pub(crate) const PUBLISHED_TABLE: Oid = 6106;
pub(crate) const PUBLISHED_SCHEMA: Oid = 6237;
/// `pg_subscription`.
pub(crate) const SUBSCRIPTION: Oid = 6100;

/// `pg_trigger`.
pub(crate) const TRIGGER: Oid = 2620;
/// Kinds of objects that only a newer program knows.
pub(crate) const UNKNOWN: Oid = <catalog::Unknown as catalog::Object>::CLASS;

/// An object or a part of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Address {
    /// OID of the catalog that lists it.
    pub(crate) class: Oid,
    pub(crate) oid: Oid,
    /// Number of a column; 0 for the object as a whole.
    pub(crate) part: i16,
}

impl Address {
    pub(crate) fn new(class: Oid, oid: Oid) -> Address {
        Address { class, oid, part: 0 }
    }

    /// A table, view, sequence or index as a whole.
    pub(crate) fn relation(oid: Oid) -> Address {
        Address::new(RELATION, oid)
    }

    /// A column of a table or view.
    pub(crate) fn column(relation: Oid, attnum: i16) -> Address {
        Address { class: RELATION, oid: relation, part: attnum }
    }

    pub(crate) fn is_same_object(self, other: Address) -> bool {
        (self.class, self.oid) == (other.class, other.oid)
    }
}

/// What happens to the dependent object when the other one is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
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
pub(crate) struct Edge {
    pub(crate) dependent: Address,
    pub(crate) on: Address,
    pub(crate) kind: Kind,
}
