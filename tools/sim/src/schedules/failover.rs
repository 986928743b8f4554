//! Schedules in which a leader or an answer is lost, and no transaction of another node may fail for that
//! (`docs/design/transactions.md#failover`).

use super::script::{PROXY, Script, Verdict, lock, require};
use crate::trap::{Moment, Step};
use base::api::lock::LockStrength::NoKeyExclusive;
use base::{KvError, NodeId};
use futures::future::{join, select};
use std::pin::pin;
use std::time::Duration;

/// Has a node that does not lead meta lead row 1. Returns it, and then the two other nodes with replicas.
async fn choose_victim(script: &Script) -> [u64; 3] {
    let nodes = script.client(PROXY).nodes().await.expect("the nodes");
    let meta = nodes.iter().find(|node| node.leads_meta).expect("a leader").descriptor.node;
    let mut order = [1, 2, 3];
    order.sort_by_key(|node| *node == meta.0);
    script.lead(1, order[0]).await;
    order
}

/// A statement is cancelled while its leader is dead, which so never reports the end of the wait. Then the holder waits for
/// that transaction, in another range.
pub(super) async fn wait_ends_with_its_leader(script: Script) -> Verdict {
    script.split(2).await;
    let [victim, other, _] = choose_victim(&script).await;
    script.lead(2, other).await;
    let [mut first, mut second] = [PROXY; 2].map(|node| script.begin(node));
    lock(&mut first, &[1], NoKeyExclusive).await.expect("a lock");
    lock(&mut second, &[2], NoKeyExclusive).await.expect("a lock");

    let crash = async {
        script.sleep(500).await;
        script.cluster.crash(NodeId(victim));
    };
    select(pin!(lock(&mut second, &[1], NoKeyExclusive)), pin!(crash)).await;
    script.write(0, 0).await;
    script.sleep(1_500).await;

    let release = async {
        script.sleep(1_000).await;
        second.rollback().await;
    };
    join(lock(&mut first, &[2], NoKeyExclusive), release).await.0.map_err(|error| error.to_string())
}

/// The first copy of a commit hangs in the network, and its retry waits for a lock in vain. The copy arrives two terms later.
pub(super) async fn refused_commit_stays_refused(script: Script) -> Verdict {
    let (mut holder, mut writer) = (script.begin(2), script.writer(1, 1));
    lock(&mut holder, &[1], NoKeyExclusive).await.expect("a lock");
    writer.set_lock_timeout(Some(Duration::from_millis(300)));
    let trap = script.trap(Step::OnePhase, Moment::UnderWay);
    let (outcome, first_copy) = join(writer.commit(), trap).await;
    require(matches!(outcome, Err(KvError::LockTimeout { .. })), format!("{outcome:?}"))?;

    holder.rollback().await;
    script.lead(1, 3).await;
    script.lead(1, 1).await;
    drop(first_copy);
    script.sleep(1_000).await;
    require(script.read(1).await == Some(0), "a refused commit has happened")
}

/// The commit leaves no version by which its retry could find it, only a lock mark.
pub(super) async fn retry_meets_its_own_mark(script: Script) -> Verdict {
    let mut holder = script.begin(PROXY);
    holder.require_locks();
    lock(&mut holder, &[1], NoKeyExclusive).await.expect("a lock");

    let first_copy = script.trap(Step::OnePhase, Moment::UnderWay);
    let [sending, retry] = [0, 1].map(|_| script.trap(Step::OnePhase, Moment::Sending));
    let overtake = async {
        drop(sending.await);
        let _retry = join(first_copy, retry).await.1;
        script.sleep(100).await;
    };
    join(holder.commit(), overtake).await.0.map(drop).map_err(|error| error.to_string())
}
