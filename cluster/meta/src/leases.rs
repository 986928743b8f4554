//! The leases of the nodes that serve SQL, as the leader of one term knows them
//! (`docs/design/transactions.md#node-leases`).
//!
//! **An epoch ends only after the oracle has passed every deadline that was granted in it.** Grants are not
//! replicated. Each rests on a draw, so those of earlier leaders end at most [`LEASE_HORIZON`] behind
//! the first timestamp of this term. Revocations are replicated. Only a node that returns its lease ends it earlier.

use base::meta_api::{LEASE_DURATION, LEASE_HORIZON, LeaseEpoch};
use base::zoo::Bug;
use base::{MonoTime, NodeId, Timestamp};
use std::collections::BTreeMap;

/// The leases of all nodes.
#[derive(Debug, Default)]
pub(crate) struct Leases {
    /// What an earlier leader may have granted to any node.
    inherited: Lease,
    nodes: BTreeMap<NodeId, Lease>,
}

/// The lease of one node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lease {
    /// The highest deadline that was granted.
    pub(crate) deadline: Timestamp,
    /// The epoch that the last revocation of this term has begun. The log may not have it yet.
    pub(crate) epoch: LeaseEpoch,
    renewed: MonoTime,
    /// Nothing was granted since the last revocation.
    is_revoked: bool,
    /// The node has given the last grant back.
    is_returned: bool,
}

impl Leases {
    /// Starts a term. Earlier leaders have drawn no timestamp at or above `from`.
    pub(crate) fn start(from: Timestamp, now: MonoTime) -> Leases {
        let deadline = from.plus(LEASE_HORIZON);
        let inherited = Lease { deadline, renewed: now, ..Lease::default() };
        Leases { inherited, nodes: BTreeMap::new() }
    }

    /// Grants a node this deadline. Returns the lease as it was before.
    pub(crate) fn renew(&mut self, node: NodeId, deadline: Timestamp, now: MonoTime) -> Lease {
        let lease = self.nodes.entry(node).or_insert(self.inherited);
        let before = *lease;
        lease.deadline = lease.deadline.max(deadline);
        (lease.renewed, lease.is_revoked, lease.is_returned) = (now, false, false);
        before
    }

    /// The node begins no statement any more, and none of its commits can still arrive.
    pub(crate) fn take_back(&mut self, node: NodeId) {
        let lease = self.nodes.entry(node).or_insert(self.inherited);
        (lease.deadline, lease.is_returned) = (Timestamp::ZERO, true);
    }

    /// True while the node may begin statements.
    pub(crate) fn is_running(&self, node: NodeId, now: MonoTime) -> bool {
        let lease = self.nodes.get(&node).unwrap_or(&self.inherited);
        !lease.is_returned && now.since(lease.renewed) < LEASE_DURATION
    }

    /// Ends the epoch of a lease that has run out, and returns the next one. `drawn` is a fresh draw. It
    /// names the new epoch, so that none is named twice even if a revocation never reaches the log.
    pub(crate) fn revoke(
        &mut self,
        node: NodeId,
        drawn: Timestamp,
        now: MonoTime,
    ) -> Option<LeaseEpoch> {
        let is_running = self.is_running(node, now);
        let lease = self.nodes.entry(node).or_insert(self.inherited);
        if !lease.is_revoked {
            let is_over = drawn > lease.deadline && !is_running;
            if !is_over && !Bug::EarlyRevocation.is_planted() {
                return None;
            }
            (lease.epoch, lease.is_revoked) = (LeaseEpoch(drawn), true);
        }
        Some(lease.epoch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    const NODE: NodeId = NodeId(2);

    fn at(seconds: u64) -> (Timestamp, MonoTime) {
        let time = Duration::from_secs(seconds);
        (Timestamp::ZERO.plus(time), MonoTime::default() + time)
    }

    #[test]
    fn both_clocks_must_have_passed_the_lease() {
        let mut leases = Leases::start(at(0).0, at(0).1);
        leases.renew(NODE, at(13).0, at(10).1);
        assert_eq!(leases.revoke(NODE, at(13).0, at(20).1), None, "commits may still arrive");
        assert_eq!(leases.revoke(NODE, at(20).0, at(14).1), None, "statements may still begin");
        assert_eq!(leases.revoke(NODE, at(14).0, at(15).1), Some(LeaseEpoch(at(14).0)));
    }

    #[test]
    fn a_new_leader_honours_what_the_last_one_may_have_granted() {
        let mut leases = Leases::start(at(100).0, at(0).1);
        assert_eq!(leases.revoke(NODE, at(103).0, at(9).1), None);
        assert_eq!(leases.renew(NODE, at(104).0, at(9).1).deadline, at(103).0);
    }

    #[test]
    fn a_returned_lease_is_revoked_at_once_and_the_next_one_is_not() {
        let mut leases = Leases::start(at(0).0, at(0).1);
        leases.renew(NODE, at(4).0, at(1).1);
        leases.take_back(NODE);
        assert_eq!(leases.revoke(NODE, at(2).0, at(2).1), Some(LeaseEpoch(at(2).0)));

        leases.renew(NODE, at(6).0, at(3).1);
        assert_eq!(leases.revoke(NODE, at(7).0, at(7).1), None);
    }

    #[test]
    fn each_return_needs_another_revocation() {
        let mut leases = Leases::start(at(0).0, at(0).1);
        let first = leases.revoke(NODE, at(6).0, at(6).1);
        assert_eq!(leases.revoke(NODE, at(7).0, at(7).1), first);

        assert_eq!(Some(leases.renew(NODE, at(11).0, at(8).1).epoch), first);
        assert_eq!(leases.revoke(NODE, at(9).0, at(9).1), None);
        assert!(leases.revoke(NODE, at(20).0, at(20).1) > first);
    }
}
