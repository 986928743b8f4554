//! Stores lose entries beside all other faults, as when a table file is missing at a start.

use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::model::Fate;
use crate::nemesis::random_key;
use base::{Key, Span};
use node::Node;
use std::time::Duration;
use storage::{Durability, Keyspace, WriteBatch};

/// Seconds that a repair may take once all is well.
const REPAIR_MAX: u64 = 120;

pub(crate) fn lose(node: &Node, keyspace: Keyspace, span: Span) {
    let mut batch = WriteBatch::new();
    batch.delete_range(keyspace, &span.start, &span.end);

    // A disk that is about to fail keeps its entries.
    if node.disk.add_holes(keyspace, &span.into(), "a file is lost").is_ok() {
        node.disk.write(batch, Durability::Synced).ok();
    }
}

/// One node at a time, so that each row keeps a good copy.
pub(crate) async fn run(clients: Clients, end: u64) {
    let (cluster, world) = (&clients.cluster, clients.world());
    while world.now() < end {
        world.sleep(world.between(Duration::ZERO, Duration::from_secs(2))).await;
        let Some(life) = cluster.life(world.pick(&cluster.ids())) else { continue };
        if !is_whole(cluster) || !life.node.disk.is_replicated() {
            continue;
        }

        let (a, b) = (random_key(cluster), random_key(cluster));
        let span = world.pick(&[
            Span::new(a.clone().min(b.clone()), a.clone().max(b)),
            Span::new(a, Key::max()),
            Span::all(),
        ]);
        let keyspace = world.pick(&[Keyspace::Data, Keyspace::Locks]);
        if !span.is_empty() {
            world.note(|| format!("fault: {} loses {keyspace:?} {span:?}", life.node.id));
            lose(&life.node, keyspace, span);
            clients.model.count("damage", Fate::Done);
        }
    }
}

fn is_whole(cluster: &Cluster) -> bool {
    cluster
        .ids()
        .into_iter()
        .all(|id| cluster.life(id).is_some_and(|life| !life.node.disk.is_damaged()))
}

pub(crate) async fn await_repairs(clients: Clients) {
    for _ in 0..REPAIR_MAX {
        if is_whole(&clients.cluster) {
            return;
        }
        clients.world().sleep(Duration::from_secs(1)).await;
    }
    clients.violation("a store stays damaged".into());
}
