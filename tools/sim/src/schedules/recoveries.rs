//! Schedules for the recovery from lost majorities.

use super::script::{PROXY, Script, Verdict, get, require};
use crate::network::within;
use crate::recovery::run_command;
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::layout::{FIRST_USER_OID, table_span};
use base::meta_api::IdKind;
use base::{ClusterId, NodeId};
use node::recovery::{Fate, Report, Request};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

pub(super) async fn recover_without(script: &Script, lost: &[u64]) -> Report {
    lost.iter().for_each(|node| script.cluster.lose(NodeId(*node)));
    let report = run_command(&script.cluster, 0.0).await.expect("a recovery");
    script.sleep(10_000).await;
    report
}

fn fates(report: &Report) -> Vec<Fate> {
    report.ranges.iter().map(|(_, fate)| *fate).collect()
}

async fn change(script: &Script, row: u32, add: &[u64], remove: &[u64]) {
    let [add, remove] =
        [add, remove].map(|nodes| nodes.iter().copied().map(NodeId).collect::<Vec<_>>());
    script
        .admin(row, RangeOp::ChangeReplicas(ChangeReplicasRequest::voters(add, remove)))
        .await
        .expect("a change");
    script.sleep(2_000).await;
}

/// The node goes on logging the entries of a row's range.
async fn stop_applier(script: &Script, node: u64, row: u32) {
    let partition = script.range_of(row).await.range.0 % 2;
    script
        .cluster
        .life(NodeId(node))
        .expect("a running node")
        .brakes
        .stopped_appliers
        .store(1 << partition, Relaxed);
}

/// The only survivor has applied neither a commit nor a split.
pub(super) async fn commit_only_in_the_log(script: Script) -> Verdict {
    stop_applier(&script, 2, 1).await;
    script.write(2, 7).await;
    script.split(2).await;
    script.write(1, 8).await;

    let report = recover_without(&script, &[1, 3]).await;
    require(fates(&report) == [Fate::Behind; 2], format!("{report:?}"))?;
    require(
        [script.read(1).await, script.read(2).await] == [Some(8), Some(7)],
        "a logged commit is lost",
    )
}

/// The recovery commits an entry that only one of three has.
pub(super) async fn two_replicas_lag(script: Script) -> Verdict {
    script.cut(1, &[2, 3]);
    within(&script.cluster.executor, Duration::from_millis(100), script.writer(1, 7).commit())
        .await;
    recover_without(&script, &[]).await;

    let found = get(&mut script.begin(2), 1).await;
    require(found.is_err(), format!("the replicas that lag answer {found:?}"))?;
    script.cluster.heal();
    script.sleep(5_000).await;
    require(script.read(1).await == Some(7), "the best log has not won")
}

pub(super) async fn meta_lags(script: Script) -> Verdict {
    script.cut(3, &[1, 2]);
    script.sleep(40_000).await;
    let before = draw(&script).await;
    recover_without(&script, &[1, 2]).await;
    let after = draw(&script).await;
    require(
        before.iter().zip(&after).all(|(old, new)| old < new),
        format!("{after:?} after {before:?}"),
    )
}

/// A timestamp, and an id of each kind.
async fn draw(script: &Script) -> Vec<u64> {
    let client = script.client(PROXY);
    let mut drawn = vec![client.now().await.expect("a timestamp").0];
    for kind in [IdKind::Node, IdKind::Range, IdKind::Oid, IdKind::Txn] {
        drawn.push(client.next_ids(kind, 1).await.expect("an id"));
    }
    drawn
}

/// Rows survive whose ids the surviving counters have not given out.
pub(super) async fn counters_lag_behind_rows(script: Script) -> Verdict {
    let (mut session, insert) = (script.connect(PROXY).await, "INSERT INTO t (v) VALUES (1), (2)");
    session.run("CREATE TABLE t (id serial, v int)").await.expect("a table");
    script.client(PROXY).split(&table_span(FIRST_USER_OID).start).await.expect("a split");
    script.sleep(1_000).await;
    change(&script, 1, &[PROXY], &[]).await;
    script.cut(3, &[1, 2]);
    script.sleep(3_000).await;
    session.run(insert).await.expect("rows");

    recover_without(&script, &[1, 2]).await;
    let mut session = script.connect(PROXY).await;
    let found = session.rows(&format!("{insert}; SELECT count(DISTINCT id) FROM t")).await;
    require(found.as_ref().is_ok_and(|rows| rows[0] == [4]), format!("{found:?}"))
}

/// One range is frozen for a neighbour of which nothing is left. The cluster is recovered twice.
pub(super) async fn merge_with_a_lost_range(script: Script) -> Verdict {
    script.split(1).await;
    script.split(2).await;
    change(&script, 1, &[], &[2]).await;
    script.freeze(2).await;
    script.sleep(500).await;

    let report = recover_without(&script, &[1, 3]).await;
    require(fates(&report) == [Fate::Behind, Fate::Gone, Fate::Behind], format!("{report:?}"))?;
    require([script.read(1).await, script.read(2).await] == [None, Some(0)], "wrong rows")?;
    script.write(1, 7).await;
    script.write(2, 8).await;

    let report = recover_without(&script, &[PROXY]).await;
    require(fates(&report) == [Fate::Complete; 3], format!("{report:?}"))?;
    require([script.read(1).await, script.read(2).await] == [Some(7), Some(8)], "new rows are lost")
}

/// The frozen range has its majority, but the lost one may have absorbed it. Then a second command comes too late.
pub(super) async fn frozen_range_is_named(script: Script) -> Verdict {
    script.split(1).await;
    script.split(2).await;
    change(&script, 1, &[], &[2, 3]).await;
    script.freeze(2).await;
    script.sleep(500).await;

    let report = recover_without(&script, &[1]).await;
    require(fates(&report) == [Fate::Complete, Fate::Gone, Fate::Behind], format!("{report:?}"))?;
    let late = Request::Halt(ClusterId(1), report.survivor_ids());
    require(script.cluster.serve_recovery(NodeId(2), late).is_err(), "the new cluster halts")
}

/// The right half of a split is lost, but a replica that has missed the split still has its older rows.
pub(super) async fn outdated_replica_fills_in(script: Script) -> Verdict {
    script.cut(2, &[1, 3, PROXY]);
    script.sleep(3_000).await;
    script.split(2).await;
    change(&script, 1, &[PROXY], &[2]).await;
    script.write(1, 7).await;
    script.write(2, 7).await;

    recover_without(&script, &[1, 3]).await;
    script.cluster.heal();
    script.sleep(10_000).await;
    require(
        [script.read(1).await, script.read(2).await] == [Some(7), Some(0)],
        "the newest surviving rows have not won",
    )
}
