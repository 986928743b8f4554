//! Everything that goes wrong, and the operator who splits ranges and moves leaders meanwhile. Several
//! nemeses are at work at once, so faults overlap.

use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::executor::Executor;
use crate::network::within;
use crate::regroup;
use crate::theme::Theme;
use crate::trap::{Aim, Catch, Moment, Step};
use base::api::RangeOp;
use base::api::admin::{ChangeReplicasRequest, TransferLeaderRequest};
use base::api::admin::{MergeRequest, MergeStep};
use base::layout::FIRST_USER_OID;
use base::{Key, NodeId, RangeDescriptor};
use rand::RngExt;
use std::time::Duration;

/// How long a trap stays set.
const TRAP_TIME: Duration = Duration::from_millis(700);

/// A restarted node has caught up after this time, so the next crash leaves a majority.
const REJOIN_TIME: Duration = Duration::from_secs(3);

/// How much goes wrong in a run.
#[derive(Clone, Debug)]
pub struct Trouble {
    /// Average pause between two faults.
    pub pause: Duration,
    /// Kinds of faults that happen at all.
    pub kinds: Vec<Fault>,
    /// How many faults may be under way at once.
    pub nemeses: usize,
    /// Where most ambushes lie, if not at all steps alike.
    pub(crate) aim: Option<Aim>,
}

/// Kinds of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A process is killed and started again.
    Crash,
    /// All are.
    PowerFailure,
    /// A disk fails to sync, which ends the process.
    BadDisk,
    /// A disk has only its reserve left.
    FullDisk,
    /// The syncs of a disk take seconds.
    StalledDisk,
    /// A node logs entries and applies none.
    ApplyLag,
    /// A node cannot be reached, cannot reach others, or both.
    Isolation,
    /// A process stops for a while and goes on.
    Pause,
    /// A wall clock jumps.
    ClockJump,
    /// A range is split.
    Split,
    /// Two ranges are merged, and split again a little later.
    Merge,
    /// A leader is moved.
    Transfer,
    /// A replica is exchanged for one on another node, added, or removed.
    Move,
    /// A request is stopped at a step of the protocol, and its node is paused, cut off or killed there.
    Ambush,
}

impl Fault {
    /// The kinds that strike at a random moment.
    pub const UNAIMED: [Fault; 10] = [
        Fault::Crash,
        Fault::PowerFailure,
        Fault::BadDisk,
        Fault::Isolation,
        Fault::Pause,
        Fault::ClockJump,
        Fault::Split,
        Fault::Merge,
        Fault::Transfer,
        Fault::Move,
    ];
}

/// Makes trouble until then; the last fault repairs what it has broken a little later.
pub(crate) async fn run(clients: Clients, trouble: Trouble, end: u64) {
    let (cluster, world) = (clients.cluster.clone(), clients.cluster.executor.clone());
    while world.now() < end {
        // On average this takes `pause`.
        world.sleep(world.between(Duration::ZERO, trouble.pause * 2)).await;
        if trouble.kinds.is_empty() || world.now() >= end {
            continue;
        }

        let (ids, fault) = (cluster.ids(), world.pick(&trouble.kinds));
        let node = world.pick(&ids);

        // A leader that is cut off until another is elected loses what it has proposed, and passed locks on for.
        if cluster.themes().has(Theme::HotRows)
            && !cluster.themes().has(Theme::Faultless)
            && world.chance(0.5)
        {
            world.note(|| format!("fault Isolation at {node}"));
            isolate(&cluster, node, world.between(Duration::from_secs(2), Duration::from_secs(4)))
                .await;
            continue;
        }
        world.note(|| format!("fault {fault:?} at {node}"));

        match fault {
            Fault::Crash if cluster.themes().has(Theme::LoneCrashes) => {
                crash(&cluster, &[node], lasting(&world) / 2).await;
                world.sleep(REJOIN_TIME).await;
            }
            Fault::Crash => crash(&cluster, &[node], lasting(&world)).await,
            Fault::PowerFailure => crash(&cluster, &ids, lasting(&world) / 4).await,
            Fault::BadDisk => bad_disk(&cluster, node, &world).await,
            Fault::FullDisk | Fault::StalledDisk | Fault::ApplyLag => {
                sick_disk(&clients, node, fault).await
            }
            Fault::Isolation => isolate(&cluster, node, lasting(&world)).await,
            Fault::Pause => pause(&cluster, node, lasting(&world)).await,
            Fault::ClockJump => {
                // Nothing may rest on a wall clock, so it may jump by an hour.
                let millis = world.random(|rng| rng.random_range(-3_600_000..3_600_000));
                cluster.jump_clock(node, millis);
            }
            Fault::Split => split(&clients, random_key(&cluster)).await,
            Fault::Merge => merge(&clients, random_key(&cluster)).await,
            Fault::Transfer => transfer(&clients, random_key(&cluster), node).await,
            Fault::Move => move_replica(&clients, node).await,
            Fault::Ambush if cluster.themes().has(Theme::Spills) && world.chance(0.6) => {
                delay_writes(&cluster).await
            }
            Fault::Ambush => ambush(&cluster, trouble.aim).await,
        }
    }
}

