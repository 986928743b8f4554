//! Rows in a temporary file, in blocks that are read one by one.

use crate::pushdown::{decode_batch, encode_batch};
use ::spill::{BlockFile, Extent, ResourceLimits};
use bytes::Bytes;
use functions::{NoEnv, offload};
use plan::batch::{BATCH_ROWS, Batch};
use types::SqlResult;
use types::size_limits::HUGE_BYTES;

/// Bytes of a block, about. Readers hold a block of each of many runs.
pub(super) const BLOCK_BYTES: usize = 64 << 10;

/// A temporary file of rows.
pub(crate) struct RowFile(BlockFile);

/// Some rows of a file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Block {
    extent: Extent,
    pub(crate) rows: usize,
}

impl RowFile {
    /// A new file of the session.
    pub(crate) async fn create(limits: &ResourceLimits) -> SqlResult<RowFile> {
        BlockFile::create(limits).await.map(RowFile)
    }

    /// How many rows make a good block when so many rows take so many bytes.
    pub(crate) fn block_rows(rows: usize, bytes: usize) -> usize {
        let row_bytes = (bytes / rows.max(1)).max(1);
        (BLOCK_BYTES / row_bytes).clamp(1, BATCH_ROWS)
    }

    /// Appends rows as one block.
    pub(crate) async fn put(&mut self, batch: &Batch) -> SqlResult<Block> {
        Ok(Block { extent: self.0.append(encode(batch)?).await?, rows: batch.rows })
    }

    /// Appends rows in blocks of a good size.
    pub(crate) async fn put_all(&mut self, batch: &Batch) -> SqlResult<Vec<Block>> {
        let step = RowFile::block_rows(batch.rows, batch.memory());
        let mut blocks = Vec::with_capacity(batch.rows / step + 1);
        for from in (0..batch.rows).step_by(step) {
            let part = batch.slice(from, step.min(batch.rows - from));
            blocks.push(self.put(&part).await?);
        }
        Ok(blocks)
    }

    /// The rows of a block.
    pub(crate) async fn get(&self, block: Block) -> SqlResult<Batch> {
        decode(self.0.read(block.extent).await?)
    }
}

pub(super) fn decode(bytes: Bytes) -> SqlResult<Batch> {
    if bytes.len() < HUGE_BYTES {
        return Ok(decode_batch(&bytes)?);
    }
    offload(&NoEnv, move || Ok(decode_batch(&bytes)?))
}

/// The bytes of a block. Copying a large value takes long, so another thread does it.
pub(super) fn encode(batch: &Batch) -> SqlResult<Vec<u8>> {
    if !batch.columns.iter().any(|column| column.has_large_value()) {
        return Ok(encode_batch(&batch.columns, batch.rows));
    }
    let batch = batch.clone();
    offload(&NoEnv, move || {
        let _reserved = types::memory::reserve(2 * batch.memory())?;
        Ok(encode_batch(&batch.columns, batch.rows))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use functions::vector::Vector;
    use futures::executor::block_on;
    use std::sync::Arc;
    use types::{Array, Datum, Interval, Numeric, oid};

    /// Random numbers (splitmix64).
    struct Random(u64);

    impl Random {
        fn next(&mut self) -> u64 {
            self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
            let z = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            z ^ (z >> 31)
        }

        fn below(&mut self, end: u64) -> u64 {
            self.next() % end
        }

        /// A value of a type, or NULL.
        fn value(&mut self, ty: u32) -> Datum {
            let bits = self.next();
            let text = "é·x".repeat(self.below(40) as usize);
            match ty {
                _ if bits.is_multiple_of(7) => Datum::Null,
                oid::BOOL => Datum::Bool(bits & 8 > 0),
                oid::INT2 => Datum::Int2(bits as i16),
                oid::INT4 => Datum::Int4(bits as i32),
                oid::INT8 => Datum::Int8(bits as i64),
                oid::FLOAT8 => Datum::Float8(bits as f64 / 3.0),
                oid::DATE => Datum::Date(bits as i32),
                oid::TIMESTAMPTZ => Datum::Timestamptz(bits as i64),
                oid::INTERVAL => Datum::Interval(Interval::new(1, bits as i32, -5)),
                // Some columns have numbers with one scale, others do not.
                oid::NUMERIC => {
                    let scale = if bits & 1024 > 0 { 2 } else { self.below(9) as u16 };
                    Datum::Numeric(Arc::new(Numeric::from_parts((bits >> 20).into(), scale)))
                }
                oid::BYTEA => Datum::Bytea(text.into_bytes().into()),
                oid::INT4_ARRAY => {
                    let values = (0..self.below(5)).map(|_| self.value(oid::INT4)).collect();
                    Datum::Array(Arc::new(Array::one_dimensional(oid::INT4, values)))
                }
                _ => Datum::Text(text.into()),
            }
        }

        fn batch(&mut self) -> Batch {
            const TYPES: [u32; 13] = [
                oid::BOOL,
                oid::INT2,
                oid::INT4,
                oid::INT8,
                oid::FLOAT8,
                oid::DATE,
                oid::TIMESTAMPTZ,
                oid::INTERVAL,
                oid::NUMERIC,
                oid::BYTEA,
                oid::INT4_ARRAY,
                oid::TEXT,
                oid::VARCHAR,
            ];

            let rows = self.below(3000) as usize;
            let mut column = |_| {
                let ty = TYPES[self.below(TYPES.len() as u64) as usize];
                // One column in ten is a constant.
                if self.below(10) == 0 {
                    return Arc::new(Vector::Const(self.value(ty), rows));
                }
                let mut column = Vector::for_type(ty, rows);
                (0..rows).for_each(|_| column.push(self.value(ty)));
                Arc::new(column)
            };
            Batch::new((0..5).map(&mut column).collect(), rows)
        }
    }

    fn shown(batches: &[Batch]) -> Vec<String> {
        let rows = batches.iter().flat_map(|batch| (0..batch.rows).map(|row| batch.row(row)));
        rows.map(|row| format!("{row:?}")).collect()
    }

    #[test]
    fn rows_come_back_as_they_were() {
        for seed in testkit::seeds(1..20) {
            let mut random = Random(seed);
            let mut file = block_on(RowFile::create(&ResourceLimits::default())).expect("a file");
            let mut written = Vec::new();
            for _ in 0..random.below(12) {
                let batch = random.batch();
                let blocks = block_on(file.put_all(&batch)).expect("room");
                written.push((batch, blocks));
            }

            // In any order, and more than once.
            for _ in 0..written.len() * 2 {
                let (batch, blocks) = &written[random.below(written.len() as u64) as usize];
                let read: Vec<Batch> =
                    blocks.iter().map(|block| block_on(file.get(*block)).expect("rows")).collect();
                assert_eq!(shown(&read), shown(std::slice::from_ref(batch)), "SEED={seed}");
            }
        }
    }
}
