//! Schedules of one-phase commits whose timestamps the leader draws.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::NodeId;
use base::api::lock::LockStrength;
use futures::future::join;
use std::pin::pin;
use txn::{Costs, Txn};

/// A transaction of the proxy that sets rows 1 and 2 to 1. Its lock has made the node fetch commit ids.
async fn writer(script: &Script) -> Txn {
    script.expire_commit_ids().await;
    let mut txn = script.writer(1, 1);
    lock(&mut txn, &[2], LockStrength::Exclusive).await.expect("a lock");
    txn.put(key(2), number(1));
    script.sleep(10).await;
    txn
}

/// The snapshot is younger than the commit id, and has left no trace on the written rows.
pub(super) async fn snapshot_before_the_commit(script: Script) -> Verdict {
    let (txn, mut reader, mut costs) = (writer(&script).await, script.begin(2), Costs::default());
    get(&mut reader, 3).await.expect("a snapshot");
    costs.measure(pin!(txn.commit())).await.expect("a commit");
    assert_eq!(costs.round_trips, 1);
    require(get(&mut reader, 1).await == Ok(Some(0)), "a snapshot shows a later commit")
}

/// The first copy commits, and its rows are overwritten. Then the retry arrives, after a change of the range.
async fn late_retry(script: &Script, change: impl Future<Output = ()>) -> Verdict {
    let txn = writer(script).await;
    let (first, mut other) = (script.trap(Step::OnePhase, Moment::UnderWay), script.begin(2));
    let sendings = [0, 1].map(|_| script.trap(Step::OnePhase, Moment::Sending));
    let overtake = async {
        let [sending, retry] = sendings;
        drop(sending.await);
        let _retry = join(first, retry).await.1;
        script.sleep(100).await;

        assert_eq!(script.read(1).await, Some(1));
        for row in [1, 2] {
            other.put_unconditional(key(row), number(2));
        }
        other.commit().await.expect("a later commit");
        change.await;
    };

    let outcome = join(txn.commit(), overtake).await.0;
    let rows = [script.read(1).await, script.read(2).await];
    require(outcome.is_ok() && rows == [Some(2); 2], format!("{outcome:?} has left {rows:?}"))
}

pub(super) async fn retry_at_another_leader(script: Script) -> Verdict {
    late_retry(&script, script.lead(1, 3)).await
}

pub(super) async fn retry_after_a_split(script: Script) -> Verdict {
    late_retry(&script, script.split(2)).await
}

/// The leader's draw hangs, and the coordinator's does not.
pub(super) async fn leader_without_the_oracle(script: Script) -> Verdict {
    let nodes = script.client(PROXY).nodes().await.expect("the nodes");
    let NodeId(leader) =
        nodes.iter().find(|node| !node.leads_meta).expect("a node").descriptor.node;
    script.lead(1, leader).await;

    let (txn, mut costs) = (writer(&script).await, Costs::default());
    let draw = script.trap(Step::Draw, Moment::Sending);
    let (outcome, draw) = join(costs.measure(pin!(txn.commit())), draw).await;
    assert_eq!(draw.expect("a draw").sender, NodeId(leader));
    require(outcome.is_ok() && costs.round_trips == 3, format!("{outcome:?} after {costs:?}"))
}
