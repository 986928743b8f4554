//! Rows divided by the hashes of their keys: rows with equal keys get into the same part, so that each
//! part can be worked on alone.

use super::{Block, RowFile};
use crate::errors::ExecResult;
use crate::state::State;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::hash_key::hash;
use std::sync::Arc;

/// Into how many parts rows are divided at a time, as a power of two.
const PARTS_BITS: u32 = 5;
const PARTS: usize = 1 << PARTS_BITS;

/// Bytes that are gathered for a part before they are written.
const GATHERED_BYTES: usize = 64 << 10;

/// Divides rows.
pub(crate) struct Partitioner {
    file: RowFile,
    parts: Vec<PartBuffer>,
    /// How often the rows were divided before.
    level: u32,
}

/// What one part has.
#[derive(Clone, Default)]
struct PartBuffer {
    blocks: Vec<Block>,
    rows: usize,
    bytes: usize,
    /// Rows that are not written yet.
    open: Vec<Batch>,
    open_rows: usize,
    open_bytes: usize,
}

/// Rows in a file, in their order.
#[derive(Clone)]
pub(crate) struct Part {
    file: Arc<RowFile>,
    blocks: Vec<Block>,
    pub(crate) rows: usize,
    /// What they take in memory.
    pub(crate) bytes: usize,
}

/// Rows of a batch for which there is no room, with the hashes of their keys.
#[derive(Default)]
pub(crate) struct OverflowRows {
    rows: Vec<u32>,
    hashes: Vec<u64>,
}

impl OverflowRows {
    #[inline]
    pub(crate) fn add(&mut self, row: usize, key: &[u8]) {
        self.rows.push(row as u32);
        self.hashes.push(hash(key));
    }

    pub(crate) async fn write(self, batch: &Batch, to: &mut Partitioner) -> ExecResult<()> {
        match self.rows.is_empty() {
            true => Ok(()),
            false => to.push(&batch.gather(&self.rows), &self.hashes).await,
        }
    }
}

/// The part for a hash. Each level looks at other bits, so that a part can be divided further.
fn part_of(hash: u64, level: u32) -> usize {
    // The hash may be a plain number. These steps (splitmix64) spread it over all bits.
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    let hash = hash ^ (hash >> 31);
    (hash.rotate_right(level * PARTS_BITS) as usize) % PARTS
}

impl Partitioner {
    pub(crate) async fn create(level: u32, state: &mut State) -> ExecResult<Partitioner> {
        let file = RowFile::create(state.limits()).await?;
        Ok(Partitioner { file, parts: vec![PartBuffer::default(); PARTS], level })
    }

    /// Takes rows with the hashes of their keys.
    pub(crate) async fn push(&mut self, batch: &Batch, hashes: &[u64]) -> ExecResult<()> {
        let mut rows: Vec<Vec<u32>> = vec![Vec::new(); PARTS];
        for (row, hash) in (0..).zip(hashes) {
            rows[part_of(*hash, self.level)].push(row);
        }

        for (part, rows) in self.parts.iter_mut().zip(rows) {
            if rows.is_empty() {
                continue;
            }
            part.add(batch.gather(&rows));

            // Each write takes long, so the rows of a part are gathered for it.
            if part.open_rows >= BATCH_ROWS || part.open_bytes >= GATHERED_BYTES {
                part.write(&mut self.file).await?;
            }
        }
        Ok(())
    }

    /// All parts, also the empty ones: two dividers of a level give parts that belong together.
    pub(crate) async fn finish(mut self) -> ExecResult<Vec<Part>> {
        for part in &mut self.parts {
            part.write(&mut self.file).await?;
        }
        let file = Arc::new(self.file);
        Ok(self.parts.into_iter().map(|part| part.into_part(&file)).collect())
    }
}

impl PartBuffer {
    fn add(&mut self, batch: Batch) {
        self.open_rows += batch.rows;
        self.open_bytes += batch.memory();
        self.open.push(batch);
    }

    /// The part, once all its rows are in the file.
    fn into_part(self, file: &Arc<RowFile>) -> Part {
        Part { file: file.clone(), blocks: self.blocks, rows: self.rows, bytes: self.bytes }
    }

    async fn write(&mut self, file: &mut RowFile) -> ExecResult<()> {
        if self.open.is_empty() {
            return Ok(());
        }
        let batch = Batch::chained(std::mem::take(&mut self.open));
        self.rows += batch.rows;
        self.bytes += batch.memory();
        self.blocks.extend(file.put_all(&batch).await?);
        (self.open_rows, self.open_bytes) = (0, 0);
        Ok(())
    }
}

impl Part {
    /// How many blocks there are.
    pub(crate) fn len(&self) -> usize {
        self.blocks.len()
    }

    /// The rows of a block.
    pub(crate) async fn get(&self, at: usize) -> ExecResult<Batch> {
        Ok(self.file.get(self.blocks[at]).await?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_level_divides_what_the_one_before_has_left_together() {
        let together: Vec<u64> = (0..100_000).filter(|key| part_of(*key, 0) == 7).collect();
        for level in 1..12 {
            let mut rows = [0; PARTS];
            together.iter().for_each(|key| rows[part_of(*key, level)] += 1);
            let most = rows.iter().max().expect("parts");
            assert!(*most < together.len() / 10, "level {level}: {most} of {}", together.len());
        }
    }
}
