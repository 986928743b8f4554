//! DDL on several tables: idle ones cost no commit each, and the others are waited for in turn, as in PostgreSQL.

use crate::common::{Cluster, eventually, http, value};
use crate::past::{failure, run};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_writer_on_another_node_goes_on_to_the_second_table() {
    let cluster = Cluster::start(3).await;
    let (ddl, watcher, writer) =
        (cluster.client(0).await, cluster.client(0).await, cluster.client(1).await);
    run(&ddl, "CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (parent int)").await;
    run(&writer, "BEGIN").await;
    run(&writer, "INSERT INTO child VALUES (1), (2)").await;

    let finish = async {
        let waits =
            "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = 'child'::regclass";
        eventually("the DDL waits", async || value(&watcher, waits).await != "0").await;
        run(&writer, "INSERT INTO parent VALUES (1)").await;
        run(&writer, "COMMIT").await;
    };
    let add = failure(&ddl, "ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES parent");
    assert_eq!(tokio::join!(add, finish).0, "23503");
}

/// The Raft entries that all nodes have proposed.
fn proposals(cluster: &Cluster) -> u64 {
    let counts = cluster.nodes.iter().map(|node| {
        let (_, metrics) = http(node.http, "GET /metrics", "").expect("answers");
        let line = metrics.lines().find(|line| line.starts_with("sharddb_raft_proposals_total"));
        line.and_then(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).expect("a count")
    });
    counts.sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_triggers_of_fifty_idle_tables_take_ten_entries() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    let each =
        |sql: &str| -> Vec<String> { (0..50).map(|n| sql.replace('#', &n.to_string())).collect() };
    run(&client, &each("CREATE TABLE t# (id int PRIMARY KEY, up int REFERENCES t0);").concat())
        .await;

    for form in ["message", "block", "code"] {
        // The cluster's own work adds entries now and then.
        let mut counts = Vec::new();
        while counts.last().is_none_or(|count| *count > 10) {
            assert!(counts.len() < 10, "{form}: {counts:?}");
            let before = proposals(&cluster);
            for verb in ["DISABLE", "ENABLE"] {
                let all = each(&format!("ALTER TABLE t# {verb} TRIGGER ALL;"));
                let messages = match form {
                    "message" => vec![all.concat()],
                    "block" => [vec!["BEGIN".to_owned()], all, vec!["COMMIT".to_owned()]].concat(),
                    _ => vec![format!("DO $$ BEGIN {} END $$", all.concat())],
                };
                for message in &messages {
                    run(&client, message).await;
                }
            }
            counts.push(proposals(&cluster) - before);
        }
    }
    assert_eq!(failure(&cluster.client(2).await, "INSERT INTO t49 VALUES (1, 7)").await, "23503");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unlogged_fences_outlast_restarts_and_follow_their_transaction() {
    let mut cluster = Cluster::start(4).await;
    let ddl = cluster.client(0).await;
    run(&ddl, "CREATE TABLE a (v int); CREATE TABLE b (v int); CREATE TABLE c (v int)").await;
    run(&ddl, "BEGIN; LOCK a; ALTER TABLE b ADD CHECK (v > 0); SAVEPOINT s; DROP TABLE c").await;

    cluster.kill(3);
    cluster.restart(3);
    let other = cluster.client(3).await;
    let waits = async |sql: &str| {
        assert_eq!(
            failure(&other, &format!("SET LOCAL lock_timeout = 100; {sql}")).await,
            "55P03",
            "{sql}"
        );
    };
    waits("INSERT INTO b VALUES (0)").await;
    waits("CREATE INDEX ON b (v)").await;
    waits("INSERT INTO c VALUES (0)").await;

    run(&ddl, "ROLLBACK TO s").await;
    run(&other, "INSERT INTO c VALUES (0)").await;
    run(&ddl, "PREPARE TRANSACTION 'p'").await;
    waits("INSERT INTO b VALUES (0)").await;
    run(&ddl, "COMMIT PREPARED 'p'").await;
    assert_eq!(failure(&other, "INSERT INTO b VALUES (0)").await, "23514");

    // The anchor goes, and with it the fence of a table that was read before.
    run(&ddl, "BEGIN; TABLE b; SAVEPOINT s; LOCK a; DROP TABLE b; ROLLBACK TO s").await;
    run(&other, "INSERT INTO b VALUES (1)").await;
    run(&ddl, "DROP TABLE b").await;
    waits("INSERT INTO b VALUES (2)").await;
    run(&ddl, "COMMIT").await;
}
