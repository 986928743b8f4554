//! Rows of a batch brought together by group, so that an aggregate takes many rows at once.

use functions::vector::Vector;
use functions::{AggState, AggStates, EvalContext};
use plan::batch::{Batch, slots_of};
use plan::eval::values::has_null;
use plan::eval::{Env, eval_batch, eval_columns, is_true};
use plan::expr::Expr;
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// Rows that a group must have in a batch, on average, before it pays to bring them together.
const ROWS_MIN: usize = 4;

/// The arguments of an aggregate for the rows of a batch that pass its FILTER.
#[derive(Default)]
pub(crate) struct Arguments {
    pub(crate) columns: Vec<Arc<Vector>>,
    /// These rows, unless all pass.
    passed: Option<Vec<u32>>,
}

impl Arguments {
    pub(crate) fn new(
        args: &[Expr],
        filter: Option<&Expr>,
        batch: &Batch,
        env: &Env<'_>,
    ) -> SqlResult<Arguments> {
        let truths = filter.map(|filter| eval_batch(filter, batch, env)).transpose()?;
        let passed = truths.map(|truths| {
            Vec::from_iter((0..batch.rows as u32).filter(|row| is_true(&truths.get(*row as usize))))
        });
        let Some(rows) = passed.filter(|rows| rows.len() < batch.rows) else {
            return Ok(Arguments { columns: eval_columns(args, batch, env)?, passed: None });
        };

        // They may fail for the other rows.
        let slots = args.iter().flat_map(slots_of).collect();
        let columns = eval_columns(args, &batch.gather_some(&slots, &rows), env)?;
        Ok(Arguments { columns, passed: Some(rows) })
    }

    /// For each place in the columns, its row in a batch of so many.
    pub(crate) fn rows(&self, all: usize) -> impl Iterator<Item = usize> {
        let count = self.passed.as_ref().map_or(all, Vec::len);
        (0..count).map(|at| self.passed.as_ref().map_or(at, |rows| rows[at] as usize))
    }

    /// Gives them to the states of a strict aggregate. `runs` and `groups` are those of the whole batch, and
    /// no groups stand for one. `places` is the scratch of [`Runs::new`].
    pub(crate) fn update(
        &self,
        states: &mut dyn AggStates,
        (runs, groups, places): (Option<&Runs>, &[usize], &mut [u32]),
        bytes: &mut usize,
        context: &EvalContext<'_>,
    ) -> SqlResult<()> {
        match self.passed.as_deref() {
            None => update(states, &self.columns, runs, groups, bytes, context),
            Some([]) => Ok(()),
            Some(rows) if groups.is_empty() => {
                update(states, &self.columns, Some(&Runs::whole(rows.len())), &[], bytes, context)
            }
            // The rows that have passed form other runs than the whole batch.
            Some(rows) => {
                let groups: Vec<usize> = rows.iter().map(|row| groups[*row as usize]).collect();
                let runs = Runs::new(&groups, places);
                update(states, &self.columns, runs.as_ref(), &groups, bytes, context)
            }
        }
    }
}

/// The rows of a batch in an order in which those of one group stand together.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Runs {
    /// Number of the row at each place; empty where they stay as they are.
    pub(crate) order: Vec<u32>,
    /// Groups and their places.
    pub(crate) runs: Vec<(usize, Range<usize>)>,
}

impl Runs {
    /// All rows in the first group.
    pub(crate) fn whole(rows: usize) -> Runs {
        Runs { order: Vec::new(), runs: vec![(0, 0..rows)] }
    }

