//! Counts transactions by range and gateway, so that meta can move leaders towards their callers
//! (`docs/design/placement.md#leader-placement`). Reading statements are counted too, for non-voting replicas.
//!
//! The gateway is the node to which the client is connected. It is task-local, and by default this node.

use crate::client::TxnClient;
use crate::txn::Txn;
use base::api::Write;
use base::meta_api::RangeCalls;
use base::{NodeId, RangeId, Striped};
use parking_lot::Mutex;
use smallvec::SmallVec;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;

/// A transaction over more ranges is bulk work, which gains from leaders on many nodes. It does not count.
const RANGES_MAX: usize = 8;
/// Its reads count up to so many.
const READ_RANGES_MAX: usize = 64;

thread_local! {
    /// That of the future that is being polled.
    static GATEWAY: Cell<Option<NodeId>> = const { Cell::new(None) };
}

/// Runs some work for a client of another node.
pub fn on_behalf_of<T>(
    gateway: NodeId,
    mut work: Pin<&mut impl Future<Output = T>>,
) -> impl Future<Output = T> {
    /// A panic must not leave the thread with this gateway.
    struct Outer(Option<NodeId>);
    impl Drop for Outer {
        fn drop(&mut self) {
            GATEWAY.set(self.0);
        }
    }

    poll_fn(move |cx| {
        let _outer = Outer(GATEWAY.replace(Some(gateway)));
        work.as_mut().poll(cx)
    })
}

/// Transactions and reading statements, by range and gateway. `None` is this node.
type Counts = BTreeMap<(RangeId, Option<NodeId>), [u64; 2]>;

/// The counts of a process since its last heartbeat.
#[derive(Default)]
pub(crate) struct CallCounts(Striped<Mutex<Counts>>);

fn add_counts(counts: &mut Counts, key: (RangeId, Option<NodeId>), [calls, reads]: [u64; 2]) {
    match counts.get_mut(&key) {
        Some(known) => *known = [known[0] + calls, known[1] + reads],
        None => base::memory::uncharged(|| counts.extend([(key, [calls, reads])])),
    }
}

/// The ranges that one transaction has used.
pub(crate) struct UsedRanges {
    gateway: Option<NodeId>,
    /// Each with the number of statements that have only read.
    ranges: SmallVec<(RangeId, u64), 4>,
    statement_locks: bool,
    is_writer: bool,
    pub(crate) is_bulk: bool,
}

impl UsedRanges {
    pub(crate) fn begin() -> UsedRanges {
        UsedRanges {
            gateway: GATEWAY.get(),
            ranges: SmallVec::new(),
            statement_locks: false,
            is_writer: false,
            is_bulk: false,
        }
    }

    /// The running statement needs a leader.
    pub(crate) fn note_lock(&mut self) {
        (self.statement_locks, self.is_writer) = (true, true);
    }

    fn add(&mut self, range: RangeId, reads: u64) {
        if let Some((_, count)) = self.ranges.iter_mut().find(|(known, _)| *known == range) {
            *count += reads;
        } else if self.ranges.len() < READ_RANGES_MAX {
            self.ranges.push((range, reads));
        } else {
            self.is_bulk = true;
        }
    }
}

impl Txn {
    /// Notes the ranges of the statement that has ended.
    pub(crate) fn note_used_ranges(&mut self) {
        let reads = u64::from(!std::mem::take(&mut self.used.statement_locks));
        self.touched.touched.iter().for_each(|(range, _)| self.used.add(*range, reads));
    }

    /// Notes the ranges of a commit's sorted writes, as far as they are cached.
    pub(crate) fn note_written_ranges(&mut self, mut writes: &[Write]) {
        self.used.is_writer = true;
        while !self.used.is_bulk
            && self.used.ranges.len() <= RANGES_MAX
            && let Some(route) =
                writes.first().and_then(|first| self.core.router.cached(&first.key))
        {
            self.used.add(route.descriptor.range, 0);
            let mut contains = route.descriptor.spans.membership();
            let run = writes.iter().take_while(|write| contains(&write.key));
            writes = &writes[run.count()..];
        }
    }

    /// Counts the transaction at its end.
    pub(crate) fn count_calls(&mut self) {
        self.note_used_ranges();
        let used = &self.used;
        if used.is_bulk || used.ranges.is_empty() {
            return;
        }

        // A delegated writer reads at the leader, whatever its gateway stores.
        let counts_reads = u64::from(used.gateway.is_none() || !used.is_writer);
        let calls = u64::from(used.ranges.len() <= RANGES_MAX);
        let mut counts = self.core.calls.0.local().lock();
        for &(range, reads) in &used.ranges {
            add_counts(&mut counts, (range, used.gateway), [calls, reads * counts_reads]);
        }
    }
}

impl TxnClient {
    /// Takes the calls and the reads since the last time: see [`base::meta_api::Traffic`].
    pub fn take_calls(&self) -> [Vec<RangeCalls>; 2] {
        let mut all = Counts::from([((RangeId::META, None), [self.core.oracle.take_draws(), 0])]);
        for (key, counts) in
            self.core.calls.0.iter().flat_map(|own| std::mem::take(&mut *own.lock()))
        {
            add_counts(&mut all, key, counts);
        }

        [0, 1].map(|kind| {
            let calls = all.iter().map(|(&(range, gateway), counts)| RangeCalls {
                range,
                gateway: gateway.unwrap_or(self.node()),
                count: counts[kind],
            });
            calls.filter(|calls| calls.count > 0).collect()
        })
    }
}
