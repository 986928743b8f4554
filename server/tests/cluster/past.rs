//! `sharddb.read_at`: rows and catalog as they were.

use crate::bank::Bank;
use crate::common::{Cluster, connect_to, eventually, rows, value};
use futures::TryStreamExt;
use std::process::Command;
use std::time::Duration;
use tokio_postgres::Client;

pub(crate) const KEEP: &str = "SELECT sharddb.set_setting('gc.retention_ms', '3600000')";

pub(crate) async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

pub(crate) async fn failure(client: &Client, sql: &str) -> String {
    let error = client.batch_execute(sql).await.expect_err(sql);
    error.code().expect("an error of the server").code().to_owned()
}

/// A time between what was before and what follows, by more than the translation's tolerance.
pub(crate) async fn moment(client: &Client) -> String {
    tokio::time::sleep(Duration::from_millis(50)).await;
    let now = value(client, "SELECT clock_timestamp()").await;
    tokio::time::sleep(Duration::from_millis(50)).await;
    now
}

pub(crate) async fn go_to(client: &Client, time: &str) {
    run(client, &format!("SET sharddb.read_at = '{time}'")).await;
}

fn dump(cluster: &Cluster, i: usize, read_at: &str) -> String {
    let options = format!("-c sharddb.read_at={}", read_at.replace(' ', "T"));
    let output = Command::new("pg_dump")
        .arg(cluster.url(i))
        .env("PGOPTIONS", options)
        .output()
        .expect("runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    // Newer versions put a random key into each dump. Of a sequence, the past knows only the end of its block.
    let text = String::from_utf8(output.stdout).expect("text");
    text.lines()
        .filter(|line| !line.contains("restrict ") && !line.contains("setval"))
        .collect::<Vec<_>>()
        .join("\n")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dump_of_the_past_is_the_dump_of_then() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    run(&client, KEEP).await;
    let schema = "CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE TYPE pair AS (a int, m mood);
        CREATE TYPE lost AS ENUM ('x'); CREATE DOMAIN small AS int CHECK (VALUE < 10); CREATE ROLE reader;
        CREATE TABLE gone (id serial PRIMARY KEY, l lost, ls lost[], s small);
        CREATE TABLE changed (id int PRIMARY KEY, m mood, p pair, n int); CREATE INDEX n ON changed (n);
        CREATE TABLE emptied AS SELECT i FROM generate_series(1, 5000) i; GRANT SELECT ON emptied TO reader;
        CREATE VIEW v AS SELECT id FROM gone; CREATE FUNCTION f() RETURNS int RETURN 1;
        INSERT INTO gone (l, ls, s) VALUES ('x', '{x}', 1); SELECT lo_from_bytea(77, 'then');
        INSERT INTO changed SELECT i, 'sad', (i, 'sad')::pair, i FROM generate_series(1, 500) i";
    run(&client, schema).await;
    run(&client, "SELECT sharddb.split_table('changed', 250)").await;
    let (before, then) = (dump(&cluster, 0, ""), moment(&client).await);

    let mistakes = "DROP TABLE gone CASCADE; DROP TYPE lost; DROP DOMAIN small; TRUNCATE emptied;
        ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'; ALTER TYPE pair ADD ATTRIBUTE z text; DROP INDEX n;
        ALTER TABLE changed ALTER n TYPE text, ADD extra int DEFAULT 3; DELETE FROM changed WHERE id > 9;
        CREATE OR REPLACE FUNCTION f() RETURNS int RETURN 2; REVOKE ALL ON emptied FROM reader; DROP ROLE reader;
        CREATE TABLE new (a int); SELECT lo_unlink(77); ANALYZE";
    run(&client, mistakes).await;
    go_to(&client, &then).await;
    (0..3).for_each(|i| cluster.kill(i));
    (1..3).for_each(|i| cluster.restart(i));
    let client = cluster.client(1).await;
    assert_eq!(dump(&cluster, 1, &then), before);

    let query = "SELECT c::text, f() FROM changed c WHERE n = '7' AND m > 'glad' IS FALSE";
    let prepared = client.prepare(query).await.expect("prepares");
    let answer = async || {
        let row = client.query_one(&prepared, &[]).await.expect("answers");
        (row.get::<_, String>(0), row.get::<_, i32>(1))
    };
    go_to(&client, &then).await;
    assert_eq!(answer().await, ("(7,sad,\"(7,sad)\",7)".into(), 1));
    assert_eq!(value(&client, "SELECT count(*) FROM changed WHERE m = 'sad'").await, "500");
    assert_eq!(rows(&client, "SELECT g::text FROM gone g WHERE l = 'x'").await, [["(1,x,{x},1)"]]);
    assert_eq!(value(&client, "SELECT is_called AND last_value >= 1 FROM gone_id_seq").await, "t");
    assert_eq!(failure(&client, "TABLE new").await, "42P01");

    // Nothing of that reaches the present.
    assert_eq!(value(&cluster.client(1).await, "SELECT min(m) FROM changed").await, "blue");
    run(&client, "RESET sharddb.read_at").await;
    assert_eq!(answer().await, ("(7,blue,\"(7,blue,)\",7,3)".into(), 2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn times_are_translated_over_a_pause_of_the_cluster() {
    let mut cluster = Cluster::start(1).await;
    let mut client = cluster.client(0).await;
    run(
        &client,
        &format!("{KEEP}; CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)"),
    )
    .await;

    // After the short pause the oracle is ahead of the wall clock, after the long one behind it.
    let mut moments = Vec::new();
    for pause in [0, 8, 0] {
        for _ in 0..3 {
            moments.push(moment(&client).await);
            run(&client, "UPDATE t SET n = n + 1").await;
        }
        go_to(&client, "0").await;
        cluster.kill(0);
        tokio::time::sleep(Duration::from_secs(pause)).await;
        cluster.restart(0);
        client = cluster.client(0).await;
    }

    for (n, time) in moments.iter().enumerate() {
        go_to(&client, time).await;
        assert_eq!(value(&client, "SELECT n FROM t WHERE id = 1").await, n.to_string());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_past_of_a_busy_bank_is_right_and_stays() {
    let mut cluster = Cluster::start(3).await;
    let (bank, client) = (Bank::open(&cluster, 2).await, cluster.client(2).await);
    run(&client, KEEP).await;
    let sums = "SELECT sum(balance), sum(moves) FROM accounts";
    let mut seen = Vec::new();
    for round in 0..6 {
        let time = value(&client, "SELECT clock_timestamp()").await;
        go_to(&client, &time).await;
        seen.push((time, rows(&client, sums).await));
        run(&client, "RESET sharddb.read_at").await;
        if round == 2 {
            cluster.kill(0);
        }
        bank.goes_on().await;
    }
    bank.close().await;

    for (time, sums_then) in seen {
        go_to(&client, &time).await;
        assert_eq!((rows(&client, sums).await, &*sums_then[0][0]), (sums_then.clone(), "9000"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_past_is_read_only_and_has_bounds() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let tables = "CREATE TABLE t (id serial PRIMARY KEY); CREATE TEMP TABLE own (a int); INSERT INTO t DEFAULT VALUES";
    run(&client, tables).await;
    let then = moment(&client).await;
    run(&client, "DELETE FROM t").await;
    let set = format!("SET sharddb.read_at = '{then}'");

    for (time, code) in
        [("soon", "22023"), ("tomorrow", "22023"), ("-1 day", "72000"), ("-infinity", "72000")]
    {
        assert_eq!(
            failure(&client, &format!("SET sharddb.read_at = '{time}'")).await,
            code,
            "{time}"
        );
    }
    assert_eq!(failure(&client, &format!("SELECT 1; {set}")).await, "25001");
    assert_eq!(
        failure(&client, &format!("DO $$ BEGIN {set}; PERFORM FROM t; END $$")).await,
        "25001"
    );

    run(&client, &format!("BEGIN; {}", set.replace("SET", "SET LOCAL"))).await;
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "1");
    run(&client, "COMMIT; INSERT INTO t VALUES (7), (8)").await;

    run(&client, &set).await;
    let writes = "DELETE FROM t; INSERT INTO own VALUES (1); SELECT FROM t FOR UPDATE; SELECT nextval('t_id_seq');
        DROP TABLE t; VACUUM t; ANALYZE t; BEGIN READ WRITE; SELECT lo_create(5); DISCARD TEMP";
    for sql in writes.split(';') {
        assert_eq!(failure(&client, sql).await, "25006", "{sql}");
    }
    run(&client, "RESET sharddb.read_at; INSERT INTO t VALUES (9)").await;

    // A session that stays in the past does not keep its history.
    run(&client, &set).await;
    run(&cluster.client(0).await, "SELECT sharddb.set_setting('gc.retention_ms', '0')").await;
    eventually("it is forgotten", async || client.batch_execute("TABLE t").await.is_err()).await;
    assert_eq!(failure(&client, "TABLE t").await, "72000");
    run(&client, "DISCARD ALL").await;
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "3");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_past_gives_no_privilege_back() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    let before = "CREATE ROLE ann LOGIN SUPERUSER; CREATE ROLE staff ROLE ann;
        CREATE TABLE open AS SELECT 1 a; CREATE TABLE revoked AS SELECT 1 a; CREATE TABLE of_staff AS SELECT 1 a;
        CREATE TABLE guarded AS SELECT 1 a; CREATE TABLE dropped AS SELECT 1 a; CREATE TABLE own AS SELECT 1 a;
        CREATE VIEW narrowed AS TABLE revoked; CREATE FUNCTION leak() RETURNS int SECURITY DEFINER RETURN (TABLE revoked);
        GRANT SELECT ON open, revoked, guarded, dropped, narrowed TO ann; GRANT SELECT (a) ON revoked TO ann;
        GRANT SELECT ON of_staff TO staff; ALTER TABLE own OWNER TO ann";
    run(&admin, before).await;
    let then = moment(&admin).await;
    let after = "ALTER ROLE ann NOSUPERUSER; REVOKE staff FROM ann; REVOKE ALL ON revoked FROM ann;
        GRANT pg_read_history TO ann;
        ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; DROP TABLE dropped, own; DROP FUNCTION leak; DELETE FROM open;
        CREATE OR REPLACE VIEW narrowed AS SELECT 0 a";
    run(&admin, after).await;

    let ann = connect_to(&cluster.url(0).replace("postgres@", "ann@")).await.expect("connects");
    go_to(&ann, &then).await;
    for table in ["open", "own"] {
        assert_eq!(value(&ann, &format!("TABLE {table}")).await, "1");
    }
    for source in ["revoked", "of_staff", "guarded", "dropped", "narrowed", "leak()"] {
        assert_eq!(failure(&ann, &format!("SELECT * FROM {source}")).await, "42501", "{source}");
    }
    assert_eq!(failure(&ann, "SET ROLE staff").await, "42501");
    run(&admin, "REVOKE ALL ON open FROM ann").await;
    assert_eq!(failure(&ann, "TABLE open").await, "42501");
}

pub(crate) async fn client_of(cluster: &Cluster, i: usize, role: &str) -> Client {
    connect_to(&cluster.url(i).replace("postgres@", &format!("{role}@"))).await.expect("connects")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reading_the_past_is_a_privilege() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    let before = "CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN IN ROLE pg_read_all_data; CREATE SCHEMA closed;
        CREATE TABLE erased AS SELECT 1 a; CREATE VIEW v AS TABLE erased; CREATE SEQUENCE s;
        CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN (TABLE erased);
        CREATE TABLE moved AS SELECT 1 a; CREATE TABLE guarded AS SELECT 1 a;
        ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON guarded USING (true);
        SELECT lo_from_bytea(1, 'x'); GRANT SELECT ON LARGE OBJECT 1 TO ann;
        GRANT CREATE ON SCHEMA public TO ann; SET ROLE ann; SELECT lo_from_bytea(2, 'x');
        CREATE TABLE own AS SELECT 1 a; CREATE TABLE reassigned AS SELECT 1 a;
        CREATE TABLE whole (a int) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF whole DEFAULT; RESET ROLE";
    run(&admin, &format!("{KEEP}; {before}")).await;
    let then = moment(&admin).await;
    let after = "UPDATE erased SET a = 0; GRANT SELECT ON erased, v, s, moved TO ann; DELETE FROM own;
        ALTER TABLE moved SET SCHEMA closed; ALTER POLICY p ON guarded USING (false);
        REVOKE SELECT ON LARGE OBJECT 1 FROM ann; ALTER TABLE reassigned OWNER TO postgres; DROP TABLE reassigned;
        ALTER TABLE whole DETACH PARTITION part; ALTER TABLE part OWNER TO postgres";
    run(&admin, after).await;

    // An owner gets her own objects and no others, also behind a pooler that logs in as a superuser.
    let (ann, pooled) = (client_of(&cluster, 0, "ann").await, cluster.client(0).await);
    for client in [&ann, &pooled] {
        run(client, "PREPARE early AS TABLE erased; EXECUTE early; SELECT f()").await;
        go_to(client, &then).await;
        run(client, "SET ROLE ann").await;
        assert_eq!(rows(client, "SELECT a, length(lo_get(2)) FROM own").await, [["1", "1"]]);
        let reads = "TABLE erased; TABLE v; TABLE s; SELECT f(); TABLE moved; TABLE reassigned; TABLE whole;
            SELECT lo_get(1); EXECUTE early; EXPLAIN ANALYZE TABLE erased";
        for sql in reads.split(';') {
            assert_eq!(failure(client, sql).await, "42501", "{sql}");
        }
        let copy =
            async { client.copy_out("COPY erased TO STDOUT").await?.try_collect::<Vec<_>>().await };
        assert_eq!(copy.await.expect_err("refused").code().map(|code| code.code()), Some("42501"));
    }

    let bob = client_of(&cluster, 0, "bob").await;
    assert_eq!(failure(&bob, &format!("SET sharddb.read_at = '{then}'")).await, "42501");
    run(&bob, &format!("SELECT set_config('sharddb.read_at', '{then}', false)")).await;
    assert_eq!(failure(&bob, "TABLE erased").await, "42501");

    run(&admin, "GRANT pg_read_history TO ann, bob").await;
    assert_eq!(value(&ann, "TABLE v").await, "1");
    assert_eq!(value(&bob, "TABLE reassigned").await, "1");
    for (client, sql) in
        [(&ann, "TABLE moved"), (&ann, "SELECT lo_get(1)"), (&bob, "TABLE guarded")]
    {
        assert_eq!(failure(client, sql).await, "42501", "{sql}");
    }
    run(&admin, "REVOKE pg_read_history FROM ann").await;
    assert_eq!(failure(&ann, "TABLE v").await, "42501");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_is_imported_only_while_it_is_exported() {
    let cluster = Cluster::start(3).await;
    let admin = cluster.client(0).await;
    run(
        &admin,
        &format!(
            "{KEEP}; CREATE ROLE ann LOGIN IN ROLE pg_read_all_data; CREATE TABLE t AS SELECT 1 a"
        ),
    )
    .await;
    let (then, ann) = (moment(&admin).await, client_of(&cluster, 1, "ann").await);
    let import = |id: &str| {
        format!("ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{id}'")
    };
    let export = async || {
        run(&admin, "BEGIN ISOLATION LEVEL REPEATABLE READ").await;
        value(&admin, "SELECT pg_export_snapshot()").await
    };

    let id = export().await;
    run(&cluster.client(2).await, "UPDATE t SET a = 0").await;
    run(&ann, &import(&id)).await;
    assert_eq!(value(&ann, "TABLE t").await, "1");

    // Another level would lose the imported snapshot.
    run(&ann, &import(&id)).await;
    assert_eq!(failure(&ann, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE").await, "25001");
    run(&admin, "COMMIT").await;
    assert_eq!(failure(&ann, &import(&id)).await, "22023");

    go_to(&admin, &then).await;
    assert_eq!(failure(&ann, &import(&export().await)).await, "22023");
    assert_eq!(failure(&admin, &import("7FFFFFFF-00000000-1")).await, "22023");
}
