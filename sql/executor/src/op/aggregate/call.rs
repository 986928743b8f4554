//! One aggregate of all groups: their states, and the rows that DISTINCT and ORDER BY put aside.

use super::states::Table;
use crate::errors::ExecResult;
use crate::grouping::measured;
use crate::sort::{self, key};
use crate::spill::{Sorter, SorterOutput};
use crate::state::State;
use functions::vector::Vector;
use functions::{AggState, AggStates, FunctionEnv, NoEnv, offload_change};
use plan::batch::{BATCH_ROWS, Batch, BatchBuilder};
use plan::eval::blocks::{BLOCK_ITEMS, KeyList};
use plan::eval::chains::Chains;
use plan::eval::group_table::GroupTable;
use plan::eval::values::has_null;
use plan::eval::{BatchRow, Env, eval_row, hash_key};
use plan::physical::{AggregateNode, AggregateSlot, SortSlot};
use std::sync::Arc;
use types::size_limits::LARGE_BYTES;
use types::{Datum, SqlResult, SqlType};

/// One aggregate of all groups.
pub(super) struct Call {
    /// Types of its arguments.
    pub(super) types: Vec<SqlType>,
    pub(super) states: Box<dyn AggStates>,
    /// For DISTINCT and ORDER BY: what is kept of the rows.
    kept: GroupRows,
    /// Some rows have left the memory, so that only at the end it is known which ones are new.
    waits: bool,
    /// Once its states have no room to grow: how many rows it has put aside. They keep that order.
    deferred: Option<u64>,
    /// Bytes that the states hold beyond a few machine words, as those of `array_agg` do.
    pub(super) gathered: usize,
    /// The values of [`AggregateSlot::direct`] for the first groups.
    pub(super) direct: Vec<Vec<Datum>>,
    /// Room for the arguments and the key of one row.
    buffers: (Vec<Datum>, Vec<u8>),
}

impl Call {
    pub(super) fn new(slot: &AggregateSlot) -> Call {
        let types: Vec<SqlType> = slot.args.iter().map(|arg| arg.ty).collect();
        let (states, kept) = (slot.function.start_many(), GroupRows::default());
        Call {
            types,
            states,
            kept,
            waits: false,
            deferred: None,
            gathered: 0,
            direct: Vec::new(),
            buffers: Default::default(),
        }
    }

    /// Some rows have left the memory.
    pub(super) fn wait(&mut self) {
        self.waits = true;
    }

    /// From now on its rows wait until their group is given, as those of an aggregate with ORDER BY do.
    pub(super) fn defer(&mut self, slot: &AggregateSlot) {
        if !slot.distinct && slot.order.is_empty() {
            self.deferred.get_or_insert(0);
        }
    }

    /// True when it keeps rows, or their keys, beside its states.
    pub(super) fn puts_aside(&self, slot: &AggregateSlot) -> bool {
        slot.distinct || !slot.order.is_empty() || self.deferred.is_some()
    }

    /// One row into the state of its group; answers how many bytes were put aside. Its arguments are at `place`.
    pub(super) fn update(
        &mut self,
        slot: &AggregateSlot,
        group: usize,
        (args, place): (&[Arc<Vector>], usize),
        here: &BatchRow<'_>,
        env: &Env<'_>,
    ) -> SqlResult<usize> {
        let (mut values, mut key) = std::mem::take(&mut self.buffers);
        values.extend(args.iter().map(|column| column.get(place)));
        let aside = match slot.function.strict && has_null(&values) {
            true => 0,
            false => self.take_row(slot, group, (&mut values, &mut key), here, env)?,
        };

        // Nobody counts this memory, so that of a large key does not stay.
        values.clear();
        if key.capacity() < LARGE_BYTES {
            self.buffers = (values, key);
        }
        Ok(aside)
    }

