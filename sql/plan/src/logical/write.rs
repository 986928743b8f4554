//! INSERT, UPDATE, DELETE and MERGE.

use super::LogicalPlan;
use crate::expr::{ColId, Expr};
use crate::references::{ChildKey, ParentKey};
use crate::routes::{Membership, PlaceInNamed, Routes};
use grammar::ast::MergeClauseKind;
use schema::descriptor::Table;
use std::sync::Arc;

/// What every write to a table needs to know.
#[derive(Clone, Debug)]
pub struct Target {
    /// The table.
    pub table: Arc<Table>,
    /// Name of its schema, for errors.
    pub schema: String,
    /// Columns of the new row, by position in the descriptor.
    pub new: Vec<ColId>,
    /// Stored generated columns: position and expression over `new`.
    pub generated: Vec<(usize, Expr)>,
    /// Check constraints over `new`.
    pub checks: Vec<(String, Expr)>,
    /// For a partition: the partitioned tables above it, which say what rows it may hold.
    pub memberships: Vec<Membership>,
    /// What views WITH CHECK OPTION ask of written rows, over `new` and `holder`, by the view's name.
    pub view_checks: Vec<(String, Expr)>,
    /// What they read as `tableoid`, if that differs from row to row.
    pub holder: Option<ColId>,
    /// What policies ask of new rows, over `new`.
    pub policy_checks: Vec<PolicyCheck>,
    /// Predicates of partial indexes over `new`, by index number.
    pub predicates: Vec<(u16, Expr)>,
    /// Its foreign keys.
    pub parents: Vec<ParentKey>,
    /// Foreign keys that point here.
    pub children: Vec<ChildKey>,
    /// Its triggers; `None` for most tables.
    pub triggers: Option<Box<Triggers>>,
    /// Set if triggers of the table that the statement names want to see the rows.
    pub seen_by: Option<PlaceInNamed>,
}

/// The triggers of a table with their conditions.
#[derive(Clone, Debug)]
pub struct Triggers {
    /// What conditions read: the old row by position, then the new one.
    pub columns: Vec<ColId>,
    pub list: Vec<(schema::descriptor::Trigger, Option<Expr>)>,
}

/// What a policy asks of a row.
#[derive(Clone, Debug)]
pub struct PolicyCheck {
    /// The name of the policy's table.
    pub table: String,
    /// The restrictive policy; `None`: one of all others is enough.
    pub policy: Option<String>,
    /// Has to be true.
    pub condition: Expr,
    /// It is about a row that is there.
    pub using: bool,
    /// If several tables hold the rows: a column behind the row, with the OID of the table that holds it.
    pub holder: Option<ColId>,
}

/// INSERT.
#[derive(Clone, Debug)]
pub struct Insert {
    /// Where to.
    pub target: Target,
    /// The rows.
    pub input: LogicalPlan,
    /// The value of each column by position, over the input.
    pub values: Vec<Expr>,
    /// ON CONFLICT.
    pub conflict: Option<Conflict>,
    /// For a partitioned table: the partitions that the rows go to.
    pub routes: Option<Arc<Routes>>,
    /// One column more: `xmax`, which is 0 for rows that were inserted and not updated.
    pub replaced: Option<ColId>,
    /// One column more: OID of the partition that holds the row.
    pub placed: Option<ColId>,
}

impl Insert {
    pub(super) fn columns(&self) -> Vec<ColId> {
        let new = self.target.new.iter().copied();
        new.chain(self.replaced).chain(self.old_columns()).chain(self.placed).collect()
    }

    /// What RETURNING can read of the row that DO UPDATE has replaced: its stamp, then its columns by position.
    pub fn old_columns(&self) -> Vec<ColId> {
        match self.conflict.as_ref().and_then(|conflict| conflict.update.as_ref()) {
            Some(update) if self.replaced.is_some() => {
                [&[update.stamp][..], &update.old[..]].concat()
            }
            _ => Vec::new(),
        }
    }
}

/// ON CONFLICT.
#[derive(Clone, Debug)]
pub struct Conflict {
    /// Numbers of the indexes that arbitrate: of unique ones, and with DO NOTHING of EXCLUDE constraints.
    pub indexes: Vec<u16>,
    /// The conflict target matches no index, so each run fails.
    pub lacks_arbiter: bool,
    /// The parameters in the WHERE of the conflict target, if their values may match further indexes.
    pub deciding_params: std::collections::BTreeSet<usize>,
    /// DO UPDATE; else DO NOTHING.
    pub update: Option<ConflictUpdate>,
}

impl Conflict {
    /// The error for [`Conflict::lacks_arbiter`].
    pub fn no_arbiter() -> types::SqlError {
        let message =
            "there is no unique or exclusion constraint matching the ON CONFLICT specification";
        types::SqlError::new(types::sqlstate::INVALID_COLUMN_REFERENCE, message)
    }
}

/// ON CONFLICT DO UPDATE.
#[derive(Clone, Debug)]
pub struct ConflictUpdate {
    /// Columns of the existing row, by position.
    pub old: Vec<ColId>,
    /// Columns of the row proposed for insertion, by position.
    pub excluded: Vec<ColId>,
    /// The stamp of the existing row, for its `xmin`.
    pub stamp: ColId,
    /// The OID of the table that holds that row.
    pub holder: ColId,
    /// New values by position; the others stay.
    pub assignments: Vec<(usize, Expr)>,
    /// WHERE.
    pub filter: Option<Expr>,
    /// What policies ask of the existing row, over `old`.
    pub old_policies: Vec<PolicyCheck>,
    /// What they ask of the row that takes its place, over the new columns of the target.
    pub new_policies: Vec<PolicyCheck>,
}

