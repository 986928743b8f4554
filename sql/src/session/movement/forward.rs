//! Cursors that can only go forward.

use super::{Moved, Movement};
use crate::session::paused::{Advances, Keeper, Skipper, advance};
use crate::session::portal::Portal;
use types::{SqlError, SqlResult, sqlstate};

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
pub(super) async fn move_forward<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    movement: Movement,
    is_move: bool,
) -> SqlResult<Moved> {
    let (skipped, wanted) = ahead(movement, portal.position)?;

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
    Ok(Moved { count, rows: keeper.rows })
}

/// Whether a movement leads to a row that the cursor has passed, or to the one on which it stands.
pub(super) fn goes_back(movement: Movement, position: u64) -> bool {
    match movement {
        Movement::Forward(_) => false,
        Movement::Backward(count) => count > 0,
        Movement::Absolute(row) => u64::try_from(row).is_ok_and(|row| row <= position),
        Movement::Relative(distance) => distance < 0 || (distance == 0 && position > 0),
    }
}

pub(super) fn one_way() -> SqlError {
    let message = "cursor can only scan forward";
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_hint("Declare it with SCROLL option to enable backward scan.")
}