    /// Brings rows together, given the group of each. `None` when the groups have few rows each.
    /// `places` is scratch: a number for each group there is, 0 before and after.
    pub(crate) fn new(groups: &[usize], places: &mut [u32]) -> Option<Runs> {
        // Count the rows of each group, in the order in which the groups first appear.
        let mut counts: Vec<(usize, usize)> = Vec::new();
        for &group in groups {
            if places[group] == 0 {
                counts.push((group, 0));
                places[group] = counts.len() as u32;
            }
            counts[places[group] as usize - 1].1 += 1;
        }

        let is_worth_it = counts.len() * ROWS_MIN <= groups.len();
        let runs = is_worth_it.then(|| {
            let mut start = 0;
            let run = |(group, count): &(usize, usize)| {
                start += count;
                (*group, start - count..start)
            };
            let runs: Vec<(usize, Range<usize>)> = counts.iter().map(run).collect();

            // Rows keep their order within a group: `array_agg` shows it.
            let mut next: Vec<usize> = runs.iter().map(|(_, run)| run.start).collect();
            let mut order = vec![0; groups.len()];
            for (row, &group) in groups.iter().enumerate() {
                let place = &mut next[places[group] as usize - 1];
                order[*place] = row as u32;
                *place += 1;
            }
            Runs { order, runs }
        });

        // Only these numbers were written, and the caller expects all of them to be 0 again.
        counts.iter().for_each(|(group, _)| places[*group] = 0);
        runs
    }
}

/// Takes the rows of a batch into the states of a strict aggregate: many rows at once where they stand
/// together. `groups` names the group of each row and counts where there are no runs. `bytes` follows what the states hold.
fn update(
    states: &mut dyn AggStates,
    args: &[Arc<Vector>],
    runs: Option<&Runs>,
    groups: &[usize],
    bytes: &mut usize,
    context: &EvalContext<'_>,
) -> SqlResult<()> {
    let mut values = Vec::with_capacity(args.len());
    // The groups have few rows each, so bringing them together does not pay.
    let Some(runs) = runs else {
        // Some aggregates take the first rows, or all of them, in one call.
        let taken = states.update_each(groups, args, bytes)?;
        for (row, group) in groups.iter().enumerate().skip(taken) {
            measured(states.get(*group), bytes, |state| {
                take(state, args, row..row + 1, &mut values, context)
            })?;
        }
        return Ok(());
    };

    let column = |arg: &Arc<Vector>| match runs.order.is_empty() {
        true => arg.clone(),
        false => Arc::new(arg.gather(&runs.order)),
    };
    let args: Vec<Arc<Vector>> = args.iter().map(column).collect();
    for (group, rows) in &runs.runs {
        measured(states.get(*group), bytes, |state| {
            take(state, &args, rows.clone(), &mut values, context)
        })?;
    }
    Ok(())
}

/// Changes a state, and `bytes` by what that adds to it.
#[inline]
pub(crate) fn measured(
    state: &mut dyn AggState,
    bytes: &mut usize,
    change: impl FnOnce(&mut dyn AggState) -> SqlResult<()>,
) -> SqlResult<()> {
    let before = state.memory();
    change(state)?;
    *bytes = (*bytes + state.memory()).saturating_sub(before);
    Ok(())
}

/// Takes some rows into one state: at once where it can, else one by one. `values` is scratch.
fn take(
    state: &mut dyn AggState,
    args: &[Arc<Vector>],
    rows: Range<usize>,
    values: &mut Vec<Datum>,
    context: &EvalContext<'_>,
) -> SqlResult<()> {
    // Some aggregates take a whole column, which is faster than value by value.
    if state.update_all(args, rows.clone())? {
        return Ok(());
    }
    for row in rows {
        values.clear();
        values.extend(args.iter().map(|column| column.get(row)));

        // A strict aggregate ignores a row with a NULL argument.
        if !has_null(values) {
            state.update(values, context)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_of_a_group_stand_together_in_their_order() {
        let mut places = vec![0; 10];
        let runs = Runs::new(&[7, 2, 7, 7, 2, 2, 7, 2], &mut places);
        let order = vec![0, 2, 3, 6, 1, 4, 5, 7];
        assert_eq!(runs, Some(Runs { order, runs: vec![(7, 0..4), (2, 4..8)] }));
        assert_eq!(Runs::new(&[1, 2, 3, 1], &mut places), None);
        assert_eq!(places, [0; 10]);
    }
}
