//! Read leases in a group: a follower's requests, and the leader's limit on the commit index.

use super::Group;
use crate::envelope::{Envelope, Payload};
use crate::read_lease::{ClosedTimestamp, LeaseId, LeaseMessage, ReadLease};
use crate::ready::Message;
use base::zoo::Bug;
use base::{MonoTime, Timestamp};
use raft::StateRole;
use raft::eraftpb::MessageType;
use std::collections::BTreeMap;
use std::time::Duration;

impl Group {
    /// The lease that this follower holds or has requested. While there is one, the owner must make each entry
    /// known to readers before its acknowledgement leaves.
    pub fn read_lease(&self) -> Option<ReadLease> {
        self.read_lease
    }

    /// True unless the lease has enough time left.
    pub fn is_read_lease_due(&self, now: MonoTime) -> bool {
        self.read_lease.and_then(|lease| lease.until) < Some(now + self.config.lease / 2)
    }

    /// Asks the leader for a lease or its renewal, and to close timestamps up to `wanted`.
    pub fn request_read_lease(&mut self, wanted: Timestamp, now: MonoTime) {
        let raft = &self.node.raft;
        let follows = raft.state == StateRole::Follower && raft.leader_id != raft::INVALID_ID;
        // From the leader's first entry on, none is replaced in this term.
        if !follows || raft.raft_log.last_term() != raft.term {
            return;
        }

        let lease = self.read_lease.get_or_insert_with(|| {
            self.last_lease_id = LeaseId(now.0.max(self.last_lease_id.0 + 1));
            let from_index = raft.raft_log.last_index();
            ReadLease { id: self.last_lease_id, from_index, ..ReadLease::default() }
        });
        let request = LeaseMessage::Request { id: lease.id, sent: now.0, wanted };
        self.lease_outbox.push((raft.leader_id, request));
        self.wake(now);
    }

    /// Returns the lease, so that commits need not wait for its expiry.
    pub fn release_read_lease(&mut self) {
        if let Some(lease) = self.read_lease.take() {
            self.lease_outbox.push((self.node.raft.leader_id, LeaseMessage::Release(lease.id)));
        }
    }

    /// Grants and ends leases; it precedes [`Group::has_ready`]. The owner must publish [`Group::read_lease`] before the
    /// messages leave. `close` gets the wanted timestamp and the commit index.
    pub fn poll_read_leases(
        &mut self,
        now: MonoTime,
        close: impl FnOnce(Timestamp, u64) -> Option<ClosedTimestamp>,
    ) -> Vec<Message> {
        if let Some(lease) = &mut self.read_lease {
            lease.until.take_if(|until| *until <= now);
        }
        if self.is_leader() && self.config.grants_read_leases {
            self.review_grants(now);
            self.grant_leases(now);

            let log = &self.node.raft.raft_log;
            let close = |wanted| close(wanted, log.committed);
            self.grants.close(log.last_index(), now, &mut self.lease_outbox, close);
        }

        let stamp = self.term();
        let encode = |(to, message)| {
            let bytes = Envelope { stamp, payload: Payload::ReadLease(message) }.encode();
            Message { to, bytes, snapshot: None }
        };
        self.lease_outbox.drain(..).map(encode).collect()
    }

    pub(super) fn on_lease_message(&mut self, from: u64, message: LeaseMessage, now: MonoTime) {
        match (message, &mut self.read_lease) {
            (LeaseMessage::Request { id, sent, wanted }, _) => {
                if self.is_leader() && self.membership.contains(from) {
                    self.wake(now);
                    self.announce_commit();
                    self.grants.on_request(from, id, sent, wanted);
                }
            }
            (LeaseMessage::Release(id), _) => self.grants.on_release(from, id),

            (LeaseMessage::Grant { id, from_index, until }, Some(lease)) if lease.id == id => {
                lease.from_index = lease.from_index.max(from_index);
                lease.until = lease.until.max(Some(MonoTime(until)));
                self.lease.on_grant(now);
            }
            (LeaseMessage::Closed(closed), Some(lease)) => lease.closed = lease.closed.max(closed),
            (LeaseMessage::Closed(_), None) => {}
            (LeaseMessage::Recall(id) | LeaseMessage::Grant { id, .. }, lease) => {
                lease.take_if(|lease| lease.id == id);
                self.lease_outbox.push((from, LeaseMessage::Release(id)));
            }
        }
    }

