//! Where the frame of a row begins and ends.

use super::partition::Partition;
use crate::exec::eval::{Env, eval_row};
use crate::plan::rel::{Bound, FrameUnit};
use grammar::node::Exclusion;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Partition<'_> {
    /// The rows of the frame that count: without what EXCLUDE leaves out, in up to three pieces.
    pub(super) fn pieces(&self, at: usize, env: &Env<'_>) -> SqlResult<Vec<(usize, usize)>> {
        let (from, to) = self.frame(at, env)?;
        let (first_peer, last_peer) = self.peers[at];

        // Some of these pieces may end before they begin. They are left out below.
        let pieces = match self.call.frame.exclude {
            None => vec![(from, to)],
            Some(Exclusion::CurrentRow) => vec![(from, to.min(at)), (from.max(at + 1), to)],
            Some(Exclusion::Group) => {
                vec![(from, to.min(first_peer)), (from.max(last_peer), to)]
            }
            Some(Exclusion::Ties) => vec![
                (from, to.min(first_peer)),
                (from.max(at), to.min(at + 1)),
                (from.max(last_peer), to),
            ],
        };
        Ok(pieces.into_iter().filter(|(from, to)| from < to).collect())
    }

    /// First row of the frame and the one behind its last.
    pub(super) fn frame(&self, at: usize, env: &Env<'_>) -> SqlResult<(usize, usize)> {
        let count = self.count;
        let start = match self.bound(at, &self.call.frame.start, true, env)? {
            Some(place) => place.clamp(0, count as i64) as usize,
            None => 0,
        };
        let end = match self.bound(at, &self.call.frame.end, false, env)? {
            Some(place) => place.clamp(0, count as i64) as usize,
            None => count,
        };

        // A frame that ends before it begins is empty.
        Ok((start, end.max(start)))
    }

    /// Where a bound is; for the end of a frame the place behind it.
    fn bound(
        &self,
        at: usize,
        bound: &Bound,
        is_start: bool,
        env: &Env<'_>,
    ) -> SqlResult<Option<i64>> {
        let (is_preceding, expr) = match bound {
            Bound::UnboundedPreceding | Bound::UnboundedFollowing => return Ok(None),
            Bound::CurrentRow => return Ok(Some(self.current(at, is_start))),
            Bound::Preceding(expr) => (true, expr),
            Bound::Following(expr) => (false, expr),
        };
        let row = &self.row(at);
        let offset = eval_row(expr, row, env)?;
        if matches!(offset, Datum::Null) {
            let message = format!("frame {} offset must not be null", end_name(is_start));
            return Err(SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message));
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
        _ => Err(SqlError::new(
            sqlstate::INVALID_PRECEDING_OR_FOLLOWING_SIZE,
            format!("frame {} offset must not be negative", end_name(is_start)),
        )),
    }
}

fn end_name(is_start: bool) -> &'static str {
    if is_start { "starting" } else { "ending" }
}
