//! A follower's read lease: which reads it admits, and whether it is worth holding.

use super::unapplied::UnappliedEntry;
use crate::replica::Replica;
use crate::sequencer::latches::LatchSpans;
use base::zoo::Bug;
use base::{MonoTime, Span, Timestamp};
use consensus::{Entry, ReadLease};
use parking_lot::{Mutex, RwLock};
use std::collections::VecDeque;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// Two reads within this time take a lease, and it is kept for as long after the last one.
const IDLE_MAX: Duration = Duration::from_secs(30);

/// Pause after a request that has not brought what a read needed.
const REQUEST_PAUSE: Duration = Duration::from_millis(100);

/// With more unapplied entries, reads go to the leader until those are applied.
const UNAPPLIED_MAX: usize = 1_024;

#[derive(Default)]
pub(crate) struct LeaseHolder {
    state: RwLock<State>,
    is_used: AtomicBool,
    demand: Mutex<Demand>,
}

#[derive(Default)]
struct State {
    lease: Option<ReadLease>,
    unapplied: VecDeque<UnappliedEntry>,
    /// No read is served before this entry is applied.
    barrier: u64,
    last_with_intents: u64,
    /// From this entry to the end of the log there are no intents.
    free_of_intents_from: Option<u64>,
    is_destroyed: bool,
}

#[derive(Default)]
struct Demand {
    missed_at: Option<MonoTime>,
    used_at: Option<MonoTime>,
    next_request: MonoTime,
    wanted: Timestamp,
}

/// The store has all committed writes of the admitted keys, and gets no others up to `closed`.
pub(crate) struct LeasedRead {
    pub(crate) closed: Timestamp,
    pub(crate) is_free_of_intents: bool,
}

impl State {
    fn closed(&self) -> Option<Timestamp> {
        let is_granted =
            |lease: &ReadLease| lease.until.is_some() || Bug::ReadLeaseNeverExpires.is_planted();
        Some(self.lease.filter(is_granted)?.closed.ts).filter(|ts| *ts > Timestamp::ZERO)
    }

    fn behind(&self, applied: u64) -> impl Iterator<Item = &UnappliedEntry> {
        self.unapplied.iter().rev().take_while(move |entry| entry.index > applied)
    }

    fn forget(&mut self, index: u64) {
        let count = self.unapplied.partition_point(|entry| entry.index <= index);
        self.unapplied.drain(..count);
    }
}

impl Replica {
    pub(super) fn holds_read_lease(&self) -> bool {
        self.holder.state.read().closed().is_some()
    }

    /// Admits a read of these keys at a snapshot, or with `Timestamp::MAX` of their latest state.
    pub(crate) fn admit_leased(&self, keys: LatchSpans<'_>, at: Timestamp) -> Option<LeasedRead> {
        // Readers on many cores share the cache line.
        if !self.holder.is_used.load(Relaxed) {
            self.holder.is_used.store(true, Relaxed);
        }

        let state = self.holder.state.read();
        let (closed, applied) = (state.closed()?, self.replication.progress().1);
        let is_expired = state.lease?.until <= Some(self.env.clock.now());
        if is_expired && !Bug::ReadLeaseNeverExpires.is_planted() || self.env.engine.is_damaged() {
            return None;
        }

        let conflicts = |entry: &UnappliedEntry| entry.closed < at && entry.overlaps(keys);
        if applied < state.barrier || state.behind(applied).any(conflicts) {
            drop(state);
            self.replication.expedite();
            return None;
        }
        let is_free_of_intents = state.free_of_intents_from.is_some_and(|from| from <= applied);
        Some(LeasedRead { closed, is_free_of_intents })
    }

    /// Shortens a scan to end before the first unapplied write, unless it begins there. It may reach its limit earlier.
    pub(crate) fn before_unapplied(&self, span: Span, reverse: bool) -> Span {
        let (state, mut near) = (self.holder.state.read(), span.clone());
        for entry in state.behind(self.replication.progress().1) {
            match (entry.keys_in(&near), reverse) {
                ([first, ..], false) => near.end = first.clone(),
                ([.., last], true) => near.start = last.after(),
                ([], _) => {}
            }
        }
        if near.is_empty() { span } else { near }
    }

    pub(super) fn set_read_lease(&self, lease: Option<ReadLease>) {
        let mut state = self.holder.state.write();
        let (old, is_destroyed) = (state.closed(), state.is_destroyed);
        let lease = lease.filter(|_| !is_destroyed);
        if lease.map(|lease| lease.id) != state.lease.map(|lease| lease.id) {
            *state = State { is_destroyed, ..State::default() };
        }

        state.lease = lease;
        state.forget(self.replication.progress().1);
        if let Some(ReadLease { from_index, closed, .. }) = lease {
            state.barrier = state.barrier.max(from_index);
            // While the lease had lapsed, a snapshot may have brought intents.
            state.free_of_intents_from.take_if(|from| *from < from_index);
            if closed.is_free_of_intents && closed.index >= state.last_with_intents.max(from_index)
            {
                state.free_of_intents_from.get_or_insert(closed.index);
            }
        }

        let new = state.closed();
        if new != old {
            self.env.leases.replace(self.range, old, new);
            let mut demand = self.holder.demand.lock();
            if new >= Some(demand.wanted) && old < Some(demand.wanted) {
                demand.next_request = MonoTime(0);
            }
        }
    }

    /// The replica's data is about to be removed or replaced.
    pub(crate) fn destroy_read_lease(&self) {
        self.holder.state.write().is_destroyed = true;
        self.set_read_lease(None);
    }

    pub(super) fn note_unapplied(&self, entries: &[Entry]) {
        for mut entry in entries.iter().map(UnappliedEntry::of) {
            let mut state = self.holder.state.write();
            state.forget(self.replication.progress().1);
            if entry.has_intents {
                (state.last_with_intents, state.free_of_intents_from) = (entry.index, None);
            }

            if entry.changes_range || state.unapplied.len() >= UNAPPLIED_MAX {
                state.barrier = state.barrier.max(entry.index);
                state.unapplied.clear();
            } else if !Bug::HolderIgnoresEntries.is_planted() {
                entry.closed = state.closed().unwrap_or_default();
                state.unapplied.push_back(entry);
            }
        }
    }

    /// See [`base::ReadLeases::note_demand`].
    pub(super) fn note_lease_demand(&self) {
        let now = self.env.clock.now();
        let last = self.holder.demand.lock().missed_at.replace(now);
        if last.is_some_and(|last| now.since(last) < IDLE_MAX) {
            self.holder.is_used.store(true, Relaxed);
            self.request_closing(Timestamp::ZERO);
        }
    }

    /// Renews the lease now, so that the next read at `wanted` may be local.
    pub(crate) fn request_closing(&self, wanted: Timestamp) {
        self.env.leases.closing.observe(wanted);
        let (now, mut demand) = (self.env.clock.now(), self.holder.demand.lock());
        if now >= demand.next_request {
            (demand.next_request, demand.wanted) = (now + REQUEST_PAUSE, wanted);
            drop(demand);
            self.replication.request_read_lease();
        }
    }

    pub(super) fn has_lease_demand(&self, now: MonoTime) -> bool {
        let mut demand = self.holder.demand.lock();
        if self.holder.is_used.swap(false, Relaxed) {
            demand.used_at = Some(now);
        }
        demand.used_at.is_some_and(|used| now.since(used) < IDLE_MAX)
    }
}
