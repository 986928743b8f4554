//! The lease of this process, as its commits need it
//! (`docs/design/transactions.md#node-leases`).
//!
//! A transaction may rest on a right that others take away from a silent node: a pin on a table's
//! definition, a fence, an advisory lock. **It commits at or below a deadline that meta has granted in
//! the epoch in which it got the right.** Whoever takes the right away reads above that deadline, so it
//! sees the commit or prevents it, wherever this process pauses.

use crate::client::{Core, TxnClient};
use crate::meta_client::mismatch;
use base::meta_api::{
    LEASE_DURATION, LEASE_HORIZON, LeaseEpoch, LeaseGrant, MetaRequest, MetaResponse,
};
use base::zoo::Bug;
use base::{KvError, KvResult, MonoTime, NodeId, Timestamp};
use parking_lot::RwLock;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two looks whether the oracle has passed a deadline.
const SETTLE_POLL: Duration = Duration::from_millis(50);

/// The lease ends so much earlier here than at meta, whose clock may run faster.
const DRIFT_MARGIN: Duration = Duration::from_millis(500);

/// What the process knows of its lease.
#[derive(Default)]
pub(crate) struct Lease(RwLock<State>);

#[derive(Default)]
struct State {
    /// The grant with the latest deadline.
    grant: Option<LeaseGrant>,
    /// The deadline of this process's first grant.
    first_deadline: Option<Timestamp>,
    /// Its epoch is not revoked before this.
    until: MonoTime,
    /// Commits that no caller waits for may still arrive up to here.
    unsettled: Option<Timestamp>,
    /// Each commit with a deadline has a clone, until its outcome is known or noted as unsettled.
    commits: Arc<()>,
    /// The process stops, and nothing may rest on the lease any more.
    is_closed: bool,
}

impl State {
    fn open_grant(&self) -> Option<LeaseGrant> {
        self.grant.filter(|_| !self.is_closed)
    }
}

impl Lease {
    pub(crate) fn epoch(&self) -> Option<LeaseEpoch> {
        self.0.read().grant.map(|grant| grant.epoch)
    }

    /// True if an epoch has certainly not been revoked by now.
    pub(crate) fn lasts(&self, epoch: LeaseEpoch, now: MonoTime) -> bool {
        let state = self.0.read();
        state.open_grant().is_some_and(|grant| grant.epoch == epoch) && now < state.until
    }

    /// True if every draw after the revocation of an epoch lies above this timestamp.
    pub(crate) fn reaches(&self, epoch: LeaseEpoch, ts: Timestamp) -> bool {
        self.0.read().open_grant().is_some_and(|grant| grant.epoch == epoch && ts <= grant.deadline)
    }

    /// The latest deadline, which tells the oracle's time within a few seconds.
    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        self.0.read().grant.map(|grant| grant.deadline)
    }

    /// True if no commit of unknown outcome can happen above this timestamp.
    pub(crate) fn is_settled_at(&self, ts: Timestamp) -> bool {
        self.0.read().unsettled.is_none_or(|deadline| deadline <= ts)
            || Bug::UnknownOutcomeNotAwaited.is_planted()
    }

    /// Records that a commit with this deadline has ended without a known outcome.
    pub(crate) fn note_unsettled(&self, deadline: Timestamp) {
        let mut state = self.0.write();
        state.unsettled = state.unsettled.max(Some(deadline));
    }
}

impl Core {
    pub(crate) async fn renew_lease(&self) -> KvResult<LeaseGrant> {
        let (node, sent) = (self.env.transport.local_node(), self.env.clock.now());
        let MetaResponse::Lease(grant) = self.meta.call(MetaRequest::RenewLease { node }).await?
        else {
            return Err(mismatch("the renewal of a lease"));
        };

        let mut state = self.lease.0.write();
        if state.grant.is_none() {
            state.first_deadline = Some(grant.deadline);

            // Requests of the node's last process may still be on their way.
            state.unsettled = state.unsettled.max(Some(grant.earlier_deadline));
        }
        if state.grant.is_none_or(|known| known.deadline < grant.deadline) {
            state.grant = Some(grant);
            state.until = sent + (LEASE_DURATION - DRIFT_MARGIN);
        }
        Ok(grant)
    }

    /// A deadline at or above `needed` that was granted in this epoch. `needed` is at most a little
    /// ahead of a draw. The lease is not returned before the second value is dropped.
    pub(crate) async fn lease_deadline(
        &self,
        epoch: LeaseEpoch,
        needed: Timestamp,
    ) -> KvResult<(Timestamp, Arc<()>)> {
        let (known, commit) = {
            let state = self.lease.0.read();
            if state.is_closed {
                return Err(KvError::LeaseRevoked);
            }
            (state.grant, state.commits.clone())
        };

        let grant = match known.filter(|known| known.deadline >= needed) {
            Some(known) => known,
            // After a pause or an election of meta. The epoch goes on unless another node has ended it.
            None => self.renew_lease().await?,
        };
        if grant.epoch != epoch {
            return Err(KvError::LeaseRevoked);
        }
        assert!(
            grant.deadline >= needed,
            "a new lease ends at {}, before {needed}",
            grant.deadline
        );
        Ok((grant.deadline, commit))
    }
}

impl TxnClient {
    /// Renews the lease of this node.
    pub async fn renew_lease(&self) -> KvResult<LeaseGrant> {
        self.core.renew_lease().await
    }

    /// False if an earlier process of this node may have served after this timestamp.
    pub fn has_served_since(&self, at: Timestamp) -> bool {
        self.core.lease.0.read().first_deadline.is_some_and(|first| first <= at.plus(LEASE_HORIZON))
    }

    /// Gives the lease back for good, once no commit that rests on it can arrive. `life`: the number of this start.
    pub async fn return_lease(&self, life: u64) -> KvResult<()> {
        let lease = &self.core.lease.0;
        lease.write().is_closed = true;
        while Arc::get_mut(&mut lease.write().commits).is_none()
            && !Bug::LeaseReturnedEarly.is_planted()
        {
            self.clock().sleep(SETTLE_POLL).await;
        }

        self.settle_commits().await?;
        self.meta(MetaRequest::ReturnLease { node: self.node(), life }).await.map(drop)
    }

    /// Revokes the lease of another node, if it has run out: see [`MetaResponse::Revoked`].
    pub async fn revoke_lease(&self, node: NodeId) -> KvResult<bool> {
        match self.meta(MetaRequest::RevokeLease { node }).await? {
            MetaResponse::Revoked(is_revoked) => Ok(is_revoked),
            _ => Err(mismatch("the revocation of a lease")),
        }
    }

    /// Waits until every commit of this node that has ended with an unknown outcome lies below all later
    /// draws, if it happens at all. Only then may others have what it has rested on.
    pub async fn settle_commits(&self) -> KvResult<()> {
        let lease = &self.core.lease.0;
        if lease.read().grant.is_none() {
            self.renew_lease().await?;
        }
        let unsettled = lease.read().unsettled;
        let Some(deadline) = unsettled.filter(|_| !Bug::UnknownOutcomeNotAwaited.is_planted())
        else {
            return Ok(());
        };

        while self.now().await? <= deadline {
            self.clock().sleep(SETTLE_POLL).await;
        }
        lease.write().unsettled.take_if(|latest| *latest == deadline);
        Ok(())
    }
}
