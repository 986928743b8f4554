//! GROUP BY and aggregates, over rows or over what shards have aggregated in part.

mod call;
mod states;

use super::portions::Portions;
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::spill::{OverflowRows, Part, Partitioner};
use crate::state::{Cx, State};
use call::{SortedCall, SpilledCalls};
use functions::vector::Vector;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::{COLUMN_BYTES, Env, eval_batch, eval_columns, hash_key};
use plan::expr::Expr;
use plan::physical::{AggregateNode, Op, PhysicalPlan};
use states::{Evaluated, Table, has_direct};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, SqlResult, oid};

/// The states of several groups gather this part of the budget at most. Their buffers double at about the same time.
const GATHERED_SHARE: usize = 8;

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
    /// The rows that the others still have to take.
    sorted: Vec<SortedCall>,
}

impl Groups {
    /// Completes the next groups, as many as make a batch and at most up to `end`. Answers where they end.
    async fn give_back(
        &mut self,
        plan: &AggregateNode,
        end: usize,
        state: &mut State,
    ) -> ExecResult<usize> {
        let before = self.table.gathered();
        for group in self.given..end {
            for call in &mut self.sorted {
                call.give_back(group, (plan, &mut self.table), &mut self.held, state).await?;
            }
            if self.table.gathered() > before + COLUMN_BYTES {
                return Ok(group + 1);
            }
        }
        Ok(end)
    }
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
                let columns = eval_columns(&plan.groups, &batch, &cx.state.env())?;
                filling.push(plan, &batch, columns, cx).await?;
                self.input.adapt(cx.state);
                cx.state.pool.recycle(batch);
            }
            self.keep(plan, cx).await?;
        }

        loop {
            let Some(groups) = &mut self.groups else { return mismatch() };
            // The next operator may copy a batch several times before it can spill.
            let each = groups.held / groups.table.len().max(1);
            let fitting = (COLUMN_BYTES / each.max(1)).clamp(1, BATCH_ROWS);
            let most = if has_direct(plan) && cx.state.is_paced(node.id) { 1 } else { fitting };
            let mut rows = groups.given..groups.table.len().min(groups.given + most);
            if !groups.sorted.is_empty() {
                rows.end = Box::pin(groups.give_back(plan, rows.end, cx.state)).await?;
            }

            let Groups { table, given, held, .. } = groups;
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
            *table = Table::default();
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
        let (groups, waiting) = filling.finish(plan, cx.state).await?;
        self.groups = Some(groups);
        self.waiting.extend(waiting);
        Ok(())
    }
}

// An aggregation that takes rows. Groups for which there is no room wait in files.

/// The groups of the rows so far.
pub(super) struct HashAggregation {
    table: Table,
    /// Bytes of the table, which are charged.
    held: usize,
    /// How often the rows were divided before.
    level: u32,
    /// Once there is no room for further groups: their rows.
    others: Option<Partitioner>,
    /// Of several grouping sets, those that have rows there.
    waiting_sets: BTreeSet<usize>,
    /// What the groups have put aside and has no room.
    aside: SpilledCalls,
    may_spill_groups: bool,
}

/// Rows of groups that come later, of one grouping set.
pub(super) struct SpilledGroups {
    part: Arc<Part>,
    set: usize,
    level: u32,
    /// There may be thousands of sets, so they share their rows. A last column has a bit for each set that a row is for.
    is_shared: bool,
}

impl HashAggregation {
    /// For the rows of the input.
    pub(super) fn new(plan: &AggregateNode, may_spill_groups: bool) -> HashAggregation {
        let mut table = Table::new(plan, 0..plan.sets.as_ref().map_or(1, Vec::len));
        table.add_empty_sets();
        HashAggregation::of_table(table, 0, may_spill_groups)
    }

    /// For rows that have waited.
    fn of_waiting(plan: &AggregateNode, waiting: &SpilledGroups) -> HashAggregation {
        let table = Table::new(plan, waiting.set..waiting.set + 1);
        HashAggregation::of_table(table, waiting.level, true)
    }

