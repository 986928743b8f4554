//! One node stays sick, and the others have to keep their rate (`docs/design/replication.md#lasting-faults`).
//!
//! Each node has a client for each kind of work, with rows and locks of its own. It begins a statement once in a period,
//! and does not make up for one that it has missed. So a statement that outlasts its period lowers the rate.

use super::script::{PROXY, Script, Verdict, key, require};
use crate::cluster::Cluster;
use crate::executor::{Executor, Owner};
use crate::limits::Limits;
use crate::scenario::Scenario;
use crate::theme::Theme;
use base::api::RangeOp;
use base::api::admin::{ChangeReplicasRequest, TransferLeaderRequest};
use base::{NodeId, RangeId};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Milliseconds for which the rates are measured before the fault, for which they may drop, and of the second measurement.
const BEFORE: u64 = 4_000;
const GRACE: u64 = 10_000;
const AFTER: u64 = 12_000;

/// The kinds of work: a name, the period in milliseconds, and the statements that take turns. `#` is the client's node.
const WORK: [(&str, u64, &[&str]); 6] = [
    ("reads", 50, &["SELECT v FROM t WHERE id = 10 + #"]),
    ("writes", 50, &["UPDATE t SET v = v + 1 WHERE id = #"]),
    ("sequences", 50, &["SELECT nextval('s')"]),
    (
        "advisory locks",
        50,
        &["SELECT pg_advisory_xact_lock(#)", "SELECT pg_advisory_xact_lock(10 + #)"],
    ),
    ("temporary tables", 1_000, &["CREATE TEMP TABLE scratch (v int) ON COMMIT DROP"]),
    ("DDL", 2_000, &["ALTER TABLE m# ADD IF NOT EXISTS c int", "ALTER TABLE m# DROP IF EXISTS c"]),
];

/// What the sick node is when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Of meta and of all ranges.
    Leader,
    Follower,
    /// It has only non-voting replicas.
    Reader,
}

/// A fault that does not end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastingFault {
    /// Each message from and to it takes 50 ms.
    SlowNetwork,
    /// Each sync takes 150 ms.
    SlowDisk,
    /// It stops for 150 ms in every 400.
    Stuttering,
    /// No node can connect to it.
    NoWayIn,
    /// It can connect to no node.
    NoWayOut,
    /// One follower cannot connect to it. The clients of both count, since neither is at fault.
    NoWayFromOne,
    /// It cannot connect to the reader; if it is the reader, then to the leader. All clients count.
    NoWayToOne,
    /// It has missed a load, and gets the log slowly.
    CatchingUp,
}

impl LastingFault {
    /// Each fault in each role.
    pub fn cases() -> Vec<(LastingFault, Role)> {
        use LastingFault::*;

        let faults = [
            SlowNetwork,
            SlowDisk,
            Stuttering,
            NoWayIn,
            NoWayOut,
            NoWayFromOne,
            NoWayToOne,
            CatchingUp,
        ];
        let in_role = |role| faults.map(|fault| (fault, role));
        [Role::Leader, Role::Follower, Role::Reader].into_iter().flat_map(in_role).collect()
    }
}

/// The statements that the healthy nodes have completed, by kind.
type Counts = BTreeMap<&'static str, u64>;

/// Runs one case. Answers the share of its rate that each kind of work has kept, in percent.
pub fn run_lasting_fault(seed: u64, fault: LastingFault, role: Role) -> Result<Counts, String> {
    let limits = Limits {
        shrink: 64,
        log_entries_max: 50,
        gc_retention: Duration::from_secs(300),
        gc_thresholds: Default::default(),
        lock_expiry: Duration::from_secs(60),
        apply_time: Duration::from_micros(400),
        sync_time: Duration::from_micros(400),
        partitions: 2..=2,
    };
    let kind = (Scenario::Schema, Theme::LastingFault.into());
    let script = Script { cluster: Cluster::start(&Executor::new(seed), (PROXY, 3), limits, kind) };
    let shares = script.block_on(steps(script.clone(), fault, role));
    script.cluster.end();
    shares
}

async fn steps(script: Script, fault: LastingFault, role: Role) -> Result<Counts, String> {
    let leader = set_up(&script).await;
    let (follower, other_follower) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let sick = match role {
        Role::Leader => leader,
        Role::Follower => follower,
        Role::Reader => PROXY,
    };

    let counts = Arc::new(Mutex::new(Counts::new()));
    let is_of_link = matches!(fault, LastingFault::NoWayFromOne | LastingFault::NoWayToOne);
    for node in 1..=PROXY {
        start_clients(&script, node, (node != sick || is_of_link).then_some(&counts));
    }
    script.sleep(4_000).await;
    let before = measure(&script, &counts, BEFORE).await;

    strike(&script, fault, sick, (leader, other_follower)).await;
    script.sleep(GRACE).await;
    let after = measure(&script, &counts, AFTER).await;
    if fault == LastingFault::CatchingUp {
        require_lag(&script, sick, other_follower).await?;
    }

    let share = |kind| {
        let before = before.get(kind).ok_or(format!("no {kind} before the fault"))?;
        Ok((kind, 100 * after.get(kind).unwrap_or(&0) * BEFORE / (before * AFTER)))
    };
    WORK.iter().map(|(kind, ..)| share(*kind)).collect()
}