/// UPDATE.
#[derive(Clone, Debug)]
pub struct Update {
    /// What is changed.
    pub target: Target,
    /// The rows: key, old columns and whatever the new values need.
    pub input: LogicalPlan,
    /// The row's full key.
    pub row_key: ColId,
    /// Columns of the old row, by position.
    pub old: Vec<ColId>,
    /// New values by position; the others stay.
    pub assignments: Vec<(usize, Expr)>,
    /// Where rows go that belong to another partition now.
    pub moves: Option<Arc<Routes>>,
    /// One column more: OID of the partition that holds the row.
    pub placed: Option<ColId>,
}

impl Update {
    /// RETURNING may read the new row and the tables of FROM.
    pub(super) fn columns(&self) -> Vec<ColId> {
        let mut out = self.target.new.clone();
        out.extend(self.input.columns());
        out.extend(self.placed);
        out
    }
}

/// DELETE.
#[derive(Clone, Debug)]
pub struct Delete {
    /// What is deleted from.
    pub target: Target,
    /// The rows: key and old columns.
    pub input: LogicalPlan,
    /// The row's full key.
    pub row_key: ColId,
    /// Columns of the old row, by position.
    pub old: Vec<ColId>,
}

// MERGE, and writes to several tables.

/// UPDATE or DELETE of rows that several tables hold.
#[derive(Clone, Debug)]
pub struct InheritedWrite {
    /// The named table, with its triggers for the whole statement. Nothing is written to it here.
    pub target: Target,
    /// The writes to all tables.
    pub input: LogicalPlan,
    /// Positions of the columns that UPDATE assigns to; `None` for DELETE.
    pub assigned: Option<Vec<usize>>,
}

/// MERGE.
#[derive(Clone, Debug)]
pub struct Merge {
    /// What is changed.
    pub target: Target,
    /// The join of source and target.
    pub input: LogicalPlan,
    /// NULL for a row of the target that no row of the source matches, if the input has such rows.
    pub source_mark: Option<ColId>,
    /// The matching row's full key; NULL without one.
    pub row_key: ColId,
    /// Columns of the matching row, by position.
    pub old: Vec<ColId>,
    /// The first one that fits a row is carried out.
    pub clauses: Vec<MergeWhen>,
    /// Set if several tables hold the rows.
    pub holders: Option<MergeHolders>,
    /// What policies ask of the rows, over the target's new row.
    pub policies: MergePolicies,
    pub outcome: MergeOutcome,
}

impl Merge {
    /// The written row, which is the old one after DELETE; what became of it; and the input.
    pub(super) fn columns(&self) -> Vec<ColId> {
        [&self.target.new[..], &self.outcome.columns()[..], &self.input.columns()[..]].concat()
    }
}

/// The columns that tell RETURNING what MERGE has done to a row.
#[derive(Clone, Copy, Debug)]
pub struct MergeOutcome {
    /// `merge_action()`.
    pub action: ColId,
    /// OID of the table that holds the row.
    pub placed: ColId,
    /// 1 if it was updated without leaving that table, else 0.
    pub replaced: ColId,
}

impl MergeOutcome {
    pub fn columns(self) -> [ColId; 3] {
        [self.action, self.placed, self.replaced]
    }
}

/// Row-level security for each action of a MERGE.
#[derive(Clone, Debug, Default)]
pub struct MergePolicies {
    /// Of a row that is to be updated.
    pub updated: Vec<PolicyCheck>,
    /// Of a row that is to be deleted.
    pub deleted: Vec<PolicyCheck>,
    /// Of the new row of an UPDATE.
    pub changed: Vec<PolicyCheck>,
    /// Of the row of an INSERT.
    pub inserted: Vec<PolicyCheck>,
}

/// The tables that hold the rows of a MERGE's table.
#[derive(Clone, Debug)]
pub struct MergeHolders {
    /// The table that a row lies in.
    pub table_oid: ColId,
    pub targets: Vec<Target>,
    /// For a partitioned table: where new rows go, and rows that leave their partition.
    pub routes: Option<Arc<Routes>>,
}

/// WHEN [NOT] MATCHED [AND condition] THEN action.
#[derive(Clone, Debug)]
pub struct MergeWhen {
    pub kind: MergeClauseKind,
    pub condition: Option<Expr>,
    pub action: MergeAction,
}

impl MergeWhen {
    /// Whether it is for rows of the join that have these sides.
    pub fn is_for(&self, has_source: bool, has_target: bool) -> bool {
        match self.kind {
            MergeClauseKind::Matched => has_source && has_target,
            MergeClauseKind::NotMatchedByTarget => !has_target,
            MergeClauseKind::NotMatchedBySource => !has_source,
        }
    }
}

/// What a clause of MERGE does.
#[derive(Clone, Debug)]
pub enum MergeAction {
    Nothing,
    Delete,
    /// New values by position; the others stay.
    Update(Vec<(usize, Expr)>),
    /// The value of each column by position.
    Insert(Vec<Expr>),
}

impl MergeAction {
    /// Its expressions.
    pub fn exprs(&self) -> Vec<&Expr> {
        match self {
            MergeAction::Nothing | MergeAction::Delete => Vec::new(),
            MergeAction::Update(assignments) => assignments.iter().map(|(_, e)| e).collect(),
            MergeAction::Insert(values) => values.iter().collect(),
        }
    }
}
