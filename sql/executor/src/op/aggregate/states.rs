//! Groups and the states of their aggregates, column by column.

use super::call::{Call, is_plain};
use crate::errors::ExecResult;
use crate::grouping::{self, Arguments, Runs};
use crate::state::Cx;
use functions::vector::Vector;
use plan::batch::Batch;
use plan::eval::group_table::GroupTable;
use plan::eval::{self, BatchRow, Env, hash_key};
use plan::physical::{AggregateNode, AggregateSlot};
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// Bytes that a state takes.
const STATE_BYTES: usize = 48;

/// Bytes of the NULL for an expression that the set of a group leaves out.
const ABSENT_BYTES: usize = 16;

/// All groups of an aggregation.
#[derive(Default)]
pub(super) struct Table {
    /// Consecutive grouping sets, and the number of the first.
    sets: Vec<GroupingSet>,
    first_set: usize,
    /// Bytes of the keys and values of all groups.
    group_bytes: usize,
    /// Number of the grouping set of each group.
    set_of: Vec<u32>,
    /// The values of the groups, by grouping expression; NULL where their set leaves it out.
    values: Vec<Vector>,
    calls: Vec<Call>,
    /// Bytes of what the calls have put aside.
    aside: usize,
    /// Scratch of [`Runs::new`].
    runs: Vec<u32>,
    /// The first row of each group if the plan [`has_direct`], and their bytes.
    first_rows: Vec<Option<Vec<Datum>>>,
    first_bytes: usize,
    /// How many groups have the values of these arguments.
    evaluated: usize,
}

/// True if arguments in front of WITHIN GROUP run once for each group.
pub(super) fn has_direct(plan: &AggregateNode) -> bool {
    plan.calls.iter().any(|call| !call.direct.is_empty())
}

/// One of the GROUPING SETS; mostly the only one.
struct GroupingSet {
    /// Places of its grouping expressions.
    columns: Vec<usize>,
    /// Its groups, and their numbers among all.
    table: GroupTable,
    numbers: Vec<usize>,
}

impl GroupingSet {
    fn new(columns: Vec<usize>) -> GroupingSet {
        GroupingSet { columns, table: GroupTable::default(), numbers: Vec::new() }
    }
}

/// The grouping expressions and arguments over a batch. They are the same for all grouping sets.
pub(super) struct Evaluated<'a> {
    batch: &'a Batch,
    columns: &'a [Arc<Vector>],
    /// Those of each call.
    args: Vec<Arguments>,
}

impl<'a> Evaluated<'a> {
    pub(super) fn new(
        plan: &AggregateNode,
        batch: &'a Batch,
        columns: &'a [Arc<Vector>],
        env: &Env<'_>,
    ) -> SqlResult<Self> {
        Ok(Evaluated { batch, columns, args: arguments(plan, batch, env)? })
    }
}

impl Table {
    /// For these grouping sets, without groups.
    pub(super) fn new(plan: &AggregateNode, sets: Range<usize>) -> Table {
        let columns = |set: usize| match &plan.sets {
            Some(sets) => sets[set].clone(),
            // A plain GROUP BY is one set with all expressions.
            None => (0..plan.groups.len()).collect(),
        };

        Table {
            first_set: sets.start,
            sets: sets.map(columns).map(GroupingSet::new).collect(),
            set_of: Vec::new(),
            values: plan.groups.iter().map(|group| Vector::for_type(group.ty.oid, 0)).collect(),
            calls: plan.calls.iter().map(Call::new).collect(),
            aside: 0,
            ..Table::default()
        }
    }

    /// A set without columns has its one group even if there are no rows.
    pub(super) fn add_empty_sets(&mut self) {
        for set in self.sets() {
            if self.set(set).columns.is_empty() {
                self.group(set, &[], |_| Datum::Null);
            }
        }
        self.grow();
    }

    /// The numbers of its grouping sets.
    pub(super) fn sets(&self) -> Range<usize> {
        self.first_set..self.first_set + self.sets.len()
    }

    fn set(&self, set: usize) -> &GroupingSet {
        &self.sets[set - self.first_set]
    }

    /// The grouping expressions of a set, by their places.
    pub(super) fn columns_of(&self, set: usize) -> &[usize] {
        &self.set(set).columns
    }

