//! Aggregation of the rows of one range.

use super::fragment::PartialCall;
use super::wire::encode_batch;
use crate::grouping::{self, Arguments, Runs};
use bytes::BytesMut;
use functions::vector::Vector;
use functions::{AggStates, EvalContext};
use plan::Batch;
use plan::eval::group_table::GroupTable;
use plan::eval::{Env, eval_batch, hash_key};
use plan::expr::Expr;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// Bytes that a state takes.
const STATE_BYTES: usize = 48;

/// Groups and their states.
pub(crate) struct PartialState {
    groups: Vec<Expr>,
    calls: Vec<PartialCall>,
    /// Argument types by call.
    types: Vec<Vec<SqlType>>,
    /// Groups by their keys. Without grouping expressions there is one group, also without rows.
    table: GroupTable,
    count: usize,
    /// The values of the groups, by grouping expression.
    values: Vec<Vector>,
    /// The states of the groups, by call.
    states: Vec<Box<dyn AggStates>>,
    /// Bytes that they hold beyond [`STATE_BYTES`].
    gathered: usize,
    /// Scratch of [`Runs::new`].
    runs: Vec<u32>,
}

impl PartialState {
    pub(crate) fn new(groups: Vec<Expr>, calls: Vec<PartialCall>) -> PartialState {
        let types = calls.iter().map(|c| c.args.iter().map(|a| a.ty).collect()).collect();
        let values = groups.iter().map(|group| Vector::for_type(group.ty.oid, 0)).collect();
        let states = calls.iter().map(|call| call.function.start_many()).collect();
        let (table, runs) = (GroupTable::default(), Vec::new());
        let mut state = PartialState {
            groups,
            calls,
            types,
            table,
            count: 0,
            values,
            states,
            gathered: 0,
            runs,
        };

        // Without GROUP BY there is one group, even if the range has no rows.
        if state.groups.is_empty() {
            state.grow(1);
        }
        state
    }

    fn grow(&mut self, groups: usize) {
        self.count = groups;
        self.states.iter_mut().for_each(|states| states.grow(groups));
    }

    /// Takes rows.
    pub(crate) fn push(&mut self, batch: &Batch, env: &Env<'_>) -> SqlResult<()> {
        let mut group_columns = Vec::with_capacity(self.groups.len());
        for group in &self.groups {
            group_columns.push(eval_batch(group, batch, env)?);
        }
        let args = self.arguments(batch, env)?;

        // Rows of one group go into its states together where there are enough of them.
        let groups = self.groups_of(&group_columns, batch.rows)?;
        let runs = if self.groups.is_empty() {
            Some(Runs::whole(batch.rows))
        } else {
            self.runs.resize(self.count, 0);
            Runs::new(&groups, &mut self.runs)
        };

        let mut values = Vec::new();
        for (at, (call, args)) in self.calls.iter().zip(&args).enumerate() {
            let context =
                EvalContext::new(env.settings, env.functions).typed(&self.types[at], call.ty);
            let states = &mut *self.states[at];
            if call.function.strict {
                let rows = (runs.as_ref(), &groups[..], &mut self.runs[..]);
                args.update(states, rows, &mut self.gathered, &context)?;
                continue;
            }

            for (place, row) in args.rows(batch.rows).enumerate() {
                values.clear();
                values.extend(args.columns.iter().map(|column| column.get(place)));
                let state = states.get(groups.get(row).copied().unwrap_or(0));
                grouping::measured(state, &mut self.gathered, |state| {
                    state.update(&values, &context)
                })?;
            }
        }
        Ok(())
    }

    /// The arguments of each call.
    fn arguments(&self, batch: &Batch, env: &Env<'_>) -> SqlResult<Vec<Arguments>> {
        let of = |call: &PartialCall| Arguments::new(&call.args, call.filter.as_ref(), batch, env);
        self.calls.iter().map(of).collect()
    }

    /// The group of each row; new ones are added. Empty when there is only one at all.
    fn groups_of(&mut self, columns: &[Arc<Vector>], rows: usize) -> SqlResult<Vec<usize>> {
        if columns.is_empty() {
            return Ok(Vec::new());
        }

        let mut groups = Vec::with_capacity(rows);
        let mut key = Vec::new();
        for row in 0..rows {
            key.clear();
            for (column, group) in columns.iter().zip(&self.groups) {
                hash_key::put_cell(column, row, group.ty, &mut key)?;
            }

            let (group, is_new) = self.table.number(&key);
            groups.push(group);

            // The values of a group are those of its first row.
            if is_new {
                for (values, column) in self.values.iter_mut().zip(columns) {
                    values.push_from(column, row);
                }
                self.count += 1;
            }
        }

        self.grow(self.count);
        Ok(groups)
    }

    /// The groups and encoded states.
    pub(super) fn finish(self) -> Vec<u8> {
        let (columns, count) = self.into_columns();
        encode_batch(&columns, count)
    }

    /// The same as columns, and their length.
    pub(crate) fn into_columns(mut self) -> (Vec<Vector>, usize) {
        let mut columns = self.values;
        for states in &mut self.states {
            let mut column = Vec::with_capacity(self.count);

            // All states lie in one block of memory, and each value is a part of it.
            let mut block = BytesMut::with_capacity(self.count * STATE_BYTES);
            let mut encoded = Vec::new();
            for group in 0..self.count {
                encoded.clear();
                states.get(group).encode(&mut encoded);
                block.extend_from_slice(&encoded);
                column.push(Datum::Bytea(block.split().freeze()));
            }
            columns.push(Vector::Any(column));
        }
        (columns, self.count)
    }

    /// Bytes held, roughly.
    pub(crate) fn memory(&self) -> usize {
        // The values take about as much as the keys.
        2 * self.table.memory() + self.count * self.calls.len() * STATE_BYTES + self.gathered
    }
}
