//! What a coordinator knows of regions, and how it brings a new storage into them (`docs/design/placement.md#regions`).

use super::{Core, TxnClient};
use crate::meta_client::mismatch;
use crate::router::Route;
use base::layout::{table_of, table_span};
use base::meta_api::{MetaRequest, MetaResponse, NodeStatus};
use base::placement::{Action, REPLICATION_FACTOR, Step};
use base::regions::{NewStorage, PlacementRule, SEEN_REGIONS, StorageStep};
use base::{BoxFuture, Key, KvError, KvResult, NodeId, SpanSet};
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

/// For so long a new storage is waited for, with such pauses.
const PLACING_TIME: Duration = Duration::from_secs(60);
const PLACING_PAUSE: Duration = Duration::from_millis(100);

/// So long a refusal is doubted: a new leader of meta has not heard all nodes yet.
const REFUSAL_TIME: Duration = Duration::from_secs(5);

/// Tells the rule of a storage, if it has one.
type Rules = Box<dyn Fn(u32) -> Option<PlacementRule> + Send + Sync>;

#[derive(Default)]
pub(crate) struct Regions {
    /// Spares the reads of other clusters the lock below.
    has_any: AtomicBool,
    /// Of the nodes that have one.
    of_nodes: RwLock<BTreeMap<NodeId, String>>,
    /// See [`SEEN_REGIONS`]. Until meta has told them, every rule is in force.
    seen: RwLock<Option<BTreeSet<String>>>,
    rules: OnceLock<Rules>,
    placed: Mutex<Vec<Weak<u32>>>,
}

impl Regions {
    /// Asks a question about the rule of a storage and the regions of nodes. True where no rule is in force.
    fn allow(
        &self,
        storage: u32,
        allows: impl FnOnce(&PlacementRule, &dyn Fn(NodeId) -> String) -> bool,
    ) -> bool {
        if !self.has_any.load(Relaxed) {
            return true;
        }
        let Some(rule) = self.rules.get().and_then(|rules| rules(storage)) else { return true };
        let is_in_force = (self.seen.read().as_ref())
            .is_none_or(|seen| rule.is_in_force(|region| seen.contains(region)));
        let nodes = self.of_nodes.read();
        !is_in_force || allows(&rule, &|node| nodes.get(&node).cloned().unwrap_or_default())
    }
}

impl Core {
    /// True if this node's region may take a read lease for the range of a key.
    pub(crate) fn may_lease(&self, route: &Route, key: &Key) -> bool {
        self.regions.allow(table_of(key).unwrap_or_default(), |rule, region| {
            let leader = route.leader.map(region).unwrap_or_default();
            rule.may_read(&region(self.env.transport.local_node()), &leader)
        })
    }
}

/// Meta keeps the tablespace of a storage while this lives, although no catalog names it.
pub type PlacedStorage = Arc<u32>;

impl TxnClient {
    /// Meta has listed the nodes.
    pub fn see_regions(&self, nodes: &[NodeStatus]) {
        let placed = nodes.iter().filter(|node| !node.region().is_empty());
        self.core.regions.has_any.store(placed.clone().next().is_some(), Relaxed);
        *self.core.regions.of_nodes.write() =
            placed.map(|node| (node.descriptor.node, node.region().to_owned())).collect();
    }

    /// Asks meta which regions it has ever had, unless that is known and none of these nodes has a new one.
    pub async fn learn_seen_regions(&self, nodes: &[NodeStatus]) -> KvResult<()> {
        let shards = nodes.iter().filter(|node| node.descriptor.is_shard);
        let mut present = shards.map(NodeStatus::region).filter(|region| !region.is_empty());
        let is_known = (self.core.regions.seen.read().as_ref())
            .is_some_and(|seen| present.all(|region| seen.contains(region)));
        if is_known || !self.has_regions() {
            return Ok(());
        }

        *self.core.regions.seen.write() = None;
        let request = MetaRequest::GetSettings { prefix: SEEN_REGIONS.into() };
        let MetaResponse::Settings(settings) = self.meta(request).await? else {
            return Err(mismatch("settings"));
        };
        let names = settings.iter().filter_map(|(name, _)| name.strip_prefix(SEEN_REGIONS));
        *self.core.regions.seen.write() = Some(names.map(str::to_owned).collect());
        Ok(())
    }

    /// True once some node has told a region.
    pub fn has_regions(&self) -> bool {
        self.core.regions.has_any.load(Relaxed)
    }

