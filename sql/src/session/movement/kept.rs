//! The rows that a cursor keeps, so that it can return to them.

use crate::session::paused::{Advances, advance};
use crate::session::portal::Portal;
use executor::spill::CursorRows;
use types::{Datum, SqlResult};

/// Rows that a cursor keeps that was not declared as SCROLL.
const KEPT_MAX: u64 = 10_000;

/// Reads rows of a cursor that keeps them until it has this many.
pub(in crate::session) async fn read_until<R: Advances>(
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
pub(super) async fn kept_rows(
    kept: &Option<CursorRows>,
    first: u64,
    last: u64,
) -> SqlResult<Vec<Vec<Datum>>> {
    let Some(kept) = kept else { return Ok(Vec::new()) };
    let end = last.min(kept.count() as u64) as usize;
    let start = (first.max(1) - 1).min(end as u64) as usize;
    kept.rows(start, end).await
}

impl Portal {
    /// A cursor that was not declared as SCROLL goes on without its rows when there are many.
    pub(super) fn forget_many(&mut self) {
        let is_at_end = self.position >= self.kept_count();
        if !self.keeps_all && is_at_end && self.kept_count() > KEPT_MAX {
            self.kept = None;
        }
    }

    pub(super) fn kept_count(&self) -> u64 {
        self.kept.as_ref().map_or(0, |kept| kept.count() as u64)
    }

    /// Puts the cursor on a row; behind the last one when there are not so many.
    pub(super) async fn stand_on(&mut self, row: u64) -> SqlResult<()> {
        self.position = row.min(self.kept_count() + 1);
        let here = match self.position {
            0 => Vec::new(),
            row => kept_rows(&self.kept, row, row).await?,
        };
        self.stands_on(here.first().map(Vec::as_slice));
        Ok(())
    }

    pub(super) async fn step_to(&mut self, row: u64) -> SqlResult<Vec<Vec<Datum>>> {
        self.stand_on(row).await?;
        if row == 0 { Ok(Vec::new()) } else { kept_rows(&self.kept, row, row).await }
    }
}
