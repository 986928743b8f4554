//! Schedules of followers' read leases (`docs/design/replication.md#read-leases`). Node 3 is the holder.

use super::script::{PROXY, Script, Verdict, get, key, require};
use crate::node::Life;
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::{NodeId, Timestamp};
use futures::FutureExt;
use futures::future::join;
use std::time::Duration;

const HOLDER: u64 = 3;

fn life(script: &Script, node: u64) -> Life {
    script.cluster.life(NodeId(node)).expect("a running node")
}

/// What the holder answers without a request: the latest state, or a snapshot.
fn local(script: &Script, row: u32, at: Option<Timestamp>) -> Option<i64> {
    let mut txn = script.begin(HOLDER);
    match at {
        Some(ts) => txn.set_snapshot(ts),
        None => assert!(txn.begin_optimistic()),
    }
    get(&mut txn, row).now_or_never()?.ok()?
}

/// Reads a row until that needs no request.
async fn hold(script: &Script, row: u32) {
    while local(script, row, None).is_none() {
        get(&mut script.begin(HOLDER), row).await.expect("a read");
        script.sleep(20).await;
    }
}

/// Fails if the holder answers another value within the next moments.
async fn expect(script: &Script, row: u32, at: Option<Timestamp>, value: i64) -> Verdict {
    for _ in 0..100 {
        let found = local(script, row, at).unwrap_or(value);
        require(found == value, format!("the holder reads {found} instead of {value}"))?;
        script.cluster.executor.sleep(Duration::from_micros(200)).await;
    }
    Ok(())
}

/// The milliseconds that a commit of row 1 takes.
async fn timed_write(script: &Script, value: i64) -> u64 {
    let begun = script.cluster.executor.now();
    script.write(1, value).await;
    (script.cluster.executor.now() - begun) / 1_000_000
}

/// A new leader would wait 825 ms.
pub(super) async fn holder_is_cut_off(script: Script) -> Verdict {
    hold(&script, 1).await;
    script.cut(HOLDER, &[1, 2, PROXY]);
    let took = timed_write(&script, 1).await;
    expect(&script, 1, None, 1).await?;
    require(took < 825, format!("a commit waits {took} ms"))
}

pub(super) async fn holder_is_paused(script: Script) -> Verdict {
    hold(&script, 1).await;
    script.cluster.pause(NodeId(HOLDER));
    script.write(1, 1).await;
    script.cluster.resume(NodeId(HOLDER));
    expect(&script, 1, None, 1).await
}

pub(super) async fn holder_stops_in_order(script: Script) -> Verdict {
    hold(&script, 1).await;
    life(&script, HOLDER).node.raft.drain().await.expect("a drain");
    script.cluster.crash(NodeId(HOLDER));
    let took = timed_write(&script, 1).await;
    require(took < 50, format!("a commit waits {took} ms"))
}

pub(super) async fn holder_is_slow(script: Script) -> Verdict {
    hold(&script, 2).await;
    script.cluster.slow_syncs(NodeId(HOLDER), 40);
    let mut delayed = 0;
    for value in 0..300 {
        delayed += u32::from(timed_write(&script, value).await > 50);
        local(&script, 2, None);
        script.sleep(100).await;
    }

    // It gets a lease again once it has recovered.
    script.cluster.slow_syncs(NodeId(HOLDER), 0);
    hold(&script, 2).await;
    require(delayed < 45, format!("{delayed} of 300 commits wait for it"))
}

pub(super) async fn write_is_not_applied(script: Script) -> Verdict {
    hold(&script, 2).await;
    script.cluster.stop_appliers(NodeId(HOLDER), true);
    script.write(1, 1).await;
    expect(&script, 1, None, 1).await?;
    require(local(&script, 2, None) == Some(0), "other rows are not read locally")
}

pub(super) async fn split_is_not_applied(script: Script) -> Verdict {
    hold(&script, 2).await;
    script.cluster.stop_appliers(NodeId(HOLDER), true);
    script.split(2).await;
    script.write(2, 1).await;
    expect(&script, 2, None, 1).await
}

pub(super) async fn new_holder_lacks_a_commit(script: Script) -> Verdict {
    let store = life(&script, HOLDER).node.store.clone();
    for value in 1..8 {
        hold(&script, 1).await;
        store.enable_read_leases(false);
        script.sleep(330).await;
        require(store.held_read_leases() == 0, "the lease outlives its setting")?;

        script.cluster.network.block(NodeId(1), NodeId(HOLDER));
        script.write(1, value).await;
        script.cluster.network.heal();
        store.enable_read_leases(true);
        expect(&script, 1, None, value).await?;
    }
    Ok(())
}

pub(super) async fn transfer_without_the_holder(script: Script) -> Verdict {
    hold(&script, 1).await;
    script.cut(HOLDER, &[1, 2, PROXY]);
    let _ = life(&script, 1).node.raft.drain().await;
    script.write(1, 1).await;
    expect(&script, 1, None, 1).await
}

/// The holder still answers the old leader, so the copy of the locks does not outwait its lease.
pub(super) async fn successor_without_the_holder(script: Script) -> Verdict {
    hold(&script, 1).await;
    script.cut(HOLDER, &[2, PROXY]);
    script.transfer(1, 2).await.expect("a transfer");
    script.write(1, 1).await;
    expect(&script, 1, None, 1).await
}

/// The holder misses an append, so the write stays under way while a later timestamp is to be closed.
pub(super) async fn closing_beside_a_write(script: Script) -> Verdict {
    for value in 1..5 {
        hold(&script, 1).await;
        script.sleep(3_030).await;
        script.cluster.network.block(NodeId(1), NodeId(HOLDER));
        let read = async {
            script.sleep(30).await;
            let at = script.client(PROXY).now().await.expect("a timestamp");
            script.cluster.network.heal();
            expect(&script, 1, Some(at), value).await
        };
        join(script.write(1, value), read).await.1?;
    }
    Ok(())
}

/// The leader never hears of the read.
pub(super) async fn commit_arrives_below_a_read(script: Script) -> Verdict {
    script.split(2).await;
    hold(&script, 1).await;
    let (trap, mut txn) = (script.trap(Step::Staging, Moment::Sending), script.writer(1, 1));
    txn.put_unconditional(key(2), number(1));

    let read = async {
        let _caught = trap.await;
        let at = script.client(PROXY).now().await.expect("a timestamp");
        local(&script, 0, Some(at));
        script.sleep(600).await;
        assert_eq!(local(&script, 1, Some(at)), Some(0));
        at
    };
    let (committed, at) = join(txn.commit(), read).await;
    committed.expect("a commit");

    let mut again = script.begin(PROXY);
    again.set_snapshot(at);
    require(get(&mut again, 1).await == Ok(Some(0)), "a snapshot has changed")
}
