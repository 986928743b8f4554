//! GROUP BY and aggregates, over rows or over what shards have aggregated in part.

mod call;
mod states;

use super::portions::Portions;
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::spill::{OverflowRows, Part, Partitioner};
use crate::state::{Cx, State};
use call::SpilledCalls;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::{Env, eval_columns, hash_key};
use plan::physical::{AggregateNode, Op, PhysicalPlan};
use states::{Table, has_direct};
use std::ops::Range;
use types::SqlResult;

/// A running aggregation.
pub(super) struct AggregateOp {
    input: Portions,
    /// The groups while they take rows. If the statement ends meanwhile, they are freed with the
    /// operator, and so on another thread.
    filling: Option<HashAggregation>,
    groups: Option<Groups>,
    /// Rows of groups for which there was no room.
    waiting: Vec<SpilledGroups>,
    /// Otherwise groups come out in the order of their first rows.
    may_spill_groups: bool,
}

/// Groups that take no further rows.
struct Groups {
    table: Table,
    /// How many of them have been given.
    given: usize,
    /// Bytes of the table, which are charged.
    held: usize,
}

impl AggregateOp {
    pub(super) fn new(input: Box<dyn Operator>, may_spill_groups: bool) -> AggregateOp {
        AggregateOp {
            input: Portions::new(input),
            filling: None,
            groups: None,
            waiting: Vec::new(),
            may_spill_groups,
        }
    }
}

impl Step for AggregateOp {
    fn reset(&mut self) -> bool {
        (self.filling, self.groups, self.waiting) = (None, None, Vec::new());
        self.input.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Aggregate(plan) = &node.op else { return mismatch() };

        // No group is complete before the last row.
        if self.groups.is_none() {
            let filling = self.filling.insert(HashAggregation::new(plan, self.may_spill_groups));
            while let Some(batch) = self.input.next(node, &plan.input, &[], cx).await? {
                filling.push(plan, &batch, cx).await?;
                self.input.adapt(cx.state);
                cx.state.pool.recycle(batch);
            }
            self.keep(plan, cx).await?;
        }

        loop {
            let Some(Groups { table, given, held }) = &mut self.groups else { return mismatch() };
            let most = if has_direct(plan) && cx.state.is_paced(node.id) { 1 } else { BATCH_ROWS };
            let rows = *given..table.len().min(*given + most);
            if !rows.is_empty() {
                *given = rows.end;
                if has_direct(plan) {
                    Box::pin(table.evaluate_direct(plan, rows.end, cx)).await?;
                }
                return Ok(Some(table.finish(plan, rows, &node.types, &cx.state.env())?));
            }

            // Now there is room for groups that have waited.
            cx.state.release(std::mem::take(held));
            let Some(next) = self.waiting.pop() else { return Ok(None) };
            *table = Table::new(plan);
            self.filling
                .insert(HashAggregation::of_waiting(plan, &next))
                .push_waiting(plan, next, cx)
                .await?;
            self.keep(plan, cx).await?;
        }
    }
}

impl AggregateOp {
    /// The groups take no further rows.
    async fn keep(&mut self, plan: &AggregateNode, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Some(filling) = &mut self.filling else { return mismatch() };

        // Rows that come back from a file go into their states at once.
        if has_direct(plan) && !filling.aside.is_empty() {
            let groups = filling.table.len();
            Box::pin(filling.table.evaluate_direct(plan, groups, cx)).await?;
        }
        let (table, held, waiting) = filling.finish(plan, cx.state).await?;
        self.groups = Some(Groups { table, given: 0, held });
        self.waiting.extend(waiting);
        Ok(())
    }
}

// An aggregation that takes rows. Groups for which there is no room wait in files.

/// The groups of the rows so far.
pub(super) struct HashAggregation {
    table: Table,
    /// The grouping sets that the rows are for.
    sets: Range<usize>,
    /// Bytes of the table, which are charged.
    held: usize,
    /// How often the rows were divided before.
    level: u32,
    /// Once there is no room for further groups: their rows, for each of the sets.
    others: Option<Vec<Partitioner>>,
    /// What the groups have put aside and has no room.
    aside: SpilledCalls,
    may_spill_groups: bool,
}

/// Rows of groups that come later, of one grouping set.
pub(super) struct SpilledGroups {
    part: Part,
    set: usize,
    level: u32,
}

