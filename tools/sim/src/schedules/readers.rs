//! Schedules in which DDL meets a transaction that has read, or an older snapshot.

use super::script::{PROXY, Script, Verdict, require};
use base::NodeId;
use futures::future::{join, join3};

const BATCHES: &str = "CREATE TABLE inbox AS SELECT 1 id; CREATE TABLE batch AS SELECT 2 id";
const SWAP: &str = "DROP TABLE inbox; ALTER TABLE batch RENAME TO inbox";

/// A consumer empties the table that it has read, while a loader puts another one in its place.
pub(super) async fn swap_behind_a_reader(script: Script) -> Verdict {
    let (mut consumer, mut loader) = (script.connect(PROXY).await, script.connect(2).await);
    loader.run(BATCHES).await.expect("tables");
    consumer.run("BEGIN; TABLE inbox").await.expect("a read");

    let empty = async {
        script.sleep(3_000).await;
        consumer.run("DELETE FROM inbox; COMMIT").await
    };
    let (swapped, emptied) = join(loader.run(SWAP), empty).await;
    swapped.and(emptied).map_err(|error| error.to_string())?;
    require(loader.rows("TABLE inbox").await.expect("a read") == [[2]], "unread rows are deleted")
}

/// The loader revokes the lease of the consumer's node, which has a new one by the time of the DELETE.
pub(super) async fn swap_during_a_pause(script: Script) -> Verdict {
    let (mut consumer, mut loader) = (script.connect(PROXY).await, script.connect(2).await);
    let mut bystander = script.connect(PROXY).await;
    loader.run(&format!("{BATCHES}; CREATE TABLE other AS SELECT 3 id")).await.expect("tables");
    consumer.run("BEGIN; TABLE inbox").await.expect("a read");
    bystander.run("BEGIN; TABLE other").await.expect("a read");

    script.cluster.pause(NodeId(PROXY));
    loader.run(SWAP).await.expect("the pin is broken");
    script.cluster.resume(NodeId(PROXY));
    script.sleep(3_000).await;

    let emptied = consumer.run("DELETE FROM inbox; COMMIT").await;
    require(emptied.is_err_and(|error| error.code.0 == "40001"), "unread rows are deleted")?;
    let unrelated = bystander.run("DELETE FROM other; COMMIT").await;
    require(unrelated.is_ok(), format!("the reader of another table gets {unrelated:?}"))
}

/// The fence on one table makes the query draw. Meanwhile a column of the other one is replaced.
pub(super) async fn new_column_during_a_draw(script: Script) -> Verdict {
    let (mut reader, mut writer) = (script.connect(PROXY).await, script.connect(2).await);
    writer.run("CREATE TABLE a AS SELECT 0 v; CREATE TABLE b AS SELECT 0 v").await.expect("tables");
    reader.run("SET sharddb.delegation = off").await.expect("a setting");
    writer.run("BEGIN; LOCK a IN EXCLUSIVE MODE").await.expect("a fence");

    script.cut(PROXY, &[1, 2, 3]);
    let migrate = async {
        let change = "UPDATE a SET v = 1; ALTER TABLE b DROP v, ADD v int DEFAULT 1; COMMIT";
        writer.run(change).await.expect("a migration");
        script.cluster.heal();
    };
    let (row, ()) = join(reader.rows("SELECT a.v, b.v FROM a, b"), migrate).await;
    require(row.as_ref().is_ok_and(|row| row == &[[1, 1]]), format!("the query gives {row:?}"))
}

/// Neither statement waits for the reader, and both load storage without history.
pub(super) async fn storage_behind_a_snapshot(script: Script) -> Verdict {
    let (mut reader, mut writer) = (script.connect(PROXY).await, script.connect(2).await);
    let tables = "CREATE TABLE t AS SELECT 1 v; CREATE MATERIALIZED VIEW m AS TABLE t; CREATE UNIQUE INDEX ON m (v)";
    writer.run(tables).await.expect("tables");
    let query = "SELECT (SELECT count(*) FROM t WHERE v = 1), (SELECT sum(v) FROM m)";
    reader.run("SET enable_seqscan = off").await.expect("a setting");
    reader.run(&format!("BEGIN ISOLATION LEVEL REPEATABLE READ; {query}")).await.expect("a read");

    for change in
        ["UPDATE t SET v = 2", "CREATE INDEX ON t (v)", "REFRESH MATERIALIZED VIEW CONCURRENTLY m"]
    {
        writer.run(change).await.expect("a change");
    }
    let row = reader.rows(query).await;
    require(row.as_ref().is_ok_and(|row| row == &[[1, 1]]), format!("the query gives {row:?}"))
}

/// A write skew. The return to a savepoint unlocks the table that was read, so its rows move before the other side writes them.
pub(super) async fn rewrite_behind_a_serializable_read(script: Script) -> Verdict {
    const BEGIN: &str = "BEGIN ISOLATION LEVEL SERIALIZABLE";
    let (mut first, mut second) = (script.connect(PROXY).await, script.connect(2).await);
    second.run("CREATE TABLE a AS SELECT 0 v; CREATE TABLE b AS SELECT 0 v").await.expect("tables");
    first.run(&format!("{BEGIN}; SAVEPOINT s; TABLE a; ROLLBACK TO s")).await.expect("a read");

    second.run("ALTER TABLE a ALTER v TYPE bigint USING v + 0").await.expect("a rewrite");
    second.run(&format!("{BEGIN}; TABLE b; UPDATE a SET v = 1; COMMIT")).await.expect("a write");
    require(first.run("UPDATE b SET v = 1; COMMIT").await.is_err(), "a write skew is committed")
}

