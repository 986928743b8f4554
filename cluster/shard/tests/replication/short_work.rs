//! The thread of the Raft loop may apply a few small commands, and nothing that takes long.

use crate::cluster::{Cluster, key};
use base::NodeId;
use std::time::Duration;

const NODE: NodeId = NodeId(1);

/// Commits writes with values of these sizes while the applier does nothing, and asks it about them.
fn are_short(sizes: &[usize]) -> bool {
    let mut cluster = Cluster::start(1, &[1], 1, 71);
    cluster.write_acked(key(1, 0), b"value");

    cluster.frozen.insert(NODE);
    for (n, size) in (1..).zip(sizes) {
        assert!(cluster.write(key(1, n), &vec![7; *size]));
    }
    cluster.run(Duration::from_millis(50));
    let are_short = cluster.nodes[&NODE].appliers[0].has_only_short_work();

    // The question leaves the tasks in their queue.
    assert_eq!(cluster.waiting(), sizes.len());
    cluster.frozen.clear();
    cluster.until("all are acknowledged", |cluster| cluster.acked.len() == 1 + sizes.len());
    are_short
}

#[test]
fn a_few_small_commands_are_short() {
    assert!(are_short(&[100]));
    assert!(are_short(&[500; 4]));
}

#[test]
fn a_large_command_or_many_small_ones_are_not_short() {
    assert!(!are_short(&[100, 100_000, 100]));
    assert!(!are_short(&[1; 100]));
}

#[test]
fn the_start_of_a_replica_is_not_short() {
    let mut cluster = Cluster::start(1, &[1], 1, 72);
    cluster.frozen.insert(NODE);
    cluster.run(Duration::from_millis(50));
    assert!(!cluster.nodes[&NODE].appliers[0].has_only_short_work());
}