    /// Whether a set has the group with this key.
    pub(super) fn has_group(&self, set: usize, key: &[u8]) -> bool {
        self.set(set).table.contains(key)
    }

    /// How many groups there are.
    pub(super) fn len(&self) -> usize {
        self.set_of.len()
    }

    /// Bytes held, roughly.
    pub(super) fn memory(&self) -> usize {
        self.group_bytes
            + self.len() * self.calls.len() * STATE_BYTES
            + self.gathered()
            + self.aside
            + self.first_bytes
    }

    /// Bytes of what the states have gathered, as those of `string_agg` do.
    pub(super) fn gathered(&self) -> usize {
        self.calls.iter().map(|call| call.gathered).sum()
    }

    /// Stops the growth of the states that take much of the table.
    pub(super) fn defer_largest(&mut self, plan: &AggregateNode) {
        let least = self.memory() / (2 * self.calls.len().max(1));
        let calls = self.calls.iter_mut().zip(&plan.calls);
        calls.filter(|(call, _)| call.gathered > least).for_each(|(call, slot)| call.defer(slot));
    }

    /// Bytes of what the calls have put aside.
    pub(super) fn aside(&self) -> usize {
        self.aside
    }

    /// An aggregate of all groups.
    pub(super) fn call(&mut self, at: usize) -> &mut Call {
        &mut self.calls[at]
    }

    /// Called when all that was put aside has been taken.
    pub(super) fn forget_aside(&mut self) {
        self.aside = 0;
        self.calls.iter_mut().for_each(Call::wait);
    }

    /// Takes rows into the groups of a grouping set.
    pub(super) fn push(
        &mut self,
        plan: &AggregateNode,
        set: usize,
        rows: &Evaluated<'_>,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let (batch, args) = (rows.batch, &rows.args);
        let groups = self.groups_of(set, rows.columns, batch.rows, plan)?;
        // Shards have aggregated the rows already and send the states.
        if plan.merges {
            return self.merge(&groups, &batch.columns[plan.groups.len()..]);
        }

        if has_direct(plan) {
            self.keep_first_rows(&groups, batch);
        }
        self.runs.resize(self.len(), 0);
        let runs = Runs::new(&groups, &mut self.runs);
        for (at, slot) in plan.calls.iter().enumerate() {
            let call = &mut self.calls[at];
            if is_plain(slot) && !call.puts_aside(slot) {
                let context = env.context().typed(&call.types, slot.ty);
                let rows = (runs.as_ref(), &groups[..], &mut self.runs[..]);
                args[at].update(&mut *call.states, rows, &mut call.gathered, &context)?;
                continue;
            }

            // DISTINCT and ORDER BY decide about each row on its own.
            for (place, row) in args[at].rows(batch.rows).enumerate() {
                let here = BatchRow { batch, row };
                self.aside +=
                    call.update(slot, groups[row], (&args[at].columns, place), &here, env)?;
            }
        }

        Ok(())
    }

    fn keep_first_rows(&mut self, groups: &[usize], batch: &Batch) {
        self.first_rows.resize(self.set_of.len(), None);
        for (row, &group) in groups.iter().enumerate() {
            if self.first_rows[group].is_none() {
                let values = batch.row(row);
                self.first_bytes += values.iter().map(functions::weight).sum::<usize>();
                self.first_rows[group] = Some(values);
            }
        }
    }

    /// Evaluates the arguments in front of WITHIN GROUP for the groups before `end`.
    pub(super) async fn evaluate_direct(
        &mut self,
        plan: &AggregateNode,
        end: usize,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        while self.evaluated < end {
            let row = self.first_rows.get_mut(self.evaluated).and_then(Option::take);
            let row = row.unwrap_or_else(|| vec![Datum::Null; plan.input.types.len()]);
            let set = self.set_of[self.evaluated] as usize;
            for (call, slot) in self.calls.iter_mut().zip(&plan.calls) {
                let values = match slot.unused_sets.contains(&set) {
                    true => vec![Datum::Null; slot.direct.len()],
                    false => cx.evaluate(|env| eval::values(&slot.direct, &row[..], env)).await?,
                };
                call.direct.push(values);
            }
            self.evaluated += 1;
        }
        Ok(())
    }