    /// The same for a row with these arguments. `key` is room for its keys.
    fn take_row(
        &mut self,
        slot: &AggregateSlot,
        group: usize,
        (values, key): (&mut Vec<Datum>, &mut Vec<u8>),
        here: &BatchRow<'_>,
        env: &Env<'_>,
    ) -> SqlResult<usize> {
        let mut aside = 0;
        if slot.distinct {
            key.clear();
            put_distinct_key(slot, values, key)?;
            aside += key.len() + 32;
            if !self.kept.see(group, key) {
                return Ok(0);
            }
        }

        // `count(DISTINCT x)` needs no order: it can take a new value at once.
        let waits = waits_for_order(slot) || slot.distinct && self.waits || self.deferred.is_some();
        if !waits {
            self.feed(slot, group, values, env)?;
            return Ok(aside);
        }

        // The others see their rows sorted, at the end.
        key.clear();
        match &mut self.deferred {
            Some(rows) => key.extend(std::mem::replace(rows, *rows + 1).to_be_bytes()),
            None => put_order_key(slot, values, here, env, key)?,
        }
        aside += key.len() + values.iter().map(functions::weight).sum::<usize>();
        self.kept.push(group, key, values, &self.types)?;
        Ok(aside)
    }

    /// The aggregate's value for a group.
    pub(super) fn finish(
        &mut self,
        slot: &AggregateSlot,
        group: usize,
        env: &Env<'_>,
    ) -> SqlResult<Datum> {
        let context = env.context().typed(&self.types, slot.ty);
        let puts_aside = self.puts_aside(slot);
        let state: &mut dyn AggState = self.states.get(group);
        let charged = state.memory();

        // Rows that were put aside until they could be sorted are taken in now.
        if puts_aside {
            let mut values = Vec::new();
            for (done, (_, row)) in self.kept.sorted(group, env.functions)?.iter().enumerate() {
                env.go_on(done)?;
                values.clear();
                values.extend(self.kept.values(*row));
                values = with_direct(values, self.direct.get(group));
                state.update(&values, &context)?;
            }
        }
        let value = state.finish(&context)?;

        if puts_aside {
            self.gathered = self.gathered.saturating_sub(charged);
            self.states.clear(group);
        }
        Ok(value)
    }

    /// Takes out what was put aside for all groups.
    fn take_aside(&mut self, slot: &AggregateSlot) -> GroupRows {
        let mut kept = std::mem::take(&mut self.kept);

        // Where the order does not matter, the state has taken each new value at once. Elsewhere the rows
        // tell which values there are.
        if waits_for_order(slot) || self.waits {
            kept.forget_seen();
        }
        kept
    }

    /// Takes a row into the state of its group.
    pub(super) fn feed(
        &mut self,
        slot: &AggregateSlot,
        group: usize,
        values: &[Datum],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let context = env.context().typed(&self.types, slot.ty);
        measured(self.states.get(group), &mut self.gathered, |state| state.update(values, &context))
    }
}

fn with_direct(mut values: Vec<Datum>, direct: Option<&Vec<Datum>>) -> Vec<Datum> {
    if let Some(direct) = direct {
        values[..direct.len()].clone_from_slice(direct);
    }
    values
}

/// Appends the key by which DISTINCT compares the arguments of a row.
fn put_distinct_key(slot: &AggregateSlot, values: &[Datum], key: &mut Vec<u8>) -> SqlResult<()> {
    values.iter().zip(&slot.args).try_for_each(|(value, arg)| hash_key::put(value, arg.ty, key))
}

/// Appends the key by which the rows of a group are sorted.
fn put_order_key(
    slot: &AggregateSlot,
    values: &[Datum],
    here: &BatchRow<'_>,
    env: &Env<'_>,
    key: &mut Vec<u8>,
) -> SqlResult<()> {
    for (expr, desc, nulls_first) in &slot.order {
        let value = eval_row(expr, here, env)?;
        key::put(&value, expr.ty, *desc, *nulls_first, key)?;
    }

    // DISTINCT without ORDER BY sorts by the arguments, as in PostgreSQL.
    if slot.order.is_empty() {
        for (value, arg) in values.iter().zip(&slot.args) {
            key::put(value, arg.ty, false, false, key)?;
        }
    }
    Ok(())
}

