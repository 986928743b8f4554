//! INSERT, UPDATE, DELETE.

use super::row_lock::lock_in_scan;
use super::{Lower, Needed, place};
use crate::plan::expr::ColId;
use crate::plan::parts::read_by;
use crate::plan::physical::*;
use crate::plan::rel::{Conflict, Delete, Insert, Rel, RowLock, SpreadWrite, Triggers, Update};
use crate::plan::strength::update_strength;
use base::api::lock::{LockStrength, LockWait};
use catalog::{Table, TableKind};
use std::sync::Arc;
use types::{Field, RowType, SqlError, SqlResult};

impl Lower<'_> {
    pub(super) fn insert(
        &mut self,
        insert: Insert,
        returned: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        self.is_read_only = false;
        let Insert { target, input, values, conflict, routes, replaced, placed } = insert;

        let input = self.rel(input, &read_by(&values))?;
        let values = self.exprs(values, &input.columns)?;

        let conflict = match conflict {
            None => None,
            Some(conflict) => Some(self.conflict(conflict, &target.new)?),
        };

        // RETURNING may ask for more than the row has: `xmax`, and the partition.
        let columns = target.new.iter().copied().chain(replaced).chain(placed).collect();
        let columns = if_read(columns, returned);
        let target = self.target(target)?;
        let tells_replaced = replaced.is_some();

        // The rows of a partitioned table go to its partitions.
        let routes = routes.map(|routes| self.routes(&routes)).transpose()?;

        self.writes += 1;
        let tells_place = placed.is_some();
        let node =
            InsertNode { target, input, values, conflict, routes, tells_replaced, tells_place };
        Ok(self.node(Op::Insert(Box::new(node)), columns, rows))
    }

    /// ON CONFLICT. `new`: the columns of the new rows.
    fn conflict(&mut self, conflict: Conflict, new: &[ColId]) -> SqlResult<ConflictNode> {
        let (mut old_policies, mut new_policies) = (Vec::new(), Vec::new());
        let update = match conflict.update {
            // `DO NOTHING`.
            None => None,
            Some(update) => {
                old_policies = self.policies(update.old_policies, &update.old)?;
                new_policies = self.policies(update.new_policies, new)?;

                // The expressions see the existing row first and `excluded` behind it.
                let mut layout = update.old.clone();
                layout.extend(&update.excluded);
                let assignments = self.with_exprs(update.assignments, &layout)?;
                let filter = self.optional_expr(update.filter, &layout)?;
                Some((assignments, filter))
            }
        };
        let indexes = conflict.indexes;
        Ok(ConflictNode { indexes, update, old_policies, new_policies })
    }

    pub(super) fn update(&mut self, update: Update, needed: &Needed, rows: f64) -> SqlResult<Node> {
        self.is_read_only = false;
        let Update { target, mut input, row_key, old, assignments, moves, placed } = update;
        let assigned: Vec<usize> = assignments.iter().map(|(position, _)| *position).collect();

        // An UPDATE that leaves the key as it is takes a weaker lock, so foreign key checks need not wait.
        let locked = lock_input(&mut input, update_strength(&target.table, &assigned));
        let mut below: Needed = self.below(&input, needed);

        // The old row has the values of columns that stay, and its index entries are found by them.
        below.insert(row_key);
        below.extend(&old);
        assignments.iter().for_each(|(_, e)| e.free_columns(&mut below));
        let input = self.rel(input, &below)?;
        let assignments = self.with_exprs(assignments, &input.columns)?;

        // RETURNING sees the new row first and the columns of the input behind it.
        let mut columns = target.new.clone();
        columns.extend(&input.columns);
        columns.extend(placed);

        // A row that moves to another partition keeps its place among the returned ones.
        if moves.is_none() {
            columns = if_read(columns, needed);
        }

        let old = old_slots(&old, &input);
        let row_key = key_slot(&input, row_key)?;
        let target = self.target(target)?;

        // If the partition key changes, the row may have to move to another partition.
        let moves = moves.map(|routes| self.routes(&routes)).transpose()?;
        self.writes += 1;
        let tells_place = placed.is_some();

        let node =
            UpdateNode { target, input, row_key, old, assignments, moves, tells_place, locked };
        Ok(self.node(Op::Update(Box::new(node)), columns, rows))
    }

    pub(super) fn delete(&mut self, delete: Delete, needed: &Needed, rows: f64) -> SqlResult<Node> {
        self.is_read_only = false;
        let Delete { target, mut input, row_key, old } = delete;

        // Without a lock, another transaction could change the row before it is deleted.
        let locked = lock_input(&mut input, LockStrength::Exclusive);
        let mut below: Needed = self.below(&input, needed);
        below.insert(row_key);
        // Index entries are found by the values of the row; without any, its key is enough.
        if target.table.secondary_indexes().next().is_some()
            || !target.children.is_empty()
            || target.triggers.is_some()
            || target.seen_by.is_some()
        {
            below.extend(&old);
        }
        let input = self.rel(input, &below)?;
        let columns = if_read(input.columns.clone(), needed);

        let old = old_slots(&old, &input);
        let row_key = key_slot(&input, row_key)?;
        let target = self.target(target)?;
        self.writes += 1;
        let node = DeleteNode { target, input, row_key, old, locked };
        Ok(self.node(Op::Delete(Box::new(node)), columns, rows))
    }

    pub(super) fn spread(
        &mut self,
        spread: SpreadWrite,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        self.is_read_only = false;
        let SpreadWrite { target, input, assigned } = spread;
        let input = self.rel(input, needed)?;
        let columns = input.columns.clone();
        let node = SpreadNode { target: self.target(target)?, input, assigned };
        Ok(self.node(Op::Spread(Box::new(node)), columns, rows))
    }
}

