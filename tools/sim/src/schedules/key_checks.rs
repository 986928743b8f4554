//! Schedules of foreign key checks. Row 2 is the parent, and the rows from 3 on are its children.

use super::script::{PROXY, Script, Verdict, get, key, lock, require};
use crate::trap::{Moment, Step};
use crate::workload::number;
use base::api::lock::LockStrength::KeyShared;
use base::{KvResult, NodeId, Span};
use futures::future::{join, join_all, try_join_all};
use std::sync::Arc;
use storage::mvcc;
use txn::{Txn, ViewScope};

const PARENT: u32 = 2;
const CHILD: u32 = 3;
const WRITERS: u32 = 16;

/// Half of what the commits alone would take one by one. It leaves room for their cleanup, and for meta.
const SYNCS_MAX: u64 = WRITERS as u64 / 2;

/// The node that leads all rows.
fn leader(script: &Script) -> Arc<node::Node> {
    script.cluster.life(NodeId(1)).expect("a running node").node
}

fn stored_checks(script: &Script) -> usize {
    mvcc::check_intents(&leader(script).disk.snapshot(), &Span::all()).expect("a read").len()
}

/// As if the leader had taken the coordinator for dead.
fn lose_locks(script: &Script) {
    leader(script).store.release_locks_of(NodeId(PROXY), u64::MAX);
}

async fn split(script: &Script, row: u32) {
    script.split(row).await;
    script.lead(row, 1).await;
}

async fn new_child(script: &Script, row: u32) -> Txn {
    let mut txn = script.writer(row, 1);
    lock(&mut txn, &[PARENT], KeyShared).await.expect("a lock");
    txn
}

/// DELETE with NO ACTION.
async fn delete_parent(script: &Script) -> KvResult<()> {
    let mut txn = script.begin(PROXY);
    txn.hold(vec![key(PARENT)]).await?;
    if get(&mut *ViewScope::latest(&mut txn).await?, CHILD).await?.is_none() {
        txn.delete(key(PARENT));
    }
    txn.commit().await.map(drop)
}

async fn require_both(script: &Script) -> Verdict {
    let rows = (script.read(PARENT).await, script.read(CHILD).await);
    require(rows == (Some(0), Some(1)), format!("parent and child are {rows:?}"))
}

pub(super) async fn children_share_syncs(script: Script) -> Verdict {
    share_syncs(&script, &[Step::OnePhase]).await
}

pub(super) async fn children_share_syncs_across_ranges(script: Script) -> Verdict {
    split(&script, CHILD).await;
    share_syncs(&script, &[Step::Staging, Step::Prewrite]).await
}

/// All commits arrive while the leader is busy, as during a slow sync.
async fn share_syncs(script: &Script, steps: &[Step]) -> Verdict {
    let (mut commits, mut traps) = (Vec::new(), Vec::new());
    for row in CHILD..CHILD + WRITERS {
        commits.push(new_child(script, row).await.commit());
        traps.extend(steps.iter().map(|step| script.trap(*step, Moment::Sending)));
    }
    let gather = async {
        let requests = join_all(traps).await;
        script.cluster.pause(NodeId(1));
        drop(requests);
        script.sleep(50).await;
        script.cluster.resume(NodeId(1));
        leader(script).raft.stats().syncs
    };

    let (committed, before) = join(try_join_all(commits), gather).await;
    committed.map_err(|error| format!("a child has failed: {error}"))?;
    let syncs = leader(script).raft.stats().syncs - before;
    require(syncs <= SYNCS_MAX, format!("{WRITERS} commits took {syncs} syncs"))?;

    script.sleep(500).await;
    require(stored_checks(script) == 0, "checks are left behind")
}

/// The child's check is stored and its lock lost, but its row is not written yet. Then comes `fault`, and a DELETE.
async fn delete_after(script: &Script, fault: impl Future<Output = ()>) -> Verdict {
    split(script, CHILD).await;
    let child = new_child(script, CHILD).await;
    let staging = script.trap(Step::Staging, Moment::Sending);
    let others = async {
        let staging = staging.await;
        script.sleep(200).await;
        assert_eq!(stored_checks(script), 1);
        lose_locks(script);
        fault.await;

        let release = async {
            script.sleep(1_000).await;
            drop(staging);
        };
        join(delete_parent(script), release).await.0
    };

    let (committed, deleted) = join(child.commit(), others).await;
    committed.and(deleted).expect("both commit");
    require_both(script).await
}

pub(super) async fn delete_at_a_new_leader(script: Script) -> Verdict {
    delete_after(&script, script.lead(PARENT, 2)).await
}

/// The new leader serves before it has read the check intents, of which there are more than its limit.
pub(super) async fn delete_before_many_checks_are_read(script: Script) -> Verdict {
    split(&script, CHILD).await;
    script.write(0, 0).await;
    let mut child = new_child(&script, CHILD).await;
    lock(&mut child, &[0, 1], KeyShared).await.expect("locks");

    let staging = script.trap(Step::Staging, Moment::Sending);
    let others = async {
        let staging = staging.await;
        script.sleep(200).await;
        assert_eq!(stored_checks(&script), 3);
        lose_locks(&script);
        script.transfer(PARENT, 2).await.expect("a transfer");

        let release = async {
            script.sleep(1_000).await;
            drop(staging);
        };
        join(delete_parent(&script), release).await.0
    };

    let (committed, deleted) = join(child.commit(), others).await;
    committed.and(deleted).expect("both commit");
    require_both(&script).await
}