    fn of_table(table: Table, level: u32, may_spill_groups: bool) -> HashAggregation {
        HashAggregation {
            table,
            held: 0,
            level,
            others: None,
            waiting_sets: BTreeSet::new(),
            aside: SpilledCalls::default(),
            may_spill_groups,
        }
    }

    /// Takes all of these rows.
    async fn push_waiting(
        &mut self,
        plan: &AggregateNode,
        waiting: SpilledGroups,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let mut rows_max: usize = 1;
        for at in 0..waiting.part.len() {
            let mut block = waiting.part.get(at).await?;
            if waiting.is_shared {
                block = rows_of_set(block, waiting.set);
            }

            // The file has the input of the expressions, whose values may be far longer.
            let mut done = 0;
            while done < block.rows {
                let mut batch = block.slice(done, rows_max.min(block.rows - done));
                done += batch.rows;
                let columns = take_groups(plan, &mut batch, &cx.state.env())?;
                self.push(plan, &batch, columns, cx).await?;
                rows_max = cx.state.largest.fitting_rows().min(rows_max.saturating_mul(4));
            }
            cx.state.pause().await?;
        }
        Ok(())
    }

    /// Takes rows with their grouping expressions. Each may begin a group in each set, so the room is checked between the sets.
    async fn push(
        &mut self,
        plan: &AggregateNode,
        batch: &Batch,
        columns: Vec<Arc<Vector>>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let mut sets = self.table.sets();
        if self.others.is_none() {
            let rows = Evaluated::new(plan, batch, &columns, &cx.state.env())?;
            while self.others.is_none()
                && let Some(set) = sets.next()
            {
                self.table.push(plan, set, &rows, &cx.state.env())?;
                self.charge(plan, cx.state).await?;
                if !sets.is_empty() {
                    cx.state.pause().await?;
                }
            }
        }

        if !sets.is_empty() {
            Box::pin(self.push_known(plan, sets, batch, &columns, cx.state)).await?;
        }
        Ok(())
    }

    /// The new charge takes the place of the old one.
    async fn charge(&mut self, plan: &AggregateNode, state: &mut State) -> ExecResult<()> {
        state.release(self.held);
        self.held = self.table.memory();
        if state.should_spill(self.held)
            || self.table.len() > 1 && self.table.gathered() > types::memory::share(GATHERED_SHARE)
        {
            self.make_room(plan, state).await?;
        }
        state.charge(self.held)
    }

    /// Moves what takes the most room, or lets no further groups in.
    async fn make_room(&mut self, plan: &AggregateNode, state: &mut State) -> ExecResult<()> {
        // Rows that were put aside can go to a file while their groups stay.
        let share = if self.others.is_some() { 8 } else { 2 };
        if self.table.aside() > self.held / share {
            self.aside.take(plan, &mut self.table, state).await?;
            self.held = self.table.memory();
        } else if self.table.len() > 1 {
            if self.may_spill_groups && self.others.is_none() {
                self.others = Some(Partitioner::create(self.level, state).await?);
            }
            if !plan.merges {
                self.table.defer_largest(plan);
            }
        }
        Ok(())
    }

    /// Takes the rows whose groups are there. The others go to the file.
    async fn push_known(
        &mut self,
        plan: &AggregateNode,
        sets: Range<usize>,
        batch: &Batch,
        columns: &[Arc<Vector>],
        state: &mut State,
    ) -> ExecResult<()> {
        let set_count = self.table.sets().len();
        let (mut others, mut bits) = (OverflowRows::default(), vec![Vec::new(); batch.rows]);

        for set in sets {
            let mut waits = false;
            let later = |row: usize, key: &[u8]| match set_count {
                // Rows of one group have the same hash, and so they get into the same part.
                1 => others.add(row, key),
                _ => {
                    bits[row].resize(set / 8 + 1, 0_u8);
                    bits[row][set / 8] |= 1 << (set % 8);
                    waits = true;
                }
            };
            self.push_set(plan, set, (batch, columns), later, &state.env())?;
            self.waiting_sets.extend(waits.then_some(set));
            self.charge(plan, state).await?;
            state.pause().await?;
        }

        let Some(file) = &mut self.others else { return mismatch() };
        let mut stored = with_groups(plan, batch, columns);
        if set_count == 1 {
            return others.write(&stored, file).await;
        }

        // They all get into one part. A set that has no room later divides its own rows.
        let mut column = Vector::for_type(oid::BYTEA, batch.rows);
        for (row, bits) in bits.into_iter().enumerate() {
            if !bits.is_empty() {
                others.add(row, &[]);
            }
            column.push(Datum::Bytea(bits.into()));
        }
        stored.columns.push(Arc::new(column));
        others.write(&stored, file).await
    }

