//! Block samples of spans (`docs/design/storage.md#sampling`).

use super::{TxnClient, repeatable};
use crate::meta_client::mismatch;
use crate::txn::Txn;
use base::api::sample::{SampleRequest, SampleResponse};
use base::api::{RangeOp, RangeResponse};
use base::{KvResult, Span};

/// Chooses blocks of neighbouring rows. Every row has the same chance.
pub struct BlockSampler {
    client: TxnClient,
    state: u64,
}

impl BlockSampler {
    /// `None` if the ranges cannot sample these spans: they lack buffered rows.
    pub fn new(txn: &Txn, spans: &[Span], seed: u64) -> Option<BlockSampler> {
        let client = TxnClient { core: txn.core.clone() };
        let is_buffered = |span: &Span| txn.buffer.range(span, txn.visibility()).next().is_some();
        (!spans.iter().any(is_buffered)).then_some(BlockSampler { client, state: seed })
    }

    /// The estimated size of a span.
    pub async fn bytes(&mut self, mut span: Span) -> KvResult<u64> {
        let mut bytes = 0;
        while !span.is_empty() {
            bytes += self.page(&mut span, 0, 0).await?.bytes;
        }
        Ok(bytes)
    }

    /// Takes a page off the front of a span.
    pub async fn page(
        &mut self,
        span: &mut Span,
        block_bytes: u64,
        stride_bytes: u64,
    ) -> KvResult<SampleResponse> {
        let request =
            SampleRequest { span: span.clone(), block_bytes, stride_bytes, seed: self.draw() };
        let sent = self.client.admin_at(&span.start, RangeOp::Sample(Box::new(request)));
        let answer = sent.await.map_err(repeatable)?;
        let RangeResponse::Sample(page) = answer else { return Err(mismatch("a sample")) };
        span.start = page.end.clone();
        Ok(page)
    }

    /// SplitMix64.
    fn draw(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}
