//! Where the frame of a row begins and ends.

use super::Partition;
use grammar::ast::Exclusion;
use plan::eval::{Env, eval_row};
use plan::logical::{FrameBound, FrameUnit};
use std::cmp::Ordering;
use types::datetime::{self, ZonedTime};
use types::{Datum, Interval, Numeric, SqlError, SqlResult, SqlState, compare, numeric, sqlstate};

impl Partition<'_> {
    /// The rows of the frame that count: without what EXCLUDE leaves out, in up to three pieces.
    pub(super) fn pieces(&self, at: usize, env: &Env<'_>) -> SqlResult<Vec<(usize, usize)>> {
        Ok(self.all_pieces(at, env)?.into_iter().filter(|(from, to)| from < to).collect())
    }

    /// The same with those that are empty, or end before they begin. Each moves forward from row to row.
    pub(super) fn all_pieces(&self, at: usize, env: &Env<'_>) -> SqlResult<[(usize, usize); 3]> {
        let (from, to) = self.frame(at, env)?;
        let (first_peer, last_peer) = self.peers[at];
        let (before, behind, none) =
            ((from, to.min(first_peer)), (from.max(last_peer), to), (0, 0));

        Ok(match self.call.frame.exclude {
            None => [(from, to), none, none],
            Some(Exclusion::CurrentRow) => [(from, to.min(at)), none, (from.max(at + 1), to)],
            Some(Exclusion::Group) => [before, none, behind],
            Some(Exclusion::Ties) => [before, (from.max(at), to.min(at + 1)), behind],
        })
    }

    /// The rows of these pieces, one after the other.
    pub(super) fn frame_rows(
        &self,
        at: usize,
        env: &Env<'_>,
    ) -> SqlResult<impl Iterator<Item = usize>> {
        Ok(self.pieces(at, env)?.into_iter().flat_map(|(from, to)| from..to))
    }

    /// First row of the frame and the one behind its last.
    pub(super) fn frame(&self, at: usize, env: &Env<'_>) -> SqlResult<(usize, usize)> {
        let inside = |place: i64| place.clamp(0, self.count as i64) as usize;
        let start = self.bound(at, &self.call.frame.start, true, env)?.map_or(0, inside);
        let end = self.bound(at, &self.call.frame.end, false, env)?.map_or(self.count, inside);

        // A frame that ends before it begins is empty.
        Ok((start, end.max(start)))
    }

    /// Where a bound is; for the end of a frame the place behind it.
    fn bound(
        &self,
        at: usize,
        bound: &FrameBound,
        is_start: bool,
        env: &Env<'_>,
    ) -> SqlResult<Option<i64>> {
        let (is_preceding, expr) = match bound {
            FrameBound::UnboundedPreceding | FrameBound::UnboundedFollowing => return Ok(None),
            FrameBound::CurrentRow => return Ok(Some(self.current(at, is_start))),
            FrameBound::Preceding(expr) => (true, expr),
            FrameBound::Following(expr) => (false, expr),
        };
        let row = &self.row(at);
        let offset = eval_row(expr, row, env)?;
        if matches!(offset, Datum::Null) {
            return Err(bad_offset(sqlstate::NULL_VALUE_NOT_ALLOWED, is_start, "null"));
        }

        // RANGE compares values, while ROWS and GROUPS count.
        if let Some(range) = &self.range {
            let place = range.bound(at, &offset, is_preceding, is_start, env)?;
            return Ok(Some(place.map_or_else(|| self.current(at, is_start), |at| at as i64)));
        }

        let n = offset_rows(&offset, is_start)?;
        let n = if is_preceding { -n } else { n };
        if self.call.frame.unit == FrameUnit::Rows {
            return Ok(Some((at as i64).saturating_add(n).saturating_add(i64::from(!is_start))));
        }

        // Groups are numbered in the order of the rows, so a binary search finds the first one.
        let wanted = (self.groups[at] as i64).saturating_add(n);
        let is_before = |group: &usize| {
            if is_start { (*group as i64) < wanted } else { *group as i64 <= wanted }
        };
        Ok(Some(self.groups.partition_point(is_before) as i64))
    }

    fn current(&self, at: usize, is_start: bool) -> i64 {
        let place = match (self.call.frame.unit, is_start) {
            (FrameUnit::Rows, true) => at,
            (FrameUnit::Rows, false) => at + 1,
            // For RANGE and GROUPS, CURRENT ROW means all rows that ORDER BY does not tell apart.
            (_, true) => self.peers[at].0,
            (_, false) => self.peers[at].1,
        };
        place as i64
    }
}

