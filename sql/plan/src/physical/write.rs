//! INSERT, UPDATE, DELETE and MERGE.

use super::PhysicalPlan;
use crate::expr::Expr;
use crate::logical::{MergePolicies, MergeWhen, PolicyCheck};
use crate::references::{ChildKey, ParentKey};
use crate::routes::{Membership, PlaceInNamed, RoutesNode};
use schema::TriggerTiming;
use schema::descriptor::{Index, Table, Trigger};
use std::sync::Arc;
use types::{Datum, Record, RowType};

/// What every write does besides storing rows. Expressions are over the new row by position.
#[derive(Debug)]
pub struct WriteTarget {
    pub table: Arc<Table>,
    pub schema: String,
    pub generated: Vec<(usize, Expr)>,
    pub checks: Vec<(String, Expr)>,
    pub memberships: Vec<Membership>,
    pub view_checks: Vec<(String, Expr)>,
    pub policy_checks: Vec<PolicyCheck>,
    pub predicates: Vec<(u16, Expr)>,
    pub parents: Vec<ParentKey>,
    pub children: Vec<ChildKey>,
    /// Its triggers; `None` for most tables.
    pub triggers: Option<TargetTriggers>,
    /// Set if triggers of the table that the statement names want to see the rows.
    pub seen_by: Option<PlaceInNamed>,
    /// Where its changes are logged, if the table is published.
    pub published_in: Option<base::change_log::LogPlace>,
}

impl WriteTarget {
    /// Whether triggers, or foreign keys that point here, look at rows once they are written.
    pub fn is_watched(&self) -> bool {
        self.triggers.is_some() || !self.children.is_empty() || self.seen_by.is_some()
    }

    /// Whether constraints look at what has changed in a row, once it is written.
    pub fn compares_rows(&self) -> bool {
        let is_checked_later = |index: &Index| index.is_deferrable || index.is_exclusion();
        !self.parents.is_empty() || self.table.indexes.iter().any(is_checked_later)
    }
}

/// The triggers of a table, in the order in which they run.
#[derive(Debug)]
pub struct TargetTriggers {
    /// They do all the work: the table stands for a view.
    pub is_instead: bool,
    /// The type of the rows that they see, and the positions of its fields.
    pub row_type: Arc<RowType>,
    pub positions: Vec<usize>,
    /// Conditions are over the old row by position, then the new one.
    pub list: Vec<(Trigger, Option<Expr>)>,
    /// When those run that may read `ctid` or `xmin` of a stored row.
    pub system_readers: Vec<TriggerTiming>,
}

/// INSERT. Output: the new row by position.
#[derive(Debug)]
pub struct InsertNode {
    pub target: Arc<WriteTarget>,
    pub input: PhysicalPlan,
    /// By position, over the input's slots.
    pub values: Vec<Expr>,
    pub conflict: Option<ConflictNode>,
    /// For a partitioned table: the partitions that the rows go to.
    pub routes: Option<Arc<RoutesNode>>,
    /// Behind each row stands its `xmax`.
    pub tells_replaced: bool,
    /// Behind that stand the stamp and the columns of the row that it has replaced.
    pub tells_old: bool,
    /// Behind that stands the OID of its partition.
    pub tells_place: bool,
    /// The names of the columns whose old values DO UPDATE does not look at.
    pub unread: Vec<String>,
}

/// ON CONFLICT.
#[derive(Clone, Debug)]
pub struct ConflictNode {
    pub indexes: Vec<u16>,
    /// Over the old row by position, then the excluded row.
    pub update: Option<(Vec<(usize, Expr)>, Option<Expr>)>,
    /// What policies ask of the old row.
    pub old_policies: Vec<PolicyCheck>,
    /// What they ask of the new one.
    pub new_policies: Vec<PolicyCheck>,
}

impl ConflictNode {
    /// The positions of the columns that DO UPDATE assigns to.
    pub fn assigned(&self) -> Vec<usize> {
        let assignments = self.update.iter().flat_map(|(assignments, _)| assignments);
        assignments.map(|(position, _)| *position).collect()
    }
}