/// How long a fault lasts: often longer than leases, the expiry of transactions and of locks, the patience of
/// requests and the retention of records.
pub(crate) fn lasting(world: &Executor) -> Duration {
    let (low, high) = match world.random(|rng| rng.random_range(0..10)) {
        0..4 => (20, 3_000),
        4..8 => (5_000, 9_500),
        _ => (9_500, 16_000),
    };
    world.between(Duration::from_millis(low), Duration::from_millis(high))
}

/// Sets traps until one of them catches a request.
async fn lie_in_wait(cluster: &Cluster, aim: Option<Aim>) -> (Aim, Catch) {
    let world = &cluster.executor;
    loop {
        let (step, moment) =
            aim.filter(|_| world.chance(0.85)).unwrap_or_else(|| match world.pick(&Step::AIMS) {
                Step::MovedStaging => (Step::MovedStaging, Moment::Answered),
                step => (step, world.pick(&Moment::ALL)),
            });

        // Not every workload takes every step. But nodes always draw timestamps, so this ends.
        let trap = cluster.network.traps.set(step, moment);
        if let Some(Ok(catch)) = within(world, TRAP_TIME, trap).await {
            return ((step, moment), catch);
        }
    }
}

/// Stops a request at some step, and strikes its node while it stands there.
async fn ambush(cluster: &Cluster, aim: Option<Aim>) {
    let world = &cluster.executor;
    let ((step, moment), catch) = lie_in_wait(cluster, aim).await;

    // A pause that outlasts the node's lease and transactions lets it act on what has long been taken from it.
    let (blow, time) = match aim.is_some() && world.chance(0.6) {
        true => (Fault::Pause, world.between(Duration::from_secs(7), Duration::from_secs(11))),
        false => {
            let blows =
                [Fault::Pause, Fault::Pause, Fault::Isolation, Fault::Isolation, Fault::Crash];
            (world.pick(&blows), lasting(world))
        }
    };
    let node = catch.sender;
    world.note(|| format!("fault {blow:?} at {node} for {time:?}: {step:?} {moment:?}"));

    // The requests that were sent beside this one may get ahead.
    let lead = world.between(Duration::ZERO, Duration::from_millis(5));
    let straggles = match moment {
        Moment::UnderWay => world.between(Duration::ZERO, time),
        Moment::Delayed => world.between(time * 3 / 4, time),
        Moment::Sending | Moment::Answered => Duration::ZERO,
    };
    world.after(lead + straggles + Duration::from_micros(1), move || drop(catch));
    world.sleep(lead).await;

    match blow {
        Fault::Pause => pause(cluster, node, time).await,
        Fault::Isolation => isolate(cluster, node, time).await,
        // It may be back before its last requests arrive.
        _ => crash(cluster, &[node], world.pick(&[time, time / 50])).await,
    }
}

