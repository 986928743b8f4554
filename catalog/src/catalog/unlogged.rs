//! Fences on idle tables that live in the memory of all SQL processes (`docs/design/catalog.md#unlogged-fences`).
//!
//! Each depends on its transaction's first fence, the *anchor*, which has a row. **A process whose lease lets it commit
//! knows every granted unlogged fence, until it loads a catalog without the anchor or the owner withdraws the fence.**

use super::Catalog;
use super::drain::Drain;
use super::load::LoadedCatalog;
use crate::CatalogError;
use base::meta_api::NodeStatus;
use base::zoo::Bug;
use base::{KvError, NodeId};
use bincode::{Decode, Encode};
use futures::future::join_all;
use schema::map::Map;
use schema::{Fence, FenceOwner, Oid, TableLock};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A fence without a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct UnloggedFence {
    pub table: Oid,
    pub anchor: Oid,
    /// The fields of its [`FenceOwner`].
    owner: (NodeId, u64, u64),
    lock: u8,
    /// Unique in the owner's process, so that a late withdrawal removes no later fence.
    serial: u64,
}

impl UnloggedFence {
    pub fn fence(&self) -> Fence {
        let (node, session, process_started) = self.owner;
        let lock = TableLock::of_number(self.lock).unwrap_or(TableLock::AccessExclusive);
        Fence { owner: FenceOwner { node, session, process_started }, lock }
    }
}

/// The answer lists the fences that were accepted, or those that were asked for.
#[derive(Clone, Debug, Encode, Decode)]
pub enum FenceRequest {
    /// All are accepted, or none.
    Offer(Vec<UnloggedFence>),
    Withdraw(Vec<UnloggedFence>),
    /// Asks for those of the receiver's own sessions.
    List,
}

/// The fences that a process knows. Copies are cheap.
#[derive(Clone, Default)]
pub(super) struct KnownFences {
    pub(super) logged: Map<Oid, Vec<Fence>>,
    unlogged: Map<UnloggedFence, ()>,
    /// Both kinds. The unlogged ones never wait, so they stand first.
    pub(super) queues: Map<Oid, Vec<Fence>>,
}

impl KnownFences {
    /// With other rows, and without the unlogged fences whose anchors are gone.
    pub(super) fn with_logged(&self, logged: Map<Oid, Vec<Fence>>) -> KnownFences {
        if logged == self.logged {
            return self.clone();
        }
        let mut next = KnownFences { queues: logged.clone(), logged, unlogged: Map::default() };
        self.unlogged().for_each(|fence| next.add(fence));
        next
    }

    /// The tables whose fences depend on one of these anchors.
    pub(super) fn anchored_at(&self, anchors: &BTreeSet<Oid>) -> Vec<Oid> {
        if anchors.is_empty() {
            return Vec::new();
        }
        self.unlogged().filter(|own| anchors.contains(&own.anchor)).map(|own| own.table).collect()
    }

    fn unlogged(&self) -> impl Iterator<Item = UnloggedFence> {
        self.unlogged.iter().map(|(fence, ())| *fence)
    }

    fn unlogged_on(&self, table: Oid) -> Vec<UnloggedFence> {
        let rest = self.unlogged.from(|own| own.table.cmp(&table));
        rest.map(|(own, ())| *own).take_while(|own| own.table == table).collect()
    }

    fn has_anchor(&self, unlogged: &UnloggedFence) -> bool {
        let mut row = self.logged.get(&unlogged.anchor).into_iter().flatten();
        row.any(|fence| fence.owner == unlogged.fence().owner)
    }

    fn add(&mut self, unlogged: UnloggedFence) {
        if self.has_anchor(&unlogged) {
            self.unlogged.insert(unlogged, ());
            self.requeue(unlogged.table);
        }
    }

    fn remove(&mut self, unlogged: &UnloggedFence) {
        if self.unlogged.remove(unlogged).is_some() {
            self.requeue(unlogged.table);
        }
    }

    fn requeue(&mut self, table: Oid) {
        // A fence that has got a row keeps its place there.
        let row = self.logged.get(&table).cloned().unwrap_or_default();
        let unlogged = self.unlogged_on(table).into_iter().map(|own| own.fence());
        let mut queue: Vec<Fence> = unlogged.filter(|own| !row.contains(own)).collect();
        queue.extend(row);
        match queue.is_empty() {
            true => drop(self.queues.remove(&table)),
            false => self.queues.insert(table, queue),
        }
    }
}

impl Catalog {
    /// A fence to be offered. The owner's fence of `anchor` is granted, and goes with its commit.
    pub fn new_unlogged(&self, table: Oid, anchor: Oid, fence: Fence) -> UnloggedFence {
        let FenceOwner { node, session, process_started } = fence.owner;
        let serial = self.fence_serial.fetch_add(1, Ordering::Relaxed);
        let (owner, lock) = ((node, session, process_started), fence.lock.number());
        UnloggedFence { table, anchor, owner, lock, serial }
    }

    pub fn unlogged_on(&self, table: Oid) -> Vec<UnloggedFence> {
        self.current.read().fences.unlogged_on(table)
    }