/// How many rows or groups a frame reaches.
fn offset_rows(offset: &Datum, is_start: bool) -> SqlResult<i64> {
    match offset {
        Datum::Int8(n) if *n >= 0 => Ok(*n),
        _ => Err(bad_offset(sqlstate::INVALID_PRECEDING_OR_FOLLOWING_SIZE, is_start, "negative")),
    }
}

fn bad_offset(code: SqlState, is_start: bool, what: &str) -> SqlError {
    SqlError::new(code, format!("frame {} offset must not be {what}", end_name(is_start)))
}

fn end_name(is_start: bool) -> &'static str {
    if is_start { "starting" } else { "ending" }
}

// RANGE frames with an offset: how far a frame reaches from the value that its row is sorted by.

/// The values that a partition is sorted by, in their order.
pub(super) struct RangeKeys {
    keys: Vec<Datum>,
    desc: bool,
    nulls_first: bool,
}

/// The last value of a frame, or what lies beyond all values.
enum Reach {
    Lowest,
    To(Datum),
    Highest,
}

impl RangeKeys {
    pub(super) fn new(keys: Vec<Datum>, desc: bool, nulls_first: bool) -> RangeKeys {
        RangeKeys { keys: keys.into_iter().map(widened).collect(), desc, nulls_first }
    }

    /// The first row within the offset of a row, or the one behind the last; `None` where the row's
    /// value is NULL, whose frame are its peers.
    fn bound(
        &self,
        at: usize,
        offset: &Datum,
        is_preceding: bool,
        is_start: bool,
        env: &Env<'_>,
    ) -> SqlResult<Option<usize>> {
        check_offset(offset, &self.keys[at])?;
        if matches!(self.keys[at], Datum::Null) {
            return Ok(None);
        }
        // In descending order what precedes is larger.
        let is_minus = is_preceding != self.desc;
        if cancels_infinity(&self.keys[at], offset, is_minus) {
            let nulls = |key: &Datum| matches!(key, Datum::Null);
            return Ok(Some(
                self.keys
                    .partition_point(|key| if nulls(key) { self.nulls_first } else { !is_start }),
            ));
        }

        let reach =
            match reach(&self.keys[at], offset, is_minus, env)? {
                // From one infinity to the other: over all numbers, of which NaN is none.
                Reach::To(sum) if is_nan(&sum) && !is_nan(&self.keys[at]) => {
                    if is_start != self.desc { Reach::Lowest } else { Reach::To(infinite(&sum)) }
                }
                reach => reach,
            };

        // The values are sorted, so a binary search finds the bound.
        let is_before = |key: &Datum| {
            let order = match &reach {
                _ if matches!(key, Datum::Null) => return self.nulls_first,
                Reach::Lowest => Ordering::Greater,
                Reach::Highest => Ordering::Less,
                Reach::To(value) => compare::cmp(key, value),
            };
            let order = if self.desc { order.reverse() } else { order };
            if is_start { order.is_lt() } else { order.is_le() }
        };
        Ok(Some(self.keys.partition_point(is_before)))
    }
}

/// Values of one kind for all types that are compared with each other.
fn widened(key: Datum) -> Datum {
    match key {
        Datum::Int2(v) => Datum::Int8(i64::from(v)),
        Datum::Int4(v) => Datum::Int8(i64::from(v)),
        Datum::Float4(v) => Datum::Float8(f64::from(v)),
        // A date moves by an interval, which may have hours.
        Datum::Date(v) => datetime::date_to_timestamp(v).map_or(Datum::Null, Datum::Timestamp),
        other => other,
    }
}

/// Whether an infinite interval leads from one infinity to the other. All values are then within the bound.
fn cancels_infinity(key: &Datum, offset: &Datum, is_minus: bool) -> bool {
    let opposite = Interval::infinity(!is_minus);
    matches!(offset, Datum::Interval(span) if span.is_infinite())
        && match key {
            Datum::Timestamp(key) | Datum::Timestamptz(key) => *key == opposite.micros,
            Datum::Interval(key) => *key == opposite,
            _ => false,
        }
}