/// For a while, writes of intents seem lost and arrive later, while their senders go on unharmed.
async fn delay_writes(cluster: &Cluster) {
    let world = &cluster.executor;
    for _ in 0..30 {
        let traps = [Step::Prewrite, Step::Rollback]
            .map(|step| cluster.network.traps.set(step, Moment::UnderWay));
        let first = within(world, TRAP_TIME, futures::future::select_all(traps)).await;
        let Some(Ok(catch)) = first.map(|(catch, ..)| catch) else { return };
        world.after(world.between(Duration::ZERO, Duration::from_millis(400)), move || drop(catch));
        world.sleep(world.between(Duration::ZERO, Duration::from_millis(100))).await;
    }
}

async fn crash(cluster: &Cluster, nodes: &[NodeId], time: Duration) {
    nodes.iter().for_each(|node| cluster.crash(*node));
    cluster.executor.sleep(time).await;
    nodes.iter().for_each(|node| cluster.restart(*node));
}

async fn bad_disk(cluster: &Cluster, node: NodeId, world: &Executor) {
    cluster.fail_next_sync(node);
    world.sleep(world.between(Duration::from_millis(500), Duration::from_secs(3))).await;

    // A node that has synced nothing meanwhile is still running.
    cluster.crash(node);
    cluster.restart(node);
}

async fn sick_disk(clients: &Clients, node: NodeId, fault: Fault) {
    let (cluster, world) = (&clients.cluster, clients.world());
    let set = |is_sick: bool| match fault {
        Fault::FullDisk => cluster.set_disk_full(node, is_sick),
        Fault::ApplyLag => cluster.stop_appliers(node, is_sick),
        _ => cluster.slow_syncs(node, if is_sick { 5_000 } else { 0 }),
    };

    set(true);
    world.sleep(lasting(world)).await;
    if let Some(life) = cluster.life(node) {
        clients.model.count(life.node.store.disks().own().name(), crate::model::Fate::Done);
    }
    set(false);
}

async fn isolate(cluster: &Cluster, node: NodeId, time: Duration) {
    let world = &cluster.executor;
    let mut others = cluster.ids();
    others.retain(|other| *other != node);

    // A node that can send but not receive still looks alive to the others, and so does one that has lost
    // a single neighbour.
    let (inbound, outbound) =
        world.pick(&[(true, false), (false, true), (true, true), (true, true)]);
    if world.chance(0.15) && !others.is_empty() {
        others = vec![world.pick(&others)];
    }
    let ways = others
        .iter()
        .flat_map(|other| [inbound.then_some((*other, node)), outbound.then_some((node, *other))]);
    let ways: Vec<(NodeId, NodeId)> = ways.flatten().collect();

    ways.iter().for_each(|(from, to)| cluster.network.block(*from, *to));
    world.sleep(time).await;
    ways.iter().for_each(|(from, to)| cluster.network.unblock(*from, *to));
}

async fn pause(cluster: &Cluster, node: NodeId, time: Duration) {
    cluster.pause(node);
    cluster.executor.sleep(time).await;
    cluster.resume(node);
}

/// Gives the rows of the workloads ranges of their own, most of them, with leaders all over the cluster.
pub(crate) async fn spread(clients: &Clients) {
    let world = &clients.cluster.executor;
    for key in split_keys(&clients.cluster) {
        if world.chance(0.8) {
            split(clients, key.clone()).await;
            transfer(clients, key, world.pick(&clients.cluster.ids())).await;
        }
    }

    for _ in 0..world.pick(&[0, 0, 2, 5]) {
        regroup::hand_over(clients).await;
    }
}

/// Splits where rows are.
async fn split(clients: &Clients, key: Key) {
    let run = clients.through_some_node(|client| Box::pin(async move { client.split(&key).await }));
    let result = run.await;
    clients.cluster.executor.note(|| match result {
        Some(Ok(Some(split))) => format!("split off {}", split.right.range),
        Some(Ok(None)) => "nothing to split".into(),
        Some(Err(error)) => format!("no split: {error}"),
        None => "no split: node died".into(),
    });
}

