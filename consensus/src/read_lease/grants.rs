//! The read leases that a leader has granted in its term.

use super::penalty::{Penalty, Progress};
use super::{ClosedTimestamp, LeaseId, LeaseMessage};
use crate::lease::DRIFT_DIVISOR;
use base::zoo::Bug;
use base::{MonoTime, Timestamp};
use std::collections::BTreeMap;
use std::time::Duration;

/// Appends carry a new closed timestamp at most this often.
const CLOSING_INTERVAL: Duration = Duration::from_millis(5);

/// Messages with their receivers.
pub(crate) type Outbox = Vec<(u64, LeaseMessage)>;

#[derive(Debug, Default)]
pub(crate) struct Grants {
    granted: BTreeMap<(u64, LeaseId), Grant>,
    /// The latest request of each follower with its sending time. A leader that wakes up has no lease to share yet.
    requests: BTreeMap<u64, (LeaseId, u64)>,
    penalties: BTreeMap<u64, Penalty>,
    /// See [`crate::Group::set_distances`].
    pub(crate) distances: BTreeMap<u64, Duration>,
    wanted: Timestamp,
    /// The last index and the time at which all holders were last due a closed timestamp.
    last_closing: (u64, MonoTime),
    /// A follower that lacks this entry gets no lease: commits would wait while it catches up.
    pub(crate) commit_at_tick: u64,
    /// The leases of earlier leaders have ended.
    pub(crate) is_settled: bool,
    /// Leadership goes to this replica once all leases are back.
    pub(crate) successor: Option<u64>,
}

#[derive(Debug, Default)]
struct Grant {
    from_index: u64,
    until: MonoTime,
    is_recalled: bool,
    awaits_closing: bool,
}

impl Grants {
    pub(crate) fn holders(&self) -> impl Iterator<Item = u64> {
        self.granted.keys().map(|(holder, _)| *holder)
    }

    pub(crate) fn has_holders(&self) -> bool {
        !self.granted.is_empty()
    }

    pub(crate) fn has_requests(&self) -> bool {
        !self.requests.is_empty()
    }

    pub(crate) fn on_request(&mut self, from: u64, id: LeaseId, sent: u64, wanted: Timestamp) {
        self.requests.insert(from, (id, sent));
        self.wanted = self.wanted.max(wanted);
    }

    pub(crate) fn on_release(&mut self, from: u64, id: LeaseId) {
        self.granted.remove(&(from, id));
        self.requests.remove(&from);
    }

    /// Drops expired leases, and recalls those of suspended holders, or all before a transfer. `matched` is `None`
    /// for a removed replica: it has acknowledged its removal, so it serves nothing.
    pub(crate) fn review(
        &mut self,
        (last, quorum): (u64, u64),
        matched: impl Fn(u64) -> Option<u64>,
        now: MonoTime,
        outbox: &mut Outbox,
    ) {
        self.penalties.retain(|replica, _| matched(*replica).is_some());
        self.granted.retain(|&(replica, id), grant| {
            let Some(holder) = matched(replica) else { return false };
            let penalty = self.penalties.entry(replica).or_default();
            penalty.distance = self.distances.get(&replica).copied().unwrap_or_default();
            penalty.observe(Progress { last, quorum, holder }, now);

            if !grant.is_recalled && (penalty.is_suspended(now) || self.successor.is_some()) {
                grant.is_recalled = true;
                outbox.push((replica, LeaseMessage::Recall(id)));
            }
            now < grant.until
        });
    }

    /// Answers the waiting requests with leases of the length for each holder, which may be distant. Without one it waits.
    pub(crate) fn grant(
        &mut self,
        (commit, mut length): (u64, impl FnMut(u64, bool) -> Option<Duration>),
        matched: impl Fn(u64) -> Option<u64>,
        now: MonoTime,
        outbox: &mut Outbox,
    ) {
        for (replica, (id, sent)) in std::mem::take(&mut self.requests) {
            let Some(length) = length(replica, self.distances.contains_key(&replica)) else {
                self.requests.insert(replica, (id, sent));
                continue;
            };
            let penalty = self.penalties.entry(replica).or_default();
            let is_new = !self.granted.contains_key(&(replica, id));
            let lags = is_new && matched(replica) < Some(self.commit_at_tick);
            if penalty.is_suspended(now) || lags && !Bug::LeaseLacksEntries.is_planted() {
                continue;
            }

            let grant = self.granted.entry((replica, id)).or_default();
            if is_new {
                penalty.drop_sample();
                grant.from_index = if Bug::LeaseLacksEntries.is_planted() { 0 } else { commit };
            }
            (grant.until, grant.awaits_closing) = (grant.until.max(now + length), true);

            // The holder counts from its request, so its lease ends first.
            let until = sent.saturating_add((length - length / DRIFT_DIVISOR).as_nanos() as u64);
            outbox.push((replica, LeaseMessage::Grant { id, from_index: grant.from_index, until }));
        }
    }

    /// Sends a closed timestamp with each grant and with new entries. `close` gets what the holders want.
    pub(crate) fn close(
        &mut self,
        last: u64,
        now: MonoTime,
        outbox: &mut Outbox,
        close: impl FnOnce(Timestamp) -> Option<ClosedTimestamp>,
    ) {
        if last > self.last_closing.0 && now.since(self.last_closing.1) >= CLOSING_INTERVAL {
            self.last_closing = (last, now);
            self.granted.values_mut().for_each(|grant| grant.awaits_closing = true);
        }

        let mut due = self.granted.iter_mut().filter(|(_, grant)| grant.awaits_closing).peekable();
        let Some(closed) = due.peek().and_then(|_| close(self.wanted)) else { return };
        for ((holder, _), grant) in due {
            grant.awaits_closing = false;
            outbox.push((*holder, LeaseMessage::Closed(closed)));
        }
    }
}