    /// The group of each row in one of the grouping sets; new ones are added.
    fn groups_of(
        &mut self,
        set: usize,
        columns: &[Arc<Vector>],
        rows: usize,
        plan: &AggregateNode,
    ) -> SqlResult<Vec<usize>> {
        let mut groups = Vec::with_capacity(rows);
        let (mut key, before) = (Vec::new(), self.bytes_of(set));
        for row in 0..rows {
            key.clear();
            for &column in &self.set(set).columns {
                hash_key::put_cell(&columns[column], row, plan.groups[column].ty, &mut key)?;
            }
            groups.push(self.group(set, &key, |column| columns[column].get(row)));
        }

        // New groups need their states before rows are taken in.
        self.grow();
        self.group_bytes += self.bytes_of(set).saturating_sub(before);
        Ok(groups)
    }

    /// The values take about as much as the keys.
    fn bytes_of(&self, set: usize) -> usize {
        let GroupingSet { columns, table, numbers } = self.set(set);
        let absent = self.values.len().saturating_sub(columns.len());
        2 * table.memory() + numbers.len() * absent * ABSENT_BYTES
    }

    /// The number of a group by its key; `value` gives the values of a new one.
    fn group(&mut self, set: usize, key: &[u8], value: impl Fn(usize) -> Datum) -> usize {
        let GroupingSet { columns, table, numbers } = &mut self.sets[set - self.first_set];
        let (place, is_new) = table.number(key);
        if is_new {
            numbers.push(self.set_of.len());
            self.set_of.push(set as u32);

            // `GROUP BY ROLLUP (a, b)`: in the groups of `(a)`, b is NULL.
            for (at, values) in self.values.iter_mut().enumerate() {
                values.push(if columns.contains(&at) { value(at) } else { Datum::Null });
            }
        }
        numbers[place]
    }

    /// Gives every group its states.
    fn grow(&mut self) {
        let groups = self.set_of.len();
        self.calls.iter_mut().for_each(|call| call.states.grow(groups));
    }

    /// Takes the states that shards have sent.
    fn merge(&mut self, groups: &[usize], encoded: &[Arc<Vector>]) -> SqlResult<()> {
        for (call, column) in self.calls.iter_mut().zip(encoded) {
            for (row, group) in groups.iter().enumerate() {
                if let Datum::Bytea(encoded) = column.get(row) {
                    grouping::measured(call.states.get(*group), &mut call.gathered, |state| {
                        state.merge(&encoded)
                    })?;
                }
            }
        }
        Ok(())
    }

    /// Some of the groups with the values of their aggregates.
    pub(super) fn finish(
        &mut self,
        plan: &AggregateNode,
        groups: Range<usize>,
        types: &[SqlType],
        env: &Env<'_>,
    ) -> SqlResult<Batch> {
        // The values of the groups come first, the aggregates behind them.
        let slice = |values: &Vector| Arc::new(values.slice(groups.clone()));
        let mut columns: Vec<Arc<Vector>> = self.values.iter().map(slice).collect();
        for (call, slot) in self.calls.iter_mut().zip(&plan.calls) {
            let mut column = Vector::for_type(types[columns.len()].oid, groups.len());
            for group in groups.clone() {
                column.push(call.finish(slot, group, env)?);
            }
            columns.push(Arc::new(column));
        }

        // `grouping(…)` has one value for each grouping set.
        for mark in &plan.marks {
            let mut column = Vector::for_type(types[columns.len()].oid, groups.len());
            let sets = self.set_of[groups.clone()].iter();
            sets.for_each(|set| column.push(Datum::Int4(mark[*set as usize])));
            columns.push(Arc::new(column));
        }
        Ok(Batch::new(columns, groups.len()))
    }
}

/// Evaluates the arguments of all calls.
fn arguments(plan: &AggregateNode, batch: &Batch, env: &Env<'_>) -> SqlResult<Vec<Arguments>> {
    // When states of shards are merged, the shards have evaluated the arguments.
    let of = |call: &AggregateSlot| match plan.merges {
        true => Ok(Arguments::default()),
        false => Arguments::new(&call.args, call.filter.as_ref(), batch, env),
    };
    plan.calls.iter().map(of).collect()
}