impl Lower<'_> {
    pub(super) fn triggers(
        &mut self,
        table: &Table,
        triggers: Triggers,
    ) -> SqlResult<TargetTriggers> {
        let mut list = Vec::with_capacity(triggers.list.len());
        for (trigger, condition) in triggers.list {
            let condition = self.optional_expr(condition, &triggers.columns)?;
            list.push((trigger, condition));
        }

        // Triggers do not see columns that are dropped or hidden.
        let columns = table.columns.iter().enumerate().filter(|(_, column)| column.is_visible());
        let (positions, fields) = columns
            .map(|(at, column)| (at, Field { name: column.name.as_str().into(), ty: column.ty }))
            .unzip();
        let is_instead = table.kind == TableKind::Virtual;
        let row_type = Arc::new(RowType { fields });
        Ok(TargetTriggers { is_instead, row_type, positions, list })
    }
}

/// The columns of written rows, or none if the statement does not read them: then the rows are only counted.
fn if_read(columns: Vec<ColId>, read: &Needed) -> Vec<ColId> {
    match columns.iter().any(|column| read.contains(column)) {
        true => columns,
        false => Vec::new(),
    }
}

pub(super) fn old_slots(old: &[ColId], input: &Node) -> Vec<Option<usize>> {
    old.iter().map(|c| place(&input.columns, *c)).collect()
}

pub(super) fn key_slot(input: &Node, key: ColId) -> SqlResult<usize> {
    place(&input.columns, key).ok_or_else(|| SqlError::internal("row key is not in the input"))
}

/// A plain scan locks the rows it finds by itself, and checks its condition again on rows that have
/// changed meanwhile. Anything more complicated locks afterwards.
fn lock_input(input: &mut Rel, strength: LockStrength) -> bool {
    let lock = RowLock { strength, wait: LockWait::Block };

    // For example, a join may leave out rows that its scans would have locked.
    matches!(input, Rel::Get(_) | Rel::Filter { .. }) && lock_in_scan(input, lock)
}