    /// Also true if neither node has one.
    pub fn is_in_own_region(&self, node: NodeId) -> bool {
        let regions = self.core.regions.of_nodes.read();
        regions.get(&node) == regions.get(&self.node())
    }

    /// The other nodes that have told a region.
    pub fn peers_with_regions(&self) -> Vec<NodeId> {
        self.core
            .regions
            .of_nodes
            .read()
            .keys()
            .copied()
            .filter(|node| *node != self.node())
            .collect()
    }

    /// Only the first call counts.
    pub fn set_rules(&self, rules: Rules) {
        self.core.regions.rules.get_or_init(|| rules);
    }

    /// True if a node may keep rows of a storage, or work on them for another.
    pub fn may_store(&self, storage: u32, node: NodeId) -> bool {
        self.core.regions.allow(storage, |rule, region| rule.may_store(&region(node)))
    }

    /// Why the cluster cannot follow a rule, if it cannot.
    pub async fn obstacle_to(&self, rule: &PlacementRule) -> KvResult<Option<String>> {
        let request = MetaRequest::GetSettings { prefix: REPLICATION_FACTOR.name.into() };
        let (nodes, settings) = futures::try_join!(self.nodes(), self.meta(request))?;
        let MetaResponse::Settings(settings) = settings else { return Err(mismatch("a setting")) };
        let factor = settings.first().and_then(|(_, text)| REPLICATION_FACTOR.parse(text));

        // The next statement may rely on them before a heartbeat has told them.
        self.see_regions(&nodes);
        Ok(rule.obstacle(&nodes, factor.unwrap_or(REPLICATION_FACTOR.default) as usize))
    }

    /// Those whose answers from [`TxnClient::place_storage`] still live.
    pub fn new_storages(&self) -> Vec<u32> {
        let mut all = self.core.regions.placed.lock();
        all.retain(|storage| storage.strong_count() > 0);
        all.iter().filter_map(Weak::upgrade).map(|storage| *storage).collect()
    }

    /// Returns when all replicas of a storage without rows lie in the regions of its rule. The inner error is meta's refusal.
    #[inline(never)]
    pub fn place_storage(
        &self,
        storage: u32,
        rule: PlacementRule,
    ) -> BoxFuture<'_, KvResult<Result<PlacedStorage, String>>> {
        Box::pin(async move {
            let (placed, clock) = (Arc::new(storage), self.clock());
            self.core.regions.placed.lock().push(Arc::downgrade(&placed));

            let (begun, mut new) = (clock.now(), NewStorage { storage, rule, may_transfer: true });
            loop {
                let request = MetaRequest::PlaceStorage(Box::new(new.clone()));
                let MetaResponse::StorageStep(step) = self.meta(request).await? else {
                    return Err(mismatch("the place of a storage"));
                };
                let waited = clock.now().since(begun);
                match step {
                    StorageStep::Done => return Ok(Ok(placed)),
                    _ if base::zoo::Bug::NewStorageNotPlaced.is_planted() => return Ok(Ok(placed)),
                    StorageStep::Refused(reason) if waited >= REFUSAL_TIME => {
                        return Ok(Err(reason));
                    }
                    _ if waited >= PLACING_TIME => {
                        return Err(KvError::Unavailable(
                            "a new table does not reach its regions".into(),
                        ));
                    }
                    _ => {}
                }

                // A step fails if its range has changed meanwhile. Meta then names another.
                let is_transfer = matches!(step, StorageStep::Transfer(_));
                if self.take_step(step, table_span(storage).into()).await != Ok(true) {
                    new.may_transfer &= !is_transfer;
                    clock.sleep(PLACING_PAUSE).await;
                }
            }
        })
    }

    async fn take_step(&self, step: StorageStep, keys: SpanSet) -> KvResult<bool> {
        match step {
            StorageStep::Done | StorageStep::Wait | StorageStep::Refused(_) => Ok(false),
            StorageStep::Transfer(range) => self.transfer_spans(vec![(range, keys)]).await,
            StorageStep::Split { range, epoch } => {
                self.split_off(range, epoch, keys).await.map(|_| true)
            }
            StorageStep::Change { range, epoch, leader, add, remove, are_voters } => {
                let action = match are_voters {
                    true => Action::Change { add, remove },
                    false => Action::NonVoters { add, remove },
                };
                self.carry_out(Step { range, epoch, leader, action }).await
            }
        }
    }
}
