//! Where FETCH and MOVE take a cursor.
//!
//! A cursor stands in front of the first row (0), on a row (from 1), or behind the last one. One that
//! keeps its rows can go anywhere; all others only forward.

mod forward;
mod kept;
mod move_cursor;

pub(super) use kept::read_until;
pub(super) use move_cursor::move_cursor;

use sqlparser::ast::{FetchDirection, ValueWithSpan};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Where a cursor goes.
#[derive(Clone, Copy)]
pub(super) enum Movement {
    /// So many rows on, all of them wanted.
    Forward(u64),
    /// So many rows back, all of them wanted.
    Backward(u64),
    /// To the row with this number; negative ones count from the end.
    Absolute(i64),
    /// To the row so many places away; 0 is the current one.
    Relative(i64),
}

/// What a movement met: how many rows, and the rows themselves unless it was MOVE.
#[derive(Default)]
pub(super) struct Moved {
    pub count: u64,
    pub rows: Vec<Vec<Datum>>,
}

impl Movement {
    /// So many rows on; back, if the number is negative.
    pub(super) fn by(count: i64) -> Movement {
        match count {
            0 => Movement::Relative(0),
            1.. => Movement::Forward(count.unsigned_abs()),
            _ => Movement::Backward(count.unsigned_abs()),
        }
    }

    pub(super) fn of(direction: &FetchDirection) -> SqlResult<Movement> {
        let signed = Movement::by;
        let count = |limit: &Option<ValueWithSpan>| limit.as_ref().map_or(Ok(1), number);
        Ok(match direction {
            FetchDirection::Count { limit } => signed(number(limit)?),
            FetchDirection::Next => Movement::Forward(1),
            FetchDirection::Forward { limit } => signed(count(limit)?),
            FetchDirection::All | FetchDirection::ForwardAll => Movement::Forward(u64::MAX),
            FetchDirection::Prior => Movement::Backward(1),
            FetchDirection::Backward { limit } => signed(count(limit)?.saturating_neg()),
            FetchDirection::BackwardAll => Movement::Backward(u64::MAX),
            FetchDirection::First => Movement::Absolute(1),
            // Negative places count from the end.
            FetchDirection::Last => Movement::Absolute(-1),
            FetchDirection::Absolute { limit } => Movement::Absolute(number(limit)?),
            FetchDirection::Relative { limit } => Movement::Relative(number(limit)?),
        })
    }
}

fn number(value: &ValueWithSpan) -> SqlResult<i64> {
    value.to_string().parse::<i64>().map_err(|_| {
        SqlError::new(sqlstate::SYNTAX_ERROR, format!("syntax error at or near \"{value}\""))
    })
}