/// UPDATE. Output: the new row by position, then the input's columns.
#[derive(Debug)]
pub struct UpdateNode {
    pub target: Arc<WriteTarget>,
    pub input: PhysicalPlan,
    /// Slot of the row's key.
    pub row_key: usize,
    /// Slots of the old row by position (`None` for dropped columns).
    pub old: Vec<Option<usize>>,
    /// Over the input's slots.
    pub assignments: Vec<(usize, Expr)>,
    /// Where rows go that belong to another partition now.
    pub moves: Option<Arc<RoutesNode>>,
    /// Behind each row stands the OID of its partition.
    pub tells_place: bool,
    /// The input has locked its rows.
    pub locked: bool,
}

impl UpdateNode {
    /// The positions of the columns that it assigns to.
    pub fn assigned(&self) -> Vec<usize> {
        self.assignments.iter().map(|(position, _)| *position).collect()
    }
}

/// DELETE. Output: the input's columns.
#[derive(Debug)]
pub struct DeleteNode {
    pub target: Arc<WriteTarget>,
    pub input: PhysicalPlan,
    pub row_key: usize,
    pub old: Vec<Option<usize>>,
    pub locked: bool,
}

/// UPDATE or DELETE of rows that several tables hold. Output: the input's columns.
#[derive(Debug)]
pub struct InheritedWriteNode {
    /// The named table with its triggers for the whole statement.
    pub target: Arc<WriteTarget>,
    pub input: PhysicalPlan,
    /// Positions of the columns that UPDATE assigns to; `None` for DELETE.
    pub assigned: Option<Vec<usize>>,
}

/// False if it is certain that the code of a trigger names no system column.
pub fn names_system_columns(body: &str) -> bool {
    let mut words = body.split(|c: char| !c.is_alphanumeric() && c != '_');
    words.any(|word| {
        ["tableoid", "ctid", "xmin", "xmax"].iter().any(|name| word.eq_ignore_ascii_case(name))
    })
}

impl TargetTriggers {
    /// A row as triggers see it: without columns that are dropped or hidden.
    pub fn shown(&self, row: &[Datum]) -> Vec<Datum> {
        self.positions.iter().map(|at| row[*at].clone()).collect()
    }

    /// The same as a record, for OLD and NEW.
    pub fn record(&self, row: &[Datum]) -> Arc<Record> {
        Arc::new(Record { row_type: self.row_type.clone(), values: self.shown(row) })
    }

    /// Whether some run before each row or in place of its change, or need the version that it has had before.
    pub fn change_rows(&self) -> bool {
        let is_before = |trigger: &Trigger| trigger.timing != TriggerTiming::After;
        !self.system_readers.is_empty()
            || self.list.iter().any(|(trigger, _)| is_before(trigger) && trigger.is_for_rows)
    }
}

// MERGE.

/// MERGE. Output: the written row by position, the [`crate::logical::MergeOutcome`], then the input's columns.
#[derive(Debug)]
pub struct MergeNode {
    pub target: Arc<WriteTarget>,
    pub input: PhysicalPlan,
    /// Slot of the matching row's key.
    pub row_key: usize,
    /// Slots of the matching row by position (`None` for dropped columns).
    pub old: Vec<Option<usize>>,
    /// The slot that is NULL where the source has no row.
    pub source_mark: Option<usize>,
    /// Their expressions are over the input's slots.
    pub clauses: Vec<MergeWhen>,
    /// A condition has to be evaluated after the writes of the rows before.
    pub has_volatile_conditions: bool,
    /// Set if several tables hold the rows.
    pub spread: Option<InheritedMerge>,
    /// What policies ask of the rows, over the positions of the table.
    pub policies: MergePolicies,
    /// The names of the columns whose old values the clauses do not look at.
    pub unread: Vec<String>,
}

/// The tables that hold the rows of a MERGE's table.
#[derive(Debug)]
pub struct InheritedMerge {
    /// Slot of the OID of the table that a row lies in.
    pub table_oid: usize,
    pub holders: Vec<MergeHolder>,
    /// For a partitioned table: where new rows go, and rows that leave their partition.
    pub routes: Option<Arc<RoutesNode>>,
}

/// One of them.
#[derive(Debug)]
pub struct MergeHolder {
    pub target: Arc<WriteTarget>,
    /// How its rows look in the named table.
    pub place: PlaceInNamed,
}

/// The projections that a write has taken over. It has the columns of the last one.
#[derive(Debug)]
pub struct RowReturning {
    /// How many columns a written row has.
    pub width: usize,
    /// Each reads the values of the one before.
    pub projections: Vec<Vec<Expr>>,
}
