//! The sample of a large table: short blocks of rows at equal distances, which also give the number of rows.

use base::{Key, KvResult, Span};
use bytes::Bytes;
use txn::{BlockSampler, Txn};

/// A smaller table is read whole, which costs no more and counts its rows exactly.
const TABLE_BYTES_MIN: u64 = 48 << 20;

const BLOCKS: u64 = 1_000;
const BLOCK_ROWS: u64 = 16;

/// A first, smaller sample measures the rows.
const PILOT_BLOCKS: u64 = 64;
const PILOT_BLOCK_BYTES: u64 = 8 << 10;

/// The sample is kept in memory, so blocks are cut to so many rows, and to so many bytes on average.
const KEPT_ROWS_MAX: usize = 128;
const KEPT_BYTES: u64 = 32 << 10;

#[derive(Default)]
pub(super) struct BlockSample {
    /// The estimated number of all rows.
    pub(super) rows: u64,
    pub(super) blocks: Vec<Block>,
    kept_bytes: u64,
}

pub(super) struct Block {
    /// Which of the spans it is from.
    pub(super) span: usize,
    pub(super) rows: Vec<(Key, Bytes)>,
}

impl BlockSample {
    /// `None` if the spans have to be read whole.
    pub(super) async fn of(
        txn: &mut Txn,
        spans: &[Span],
        seed: u64,
    ) -> KvResult<Option<BlockSample>> {
        let Some(mut sampler) = BlockSampler::new(txn, spans, seed) else { return Ok(None) };
        let mut bytes = 0;
        for span in spans {
            bytes += sampler.bytes(span.clone()).await?;
        }
        if bytes < TABLE_BYTES_MIN {
            return Ok(None);
        }

        txn.fix_snapshot().await?;
        let rows = Self::read(txn, &mut sampler, spans, PILOT_BLOCK_BYTES, bytes / PILOT_BLOCKS)
            .await?
            .rows;
        let block_bytes = (BLOCK_ROWS * bytes / rows.max(1)).clamp(1, KEPT_BYTES);
        let sample = Self::read(txn, &mut sampler, spans, block_bytes, bytes / BLOCKS).await?;

        // Where nearly all is deleted, the rest may lie between the blocks.
        Ok((sample.blocks.len() as u64 >= BLOCKS / 10).then_some(sample))
    }

    async fn read(
        txn: &mut Txn,
        sampler: &mut BlockSampler,
        spans: &[Span],
        block_bytes: u64,
        stride_bytes: u64,
    ) -> KvResult<BlockSample> {
        let (mut sample, mut met) = (BlockSample::default(), 0);
        for (number, mut span) in spans.iter().cloned().enumerate() {
            while !span.is_empty() {
                let blocks = sampler.page(&mut span, block_bytes, stride_bytes).await?.blocks;
                let rows = txn.probe(blocks.clone()).await?;
                met += rows.len() as u64;

                let mut rest = &rows[..];
                for block in blocks {
                    let (own, later) =
                        rest.split_at(rest.partition_point(|(key, _)| *key < block.end));
                    sample.keep(number, own);
                    rest = later;
                }
            }
        }
        Ok(BlockSample { rows: met * stride_bytes / block_bytes, ..sample })
    }

    fn keep(&mut self, span: usize, found: &[(Key, Bytes)]) {
        let (allowance, mut rows) = ((self.blocks.len() as u64 + 1) * KEPT_BYTES, Vec::new());
        for (key, value) in found.iter().take(KEPT_ROWS_MAX) {
            // Beyond the allowance a block keeps one row, until twice that of the whole sample is used.
            if self.kept_bytes >= if rows.is_empty() { 2 * BLOCKS * KEPT_BYTES } else { allowance }
            {
                break;
            }
            self.kept_bytes += value.len() as u64;
            rows.push((key.clone(), value.clone()));
        }
        if !rows.is_empty() {
            self.blocks.push(Block { span, rows });
        }
    }
}