impl HashAggregation {
    /// For the rows of the input.
    pub(super) fn new(plan: &AggregateNode, may_spill_groups: bool) -> HashAggregation {
        let mut table = Table::new(plan);
        table.add_empty_sets();
        let sets = 0..table.set_count();
        HashAggregation {
            table,
            sets,
            held: 0,
            level: 0,
            others: None,
            aside: SpilledCalls::default(),
            may_spill_groups,
        }
    }

    /// For rows that have waited.
    fn of_waiting(plan: &AggregateNode, waiting: &SpilledGroups) -> HashAggregation {
        let (table, sets) = (Table::new(plan), waiting.set..waiting.set + 1);
        let aside = SpilledCalls::default();
        HashAggregation {
            table,
            sets,
            held: 0,
            level: waiting.level,
            others: None,
            aside,
            may_spill_groups: true,
        }
    }

    /// Takes all of these rows.
    async fn push_waiting(
        &mut self,
        plan: &AggregateNode,
        waiting: SpilledGroups,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        for at in 0..waiting.part.len() {
            let batch = waiting.part.get(at).await?;
            self.push(plan, &batch, cx).await?;
            cx.state.pause().await?;
        }
        Ok(())
    }

    /// Takes rows.
    pub(super) async fn push(
        &mut self,
        plan: &AggregateNode,
        batch: &Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if self.others.is_none() {
            self.table.push(plan, self.sets.clone(), batch, &cx.state.env())?;
        } else {
            self.push_known(plan, batch, cx.state).await?;
        }

        // The new charge takes the place of the old one.
        cx.state.release(self.held);
        self.held = self.table.memory();
        if cx.state.should_spill(self.held) {
            self.make_room(plan, cx.state).await?;
        }
        cx.state.charge(self.held)
    }

    /// Moves what takes the most room, or lets no further groups in.
    async fn make_room(&mut self, plan: &AggregateNode, state: &mut State) -> ExecResult<()> {
        // Rows that were put aside can go to a file while their groups stay.
        if self.table.aside() > self.held / 2 {
            self.aside.take(plan, &mut self.table, state).await?;
            self.held = self.table.memory();
        } else if self.may_spill_groups && self.others.is_none() && self.table.len() > 1 {
            let mut others = Vec::with_capacity(self.sets.len());
            for _ in self.sets.clone() {
                others.push(Partitioner::create(self.level, state).await?);
            }
            self.others = Some(others);
        }
        Ok(())
    }

    /// Takes the rows whose groups are there. The others go to files.
    async fn push_known(
        &mut self,
        plan: &AggregateNode,
        batch: &Batch,
        state: &mut State,
    ) -> ExecResult<()> {
        for (number, set) in self.sets.clone().enumerate() {
            let others = self.push_set(plan, set, batch, &state.env())?;
            if let Some(dividers) = &mut self.others {
                others.write(batch, &mut dividers[number]).await?;
            }
        }
        Ok(())
    }

    fn push_set(
        &mut self,
        plan: &AggregateNode,
        set: usize,
        batch: &Batch,
        env: &Env<'_>,
    ) -> SqlResult<OverflowRows> {
        let columns = eval_columns(&plan.groups, batch, env)?;

        let (mut known, mut others) = (Vec::new(), OverflowRows::default());
        let mut key = Vec::new();
        for row in 0..batch.rows {
            key.clear();
            for &column in self.table.columns_of(set) {
                hash_key::put_cell(&columns[column], row, plan.groups[column].ty, &mut key)?;
            }
            if self.table.has_group(set, &key) {
                known.push(row as u32);
            } else {
                // Rows of one group have the same hash, and so they get into the same file.
                others.add(row, &key);
            }
        }

        if !known.is_empty() {
            self.table.push(plan, set..set + 1, &batch.gather(&known), env)?;
        }
        Ok(others)
    }

    /// Takes out the groups with their bytes, and the rows that are still to be aggregated.
    async fn finish(
        &mut self,
        plan: &AggregateNode,
        state: &mut State,
    ) -> ExecResult<(Table, usize, Vec<SpilledGroups>)> {
        let aside = std::mem::take(&mut self.aside);
        aside.give_back(plan, &mut self.table, &mut self.held, state).await?;
        let mut waiting = Vec::new();

        // A part has fewer groups than the whole, so there may be room for it later.
        for (set, divider) in self.sets.clone().zip(self.others.take().into_iter().flatten()) {
            let parts = divider.finish().await?.into_iter().filter(|part| part.rows > 0);
            waiting.extend(parts.map(|part| SpilledGroups { part, set, level: self.level + 1 }));
        }
        Ok((std::mem::take(&mut self.table), self.held, waiting))
    }
}
