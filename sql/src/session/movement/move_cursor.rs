//! FETCH and MOVE: a cursor that keeps its rows goes forward and back.

use super::forward::{goes_back, move_forward, one_way};
use super::kept::{kept_rows, read_until};
use super::{Moved, Movement};
use crate::session::paused::Advances;
use crate::session::portal::Portal;
use types::SqlResult;

/// Moves a cursor. `is_move`: the rows themselves are not wanted.
pub(in crate::session) async fn move_cursor<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    movement: Movement,
    is_move: bool,
) -> SqlResult<Moved> {
    portal.forget_many();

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
            kept_rows(&portal.kept, from.saturating_add(1), to).await?
        }
        Movement::Backward(count) => {
            let from = portal.position;
            let to = from.saturating_sub(count);
            portal.stand_on(to).await?;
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

    Ok(Moved { count: rows.len() as u64, rows })
}