async fn merge(clients: &Clients, key: Key) {
    let world = &clients.cluster.executor;
    let Some(left) = descriptor_at(clients, key.clone()).await else { return };
    let end = left.spans.span_of(&key).map(|span| span.end.clone());
    let Some(end) = end.filter(|end| *end < Key::max()) else { return };
    let Some(right) = descriptor_at(clients, end.clone()).await else { return };

    // The workloads need their many ranges.
    if absorb(clients, &left, &right).await {
        world.sleep(world.between(Duration::ZERO, Duration::from_secs(1))).await;
        split(clients, end).await;
    }
}

/// Merges the right range into the left one. True if that is acknowledged.
pub(crate) async fn absorb(
    clients: &Clients,
    left: &RangeDescriptor,
    right: &RangeDescriptor,
) -> bool {
    let left = left.range;
    let request = MergeRequest { step: MergeStep::Absorb, right: right.range, epoch: right.epoch };
    let run = clients.through_some_node(|client| {
        Box::pin(async move { client.admin(left, RangeOp::Merge(request)).await.map(|_| true) })
    });
    let result = run.await;
    clients.world().note(|| format!("merge of {left} and {}: {result:?}", right.range));
    result == Some(Ok(true))
}

pub(crate) async fn transfer(clients: &Clients, key: Key, target: NodeId) {
    let Some(RangeDescriptor { range, .. }) = descriptor_at(clients, key).await else { return };
    let op = RangeOp::TransferLeader(TransferLeaderRequest { target });
    let run =
        clients.through_some_node(|client| Box::pin(async move { client.admin(range, op).await }));
    let result = run.await;
    clients.cluster.executor.note(|| format!("transfer of {range} to {target}: {result:?}"));
}

/// Exchanges the node's replica of some range for one on a node without, in one change. Where every
/// node has one, it is taken away; where only this one has none, it gets one.
async fn move_replica(clients: &Clients, node: NodeId) {
    let Some(descriptor) = descriptor_at(clients, random_key(&clients.cluster)).await else {
        return;
    };
    let is_free = |id: &NodeId| descriptor.replica_on(*id).is_none();
    let (add, remove) = if is_free(&node) {
        (vec![node], vec![])
    } else {
        (clients.cluster.ids().into_iter().filter(is_free).take(1).collect(), vec![node])
    };

    let change = format!("change of {}, add {add:?}, remove {remove:?}", descriptor.range);
    let range = descriptor.range;
    let op = RangeOp::ChangeReplicas(ChangeReplicasRequest::voters(add, remove));
    let run =
        clients.through_some_node(|client| Box::pin(async move { client.admin(range, op).await }));
    let result = run.await;
    clients.cluster.executor.note(|| format!("{change}: {result:?}"));
}

pub(crate) async fn descriptor_at(clients: &Clients, key: Key) -> Option<RangeDescriptor> {
    let run = clients.through_some_node(|client| {
        Box::pin(async move {
            // A split or merge with an old epoch is refused.
            client.router().refresh(&key).await?;
            client.router().lookup(&key).await.map(|route| route.descriptor.clone())
        })
    });
    run.await?.ok()
}

fn split_keys(cluster: &Cluster) -> Vec<Key> {
    let lives = cluster.alive().into_iter().filter_map(|id| cluster.life(id));
    let catalog = lives.filter_map(|life| Some(life.sql()?.catalog().current())).next();
    let tables = catalog.iter().flat_map(|catalog| catalog.tables());
    let mut tables: Vec<u32> =
        tables.map(|table| table.storage_id).filter(|id| *id >= FIRST_USER_OID).collect();
    tables.sort_unstable();
    cluster.executor.random(|rng| cluster.scenario().split_keys(&tables, rng))
}

pub(crate) fn random_key(cluster: &Cluster) -> Key {
    cluster.executor.pick(&split_keys(cluster))
}
