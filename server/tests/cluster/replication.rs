//! Logical replication with a real PostgreSQL at the other end.

use crate::backup::{SCHEMA, check_shop, dump, in_database};
use crate::common::{Cluster, connect_to, eventually, fails, rows, sharddb, succeeds, value, wait};
use crate::past::{failure, run};
use crate::postgres::{Postgres, programs};
use std::process::{Command, Stdio};
use tokio_postgres::Client;

async fn postgres() -> (Postgres, Client) {
    let server = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let client = connect_to(&server.url()).await.expect("connects");
    (server, client)
}

fn program(name: &str) -> Command {
    let mut command = Command::new(programs().expect("PostgreSQL 15").join(name));
    command.stdout(Stdio::null());
    command
}

async fn digest(client: &Client, tables: &[&str]) -> Vec<Vec<String>> {
    let query = |table| {
        format!("SELECT count(*), md5(string_agg(t::text, '' ORDER BY t::text)) FROM {table} t")
    };
    rows(client, &tables.iter().map(query).collect::<Vec<_>>().join("; ")).await
}

pub(crate) async fn become_equal(source: &Client, copy: &Client, tables: &[&str]) {
    let wanted = digest(source, tables).await;
    eventually(&format!("equal {tables:?}"), async || digest(copy, tables).await == wanted).await;
}

