//! Constraints that are not indexes.

use super::{ColumnId, Oid};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;

/// CHECK.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Check {
    pub oid: Oid,
    pub name: String,
    /// The condition, SQL text over the table's columns. NULL passes.
    pub expr: String,
    /// NOT VALID: rows that were there before may break it.
    pub is_not_valid: bool,
    /// NOT ENFORCED: nothing checks it, so it is never valid.
    pub is_not_enforced: bool,
    /// It is there because the table's parents have it, for no reason of its own.
    pub is_inherited: bool,
    /// NO INHERIT: tables that inherit from this one do not get it.
    pub no_inherit: bool,
    pub unknown: UnknownFields,
}
record!(Check {
    1: oid,
    2: name,
    3: expr,
    4: is_not_valid,
    5: is_not_enforced,
    40: is_inherited,
    41: no_inherit
});

impl Check {
    /// In what the check of a child promises less than that of its parent.
    pub fn weakness(&self, of_parent: &Check) -> Option<&'static str> {
        if self.no_inherit {
            return Some("non-inherited");
        }
        if self.is_not_enforced && !of_parent.is_not_enforced {
            return Some("NOT ENFORCED");
        }
        (self.is_not_valid && !of_parent.is_not_valid).then_some("NOT VALID")
    }
}

/// FOREIGN KEY.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ForeignKey {
    pub oid: Oid,
    pub name: String,
    /// Columns of this table.
    pub columns: Vec<ColumnId>,
    /// The referenced table.
    pub references: Oid,
    /// Its columns, in the same order.
    pub referenced_columns: Vec<ColumnId>,
    /// PERIOD: the last column is a range, which the referenced rows cover together.
    pub has_period: bool,
    pub on_delete: ForeignKeyAction,
    /// What ON DELETE SET NULL and SET DEFAULT set; all columns if empty.
    pub on_delete_columns: Vec<ColumnId>,
    pub on_update: ForeignKeyAction,
    /// MATCH FULL.
    pub match_full: bool,
    pub is_deferrable: bool,
    pub initially_deferred: bool,
    /// NOT VALID: rows that were there before may break it.
    pub is_not_valid: bool,
    /// NOT ENFORCED: nothing checks it, so it is never valid.
    pub is_not_enforced: bool,
    /// OID of the foreign key of the partitioned table that this one belongs to; 0 without.
    pub parent: Oid,
    /// The index that it was made for; 0 if that was not noted. See [`super::Table::index_for`].
    pub index: Oid,
    /// An OID drawn when PostgreSQL would have made its triggers alone anew; 0 if not since the key was made.
    pub trigger_oid: Oid,
    /// An OID drawn when PostgreSQL would have made the key anew; 0 if never.
    pub renewed_oid: Oid,
    pub unknown: UnknownFields,
}
record!(ForeignKey {
    1: oid,
    2: name,
    3: columns,
    4: references,
    5: referenced_columns,
    6: on_delete,
    7: on_update,
    8: match_full,
    9: is_deferrable,
    10: initially_deferred,
    11: is_not_valid,
    12: is_not_enforced,
    13: has_period,
    40: parent,
    41: on_delete_columns,
    42: index,
    43: trigger_oid,
    44: renewed_oid,
});

/// When a constraint is checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Timing {
    /// OID of the constraint.
    pub constraint: Oid,
    /// SET CONSTRAINTS may say something else.
    pub is_deferrable: bool,
    /// At the end of the transaction, not of the statement.
    pub initially_deferred: bool,
}

impl ForeignKey {
    /// The keys that refer to a table act in this order, which is that of the age of PostgreSQL's triggers.
    pub fn firing_order(&self) -> Oid {
        self.creation_order().max(self.trigger_oid)
    }

    /// Lower for the older of two keys that refer to one table.
    pub fn creation_order(&self) -> Oid {
        self.oid.max(self.renewed_oid)
    }

    /// When it is checked.
    pub fn timing(&self) -> Timing {
        Timing {
            constraint: self.oid,
            is_deferrable: self.is_deferrable,
            initially_deferred: self.initially_deferred,
        }
    }
}

/// What happens to referencing rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ForeignKeyAction {
    #[default]
    NoAction,
    Restrict,
    Cascade,
    SetNull,
    SetDefault,
}
wire_enum!(ForeignKeyAction {
    NoAction = 1,
    Restrict = 2,
    Cascade = 3,
    SetNull = 4,
    SetDefault = 5,
});
