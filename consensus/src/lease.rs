//! The leader's lease: the time for which it may answer reads without asking other replicas.
//!
//! ```text
//!   leader    ──heartbeat, stamp t──►  followers
//!            ◄──answer, stamp t──────
//!   when a quorum has answered: lease until t + lease
//! ```
//!
//! The lease counts from the time of sending, `t`, and not from the answers. So it ends before any
//! follower, which heard the leader at `t` or later, helps to elect another one that serves.
//!
//! **A new leader waits until every older lease has ended.** With its vote each replica says how
//! long ago it last heard a leader. An older lease rests on answers of a quorum, and the votes came
//! from a quorum too, so at least one replica gave both. Therefore the older lease ends at the
//! latest `lease` after the most recent of these contacts. This does not depend on election
//! timeouts, only on clocks that run at nearly the same speed, for which [`DRIFT_DIVISOR`] leaves a
//! margin.
//!
//! A leader that transfers its leadership gives up the lease first and says so. Its successor need
//! not wait.

use crate::Membership;
use base::MonoTime;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Safety margin for clocks that run at different speeds: one tenth of the lease.
pub(crate) const DRIFT_DIVISOR: u32 = 10;

/// The period in which a leader may serve reads. It is empty when `until <= from`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeaseView {
    /// Until this time an older leader may have a lease.
    pub from: MonoTime,
    /// The end of the leader's own lease.
    pub until: MonoTime,
}

/// Collects the contacts between replicas from which the lease follows.
#[derive(Debug)]
pub(crate) struct Lease {
    lease: Duration,
    /// On a leader: the newest of its stamps that each replica has returned.
    acks: BTreeMap<u64, u64>,
    /// On a leader or candidate: the time until which older leases may last.
    wait_until: MonoTime,
    /// The leader has given up its lease in this term.
    forfeited: bool,
    /// On a follower: the newest stamp of the present leader.
    echo: u64,
    /// The time of the last message from a leader.
    contact: MonoTime,
    /// The term of a leader that gave up its lease and asked this replica to take over.
    invited: Option<u64>,
}

impl Lease {
    pub(crate) fn new(lease: Duration, now: MonoTime) -> Lease {
        Lease {
            lease,
            acks: BTreeMap::new(),
            wait_until: MonoTime(0),
            forfeited: false,
            echo: 0,
            // A restarted replica does not know when it last heard a leader: it may have been just now.
            contact: now,
            invited: None,
        }
    }

    /// Records a message of the leader.
    pub(crate) fn heard_leader(&mut self, stamp: u64, now: MonoTime) {
        self.echo = self.echo.max(stamp);
        self.contact = now;
    }

    /// A follower's lease may outlast this leader's term, so the next votes of both must count the grant as a contact.
    pub(crate) fn on_grant(&mut self, now: MonoTime) {
        self.contact = now;
    }

    /// The stamp to return in an answer to the leader.
    pub(crate) fn echo(&self) -> u64 {
        self.echo
    }

    /// Time since the last message from a leader, for a granted vote.
    pub(crate) fn silence(&self, now: MonoTime) -> u64 {
        now.since(self.contact).as_nanos() as u64
    }

    /// Starts a new term. Stamps of earlier terms have no meaning in it.
    pub(crate) fn on_term(&mut self) {
        self.echo = 0;
        self.acks.clear();
        self.forfeited = false;
    }

    /// Starts a candidacy. The replica's own vote counts like those of others.
    pub(crate) fn on_campaign(&mut self, now: MonoTime) {
        self.wait_until = MonoTime(0);
        self.on_vote(self.silence(now), now);
    }

    /// Counts a vote of a replica that last heard a leader `silence` nanoseconds ago.
    pub(crate) fn on_vote(&mut self, silence: u64, now: MonoTime) {
        let rest = self.waiting_time().saturating_sub(Duration::from_nanos(silence));
        self.wait_until = self.wait_until.max(now + rest);
    }

    /// The leader of `term` has given up its lease and asks this replica to take over.
    pub(crate) fn on_invitation(&mut self, term: u64) {
        self.invited = Some(term);
    }

    /// This replica has become the leader of `term`. With `fresh` no older lease can exist.
    pub(crate) fn on_lead(&mut self, term: u64, fresh: bool, now: MonoTime) {
        // An invitation counts only in the very next term: after that another leader may have served.
        if fresh || self.invited == Some(term - 1) {
            self.wait_until = now;
        }
        self.invited = None;
        self.forfeited = false;
        self.acks.clear();
    }

    /// Records that a replica has answered a message sent at `stamp`.
    pub(crate) fn on_ack(&mut self, replica: u64, stamp: u64) {
        let ack = self.acks.entry(replica).or_default();
        *ack = (*ack).max(stamp);
    }