    /// Follows each call in which the library may have raised the commit index from `before`. It counts only the
    /// quorum, so the index is taken back before anything has seen it.
    pub(super) fn limit_commit(&mut self, before: u64) {
        if !self.is_leader() || !self.config.grants_read_leases {
            return;
        }
        let limit = self.commit_limit().max(before);
        let raft = &mut self.node.raft;
        if raft.raft_log.committed <= limit {
            return;
        }

        self.is_commit_held = true;
        raft.raft_log.committed = limit;
        for message in &mut raft.msgs {
            if matches!(message.get_msg_type(), MessageType::MsgAppend | MessageType::MsgHeartbeat)
            {
                message.commit = message.commit.min(limit);
            }
        }
    }

    /// The last entry that all holders have. Those of earlier leaders are unknown.
    fn commit_limit(&self) -> u64 {
        if !self.grants.is_settled {
            return 0;
        }
        let holders = self.grants.holders().filter(|_| !Bug::CommitPassesHolder.is_planted());
        let matched = holders.filter_map(|holder| Some(self.node.raft.prs().get(holder)?.matched));
        matched.min().unwrap_or(u64::MAX)
    }

    /// Ends leases, and resumes what has waited for that.
    fn review_grants(&mut self, now: MonoTime) {
        self.grants.is_settled = self.lease.is_settled(now);
        let raft = &mut self.node.raft;
        if self.grants.has_holders() {
            let indexes = (raft.raft_log.last_index(), raft.mut_prs().maximal_committed_index().0);
            let matched = |replica| Some(raft.prs().get(replica)?.matched);
            self.grants.review(indexes, matched, now, &mut self.lease_outbox);
        }

        let before = raft.raft_log.committed;
        if std::mem::take(&mut self.is_commit_held) && raft.maybe_commit() {
            self.limit_commit(before);
            if self.node.raft.raft_log.committed > before {
                self.node.raft.bcast_append();
            }
        }

        if !self.grants.has_holders()
            && let Some(successor) = self.grants.successor.take()
        {
            // The caller sees a failure in the status.
            let _ = self.transfer(successor, now);
        }
    }

    /// Grants leases that end before any other leader can serve.
    fn grant_leases(&mut self, now: MonoTime) {
        let (raft, grants) = (&self.node.raft, &mut self.grants);
        if !grants.has_requests() || grants.successor.is_some() || !raft.commit_to_current_term() {
            return;
        }

        // A distant holder would have little left of the leader's own lease. But it hears the leader before it uses a grant.
        let (own, lease, mut has_granted) = (self.config.replica, self.config.lease, false);
        let length = |holder: u64, is_distant: bool| {
            let contacts = [own, if is_distant { holder } else { own }];
            let until = self.lease.view_with(contacts, &self.membership).until;

            // Expiry is noticed at a tick, and should still stall commits less than an election.
            let length = Some(until.since(now).min(lease * 4 / 5)).filter(|own| *own >= lease / 4);
            has_granted |= length.is_some();
            length
        };
        let matched = |replica| Some(raft.prs().get(replica)?.matched);
        grants.grant((raft.raft_log.committed, length), matched, now, &mut self.lease_outbox);
        if has_granted {
            self.lease.on_grant(now);
        }
    }

    /// The usual round trips to the replicas whose distance commits put up with, so that they can serve reads.
    pub fn set_distances(&mut self, distances: BTreeMap<u64, Duration>) {
        self.grants.distances = distances;
    }
}
