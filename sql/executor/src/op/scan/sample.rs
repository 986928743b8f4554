//! TABLESAMPLE SYSTEM by blocks. A scan that cannot do so evaluates the sample's filter for each row.

use super::{ScanOp, Source};
use crate::errors::ExecResult;
use crate::op::mismatch;
use crate::state::Cx;
use plan::eval::{Env, eval_scalar};
use plan::expr::Expr;
use plan::physical::Scan;
use txn::BlockSampler;
use types::Datum;

/// As a page of PostgreSQL, but of compressed rows.
const BLOCK_BYTES: u64 = 8 << 10;

/// For a larger share, finding the blocks costs as much as reading all rows.
const SHARE_MAX: f64 = 0.12;

pub(super) struct BlockScan {
    sampler: BlockSampler,
    stride_bytes: u64,
    /// The scan without the sample's filter.
    rest: Scan,
}

pub(super) fn share_of(scan: &Scan) -> Option<&Expr> {
    scan.local_filter.as_ref()?.and_parts().iter().find_map(Expr::sampled_share)
}

impl ScanOp {
    pub(super) async fn begin_sample(
        &mut self,
        scan: &Scan,
        share: &Expr,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let parts = scan.local_filter.iter().flat_map(Expr::and_parts);
        let others: Vec<Expr> =
            parts.filter(|part| part.sampled_share().is_none()).cloned().collect();
        let is_plain =
            !scan.reverse && scan.lock.is_none() && scan.partial.is_none() && scan.top.is_none();

        // Paced rows meet the planned filter later.
        let is_paced = !others.is_empty() && cx.state.is_paced(self.id);
        if !is_plain || is_paced || !matches!(self.source, Source::Spans) {
            return Ok(());
        }

        let draw = |env: &Env<'_>| {
            eval_scalar(share, env).map(|share| (share, env.functions.random_u64()))
        };
        let (Datum::Float8(share), seed) = cx.evaluate(draw).await? else { return mismatch() };
        if share <= 0.0 {
            self.source = Source::Exhausted;
        } else if share <= SHARE_MAX
            && let Some(sampler) = cx.txn.block_sampler(self.spans.make_contiguous(), seed)
        {
            let local_filter = (!others.is_empty()).then(|| Expr::and(others));
            let (rest, stride_bytes) =
                (Scan { local_filter, ..scan.clone() }, (BLOCK_BYTES as f64 / share) as u64);
            self.source = Source::Sample(Box::new(BlockScan { sampler, stride_bytes, rest }));
        }
        Ok(())
    }

    pub(super) async fn read_blocks(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Source::Sample(mut source) = std::mem::replace(&mut self.source, Source::Exhausted)
        else {
            return mismatch();
        };
        let Some(mut span) = self.spans.pop_front() else { return Ok(()) };
        let page = source.sampler.page(&mut span, BLOCK_BYTES, source.stride_bytes).await?;
        if !span.is_empty() {
            self.spans.push_front(span);
        }

        let rows = cx.txn.probe(page.blocks).await?;
        cx.state.count_read(self.id, scan, rows.len() as u64);
        if scan.has_all_columns() {
            self.gather(&source.rest, rows, false, cx).await?;
        } else {
            let entries = rows.into_iter().map(|(_, entry)| entry).collect();
            self.through_entries(&source.rest, entries, cx).await?;
        }
        self.source = Source::Sample(source);
        cx.state.pause().await
    }
}
