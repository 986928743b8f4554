//! Prefetched draws, which identify the commits whose timestamps leaders draw (`docs/design/transactions.md#leader-draws`).

use crate::client::Core;
use base::meta_api::{MetaRequest, MetaResponse};
use base::{MonoTime, Timestamp};
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

/// A retry searches the versions above its id, and needs the id to lie above the safe point.
const AGE_MAX: Duration = Duration::from_secs(3);
const REFILL_AGE: Duration = Duration::from_secs(1);

/// The unused ids of this process.
#[derive(Default)]
pub(crate) struct CommitIds(Mutex<Block>);

#[derive(Default)]
struct Block {
    unused: Range<u64>,
    fetched: MonoTime,
    is_refilling: bool,
}

impl Core {
    /// An id that no other commit has, if a recent one is at hand.
    pub(super) fn take_commit_id(self: &Arc<Self>) -> Option<Timestamp> {
        self.prefetch_commit_ids();
        let (now, mut block) = (self.env.clock.now(), self.commit_ids.0.lock());
        block.unused.next().filter(|_| now.since(block.fetched) < AGE_MAX).map(Timestamp)
    }

    /// A commit is likely to follow. Replaces an old or half-used block in the background.
    pub(crate) fn prefetch_commit_ids(self: &Arc<Self>) {
        if !self.meta.is_remote() {
            return;
        }
        let (count, now) = (self.env.config.commit_id_block, self.env.clock.now());
        {
            let mut block = self.commit_ids.0.lock();
            let is_due = block.unused.end - block.unused.start <= u64::from(count / 2)
                || now.since(block.fetched) >= REFILL_AGE;
            if count == 0 || !is_due || std::mem::replace(&mut block.is_refilling, true) {
                return;
            }
        }

        let core = self.clone();
        self.env.clock.spawn(Box::pin(async move {
            // After an error commits draw for themselves.
            let unused = match core.meta.call(MetaRequest::Timestamps { count }).await {
                Ok(MetaResponse::Timestamps { first, count }) => {
                    first.0..first.0 + u64::from(count)
                }
                _ => Range::default(),
            };
            *core.commit_ids.0.lock() = Block { unused, fetched: now, is_refilling: false };
        }));
    }
}
