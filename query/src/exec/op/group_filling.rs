//! An aggregation that takes rows. Groups for which there is no room wait in files.

use super::group_aside::Aside;
use super::group_states::Table;
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::eval::{Env, eval_columns};
use crate::exec::hash_key;
use crate::exec::spill::{Divider, Others, Part};
use crate::exec::state::{Cx, State};
use crate::plan::physical::AggregateNode;
use std::ops::Range;
use types::SqlResult;

/// The groups of the rows so far.
pub(super) struct Filling {
    table: Table,
    /// The grouping sets that the rows are for.
    sets: Range<usize>,
    /// Bytes of the table, which are charged.
    held: usize,
    /// How often the rows were divided before.
    level: u32,
    /// Once there is no room for further groups: their rows, for each of the sets.
    others: Option<Vec<Divider>>,
    /// What the groups have put aside and has no room.
    aside: Aside,
}

/// Rows of groups that come later, of one grouping set.
pub(super) struct Waiting {
    part: Part,
    set: usize,
    level: u32,
}

impl Filling {
    /// For the rows of the input.
    pub(super) fn new(plan: &AggregateNode) -> Filling {
        let mut table = Table::new(plan);
        table.add_empty_sets();
        let sets = 0..table.set_count();
        Filling { table, sets, held: 0, level: 0, others: None, aside: Aside::default() }
    }

    /// For rows that have waited.
    pub(super) fn of_waiting(plan: &AggregateNode, waiting: &Waiting) -> Filling {
        let (table, sets) = (Table::new(plan), waiting.set..waiting.set + 1);
        let aside = Aside::default();
        Filling { table, sets, held: 0, level: waiting.level, others: None, aside }
    }

    /// Takes all of these rows.
    pub(super) async fn push_waiting(
        &mut self,
        plan: &AggregateNode,
        waiting: Waiting,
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
        if cx.state.is_short(self.held) {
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
        } else if self.others.is_none() && self.table.len() > 1 {
            let mut others = Vec::with_capacity(self.sets.len());
            for _ in self.sets.clone() {
                others.push(Divider::create(self.level, state).await?);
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
    ) -> SqlResult<Others> {
        let columns = eval_columns(&plan.groups, batch, env)?;

        let (mut known, mut others) = (Vec::new(), Others::default());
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
    pub(super) async fn finish(
        &mut self,
        plan: &AggregateNode,
        state: &mut State,
    ) -> ExecResult<(Table, usize, Vec<Waiting>)> {
        let aside = std::mem::take(&mut self.aside);
        aside.give_back(plan, &mut self.table, &mut self.held, state).await?;
        let mut waiting = Vec::new();

        // A part has fewer groups than the whole, so there may be room for it later.
        for (set, divider) in self.sets.clone().zip(self.others.take().into_iter().flatten()) {
            let parts = divider.finish().await?.into_iter().filter(|part| part.rows > 0);
            waiting.extend(parts.map(|part| Waiting { part, set, level: self.level + 1 }));
        }
        Ok((std::mem::take(&mut self.table), self.held, waiting))
    }
}
