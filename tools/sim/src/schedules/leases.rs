//! Schedules in which a node acts on a lease that has ended.

use super::script::{PROXY, Script, Verdict, get, lock, require};
use crate::network::within;
use crate::trap::{Catch, Moment, Step};
use base::NodeId;
use base::api::RangeOp;
use base::api::admin::ChangeReplicasRequest;
use base::api::lock::LockStrength;
use futures::future::join;
use std::time::Duration;
use txn::Txn;

/// A write of row 1 that rests on the proxy's lease, as one under an advisory lock does.
async fn leased_writer(script: &Script) -> Txn {
    let (client, mut txn) = (script.client(PROXY), script.writer(1, 1));
    client.settle_commits().await.expect("nothing is unsettled");
    txn.require_lease(client.renew_lease().await.expect("a lease").epoch);
    txn
}

/// The next holder of the right reads the row before and after the delayed commit arrives.
async fn take_over(script: &Script, commit: Catch) -> Verdict {
    let before = script.read(1).await;
    drop(commit);
    script.sleep(1_000).await;
    require(script.read(1).await == before, "the earlier holder has written behind the next one")
}

pub(super) async fn commit_after_revocation(script: Script) -> Verdict {
    let txn = leased_writer(&script).await;
    let trap = script.trap(Step::OnePhase, Moment::Delayed);
    let revoke = async {
        let commit = trap.await.expect("the commit");
        while !script.client(2).revoke_lease(NodeId(PROXY)).await.expect("an answer") {
            script.sleep(50).await;
        }
        take_over(&script, commit).await
    };
    join(txn.commit(), revoke).await.1
}

pub(super) async fn commit_beside_the_return_of_its_lease(script: Script) -> Verdict {
    let txn = leased_writer(&script).await;
    let trap = script.trap(Step::OnePhase, Moment::Delayed);
    let stop = async {
        let (commit, client) = (trap.await.expect("the commit"), script.client(PROXY));
        let nodes = client.nodes().await.expect("the nodes");
        let own = nodes.iter().find(|own| own.descriptor.node == client.node()).expect("the proxy");
        let returning = client.return_lease(own.descriptor.life);
        within(&script.cluster.executor, Duration::from_millis(300), returning).await;

        while !script.client(2).revoke_lease(NodeId(PROXY)).await.expect("an answer") {
            script.sleep(50).await;
        }
        take_over(&script, commit).await
    };
    join(txn.commit(), stop).await.1
}

pub(super) async fn stopped_node_is_not_awaited(script: Script) -> Verdict {
    let (mut session, mut leaving) = (script.connect(2).await, script.connect(PROXY).await);
    leaving.run("CREATE TABLE t (v int)").await.expect("a table");
    leaving.run("INSERT INTO t VALUES (1); SELECT pg_advisory_xact_lock(1)").await.expect("a row");
    script.cluster.life(NodeId(PROXY)).expect("a running node").node.return_lease().await;
    script.cluster.crash(NodeId(PROXY));

    let needs_all =
        "ALTER TABLE t ADD w int; SELECT pg_advisory_lock(1), length(pg_current_snapshot()::text)";
    let done =
        within(&script.cluster.executor, Duration::from_secs(1), session.run(needs_all)).await;
    require(matches!(done, Some(Ok(()))), format!("beside a stopped node: {done:?}"))?;

    // The next start has a lease again, whose end a snapshot awaits.
    script.cluster.restart(NodeId(PROXY));
    script.connect(PROXY).await.run("INSERT INTO t VALUES (1, 2)").await.expect("a new lease");
    script.cluster.pause(NodeId(PROXY));
    let snapshot = session.run("SELECT length(pg_current_snapshot()::text)").await;
    require(snapshot.is_ok(), format!("beside a paused node: {snapshot:?}"))
}

