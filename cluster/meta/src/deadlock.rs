//! The deadlock detector: a graph of transactions that wait for each other, in the leader's memory.
//!
//! Ranges report a lock wait once it has lasted for some time, and repeat the report while it
//! lasts. An edge that is not repeated expires.
//!
//! ```text
//!   t1 ──waits for──► t2 ──waits for──► t3
//!    ▲                                   │
//!    └───────────waits for───────────────┘   a cycle: the wait that closes it is aborted
//! ```
//!
//! A transaction in a queue names only the one just before it. So a queue of n transactions has n
//! edges, and not n²/2.
//!
//! A statement locks rows of several ranges at the same time, so a transaction can wait for several
//! keys. The graph keeps each of these waits: any of them can be part of a cycle.
//!
//! **A wait ends with the term of the leader that has reported it.** A dead leader reports no ends, and its successor
//! queues the same transactions in another order. Edges of both together would form cycles that never existed.

use base::meta_api::{WaitEdge, WaitEnd};
use base::zoo::Bug;
use base::{Key, MonoTime, RangeId, TxnId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Most waiting transactions in the graph. Further ones are ignored until others end.
const WAITS_MAX: usize = 100_000;

/// Up to so many waiting transactions, the end of a wait removes the edges that it has made stale. In a
/// larger graph the next report replaces them.
const SEARCHED_MAX: usize = 1000;

/// The graph of waiting transactions.
#[derive(Debug)]
pub struct Detector {
    waits: BTreeMap<TxnId, Vec<Wait>>,
    /// The newest term of each range that has lately reported a wait, and when that knowledge expires.
    terms: BTreeMap<RangeId, (u64, MonoTime)>,
    expiry: Duration,
    /// The time of the next removal of expired waits. Until then searches ignore them.
    next_sweep: MonoTime,
}

#[derive(Debug)]
struct Wait {
    key: Key,
    holders: Vec<TxnId>,
    /// It was reported in the term that [`Detector::terms`] has for this range.
    range: Option<RangeId>,
    expires: MonoTime,
}

impl Detector {
    /// An empty graph whose edges live this long.
    pub fn new(expiry: Duration) -> Detector {
        Detector { waits: BTreeMap::new(), terms: BTreeMap::new(), expiry, next_sweep: MonoTime(0) }
    }

    /// Records that a transaction waits, or still waits. If this closes a cycle, the transaction must be
    /// aborted: returns the cycle, beginning with it. Otherwise returns an empty list.
    pub fn wait(&mut self, edge: WaitEdge, now: MonoTime) -> Vec<TxnId> {
        self.sweep(now);
        let WaitEdge { waiter, holders, key, term } = edge;
        let range = term.0.map(|(range, _)| range);
        if let Some((range, term)) = term.0 {
            self.see_term(range, term);
            let newest = self.terms.entry(range).or_insert((term, now));
            if term < newest.0 {
                return Vec::new();
            }
            newest.1 = now + self.expiry;
        }

        // The graph is full. The wait is reported again later, and may find room then.
        if self.waits.len() >= WAITS_MAX && !self.waits.contains_key(&waiter) {
            return Vec::new();
        }

        // The graph has no cycle, so an edge that it has already closes none.
        let waits = self.waits.entry(waiter).or_default();
        let is_same =
            |wait: &&mut Wait| wait.key == key && wait.holders == holders && wait.expires > now;
        if let Some(known) = waits.iter_mut().find(is_same) {
            (known.range, known.expires) = (range, now + self.expiry);
            return Vec::new();
        }

        waits.retain(|wait| wait.key != key);
        waits.push(Wait { key, holders, range, expires: now + self.expiry });

        // The last one in a long queue is in no cycle. A search would walk the whole queue to find that out.
        if self.blocks_no_other(waiter) {
            return Vec::new();
        }

        // Every member of the cycle reports its wait. Without this one there is no cycle any more, so
        // exactly one transaction is aborted. Its coordinator gives up its other waits too. If it never
        // hears of it, its next report closes the cycle again.
        let Some(cycle) = self.cycle(waiter, now) else { return Vec::new() };
        self.waits.remove(&waiter);
        cycle
    }

    /// A range has a leader in this term. Removes the waits that earlier ones have reported.
    pub fn see_term(&mut self, range: RangeId, term: u64) {
        let outdated = self.terms.get_mut(&range).filter(|(newest, _)| *newest < term);
        let Some((newest, _)) = outdated.filter(|_| !Bug::WaitsOutliveLeader.is_planted()) else {
            return;
        };
        *newest = term;
        self.retain(|wait| wait.range != Some(range));
    }

    /// Removes a wait that has ended.
    pub fn done(&mut self, end: &WaitEnd) {
        if let Some(waits) = self.waits.get_mut(&end.waiter) {
            waits.retain(|wait| wait.key != end.key);
            if waits.is_empty() {
                self.waits.remove(&end.waiter);
            }
        }

        // With the lock, the transaction still blocks the one behind it in the queue. Without the lock
        // it may come back to the end of the queue, and the old edge would make a false cycle.
        if !end.has_lock && self.waits.len() <= SEARCHED_MAX {
            for wait in self.waits.values_mut().flatten().filter(|wait| wait.key == end.key) {
                wait.holders.retain(|holder| *holder != end.waiter);
            }
        }
    }

    /// Number of waiting transactions.
    pub fn len(&self) -> usize {
        self.waits.len()
    }

    /// True when no transaction waits.
    pub fn is_empty(&self) -> bool {
        self.waits.is_empty()
    }

    /// Removes expired waits. Not with every report, as there may be many reports and many waits.
    fn sweep(&mut self, now: MonoTime) {
        if now >= self.next_sweep {
            self.retain(|wait| wait.expires > now);
            self.terms.retain(|_, (_, expires)| *expires > now);
            self.next_sweep = now + self.expiry / 2;
        }
    }

    fn retain(&mut self, stays: impl Fn(&Wait) -> bool) {
        self.waits.values_mut().for_each(|waits| waits.retain(&stays));
        self.waits.retain(|_, waits| !waits.is_empty());
    }

    /// True if certainly no edge leads to the transaction. Always false for a large graph.
    fn blocks_no_other(&self, txn: TxnId) -> bool {
        let mut waits = self.waits.values().flatten();
        self.waits.len() <= SEARCHED_MAX && !waits.any(|wait| wait.holders.contains(&txn))
    }

    /// The transactions that block this one, in any of its waits.
    fn holders(&self, txn: TxnId, now: MonoTime) -> impl Iterator<Item = TxnId> {
        let waits = self.waits.get(&txn).into_iter().flatten();
        let holders = waits.filter(move |wait| wait.expires > now).flat_map(|wait| &wait.holders);

        // Two requests of one transaction may wait in the same queue. That is not a deadlock.
        holders.copied().filter(move |holder| *holder != txn)
    }

    /// Searches a path along the edges from the transaction back to itself, depth first. It visits
    /// every transaction once, and uses no recursion, as the path can be long.
    fn cycle(&self, start: TxnId, now: MonoTime) -> Option<Vec<TxnId>> {
        // The present path, each transaction with the holders that are still to try.
        let mut path = vec![(start, self.holders(start, now))];
        let mut entered = BTreeSet::from([start]);
        while let Some((_, holders)) = path.last_mut() {
            // All holders of this transaction have been tried: go back one step.
            let Some(holder) = holders.next() else {
                path.pop();
                continue;
            };

            if holder == start {
                return Some(path.into_iter().map(|(txn, _)| txn).collect());
            }
            if entered.insert(holder) {
                path.push((holder, self.holders(holder, now)));
            }
        }
        None
    }
}
