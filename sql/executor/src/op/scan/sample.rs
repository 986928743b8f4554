//! TABLESAMPLE SYSTEM and SYSTEM_ROWS by blocks. A scan that cannot do so evaluates the sample's filter for each row.

use super::{ScanOp, Source};
use crate::errors::ExecResult;
use crate::op::mismatch;
use crate::state::Cx;
use base::Span;
use plan::eval::{Env, eval_scalar};
use plan::expr::Expr;
use plan::physical::Scan;
use std::collections::VecDeque;
use std::mem::take;
use std::sync::Arc;
use txn::BlockSampler;
use types::Datum;

/// As a page of PostgreSQL, but of compressed rows.
const BLOCK_BYTES: u64 = 8 << 10;

/// For a larger share, finding such blocks costs as much as reading all rows. So they grow with the sample so far.
const SMALL_SHARE_MAX: f64 = 0.12;
const BLOCK_BYTES_MAX: u64 = 256 << 10;
const BLOCKS_MIN: u64 = 16;

/// A larger share skips too little.
const SHARE_MAX: f64 = 0.75;

/// SYSTEM_ROWS begins with so many blocks, and multiplies them by it until they have enough rows.
const BLOCKS_FACTOR: u64 = 4;

pub(super) struct BlockScan {
    sampler: BlockSampler,
    share: f64,
    /// The spans in which no blocks were chosen yet.
    spans: VecDeque<Span>,
    sampled_bytes: u64,
}

pub(super) fn wanted_size(scan: &Scan) -> Option<&Expr> {
    scan.local_filter.as_ref()?.and_parts().iter().find_map(Expr::sample_size)
}

impl ScanOp {
    pub(super) async fn begin_sample(
        &mut self,
        scan: &Scan,
        size: &Expr,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let is_plain = !scan.reverse && scan.partial.is_none() && scan.top.is_none();
        if !is_plain || !matches!(self.source, Source::Spans) {
            return Ok(());
        }
        let draw =
            |env: &Env<'_>| eval_scalar(size, env).map(|size| (size, env.functions.random_u64()));
        let (size, seed) = cx.evaluate(draw).await?;
        let sampler = BlockSampler::new(cx.txn, self.spans.make_contiguous(), seed);

        let parts = scan.local_filter.iter().flat_map(Expr::and_parts);
        let others: Vec<Expr> =
            parts.filter(|part| part.sample_size().is_none()).cloned().collect();
        match (size, sampler) {
            (Datum::Float8(share), _) if share <= 0.0 => self.source = Source::Exhausted,
            (Datum::Float8(share), Some(sampler)) if share <= SHARE_MAX => {
                // The fragment sends the slots for a local filter, so one has to stay.
                let local_filter = Some(Expr::and(others));
                self.sampled = Some(Arc::new(Scan { local_filter, ..scan.clone() }));
                let spans = take(&mut self.spans);
                self.source =
                    Source::Sample(Box::new(BlockScan { sampler, share, spans, sampled_bytes: 0 }));
            }
            (Datum::Int8(rows @ 0..), Some(sampler))
                if others.is_empty() && scan.filter.is_none() =>
            {
                self.choose_rows(scan, rows as u64, sampler, cx).await?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Replaces the spans by blocks with at least so many rows, unless that is a large share.
    async fn choose_rows(
        &mut self,
        scan: &Scan,
        wanted: u64,
        mut sampler: BlockSampler,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let mut stride = 0;
        for span in self.spans.clone() {
            stride += sampler.bytes(span).await? / BLOCKS_FACTOR;
        }

        while stride as f64 * SMALL_SHARE_MAX >= BLOCK_BYTES as f64 {
            let (mut blocks, mut rows) = (VecDeque::new(), 0);
            for mut span in self.spans.clone() {
                while !span.is_empty() {
                    let page = sampler.page(&mut span, BLOCK_BYTES, stride).await?;
                    if rows < wanted {
                        rows += cx.txn.probe(page.blocks.clone()).await?.len() as u64;
                    }
                    blocks.extend(page.blocks);
                    cx.state.pause().await?;
                }
            }

            cx.state.count_read(self.id, scan, rows);
            if rows >= wanted {
                self.spans = blocks;
                break;
            }
            stride /= BLOCKS_FACTOR;
        }
        Ok(())
    }

    /// Makes the next blocks the spans to read.
    pub(super) async fn next_blocks(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Source::Sample(source) = &mut self.source else { return mismatch() };
        let Some(mut span) = source.spans.pop_front() else {
            self.source = Source::Exhausted;
            return Ok(());
        };
        let most = if source.share > SMALL_SHARE_MAX { BLOCK_BYTES_MAX } else { BLOCK_BYTES };
        let bytes = (source.sampled_bytes / BLOCKS_MIN).clamp(BLOCK_BYTES, most);

        let page =
            source.sampler.page(&mut span, bytes, (bytes as f64 / source.share) as u64).await?;
        source.sampled_bytes += (page.bytes as f64 * source.share) as u64;
        if !span.is_empty() {
            source.spans.push_front(span);
        }

        self.spans.extend(page.blocks);
        if bytes == BLOCK_BYTES && scan.lock.is_none() {
            self.probe(scan, cx).await?;
        }
        cx.state.pause().await
    }
}
