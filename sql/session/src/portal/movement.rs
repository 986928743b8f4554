//! Where FETCH and MOVE take a cursor.
//!
//! A cursor stands in front of the first row (0), on a row (from 1), or behind the last one. One that
//! keeps its rows can go anywhere; all others only forward.

use super::Portal;
use super::scroll::scroll;
use super::suspended::{Advances, Keeper, Skipper, advance};
use executor::spill::CursorRows;
use grammar::ast::FetchDirection;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// Where a cursor goes.
#[derive(Clone, Copy)]
pub(crate) enum Movement {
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
pub(crate) struct FetchResult {
    pub count: u64,
    pub rows: Vec<Vec<Datum>>,
}

impl Movement {
    /// So many rows on; back, if the number is negative.
    pub(crate) fn by(count: i64) -> Movement {
        match count {
            0 => Movement::Relative(0),
            1.. => Movement::Forward(count.unsigned_abs()),
            _ => Movement::Backward(count.unsigned_abs()),
        }
    }

    pub(crate) fn of(direction: FetchDirection) -> Movement {
        match direction {
            FetchDirection::Forward(count) => Movement::by(count),
            FetchDirection::Backward(count) => Movement::by(count.saturating_neg()),
            FetchDirection::ForwardAll => Movement::Forward(u64::MAX),
            FetchDirection::BackwardAll => Movement::Backward(u64::MAX),
            FetchDirection::Absolute(place) => Movement::Absolute(place),
            FetchDirection::Relative(count) => Movement::Relative(count),
        }
    }
}

// Cursors that can only go forward.

/// How many rows are passed over, and how many are wanted behind them.
fn ahead(movement: Movement, position: u64) -> SqlResult<(u64, u64)> {
    let next = position + 1;
    Ok(match movement {
        Movement::Forward(count) => (0, count),
        Movement::Absolute(row) if u64::try_from(row).is_ok_and(|row| row >= next) => {
            (row.unsigned_abs() - next, 1)
        }
        Movement::Relative(distance) if distance > 0 => (distance.unsigned_abs() - 1, 1),
        // In front of the first row there is none to be read again.
        Movement::Relative(0) if position == 0 => (0, 0),
        // All other movements lead to rows that the cursor has passed.
        _ => return Err(one_way()),
    })
}

/// A cursor that does not keep its rows: what is passed over is gone.
async fn move_forward<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    movement: Movement,
    is_move: bool,
) -> SqlResult<FetchResult> {
    let (skipped, wanted) = ahead(movement, portal.position)?;

    portal.undo.begin_trail();
    let (mut passed, mut count) = (0, 0);
    let mut keeper = Keeper::default();

    // The rows in between are read, but not kept.
    if skipped > 0 {
        advance(reader, portal, skipped, &mut passed, &mut Skipper).await?;
    }

    if is_move {
        advance(reader, portal, wanted, &mut count, &mut Skipper).await?;
    } else {
        advance(reader, portal, wanted, &mut count, &mut keeper).await?;
    }

    // The cursor stands behind the last row if there were not as many as it should pass.
    let is_past_end = passed < skipped || count < wanted;
    portal.position += passed + count + u64::from(is_past_end);
    Ok(FetchResult { count, rows: keeper.rows })
}

/// Whether a movement leads to a row that the cursor has passed, or to the one on which it stands.
fn goes_back(movement: Movement, position: u64) -> bool {
    match movement {
        Movement::Forward(_) => false,
        Movement::Backward(count) => count > 0,
        Movement::Absolute(row) => u64::try_from(row).is_ok_and(|row| row <= position),
        Movement::Relative(distance) => distance < 0 || (distance == 0 && position > 0),
    }
}

fn one_way() -> SqlError {
    let message = "cursor can only scan forward";
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_hint("Declare it with SCROLL option to enable backward scan.")
}

// The rows that a cursor keeps, so that it can return to them.

/// Rows that a cursor keeps that was not declared as SCROLL.
const KEPT_MAX: u64 = 10_000;

/// Reads rows of a cursor that keeps them until it has this many.
pub(super) async fn read_until<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    count: u64,
) -> SqlResult<()> {
    let known = portal.kept_count();
    if count <= known {
        return Ok(());
    }

    // The rows go straight to those that are kept, which leave the portal for that time.
    let Some(mut kept) = portal.kept.take() else { return Ok(()) };
    let read = advance(reader, portal, count - known, &mut 0, &mut kept).await;
    portal.kept = Some(kept);
    read.map(|_| ())
}