/// True when the rows of a call may be taken many at once.
pub(super) fn is_plain(call: &AggregateSlot) -> bool {
    !call.distinct && call.order.is_empty() && call.function.strict
}

/// True when a call has to see its rows in order. DISTINCT alone sorts them too, which shows in results
/// such as arrays.
fn waits_for_order(call: &AggregateSlot) -> bool {
    let is_same_in_any_order = matches!(call.function.name, "count" | "min" | "max");
    !call.order.is_empty() || (call.distinct && !is_same_in_any_order)
}

// What DISTINCT and ORDER BY of one aggregate keep of the rows of all groups.

/// Bytes of the number of its group, behind each key in [`GroupRows::seen`].
const GROUP_BYTES: usize = size_of::<u32>();

/// It holds a few large allocations, however many rows and groups there are.
#[derive(Default)]
pub(super) struct GroupRows {
    /// For DISTINCT: the keys that each group has met.
    seen: GroupTable,
    /// The groups of the rows that wait until they can be sorted.
    chains: Chains,
    /// Their arguments: a column for each of them in each block.
    blocks: Vec<Vec<Vector>>,
    /// Their sort keys.
    keys: KeyList,
}

impl GroupRows {
    /// Notes that a group has met a key. Returns true the first time.
    fn see(&mut self, group: usize, key: &mut Vec<u8>) -> bool {
        key.extend((group as u32).to_le_bytes());
        self.seen.number(key).1
    }

    /// Each group with each key that it has met.
    pub(super) fn seen(&self) -> impl Iterator<Item = (usize, &[u8])> {
        let parts = self.seen.keys().filter_map(<[u8]>::split_last_chunk::<GROUP_BYTES>);
        parts.map(|(key, group)| (u32::from_le_bytes(*group) as usize, key))
    }

    /// Forgets which keys the groups have met.
    fn forget_seen(&mut self) {
        self.seen = GroupTable::default();
    }

    /// Keeps a row of a group with its sort key. It may take both away.
    pub(super) fn push(
        &mut self,
        group: usize,
        key: &mut Vec<u8>,
        values: &mut Vec<Datum>,
        types: &[SqlType],
    ) -> SqlResult<()> {
        let block = self.keys.len() / BLOCK_ITEMS;
        if block == self.blocks.len() {
            self.blocks.push(types.iter().map(|ty| Vector::for_type(ty.oid, 0)).collect());
        }

        self.blocks[block]
            .iter_mut()
            .zip(values.drain(..))
            .for_each(|(column, value)| column.push(value));
        self.chains.push(group);

        if key.len() < LARGE_BYTES {
            self.keys.push(key);
            return Ok(());
        }
        let key = std::mem::take(key);
        offload_change(&NoEnv, &mut self.keys, move |keys| {
            keys.push(&key);
            Ok(())
        })
    }

    /// Each group with the number of each of its rows.
    pub(super) fn rows(&self) -> impl Iterator<Item = (usize, usize)> {
        let of_group = |group| self.chains.rows(group).map(move |row| (group, row));
        (0..self.chains.groups()).flat_map(of_group)
    }

    /// The keys and numbers of the rows of a group, sorted. Equal ones stay in their order.
    pub(super) fn sorted(
        &self,
        group: usize,
        session: &dyn FunctionEnv,
    ) -> SqlResult<Vec<(&[u8], usize)>> {
        let mut rows = Vec::with_capacity(self.chains.rows(group).count());
        for row in self.chains.rows(group) {
            if rows.len() % BLOCK_ITEMS == BLOCK_ITEMS - 1 {
                session.interrupted().map_or(Ok(()), Err)?;
            }
            rows.push((self.key(row), row));
        }
        let key_bytes = rows.iter().map(|(key, _)| key.len()).sum();
        sort::sort(rows, key_bytes, session)
    }

    /// The sort key of a row.
    pub(super) fn key(&self, row: usize) -> &[u8] {
        self.keys.get(row)
    }

