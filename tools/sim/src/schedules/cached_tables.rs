//! Schedules in which a writer meets the read leases of a cached table.

use super::failover::lose_locks;
use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::connection::Connection;
use base::{NodeId, layout};
use futures::future::{Either, join, select};
use txn::TxnScan;

const PRICE: &str = "SELECT price FROM product WHERE id = 1";
const RAISE: &str = "UPDATE product SET price = price + 1 WHERE id = 1";

/// Time enough to take a lease, if nothing is in the way.
const TAKING_MILLIS: u64 = 6_000;

/// Runs statements one by one, so that a block stays on its node.
async fn run(session: &mut Connection, statements: &[&str]) {
    for statement in statements {
        session.run(statement).await.expect(statement);
    }
}

/// The SQLSTATE of a statement; empty if it succeeds.
async fn code(session: &mut Connection, statement: &str) -> String {
    session.run(statement).await.err().map(|error| error.code.0.to_string()).unwrap_or_default()
}

async fn price(session: &mut Connection) -> i64 {
    session.rows(PRICE).await.expect("a price")[0][0]
}

fn holds(script: &Script, node: u64) -> bool {
    !script.client(node).cached_tables().is_empty()
}

async fn await_leases(script: &Script) {
    while !(1..=PROXY).all(|node| holds(script, node)) {
        script.sleep(100).await;
    }
}

/// A session of the proxy, and one of node 2.
async fn shop(script: &Script, cached: &str) -> (Connection, Connection) {
    let (reader, mut writer) = (script.connect(PROXY).await, script.connect(2).await);
    let tables = format!(
        "CREATE TABLE product (id int PRIMARY KEY, price int) WITH (cached = {cached});
         CREATE TABLE sale (id int PRIMARY KEY, product int REFERENCES product ON DELETE CASCADE);
         INSERT INTO product VALUES (1, 0), (2, 0), (3, 0)"
    );
    run(&mut writer, &[&tables]).await;
    if cached == "on" {
        await_leases(script).await;
    }
    (reader, writer)
}

async fn no_orphans(session: &mut Connection) -> Verdict {
    let orphans =
        session.rows("SELECT id FROM sale WHERE product NOT IN (SELECT id FROM product)").await;
    require(orphans.expect("the sales").is_empty(), "a sale has no product")
}

pub(super) async fn holder_is_cut_off(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    let (client, mut txn) = (script.client(PROXY), script.begin(PROXY));
    let rows = layout::index_span(client.cached_tables()[0].table, layout::PRIMARY_INDEX);
    let (key, _) = txn.scan(TxnScan::forward(rows)).await.expect("the products").rows.remove(0);
    assert!(client.is_cached(&key));
    run(&mut reader, &["BEGIN", "INSERT INTO sale VALUES (1, 1)"]).await;

    script.cut(PROXY, &[1, 2, 3]);
    run(&mut writer, &["DELETE FROM product WHERE id = 1"]).await;
    require(!client.is_cached(&key), "a deleted row is read")?;

    script.cluster.heal();
    require(reader.run("COMMIT").await.is_err(), "a sale commits on a revoked lease")?;
    no_orphans(&mut writer).await
}

/// The holder still reaches meta, so its own lease never runs out.
pub(super) async fn holder_is_cut_off_from_the_writer(script: Script) -> Verdict {
    let (mut reader, _) = shop(&script, "on").await;
    let nodes = script.client(1).nodes().await.expect("the nodes");
    let leads_meta =
        |id| nodes.iter().any(|node| node.leads_meta && node.descriptor.node == NodeId(id));
    let node = if leads_meta(2) { 3 } else { 2 };
    let mut writer = script.connect(node).await;
    run(&mut reader, &["BEGIN", "INSERT INTO sale VALUES (1, 1)"]).await;

    script.cut(PROXY, &[node]);
    run(&mut writer, &["BEGIN", RAISE, "COMMIT"]).await;
    require(price(&mut reader).await == 1, "a stale price")?;
    require(reader.run("COMMIT").await.is_ok(), "the holder's transaction fails")
}