/// Makes two ranges, each with a non-voter on the reader. Answers the node that leads them and meta.
async fn set_up(script: &Script) -> u64 {
    for node in 1..=PROXY {
        script.connect(node).await;
    }
    let mut session = script.connect(1).await;
    let tables = (1..=PROXY).map(|node| format!("CREATE TABLE m{node} (id int PRIMARY KEY)"));
    let rest = [
        "SELECT length(sharddb.set_setting('placement.mode', 'repair')::text)",
        "CREATE SEQUENCE s; CREATE TABLE t (id int PRIMARY KEY, v int) WITH (cached = off)",
        "INSERT INTO t SELECT generate_series(1, 20), 0",
        "SELECT sharddb.split_table('t', 1)",
    ];
    for statement in tables.chain(rest.map(String::from)) {
        session.run(&statement).await.expect(&statement);
    }
    script.sleep(2_000).await;

    let client = script.client(PROXY);
    let nodes = client.nodes().await.expect("the nodes");
    let target = nodes.iter().find(|own| own.leads_meta).expect("a leader").descriptor.node;
    for range in [RangeId(1), script.range_of(1).await.range] {
        let addition = ChangeReplicasRequest::non_voters(vec![NodeId(PROXY)], Vec::new());
        let transfer = RangeOp::TransferLeader(TransferLeaderRequest { target });
        client.admin(range, transfer).await.expect("a transfer");
        client.admin(range, RangeOp::ChangeReplicas(addition)).await.expect("a non-voter");
    }
    target.0
}

/// They pause and end with their node.
fn start_clients(script: &Script, node: u64, counts: Option<&Arc<Mutex<Counts>>>) {
    let owner = script.cluster.life(NodeId(node)).expect("a running node").owner;
    for (kind, period, statements) in WORK {
        let (own, counts) = (script.clone(), counts.cloned());
        let client = async move {
            let world = &own.cluster.executor;
            let mut session = own.connect(node).await;
            world.sleep(world.between(Duration::ZERO, Duration::from_millis(period))).await;

            for statement in statements.iter().cycle() {
                let next = own.sleep(period);
                let statement = statement.replace('#', &node.to_string());
                let work = async {
                    match (session.run(&statement).await, &counts) {
                        (Ok(()), Some(counts)) => *counts.lock().entry(kind).or_default() += 1,
                        (Ok(()), None) => {}
                        (Err(error), _) => world.note(|| format!("{kind} on n{node}: {error:?}")),
                    }
                };
                futures::future::join(next, work).await;
            }
        };
        script.cluster.executor.spawn(owner, Box::pin(client));
    }
}

async fn measure(script: &Script, counts: &Mutex<Counts>, millis: u64) -> Counts {
    counts.lock().clear();
    script.sleep(millis).await;
    counts.lock().clone()
}

async fn strike(
    script: &Script,
    fault: LastingFault,
    node: u64,
    (leader, healthy_follower): (u64, u64),
) {
    let (cluster, sick) = (&script.cluster, NodeId(node));
    let others = cluster.ids().into_iter().filter(|other| *other != sick);

    match fault {
        LastingFault::SlowNetwork => cluster.network.set_latency(sick, Duration::from_millis(50)),
        LastingFault::SlowDisk => cluster.slow_syncs(sick, 150),
        LastingFault::Stuttering => {
            cluster.executor.spawn(Owner::OUTSIDE, Box::pin(stutter(script.clone(), sick)))
        }
        LastingFault::NoWayIn => others.for_each(|other| cluster.network.bar(other, sick)),
        LastingFault::NoWayOut => others.for_each(|other| cluster.network.bar(sick, other)),
        LastingFault::NoWayFromOne => cluster.network.bar(NodeId(healthy_follower), sick),
        LastingFault::NoWayToOne => {
            cluster.network.bar(sick, NodeId(if node == PROXY { leader } else { PROXY }))
        }
        LastingFault::CatchingUp => {
            cluster.crash(sick);
            script.sleep(3_000).await;
            load(script, healthy_follower).await;
            cluster.network.set_bandwidth(sick, 64 << 10);
            cluster.restart(sick);
            start_clients(script, node, None);
        }
    }
}

async fn stutter(script: Script, node: NodeId) {
    loop {
        script.cluster.pause(node);
        script.sleep(150).await;
        script.cluster.resume(node);
        script.sleep(250).await;
    }
}

/// Large entries, in the range that the clients write.
async fn load(script: &Script, node: u64) {
    for row in 0..400 {
        let mut txn = script.begin(node);
        txn.put_unconditional(key(row), vec![7; 8 << 10].into());
        txn.commit().await.expect("a commit");
    }
}

async fn require_lag(script: &Script, sick: u64, healthy: u64) -> Verdict {
    let range =
        script.client(healthy).router().lookup(&key(0)).await.expect("a range").descriptor.range;
    let applied = |node| {
        let replicas =
            script.cluster.life(NodeId(node)).expect("a running node").node.store.ranges();
        replicas.iter().find(|own| own.descriptor.range == range).map_or(0, |own| own.applied)
    };
    require(applied(sick) + 100 < applied(healthy), "the fault has ended: the node has caught up")
}
