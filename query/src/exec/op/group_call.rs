//! One aggregate of all groups: their states, and the rows that DISTINCT and ORDER BY put aside.

use super::group_rows::GroupRows;
use crate::exec::eval::{self, BatchRow, Env, eval_condition, eval_row};
use crate::exec::values::has_null;
use crate::exec::{hash_key, sort_key};
use crate::plan::physical::AggregateSlot;
use functions::vector::Vector;
use functions::{AggState, AggStates};
use std::sync::Arc;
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
    /// Bytes that the states hold beyond a few machine words, as those of `array_agg` do.
    gathered: usize,
}

impl Call {
    pub(super) fn new(slot: &AggregateSlot) -> Call {
        let types: Vec<SqlType> = slot.args.iter().map(|arg| arg.ty).collect();
        let (states, kept) = (slot.function.start_many(), GroupRows::default());
        Call { types, states, kept, waits: false, gathered: 0 }
    }

    /// Bytes that the states hold.
    pub(super) fn gathered(&self) -> usize {
        self.gathered
    }

    /// Some rows have left the memory.
    pub(super) fn wait(&mut self) {
        self.waits = true;
    }

    /// One row into the state of its group; answers how many bytes were put aside.
    pub(super) fn update(
        &mut self,
        slot: &AggregateSlot,
        group: usize,
        args: &[Arc<Vector>],
        here: &BatchRow<'_>,
        env: &Env<'_>,
    ) -> SqlResult<usize> {
        let Some(values) = passed(slot, args, here, env)? else { return Ok(0) };

        let mut aside = 0;
        if slot.distinct {
            let key = distinct_key(slot, &values)?;
            aside += key.len() + 32;
            if !self.kept.see(group, key) {
                return Ok(0);
            }
        }

        // `count(DISTINCT x)` needs no order: it can take a new value at once.
        if !waits_for_order(slot) && !self.waits {
            self.feed(slot, group, &values, env)?;
            return Ok(aside);
        }

        // The others see their rows sorted, at the end.
        let key = order_key(slot, &values, here, env)?;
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
        let state: &mut dyn AggState = self.states.get(group);

        // Rows that were put aside until they could be sorted are taken in now.
        if is_put_aside(slot) {
            for (done, (_, row)) in self.kept.sorted(group, env.functions)?.iter().enumerate() {
                env.go_on(done)?;
                state.update(&self.kept.values(*row), &context)?;
            }
        }
        state.finish(&context)
    }

    /// Takes out what was put aside for all groups.
    pub(super) fn take_aside(&mut self, slot: &AggregateSlot) -> GroupRows {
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
        let state = self.states.get(group);
        let before = state.memory();
        state.update(values, &context)?;
        self.gathered = (self.gathered + state.memory()).saturating_sub(before);
        Ok(())
    }
}

/// The arguments for a row; `None` if the aggregate leaves the row out.
fn passed(
    slot: &AggregateSlot,
    args: &[Arc<Vector>],
    here: &BatchRow<'_>,
    env: &Env<'_>,
) -> SqlResult<Option<Vec<Datum>>> {
    // The arguments are evaluated only for rows that pass the filter: they may fail for the
    // others.
    let values: Vec<Datum> = match &slot.filter {
        Some(filter) => {
            if !eval_condition(filter, here, env)? {
                return Ok(None);
            }
            eval::values(&slot.args, here, env)?
        }
        None => args.iter().map(|column| column.get(here.row)).collect(),
    };
    if slot.function.strict && has_null(&values) {
        return Ok(None);
    }
    Ok(Some(values))
}

/// The key by which DISTINCT compares the arguments of a row.
pub(super) fn distinct_key(slot: &AggregateSlot, values: &[Datum]) -> SqlResult<Vec<u8>> {
    hash_key::of_values(values, slot.args.iter().map(|arg| arg.ty))
}

/// The key by which the rows of a group are sorted.
fn order_key(
    slot: &AggregateSlot,
    values: &[Datum],
    here: &BatchRow<'_>,
    env: &Env<'_>,
) -> SqlResult<Vec<u8>> {
    let mut key = Vec::new();
    for (expr, desc, nulls_first) in &slot.order {
        let value = eval_row(expr, here, env)?;
        sort_key::put(&value, expr.ty, *desc, *nulls_first, &mut key)?;
    }

    // DISTINCT without ORDER BY sorts by the arguments, as in PostgreSQL.
    if slot.order.is_empty() {
        for (value, arg) in values.iter().zip(&slot.args) {
            sort_key::put(value, arg.ty, false, false, &mut key)?;
        }
    }
    Ok(key)
}

/// True when the rows of a call may be taken many at once.
pub(super) fn is_plain(call: &AggregateSlot) -> bool {
    call.filter.is_none() && !call.distinct && call.order.is_empty() && call.function.strict
}

/// True when a call has to see its rows in order. DISTINCT alone sorts them too, which shows in results
/// such as arrays.
pub(super) fn waits_for_order(call: &AggregateSlot) -> bool {
    let is_same_in_any_order = matches!(call.function.name, "count" | "min" | "max");
    !call.order.is_empty() || (call.distinct && !is_same_in_any_order)
}

/// True when a call keeps rows, or their keys, beside its state.
pub(super) fn is_put_aside(call: &AggregateSlot) -> bool {
    call.distinct || !call.order.is_empty()
}
