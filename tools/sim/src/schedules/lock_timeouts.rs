//! Schedules in which `lock_timeout` has to limit each wait, and not their sum.

use super::script::{PROXY, Script, Verdict, key, lock, require};
use crate::workload::number;
use base::api::lock::LockStrength::{Exclusive, Shared};
use base::{Key, KvError, KvResult};
use futures::future::{join, join_all};
use std::time::Duration;
use txn::Txn;

const LIMIT: Duration = Duration::from_secs(4);

/// How long each holder stays: less than the limit, but two of them take longer.
const TURN_MS: u64 = 2_500;

fn impatient(script: &Script) -> Txn {
    let mut txn = script.begin(PROXY);
    txn.set_lock_timeout(Some(LIMIT));
    txn
}

/// Each of four rows has a holder. The future ends them one after the other.
async fn four_holders(script: &Script, are_spilled: bool) -> impl Future<Output = ()> {
    script.write_all(1..5, 0).await;
    let mut holders = Vec::new();
    for row in 1..5 {
        let mut holder = script.begin(2);
        lock(&mut holder, &[row], Exclusive).await.expect("a lock");
        if are_spilled {
            spill(&mut holder, &[row]).await.expect("an intent");
        }
        holders.push(holder);
    }

    async move {
        for holder in holders {
            script.sleep(TURN_MS).await;
            holder.rollback().await;
        }
    }
}

async fn spill(txn: &mut Txn, rows: &[u32]) -> KvResult<()> {
    for row in rows {
        txn.put_unconditional(key(*row), number(1));
    }
    txn.spill_buffer(&Key::MIN).await?;
    txn.settle_spilled().await
}

async fn lock_four_rows(script: &Script, are_spilled: bool) -> Verdict {
    let release = four_holders(script, are_spilled).await;
    let locked = join(lock(&mut impatient(script), &[1, 2, 3, 4], Exclusive), release).await.0;
    locked.map_err(|error| error.to_string())
}

pub(super) async fn each_row_has_its_timeout(script: Script) -> Verdict {
    lock_four_rows(&script, false).await
}

pub(super) async fn each_intent_has_its_timeout(script: Script) -> Verdict {
    lock_four_rows(&script, true).await
}

pub(super) async fn each_key_of_a_spill_has_its_timeout(script: Script) -> Verdict {
    let release = four_holders(&script, false).await;
    let spilled = join(spill(&mut impatient(&script), &[1, 2, 3, 4]), release).await.0;
    spilled.map_err(|error| error.to_string())
}

pub(super) async fn each_holder_has_its_timeout(script: Script) -> Verdict {
    let script = &script;
    let take_turn = || async move {
        let mut txn = impatient(script);
        let locked = lock(&mut txn, &[1], Exclusive).await;
        script.sleep(TURN_MS).await;
        txn.rollback().await;
        locked
    };
    let turns = join_all([take_turn(), take_turn(), take_turn(), take_turn()]).await;
    require(turns.iter().all(Result::is_ok), format!("{turns:?}"))
}

/// One sharer stays, while others come and go for longer than the limit.
pub(super) async fn passing_sharers_prolong_no_wait(script: Script) -> Verdict {
    let mut staying = script.begin(2);
    lock(&mut staying, &[1], Shared).await.expect("a lock");
    let pass = async {
        for _ in 0..6 {
            let mut passing = script.begin(1);
            lock(&mut passing, &[1], Shared).await.expect("a lock");
            script.sleep(1_000).await;
            passing.rollback().await;
        }
        staying.rollback().await;
    };

    let locked = join(lock(&mut impatient(&script), &[1], Exclusive), pass).await.0;
    require(matches!(locked, Err(KvError::LockTimeout { .. })), format!("{locked:?}"))
}
