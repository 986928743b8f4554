//! Aggregates that users have made: a function takes the state from row to row, and another one makes the
//! result of the last state. The call gives all rows at once, as an array of records.
//!
//! A window gives only the new rows, and as a second argument the answer to go on from, or NULL. Its answers are records of the
//! result and, if there is one yet, the state.

use super::Call;
use super::statement::{Cached, run_statement};
use crate::common::values::{first_value, has_null};
use functions::Volatility;
use plan::HostFunction;
use std::sync::Arc;
use types::{Datum, Oid, Record, RowType, SqlError, SqlResult};

pub(super) async fn run(call: Call<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let Call { shared, transaction, function, args } = call;
    let Some(states) = function.code.as_ref().and_then(|code| code.states.as_ref()) else {
        return Err(SqlError::internal(format!("{} is no aggregate", function.name)));
    };

    // The rows of the group come all at once, as an array of records.
    let rows = match args.first() {
        Some(Datum::Array(rows)) => rows.values.as_slice(),
        _ => &[],
    };
    let first = match (args.get(1), &states.initial) {
        (Some(Datum::Record(earlier)), _) => earlier.values.get(1).cloned(),
        (_, Some(text)) => Some(types::text::parse(states.ty, text, &shared.settings())?),
        (_, None) => None,
    };
    let mut has_begun = first.is_some() || !states.is_step_strict;
    let mut state = first.unwrap_or(Datum::Null);

    // The first statement of the body takes a row into the state. A second one makes the result of
    // the last state.
    let step = taking(function, [states.ty.oid].into_iter().chain(function.args.iter().copied()));
    let mut call = Call { shared, transaction, function: &step, args: Arc::new([]) };
    let statements = Cached::of(&mut call).await?;
    for row in rows {
        let Datum::Record(row) = row else { continue };
        if states.is_step_strict {
            if has_null(&row.values) {
                continue;
            }
            // Without a first state the first row is it.
            if !has_begun {
                has_begun = true;
                state = row.values.first().cloned().unwrap_or(Datum::Null);
                continue;
            }

            // A strict function is not called for NULL, so the state would stay NULL.
            if matches!(state, Datum::Null) {
                break;
            }
        }
        call.args = [state].into_iter().chain(row.values.iter().cloned()).collect();
        state = first_value(run_statement(&mut call, &statements, 0).await?.1);
    }

    let kept = (args.len() > 1 && has_begun).then(|| state.clone());

    // Without a second statement, the last state is the result.
    if statements.len() > 1 && !(states.is_last_strict && matches!(state, Datum::Null)) {
        let last = taking(function, [states.ty.oid].into_iter());
        let mut call = Call { function: &last, args: Arc::new([state]), ..call };
        let statements = Cached::of(&mut call).await?;
        state = first_value(run_statement(&mut call, &statements, 1).await?.1);
    }

    if args.len() > 1 {
        let values: Vec<Datum> = [state].into_iter().chain(kept).collect();
        let row_type =
            RowType::unnamed([function.returns, states.ty].into_iter().take(values.len()));
        state = Datum::Record(Arc::new(Record { row_type: Arc::new(row_type), values }));
    }
    Ok(vec![vec![state]])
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
