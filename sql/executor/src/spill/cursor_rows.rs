//! Rows that a cursor keeps so that it can go back.

use super::{Block, ResourceLimits, RowFile};
use functions::vector::{Vector, datum_memory};
use plan::batch::Batch;
use types::{Datum, SqlResult};

/// Most rows that are kept together, and about their most bytes.
const GROUP_ROWS: usize = 256;
const GROUP_BYTES: usize = 1 << 20;

/// Bytes of the groups that stay in memory, unless `work_mem` is set.
const HELD_BYTES: usize = 32 << 20;

/// Rows by their numbers. Those for which there is no room are in a file.
pub struct CursorRows {
    limits: ResourceLimits,
    /// The first groups, and their bytes.
    held: Vec<Batch>,
    held_bytes: usize,
    /// The further groups.
    file: Option<RowFile>,
    blocks: Vec<Block>,
    /// For each group, the number of the row behind it.
    ends: Vec<usize>,
    /// The last rows, which are no whole group yet, and their bytes.
    last: Vec<Vec<Datum>>,
    last_bytes: usize,
}

impl CursorRows {
    pub fn new(limits: ResourceLimits) -> CursorRows {
        let (held, blocks, ends, last) = Default::default();
        CursorRows { limits, held, held_bytes: 0, file: None, blocks, ends, last, last_bytes: 0 }
    }

    /// How many rows there are.
    pub fn count(&self) -> usize {
        self.ends.last().unwrap_or(&0) + self.last.len()
    }

    /// Appends a row.
    pub fn push(&mut self, row: &[Datum]) {
        self.push_owned(row.to_vec());
    }

    /// The same. True if that completes a group.
    pub(super) fn push_owned(&mut self, row: Vec<Datum>) -> bool {
        self.last_bytes += row.iter().map(datum_memory).sum::<usize>();
        self.last.push(row);
        self.has_whole_group()
    }

    fn has_whole_group(&self) -> bool {
        self.last.len() >= GROUP_ROWS || self.last_bytes >= GROUP_BYTES
    }

    /// The number of the row behind the group of this one.
    pub(super) fn end_of_group(&self, row: usize) -> usize {
        let group = self.ends.partition_point(|end| *end <= row);
        self.ends.get(group).copied().unwrap_or(self.count())
    }

    /// Puts the last rows where they stay. Called after each one.
    pub async fn settle(&mut self) -> SqlResult<()> {
        if !self.has_whole_group() {
            return Ok(());
        }

        self.ends.push(self.count());
        self.last_bytes = 0;
        let group = as_batch(&std::mem::take(&mut self.last));

        // After the first group in the file all others go there too, so that they stay in order.
        let bytes = self.held_bytes + group.memory();
        let most = if types::memory::is_short() { HELD_BYTES / 32 } else { HELD_BYTES };
        if self.file.is_none() && bytes <= self.limits.work_mem.unwrap_or(most) {
            self.held_bytes = bytes;
            self.held.push(group);
            return Ok(());
        }

        let mut file = match self.file.take() {
            Some(file) => file,
            None => RowFile::create(&self.limits).await?,
        };
        self.blocks.push(file.put(&group).await?);
        self.file = Some(file);
        Ok(())
    }

    /// The rows of a stretch; those that do not exist are left out.
    pub async fn rows(&self, from: usize, to: usize) -> SqlResult<Vec<Vec<Datum>>> {
        let to = to.min(self.count());
        let mut out = Vec::with_capacity(to.saturating_sub(from));
        let mut at = from;
        while at < to {
            let group = self.ends.partition_point(|end| *end <= at);
            let start = self.ends[..group].last().copied().unwrap_or(0);
            let rows = at - start..self.ends.get(group).map_or(to, |end| to.min(*end)) - start;
            at = start + rows.end;

            // The first groups are in memory, the next ones in the file, and the last rows are no
            // group yet.
            let in_file = group.checked_sub(self.held.len()).and_then(|at| self.blocks.get(at));
            match (self.held.get(group), in_file, &self.file) {
                (Some(batch), ..) => out.extend(rows.map(|row| batch.row(row))),
                (None, Some(block), Some(file)) => {
                    let batch = file.get(*block).await?;
                    out.extend(rows.map(|row| batch.row(row)));
                }
                _ => out.extend_from_slice(&self.last[rows]),
            }
        }
        Ok(out)
    }
}

/// A whole group of rows, column by column. Shorter ones end in NULLs.
fn as_batch(rows: &[Vec<Datum>]) -> Batch {
    let width = rows.iter().map(Vec::len).max().unwrap_or(0);
    let cell = |row: &[Datum], at: usize| row.get(at).cloned().unwrap_or(Datum::Null);
    let column = |at: usize| Vector::Any(rows.iter().map(|row| cell(row, at)).collect());
    Batch::of_vectors((0..width).map(column).collect(), rows.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::executor::block_on;

    #[test]
    fn rows_are_found_by_their_numbers_wherever_they_are() {
        let mut kept = CursorRows::new(ResourceLimits {
            work_mem: Some(64 << 10),
            ..ResourceLimits::default()
        });
        let length = |at: usize| if at % 1000 == 700 { GROUP_BYTES } else { at % 99 };
        let row =
            |at: usize| vec![Datum::Int8(at as i64), Datum::Text("x".repeat(length(at)).into())];
        for at in 0..5000 {
            kept.push(&row(at));
            block_on(kept.settle()).expect("room");
        }
        assert_eq!(kept.count(), 5000);
        assert!(!kept.held.is_empty() && !kept.blocks.is_empty() && !kept.last.is_empty());

        for (from, to) in [(0, 5000), (4999, 9000), (700, 701), (255, 257), (10, 10), (6000, 7000)]
        {
            let rows = block_on(kept.rows(from, to)).expect("rows");
            let expected: Vec<Vec<Datum>> = (from..to.min(5000)).map(row).collect();
            assert_eq!(format!("{rows:?}"), format!("{expected:?}"), "{from}..{to}");
        }
    }
}
