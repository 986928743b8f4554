//! Claims: which fences the sessions of this process hold, or are about to take.
//!
//! The row of a lock may outlive its use: its session is cancelled or cut off, its process killed.
//! **Anyone may remove an owner from the row, if the owner has no claim while the row is locked**: its
//! process says so, or has lost its lease. An owner makes its claim before it writes the row, and always
//! writes it, so a claim that comes later fails the commit of the removal.

use super::Catalog;
use base::Key;
use base::meta_api::LeaseEpoch;
use parking_lot::Mutex;
use schema::FenceOwner;
use std::collections::BTreeMap;
use std::sync::Arc;

/// How many claims each session has on each lock.
pub(super) type Claims = Mutex<BTreeMap<(FenceOwner, Key), usize>>;

/// A session's claim on a lock. It ends when this is dropped.
pub struct Claim {
    all: Arc<Claims>,
    id: (FenceOwner, Key),
    epoch: LeaseEpoch,
}

impl Claim {
    /// The epoch of the lease in which it was made. In a later one others may have the lock.
    pub fn epoch(&self) -> LeaseEpoch {
        self.epoch
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut all = self.all.lock();
        if let Some(count) = all.get_mut(&self.id) {
            *count -= 1;
            if *count == 0 {
                all.remove(&self.id);
            }
        }
    }
}

impl Catalog {
    /// Claims the lock with this name for a session of this process.
    pub(crate) fn claim(&self, owner: FenceOwner, lock: Key) -> Claim {
        let id = (owner, lock);
        *self.claims.lock().entry(id.clone()).or_default() += 1;
        Claim { all: self.claims.clone(), id, epoch: self.lease_epoch() }
    }

    /// False when a session of this node neither claims the lock nor can commit anything under it any more.
    pub async fn is_claimed(&self, owner: FenceOwner, lock: Key) -> bool {
        let is_claimed = self.claims.lock().contains_key(&(owner, lock));
        is_claimed || self.client.settle_commits().await.is_err()
    }

    /// The same, negated, for a session of any node. Without an answer the owner may still be at work.
    pub(crate) async fn is_abandoned(&self, owner: FenceOwner, lock: Key) -> bool {
        if owner.node == self.client.node() {
            return !self.is_claimed(owner, lock).await;
        }
        match self.broadcast.is_claimed(owner, lock).await {
            Some(is_claimed) => !is_claimed,
            None => self.client.revoke_lease(owner.node).await.unwrap_or(false),
        }
    }
}
