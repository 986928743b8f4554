//! Schedules of a queue's worker, which locks the first free row of four with one request.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use base::Key;
use base::api::lock::LockStrength::Exclusive;
use base::api::lock::LockWait;
use futures::future::join;
use txn::{LockMethod, RowLockRequest, Txn, TxnLocked};

fn candidates() -> Vec<Key> {
    (1..5).map(key).collect()
}

/// The holder of row 1, and the worker.
async fn set_up(script: &Script) -> (Txn, Txn) {
    script.write_all(1..5, 0).await;
    let (mut holder, mut worker) = (script.begin(1), script.begin(PROXY));
    lock(&mut holder, &[1], Exclusive).await.expect("a lock");
    get(&mut worker, 1).await.expect("a snapshot");
    (holder, worker)
}

fn rows_where(answers: &[TxnLocked], is_skipped: bool) -> Vec<usize> {
    let fits = |row: &usize| matches!(answers[row - 1], TxnLocked::Skipped) == is_skipped;
    (1..=answers.len()).filter(fits).collect()
}

/// The rows that the worker is told it has.
async fn take_one(worker: &mut Txn) -> Vec<usize> {
    let keys = candidates();
    let request = RowLockRequest::new(&keys, Exclusive, LockWait::Skip);
    let answers = worker.lock_rows(request.by(LockMethod::FirstFree(1))).await;
    rows_where(&answers.expect("an answer"), false)
}

/// The rows that another worker has to skip.
async fn locked_rows(script: &Script) -> Vec<usize> {
    script.sleep(100).await;
    let answers = script
        .begin(1)
        .lock_rows(RowLockRequest::new(&candidates(), Exclusive, LockWait::Skip))
        .await;
    rows_where(&answers.expect("an answer"), true)
}

pub(super) async fn first_free_row(script: Script) -> Verdict {
    let (_holder, mut worker) = set_up(&script).await;
    let (taken, locked) = (take_one(&mut worker).await, locked_rows(&script).await);
    require(taken == [2] && locked == [1, 2], format!("{taken:?} taken, {locked:?} locked"))
}

/// The first copy locks row 2, and its answer is lost. Row 1 is free when the second one arrives.
pub(super) async fn retry_finds_another_row(script: Script) -> Verdict {
    let (holder, mut worker) = set_up(&script).await;
    let first = script.trap(Step::Lock, Moment::UnderWay);
    let [sending, retry] = [0, 1].map(|_| script.trap(Step::Lock, Moment::Sending));
    let release = async {
        drop(sending.await);
        let _retry = join(first, retry).await.1;
        script.sleep(100).await;
        holder.rollback().await;
        script.sleep(100).await;
    };

    let taken = join(take_one(&mut worker), release).await.0;
    let locked = locked_rows(&script).await;
    require(taken == locked, format!("{taken:?} taken, {locked:?} locked"))
}