/// The followers log entries and apply none, so they decline to lead.
pub(super) async fn leader_without_a_successor_stays(script: Script) -> Verdict {
    let mut holder = script.begin(PROXY);
    lock(&mut holder, &[1], LockStrength::Exclusive).await.expect("a lock");
    let stop_followers = |are_stopped| {
        for node in [2, 3] {
            let brakes = script.cluster.life(NodeId(node)).expect("a running node").brakes;
            brakes
                .stopped_appliers
                .store(u64::from(are_stopped) << 1, std::sync::atomic::Ordering::Relaxed);
        }
    };
    stop_followers(true);
    script.write(2, 1).await;
    script.sleep(3_000).await;

    let change = ChangeReplicasRequest::voters(Vec::new(), vec![NodeId(1)]);
    let removed = script.admin(1, RangeOp::ChangeReplicas(change)).await;
    stop_followers(false);
    script.sleep(3_000).await;
    let mut other = script.begin(PROXY);
    let taking = lock(&mut other, &[1], LockStrength::Exclusive);
    let taken = within(&script.cluster.executor, Duration::from_secs(1), taking).await;
    require(
        taken.is_none() && removed.is_err(),
        format!("the removal gives {removed:?}, and a lock {taken:?}"),
    )
}

pub(super) async fn commit_after_its_caller_left(script: Script) -> Verdict {
    let txn = leased_writer(&script).await;
    let trap = script.trap(Step::OnePhase, Moment::Delayed);
    let outcome = within(&script.cluster.executor, Duration::from_millis(300), txn.commit()).await;
    assert!(outcome.is_none());

    script.client(PROXY).settle_commits().await.expect("the commit is settled");
    take_over(&script, trap.await.expect("the commit")).await
}

pub(super) async fn read_at_a_deposed_leader(script: Script) -> Verdict {
    let read = |mut txn: Txn| async move {
        assert!(txn.begin_optimistic());
        get(&mut txn, 1).await.expect("a read")
    };
    read(script.begin(1)).await;
    script.cluster.pause(NodeId(1));
    script.write(1, 1).await;

    // The read is the first thing that the node does when it wakes up.
    let (found, ()) = join(read(script.begin(1)), async { script.cluster.resume(NodeId(1)) }).await;
    require(found == Some(1), "a read has missed an acknowledged write")
}

pub(super) async fn ddl_after_losing_its_fence(script: Script) -> Verdict {
    let (mut ddl, mut writer) = (script.connect(PROXY).await, script.connect(2).await);
    writer.run("CREATE TABLE t (id int PRIMARY KEY, v int)").await.expect("a table");
    ddl.run("BEGIN; CREATE UNIQUE INDEX ON t (v)").await.expect("an index");

    script.cluster.pause(NodeId(PROXY));
    writer.run("INSERT INTO t VALUES (1, 0), (2, 0)").await.expect("the fence is broken");

    // The node has a new lease by the time of COMMIT.
    script.cluster.resume(NodeId(PROXY));
    script.sleep(3_000).await;
    require(ddl.run("COMMIT").await.is_err(), "a unique index is committed over duplicates")
}

/// The writer's node has no lease while the second table is fenced, and is not told.
pub(super) async fn unlogged_fence_during_a_pause(script: Script) -> Verdict {
    let (mut ddl, mut writer) = (script.connect(2).await, script.connect(PROXY).await);
    ddl.run("CREATE TABLE anchor (); CREATE TABLE t (v int)").await.expect("tables");
    writer.run("SET sharddb.delegation = off").await.expect("a setting");

    script.cluster.pause(NodeId(PROXY));
    script.sleep(20_000).await;
    ddl.run("BEGIN; LOCK anchor; CREATE UNIQUE INDEX ON t (v)").await.expect("an index");
    script.cluster.resume(NodeId(PROXY));
    script.sleep(3_000).await;

    let commit = async {
        script.sleep(3_000).await;
        ddl.run("COMMIT").await.expect("the fences stand");
    };
    let (written, ()) = join(writer.run("INSERT INTO t VALUES (0), (0)"), commit).await;
    require(written.is_err_and(|error| error.code.0 == "23505"), "a writer has passed a fence")
}

