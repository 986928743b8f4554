//! Nodes whose stores have found damage lead only where no other node can.

use crate::cluster::{Cluster, key};
use base::{NodeId, RangeId};
use std::time::Duration;

const R1: RangeId = RangeId(1);

/// A cluster with a write in it, its leader, and the two followers.
fn started(seed: u64) -> (Cluster, [NodeId; 3]) {
    let mut cluster = Cluster::start(3, &[1, 2, 3], 1, seed);
    cluster.write_acked(key(1, 0), b"value");
    let leader = cluster.leader(R1).unwrap();
    (cluster, [0, 1, 2].map(|step| NodeId(1 + (leader.0 + step - 1) % 3)))
}

fn damage(cluster: &Cluster, node: NodeId) {
    cluster.nodes[&node].engine.report_damage("a wrong checksum");
}

/// Runs until `next` leads, which `never` must not do on the way.
fn until_led_by(cluster: &mut Cluster, next: NodeId, never: NodeId) {
    cluster.until("the undamaged replica leads", |c| {
        assert_ne!(c.raft_leader(R1), Some(never));
        c.raft_leader(R1) == Some(next)
    });
}

#[test]
fn an_idle_leader_hands_over_to_the_one_undamaged_replica() {
    for seed in 1..=8 {
        let (mut cluster, [leader, mut second, mut third]) = started(seed);
        if seed % 2 == 0 {
            (second, third) = (third, second);
        }
        cluster.run(Duration::from_secs(5));
        damage(&cluster, second);
        damage(&cluster, leader);
        until_led_by(&mut cluster, third, second);
        cluster.write_acked(key(1, 1), b"value");
        cluster.check_ledger();
    }
}

#[test]
fn a_damaged_replica_votes_but_leaves_the_election_to_others() {
    for seed in 1..=8 {
        let (mut cluster, [leader, damaged, whole]) = started(seed);
        damage(&cluster, damaged);
        cluster.run(Duration::from_millis(500));
        cluster.crash(leader);
        until_led_by(&mut cluster, whole, damaged);
        cluster.write_acked(key(1, 1), b"value");
    }
}

#[test]
fn a_damaged_replica_passes_on_entries_that_only_it_has() {
    let (mut cluster, [leader, damaged, lagging]) = started(9);
    damage(&cluster, damaged);
    cluster.crash(lagging);
    cluster.write_acked(key(1, 1), b"value");
    cluster.crash(leader);
    cluster.boot(lagging);
    cluster.until("the undamaged replica leads", |c| c.raft_leader(R1) == Some(lagging));
    cluster.boot(leader);
    cluster.check_ledger();
}

#[test]
fn a_range_whose_replicas_are_all_damaged_goes_on() {
    let (mut cluster, nodes) = started(10);
    nodes.iter().for_each(|node| damage(&cluster, *node));
    for n in 1..20 {
        cluster.run(Duration::from_secs(1));
        cluster.write_acked(key(1, n), b"value");
    }
    cluster.check_ledger();
}

#[test]
fn a_stopping_leader_finds_the_undamaged_successor() {
    for damaged in [1, 2] {
        let (mut cluster, nodes) = started(11);
        damage(&cluster, nodes[damaged]);
        cluster.run(Duration::from_millis(500));
        let drained = cluster.nodes[&nodes[0]].handle.drain();
        cluster.wait(drained).unwrap();
        until_led_by(&mut cluster, nodes[3 - damaged], nodes[damaged]);
    }
}