    /// Gives the lease up, or takes it back.
    pub(crate) fn forfeit(&mut self, forfeited: bool) {
        self.forfeited = forfeited;
    }

    /// The time at which all older leases have ended.
    pub(crate) fn settled_at(&self) -> MonoTime {
        self.wait_until
    }

    /// True when all older leases have ended.
    pub(crate) fn is_settled(&self, now: MonoTime) -> bool {
        now >= self.wait_until
    }

    /// The lease of a leader with these members.
    pub(crate) fn view(&self, own: u64, members: &Membership) -> LeaseView {
        self.view_with([own, own], members)
    }

    /// The same if both of these replicas have a contact now: a leader that grants a read lease, and its holder.
    pub(crate) fn view_with(&self, own: [u64; 2], members: &Membership) -> LeaseView {
        if self.forfeited {
            return LeaseView::default();
        }

        let until = match self.quorum_stamp(own, members) {
            // The leader is the only voter: no other one can be elected.
            u64::MAX => MonoTime(u64::MAX),
            // No quorum has answered in this term yet.
            0 => MonoTime(0),
            stamp => MonoTime(stamp) + self.lease,
        };
        LeaseView { from: self.wait_until, until }
    }

    /// The newest time at which a quorum still followed this leader. During a membership change
    /// both sets of voters need a quorum, so the older of the two times counts.
    fn quorum_stamp(&self, own: [u64; 2], members: &Membership) -> u64 {
        let of = |voters: &BTreeSet<u64>| {
            let stamps = || voters.iter().map(|&voter| self.stamp_of(voter, own));
            let has_quorum =
                |stamp: &u64| stamps().filter(|other| other >= stamp).count() > voters.len() / 2;
            stamps().filter(has_quorum).max().unwrap_or(u64::MAX)
        };

        of(&members.voters).min(of(&members.outgoing))
    }

    fn stamp_of(&self, voter: u64, own: [u64; 2]) -> u64 {
        if own.contains(&voter) { u64::MAX } else { self.acks.get(&voter).copied().unwrap_or(0) }
    }

    fn waiting_time(&self) -> Duration {
        self.lease + self.lease / DRIFT_DIVISOR
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEASE: Duration = Duration::from_nanos(1000);

    fn members(voters: &[u64], outgoing: &[u64]) -> Membership {
        Membership {
            voters: voters.iter().copied().collect(),
            outgoing: outgoing.iter().copied().collect(),
            learners: BTreeSet::new(),
        }
    }

    #[test]
    fn rests_on_a_quorum_of_both_halves() {
        let mut lease = Lease::new(LEASE, MonoTime(0));
        lease.on_ack(2, 100);
        assert_eq!(lease.view(1, &members(&[1, 2, 3], &[])).until, MonoTime(1100));
        assert_eq!(lease.view(1, &members(&[1, 2, 3], &[1, 4, 5])).until, MonoTime(0));
        lease.on_ack(5, 50);
        assert_eq!(lease.view(1, &members(&[1, 2, 3], &[1, 4, 5])).until, MonoTime(1050));
        assert_eq!(lease.view(1, &members(&[1, 2, 3, 4], &[])).until, MonoTime(0));
    }

    #[test]
    fn a_lone_voter_needs_nobody() {
        let lease = Lease::new(LEASE, MonoTime(0));
        assert_eq!(lease.view(1, &members(&[1], &[])).until, MonoTime(u64::MAX));
        assert_eq!(lease.view(1, &members(&[2], &[])).until, MonoTime(0));
    }

    #[test]
    fn a_new_leader_waits_for_the_most_recent_contact() {
        let mut lease = Lease::new(LEASE, MonoTime(0));
        let now = MonoTime(10_000);
        lease.on_campaign(now);
        lease.on_vote(300, now);
        lease.on_lead(8, false, now);
        assert!(!lease.is_settled(MonoTime(10_799)));
        assert!(lease.is_settled(MonoTime(10_800)));
    }

    #[test]
    fn an_invited_leader_does_not_wait() {
        let mut lease = Lease::new(LEASE, MonoTime(0));
        lease.on_invitation(7);
        lease.on_campaign(MonoTime(10));
        lease.on_lead(8, false, MonoTime(20));
        assert!(lease.is_settled(MonoTime(20)));
        lease.on_campaign(MonoTime(30));
        lease.on_lead(9, false, MonoTime(40));
        assert!(!lease.is_settled(MonoTime(40)));
    }

    #[test]
    fn forfeited_is_empty() {
        let mut lease = Lease::new(LEASE, MonoTime(0));
        lease.on_ack(2, 100);
        lease.forfeit(true);
        assert_eq!(lease.view(1, &members(&[1, 2], &[])), LeaseView::default());
    }
}