/// As [`swap_during_a_pause`], but the consumer goes on with DDL.
pub(super) async fn truncate_after_a_pause(script: Script) -> Verdict {
    let (mut consumer, mut loader) = (script.connect(PROXY).await, script.connect(2).await);
    loader.run(BATCHES).await.expect("tables");
    consumer.run("BEGIN; TABLE inbox").await.expect("a read");

    script.cluster.pause(NodeId(PROXY));
    loader.run(SWAP).await.expect("the pin is broken");
    script.cluster.resume(NodeId(PROXY));
    script.sleep(3_000).await;

    let emptied = consumer.run("TRUNCATE inbox; COMMIT").await;
    require(emptied.is_err_and(|error| error.code.0 == "40001"), "unread rows are deleted")
}

/// DDL waits for a reader, that one for the row of a writer, and the writer queues behind the DDL. Each has its own node.
pub(super) async fn fence_steps_back(script: Script) -> Verdict {
    let (mut reader, mut writer) = (script.connect(1).await, script.connect(2).await);
    let mut ddl = script.connect(PROXY).await;
    ddl.run("CREATE TABLE a AS SELECT 0 v; CREATE TABLE b AS SELECT 0 v").await.expect("tables");
    reader.run("BEGIN; TABLE a").await.expect("a read");
    writer.run("BEGIN; UPDATE b SET v = 1").await.expect("a write");

    let queued = async {
        script.sleep(300).await;
        writer.run("TABLE a; COMMIT").await
    };
    let blocked = reader.run("UPDATE b SET v = 2; COMMIT");
    let ends = join3(ddl.run("ALTER TABLE a ADD w int"), queued, blocked).await;
    require(ends.0.is_ok() && ends.1.is_ok() && ends.2.is_ok(), format!("they end as {ends:?}"))
}

/// The statements name a column that an open transaction has added.
pub(super) async fn binding_waits_for_ddl(script: Script) -> Verdict {
    let (mut reader, mut ddl) = (script.connect(PROXY).await, script.connect(2).await);
    ddl.run("CREATE TABLE t AS SELECT 0 v").await.expect("a table");

    for (column, statement) in [("a", "SELECT a FROM t"), ("b", "PREPARE p AS UPDATE t SET b = 1")]
    {
        ddl.run(&format!("BEGIN; ALTER TABLE t ADD {column} int")).await.expect("a column");
        let commit = async {
            script.sleep(2_000).await;
            ddl.run("COMMIT").await.expect("a commit");
        };
        let (outcome, ()) = join(reader.run(statement), commit).await;
        require(outcome.is_ok(), format!("{statement}: {outcome:?}"))?;
    }
    Ok(())
}

pub(super) async fn users_are_awaited(script: Script) -> Verdict {
    let (mut user, mut ddl) = (script.connect(PROXY).await, script.connect(2).await);
    let objects = "CREATE ROLE ann; CREATE TABLE t (); ALTER TABLE t OWNER TO ann;
                   CREATE SCHEMA other; CREATE SEQUENCE a; CREATE SEQUENCE b";
    ddl.run(objects).await.expect("objects");

    for (used, change) in [
        ("TABLE t", "REASSIGN OWNED BY ann TO postgres"),
        ("SELECT nextval('a')", "ALTER SEQUENCE a RENAME TO c"),
        ("SELECT nextval('b')", "ALTER SEQUENCE b SET SCHEMA other"),
    ] {
        user.run(&format!("BEGIN; {used}")).await.expect("a use");
        let outcome = ddl.run(&format!("SET LOCAL lock_timeout = '2s'; {change}")).await;
        require(outcome.is_err_and(|error| error.code.0 == "55P03"), format!("{change} passes"))?;
        user.run("COMMIT").await.expect("a commit");
    }
    Ok(())
}

/// DETACH CONCURRENTLY waits for a long report. Later queries of the table do not.
pub(super) async fn queries_pass_a_concurrent_detach(script: Script) -> Verdict {
    let (mut report, mut ddl) = (script.connect(PROXY).await, script.connect(2).await);
    let mut later = script.connect(3).await;
    let tables = "CREATE TABLE t (v int) PARTITION BY LIST (v); CREATE TABLE p PARTITION OF t FOR VALUES IN (1)";
    ddl.run(tables).await.expect("tables");
    report.run("BEGIN; TABLE t").await.expect("a read");

    let query = async {
        script.sleep(2_000).await;
        let outcome = later.run("SET lock_timeout = '1s'; TABLE t").await;
        report.run("COMMIT").await.and(outcome)
    };
    let ends = join(ddl.run("ALTER TABLE t DETACH PARTITION p CONCURRENTLY"), query).await;
    require(ends.0.is_ok() && ends.1.is_ok(), format!("they end as {ends:?}"))
}
