//! Aggregates over frames that lose rows, in a time that does not depend on the size of the frame.
//!
//! A frame is a queue of two stacks. New rows enter one running state. When the oldest of them has to leave, they are all
//! turned over: each gets the partial state of itself and the rows behind it.

use super::Partition;
use crate::state::{MEMORY_MAX, out_of_memory};
use functions::vector::Vector;
use functions::{AggState, Aggregate, EvalContext};
use plan::eval::Env;
use plan::logical::{Frame, FrameBound};
use std::ops::Range;
use types::{SqlResult, oid};

/// Whether rows leave a frame, and the aggregate gives the same result however its rows are divided.
pub(super) fn is_moving(function: &Aggregate, frame: &Frame) -> bool {
    let has_floats = function
        .args
        .iter()
        .any(|ty| matches!(*ty, oid::FLOAT4 | oid::FLOAT8 | oid::VECTOR | oid::HALFVEC));
    let is_exact = !has_floats || matches!(function.name, "min" | "max");
    let loses_rows =
        frame.exclude.is_some() || !matches!(frame.start, FrameBound::UnboundedPreceding);
    function.splittable && is_exact && loses_rows
}

/// Takes the row with this number into a state.
type Feed<'a> = dyn Fn(&mut dyn AggState, usize) -> SqlResult<()> + 'a;

/// The partial states of consecutive rows.
struct Queue {
    function: &'static Aggregate,
    /// The rows from `middle` up to `end`.
    back: Box<dyn AggState>,
    middle: usize,
    end: usize,
    /// For the rows before `middle`, from the last to the first: where their states are in `bytes`.
    front: Vec<Range<usize>>,
    bytes: Vec<u8>,
}

impl Queue {
    fn new(function: &'static Aggregate) -> Queue {
        Queue {
            function,
            back: function.start(),
            middle: 0,
            end: 0,
            front: Vec::new(),
            bytes: Vec::new(),
        }
    }

    fn move_to(&mut self, from: usize, to: usize, feed: &Feed<'_>) -> SqlResult<()> {
        // A RANGE of months may also step back.
        if from > self.middle || from < self.middle - self.front.len() || to < self.end {
            return self.turn_over(from, to, feed);
        }
        self.front.truncate(self.middle - from);
        (std::mem::replace(&mut self.end, to)..to).try_for_each(|row| feed(self.back.as_mut(), row))
    }

    fn turn_over(&mut self, from: usize, to: usize, feed: &Feed<'_>) -> SqlResult<()> {
        (self.back, self.middle, self.end) = (self.function.start(), to, to);
        self.front.clear();
        self.bytes.clear();

        for row in (from..to).rev() {
            let mut state = self.function.start();
            feed(state.as_mut(), row)?;
            self.merge_front(state.as_mut())?;
            let start = self.bytes.len();
            state.encode(&mut self.bytes);

            // A large maximum is kept once, not for each row before it.
            let same = self
                .front
                .last()
                .cloned()
                .filter(|last| self.bytes[last.clone()] == self.bytes[start..]);
            let place = same.unwrap_or(start..self.bytes.len());
            self.bytes.truncate(place.end);
            self.front.push(place);
            if self.bytes.len() > MEMORY_MAX {
                return Err(out_of_memory());
            }
        }
        Ok(())
    }

    fn merge_front(&self, state: &mut dyn AggState) -> SqlResult<()> {
        self.front.last().map_or(Ok(()), |place| state.merge(&self.bytes[place.clone()]))
    }

    /// Adds all its rows to a state, in their order.
    fn merge_into(&self, state: &mut dyn AggState, buffer: &mut Vec<u8>) -> SqlResult<()> {
        self.merge_front(state)?;
        buffer.clear();
        self.back.encode(buffer);
        state.merge(buffer)
    }
}

impl Partition<'_> {
    pub(super) fn aggregate_moving(
        &self,
        function: &'static Aggregate,
        wanted: usize,
        context: &EvalContext<'_>,
        out: &mut Vector,
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let feed = |state: &mut dyn AggState, row: usize| {
            env.go_on(row)?;
            self.feed(function, state, row, context, env)
        };
        let (mut queues, mut buffer) = ([function; 3].map(Queue::new), Vec::new());

        for at in 0..wanted {
            env.go_on(at)?;
            let mut state = function.start();
            for (queue, (from, to)) in queues.iter_mut().zip(self.all_pieces(at, env)?) {
                if from < to {
                    queue.move_to(from, to, &feed)?;
                    queue.merge_into(state.as_mut(), &mut buffer)?;
                }
            }
            out.push(state.finish(context)?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use types::{Datum, Settings};

    #[test]
    fn no_row_is_fed_more_than_twice() {
        let settings = Settings::default();
        let env = Env::bare(&settings);
        let sum =
            *functions::aggregates("sum").iter().find(|sum| sum.args == [oid::INT4]).expect("sum");
        let fed = Cell::new(0);
        let feed = |state: &mut dyn AggState, row: usize| {
            fed.set(fed.get() + 1);
            state.update(&[Datum::Int4(row as i32)], &env.context())
        };

        let mut queue = Queue::new(sum);
        for to in 1..=1000_usize {
            let (from, mut state) = (to.saturating_sub(300), sum.start());
            queue.move_to(from, to, &feed).expect("moves");
            queue.merge_into(state.as_mut(), &mut Vec::new()).expect("merges");
            let total = (from..to).sum::<usize>() as i64;
            assert!(
                matches!(state.finish(&env.context()), Ok(Datum::Int8(found)) if found == total)
            );
        }
        assert!(fed.get() <= 2000);
    }
}
