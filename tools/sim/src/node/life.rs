//! What a node does while it is alive.

use super::Site;
use crate::bell::Bell;
use crate::executor::{Executor, Owner};
use crate::mirror;
use crate::placement;
use crate::scenario::Theme;
use base::api::stats::StatsResponse;
use base::codec::Since;
use base::meta_api::Traffic;
use base::meta_api::{IdKind, MetaRequest, MetaResponse, NodeHeartbeat, RangeReport};
use base::{Clock, MonoTime, NodeDescriptor, NodeId, Timestamp};
use futures::future::select;
use shard::Store;
use shard::{Collection, Survey};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use storage::Engine;
use txn::TxnClient;

/// Time between two heartbeats.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// Time between two rounds of garbage collection.
const COLLECTION: Duration = Duration::from_secs(3);

/// One life of a node.
#[derive(Clone)]
pub struct Life {
    /// Whose tasks they are.
    pub owner: Owner,
    /// Its coordinator.
    pub client: TxnClient,
    /// Its disk, opened.
    pub engine: Engine,
    pub(super) store: Arc<Store>,
    pub(super) sql: Option<Arc<sql::Engine>>,
    /// Its catalog is loaded.
    pub(super) is_open: Arc<AtomicBool>,
    /// Its number, once meta knows it.
    pub(crate) number: Arc<OnceLock<u64>>,
    /// The version that it has seen active.
    pub(crate) active: Arc<AtomicU8>,
}

impl Life {
    /// Its SQL engine, once that takes connections.
    pub(crate) fn sql(&self) -> Option<&Arc<sql::Engine>> {
        self.sql.as_ref().filter(|_| self.is_open.load(Ordering::Relaxed))
    }

    /// `drawn`: no later snapshot lies below it.
    fn heartbeat(
        &self,
        id: NodeId,
        drawn: Timestamp,
        site: &Site,
        survey: &mut Survey,
    ) -> NodeHeartbeat {
        // Any heartbeat may be lost.
        survey.forget_reports();
        let (found, is_placed) = (survey.round(&self.store), site.theme == Theme::Placement);
        let traffic =
            Traffic { requests: found.traffic, commits: self.client.take_commit_counts() };

        NodeHeartbeat {
            node: id,
            replicas: found.replicas,
            // All nodes report the same, so meta places replicas by their number alone.
            bytes: 0,
            free_bytes: 1 << 40,
            min_snapshot: self.client.oldest_snapshot().min(drawn),
            leaders: found.leaders,
            leads: found.reports,
            condition: Since(is_placed.then(|| placement::condition(id))),
            traffic: Since(if is_placed { traffic } else { Traffic::default() }),
        }
    }

    /// Ranges that this node believes to lead.
    pub(crate) fn led_by(&self, id: NodeId) -> Vec<RangeReport> {
        reports(self.store.ranges(), id)
    }
}

/// The reports of those ranges that the node leads.
fn reports(ranges: Vec<StatsResponse>, id: NodeId) -> Vec<RangeReport> {
    let led =
        ranges.into_iter().filter(|range| range.leader.is_some_and(|leader| leader.node == id));
    led.map(|range| RangeReport {
        descriptor: range.descriptor,
        leader: id,
        term: range.term,
        bytes: range.bytes,
    })
    .collect()
}

/// Polls a loop whenever it may have something to do. Every round of work takes a little time.
pub(super) async fn drive(
    id: NodeId,
    owner: Owner,
    site: Site,
    clock: Arc<dyn Clock>,
    bell: Bell,
    usual: Duration,
    mut poll: impl FnMut(MonoTime) -> Result<(bool, Option<MonoTime>), String>,
) {
    let executor = &site.executor;

    loop {
        match poll(clock.now()) {
            Ok((true, _)) => {
                // Now and then a round takes long, as with a slow disk.
                let longest = if executor.chance(0.01) { Duration::from_millis(30) } else { usual };
                executor.sleep(executor.between(Duration::ZERO, longest)).await;
            }
            Ok((false, None)) => bell.wait().await,
            // Raft wants to run at this time even if nothing arrives, for example to start an election.
            Ok((false, Some(wake))) => {
                let pause = executor.sleep(wake.since(clock.now()));
                select(pin!(bell.wait()), pause).await;
            }
            Err(error) => {
                executor.note(|| format!("{id} ends: {error}"));
                (site.on_failure)(id, owner);
                return;
            }
        }
    }
}

