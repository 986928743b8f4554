//! The rows that a function returns. They are read once, in their order.

use super::{CursorRows, ResourceLimits};
use functions::vector::datum_memory;
use types::{Datum, SqlResult};

/// Bytes of the rows that stay as they came.
const FIRST_BYTES: usize = 1 << 20;

/// The result of a call. A large one has its later rows in a file.
#[derive(Default)]
pub struct ResultRows {
    pub first: Vec<Vec<Datum>>,
    bytes: usize,
    /// With the number of those that were taken. Each begins with its width: a null row is a single value.
    later: Option<Box<(CursorRows, usize)>>,
}

impl From<Vec<Vec<Datum>>> for ResultRows {
    fn from(first: Vec<Vec<Datum>>) -> ResultRows {
        ResultRows { first, bytes: 0, later: None }
    }
}

impl ResultRows {
    /// How many rows were appended.
    pub fn count(&self) -> usize {
        self.first.len() + self.later.as_ref().map_or(0, |later| later.0.count())
    }

    /// Appends rows. `limits` is called once there are many.
    pub async fn extend(
        &mut self,
        rows: impl IntoIterator<Item = Vec<Datum>, IntoIter: Send>,
        limits: impl Fn() -> ResourceLimits,
    ) -> SqlResult<()> {
        for mut row in rows {
            if self.bytes < FIRST_BYTES {
                self.bytes += size_of::<Vec<Datum>>() + row.iter().map(datum_memory).sum::<usize>();
                self.first.push(row);
                continue;
            }
            let later = self.later.get_or_insert_with(|| Box::new((CursorRows::new(limits()), 0)));
            row.insert(0, Datum::Int4(row.len() as i32));
            if later.0.push_owned(row) {
                Box::pin(later.0.settle()).await?;
            }
        }
        Ok(())
    }

    /// Takes out the next rows; none at the end.
    pub async fn take_part(&mut self) -> SqlResult<Vec<Vec<Datum>>> {
        let Some(later) = self.later.as_deref_mut().filter(|_| self.first.is_empty()) else {
            return Ok(std::mem::take(&mut self.first));
        };
        let (kept, taken) = later;
        let from = std::mem::replace(taken, kept.end_of_group(*taken));
        let mut rows = Box::pin(kept.rows(from, *taken)).await?;
        for row in &mut rows {
            if let Datum::Int4(width) = row.remove(0) {
                row.truncate(width as usize);
            }
        }
        Ok(rows)
    }
}
