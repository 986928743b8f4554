//! Schedules in which something changes that the caches of node 1 hold.

use super::script::{PROXY, Script, Verdict, get, key, require};
use crate::trap::{Moment, Step};
use crate::workload::{number, parse};
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::api::lock::{LockStrength, LockWait};
use base::{NodeId, RowBuffer, Span};
use futures::FutureExt;
use storage::{Engine, Snapshot, mvcc};
use txn::{LockMethod, RowLockRequest, TxnLocked, TxnScan};

fn disk(script: &Script) -> Engine {
    script.cluster.life(NodeId(1)).expect("a running node").node.disk.clone()
}

fn newest(snapshot: &Snapshot, row: u32) -> Option<i64> {
    Some(parse(&mvcc::newest(snapshot, &key(row)).expect("a read")?.value?))
}

async fn delete_and_collect(script: &Script, row: u32) {
    let mut txn = script.begin(PROXY);
    txn.delete_unconditional(key(row));
    txn.commit().await.expect("a commit");
    script.collect_garbage().await;
}

pub(super) async fn row_changes_under_another_leader(script: Script) -> Verdict {
    assert_eq!([script.read(1).await, script.read(3).await], [Some(0), None]);
    script.lead(1, 2).await;
    script.write(1, 7).await;
    script.write(3, 8).await;
    script.lead(1, 1).await;
    require(
        [script.read(1).await, script.read(3).await] == [Some(7), Some(8)],
        "an old row is read",
    )?;

    delete_and_collect(&script, 1).await;
    require(mvcc::newest(&disk(&script).live(), &key(1)) == Ok(None), "a collected version is read")
}

/// The snapshot with which the replica returns has no trace of the row.
pub(super) async fn row_goes_while_its_replica_is_away(script: Script) -> Verdict {
    let change = |add, remove| {
        script.admin(1, RangeOp::ChangeReplicas(ChangeReplicasRequest::voters(add, remove)))
    };
    assert_eq!(script.read(1).await, Some(0));
    script.lead(1, 2).await;
    change(Vec::new(), vec![NodeId(1)]).await.expect("a removal");
    delete_and_collect(&script, 1).await;

    change(vec![NodeId(1)], Vec::new()).await.expect("an addition");
    script.lead(1, 1).await;
    require(script.read(1).await.is_none(), "a deleted row is read")
}

pub(super) async fn intent_after_its_absence(script: Script) -> Verdict {
    script.split(2).await;
    assert_eq!(mvcc::intent(&disk(&script).live(), &key(1)), Ok(None));

    let _undecided = script.trap(Step::Decision, Moment::Sending);
    let mut txn = script.writer(1, 7);
    txn.put_unconditional(key(2), number(7));
    txn.commit().await.expect("a commit");
    require(script.read(1).await == Some(7), "a read misses an acknowledged commit")
}

pub(super) async fn write_into_a_page(script: Script) -> Verdict {
    let mut txn = script.begin(PROXY);
    (1..40).for_each(|row| txn.put_unconditional(key(row), number(0)));
    txn.commit().await.expect("a commit");

    for expected in 0..3 {
        let all = TxnScan::forward(Span::new(key(1), key(40)));
        let rows = script.begin(PROXY).scan(all).await.expect("a scan").rows;
        let sum: i64 = rows.iter().map(|(_, value)| parse(value)).sum();
        require(sum == expected, "a scan misses a commit")?;
        script.write(20, expected + 1).await;
    }
    Ok(())
}

/// A thread that loses its processor in the midst of a read.
pub(super) async fn reader_older_than_a_write(script: Script) -> Verdict {
    let older = disk(&script).snapshot();
    script.write(1, 7).await;
    for _ in 0..2 {
        require(newest(&older, 1) == Some(0), "a snapshot shows a later write")?;
        require(script.read(1).await == Some(7), "an old row is read")?;
    }
    Ok(())
}

/// Local calls do not wait, leave no lock if they fail, and end with the lease.
pub(super) async fn local_calls(script: Script) -> Verdict {
    let (mut reader, mut rows) = (script.begin(1), RowBuffer::default());
    let (keys, span) = ([key(1), key(2)], Span::new(key(1), key(9)));
    get(&mut reader, 1).await.expect("a read");
    let rest = reader.scan_rows(&span, true, 5, &mut rows).now_or_never();
    require(matches!(rest, Some(Ok(None))) && rows.len() == 2, "a local scan waits")?;

    let (mut holder, mut loser, strength) =
        (script.begin(1), script.begin(1), LockStrength::Exclusive);
    let rows = [[key(1)], [key(2)]];
    let [first, second] = rows
        .each_ref()
        .map(|row| RowLockRequest::new(row, strength, LockWait::Block).by(LockMethod::Point));
    holder.lock_rows(second).await.expect("a lock");
    let both = loser.lock_rows(RowLockRequest::new(&keys, strength, LockWait::Error)).await;
    require(both.is_err(), "two hold a lock")?;
    let locked = holder.lock_rows(first).now_or_never().and_then(Result::ok);
    let is_held = matches!(locked.as_deref(), Some([TxnLocked::Held { value: Some(_), .. }]));
    require(is_held, "a failed request has left a lock")?;

    script.cut(1, &[2, 3, PROXY]);
    script.write(1, 7).await;
    let mut late = script.begin(1);
    assert!(late.begin_optimistic());
    let found = late.get_one(&keys[0]).now_or_never();
    require(!matches!(found, Some(Ok(_))), "a deposed leader answers")
}
