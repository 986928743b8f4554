//! Bulk writes give way to short commits (`docs/design/replication.md#flow-control`).
//!
//! A leader queues bulk commands, but it cannot cut one. If an INSERT of 30,000 rows commits in one command, each UPDATE
//! on the same applier waits for all of them. So the coordinator first asks a leader whether there are such commits, and
//! then sends smaller commands. **The answer only chooses between two correct ways to write**, so it may be stale or missing.

use crate::backoff::within;
use crate::client::Core;
use crate::sender::SendOptions;
use base::api::{RangeOp, RangeResponse};
use base::codec::Needs;
use base::{Key, Version};
use std::time::Duration;

/// The writes of up to so many prewrites are sent without asking: a round trip would be a large part of their time.
const UNASKED_PAGES_MAX: usize = 4;

/// A leader that is silent for so long counts as having no short commits.
const PATIENCE: Duration = Duration::from_millis(500);

impl Core {
    /// True if these sorted writes have to go in small commands. The range in their middle speaks for all.
    pub(super) async fn must_give_way<T>(&self, writes: &[T], key: fn(&T) -> &Key) -> bool {
        if writes.len() <= UNASKED_PAGES_MAX * self.env.config.command_intents_max
            || self.env.transport.active_version() < Version::GIVING_WAY
        {
            return false;
        }

        let key = key(&writes[writes.len() / 2]);
        let ask = Box::pin(async move {
            let route = self.router.lookup(key).await?;
            let leader = route.first_target(self.env.transport.local_node());
            let sending = SendOptions::new(None, PATIENCE);
            let sent = self.attempt(&route, leader, sending, RangeOp::ExpectsCommits(Needs)).await;
            sent.map(|sent| sent.response)
        });
        let answer = within(&*self.env.clock, PATIENCE, ask).await;
        matches!(answer, Some(Ok(RangeResponse::ExpectsCommits(true, _))))
    }
}
