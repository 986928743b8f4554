//! Rows that DISTINCT and ORDER BY of aggregates have put aside, beyond memory: they are sorted by group and
//! key, and taken in at the end.

use super::group_call::{Call, distinct_key, is_put_aside, waits_for_order};
use super::group_rows::GroupRows;
use super::group_states::Table;
use crate::exec::batch::{BATCH_ROWS, Batch, BatchBuilder};
use crate::exec::errors::ExecResult;
use crate::exec::eval::Env;
use crate::exec::spill::Sorter;
use crate::exec::state::State;
use crate::plan::physical::{AggregateNode, AggregateSlot, SortSlot};
use types::{Datum, SqlResult, SqlType};

/// The columns in front of the arguments: the number of the group, the key that ORDER BY makes, the one that
/// DISTINCT compares, and whether the state of the group has the row already.
const KEYS: [SqlType; 4] = [SqlType::INT8, SqlType::BYTEA, SqlType::BYTEA, SqlType::BOOL];

/// The rows of each call that has any.
#[derive(Default)]
pub(super) struct Aside {
    calls: Vec<Option<Sorter>>,
}

impl Aside {
    /// Takes what the groups of a table hold.
    pub(super) async fn take(
        &mut self,
        plan: &AggregateNode,
        table: &mut Table,
        state: &mut State,
    ) -> ExecResult<()> {
        self.calls.resize_with(plan.calls.len(), || None);
        for (at, slot) in plan.calls.iter().enumerate().filter(|(_, slot)| is_put_aside(slot)) {
            let types = types_of(slot);
            let sorter =
                self.calls[at].get_or_insert_with(|| Sorter::new(types.clone(), sort_keys(), None));

            let kept = table.call(at).take_aside(slot);
            let mut rows = BatchBuilder::new(&types);
            for row in rows_of(slot, &kept) {
                rows.push(row?);

                // Rows go to the sorter in batches, so that not all of them are in memory twice.
                if rows.rows() == BATCH_ROWS {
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

    /// Gives the groups their rows, in order and without those that DISTINCT leaves out. `held`: what is charged
    /// for the table.
    pub(super) async fn give_back(
        mut self,
        plan: &AggregateNode,
        table: &mut Table,
        held: &mut usize,
        state: &mut State,
    ) -> ExecResult<()> {
        if self.calls.is_empty() {
            return Ok(());
        }

        // The last rows are still in the table.
        self.take(plan, table, state).await?;
        for (at, (sorter, slot)) in self.calls.into_iter().zip(&plan.calls).enumerate() {
            let Some(sorter) = sorter else { continue };
            let types = types_of(slot);
            let mut sorted = sorter.finish(None, state).await?;

            // Equal rows may be in two batches, so the last one is remembered.
            let mut last = None;
            while let Some(batch) = sorted.next(&types, state).await? {
                feed(slot, table.call(at), &batch, &mut last, &state.env())?;

                // `array_agg(x ORDER BY y)` holds in the end what had no room before.
                state.release(std::mem::replace(held, table.memory()));
                state.charge(*held)?;
                state.pause().await?;
            }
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
        let values = kept.values(number);
        let distinct = if slot.distinct { distinct_key(slot, &values)? } else { Vec::new() };

        // Counted values have no key for the order. The others must stand next to them.
        let order = if waits_for_order(slot) { kept.key(number) } else { &[] };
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

/// Takes sorted rows into the states of their groups. `last`: group and key of the row before.
fn feed(
    slot: &AggregateSlot,
    call: &mut Call,
    batch: &Batch,
    last: &mut Option<(Datum, Datum)>,
    env: &Env<'_>,
) -> SqlResult<()> {
    for row in 0..batch.rows {
        env.go_on(row)?;
        let here = (batch.get(0, row), batch.get(2, row));

        // Equal rows stand together, and DISTINCT takes the first one.
        let is_again = slot.distinct && last.as_ref().is_some_and(|last| is_same(last, &here));

        // The state had taken this value before it left the memory.
        let is_counted = matches!(batch.get(3, row), Datum::Bool(true));

        if !is_again && !is_counted {
            let Datum::Int8(group) = here.0 else { continue };
            let values: Vec<Datum> =
                (KEYS.len()..batch.columns.len()).map(|at| batch.get(at, row)).collect();
            call.feed(slot, group as usize, &values, env)?;
        }
        *last = Some(here);
    }
    Ok(())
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
