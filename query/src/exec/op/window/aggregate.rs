//! Aggregates over the frames of a partition.

use super::partition::Partition;
use crate::exec::eval::{Env, eval_condition, eval_row};
use crate::exec::state::{MEMORY_MAX, out_of_memory};
use crate::exec::values::has_null;
use functions::EvalContext;
use functions::vector::Vector;
use types::{Datum, SqlResult, SqlType};

impl Partition<'_> {
    pub(super) fn aggregate(
        &self,
        function: &'static functions::Aggregate,
        out: &mut Vector,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let types: Vec<SqlType> = self.call.args.iter().map(|a| a.ty).collect();
        let context = env.context().typed(&types, self.call.ty);
        if self.call.frame.exclude.is_some() {
            return self.aggregate_anew(function, &context, out, env);
        }

        let mut state = function.start();
        let mut done = (0, 0);
        let mut last: Option<Datum> = None;
        let mut held = 0;
        for at in 0..self.count {
            env.go_on(at)?;
            let (from, to) = self.frame(at, env)?;
            // A frame that only grows continues the state; any other starts anew.
            if from != done.0 || to < done.1 {
                state = function.start();
                done = (from, from);
                last = None;
            }
            for row in done.1.max(from)..to {
                env.go_on(row)?;
                self.feed(function, state.as_mut(), row, &context, env)?;
                last = None;
            }
            done = (from, to.max(from));

            // Rows with the same frame share one value: `array_agg(x) OVER ()` is as large as its input.
            let value = match last {
                Some(value) => value,
                None => finish(state.as_ref(), &mut held, &context)?,
            };
            last = Some(value.clone());
            out.push(value);
        }
        Ok(())
    }

    /// The same with EXCLUDE, for which each row needs a state of its own.
    fn aggregate_anew(
        &self,
        function: &'static functions::Aggregate,
        context: &EvalContext<'_>,
        out: &mut Vector,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let mut held = 0;
        for at in 0..self.count {
            env.go_on(at)?;
            // What is left out moves with the row: nothing of the last state can be kept.
            let mut state = function.start();
            for row in self.frame_rows(at, env)? {
                env.go_on(row)?;
                self.feed(function, state.as_mut(), row, context, env)?;
            }
            out.push(finish(state.as_ref(), &mut held, context)?);
        }
        Ok(())
    }

    fn feed(
        &self,
        function: &'static functions::Aggregate,
        state: &mut dyn functions::AggState,
        at: usize,
        context: &EvalContext<'_>,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let row = &self.row(at);

        // FILTER comes first, as the arguments may fail for the rows that it leaves out.
        if let Some(filter) = &self.call.filter
            && !eval_condition(filter, row, env)?
        {
            return Ok(());
        }

        let mut values = Vec::with_capacity(self.call.args.len());
        for arg in &self.call.args {
            values.push(eval_row(arg, row, env)?);
        }
        if function.strict && has_null(&values) {
            return Ok(());
        }
        state.update(&values, context)
    }
}

/// The value of an aggregate for a row. `held`: bytes of all values.
fn finish(
    state: &dyn functions::AggState,
    held: &mut usize,
    context: &EvalContext<'_>,
) -> SqlResult<Datum> {
    // `array_agg(x) OVER (ORDER BY y)` gives each row a larger array than the one before. All of them
    // are held until the partition is complete.
    *held += state.memory();
    if *held > MEMORY_MAX {
        return Err(out_of_memory());
    }
    state.finish(context)
}