    /// `later` gets the rows without a group, and their keys.
    fn push_set(
        &mut self,
        plan: &AggregateNode,
        set: usize,
        (batch, columns): (&Batch, &[Arc<Vector>]),
        mut later: impl FnMut(usize, &[u8]),
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let (mut known, mut key) = (Vec::new(), Vec::new());
        for row in 0..batch.rows {
            key.clear();
            for &column in self.table.columns_of(set) {
                hash_key::put_cell(&columns[column], row, plan.groups[column].ty, &mut key)?;
            }
            if self.table.has_group(set, &key) {
                known.push(row as u32);
            } else {
                later(row, &key);
            }
        }

        if !known.is_empty() {
            let groups = Batch::new(columns.to_vec(), batch.rows).gather(&known);
            let known = batch.gather(&known);
            self.table.push(
                plan,
                set,
                &Evaluated::new(plan, &known, &groups.columns, env)?,
                env,
            )?;
        }
        Ok(())
    }

    /// Takes out the groups with their bytes, and the rows that are still to be aggregated.
    async fn finish(
        &mut self,
        plan: &AggregateNode,
        state: &mut State,
    ) -> ExecResult<(Groups, Vec<SpilledGroups>)> {
        let sorted = std::mem::take(&mut self.aside).sort(plan, &mut self.table, state).await?;
        let mut waiting = Vec::new();

        // A part has fewer groups than the whole, so there may be room for it later.
        if let Some(others) = self.others.take() {
            let (is_shared, level) = (self.table.sets().len() > 1, self.level + 1);
            if !is_shared {
                self.waiting_sets.extend(self.table.sets());
            }
            for part in others.finish().await?.into_iter().filter(|part| part.rows > 0) {
                let part = Arc::new(part);
                let of_set = |&set| SpilledGroups { part: part.clone(), set, level, is_shared };
                waiting.extend(self.waiting_sets.iter().map(of_set));
            }
        }
        let table = std::mem::take(&mut self.table);
        Ok((Groups { table, given: 0, held: self.held, sorted }, waiting))
    }
}

/// Rows for a file. A volatile grouping expression would put them into other groups later, so its values go along.
fn with_groups(plan: &AggregateNode, batch: &Batch, columns: &[Arc<Vector>]) -> Batch {
    let volatile = plan.groups.iter().zip(columns).filter(|(group, _)| group.has_volatile());
    let mut stored = batch.clone();
    stored.columns.extend(volatile.rev().map(|(_, column)| column.clone()));
    stored
}

/// The grouping expressions of such rows.
fn take_groups(
    plan: &AggregateNode,
    stored: &mut Batch,
    env: &Env<'_>,
) -> SqlResult<Vec<Arc<Vector>>> {
    let column = |group: &Expr| match group.has_volatile() {
        true => Ok(stored.columns.pop().expect("it is stored")),
        false => eval_batch(group, stored, env),
    };
    plan.groups.iter().map(column).collect()
}

/// Those of the shared rows that wait for a set, without their last column.
fn rows_of_set(mut shared: Batch, set: usize) -> Batch {
    let column = shared.columns.pop().expect("shared rows name their sets");
    let waits = |row: &u32| match column.get(*row as usize) {
        Datum::Bytea(bits) => bits.get(set / 8).is_some_and(|byte| byte & (1 << (set % 8)) != 0),
        _ => false,
    };
    shared.gather(&(0..shared.rows as u32).filter(waits).collect::<Vec<_>>())
}