pub(crate) async fn are_copied(client: &Client) {
    let ready = "SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel";
    eventually("the first copy", async || value(client, ready).await == "t").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pgbench_goes_through_three_nodes_and_back() {
    const TABLES: [&str; 4] =
        ["pgbench_accounts", "pgbench_branches", "pgbench_tellers", "pgbench_history"];
    let ((first, source), (last, sink), mut cluster) =
        (postgres().await, postgres().await, Cluster::start(3).await);
    for (server, steps) in [(&first, "dtgp"), (&last, "dtp")] {
        assert!(
            program("pgbench")
                .args(["-i", "-q", "-I", steps, &server.url()])
                .stderr(Stdio::null())
                .status()
                .expect("runs")
                .success()
        );
    }
    let mut load = program("pgbench")
        .args(["-n", "-c", "2", "-R", "100", "-L", "1000", "-T", "600", &first.url()])
        .spawn()
        .expect("runs");

    // The subscriptions both begin on the node that is killed.
    succeeds(&["import", "--from", &first.url(), "--url", &cluster.url(1), "--prepare"]);
    let client = cluster.client(0).await;
    run(&client, "CREATE PUBLICATION back FOR ALL TABLES").await;
    let nodes = format!(
        "host=127.0.0.1,127.0.0.1 port={},{} user=postgres dbname=postgres",
        cluster.nodes[1].sql, cluster.nodes[2].sql
    );
    run(&sink, &format!("CREATE SUBSCRIPTION back CONNECTION '{nodes}' PUBLICATION back")).await;
    are_copied(&sink).await;

    let history = async |client: &Client| {
        value(client, "SELECT count(*) FROM pgbench_history")
            .await
            .parse::<u64>()
            .expect("a number")
    };
    let balanced = "SELECT (SELECT sum(abalance) FROM pgbench_accounts) = (SELECT sum(bbalance) FROM pgbench_branches)";
    for step in 0..3 {
        match step {
            0 => drop(
                value(&client, "SELECT sharddb.split_table('pgbench_accounts', '50000')").await,
            ),
            1 => cluster.kill(1),
            _ => cluster.restart(1),
        }

        // A busy machine applies fewer transactions than pgbench makes. So only a stall is a failure, and the load
        // waits while it is far ahead.
        let (wanted, mut seen) = (history(&source).await + 100, 0);
        run(&source, "BEGIN").await;
        while seen <= wanted {
            if history(&source).await > wanted + 500 {
                run(&source, "LOCK pgbench_accounts IN SHARE MODE").await;
            }
            eventually("more transactions", async || history(&sink).await > seen).await;
            seen = history(&sink).await;
        }
        assert_eq!([value(&client, balanced).await, value(&sink, balanced).await], ["t", "t"]);
        run(&source, "COMMIT").await;
    }

    load.kill().and_then(|()| load.wait()).expect("ends");
    let idle = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'";
    eventually("the end of the load", async || value(&source, idle).await == "0").await;
    let said =
        succeeds(&["import", "--from", &first.url(), "--url", &cluster.url(2), "--cut-over"]);
    assert!(said.contains("equal checksums: 4"), "{said}");
    assert_eq!(digest(&client, &TABLES).await, digest(&source, &TABLES).await);
    become_equal(&source, &sink, &TABLES).await;
    assert_eq!(value(&source, "SELECT (SELECT count(*) FROM pg_replication_slots) + (SELECT count(*) FROM pg_publication)").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_names_what_is_lacking_and_then_moves_the_rest() {
    let ((server, admin), cluster) = (postgres().await, Cluster::start(1).await);
    run(&admin, "CREATE DATABASE shop").await;
    let (from, to) = (in_database(&server.url(), "shop"), in_database(&cluster.url(0), ""));
    let (source, client) = (connect_to(&from).await.expect("connects"), cluster.client(0).await);
    run(&source, SCHEMA).await;
    run(&source, "CREATE EXTENSION file_fdw; SELECT lo_create(1)").await;

    let refused = sharddb().args(["import", "--from", &from, "--url", &to]).output().expect("runs");
    let said = String::from_utf8_lossy(&refused.stdout);
    assert!(
        !refused.status.success() && said.contains("file_fdw") && said.contains("large objects: 1"),
        "{said}"
    );
    assert_eq!(rows(&client, "SELECT datname FROM pg_database WHERE datname = 'shop' UNION SELECT rolname FROM pg_roles WHERE rolname = 'clerk'").await.len(), 0);

    run(&source, "DROP EXTENSION file_fdw; SELECT lo_unlink(1)").await;
    let said = succeeds(&["import", "--from", &from, "--url", &to, "--prepare"]);
    assert!(said.contains("all rows of shop.log will be compared"), "{said}");
    let target = connect_to(&in_database(&cluster.url(0), "shop")).await.expect("connects");

    // The table has no key, so this is not followed.
    run(&source, "UPDATE shop.log SET said = 'x' WHERE said = 'User 1'").await;
    assert!(
        fails(&["import", "--from", &from, "--url", &to, "--cut-over"])
            .1
            .contains("1 of 4 tables differ")
    );
    succeeds(&["import", "--from", &from, "--url", &to, "--cut-over", "--recopy", "shop.log"]);

    assert_eq!(dump(&in_database(&cluster.url(0), "shop")), dump(&from));
    let roles = "SELECT a.rolpassword, r.rolconfig, pg_has_role(oid, 'readers', 'member') FROM pg_authid a JOIN pg_roles r USING (oid) WHERE r.rolname = 'clerk'";
    assert_eq!(rows(&target, roles).await, rows(&source, roles).await);
    assert_eq!(value(&target, "SELECT count(*) FROM shop.totals").await, "50");
    check_shop(&target).await;
}

const TABLES: &str = "CREATE TYPE mood AS ENUM ('sad', 'glad');
    CREATE TABLE keyed (id int PRIMARY KEY, u int UNIQUE, big text, m mood[], f float8, at timestamptz, g int GENERATED ALWAYS AS (id * 2) STORED);
    CREATE TABLE keyless (a numeric, \"b c\" text); ALTER TABLE keyless REPLICA IDENTITY FULL;
    CREATE TABLE counted (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, k int REFERENCES keyed ON DELETE CASCADE ON UPDATE CASCADE);
    CREATE TABLE parted (id int PRIMARY KEY, a text) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (10); CREATE TABLE high PARTITION OF parted DEFAULT;
    CREATE TABLE part (id int PRIMARY KEY, shown text, hidden text)";

const CHANGES: [&str; 9] = [
    "INSERT INTO keyed SELECT i, i, (SELECT string_agg(md5(j::text), '') FROM generate_series(1, 500) j), '{sad}', i / 3.0::float8, '2020-01-01' FROM generate_series(1, 5) i;
     INSERT INTO keyless VALUES (1, 'é\t\\'), (1, 'é\t\\'), (2, NULL), (2, ''); INSERT INTO counted (k) VALUES (1), (2), (3);
     INSERT INTO parted VALUES (1, 'a'), (11, 'b'); INSERT INTO part VALUES (1, 'a', 'x'), (20, 'b', 'y')",
    "UPDATE keyed SET f = 'NaN' WHERE id = 1; UPDATE keyed SET id = 9 WHERE id = 2; DELETE FROM keyed WHERE id = 3",
    "UPDATE keyed SET u = -u; UPDATE keyed SET u = 5 WHERE id = 4; UPDATE keyed SET u = 4 WHERE id = 5",
    "DELETE FROM keyless WHERE ctid = (SELECT ctid FROM keyless WHERE a = 1 LIMIT 1); UPDATE keyless SET a = 3 WHERE \"b c\" IS NULL",
    "UPDATE counted SET id = DEFAULT WHERE k = 1; UPDATE counted SET k = 4 WHERE k = 9",
    "UPDATE parted SET id = 12 WHERE id = 1; UPDATE part SET id = 21 WHERE id = 1; UPDATE part SET id = 2 WHERE id = 20",
    "INSERT INTO parted VALUES (3, 'gone'); TRUNCATE low; INSERT INTO parted VALUES (4, 'stays')",
    "BEGIN; INSERT INTO keyless VALUES (7, 'stays'); SAVEPOINT s; INSERT INTO keyless VALUES (8, 'never'); ROLLBACK TO s; COMMIT",
    "INSERT INTO parted SELECT i, 'many' FROM generate_series(100, 3000) i",
];

/// Every kind of change, of which the first is copied.
async fn follows(source: &Client, url: &str, copy: &Client) {
    for client in [source, copy] {
        run(client, TABLES).await;
    }
    run(source, CHANGES[0]).await;
    run(source, "CREATE PUBLICATION \"p 1\" FOR TABLE keyed, keyless, counted, parted, part (id, shown) WHERE (id < 10)").await;
    run(copy, &format!("CREATE SUBSCRIPTION s CONNECTION '{url}' PUBLICATION \"p 1\"")).await;
    are_copied(copy).await;

    for change in &CHANGES[1..] {
        run(source, change).await;
        become_equal(source, copy, &["keyed", "keyless", "counted", "parted"]).await;
    }
    assert_eq!(rows(copy, "TABLE part").await, [["2", "b", "NULL"]]);
    let senders = "SELECT application_name, state FROM pg_stat_replication";
    eventually("one sender", async || rows(source, senders).await == [["s", "streaming"]]).await;
    run(copy, "DROP SUBSCRIPTION s").await;
    eventually("no slot", async || {
        value(source, "SELECT count(*) FROM pg_replication_slots").await == "0"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_change_comes_in() {
    let ((server, source), cluster) = (postgres().await, Cluster::start(3).await);
    follows(&source, &server.url(), &cluster.client(0).await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_change_goes_out() {
    let ((_server, copy), cluster) = (postgres().await, Cluster::start(3).await);
    follows(&cluster.client(0).await, &cluster.url(1), &copy).await;
}

/// Each type of a publisher's column, with a value and the subscriber's type.
const OTHER_TYPES: [[&str; 3]; 11] = [
    ["numeric", "1.5", "numeric(8, 2)"],
    ["numeric", "1.239", "numeric(8, 2)"],
    ["numeric(8, 4)", "7", "numeric"],
    ["numeric[]", "{1.25,NULL}", "numeric(4, 1)[]"],
    ["int", "7", "numeric(8, 2)"],
    ["timestamp", "2020-01-01 01:01:01.3", "timestamp(0)"],
    ["timestamptz", "2020-01-01 01:01:01.0006", "timestamptz(3)"],
    ["time", "01:01:01.7", "time(0)"],
    ["timetz", "01:01:01.7+01", "timetz(0)"],
    ["interval", "1 day 01:01:01", "interval day to hour"],
    ["char(3)", "a", "char(5)"],
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_are_found_under_other_types_as_by_postgresql() {
    let ((server, source), (_other, theirs)) = (postgres().await, postgres().await);
    let cluster = Cluster::start(1).await;
    let (ours, mut tables, mut changes) = (cluster.client(0).await, Vec::new(), String::new());
    for (at, [published, value, subscribed]) in OTHER_TYPES.into_iter().enumerate() {
        for (kind, key) in [("keyed", "PRIMARY KEY"), ("keyless", "")] {
            let table = format!("{kind}_{at}");
            let create = |ty| {
                format!(
                    "CREATE TABLE {table} (k {ty} {key}, n int); ALTER TABLE {table} REPLICA IDENTITY FULL"
                )
            };
            run(&source, &create(published)).await;
            run(&theirs, &create(subscribed)).await;
            run(&ours, &create(subscribed)).await;

            let insert = format!("INSERT INTO {table} VALUES ('{value}', 0)");
            changes +=
                &format!("{insert}; DELETE FROM {table}; {insert}; UPDATE {table} SET n = 1;");
            tables.push(table);
        }
    }

    run(&source, "CREATE PUBLICATION p FOR ALL TABLES").await;
    for (name, client) in [("theirs", &theirs), ("ours", &ours)] {
        let subscribe = format!(
            "CREATE SUBSCRIPTION {name} CONNECTION '{}' PUBLICATION p WITH (copy_data = false)",
            server.url()
        );
        run(client, "SET TimeZone = UTC").await;
        run(client, &subscribe).await;
    }
    run(&source, &changes).await;
    let applied = "SELECT count(*) FROM keyless_0 WHERE n = 1";
    eventually("PostgreSQL's rows", async || value(&theirs, applied).await == "1").await;
    become_equal(&theirs, &ours, &tables.iter().map(String::as_str).collect::<Vec<_>>()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tables_that_change_before_their_first_copy_arrive_as_in_postgresql() {
    const TABLES: &str = "CREATE TABLE unlisted (a int); CREATE TABLE root (a int) PARTITION BY LIST (a);
        CREATE TABLE leaf PARTITION OF root DEFAULT; CREATE TABLE frozen (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, a int)";
    const SKIPS_UPDATES: &str = "CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
        CREATE TRIGGER skip BEFORE UPDATE ON frozen FOR EACH ROW EXECUTE FUNCTION skip(); ALTER TABLE frozen ENABLE ALWAYS TRIGGER skip";
    let ((server, source), (_other, theirs)) = (postgres().await, postgres().await);
    let cluster = Cluster::start(1).await;
    let ours = cluster.client(0).await;
    run(&source, TABLES).await;
    run(&source, "INSERT INTO unlisted VALUES (1); INSERT INTO root VALUES (1); INSERT INTO frozen (a) VALUES (1); CREATE PUBLICATION p FOR TABLE unlisted, root, frozen").await;

    let subscribers = [("theirs", &theirs), ("ours", &ours)];
    for (name, client) in subscribers {
        run(client, &format!("{TABLES}; {SKIPS_UPDATES}")).await;
        run(
            client,
            &format!(
                "CREATE SUBSCRIPTION {name} CONNECTION '{}' PUBLICATION p WITH (enabled = false)",
                server.url()
            ),
        )
        .await;
    }
    run(&source, "ALTER PUBLICATION p DROP TABLE unlisted; ALTER PUBLICATION p SET (publish_via_partition_root)").await;
    for (name, client) in subscribers {
        run(client, &format!("ALTER SUBSCRIPTION {name} ENABLE")).await;
        are_copied(client).await;
    }

    run(&source, "ALTER PUBLICATION p ADD TABLE unlisted").await;
    run(&source, "UPDATE frozen SET a = 2; INSERT INTO unlisted VALUES (2)").await;
    become_equal(&source, &theirs, &["unlisted"]).await;
    become_equal(&theirs, &ours, &["unlisted", "leaf", "frozen"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_subscription_outlasts_a_cancelled_drop_and_follows_its_owner() {
    let ((server, source), cluster) = (postgres().await, Cluster::start(1).await);
    let client = cluster.client(0).await;
    run(&source, "CREATE TABLE t (a int); CREATE PUBLICATION p FOR TABLE t").await;
    run(&client, "CREATE TABLE t (a int, applied_by name DEFAULT current_user); CREATE ROLE heir SUPERUSER LOGIN").await;
    run(&client, &format!("CREATE SUBSCRIPTION s CONNECTION '{}' PUBLICATION p", server.url()))
        .await;
    are_copied(&client).await;
    let applies = async |row: u32| {
        run(&source, &format!("INSERT INTO t VALUES ({row})")).await;
        let find = format!("SELECT applied_by FROM t WHERE a = {row}");
        eventually("the row", async || !rows(&client, &find).await.is_empty()).await;
        value(&client, &find).await
    };
    assert_eq!(applies(1).await, "postgres");

    // No login at the publisher passes this lock.
    run(&source, "BEGIN; LOCK pg_authid").await;
    run(&client, "SET statement_timeout = '2s'").await;
    assert_eq!(failure(&client, "DROP SUBSCRIPTION s").await, "57014");
    run(&client, "RESET statement_timeout").await;
    run(&source, "COMMIT").await;
    assert_eq!(applies(2).await, "postgres");

    run(&client, "ALTER SUBSCRIPTION s OWNER TO heir").await;
    assert_eq!(applies(3).await, "heir");
    run(&client, "DROP SUBSCRIPTION s").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflict_stops_only_its_transaction_and_can_be_skipped() {
    let ((server, source), cluster) = (postgres().await, Cluster::start(1).await);
    let client = cluster.client(0).await;
    run(&source, "CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t").await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (2)").await;
    run(&client, &format!("CREATE SUBSCRIPTION s CONNECTION '{}' PUBLICATION p WITH (enabled = false, copy_data = false, binary, disable_on_error)", server.url())).await;
    for values in ["(1)", "(2), (20)", "(3)"] {
        run(&source, &format!("INSERT INTO t VALUES {values}")).await;
    }

    run(&client, "ALTER SUBSCRIPTION s ENABLE").await;
    eventually("the stop", async || {
        value(&client, "SELECT subenabled FROM pg_subscription").await == "f"
    })
    .await;
    let ids = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM t";
    assert_eq!(value(&client, ids).await, "1 2");
    let error = value(&client, "SELECT error FROM sharddb.jobs").await;
    let (_, position) = error.split_once("finished at ").expect(&error);

    run(
        &client,
        &format!("ALTER SUBSCRIPTION s SKIP (lsn = '{position}'); ALTER SUBSCRIPTION s ENABLE"),
    )
    .await;
    eventually("the rest", async || value(&client, ids).await == "1 2 3").await;
    eventually("no skip", async || {
        value(&client, "SELECT subskiplsn FROM pg_subscription").await == "0/0"
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pg_recvlogical_reads_a_slot_through_any_node() {
    let (cluster, dir) = (Cluster::start(3).await, tempfile::tempdir().expect("a folder"));
    let client = cluster.client(0).await;
    let receive = |node: usize| {
        let mut command = program("pg_recvlogical");
        command.args(["-d", &cluster.url(node), "-S", "s", "--no-loop"]);
        command
    };
    run(&client, "CREATE TABLE t (a text PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t").await;
    assert!(receive(0).args(["--create-slot", "-P", "pgoutput"]).status().expect("runs").success());

    for (node, word) in [(1, "first"), (2, "second")] {
        run(&client, &format!("INSERT INTO t VALUES ('{word}')")).await;
        let (end, file) =
            (value(&client, "SELECT pg_current_wal_lsn()").await, dir.path().join(word));
        let options =
            ["--start", "-o", "proto_version=1", "-o", "publication_names=p", "-E", &end, "-f"];
        assert!(
            wait(&mut receive(node).args(options).arg(&file).spawn().expect("runs"))
                .await
                .success()
        );
        let text = String::from_utf8_lossy(&std::fs::read(file).expect("reads")).into_owned();
        assert_eq!([text.contains("first"), text.contains("second")], [node == 1, node == 2]);
        eventually("a free slot", async || {
            value(&client, "SELECT active FROM pg_replication_slots").await == "f"
        })
        .await;
    }
    assert!(receive(1).arg("--drop-slot").status().expect("runs").success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_abandoned_slot_keeps_history_only_up_to_the_limit() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (a int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t; SELECT sharddb.set_setting('gc.retention_ms', '0')").await;
    run(&client, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')").await;
    for change in ["INSERT INTO t VALUES (1)", "DELETE FROM t"] {
        run(&client, change).await;
    }

    let peek = "SELECT string_agg(chr(get_byte(data, 0)), '') FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')";
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    assert_eq!(value(&client, peek).await, "BRICBDC");
    run(&client, "SELECT sharddb.set_setting('gc.protection_ms', '1')").await;
    eventually("a lost slot", async || {
        value(&client, "SELECT wal_status FROM pg_replication_slots").await == "lost"
    })
    .await;
    assert_eq!(failure(&client, peek).await, "55000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn postgresql_follows_updates_under_exclusion_constraints() {
    const BOOKED: &str = "CREATE EXTENSION btree_gist;
        CREATE TABLE booked (id int PRIMARY KEY, room int, r int4range, b box, is_live bool,
            EXCLUDE USING gist (room WITH =, r WITH &&) WHERE (is_live), EXCLUDE USING gist (b WITH &&))";
    const SHIFT: &str = "UPDATE booked SET r = int4range(lower(r) + 1, upper(r) + 1)";
    let ((_server, sink), cluster) = (postgres().await, Cluster::start(1).await);
    let client = cluster.client(0).await;
    run(&client, &format!("{BOOKED}; CREATE PUBLICATION p FOR TABLE booked")).await;
    run(&sink, BOOKED).await;
    let url = cluster.url(0);
    run(
        &sink,
        &format!("CREATE SUBSCRIPTION s CONNECTION '{url}' PUBLICATION p WITH (copy_data = false)"),
    )
    .await;

    for sql in [
        "INSERT INTO booked SELECT i, i % 2, int4range(i, i + 2), box(point(i, 0)), true FROM generate_series(1, 8) i",
        SHIFT,
        "UPDATE booked SET room = 1 - room",
        "UPDATE booked SET b = b + point(1, 0)",
        "INSERT INTO booked SELECT -id, room, r, NULL, false FROM booked; UPDATE booked SET is_live = NOT is_live",
        "CREATE FUNCTION one() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
         MERGE INTO booked USING (SELECT) s ON true WHEN MATCHED THEN UPDATE SET room = one() - room",
        "CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
         CREATE TRIGGER pass BEFORE UPDATE ON booked FOR EACH ROW EXECUTE FUNCTION pass()",
        SHIFT,
        "UPDATE booked SET room = 1 - room",
    ] {
        run(&client, sql).await;
    }
    become_equal(&client, &sink, &["booked"]).await;
}