/// Rows by their numbers, first and last included; those that do not exist are left out.
async fn kept_rows(kept: &Option<CursorRows>, first: u64, last: u64) -> SqlResult<Vec<Vec<Datum>>> {
    let Some(kept) = kept else { return Ok(Vec::new()) };
    let end = last.min(kept.count() as u64) as usize;
    let start = (first.max(1) - 1).min(end as u64) as usize;
    kept.rows(start, end).await
}

impl Portal {
    /// A cursor that was not declared as SCROLL goes on without its rows when there are many.
    fn forget_many(&mut self) {
        let is_at_end = self.position >= self.kept_count();
        if !self.keeps_all && is_at_end && self.kept_count() > KEPT_MAX && !self.undo.is_marked() {
            self.kept = None;
        }
    }

    pub(super) fn kept_count(&self) -> u64 {
        self.kept.as_ref().map_or(0, |kept| kept.count() as u64)
    }

    /// Puts the cursor on a row; behind the last one when there are not so many.
    async fn stand_on(&mut self, row: u64) -> SqlResult<()> {
        self.position = row.min(self.kept_count() + 1);
        let here = match self.position {
            0 => Vec::new(),
            row => kept_rows(&self.kept, row, row).await?,
        };
        self.stands_on(here.first().map(Vec::as_slice));
        Ok(())
    }

    async fn step_to(&mut self, row: u64) -> SqlResult<Vec<Vec<Datum>>> {
        self.stand_on(row).await?;
        if row == 0 { Ok(Vec::new()) } else { kept_rows(&self.kept, row, row).await }
    }
}

// FETCH and MOVE: a cursor that keeps its rows goes forward and back.

/// Moves a cursor. `is_move`: the rows themselves are not wanted.
pub(crate) async fn move_cursor<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    movement: Movement,
    is_move: bool,
) -> SqlResult<FetchResult> {
    let moved = try_move(reader, portal, movement, is_move).await;
    moved.inspect_err(|_| portal.undo.note_effect())
}

async fn try_move<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    movement: Movement,
    is_move: bool,
) -> SqlResult<FetchResult> {
    portal.forget_many();
    if portal.scrolling().is_some() {
        return Box::pin(scroll(reader, portal, movement, is_move)).await;
    }

    // Such a cursor can only move forward.
    if portal.kept.is_none() {
        return move_forward(reader, portal, movement, is_move).await;
    }
    if portal.is_one_way && goes_back(movement, portal.position) {
        return Err(one_way());
    }

    let rows = match movement {
        Movement::Forward(count) => {
            let from = portal.position;
            let to = from.saturating_add(count);

            // The rows up to there are read and kept, so that the cursor can return to them.
            read_until(reader, portal, to).await?;
            portal.stand_on(to).await?;
            if is_move {
                let count = to.min(portal.kept_count()).saturating_sub(from);
                return Ok(FetchResult { count, rows: Vec::new() });
            }
            kept_rows(&portal.kept, from.saturating_add(1), to).await?
        }
        Movement::Backward(count) => {
            let from = portal.position;
            let to = from.saturating_sub(count);
            portal.stand_on(to).await?;
            if is_move {
                let count = from.saturating_sub(to.max(1));
                return Ok(FetchResult { count, rows: Vec::new() });
            }
            let mut rows = kept_rows(&portal.kept, to.max(1), from.saturating_sub(1)).await?;

            // The rows are kept in their own order, and wanted in the other one.
            rows.reverse();
            rows
        }
        Movement::Absolute(row) if row < 0 => {
            // Rows are counted from the end, so all of them have to be read.
            read_until(reader, portal, u64::MAX).await?;
            let behind_last = portal.kept_count() + 1;
            portal.step_to(behind_last.saturating_sub(row.unsigned_abs())).await?
        }
        Movement::Absolute(row) => {
            read_until(reader, portal, row.unsigned_abs()).await?;
            portal.step_to(row.unsigned_abs()).await?
        }
        Movement::Relative(distance) => {
            let target = portal.position.saturating_add_signed(distance);
            read_until(reader, portal, target).await?;
            portal.step_to(target).await?
        }
    };

    Ok(FetchResult { count: rows.len() as u64, rows })
}
