//! Aggregates that users have made: a function takes the state from row to row, and another one makes the
//! result of the last state. The call gives all rows at once, as an array of records.
//!
//! A window gives only the new rows, then the answer to go on from, or NULL, and then the rows that have left the frame. Its
//! answers are records of the result, the state and the number of rows in that. NULL asks it for the whole frame.

use super::Call;
use super::statement::{Cached, Calculation, run_statement};
use crate::common::values::{first_value, has_null};
use functions::Volatility;
use plan::{HostFunction, States};
use std::sync::Arc;
use types::{Datum, Oid, Record, RowType, SqlError, SqlResult, SqlType, sqlstate};

/// Rows between two looks whether others should run first.
const LOOK_EVERY: i64 = 64;

/// A state, and how many rows it has taken in.
struct State {
    value: Datum,
    rows: i64,
}

pub(super) async fn run(call: Call<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let Call { shared, transaction, function, args } = call;
    let Some(states) = function.code.as_ref().and_then(|code| code.states.as_ref()) else {
        return Err(SqlError::internal(format!("{} is no aggregate", function.name)));
    };
    let first = || -> SqlResult<State> {
        let parse = |text: &String| types::text::parse(states.ty, text, &shared.settings());
        Ok(State { value: states.initial.as_ref().map_or(Ok(Datum::Null), parse)?, rows: 0 })
    };
    let mut state = earlier_state(args.get(1)).map_or_else(first, Ok)?;

    // The first statement of the body takes a row into the state, and the last one may take one out. Another one
    // makes the result of the last state.
    let step = taking(function, [states.ty.oid].into_iter().chain(function.args.iter().copied()));
    let mut call = Call { shared, transaction, function: &step, args: Arc::new([]) };
    let statements = Cached::of(&mut call).await?;
    for row in rows_of(args.get(2), states) {
        // An empty frame has the first state, whatever the inverse function would leave.
        if state.rows == 1 {
            state = first()?;
            continue;
        }
        call.args = [state.value].into_iter().chain(row.iter().cloned()).collect();
        let inverse = statements.len() - 1;
        state.value = first_value(run_statement(&mut call, &statements, inverse).await?.1);
        state.rows -= 1;
        if matches!(state.value, Datum::Null) {
            return Ok(vec![vec![Datum::Null]]);
        }
    }
    let mut stepper =
        Stepper { statements: &statements, states, calculation: None, args: Vec::new() };
    for row in rows_of(args.first(), states) {
        state.value = stepper.next_state(&mut call, &mut state, row).await?;
        state.rows += 1;
        if state.rows % LOOK_EVERY == 0 {
            shared.interrupted().map_or(Ok(()), Err)?;
            base::yield_if_due(|| shared.is_time_slice_over()).await;
        }
    }

    // Without a final function, the last state is the result.
    let kept = (args.len() > 1).then(|| state.value.clone());
    let mut result = state.value;
    if statements.len() > 1 + usize::from(states.has_inverse)
        && !(states.is_last_strict && matches!(result, Datum::Null))
    {
        let last = taking(function, [states.ty.oid].into_iter());
        let mut call = Call { function: &last, args: Arc::new([result]), ..call };
        let statements = Cached::of(&mut call).await?;
        result = first_value(run_statement(&mut call, &statements, 1).await?.1);
    }

    if let Some(kept) = kept {
        let row_type = RowType::unnamed([function.returns, states.ty, SqlType::INT8]);
        let values = vec![result, kept, Datum::Int8(state.rows)];
        result = Datum::Record(Arc::new(Record { row_type: Arc::new(row_type), values }));
    }
    Ok(vec![vec![result]])
}

/// Takes rows into a state.
struct Stepper<'a> {
    statements: &'a Cached,
    states: &'a States,
    /// Set after the first step; the inner one if that only computes.
    calculation: Option<Option<Calculation>>,
    args: Vec<Datum>,
}

impl Stepper<'_> {
    /// Takes the value out of a state, and answers the one that follows it.
    async fn next_state(
        &mut self,
        call: &mut Call<'_>,
        state: &mut State,
        row: &[Datum],
    ) -> SqlResult<Datum> {
        // A strict function is not called for NULL. Without a first state the first row is it.
        if self.states.is_step_strict && matches!(state.value, Datum::Null) {
            return Ok(row.first().filter(|_| state.rows == 0).cloned().unwrap_or(Datum::Null));
        }

        self.args.clear();
        self.args.push(std::mem::replace(&mut state.value, Datum::Null));
        self.args.extend_from_slice(row);
        let calculation = self.calculation.as_ref().and_then(Option::as_ref);
        let next = match calculation.and_then(|own| own.value(&self.args, call.transaction)) {
            Some(next) => next,
            None => {
                call.args = self.args.drain(..).collect();
                let next = first_value(run_statement(call, self.statements, 0).await?.1);
                self.calculation.get_or_insert_with(|| Calculation::of(call, self.statements, 0));
                next
            }
        };

        if self.states.has_inverse && matches!(next, Datum::Null) {
            let message = "moving-aggregate transition function must not return null";
            return Err(SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message));
        }
        Ok(next)
    }
}

fn earlier_state(answer: Option<&Datum>) -> Option<State> {
    let Some(Datum::Record(answer)) = answer else { return None };
    let [_, value, Datum::Int8(rows)] = &answer.values[..] else { return None };
    Some(State { value: value.clone(), rows: *rows })
}

/// The arguments of each row in an array. A strict step does not see those with a NULL.
fn rows_of<'a>(array: Option<&'a Datum>, states: &States) -> Vec<&'a [Datum]> {
    let Some(Datum::Array(array)) = array else { return Vec::new() };
    let rows = array.values.iter().filter_map(|row| match row {
        Datum::Record(row) => Some(&row.values[..]),
        _ => None,
    });
    rows.filter(|row| !(states.is_step_strict && has_null(row))).collect()
}

/// The function with other arguments.
fn taking(function: &HostFunction, args: impl Iterator<Item = Oid>) -> HostFunction {
    HostFunction {
        args: args.collect(),
        names: Vec::new(),
        volatility: Volatility::Stable,
        ..function.clone()
    }
}
