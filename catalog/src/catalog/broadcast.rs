//! How a process tells the others what has changed in the catalog, and asks them who uses it.
//!
//! **No statement starts with an old catalog version after a newer one has been announced.** Four
//! steps guarantee this, in this order:
//!
//! 1. A process serves SQL only while it has a lease, which it takes only after it has adopted the
//!    version that meta's grant names.
//! 2. A change is first written into a cluster setting. From then on grants name this version or a
//!    later one.
//! 3. Only then is meta asked which processes serve SQL. One that meta considers dead has no lease.
//! 4. The living processes are told directly, which usually takes milliseconds. If one does not
//!    answer, this waits until its lease must have ended.
//!
//! Across regions the processes are also told while step 2 runs. One that has adopted the change then is not told again: it
//! never goes back, and after a restart it loads the latest version.
//!
//! A drain needs more of each process: its answer, or the revocation of its lease.

use super::Catalog;
use super::drain::Drain;
use super::excerpt::Excerpt;
use super::pin::Pin;
use super::unlogged::{FenceRequest, UnloggedFence};
use crate::advisory::{Answer, Question};
use crate::{CatalogChanges, CatalogError, changes};
use base::meta_api::{CATALOG_VERSION, LEASE_DURATION, MetaRequest, NodeStatus};
use base::session_wait::SessionWait;
use base::{BoxFuture, Key, KvResult, MonoTime, NodeId, Timestamp};
use futures::FutureExt;
use futures::future::{Either, Shared, join, join_all, select, try_join_all};
use schema::FenceOwner;
use schema::descriptor::Oid;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use txn::Txn;

/// Pause before a change that could not be made known is announced again.
const PUBLISH_AGAIN: Duration = Duration::from_millis(500);

/// Pause before a process that has not answered is asked again, and between looks at its lease.
const ASK_AGAIN: Duration = Duration::from_millis(250);

/// The answer of a process that was told before meta has named it.
type EarlyAnswer = Shared<BoxFuture<'static, bool>>;

/// Reaches the other processes. `node` implements it.
pub trait CatalogBroadcast: Send + Sync {
    /// Makes another process call [`Catalog::adopt`]. True when it has; false after an error or a timeout.
    fn adopt(
        &self,
        node: NodeId,
        at: Timestamp,
        drain: Option<Drain>,
        excerpt: Option<Excerpt>,
    ) -> BoxFuture<'static, bool>;

    /// What [`Catalog::is_claimed`] answers on the owner's node; `None` if that is silent.
    fn is_claimed(&self, owner: FenceOwner, lock: Key) -> BoxFuture<'static, Option<bool>>;

    /// What [`Catalog::answer_for_fences`] gives on another node; `None` if that is silent.
    fn unlogged_fences(
        &self,
        node: NodeId,
        request: FenceRequest,
    ) -> BoxFuture<'static, Option<Vec<UnloggedFence>>>;

    /// What [`crate::advisory::answer`] gives on another node; `None` if that is silent.
    fn ask_for_advisory(
        &self,
        node: NodeId,
        question: Question,
    ) -> BoxFuture<'static, Option<Answer>>;

    /// Tells every other live process that serves SQL that there are new notifications. A process
    /// that does not hear of it finds them by itself, a little later.
    fn announce_notifications(&self) -> BoxFuture<'static, ()>;

    /// The sessions of the other processes that wait. A process that does not answer is left out.
    fn waits(&self) -> BoxFuture<'static, Vec<SessionWait>>;

    /// How many sessions the other processes have in a database; `end` tells them to end.
    fn sessions_in(&self, database: Oid, end: bool) -> BoxFuture<'static, KvResult<usize>>;

    /// The transactions of the other processes that a statement does not see that reads at `at`. For each process: the
    /// first number of which it cannot tell, and those that had not committed. The records of commits stand in for the dead.
    /// That number is 0 if a process may have died or started since `at`, so that a commit without a record may be missing.
    fn transactions(&self, at: Timestamp) -> BoxFuture<'static, KvResult<Vec<(u64, Vec<u64>)>>>;
}

