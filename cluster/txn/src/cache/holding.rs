//! A read lease at its holder, from the first request to its end.

use super::locks::Place;
use super::registry::{self, LEASES, ReadLease};
use crate::client::{Core, TxnClient};
use crate::span_copy::SpanCopy;
use base::memory::{Reclaim, reclaimable};
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Span, Timestamp, TxnId, layout};
use futures::future::join_all;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Pause between looks at the commits that hold up the end of a lease.
const COMMIT_POLL: Duration = Duration::from_millis(2);

/// A lease of this process, with its copy.
pub(crate) struct Holding {
    pub(super) lease: ReadLease,
    /// It ends with this epoch of the node's lease at the latest.
    pub(super) epoch: LeaseEpoch,
    pub(super) span: Span,
    pub(super) hits: AtomicU64,
    pub(super) state: Mutex<State>,
}

#[derive(Default)]
pub(super) struct State {
    /// `None` before it is loaded, once it is reclaimed, and once the lease is ending.
    pub(super) copy: Option<Arc<SpanCopy>>,
    pub(super) is_ending: bool,
    /// The rows that open transactions have locked FOR KEY SHARE in the copy.
    pub(super) locks: BTreeMap<TxnId, BTreeMap<Key, Place>>,
    /// Those that were released while the lease was ending, and not asked for again. Their move may still lock them.
    pub(super) released: BTreeSet<(TxnId, Key)>,
    /// Commits under way that send no checks for such locks.
    pub(super) commits: usize,
}

impl Holding {
    pub(super) fn copy(&self) -> Option<Arc<SpanCopy>> {
        self.state.lock().copy.clone()
    }

    /// The copy, if it is the latest committed state.
    pub(super) fn latest(&self, core: &Core) -> Option<Arc<SpanCopy>> {
        let lasts = core.lease.lasts(self.epoch, core.env.clock.now());
        self.copy().filter(|_| lasts || Bug::ExpiredCopyRead.is_planted())
    }

    /// The copy, if it is the state at all timestamps between two that were drawn before.
    pub(super) fn between(
        &self,
        core: &Core,
        from: Timestamp,
        to: Timestamp,
    ) -> Option<Arc<SpanCopy>> {
        let lasts = core.lease.reaches(self.epoch, to) || Bug::ExpiredCopyRead.is_planted();
        self.copy().filter(|copy| lasts && (copy.ts <= from || Bug::YoungCopyRead.is_planted()))
    }

    /// Fails if a writer may have passed the lease by revoking that of the node.
    pub(super) async fn confirm(&self, core: &Core) -> KvResult<()> {
        let lasts = core.lease.lasts(self.epoch, core.env.clock.now())
            || Bug::RevokedCopyKeepsLocks.is_planted()
            || core.renew_lease().await?.epoch == self.epoch;
        if lasts { Ok(()) } else { Err(KvError::LeaseRevoked) }
    }

    /// Puts the lease in force, unless a writer has come meanwhile.
    pub(super) fn install(&self, copy: SpanCopy) -> bool {
        let mut state = self.state.lock();
        if !state.is_ending {
            state.copy = Some(Arc::new(copy));
        }
        !state.is_ending
    }
}

/// The lease still guards the locks in the copy, until the manager's next round gives it back.
impl Reclaim for Holding {
    fn reclaim(&self) {
        let _copy = self.state.lock().copy.take();
    }
}

impl TxnClient {
    /// Notes a lease before anybody can hear of it. `None` if the table has one, or the process takes none.
    pub(super) fn begin_holding(&self, table: u32, id: Timestamp) -> Option<Arc<Holding>> {
        let (cache, epoch) = (&self.core.cache, self.core.lease.epoch()?);
        let mut holdings = cache.holdings.write();
        if cache.is_closed.load(Ordering::Acquire) || holdings.contains_key(&table) {
            return None;
        }

        let (lease, span) = (ReadLease { table, node: self.node(), id }, layout::table_span(table));
        let (hits, state) = Default::default();
        let holding = reclaimable(Arc::new(Holding { lease, epoch, span, hits, state }));
        holdings.insert(table, holding.clone());
        cache.has_holdings.store(true, Ordering::Release);
        cache.may_be_listed.store(true, Ordering::Release);
        Some(holding)
    }

    /// Ends a lease for a writer.
    pub(super) async fn yield_lease(&self, table: u32, id: Timestamp) -> KvResult<()> {
        let cache = &self.core.cache;
        let Some(holding) = cache.holding(table).filter(|holding| holding.lease.id == id) else {
            // It may be one of the node's last process, whose commits can still arrive.
            return self.settle_commits().await;
        };
        cache.revocations.fetch_add(u64::from(holding.copy().is_some()), Ordering::Relaxed);
        self.end_holding(&holding).await
    }

    /// Ends a lease and takes it off the list, so that no writer has to ask.
    pub(super) async fn give_back(&self, holding: &Holding) -> KvResult<()> {
        self.end_holding(holding).await?;
        registry::remove(self, LEASES, holding.lease).await
    }

    /// Gives all read leases back, and takes no more. For a node that stops.
    pub async fn close_table_cache(&self) {
        self.core.cache.is_closed.store(true, Ordering::Release);
        let holdings = self.core.cache.all();
        let mut endings = Vec::new();
        for holding in &holdings {
            endings.push(self.give_back(holding));
        }
        join_all(endings).await;
    }

    /// Returns when nothing rests on the lease any more. It may be cancelled, and run several times at once.
    async fn end_holding(&self, holding: &Holding) -> KvResult<()> {
        let copy = {
            let mut state = holding.state.lock();
            state.is_ending = true;
            state.copy.take()
        };
        self.clock().compute(Box::new(move || drop(copy)));

        if !Bug::UncheckedCommitNotAwaited.is_planted() {
            while holding.state.lock().commits > 0 {
                self.clock().sleep(COMMIT_POLL).await;
            }
            self.settle_commits().await?;
        }
        if !Bug::LocalLocksDropped.is_planted() {
            holding.move_locks_to_ranges(&self.core).await;
        }

        let cache = &self.core.cache;
        let mut holdings = cache.holdings.write();
        holdings.retain(|_, other| other.lease != holding.lease);
        cache.has_holdings.store(!holdings.is_empty(), Ordering::Release);
        Ok(())
    }
}
