//! A node that takes entries faster than it applies them has a whole log, but would serve nothing as the leader.

use crate::cluster::{Cluster, key};
use base::{NodeId, RangeId};
use std::time::Duration;

const R1: RangeId = RangeId(1);
const R2: RangeId = RangeId(2);

/// It has one applier for all ranges.
const LAGGING: NodeId = NodeId(1);
const LEADER: NodeId = NodeId(2);
const OTHER: NodeId = NodeId(3);

/// Only the first of two ranges has unapplied entries.
fn lagging(seed: u64) -> Cluster {
    let mut cluster = Cluster::start(3, &[2, 1, 3], 2, seed);
    for range in [R1, R2] {
        cluster.write_acked(key(range.0, 0), b"value");
        if cluster.raft_leader(range) != Some(LEADER) {
            assert!(transfer(&mut cluster, range, LEADER));
        }
    }
    cluster.run(Duration::from_millis(500));

    cluster.frozen.insert(LAGGING);
    cluster.write_acked(key(1, 1), b"value");
    cluster.run(Duration::from_secs(3));
    cluster
}

fn transfer(cluster: &mut Cluster, range: RangeId, to: NodeId) -> bool {
    let leader = cluster.replica(cluster.raft_leader(range).unwrap(), range).unwrap();
    cluster.wait(leader.transfer_leader(Some(to))).is_ok()
}

#[test]
fn it_leaves_elections_to_others() {
    for seed in 1..=8 {
        let mut cluster = lagging(seed);
        cluster.crash(LEADER);
        cluster.until("the other node leads", |c| {
            let leaders = [R1, R2].map(|range| c.raft_leader(range));
            assert!(!leaders.contains(&Some(LAGGING)));
            leaders == [Some(OTHER); 2]
        });
        cluster.write_acked(key(1, 2), b"value");
    }
}

#[test]
fn it_takes_over_an_idle_range_only_once_it_has_caught_up() {
    let mut cluster = lagging(9);
    assert!(cluster.replica(LAGGING, R2).unwrap().has_apply_lag());
    assert!(!transfer(&mut cluster, R2, LAGGING));
    cluster.write_acked(key(2, 1), b"value");

    cluster.heal();
    cluster.run(Duration::from_millis(500));
    assert!(transfer(&mut cluster, R2, LAGGING));
    cluster.check_ledger();
}

#[test]
fn it_passes_on_entries_that_only_it_has() {
    let mut cluster = lagging(10);
    cluster.crash(OTHER);
    cluster.write_acked(key(1, 2), b"value");
    cluster.crash(LEADER);
    cluster.boot(OTHER);
    cluster.write_acked(key(1, 3), b"value");
    cluster.heal();
    cluster.check_ledger();
}

/// A handover would lose the row locks.
#[test]
fn it_keeps_the_ranges_that_it_serves() {
    let mut cluster = lagging(11);
    cluster.write_acked(key(1, 2), b"value");
    cluster.frozen.insert(LEADER);
    assert!(cluster.write(key(1, 3), b"value"));
    cluster.run(Duration::from_secs(8));
    assert_eq!(cluster.raft_leader(R1), Some(LEADER));
}