impl Catalog {
    /// Adopts a change here and everywhere else. `Err` means that some process could not be
    /// reached and might still work under the old version.
    pub async fn announce(&self, at: Timestamp, drain: Option<Drain>) -> Result<(), CatalogError> {
        self.announce_drains(at, drain.as_slice()).await
    }

    /// The same with any number of drains. `at` was drawn a moment ago.
    #[inline(never)]
    pub fn announce_drains<'a>(
        &'a self,
        at: Timestamp,
        drains: &'a [Drain],
    ) -> BoxFuture<'a, Result<(), CatalogError>> {
        Box::pin(async move {
            // Sessions elsewhere could not pass a fence that waits here ([`Catalog::pin_ahead`]), so they are told later.
            if drains.iter().any(|drain| self.is_in_use(*drain)) {
                self.adopt_here(at, drains).await?;
                return Ok(self.tell_others(at, drains).await?);
            }

            let (here, elsewhere) =
                join(self.adopt_here(at, drains), self.tell_others(at, drains)).await;
            here?;
            Ok(elsewhere?)
        })
    }

    async fn adopt_here(&self, at: Timestamp, drains: &[Drain]) -> Result<(), CatalogError> {
        self.load_recent(at).await?;
        for drain in drains {
            self.adopt(at, Some(*drain)).await?;
        }
        Ok(())
    }

    async fn tell_others(&self, at: Timestamp, drains: &[Drain]) -> KvResult<()> {
        let drains: Vec<Option<Drain>> = match drains {
            [] => vec![None],
            _ => drains.iter().copied().map(Some).collect(),
        };
        let (early, noted, mut others) = self.begin_telling(at, drains[0]).await?;
        others.retain(|node| self.is_other_proxy(node));

        let mut calls = Vec::new();
        for node in &others {
            let mut early = early.get(&node.descriptor.node).cloned();
            calls.extend(
                drains.iter().map(|drain| self.tell(node, (at, *drain), noted, early.take())),
            );
        }
        try_join_all(calls).await.map(|_| ())
    }

    /// Steps 2 and 3. Returns the early answers, the end of step 2, and all nodes.
    async fn begin_telling(
        &self,
        at: Timestamp,
        drain: Option<Drain>,
    ) -> KvResult<(BTreeMap<NodeId, EarlyAnswer>, MonoTime, Vec<NodeStatus>)> {
        let tell_early = async {
            let nodes = self.client.peers_with_regions();
            let excerpt = if nodes.is_empty() { None } else { self.excerpt(at).await };
            let ask = |node| {
                let answer = self.broadcast.adopt(node, at, drain, excerpt.clone()).shared();
                self.clock.spawn(Box::pin(answer.clone().map(drop)));
                (node, answer)
            };
            self.announced.fetch_max(at.0, Ordering::AcqRel);
            nodes.into_iter().map(ask).collect()
        };

        let list = async {
            self.raise_version(at).await?;
            KvResult::Ok((self.clock.now(), self.client.nodes().await?))
        };
        let (early, listed) = join(tell_early, list).await;
        listed.map(|(noted, all)| (early, noted, all))
    }

    /// Every lease that begins afterwards includes the change.
    async fn raise_version(&self, at: Timestamp) -> KvResult<()> {
        let value = Some(at.0.to_le_bytes().to_vec().into());
        self.client
            .meta(MetaRequest::SetSetting { name: CATALOG_VERSION.into(), value })
            .await
            .map(drop)
    }

    /// The other nodes that serve SQL, also the dead ones.
    pub(super) async fn other_proxies(&self) -> KvResult<Vec<NodeStatus>> {
        let mut nodes = self.client.nodes().await?;
        nodes.retain(|node| self.is_other_proxy(node));
        Ok(nodes)
    }

    fn is_other_proxy(&self, node: &NodeStatus) -> bool {
        node.descriptor.is_proxy && node.descriptor.node != self.client.node()
    }

    /// Returns when another process has adopted a change, or can do nothing more without it.
    async fn tell(
        &self,
        status: &NodeStatus,
        (at, drain): (Timestamp, Option<Drain>),
        noted: MonoTime,
        early: Option<EarlyAnswer>,
    ) -> KvResult<()> {
        // A dead process is not asked first: that would take a timeout.
        let node = status.descriptor.node;
        if !status.is_live && (drain.is_none() || self.client.revoke_lease(node).await?) {
            return Ok(());
        }

        let answer = async {
            if let Some(early) = early
                && early.await
            {
                return;
            }
            while !self.broadcast.adopt(node, at, drain, None).await {
                self.clock.sleep(ASK_AGAIN).await;
            }
        };
        let lapse = async {
            match drain {
                Some(_) => self.await_revocation(node).await?,
                None => self.await_lease_end(node, noted).await,
            }
            Ok(())
        };
        match select(pin!(answer), pin!(lapse)).await {
            Either::Left(_) => Ok(()),
            Either::Right((lapsed, _)) => lapsed,
        }
    }

    async fn await_revocation(&self, node: NodeId) -> KvResult<()> {
        loop {
            self.clock.sleep(ASK_AGAIN).await;
            if self.client.revoke_lease(node).await? {
                return Ok(());
            }
        }
    }

    /// Returns when a process has no lease that began before this time.
    async fn await_lease_end(&self, node: NodeId, noted: MonoTime) {
        let death = async {
            loop {
                self.clock.sleep(ASK_AGAIN).await;
                let is_other = |own: &NodeStatus| own.descriptor.node != node || !own.is_live;
                if self.client.nodes().await.is_ok_and(|all| all.iter().all(is_other)) {
                    return;
                }
            }
        };
        let left = LEASE_DURATION.saturating_sub(self.clock.now().since(noted));
        select(pin!(death), self.clock.sleep(left)).await;
    }

    /// The same for a change that was noted under this draw ([`changes::note`]) and committed at `at`. If it
    /// fails, it is tried again in the background until it succeeds. No statement begins here before that
    /// ([`Catalog::has_lease`]).
    pub async fn publish(
        self: &Arc<Self>,
        draw: Timestamp,
        at: Timestamp,
    ) -> Result<(), CatalogError> {
        let published = self.try_to_publish(draw, at).await;
        if published.is_err() {
            self.publish_later(draw);
        }
        published
    }

    /// The same for a change of temporary objects alone, which no other session can use. So it does not wait for slow
    /// nodes. Their DDL has to find these objects as dependents, and the `pins` hold it up until then.
    pub async fn publish_temporary(
        self: &Arc<Self>,
        draw: Timestamp,
        at: Timestamp,
        pins: Vec<Pin>,
    ) -> Result<(), CatalogError> {
        let publishing = async {
            let at = self.settle(draw, at).await?;
            let (here, elsewhere) =
                join(self.adopt_here(at, &[]), self.tell_slow_ones_later(at, pins)).await;
            here?;
            Ok(elsewhere?)
        };
        publishing.await.inspect_err(|_| self.publish_later(draw))
    }

    async fn tell_slow_ones_later(self: &Arc<Self>, at: Timestamp, pins: Vec<Pin>) -> KvResult<()> {
        let (early, noted, all) = self.begin_telling(at, None).await?;
        let others = all.iter().filter(|node| self.is_other_proxy(node));
        let (slow, quick): (Vec<_>, Vec<_>) = others.cloned().partition(|node| node.is_slow(&all));

        let tell =
            |node| self.tell(node, (at, None), noted, early.get(&node.descriptor.node).cloned());
        let told = try_join_all(quick.iter().map(tell)).await;
        if !slow.is_empty() {
            let catalog = self.clone();
            self.clock.spawn(Box::pin(async move {
                // Without a drain, the end of the lease stands for an answer, so none of them fails.
                join_all(slow.iter().map(|node| catalog.tell(node, (at, None), noted, None))).await;
                drop(pins);
            }));
        }
        told.map(drop)
    }

    async fn try_to_publish(&self, draw: Timestamp, at: Timestamp) -> Result<(), CatalogError> {
        let at = self.settle(draw, at).await?;
        self.announce(at, None).await
    }

    /// Commits changes that no session has made, and publishes them.
    pub async fn commit(
        self: &Arc<Self>,
        mut txn: Txn,
        changed: &CatalogChanges,
    ) -> Result<(), CatalogError> {
        let draw = self.client.now().await?;
        changes::note(&mut txn, changed, &[], draw);
        txn.require_lease(self.lease_epoch());

        match txn.commit().await {
            Ok(at) => self.publish(draw, at.unwrap_or(draw)).await,
            Err(error) => {
                if error.is_ambiguous() {
                    self.publish_later(draw);
                }
                Err(error.into())
            }
        }
    }

    /// Makes every committed change known, also one whose process has ended before it could.
    pub async fn publish_all(&self) -> Result<(), CatalogError> {
        self.publish_again(Timestamp::ZERO).await
    }

    /// Publishes a change in the background, also one whose commit has an unknown outcome. Without this,
    /// a fence that is gone would keep others waiting until the next change of the catalog.
    pub fn publish_later(self: &Arc<Self>, draw: Timestamp) {
        self.unpublished.fetch_add(1, Ordering::AcqRel);
        let catalog = self.clone();
        self.clock.spawn(Box::pin(async move {
            loop {
                catalog.clock.sleep(PUBLISH_AGAIN).await;
                match catalog.publish_again(draw).await {
                    Ok(()) => break,
                    Err(error) => tracing::warn!(%error, "a change of the catalog is not known"),
                }
            }
            catalog.unpublished.fetch_sub(1, Ordering::AcqRel);
        }));
    }

    async fn publish_again(&self, draw: Timestamp) -> Result<(), CatalogError> {
        self.client.settle_commits().await?;

        // Each time the log gets another mark. With the same one twice, a process could miss what others have
        // marked in between.
        let at = self.client.now().await?;
        self.try_to_publish(draw, at).await
    }

    /// Makes sure that a change which was noted under this draw and committed at `at` is found when
    /// the catalog is loaded as of the answer or later.
    pub async fn settle(&self, draw: Timestamp, at: Timestamp) -> Result<Timestamp, CatalogError> {
        changes::find_late(&self.client, draw, at).await
    }

    /// See [`CatalogBroadcast::announce_notifications`].
    pub fn announce_notifications(&self) -> BoxFuture<'static, ()> {
        self.broadcast.announce_notifications()
    }

    /// See [`CatalogBroadcast::ask_for_advisory`].
    pub(crate) fn ask_for_advisory(
        &self,
        node: NodeId,
        question: Question,
    ) -> BoxFuture<'static, Option<Answer>> {
        self.broadcast.ask_for_advisory(node, question)
    }

    /// See [`CatalogBroadcast::waits`].
    pub fn waits_elsewhere(&self) -> BoxFuture<'static, Vec<SessionWait>> {
        self.broadcast.waits()
    }

    /// See [`CatalogBroadcast::sessions_in`].
    pub fn sessions_elsewhere(
        &self,
        database: Oid,
        end: bool,
    ) -> BoxFuture<'static, KvResult<usize>> {
        self.broadcast.sessions_in(database, end)
    }

    /// See [`CatalogBroadcast::transactions`].
    pub fn transactions_elsewhere(
        &self,
        at: Timestamp,
    ) -> BoxFuture<'static, KvResult<Vec<(u64, Vec<u64>)>>> {
        self.broadcast.transactions(at)
    }
}
