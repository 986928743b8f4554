//! Until when this process may serve without hearing from the cluster.
//!
//! The lease has a request of its own, apart from the heartbeat: it waits neither for the node's
//! statistics nor for the reports of its ranges.

use super::Catalog;
use crate::CatalogError;
use base::Timestamp;
use base::meta_api::{LEASE_DURATION, LeaseEpoch};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// Time between two renewals.
const RENEW_EVERY: Duration = Duration::from_secs(1);

/// Pause between looks at a lease that has run out, and after a renewal that has failed.
const LEASE_POLL: Duration = Duration::from_millis(50);

/// The last grant whose version of the catalog the process has adopted.
#[derive(Default)]
pub(super) struct Lease {
    /// Monotonic time up to which statements may begin.
    until: AtomicU64,
    epoch: AtomicU64,
    is_returned: AtomicBool,
}

impl Catalog {
    /// Renews the lease until the process ends. Even the only process that serves SQL needs one: it may
    /// be cut off when another one joins. `on_revoked` is called when an epoch has ended, before statements
    /// begin again. `report` hears of each attempt.
    pub async fn keep_lease(
        &self,
        on_revoked: impl Fn(),
        report: impl Fn(Result<(), CatalogError>),
    ) {
        loop {
            let begun = self.clock.now();
            if self.lease.is_returned.load(Ordering::SeqCst) {
                return std::future::pending().await;
            }

            let outcome = self.renew_lease(&on_revoked).await;
            let pause = match outcome {
                Ok(()) => RENEW_EVERY.saturating_sub(self.clock.now().since(begun)),
                Err(_) => LEASE_POLL,
            };
            report(outcome);
            self.clock.sleep(pause).await;
        }
    }

    async fn renew_lease(&self, on_revoked: impl Fn()) -> Result<(), CatalogError> {
        // Count from the time of sending: the answer may be on its way for long.
        let sent = self.clock.now();
        let grant = self.client.renew_lease().await?;

        // First the version: what is pinned in a new epoch must know the fences that were set in between.
        self.adopt(grant.catalog_version, None).await?;

        // A restart loses the unlogged fences without ending the epoch.
        let is_first = self.lease.until.load(Ordering::Acquire) == 0;
        if is_first || self.lease_epoch() != grant.epoch {
            self.recover_unlogged().await?;
        }
        self.client.learn_read_leases(grant.epoch).await?;
        let LeaseEpoch(Timestamp(epoch)) = grant.epoch;
        if self.lease.epoch.swap(epoch, Ordering::SeqCst) != epoch {
            on_revoked();
        }
        self.lease.until.store((sent + LEASE_DURATION).0, Ordering::Release);
        Ok(())
    }

    /// Ends the lease for good, so that no other process waits for this one. `life`: the number of this start.
    pub async fn return_lease(&self, life: u64) -> Result<(), CatalogError> {
        self.lease.is_returned.store(true, Ordering::SeqCst);
        Ok(self.client.return_lease(life).await?)
    }

    /// The epoch in which pins and claims are made now.
    pub fn lease_epoch(&self) -> LeaseEpoch {
        LeaseEpoch(Timestamp(self.lease.epoch.load(Ordering::SeqCst)))
    }

    /// May statements run under the current version? Else the process is cut off from the cluster.
    pub fn has_lease(&self) -> bool {
        // The process itself may not know what it has changed. Others are kept out by the fence of the change, but not
        // the session that has made it: its next rows would be missing in a new index.
        self.unpublished.load(Ordering::Acquire) == 0
            && !self.lease.is_returned.load(Ordering::SeqCst)
            && self.clock.now().0 < self.lease.until.load(Ordering::Acquire)
    }

    /// Waits until statements may run again; false when that takes longer than `patience`.
    pub async fn wait_for_lease(&self, patience: Duration) -> bool {
        let begun = self.clock.now();
        while !self.has_lease() {
            if self.clock.now().since(begun) >= patience {
                return false;
            }
            self.clock.sleep(LEASE_POLL).await;
        }
        true
    }
}