/// Joins the cluster, then tells meta that the node is alive and what it leads.
pub(super) async fn beat(id: NodeId, life: Life, site: Site) {
    let executor = &site.executor;
    // Every life of a node has a number of its own.
    let number = loop {
        match life.client.next_ids(IdKind::Txn, 1).await {
            Ok(number) => break number,
            Err(_) => executor.sleep(HEARTBEAT).await,
        }
    };

    let node = descriptor(id, number, &site);
    let join = MetaRequest::Join { node, cluster: None };
    while life.client.meta(join.clone()).await.is_err() {
        executor.sleep(HEARTBEAT).await;
    }
    life.number.get_or_init(|| number);

    if let Some(sql) = &life.sql {
        executor.spawn(life.owner, Box::pin(sql.clone().keep_lease()));
        executor.spawn(life.owner, Box::pin(open(sql.clone(), life.is_open.clone(), site.clone())));
    } else if site.theme == Theme::Jobs {
        executor.spawn(life.owner, Box::pin(mirror::serve(life.client.clone())));
    }

    let (mut lives, mut last_drawn, mut survey) =
        (BTreeMap::new(), Timestamp::ZERO, Survey::default());
    loop {
        executor.detail(|| {
            let groups = site.network.endpoint(id).map(|endpoint| endpoint.raft.groups());
            format!("{id}: {groups:?}")
        });
        // A heartbeat that is lost is followed by another one.
        let heartbeat = life.heartbeat(id, last_drawn, &site, &mut survey);
        let answer = life.client.meta(MetaRequest::Heartbeat(heartbeat)).await;
        if let Ok(MetaResponse::Heartbeat { nodes, drawn, .. }) = answer {
            last_drawn = drawn;

            // A node that has restarted has forgotten the transactions of its earlier life.
            for node in nodes.into_iter().map(|node| node.descriptor) {
                if lives.insert(node.node, node.life) != Some(node.life) {
                    life.store.release_locks_of(node.node, node.life);
                }
            }
        }
        executor.sleep(HEARTBEAT).await;
    }
}

/// Loads the catalog as soon as its ranges answer.
async fn open(sql: Arc<sql::Engine>, is_open: Arc<AtomicBool>, site: Site) {
    while sql.open().await.is_err() {
        sql.clock().sleep(HEARTBEAT).await;
    }
    sql.set_stores(site.backups.clone());
    is_open.store(true, Ordering::Relaxed);
    if site.theme == Theme::Jobs {
        sql.run_jobs().await;
    }
}

fn descriptor(id: NodeId, life: u64, site: &Site) -> NodeDescriptor {
    NodeDescriptor {
        node: id,
        instance: u128::from(id.0),
        life,
        // The simulated network finds nodes by their ids and ignores addresses.
        rpc_addr: format!("{id}:1"),
        sql_addr: String::new(),
        http_addr: String::new(),
        is_shard: true,
        is_meta: site.theme == Theme::Placement || site.members.contains(&id),
        is_proxy: true,
    }
}

/// Collects garbage in the ranges that the node leads.
pub(super) async fn collect(life: Life, id: NodeId, executor: Executor) {
    loop {
        executor.sleep(COLLECTION).await;

        // Without a leader of meta there is no safe point. The next round asks again.
        let Ok(MetaResponse::SafePoint(safe_point)) =
            life.client.meta(MetaRequest::SafePoint).await
        else {
            continue;
        };

        for Collection { range, spans } in life.store.take_garbage(safe_point) {
            if let Err(error) = life.client.collect_spans(range, &spans, safe_point).await {
                life.store.return_garbage(range);
                executor.note(|| format!("{id} cannot collect: {error}"));
            }
        }
    }
}
