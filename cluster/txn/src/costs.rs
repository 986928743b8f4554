//! Counts what a statement asks of the cluster, for EXPLAIN ANALYZE and `sharddb.statements`.
//!
//! The counters are task-local, so they include what sequences and the catalog ask on the statement's behalf, and
//! nothing that runs in the background.

use crate::txn::Txn;
use base::{NodeId, RangeId, ReadCounts};
use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;

thread_local! {
    /// Those of the future that is being polled.
    static CURRENT: Cell<Costs> = const { Cell::new(Costs::NONE) };

    /// Requests that have begun on this thread, less those that have ended on it.
    pub(crate) static OPEN_REQUESTS: Cell<i64> = const { Cell::new(0) };
}

/// The requests of some work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Costs {
    /// Requests to other nodes, one after the other. Parallel ones count once.
    pub round_trips: u64,
    /// Timestamps from the oracle.
    pub draws: u64,
    /// Commits that have written something.
    pub commits: u64,
    /// Those among them that involved several Raft groups.
    pub distributed_commits: u64,
    /// Further attempts after conflicts.
    pub retries: u64,
    pub reads: ReadCounts,
}

impl Txn {
    /// A node has answered a read of a range.
    pub(crate) fn count_read(&mut self, range: RangeId, node: NodeId) {
        self.touched.add(range, node);
        match node == self.core.env.transport.local_node() {
            true => Costs::note_local_read(),
            false => update(|costs| costs.reads.remote += 1),
        }
    }
}

impl Costs {
    const NONE: Costs = Costs {
        round_trips: 0,
        draws: 0,
        commits: 0,
        distributed_commits: 0,
        retries: 0,
        reads: ReadCounts { local: 0, remote: 0 },
    };

    /// Runs some work and adds its costs. They also count for a measurement around this one.
    pub fn measure<T>(
        &mut self,
        mut work: Pin<&mut impl Future<Output = T>>,
    ) -> impl Future<Output = T> {
        poll_fn(move |cx| {
            let mut outer = CURRENT.replace(*self);
            let polled = work.as_mut().poll(cx);

            let before = std::mem::replace(self, CURRENT.get());
            outer.reads += self.reads.since(before.reads);
            CURRENT.set(Costs {
                round_trips: outer.round_trips + (self.round_trips - before.round_trips),
                draws: outer.draws + (self.draws - before.draws),
                commits: outer.commits + (self.commits - before.commits),
                distributed_commits: outer.distributed_commits
                    + (self.distributed_commits - before.distributed_commits),
                retries: outer.retries + (self.retries - before.retries),
                reads: outer.reads,
            });
            polled
        })
    }

    /// Adds what another node has done for the running work.
    pub fn note(more: Costs) {
        update(|costs| {
            costs.round_trips += more.round_trips;
            costs.draws += more.draws;
            costs.commits += more.commits;
            costs.distributed_commits += more.distributed_commits;
            costs.retries += more.retries;
            costs.reads += more.reads;
        });
    }

    /// The running statement begins again.
    pub fn note_retry() {
        update(|costs| costs.retries += 1);
    }

    pub(crate) fn note_local_read() {
        update(|costs| costs.reads.local += 1);
    }

    pub(crate) fn note_draw() {
        update(|costs| costs.draws += 1);
    }

    pub(crate) fn note_commit(is_distributed: bool) {
        update(|costs| {
            costs.commits += 1;
            costs.distributed_commits += u64::from(is_distributed);
        });
    }
}

/// A request under way, with the number of round trips before it.
pub(crate) struct RoundTrip(u64);

impl RoundTrip {
    pub(crate) fn begin() -> RoundTrip {
        OPEN_REQUESTS.set(OPEN_REQUESTS.get() + 1);
        RoundTrip(CURRENT.get().round_trips)
    }

    pub(crate) fn end(self, is_remote: bool) {
        if is_remote {
            // The minimum is for a request that began outside of this measurement.
            update(|costs| {
                costs.round_trips = costs.round_trips.max(self.0.min(costs.round_trips) + 1)
            });
        }
    }
}

impl Drop for RoundTrip {
    fn drop(&mut self) {
        OPEN_REQUESTS.set(OPEN_REQUESTS.get() - 1);
    }
}

fn update(change: impl FnOnce(&mut Costs)) {
    let mut costs = CURRENT.get();
    change(&mut costs);
    CURRENT.set(costs);
}