pub(super) async fn snapshot_older_than_the_copy(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    run(&mut reader, &["BEGIN ISOLATION LEVEL SERIALIZABLE", PRICE]).await;
    run(&mut writer, &[RAISE]).await;
    await_leases(&script).await;
    require(price(&mut reader).await == 0, "a snapshot sees a later price")?;

    run(&mut reader, &["INSERT INTO sale VALUES (1, 2)"]).await;
    require(code(&mut reader, "COMMIT").await == "40001", "the read of the copy is not checked")
}

pub(super) async fn writer_older_than_the_lease(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;

    // The second statement finds the table free, so that the commit does not look again.
    run(&mut writer, &["BEGIN", "DELETE FROM product WHERE id = 2", RAISE]).await;
    script.sleep(TAKING_MILLIS).await;
    run(&mut writer, &["COMMIT"]).await;
    run(&mut reader, &["BEGIN"]).await;
    require(price(&mut reader).await == 1, "a stale price")
}

pub(super) async fn prepared_writer(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    run(&mut writer, &["BEGIN", RAISE, "PREPARE TRANSACTION 'p'"]).await;
    script.sleep(TAKING_MILLIS).await;
    run(&mut writer, &["COMMIT PREPARED 'p'"]).await;
    run(&mut reader, &["BEGIN"]).await;
    require(price(&mut reader).await == 1, "a stale price")
}

pub(super) async fn writer_has_restarted(script: Script) -> Verdict {
    let (_, mut reader) = shop(&script, "on").await;
    script.cluster.crash(NodeId(PROXY));
    script.cluster.restart(NodeId(PROXY));

    // A lease of its own would remind it of the others.
    script.client(PROXY).close_table_cache().await;
    run(&mut script.connect(PROXY).await, &["BEGIN", RAISE, "COMMIT"]).await;
    run(&mut reader, &["BEGIN"]).await;
    require(price(&mut reader).await == 1, "a stale price")
}

pub(super) async fn writers_wait_as_in_postgresql(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    let undone = "SAVEPOINT s; INSERT INTO sale VALUES (2, 2); ROLLBACK TO s";
    run(&mut reader, &["BEGIN", PRICE, "INSERT INTO sale VALUES (1, 1)", undone]).await;
    run(&mut writer, &["SET lock_timeout = '1s'", RAISE, "DELETE FROM product WHERE id = 2"]).await;
    for statement in [
        "SELECT FROM product WHERE id = 1 FOR UPDATE",
        "UPDATE product SET id = 9 WHERE id = 1",
        "DELETE FROM product WHERE id = 1",
    ] {
        require(
            code(&mut writer, statement).await == "55P03",
            format!("{statement} does not wait"),
        )?;
    }

    // The lock outlasts the next lease, which the transaction itself ends.
    await_leases(&script).await;
    run(&mut reader, &["INSERT INTO sale VALUES (3, 3)", RAISE, "COMMIT"]).await;
    require(price(&mut writer).await == 2, "a price is lost")?;
    require(writer.run("SELECT FROM product FOR UPDATE").await.is_ok(), "a lock is left")
}

const SHARE: &str = "SELECT FROM product WHERE id = 1 FOR KEY SHARE";
const PASS: &str = "BEGIN; SELECT FROM product WHERE id = 1 FOR UPDATE; ROLLBACK";

/// How the holder of a lock goes on. `#` is a unique number.
const SEQUELS: [&str; 5] = [
    "SELECT 1",
    SHARE,
    "INSERT INTO sale VALUES (#, 1)",
    "UPDATE product SET price = # WHERE id = 1",
    "SET LOCAL sharddb.transaction_spill_bytes = 1; INSERT INTO sale VALUES (#, 1), (-#, 2)",
];