    /// The arguments of a row.
    pub(super) fn values(&self, row: usize) -> impl Iterator<Item = Datum> {
        self.blocks[row / BLOCK_ITEMS].iter().map(move |column| column.get(row % BLOCK_ITEMS))
    }
}

// Rows that aggregates have put aside, beyond memory: they are sorted by group and key, and taken in when their
// group is given.

/// The columns in front of the arguments: the number of the group, the key that ORDER BY makes, the one that
/// DISTINCT compares, and whether the state of the group has the row already.
const KEYS: [SqlType; 4] = [SqlType::INT8, SqlType::BYTEA, SqlType::BYTEA, SqlType::BOOL];

/// A batch for the sorter ends at so many bytes.
const BATCH_BYTES: usize = 1 << 20;

/// The rows of each call that has any.
#[derive(Default)]
pub(super) struct SpilledCalls {
    calls: Vec<Option<Sorter>>,
}

impl SpilledCalls {
    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    /// Takes what the groups of a table hold.
    pub(super) async fn take(
        &mut self,
        plan: &AggregateNode,
        table: &mut Table,
        state: &mut State,
    ) -> ExecResult<()> {
        self.calls.resize_with(plan.calls.len(), || None);
        for (at, slot) in plan.calls.iter().enumerate() {
            if !table.call(at).puts_aside(slot) {
                continue;
            }
            let types = types_of(slot);
            let sorter =
                self.calls[at].get_or_insert_with(|| Sorter::new(types.clone(), sort_keys(), None));

            let kept = table.call(at).take_aside(slot);
            let (mut rows, mut bytes) = (BatchBuilder::new(&types), 0);
            for row in rows_of(slot, &kept) {
                let row = row?;
                bytes += row.iter().map(functions::weight).sum::<usize>();
                rows.push(row);

                // Rows go to the sorter in batches, so that not all of them are in memory twice.
                if rows.rows() == BATCH_ROWS || bytes >= BATCH_BYTES {
                    bytes = 0;
                    sorter.push(rows.finish(), state).await?;
                    state.pause().await?;
                }
            }
            if rows.rows() > 0 {
                sorter.push(rows.finish(), state).await?;
            }
        }

        // From here on, the groups no longer know which values are new.
        table.forget_aside();
        Ok(())
    }

    /// Sorts the rows, with those that are still in the table.
    pub(super) async fn sort(
        mut self,
        plan: &AggregateNode,
        table: &mut Table,
        state: &mut State,
    ) -> ExecResult<Vec<SortedCall>> {
        if !self.calls.is_empty() {
            self.take(plan, table, state).await?;
        }

        let mut calls = Vec::new();
        for (at, sorter) in self.calls.into_iter().enumerate() {
            let Some(sorter) = sorter else { continue };
            let (rows, batch) = (Some(sorter.finish(None, state).await?), Batch::default());
            let types = types_of(&plan.calls[at]);
            calls.push(SortedCall { at, types, rows, batch, row: 0, last: None });
        }
        Ok(calls)
    }
}

/// The rows of one call, in the order of their groups.
pub(super) struct SortedCall {
    /// The place of the call.
    at: usize,
    types: Vec<SqlType>,
    /// `None` at their end.
    rows: Option<SorterOutput>,
    batch: Batch,
    row: usize,
    /// Group and key of the row before, which may have been in another batch.
    last: Option<(Datum, Datum)>,
}

impl SortedCall {
    /// Gives the next group its rows, without those that DISTINCT leaves out. `held`: what is charged for the table.
    pub(super) async fn give_back(
        &mut self,
        group: usize,
        (plan, table): (&AggregateNode, &mut Table),
        held: &mut usize,
        state: &mut State,
    ) -> ExecResult<()> {
        loop {
            self.feed(group, &plan.calls[self.at], table.call(self.at), &state.env())?;
            let Some(rows) = self.rows.as_mut().filter(|_| self.row == self.batch.rows) else {
                return Ok(());
            };
            match rows.next(&self.types, state).await? {
                Some(batch) => (self.batch, self.row) = (batch, 0),
                None => self.rows = None,
            }

            // `array_agg(x ORDER BY y)` holds in the end what had no room before.
            state.release(std::mem::replace(held, table.memory()));
            state.charge(*held)?;
            state.pause().await?;
        }
    }

