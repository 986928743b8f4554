//! Where the frame of a row begins and ends.

use super::partition::Partition;
use crate::exec::eval::{Env, eval_row};
use crate::plan::rel::{Bound, FrameUnit};
use grammar::node::Exclusion;
use types::{Datum, SqlError, SqlResult, SqlState, sqlstate};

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
