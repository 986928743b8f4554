//! Cursors whose queries have effects and run backward themselves. Each row that they pass is computed again, so they take
//! the same way to a row as PostgreSQL's do.

use super::Portal;
use super::movement::{FetchResult, Movement};
use super::suspended::{Advances, Progress};
use executor::Execution;
use executor::ScanDirection::{self, Backward, Forward, Rewind};
use types::{Datum, SqlResult};

const ALL: u64 = u64::MAX;

impl Portal {
    /// The run of such a query.
    pub(super) fn scrolling(&self) -> Option<&Execution> {
        let Progress::Suspended(suspended) = &self.progress else { return None };
        Some(&suspended.reading.as_ref()?.run.execution).filter(|run| run.scrolls())
    }

    fn is_behind_last(&self) -> bool {
        self.scrolling().is_some_and(Execution::is_behind_last)
    }
}

/// FETCH and MOVE.
pub(super) async fn scroll<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    movement: Movement,
    is_move: bool,
) -> SqlResult<FetchResult> {
    let (position, is_behind) = (portal.position, portal.is_behind_last());
    let is_on_row = position > 0 && !is_behind;
    let mut result = FetchResult::default();
    let legs = match movement {
        Movement::Relative(0) if is_move || !is_on_row => {
            result.count = u64::from(is_on_row);
            Vec::new()
        }
        Movement::Backward(ALL) if is_move => {
            result.count = position.saturating_sub(1);
            vec![(Rewind, 1)]
        }
        _ => route(movement, position, is_behind),
    };

    for (at, &(direction, count)) in legs.iter().enumerate() {
        for _ in 0..count {
            let Some(row) = step(reader, portal, direction).await? else { break };
            if at + 1 == legs.len() {
                result.count += 1;
                result.rows.extend((!is_move).then_some(row));
            }
        }
    }
    Ok(result)
}

/// Directions, each with a number of steps. The rows of the last one are the result.
fn route(movement: Movement, position: u64, is_behind: bool) -> Vec<(ScanDirection, u64)> {
    match movement {
        Movement::Forward(count) => vec![(Forward, count)],
        Movement::Backward(count) => vec![(Backward, count)],
        Movement::Relative(0) => vec![(Backward, 1), (Forward, 1)],
        Movement::Relative(distance) => {
            let direction = if distance > 0 { Forward } else { Backward };
            vec![(direction, distance.unsigned_abs() - 1), (direction, 1)]
        }

        Movement::Absolute(0) => vec![(Rewind, 1)],
        Movement::Absolute(row @ ..0) => {
            vec![(Forward, ALL), (Backward, row.unsigned_abs() - 1), (Backward, 1)]
        }
        Movement::Absolute(row) => match row.unsigned_abs() - 1 {
            before if before <= position.saturating_sub(u64::from(is_behind)) / 2 => {
                vec![(Rewind, 1), (Forward, before), (Forward, 1)]
            }
            before if before < position => vec![(Backward, position - before), (Forward, 1)],
            before => vec![(Forward, before - position), (Forward, 1)],
        },
    }
}

/// Moves by one row, or back to the start.
pub(super) async fn step<R: Advances>(
    reader: &mut R,
    portal: &mut Portal,
    direction: ScanDirection,
) -> SqlResult<Option<Vec<Datum>>> {
    let is_at_edge =
        if direction == Forward { portal.is_behind_last() } else { portal.position == 0 };
    let Progress::Suspended(suspended) = &mut portal.progress else { return Ok(None) };
    let Some(mut reading) = suspended.reading.take_if(|_| !is_at_edge) else { return Ok(None) };

    // It has volatile calls, or it would not run backward.
    portal.undo.note_effect();

    // Whoever else reads the portal goes forward.
    reading.run.execution.turn(direction);
    let (mut reading, mut rows) = reader.read(reading, 1).await?;
    reading.run.execution.turn(Forward);
    suspended.reading = Some(reading);

    let row = rows.pop_front();
    portal.position = match (direction, &row) {
        (Forward, _) => portal.position + 1,
        (_, Some(_)) => portal.position - 1,
        (_, None) => 0,
    };
    portal.stands_on(row.as_deref());

    // If the query has to finish early, the cursor goes back over these rows.
    let is_new = portal.position > portal.kept_count();
    if let (true, Some(row), Some(kept)) = (is_new, &row, &mut portal.kept) {
        kept.push(row);
        kept.settle().await?;
    }
    Ok(row)
}
