//! Nine nodes place their leaders under three kinds of clients, with two transactions a second for each range.

use super::script::{Script, Verdict, get, key, require};
use crate::cluster::Cluster;
use crate::executor::Executor;
use crate::limits::Limits;
use crate::scenario::Scenario;
use crate::theme::Theme;
use base::NodeId;
use base::meta_api::MetaRequest;
use base::placement::{LOAD_WINDOW_MS, NumberSetting, RANGE_MAX_LOAD};
use futures::future::join_all;
use meta::placement::{Layout, RangeView};
use std::time::Duration;

const NODES: u64 = 9;
/// Each has one row.
const RANGES: u32 = 27;
const READS: usize = 4;

/// Runs it. The error says which leaders are out of place.
pub fn place_leaders(seed: u64) -> Result<(), String> {
    let limits = Limits {
        shrink: 1,
        log_entries_max: 2_000,
        gc_retention: Duration::from_secs(300),
        gc_thresholds: Default::default(),
        lock_expiry: Duration::from_secs(300),
        apply_time: Duration::from_micros(400),
        sync_time: Duration::from_micros(400),
        partitions: 2..=2,
    };
    let cluster = Cluster::start(
        &Executor::new(seed),
        (NODES, 3),
        limits,
        (Scenario::Mixed, Theme::Placement.into()),
    );

    let script = Script { cluster };
    let verdict = script.block_on(steps(script.clone()));
    script.cluster.end();
    verdict
}

async fn steps(script: Script) -> Verdict {
    set_up(&script).await;
    let nodes: Vec<u64> = (1..=NODES).collect();
    let led_by =
        |leaders: &[u64], node: u64| leaders.iter().filter(|leader| **leader == node).count();

    let anywhere = |_: u32| script.cluster.executor.pick(&nodes);
    let spread = serve(&script, 45, &anywhere).await;
    let is_even = nodes.iter().all(|node| (2..=4).contains(&led_by(&spread, *node)));
    require(is_even, format!("uneven leaders: {spread:?}"))?;
    let later = serve(&script, 20, &anywhere).await;
    require(later == spread, format!("no rest: {spread:?}, then {later:?}"))?;

    // Most of these nodes have no replica of their ranges yet.
    let own = |row: u32| u64::from(row) % NODES + 1;
    let near = serve(&script, 45, &own).await;
    require(
        (1..=RANGES).map(own).eq(near.iter().copied()),
        format!("far from their callers: {near:?}"),
    )?;

    let meta = layout(&script).await.ranges.remove(0);
    let sole = meta.voters.iter().find(|node| **node != meta.leader).expect("a follower").0;
    let pulled = serve(&script, 45, &|_| sole).await;
    require(
        (2..=5).contains(&led_by(&pulled, sole)),
        format!("all clients use node {sole}: {pulled:?}"),
    )?;
    require(
        layout(&script).await.ranges[0].leader == NodeId(sole),
        "the oracle is far from its draws",
    )
}

async fn set_up(script: &Script) {
    let has_joined = |id| script.cluster.life(id).is_some_and(|life| life.is_ready());
    while !script.cluster.ids().into_iter().all(has_joined) {
        script.sleep(100).await;
    }
    for row in 1..=RANGES {
        script.client(1).split(&key(row)).await.expect("a split");
    }

    let set = |setting: &NumberSetting, value: &str| MetaRequest::SetSetting {
        name: setting.name.into(),
        value: Some(value.as_bytes().to_vec().into()),
    };
    for request in [set(&RANGE_MAX_LOAD, "20"), set(&LOAD_WINDOW_MS, "3000")] {
        script.client(1).meta(request).await.expect("a setting");
    }
}

/// Reads each row through its gateway for some seconds, and returns their leaders.
async fn serve(script: &Script, seconds: u64, gateway: &(dyn Fn(u32) -> u64 + Sync)) -> Vec<u64> {
    let world = &script.cluster.executor;
    let end = world.now() + seconds * 1_000_000_000;
    join_all((1..=RANGES).map(|row| async move {
        while world.now() < end {
            world.sleep(world.between(Duration::ZERO, Duration::from_secs(1))).await;
            let mut txn = script.begin(gateway(row));
            for _ in 0..READS {
                get(&mut txn, row).await.expect("a read");
            }
        }
    }))
    .await;

    let ranges = layout(script).await.ranges;
    let leader = |row| {
        let holds = |range: &&RangeView| range.spans.contains(&key(row));
        ranges[1..].iter().find(holds).expect("a range").leader.0
    };
    (1..=RANGES).map(leader).collect()
}

async fn layout(script: &Script) -> Layout {
    loop {
        let seen_by = |id| script.cluster.life(id)?.node.meta.as_ref()?.layout().ok();
        if let Some(layout) = script.cluster.ids().into_iter().find_map(seen_by) {
            return layout;
        }
        script.sleep(100).await;
    }
}
