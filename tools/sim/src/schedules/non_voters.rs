//! Schedules with a non-voting replica on the fourth node.

use super::recoveries::recover_without;
use super::script::{PROXY, Script, Verdict, require};
use crate::network::within;
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::{NodeId, ReplicaKind};
use std::time::Duration;

async fn add(script: &Script) {
    let request = ChangeReplicasRequest::non_voters(vec![NodeId(PROXY)], Vec::new());
    script.admin(1, RangeOp::ChangeReplicas(request)).await.expect("a change");
    script.sleep(2_000).await;
}

async fn require_kind(script: &Script, row: u32, kind: ReplicaKind) -> Verdict {
    let range = script.range_of(row).await;
    require(range.kind_on(NodeId(PROXY)) == Some(kind), format!("{range:?}"))
}

/// A new leader takes learners back after some seconds.
pub(super) async fn non_voter_outlasts_changes(script: Script) -> Verdict {
    add(&script).await;
    script.split(2).await;
    script.lead(2, 2).await;
    script.sleep(20_000).await;
    script.merge(2).await.expect("a merge");
    require_kind(&script, 2, ReplicaKind::NON_VOTER).await?;

    let request = ChangeReplicasRequest::voters(vec![NodeId(PROXY)], vec![NodeId(3)]);
    script.admin(1, RangeOp::ChangeReplicas(request)).await.expect("a move");
    require_kind(&script, 2, ReplicaKind::Voter).await
}

pub(super) async fn non_voter_makes_no_majority(script: Script) -> Verdict {
    add(&script).await;
    script.cut(1, &[2, 3]);
    script.cut(PROXY, &[2, 3]);
    let commit = script.writer(1, 7).commit();
    let outcome = within(&script.cluster.executor, Duration::from_secs(3), commit).await;
    require(!matches!(outcome, Some(Ok(_))), "one voter of three has committed")
}

/// It gets the log of the left range, but not that of the right one.
pub(super) async fn merge_with_a_lagging_non_voter(script: Script) -> Verdict {
    add(&script).await;
    script.split(2).await;
    script.lead(2, 2).await;
    script.sleep(1_000).await;

    script.cut(PROXY, &[2]);
    let _ = script.merge(2).await;
    script.sleep(1_000).await;
    require(script.cluster.alive() == script.cluster.ids(), "a node could not apply the merge")
}

pub(super) async fn recovery_keeps_a_non_voter(script: Script) -> Verdict {
    add(&script).await;
    recover_without(&script, &[1, 2]).await;
    script.write(1, 7).await;
    require_kind(&script, 1, ReplicaKind::NON_VOTER).await
}

pub(super) async fn recovery_from_a_non_voter(script: Script) -> Verdict {
    add(&script).await;
    script.cut(2, &[1, 3]);
    script.write(1, 7).await;
    script.sleep(500).await;

    recover_without(&script, &[1, 3]).await;
    require(script.read(1).await == Some(7), "the newest copy is lost")
}
