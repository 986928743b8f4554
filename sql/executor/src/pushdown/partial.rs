//! Aggregation of the rows of one range.

use super::fragment::PartialCall;
use super::wire::encode_batch;
use crate::grouping::{self, Runs};
use bytes::BytesMut;
use functions::vector::Vector;
use functions::{AggStates, EvalContext};
use plan::Batch;
use plan::eval::group_table::GroupTable;
use plan::eval::{BatchRow, Env, eval_batch, eval_row, hash_key, is_true};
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
        for (call, args) in args.iter().enumerate() {
            let is_plain = self.calls[call].filter.is_none() && self.calls[call].function.strict;
            if is_plain {
                let context = EvalContext::new(env.settings, env.functions)
                    .typed(&self.types[call], self.calls[call].ty);
                let states = &mut *self.states[call];
                grouping::update(
                    states,
                    args,
                    runs.as_ref(),
                    &groups,
                    &mut self.gathered,
                    &context,
                )?;
                continue;
            }

            for row in 0..batch.rows {
                let group = groups.get(row).copied().unwrap_or(0);
                self.update(group, call, args, (batch, row), &mut values, env)?;
            }
        }
        Ok(())
    }

    /// The arguments of each call for all rows.
    fn arguments(&self, batch: &Batch, env: &Env<'_>) -> SqlResult<Vec<Vec<Arc<Vector>>>> {
        let mut args = Vec::with_capacity(self.calls.len());
        for call in &self.calls {
            // With FILTER arguments are evaluated only for the rows that pass.
            let columns: SqlResult<Vec<_>> = match call.filter {
                Some(_) => Ok(Vec::new()),
                None => call.args.iter().map(|a| eval_batch(a, batch, env)).collect(),
            };
            args.push(columns?);
        }
        Ok(args)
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

    /// One row into one call's state of a group. `values` is scratch.
    fn update(
        &mut self,
        group: usize,
        call: usize,
        args: &[Arc<Vector>],
        (batch, row): (&Batch, usize),
        values: &mut Vec<Datum>,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let plan = &self.calls[call];
        values.clear();
        match &plan.filter {
            None => values.extend(args.iter().map(|column| column.get(row))),
            Some(filter) => {
                let here = BatchRow { batch, row };
                if !is_true(&eval_row(filter, &here, env)?) {
                    return Ok(());
                }
                for arg in &plan.args {
                    values.push(eval_row(arg, &here, env)?);
                }
            }
        }

        // A strict aggregate leaves out rows with a NULL.
        if plan.function.strict && values.iter().any(|v| matches!(v, Datum::Null)) {
            return Ok(());
        }
        let context =
            EvalContext::new(env.settings, env.functions).typed(&self.types[call], plan.ty);
        grouping::measured(self.states[call].get(group), &mut self.gathered, |state| {
            state.update(values, &context)
        })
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