    /// The same for the rows of the batch.
    fn feed(
        &mut self,
        group: usize,
        slot: &AggregateSlot,
        call: &mut Call,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let batch = &self.batch;
        while self.row < batch.rows
            && matches!(batch.get(0, self.row), Datum::Int8(own) if own as usize == group)
        {
            let row = self.row;
            self.row += 1;
            env.go_on(row)?;
            let here = (batch.get(0, row), batch.get(2, row));

            // Equal rows stand together, and DISTINCT takes the first one.
            let is_again =
                slot.distinct && self.last.as_ref().is_some_and(|last| is_same(last, &here));

            // The state had taken this value before it left the memory.
            let is_counted = matches!(batch.get(3, row), Datum::Bool(true));

            if !is_again && !is_counted {
                let values: Vec<Datum> =
                    (KEYS.len()..batch.columns.len()).map(|at| batch.get(at, row)).collect();
                let values = with_direct(values, call.direct.get(group));
                call.feed(slot, group, &values, env)?;
            }
            self.last = Some(here);
        }
        Ok(())
    }
}

/// What a call has kept, as rows with the columns [`KEYS`] and its arguments. They may be many, so
/// they are made one by one.
fn rows_of<'a>(
    slot: &'a AggregateSlot,
    kept: &'a GroupRows,
) -> Box<dyn Iterator<Item = SqlResult<Vec<Datum>>> + Send + 'a> {
    let keys = |group: usize, order: &[u8], distinct: &[u8], is_counted| -> SqlResult<Vec<Datum>> {
        let group = Datum::Int8(group as i64);
        Ok(vec![group, bytea(order)?, bytea(distinct)?, Datum::Bool(is_counted)])
    };

    // These values are in the state already. They go with the others so that none is counted twice.
    let counted = kept.seen().map(move |(group, key)| {
        let mut row = keys(group, &[], key, true)?;
        row.resize(row.len() + slot.args.len(), Datum::Null);
        Ok(row)
    });

    let waiting = kept.rows().map(move |(group, number)| {
        let (values, mut distinct) = (Vec::from_iter(kept.values(number)), Vec::new());
        if slot.distinct {
            put_distinct_key(slot, &values, &mut distinct)?;
        }

        // Counted values have no key for the order. The others must stand next to them.
        let order = if waits_for_order(slot) || !slot.distinct { kept.key(number) } else { &[] };
        let mut row = keys(group, order, &distinct, false)?;
        row.extend(values);
        Ok(row)
    });
    Box::new(counted.chain(waiting))
}

/// A key as a value. It may be huge.
fn bytea(key: &[u8]) -> SqlResult<Datum> {
    let mut copy = Vec::with_capacity(key.len());
    functions::copy_in_parts(key, |part| copy.extend_from_slice(part))?;
    Ok(Datum::Bytea(copy.into()))
}

fn is_same(a: &(Datum, Datum), b: &(Datum, Datum)) -> bool {
    match (a, b) {
        ((Datum::Int8(a), Datum::Bytea(key)), (Datum::Int8(b), Datum::Bytea(other))) => {
            a == b && key == other
        }
        _ => false,
    }
}

fn types_of(slot: &AggregateSlot) -> Vec<SqlType> {
    KEYS.into_iter().chain(slot.args.iter().map(|arg| arg.ty)).collect()
}

/// Of equal rows the one comes first that the state has already.
fn sort_keys() -> Vec<SortSlot> {
    let key = |(slot, ty)| SortSlot { slot, desc: slot == 3, nulls_first: false, ty };
    KEYS.into_iter().enumerate().map(key).collect()
}