    /// True if every process has accepted the fences or has no lease. Otherwise the owner has to withdraw them.
    pub async fn offer_unlogged(&self, fences: &[UnloggedFence]) -> Result<bool, CatalogError> {
        // Here first: a process that starts meanwhile is either listed, or finds them when it asks.
        if !self.accept_unlogged(fences).await? {
            return Ok(false);
        }

        let mut offers = Vec::new();
        for node in self.other_proxies().await? {
            offers.push(self.offer_to(node, fences));
        }
        Ok(join_all(offers).await.into_iter().all(|is_accepted| is_accepted))
    }

    async fn offer_to(&self, status: NodeStatus, fences: &[UnloggedFence]) -> bool {
        let node = status.descriptor.node;
        if !status.is_live {
            return self.client.revoke_lease(node).await.unwrap_or(false);
        }
        let answer = self.broadcast.unlogged_fences(node, FenceRequest::Offer(fences.to_vec()));
        answer.await.is_some_and(|accepted| accepted == fences)
    }

    /// Removes fences under which nothing will be committed. A process that misses this finds them abandoned.
    pub async fn withdraw_unlogged(&self, fences: &[UnloggedFence]) {
        self.forget_unlogged(fences).await;
        let mut calls = Vec::new();
        for node in self.other_proxies().await.unwrap_or_default() {
            if node.is_live {
                let request = FenceRequest::Withdraw(fences.to_vec());
                calls.push(self.broadcast.unlogged_fences(node.descriptor.node, request));
            }
        }
        join_all(calls).await;
    }

    /// The same in this process alone.
    pub async fn forget_unlogged(&self, fences: &[UnloggedFence]) {
        self.change_fences(|known| fences.iter().for_each(|fence| known.remove(fence))).await;
    }

    /// Serves a request of another process.
    pub async fn answer_for_fences(
        &self,
        request: FenceRequest,
    ) -> Result<Vec<UnloggedFence>, CatalogError> {
        match request {
            FenceRequest::Offer(fences) => {
                Ok(if self.accept_unlogged(&fences).await? { fences } else { Vec::new() })
            }
            FenceRequest::Withdraw(fences) => {
                self.forget_unlogged(&fences).await;
                Ok(Vec::new())
            }
            FenceRequest::List => {
                // An earlier life of this process may have committed under fences that are lost.
                self.client.settle_commits().await?;
                let known = self.current.read().fences.clone();
                Ok(known.unlogged().filter(|own| own.owner.0 == self.client.node()).collect())
            }
        }
    }

    /// Adds the fences unless one of their tables is in use or fenced by another session.
    async fn accept_unlogged(&self, fences: &[UnloggedFence]) -> Result<bool, CatalogError> {
        let accept = |known: &mut KnownFences| {
            let are_idle = fences.iter().all(|own| {
                let Fence { owner, lock } = own.fence();
                known.has_anchor(own)
                    && known
                        .queues
                        .get(&own.table)
                        .into_iter()
                        .flatten()
                        .all(|other| other.owner == owner)
                    && !self.is_in_use(Drain { table: own.table, lock })
            });
            if are_idle {
                fences.iter().for_each(|own| known.add(*own));
            }
            are_idle
        };
        let is_accepted = self.change_fences(accept).await;

        // A pin also goes when the outcome of its commit is unknown.
        self.client.settle_commits().await?;
        Ok(is_accepted)
    }

    /// Before the first lease and each new epoch: fetches what this process has missed from the owners of possible anchors.
    pub(super) async fn recover_unlogged(&self) -> Result<(), CatalogError> {
        let mut nodes = BTreeSet::new();
        for (_, row) in &self.current.read().fences.logged {
            let anchors = row.iter().filter(|own| own.lock.is_alone() && !own.owner.is_prepared());
            nodes.extend(anchors.map(|own| own.owner.node));
        }
        nodes.remove(&self.client.node());
        if nodes.is_empty() || Bug::UnloggedFencesLost.is_planted() {
            return Ok(());
        }

        let mut fences = Vec::new();
        for node in nodes {
            if self.client.revoke_lease(node).await? {
                continue;
            }
            let answer = self.broadcast.unlogged_fences(node, FenceRequest::List).await;
            let silent =
                || KvError::Unavailable(format!("{node} does not tell of its table locks"));
            fences.extend(answer.ok_or_else(silent)?);
        }

        // An owner may have committed since, and ended before it could say so.
        self.reload().await?;
        self.change_fences(|known| fences.into_iter().for_each(|own| known.add(own))).await;
        Ok(())
    }

    /// No load runs and no pin is made meanwhile.
    async fn change_fences<T>(&self, change: impl FnOnce(&mut KnownFences) -> T) -> T {
        let _no_load = self.log.lock().await;
        let mut current = self.current.write();
        let LoadedCatalog { snapshot, fences, .. } = &mut *current;
        let answer = change(fences);
        if !fences.queues.is_copy_of(snapshot.fences()) {
            let next = Arc::new(snapshot.next([]).with_fences(fences.queues.clone()));
            self.wake_fence_waiters(snapshot, &next);
            *snapshot = next;
            self.current_id.store(snapshot.id(), Ordering::Release);
        }
        answer
    }
}
