//! Triggers of tables and views. They are part of the relation's descriptor: who writes to it knows
//! them without another look.

use super::{ColumnId, Oid, Timing};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;

/// A trigger.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Trigger {
    pub oid: Oid,
    pub name: String,
    pub function: Oid,
    pub timing: TriggerTiming,
    /// It runs for each row, not once for a statement.
    pub is_for_rows: bool,
    pub on_insert: bool,
    pub on_update: bool,
    pub on_delete: bool,
    pub on_truncate: bool,
    /// UPDATE OF: it runs only if one of these is assigned to.
    pub columns: Vec<ColumnId>,
    /// WHEN, a stored expression; columns stand behind `old` and `new`: `new.[c:1] > 0`.
    pub condition: Option<String>,
    pub arguments: Vec<String>,
    /// REFERENCING: names of the rows before and after.
    pub old_table: Option<String>,
    pub new_table: Option<String>,
    pub firing: TriggerFiring,
    /// Partitions on which it fires otherwise than on the table above them. Since cluster version 7.
    pub partition_firings: Vec<(Oid, TriggerFiring)>,
    /// OID of the constraint, for CREATE CONSTRAINT TRIGGER.
    pub constraint: Oid,
    /// FROM: the other table that such a constraint is about.
    pub references: Oid,
    pub is_deferrable: bool,
    pub initially_deferred: bool,
    pub comment: Option<String>,
    pub unknown: UnknownFields,
}
record!(Trigger {
    1: oid,
    2: name,
    3: function,
    4: timing,
    5: is_for_rows,
    6: on_insert,
    7: on_update,
    8: on_delete,
    9: on_truncate,
    10: columns,
    11: condition,
    12: arguments,
    13: old_table,
    14: new_table,
    15: firing,
    16: constraint,
    17: references,
    18: is_deferrable,
    19: initially_deferred,
    20: comment,
    21: partition_firings,
});

impl Trigger {
    /// When it fires on the first of these tables, each of which is a partition of the next.
    pub fn firing_on(&self, path: &[Oid]) -> TriggerFiring {
        let own = |table: &Oid| self.partition_firings.iter().find(|(known, _)| known == table);
        path.iter().find_map(own).map_or(self.firing, |(_, firing)| *firing)
    }

    /// When it runs as a constraint.
    pub fn constraint_timing(&self) -> Timing {
        Timing {
            constraint: self.constraint,
            is_deferrable: self.is_deferrable,
            initially_deferred: self.initially_deferred,
        }
    }
}

/// When a trigger runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TriggerTiming {
    Before,
    #[default]
    After,
    InsteadOf,
}
wire_enum!(TriggerTiming { Before = 1, After = 2, InsteadOf = 3 });

/// `tgenabled`: for which roles of a session in replication it runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TriggerFiring {
    /// In ordinary sessions.
    #[default]
    Origin,
    Disabled,
    /// In sessions that replicate.
    Replica,
    Always,
}
wire_enum!(TriggerFiring { Origin = 1, Disabled = 2, Replica = 3, Always = 4 });

impl TriggerFiring {
    /// Whether a trigger or rule runs. `is_replica`: `session_replication_role` is `replica`.
    pub fn fires(self, is_replica: bool) -> bool {
        match self {
            TriggerFiring::Origin => !is_replica,
            TriggerFiring::Replica => is_replica,
            TriggerFiring::Always => true,
            TriggerFiring::Disabled => false,
        }
    }

    /// As `tgenabled` has it.
    pub fn letter(self) -> char {
        match self {
            TriggerFiring::Origin => 'O',
            TriggerFiring::Disabled => 'D',
            TriggerFiring::Replica => 'R',
            TriggerFiring::Always => 'A',
        }
    }
}

impl Trigger {
    /// What the OIDs begin with of triggers that partitions have from the tables above them.
    pub const OF_PARTITION: Oid = 0xC000_0000;

    /// The OID of the copy of a trigger: the same at any time and on any node.
    pub fn copied_oid(trigger: Oid, table: Oid) -> Oid {
        let mixed =
            (u64::from(trigger) << 32 | u64::from(table)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        Self::OF_PARTITION | (mixed >> 34) as Oid
    }
}