fn reach(key: &Datum, offset: &Datum, is_minus: bool, env: &Env<'_>) -> SqlResult<Reach> {
    let beyond = if is_minus { Reach::Lowest } else { Reach::Highest };
    let signed = |span: &Interval| match is_minus {
        true => datetime::negate_interval(*span),
        false => Ok(*span),
    };

    Ok(Reach::To(match (key, offset) {
        (Datum::Int8(key), Datum::Int8(offset)) => {
            let sum = if is_minus { key.checked_sub(*offset) } else { key.checked_add(*offset) };

            // A bound that does not fit into a bigint is beyond all values.
            let Some(sum) = sum else { return Ok(beyond) };
            Datum::Int8(sum)
        }
        (Datum::Float8(key), Datum::Float8(offset)) => {
            Datum::Float8(if is_minus { key - offset } else { key + offset })
        }
        (Datum::Numeric(key), Datum::Numeric(offset)) => {
            let sum = if is_minus { numeric::sub(key, offset) } else { numeric::add(key, offset) };
            Datum::Numeric(sum?.into())
        }
        (Datum::Timestamp(key), Datum::Interval(span)) => {
            Datum::Timestamp(datetime::add_timestamp_interval(*key, signed(span)?)?)
        }
        (Datum::Timestamptz(key), Datum::Interval(span)) => {
            let span = signed(span)?;
            Datum::Timestamptz(datetime::add_timestamptz_interval(*key, span, env.settings)?)
        }
        // Midnight is a bound: the day does not begin anew.
        (Datum::Time(key), Datum::Interval(span)) => {
            Datum::Time(key.saturating_add(if is_minus { -span.micros } else { span.micros }))
        }
        (Datum::Bytea(_), Datum::Interval(span)) if span.micros > i64::MAX / 2 => {
            return Ok(beyond);
        }
        // A time with its zone is kept as bytes that sort as it does.
        (Datum::Bytea(key), Datum::Interval(span)) => {
            moved_time(key, if is_minus { -span.micros } else { span.micros })?
        }
        (Datum::Interval(key), Datum::Interval(span)) => {
            Datum::Interval(datetime::add_interval(*key, signed(span)?)?)
        }
        _ => return Err(SqlError::internal("a RANGE offset of another type")),
    }))
}

/// A time with its zone, so much later.
fn moved_time(key: &[u8], micros: i64) -> SqlResult<Datum> {
    let time = ZonedTime::from_bytes(key);
    let time = time.ok_or_else(|| SqlError::internal("a time without its zone"))?;
    let moved = ZonedTime { micros: time.micros.saturating_add(micros), ..time };
    Ok(Datum::Bytea(moved.to_bytes().into()))
}

fn is_nan(value: &Datum) -> bool {
    match value {
        Datum::Float8(value) => value.is_nan(),
        Datum::Numeric(value) => value.is_nan(),
        _ => false,
    }
}

/// Infinity, of the type of a value.
fn infinite(value: &Datum) -> Datum {
    match value {
        Datum::Numeric(_) => Datum::Numeric(Numeric::Infinity.into()),
        _ => Datum::Float8(f64::INFINITY),
    }
}

fn check_offset(offset: &Datum, key: &Datum) -> SqlResult<()> {
    if is_negative(offset, key) {
        let message = "invalid preceding or following size in window function";
        return Err(SqlError::new(sqlstate::INVALID_PRECEDING_OR_FOLLOWING_SIZE, message));
    }
    Ok(())
}

/// Whether an offset from a key is below zero. NaN counts as such an offset.
fn is_negative(offset: &Datum, key: &Datum) -> bool {
    match offset {
        Datum::Int8(v) => *v < 0,
        Datum::Float8(v) => *v < 0.0 || v.is_nan(),
        Datum::Numeric(v) => v.signum() < 0 || v.is_nan(),
        // Of a time of day only the hours count.
        Datum::Interval(span) if matches!(key, Datum::Time(_) | Datum::Bytea(_)) => span.micros < 0,
        Datum::Interval(span) => span.span_micros() < 0,
        _ => false,
    }
}