pub(super) async fn delete_after_a_split(script: Script) -> Verdict {
    delete_after(&script, script.split(PARENT)).await
}

pub(super) async fn delete_after_a_merge(script: Script) -> Verdict {
    split(&script, PARENT).await;
    delete_after(&script, async { script.merge(PARENT).await.expect("a merge") }).await
}

/// The DELETE asks for its lock while the check waits for a majority.
pub(super) async fn delete_beside_a_running_check(script: Script) -> Verdict {
    split(&script, CHILD).await;
    let child = new_child(&script, CHILD).await;
    let [staging, check] =
        [Step::Staging, Step::Prewrite].map(|step| script.trap(step, Moment::Sending));
    let others = async {
        let (staging, check) = join(staging, check).await;
        [2, 3].into_iter().for_each(|node| script.cluster.pause(NodeId(node)));
        drop(check);
        script.sleep(20).await;
        lose_locks(&script);

        let release = async {
            script.sleep(50).await;
            [2, 3].into_iter().for_each(|node| script.cluster.resume(NodeId(node)));
            script.sleep(200).await;
            drop(staging);
        };
        join(delete_parent(&script), release).await.0
    };

    let (committed, deleted) = join(child.commit(), others).await;
    committed.and(deleted).expect("both commit");
    require_both(&script).await
}

/// Two acknowledged children lose their coordinator. A reader recovers one, and garbage collection the other.
pub(super) async fn checks_outlive_their_coordinator(script: Script) -> Verdict {
    split(&script, CHILD).await;
    let decision = script.trap(Step::Decision, Moment::Sending);
    for row in [CHILD, CHILD + 1] {
        new_child(&script, row).await.commit().await.expect("a commit");
    }
    assert_eq!(stored_checks(&script), 2);
    script.cluster.crash(NodeId(PROXY));
    drop(decision);

    require_both(&script).await?;
    while stored_checks(&script) > 0 {
        script.sleep(1_000).await;
    }
    require(script.read(CHILD + 1).await == Some(1), "an acknowledged child is lost")
}

/// The child, a lone statement, has drawn its timestamp. Before its check arrives, the parent is deleted and inserted again.
async fn check_of_a_younger_parent(script: &Script, step: Step) -> Verdict {
    script.expire_commit_ids().await;
    let mut child = new_child(script, CHILD).await;
    child.begin_statement(true);
    let (trap, mut reader) = (script.trap(step, Moment::Sending), script.begin(2));
    let overtake = async {
        let _check = trap.await.expect("the check");
        lose_locks(script);
        let mut delete = script.begin(2);
        delete.hold(vec![key(PARENT)]).await.expect("a lock");
        delete.delete(key(PARENT));
        delete.commit().await.expect("a commit");
        assert_eq!(get(&mut reader, PARENT).await, Ok(None));

        let mut insert = script.begin(2);
        insert.insert(key(PARENT), number(1));
        insert.commit().await.expect("a commit");
    };
    join(child.commit(), overtake).await.0.expect("a commit");
    require(get(&mut reader, CHILD).await == Ok(None), "a snapshot has a child without its parent")
}

pub(super) async fn younger_parent(script: Script) -> Verdict {
    check_of_a_younger_parent(&script, Step::OnePhase).await
}

pub(super) async fn younger_parent_across_ranges(script: Script) -> Verdict {
    split(&script, CHILD).await;
    check_of_a_younger_parent(&script, Step::Prewrite).await
}

/// A DELETE looks for children long after it was planned. Meanwhile their table gets new storage, and a row in it.
pub(super) async fn children_move_during_a_delete(script: Script) -> Verdict {
    let (mut deleter, mut migrator) = join(script.connect(1), script.connect(2)).await;
    let tables = "CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (up int REFERENCES parent, n int)";
    deleter.run(tables).await.expect("the tables");

    let rewrites = ["TRUNCATE child", "ALTER TABLE child ALTER n TYPE int USING n + 1"];
    for (id, rewrite) in rewrites.into_iter().enumerate() {
        deleter.run(&format!("INSERT INTO parent VALUES ({id})")).await.expect("a parent");
        let delete = format!("BEGIN; DELETE FROM parent WHERE id = (SELECT {id} FROM pg_sleep(5))");
        let delete = async {
            let deleted = deleter.run(&delete).await;
            deleter.run("COMMIT").await.and(deleted)
        };
        let insert = async {
            script.sleep(500).await;
            migrator.run(rewrite).await.expect("the rewrite");
            migrator.run(&format!("INSERT INTO child VALUES ({id}, 0)")).await
        };

        let (deleted, inserted) = join(delete, insert).await;
        require(deleted.is_ok() != inserted.is_ok(), format!("{deleted:?} beside {inserted:?}"))?;
    }
    Ok(())
}