/// A waiter that slept until its next look would seem to wait for the owner still, who might find a deadlock.
pub(super) async fn withdrawn_fence_wakes_its_waiter(script: Script) -> Verdict {
    let (mut ddl, mut writer) = (script.connect(2).await, script.connect(PROXY).await);
    ddl.run("CREATE TABLE anchor (); CREATE TABLE t (v int)").await.expect("tables");
    writer.run("SET sharddb.delegation = off; INSERT INTO t VALUES (0)").await.expect("a row");
    ddl.run("BEGIN; LOCK anchor; SAVEPOINT s; DROP TABLE t").await.expect("two fences");

    let withdraw = async {
        script.sleep(1_100).await;
        ddl.run("ROLLBACK TO s").await.expect("the fence is withdrawn");
    };
    let write = writer.run("INSERT INTO t VALUES (1)");
    let write = within(&script.cluster.executor, Duration::from_millis(1_800), write);
    let (written, ()) = join(write, withdraw).await;
    require(written.is_some_and(|own| own.is_ok()), "the writer waits for a fence that is gone")
}

/// A namesake makes DDL give up its fence of a table and run again. Other DDL takes that table, and then its partition.
pub(super) async fn fences_are_given_up_in_order(script: Script) -> Verdict {
    let (mut first, mut second) = (script.connect(2).await, script.connect(2).await);
    let mut writer = script.connect(2).await;
    for delay in 0..30 {
        let tables = "DROP SCHEMA IF EXISTS other CASCADE; DROP TABLE IF EXISTS c, p; CREATE SCHEMA other; CREATE TABLE c (id int); \
            CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF p DEFAULT";
        writer.run(tables).await.expect("tables");
        writer.run("BEGIN; LOCK c IN ROW EXCLUSIVE MODE").await.expect("a lock");

        let meanwhile = async {
            script.sleep(300).await;
            second.run("CREATE TABLE other.p ()").await.expect("a namesake");
            writer.run("COMMIT").await.expect("the lock is released");
            script.sleep(delay * 2).await;
            second.run("ALTER TABLE p ADD CHECK (id > 0)").await
        };
        let (key, check) =
            join(first.run("ALTER TABLE c ADD FOREIGN KEY (id) REFERENCES p"), meanwhile).await;
        key.and(check).map_err(|error| format!("{error} after {delay} steps"))?;
    }
    Ok(())
}

pub(super) async fn ddl_after_losing_its_anchor(script: Script) -> Verdict {
    let (mut ddl, mut writer) = (script.connect(PROXY).await, script.connect(2).await);
    writer.run("CREATE TABLE anchor (); CREATE TABLE t (v int)").await.expect("tables");
    ddl.run("BEGIN; LOCK anchor; CREATE UNIQUE INDEX ON t (v)").await.expect("an index");

    script.cluster.pause(NodeId(PROXY));
    writer.run("INSERT INTO t VALUES (0), (0)").await.expect("the fence is broken");
    script.cluster.resume(NodeId(PROXY));
    script.sleep(3_000).await;
    require(ddl.run("COMMIT").await.is_err(), "a unique index is committed over duplicates")
}

/// The fence on one table makes the query draw. Meanwhile the other one is rewritten.
pub(super) async fn rewrite_during_a_draw(script: Script) -> Verdict {
    let (mut reader, mut writer) = (script.connect(PROXY).await, script.connect(2).await);
    writer.run("CREATE TABLE a AS SELECT 0 v; CREATE TABLE b AS SELECT 0 v").await.expect("tables");
    reader.run("SET sharddb.delegation = off").await.expect("a setting");
    writer.run("BEGIN; LOCK a IN EXCLUSIVE MODE").await.expect("a fence");

    script.cut(PROXY, &[1, 2, 3]);
    let rewrite = async {
        let change = "UPDATE a SET v = 1; ALTER TABLE b ALTER v TYPE int USING v + 1; COMMIT";
        writer.run(change).await.expect("a rewrite");
        script.cluster.heal();
    };
    let (row, ()) = join(reader.rows("SELECT a.v, b.v FROM a, b"), rewrite).await;
    require(row.as_ref().is_ok_and(|row| row == &[[1, 1]]), format!("the query gives {row:?}"))
}

/// An idle range has no lease, and the quorum's answer takes longer than the leader waits before it asks again.
pub(super) async fn read_with_a_distant_quorum(script: Script) -> Verdict {
    script.split(2).await;
    script.sleep(5_000).await;
    script.cluster.network.set_raft_latency(Duration::from_millis(150));
    let read =
        futures::future::select(Box::pin(script.read(2)), Box::pin(script.sleep(3_000))).await;
    require(
        matches!(read, futures::future::Either::Left((Some(0), _))),
        "the read is never confirmed",
    )
}
