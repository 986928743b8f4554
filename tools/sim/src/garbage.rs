//! Garbage collection as in a large range: by written keys, probes and sweeps. In the end it has to remove everything.

use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::executor::Owner;
use crate::theme::Theme;
use base::{Key, Span, Timestamp};
use bytes::Bytes;
use shard::GcThresholds;
use std::sync::atomic::Ordering;
use std::time::Duration;
use storage::{Keyspace, Snapshot, mvcc};

pub(crate) const RETENTION: Duration = Duration::from_millis(500);

pub(crate) const THRESHOLDS: GcThresholds = GcThresholds {
    small_bytes: 256,
    seek_bytes: 32,
    listed_keys_max: 8,
    run_versions_min: 2,
    share_time: Duration::from_millis(300),
    sweep_age_min: Duration::from_secs(10),
};

/// Time for the snapshots of dead nodes to expire, and then for a sweep.
const COLLECTION_MAX: Duration = Duration::from_secs(90);

/// Keeps one snapshot after the other in a database without tables. So those of the workload are collected ahead of their
/// ranges, and the ranges catch up now and then.
pub(crate) fn hold_another_database(clients: &Clients) {
    let Clients { cluster, is_over, .. } = clients.clone();
    if !cluster.themes().has(Theme::Garbage) || !cluster.scenario().has_sql() {
        return;
    }

    let task = async move {
        let world = &cluster.executor;
        while !is_over.load(Ordering::Relaxed) {
            let life = cluster.life(world.pick(&cluster.ids()));
            let client = life.map(|life| life.node.client.clone());
            let snapshot = client.map(|client| {
                let mut txn = client.begin(txn::Isolation::RepeatableRead, true);
                txn.set_database(u32::MAX);
                txn.set_snapshot(client.horizon());
                txn
            });
            world.sleep(world.between(Duration::from_secs(1), Duration::from_secs(30))).await;
            drop(snapshot);
        }
    };
    clients.cluster.executor.spawn(Owner::OUTSIDE, Box::pin(task));
}

/// Waits until no replica has a version that is invisible by now. No snapshot may be open.
pub(crate) async fn check_collected(cluster: &Cluster) -> Result<(), String> {
    let (mut horizon, mut problem) = (None, "no timestamp can be drawn".to_owned());
    for _ in 0..COLLECTION_MAX.as_secs() {
        cluster.executor.sleep(Duration::from_secs(1)).await;
        let lives: Vec<_> = cluster.alive().into_iter().filter_map(|id| cluster.life(id)).collect();

        // The safe point follows the draws.
        let Ok(now) = cluster.executor.pick(&Vec::from_iter(&lives)).node.client.now().await else {
            continue;
        };
        let horizon = *horizon.get_or_insert(now);
        match lives.iter().find_map(|life| dead_version(&life.node.disk.snapshot(), horizon)) {
            Some((key, ts)) => problem = format!("garbage stays for ever: {key} at {ts}"),
            None => return Ok(()),
        }
    }
    Err(problem)
}

/// A tombstone up to the horizon, or a version that another one there hides.
fn dead_version(snapshot: &Snapshot, horizon: Timestamp) -> Option<(Key, Timestamp)> {
    let (all, mut visible) = (Span::all(), None);
    let mut iter = snapshot.iter(Keyspace::Data, &all.start, &all.end);
    iter.seek_to_first().expect("a seek");
    while iter.valid() {
        let [entry, stored] = [iter.key(), iter.value()].map(Bytes::copy_from_slice);
        let mvcc::Version { ts, value, .. } = mvcc::version_in(&entry, &stored).expect("a version");
        if ts <= horizon {
            let key = Key::copy_from(mvcc::row_in(&entry));
            if value.is_none() || visible.as_ref() == Some(&key) {
                return Some((key, ts));
            }
            visible = Some(key);
        }
        iter.next().expect("a step");
    }
    None
}
