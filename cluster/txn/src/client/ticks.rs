//! Draws of whole ticks: the runs of timestamps that transaction ids count before [`Version::COUNTED_IDS`].

use super::TxnClient;
use crate::meta_client::{MetaClient, mismatch};
use crate::txn::Txn;
use crate::view::View;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{KvResult, Timestamp, Version};

/// The last timestamp of a tick, before which `ticks` whole ones belong to the caller alone.
async fn draw(meta: &MetaClient, ticks: u64) -> KvResult<Timestamp> {
    let count = (ticks + 1) * Timestamp::TICK;
    match meta.call(MetaRequest::Timestamps { count: count as u32 }).await? {
        MetaResponse::Timestamps { first, .. } => {
            Ok(Timestamp((first.0 + count) / Timestamp::TICK * Timestamp::TICK - 1))
        }
        _ => Err(mismatch("a draw of timestamps")),
    }
}

impl TxnClient {
    /// Draws a timestamp whose tick has no other draw.
    pub async fn draw_tick(&self) -> KvResult<Timestamp> {
        draw(&self.core.meta, 1).await
    }
}

impl Txn {
    /// Unless it has a snapshot, draws one that the ids of all earlier commits precede, and those of no later one.
    pub async fn draw_snapshot_between_ticks(&mut self) -> KvResult<()> {
        if let View::Open = self.view
            && self.core.env.transport.active_version() < Version::COUNTED_IDS
        {
            let at = draw(&self.core.meta, Timestamp::SPARE_TICKS).await?;
            self.view = View::Drawn(self.pin(at));
            self.note_observation();
        }
        Ok(())
    }
}
