//! Schedules in which empty spans pass from the range of row 10, which node 2 leads, to that of row 1.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::api::lock::LockStrength;
use base::api::span_transfer::TransferPhase;
use base::{KvError, KvResult, NodeId, RangeDescriptor, Span};
use futures::future::join;
use std::time::Duration;

async fn set_up(script: &Script) {
    script.split(10).await;
    script.lead(10, 2).await;
}

/// Gives the key of one row to the range of another.
pub(super) async fn transfer(script: &Script, row: u32, to: u32) -> KvResult<bool> {
    let part = (script.range_of(to).await.range, Span::new(key(row), key(row + 1)).into());
    script.client(PROXY).transfer_spans(vec![part]).await
}

fn descriptors(script: &Script, node: u64) -> Vec<RangeDescriptor> {
    let life = script.cluster.life(NodeId(node)).expect("a running node");
    life.node.store.progress().into_iter().map(|own| own.descriptor).collect()
}

/// All nodes agree that the row has one owner, and no transfer runs.
fn check_settled(script: &Script, row: u32) -> Verdict {
    let all = descriptors(script, 1);
    let is_settled = all.iter().all(|own| own.transfer().is_none())
        && all.iter().filter(|own| own.contains(&key(row))).count() == 1
        && [2, 3].iter().all(|node| descriptors(script, *node) == all);
    require(is_settled, format!("the transfer of row {row} has left {all:?}"))
}

pub(super) async fn change_voters(script: &Script, row: u32, add: &[u64], remove: &[u64]) {
    let [add, remove] =
        [add, remove].map(|ids| ids.iter().copied().map(NodeId).collect::<Vec<_>>());
    let request = ChangeReplicasRequest::voters(add, remove);
    script.admin(row, RangeOp::ChangeReplicas(request)).await.expect("a move");
    script.sleep(2_000).await;
}

pub(super) async fn occupied_spans_stay(script: Script) -> Verdict {
    set_up(&script).await;
    change_voters(&script, 1, &[PROXY], &[3]).await;
    script.write(20, 7).await;
    let mut insert = script.begin(PROXY);
    insert.hold(vec![key(30)]).await.expect("a lock");

    let mut moved = Vec::new();
    for row in [10, 20, 30, 40] {
        moved.extend((transfer(&script, row, 1).await == Ok(true)).then_some(row));
    }
    script.lead(1, PROXY).await;
    require(script.read(20).await == Some(7), "a row is lost")?;
    require(moved == [40], format!("of a bound, a row, a lock and nothing, {moved:?} have moved"))
}

pub(super) async fn write_below_a_read_of_the_donor(script: Script) -> Verdict {
    set_up(&script).await;
    script.expire_commit_ids().await;
    let (trap, mut reader) = (script.trap(Step::OnePhase, Moment::Sending), script.begin(2));
    let overtake = async {
        let _commit = trap.await.expect("the commit");
        assert_eq!(get(&mut reader, 20).await, Ok(None));
        assert_eq!(transfer(&script, 20, 1).await, Ok(true));
    };
    join(script.writer(20, 1).commit(), overtake).await.0.expect("a commit");
    require(get(&mut reader, 20).await == Ok(None), "a snapshot has changed")
}

pub(super) async fn snapshot_below_the_donors_safe_point(script: Script) -> Verdict {
    set_up(&script).await;
    script.write(20, 7).await;
    let (mut reader, mut delete) = (script.begin(2), script.begin(PROXY));
    assert_eq!(get(&mut reader, 1).await, Ok(Some(0)));
    lock(&mut delete, &[20], LockStrength::Exclusive).await.expect("a lock");
    delete.delete(key(20));
    delete.commit().await.expect("a commit");

    let client = script.client(PROXY);
    let now = client.now().await.expect("a timestamp");
    client.clear(Span::new(key(20), key(21)), &now.into()).await.expect("a collection");
    assert_eq!(transfer(&script, 20, 1).await, Ok(true));
    let found = get(&mut reader, 20).await;
    require(matches!(found, Err(KvError::SnapshotTooOld { .. })), format!("it reads {found:?}"))
}

/// Node 3 hears only the recipient's leader. When it learns that it has left the donor, it clears that one's old spans.
pub(super) async fn stale_replica_of_the_donor(script: Script) -> Verdict {
    set_up(&script).await;
    change_voters(&script, 1, &[PROXY], &[2]).await;
    script.lead(1, PROXY).await;
    script.cut(3, &[1, 2]);
    script.sleep(8_000).await;
    change_voters(&script, 10, &[], &[3]).await;

    let _refused = transfer(&script, 20, 1).await;
    script.write(20, 7).await;
    script.sleep(1_000).await;
    script.cluster.network.heal();
    script.sleep(15_000).await;

    script.lead(1, 3).await;
    require(script.read(20).await == Some(7), "a row has gone with a stale replica")?;
    require(transfer(&script, 30, 1).await == Ok(true), "the keys never become vacant")
}

pub(super) async fn leaders_die_at_every_step(script: Script) -> Verdict {
    set_up(&script).await;
    let moments =
        [(1, TransferPhase::Reserved), (2, TransferPhase::Withdrawn), (1, TransferPhase::Decided)];
    let cases: Vec<_> =
        moments.iter().flat_map(|moment| [1, 2, 3].map(|victim| (*moment, victim))).collect();

    for (row, ((node, phase), victim)) in (20..).zip(cases) {
        let crash = async {
            let has_come = |own: &RangeDescriptor| own.transfer().is_some_and(|it| it.0 == phase);
            while !descriptors(&script, node).iter().any(has_come) {
                script.cluster.executor.sleep(Duration::from_micros(100)).await;
            }
            script.cluster.crash(NodeId(victim));
        };
        let _outcome = join(transfer(&script, row, 1), crash).await;

        // The key is served again without that node.
        require(
            script.writer(row, 7).commit().await.is_ok(),
            format!("no range serves row {row}"),
        )?;
        script.cluster.restart(NodeId(victim));
        script.sleep(8_000).await;
        check_settled(&script, row)?;
        script.lead(1, 1).await;
        script.lead(10, 2).await;
        require(script.read(row).await == Some(7), "a row is lost")?;
    }
    Ok(())
}

pub(super) async fn two_ranges_want_the_same_keys(script: Script) -> Verdict {
    set_up(&script).await;
    script.split(5).await;
    for row in 20..30 {
        let ends = join(transfer(&script, row, 1), transfer(&script, row, 5)).await;
        require(ends.0 == Ok(true) || ends.1 == Ok(true), format!("they have ended as {ends:?}"))?;
        script.sleep(1_000).await;
        check_settled(&script, row)?;
    }
    Ok(())
}
