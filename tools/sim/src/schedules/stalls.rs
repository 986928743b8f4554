//! Schedules of the cluster's own work beside writers of hot rows in two ranges: none fails, and none waits for a timer.

use super::script::{PROXY, Script, Verdict, key, lock, require};
use crate::workload::number;
use base::api::lock::LockStrength::Exclusive;
use base::{KvResult, NodeId};
use futures::future::{Either, select, try_join_all};
use parking_lot::Mutex;
use std::pin::pin;

/// The second hot row, beside row 1.
const FAR: u32 = 100;

/// Below one tick of Raft, in virtual time. The median counts, since the simulated disks are slow now and then.
const STALL_MILLIS_MAX: u64 = 45;

/// The times of the commits, in milliseconds.
type Commits = Mutex<Vec<u64>>;

fn millis(script: &Script) -> u64 {
    script.cluster.executor.now() / 1_000_000
}

async fn keep_writing(script: &Script, commits: &Commits) -> KvResult<()> {
    loop {
        // With `hold`, a lost lock fails the commit even if nobody has passed it.
        let mut txn = script.begin(PROXY);
        txn.hold(vec![key(1)]).await?;
        lock(&mut txn, &[FAR], Exclusive).await?;
        [1, FAR].into_iter().for_each(|row| txn.put(key(row), number(1)));
        txn.commit().await?;
        commits.lock().push(millis(script));
    }
}

/// The longest time without a commit during a step, and until the writers are back.
async fn stall_of(script: &Script, commits: &Commits, step: impl Future<Output = ()>) -> u64 {
    *commits.lock() = vec![millis(script)];
    step.await;
    let enough = commits.lock().len() + 2;
    while commits.lock().len() < enough {
        script.sleep(1).await;
    }
    commits.lock().windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
}

/// Takes the steps one after the other.
async fn beside_writers(
    script: &Script,
    steps: Vec<impl Future<Output = ()>>,
    stall_max: u64,
) -> Verdict {
    script.write(FAR, 0).await;
    script.split(2).await;
    let commits = Commits::default();
    let work = async {
        let mut stalls = Vec::new();
        for step in steps {
            stalls.push(stall_of(script, &commits, step).await);
        }
        stalls.sort_unstable();
        require(
            stalls[stalls.len() / 2] <= stall_max,
            format!("writers have stalled for {stalls:?} ms"),
        )
    };

    let writers = try_join_all([keep_writing(script, &commits), keep_writing(script, &commits)]);
    match select(pin!(work), pin!(writers)).await {
        Either::Left((verdict, _)) => verdict,
        Either::Right((ended, _)) => Err(format!("a writer has failed: {ended:?}")),
    }
}

pub(super) async fn transfers(script: Script) -> Verdict {
    let script = &script;
    let transfer =
        |turn: u64| async move { script.transfer(1, 1 + turn % 3).await.expect("a transfer") };
    beside_writers(script, (1..22).map(transfer).collect(), STALL_MILLIS_MAX).await
}

pub(super) async fn splits(script: Script) -> Verdict {
    let client = &script.client(2);
    let split = |row: u32| async move { drop(client.split(&key(row)).await.expect("a split")) };
    beside_writers(&script, (3..24).map(split).collect(), STALL_MILLIS_MAX).await
}

/// Each node leads, stops as the server does, and is asked meanwhile to lead again, as placement would.
pub(super) async fn rolling_restart(script: Script) -> Verdict {
    let script = &script;
    let restart = |id: u64| async move {
        script.transfer(1, id).await.expect("a transfer");
        let node = script.cluster.life(NodeId(id)).expect("a running node").node;
        node.store.hand_over_all().await;
        node.raft.drain().await.expect("successors");
        select(pin!(script.transfer(1, id)), pin!(script.sleep(300))).await;

        script.cluster.crash(NodeId(id));
        script.cluster.restart(NodeId(id));
        script.sleep(600).await;
    };

    // Far below an election timeout.
    beside_writers(script, (1..4).map(restart).collect(), 400).await
}