/// A lock stays in its copy, or moves to the range with the end of the lease, or is lost after that. Only the last fails.
pub(super) async fn moved_lock_is_lost(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    let fates = [(false, false), (true, false), (true, true)];
    let cases = fates.into_iter().flat_map(|fate| SEQUELS.map(|sequel| (fate, sequel)));
    let cases: Vec<_> = cases.collect();
    for (number, ((is_moved, is_lost), sequel)) in (1..).zip(cases) {
        await_leases(&script).await;
        run(&mut reader, &["BEGIN", SHARE]).await;
        if is_moved {
            run(&mut writer, &["UPDATE product SET price = price + 1 WHERE id = 3"]).await;
        }
        if is_lost {
            lose_locks(&script).await;
            run(&mut writer, &[PASS]).await;
        }

        // A spill may notice the gap before the commit does.
        let mut found = code(&mut reader, &sequel.replace('#', &format!("{number}"))).await;
        found += &code(&mut reader, "COMMIT").await;
        let expected = if is_lost { "40001" } else { "" };
        require(found == expected, format!("case {number}, {sequel}: {found:?}"))?;
    }
    Ok(())
}

/// The holder has written nothing, so only its lock rests on the lease that a writer revokes.
pub(super) async fn lock_in_a_revoked_copy(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    for pause in [0, TAKING_MILLIS] {
        await_leases(&script).await;
        run(&mut reader, &["BEGIN", SHARE]).await;
        script.cut(PROXY, &[1, 2, 3]);
        run(&mut writer, &[PASS]).await;

        // In a pause the node notices the revocation, and moves the lock.
        script.cluster.heal();
        script.sleep(pause).await;
        let found = code(&mut reader, "COMMIT").await;
        require(found == "40001", format!("after {pause} ms: {found:?}"))?;
    }
    Ok(())
}

pub(super) async fn deadlock_over_a_lock_in_a_copy(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    run(&mut reader, &["BEGIN", "INSERT INTO sale VALUES (1, 1)"]).await;
    run(&mut writer, &["BEGIN", "INSERT INTO sale VALUES (2, 2)"]).await;
    let (one, other) = join(
        code(&mut reader, "DELETE FROM product WHERE id = 2"),
        code(&mut writer, "DELETE FROM product WHERE id = 1"),
    )
    .await;
    require(
        format!("{one}{other}") == "40P01",
        format!("the deadlock ends with {one:?} and {other:?}"),
    )
}

/// The client has given up on its commit, which arrives all the same.
pub(super) async fn unchecked_commit_arrives_late(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "on").await;
    run(&mut reader, &["BEGIN", "INSERT INTO sale VALUES (1, 1)"]).await;
    let trap = script.trap(Step::OnePhase, Moment::Delayed);
    let commit = match select(Box::pin(reader.run("COMMIT")), trap).await {
        Either::Right((commit, _)) => commit.expect("the commit"),
        Either::Left(_) => panic!("the commit has passed its trap"),
    };
    drop(reader);

    run(&mut writer, &["DELETE FROM product WHERE id = 1"]).await;
    drop(commit);
    script.sleep(1_000).await;
    no_orphans(&mut writer).await
}

pub(super) async fn holder_stops_in_order(script: Script) -> Verdict {
    let (_, mut writer) = shop(&script, "on").await;
    script.client(PROXY).close_table_cache().await;
    script.cluster.crash(NodeId(PROXY));
    run(&mut writer, &["SET statement_timeout = '1s'"]).await;
    require(writer.run(RAISE).await.is_ok(), "the writer waits for a node that has stopped")?;

    script.sleep(75_000).await;
    require(holds(&script, 1), "no lease is taken while a node stays away")
}

pub(super) async fn tables_are_chosen_by_their_use(script: Script) -> Verdict {
    let (mut reader, mut writer) = shop(&script, "auto").await;
    let mut leader = script.connect(1).await;
    run(&mut writer, &["SELECT sharddb.set_setting('placement.window_ms', '2000')"]).await;

    let phases =
        [(RAISE, false), ("SELECT 1", true), ("ALTER TABLE product SET (cached = off)", false)];
    for (beside, is_cached) in phases {
        for _ in 0..5 {
            run(&mut writer, &[beside]).await;
            for _ in 0..15 {
                run(&mut reader, &["BEGIN", PRICE, "COMMIT"]).await;
                run(&mut leader, &[PRICE]).await;
                script.sleep(40).await;
            }
        }
        require(
            holds(&script, PROXY) == is_cached,
            format!("beside {beside}, cached: {}", !is_cached),
        )?;
        require(!holds(&script, 1) && !holds(&script, 3), "a node without a use has a copy")?;
    }
    Ok(())
}
