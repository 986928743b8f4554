//! The memory budget, on nodes with a small one: the largest taker gets 53200, and all others go on.

mod crossed;

use crate::common::{Cluster, eventually, http, value};
use futures::SinkExt;
use futures::future::join_all;
use std::io::{Read, Write};
use std::net::TcpStream;
use tokio_postgres::Client;

const BUDGET: u64 = 400 << 20;

async fn start(roles: &[Option<&'static str>]) -> Cluster {
    let mut cluster = Cluster::plan(roles);
    let budget = BUDGET.to_string();
    let settings = [("SHARDDB_MEMORY_BYTES", &*budget), ("SHARDDB_SCAN_CACHE_BYTES", "0")];
    cluster.nodes.iter_mut().for_each(|node| node.spawn_with(&settings));
    cluster
}

/// Keeps the rows of a transaction in memory.
const NO_SPILLS: &str = "SET LOCAL sharddb.transaction_spill_bytes = '1GB'; SET LOCAL sharddb.transaction_bytes_max = '1GB'";

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql:.200}: {error:?}"));
}

/// The SQLSTATE and the message of a statement that has to fail.
async fn failure(client: &Client, sql: &str) -> String {
    let Err(error) = client.batch_execute(sql).await else { panic!("{sql:.200} succeeds") };
    let error = error.as_db_error().unwrap_or_else(|| panic!("{sql:.200}: {error:?}"));
    format!("{} {}", error.code().code(), error.message())
}

fn metric(cluster: &Cluster, node: usize, name: &str) -> u64 {
    let (_, text) = http(cluster.nodes[node].http, "GET /metrics", "").expect("metrics");
    let start = format!("sharddb_memory_{name}{{role=\"node\"}} ");
    let number = text.lines().find_map(|line| line.strip_prefix(&start)?.parse().ok());
    number.unwrap_or_else(|| panic!("no {start} in {text}"))
}

/// Code that gathers so many megabytes in its variables, and then goes on.
fn gathering(megabytes: u32, then: &str) -> String {
    let variables = (0..megabytes / 10).map(|at| format!("v{at} text := repeat('x', bytes);"));
    let variables: String = variables.collect();
    format!("DO $$ DECLARE bytes int := 10000000; {variables} BEGIN {then} END $$")
}

#[tokio::test]
async fn statements_beyond_the_budget_fail_and_their_session_goes_on() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE big (a int, b text STORAGE EXTERNAL)").await;
    assert_eq!(metric(&cluster, 0, "budget_bytes"), BUDGET);

    let statements = [
        "SELECT length(repeat('x', 900000000))".into(),
        "SELECT cardinality(array_fill(0, ARRAY[20000000]))".into(),
        "SELECT length(array_fill(repeat('x', 100000), ARRAY[9000])::text)".into(),
        "SELECT cardinality(string_to_array(repeat('a,', 10000000), ','))".into(),
        "SELECT length(replace(repeat('a', 30000), 'a', repeat('b', 30000)))".into(),
        "SELECT length(string_agg(repeat('x', 100000), '')) FROM generate_series(1, 4500)".into(),
        "SELECT jsonb_array_length(jsonb_agg(repeat('x', 100000))) FROM generate_series(1, 2600)".into(),
        "SELECT npoints(polygon(2000000000, circle '<(0,0),1>'))".into(),
        "SELECT cardinality(array_fill('a'::text, ARRAY[2000])::char(10000000)[])".into(),
        "SELECT jsonb_path_query_array((repeat('[', 400) || repeat('1,', 500000) || '1' || repeat(']', 400))::jsonb, 'strict $.**') IS NULL".into(),
        "SELECT xpath('/r/b', ('<r>' || repeat('<a/>', 6000000) || '</r>')::xml)".into(),
        "SELECT lo_put(lo_create(1), 900000000, 'a'); SELECT length(lo_get(1))".into(),
        "DO $$ DECLARE t text := 'x'; BEGIN LOOP t := t || t; END LOOP; END $$".into(),
        gathering(1000, ""),
        format!(
            "{NO_SPILLS}; INSERT INTO big SELECT g, repeat('x', 10000) FROM generate_series(1, 80000) g"
        ),
        format!("SELECT 1 WHERE 5 IN ({}0)", "1,".repeat(3_000_000)),
        format!("SELECT 1 WHERE 5 IN ({}0)", "1,".repeat(900_000)),
        "SELECT 1;".repeat(400_000),
    ];
    for (sql, count) in statements.iter().zip(1..) {
        assert_eq!(failure(&client, sql).await, "53200 out of memory", "{sql:.200}");
        assert_eq!(value(&client, "SELECT count(*) FROM big").await, "0");
        assert_eq!(metric(&cluster, 0, "refusals_total"), count, "{sql:.200}");
    }

    eventually("all is freed", async || metric(&cluster, 0, "charged_bytes") < 16 << 20).await;
    assert_eq!(value(&client, "SELECT length(repeat('x', 20000000))").await, "20000000");
}

#[tokio::test]
async fn the_largest_taker_fails_even_if_it_waits() {
    let cluster = start(&[None]).await;
    let (large, small) = (cluster.client(0).await, cluster.client(0).await);
    let holding = gathering(250, "PERFORM pg_sleep(3600);");

    let (refused, ()) = tokio::join!(failure(&large, &holding), async {
        eventually("it holds", async || metric(&cluster, 0, "charged_bytes") > 230 << 20).await;
        run(&small, &gathering(190, "")).await;
    });
    assert_eq!(refused, "53200 out of memory");
    assert_eq!(value(&large, "SELECT 1").await, "1");
}

#[tokio::test]
async fn an_idle_session_that_is_the_largest_taker_is_ended() {
    let cluster = start(&[None]).await;
    let (idle, other) = (cluster.client(0).await, cluster.client(0).await);
    run(&idle, "CREATE TABLE t (a int PRIMARY KEY, b text STORAGE EXTERNAL)").await;

    run(&idle, &format!("BEGIN; {NO_SPILLS}")).await;
    for part in 0..25 {
        let rows = format!("{part} * 100 + g, repeat('x', 100000) FROM generate_series(1, 100) g");
        run(&idle, &format!("INSERT INTO t SELECT {rows}")).await;
    }

    run(&other, &gathering(190, "")).await;
    eventually("the session ends", async || idle.is_closed()).await;
    assert_eq!(metric(&cluster, 0, "evictions_total"), 1);

    // Its locks are gone with it.
    run(&other, "INSERT INTO t VALUES (1, '')").await;
}

#[tokio::test]
async fn sorts_spill_when_they_do_not_fit_together() {
    let cluster = start(&[None]).await;
    let clients = join_all((0..4).map(|_| cluster.client(0))).await;

    // Each cursor would keep 150 MB of sorted rows, which a statement alone may do.
    let sorted = "SELECT g, repeat('x', 10000) || g FROM generate_series(1, 15000) g ORDER BY -g";
    for client in &clients {
        run(client, &format!("BEGIN; DECLARE c NO SCROLL CURSOR FOR {sorted}")).await;
        assert_eq!(value(client, "FETCH c").await, "15000");
    }
    for client in &clients {
        assert_eq!(value(client, "FETCH c").await, "14999");
    }
    assert_eq!(metric(&cluster, 0, "refusals_total"), 0);
}

#[tokio::test]
async fn writers_spill_when_they_do_not_fit_together() {
    let cluster = start(&[None]).await;
    let clients = join_all((0..40).map(|_| cluster.client(0))).await;
    run(&clients[0], "CREATE TABLE t (a int PRIMARY KEY, b text STORAGE PLAIN)").await;

    // Each transaction would keep 12 MB, which one alone may do.
    for (at, client) in clients.iter().enumerate() {
        let rows = format!("{at} * 3000 + g, repeat('x', 4000) FROM generate_series(1, 3000) g");
        run(client, &format!("BEGIN; INSERT INTO t SELECT {rows}")).await;
    }
    assert_eq!(metric(&cluster, 0, "refusals_total") + metric(&cluster, 0, "evictions_total"), 0);

    // The first has spilled nothing, and the last nearly all.
    for client in [&clients[0], &clients[39]] {
        run(client, "COMMIT").await;
    }
    assert_eq!(value(&clients[0], "SELECT count(*) FROM t").await, "6000");
}

/// Lets a session hold more than half of the budget, until the node ends.
async fn make_short(cluster: &Cluster) {
    let holder = cluster.client(0).await;
    let holding = gathering(220, "PERFORM pg_sleep(3600);");
    tokio::spawn(async move { holder.batch_execute(&holding).await });
    let is_held = async || metric(cluster, 0, "charged_bytes") > 215_000_000;
    eventually("it holds", is_held).await;
}

#[tokio::test]
async fn a_spill_in_pieces_keeps_savepoints_and_finds_duplicates() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (a int PRIMARY KEY, n int, b text); CREATE INDEX ON t (n)").await;
    let insert = |first: u32, last: u32| {
        format!(
            "INSERT INTO t SELECT g, 1, repeat('x', 500) FROM generate_series({first}, {last}) g"
        )
    };

    // Megabytes are buffered on both sides of the savepoint when memory gets short.
    run(&client, &format!("BEGIN; {}; SAVEPOINT s", insert(1, 4000))).await;
    run(&client, &format!("UPDATE t SET n = 2 WHERE a % 2 = 0; {}", insert(4001, 6000))).await;
    make_short(&cluster).await;
    run(&client, &insert(6001, 8000)).await;
    assert_eq!(value(&client, "SELECT sum(n) FROM t").await, "10000");

    assert!(failure(&client, &insert(8000, 10000)).await.starts_with("23505"));
    run(&client, "ROLLBACK TO s; COMMIT").await;
    assert_eq!(value(&client, "SELECT sum(n) FROM t").await, "4000");
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.check('t')").await, "0");
}

#[tokio::test]
async fn scans_read_smaller_pages_while_memory_is_short() {
    let cluster = start(&[None]).await;
    let clients = join_all((0..50).map(|_| cluster.client(0))).await;
    let fill = "CREATE TABLE t (a int PRIMARY KEY, b text STORAGE PLAIN) WITH (cached = off);
        INSERT INTO t SELECT g, repeat('x', 4000) FROM generate_series(1, 2000) g";
    run(&clients[0], fill).await;
    make_short(&cluster).await;

    // A cursor keeps the page in which it stands. Usual ones would take 50 MiB.
    let before = metric(&cluster, 0, "charged_bytes");
    for client in &clients {
        run(client, "BEGIN; DECLARE c NO SCROLL CURSOR FOR TABLE t; MOVE 900 IN c").await;
        assert_eq!(value(client, "FETCH c").await, "901");
    }
    let taken = metric(&cluster, 0, "charged_bytes").saturating_sub(before);
    assert!(taken < 20 << 20, "{taken} bytes");
}

#[tokio::test]
async fn a_long_script_of_an_extension_is_read_within_the_budget() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;

    // Its tokens would take twice the budget.
    let script =
        "repeat('select 1;', 2000000) || 'CREATE FUNCTION s.f() RETURNS int LANGUAGE C AS $$f$$'";
    let files = format!("'{{big.control, big--1.sql}}', ARRAY['default_version = 1', {script}]");
    let refusal =
        failure(&client, &format!("SELECT sharddb.install_extension('big', {files})")).await;
    assert_eq!(refusal, "0A000 extension \"big\" needs code in C");
    assert_eq!(metric(&cluster, 0, "refusals_total"), 0);
}

#[tokio::test]
async fn small_sessions_yield_when_they_do_not_fit_together() {
    let cluster = start(&[None]).await;
    let clients = join_all((0..600).map(|_| cluster.client(0))).await;

    // Each keeps less than a mebibyte in a setting, and all of them more than the budget.
    let keep = "SELECT set_config('my.ballast', repeat('x', 750000), false) IS NULL";
    for client in &clients {
        if let Err(error) = client.batch_execute(keep).await {
            assert_eq!(error.code().map(|code| code.code()), Some("53200"), "{error:?}");
        }
    }

    eventually("it fits", async || metric(&cluster, 0, "used_bytes") <= BUDGET).await;
    assert_eq!(value(&cluster.client(0).await, "SELECT 1").await, "1");
}

#[tokio::test]
async fn the_limit_of_a_transaction_fires_while_rows_gather() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (a int, b text); INSERT INTO t SELECT generate_series(1, 5000)")
        .await;
    run(&client, "SET sharddb.transaction_bytes_max = '16MB'").await;

    // Otherwise these would meet the budget first.
    for sql in [
        "INSERT INTO t SELECT g, 'x' FROM generate_series(1, 500000000) g",
        "UPDATE t SET b = repeat('x', 200000) || a",
    ] {
        assert_eq!(failure(&client, sql).await, "53200 the transaction is too large");
    }
}

#[tokio::test]
async fn an_insert_in_portions_is_one_statement() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    run(
        &client,
        "CREATE TABLE t (a int PRIMARY KEY, next int REFERENCES t, u int UNIQUE DEFERRABLE)",
    )
    .await;

    // The first row refers to the last one, or clashes with it.
    let insert =
        |columns| format!("INSERT INTO t SELECT {columns} FROM generate_series(1, 40000) g");
    assert!(failure(&client, &insert("g % 39999, NULL, NULL")).await.starts_with("23505"));
    assert!(failure(&client, &insert("g, NULL, g % 39999")).await.starts_with("23505"));
    assert!(failure(&client, &insert("g, 40002 - g, NULL")).await.starts_with("23503"));
    let returned =
        format!("WITH r AS ({} RETURNING a) SELECT sum(a) FROM r", insert("g, 40001 - g, g"));
    assert_eq!(value(&client, &returned).await, "800020000");
    assert_eq!(client.execute("INSERT INTO t SELECT -a FROM t", &[]).await.expect("rows"), 40000);
}

#[tokio::test]
async fn a_line_of_copy_without_an_end_fails() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (b text)").await;

    let mut sink = std::pin::pin!(client.copy_in("COPY t FROM STDIN").await.expect("COPY"));
    let part = bytes::Bytes::from(vec![b'x'; 1 << 20]);
    for _ in 0..200 {
        sink.send(part.clone()).await.expect("sent");
    }
    let error = sink.finish().await.expect_err("no memory");
    assert_eq!(error.code().map(|code| code.code()), Some("53200"));
}

#[tokio::test]
async fn messages_that_do_not_fit_together_end_a_connection() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;

    // Each announces a query and sends nothing of it. The second one is the larger.
    let announce = |megabytes: u32| {
        let mut socket = TcpStream::connect(("127.0.0.1", cluster.nodes[0].sql)).expect("connects");
        socket.write_all(b"\0\0\0\x17\0\x03\0\0user\0postgres\0\0Q").expect("sent");
        socket.write_all(&(megabytes << 20).to_be_bytes()).expect("sent");
        socket
    };
    let _first = announce(200);
    eventually("it is charged", async || metric(&cluster, 0, "charged_bytes") >= 200 << 20).await;
    let mut answer = Vec::new();
    announce(250).read_to_end(&mut answer).expect("an answer");

    assert!(answer.windows(6).any(|field| field == b"C53200"), "{answer:?}");
    assert_eq!(value(&client, "SELECT 1").await, "1");
}

#[tokio::test]
async fn a_shard_refuses_a_fragment_by_its_own_budget() {
    let mut cluster = start(&[Some("meta,shard")]).await;
    let proxy = cluster.add(Some("proxy")).await;
    let client = cluster.client(proxy).await;
    run(&client, "CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (200000000)").await;

    let sql = "SELECT count(*) FROM t WHERE length(repeat('x', a)) > 0";
    assert_eq!(failure(&client, sql).await, "53200 out of memory");
    assert_eq!(metric(&cluster, 0, "refusals_total"), 1);
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "1");
}

/// A view whose plan holds about 10 MB of constants, none of them large.
async fn create_heavy_view(client: &Client) {
    let arms: Vec<_> = (0..1000).map(|at| format!("b <> repeat('x', {})", 10_000 + at)).collect();
    run(client, "CREATE TABLE t (a int PRIMARY KEY, b text); INSERT INTO t VALUES (1, '')").await;
    run(client, &format!("CREATE VIEW heavy AS SELECT a FROM t WHERE {}", arms.join(" AND ")))
        .await;
}

#[tokio::test]
async fn the_caches_of_the_process_are_bounded_in_bytes() {
    let cluster = start(&[None]).await;
    create_heavy_view(&cluster.client(0).await).await;

    for at in 0..20 {
        let (client, query) =
            (cluster.client(0).await, format!("SELECT a AS a{at} FROM heavy WHERE a = 1"));
        run(&client, &format!("CREATE FUNCTION f{at}() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN ({query}); END'")).await;
        for sql in [&query, &query, &format!("SELECT f{at}()")] {
            assert_eq!(value(&client, sql).await, "1");
        }
    }

    eventually("little stays", async || metric(&cluster, 0, "charged_bytes") < BUDGET / 4).await;
    assert_eq!(metric(&cluster, 0, "reclaims_total"), 0);
}

#[tokio::test]
async fn the_plans_of_idle_sessions_yield_before_a_statement_is_refused() {
    let cluster = start(&[None]).await;
    let clients = join_all((0..5).map(|_| cluster.client(0))).await;
    create_heavy_view(&clients[0]).await;
    run(&clients[0], "CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'TABLE heavy; TABLE heavy'")
        .await;
    for client in &clients {
        run(
            client,
            "PREPARE p AS SELECT a FROM heavy WHERE a = $1; PREPARE q AS TABLE heavy; SELECT f()",
        )
        .await;
    }
    assert!(metric(&cluster, 0, "charged_bytes") > 160 << 20);

    run(&cluster.client(0).await, &gathering(250, "")).await;
    eventually("all is freed", async || metric(&cluster, 0, "charged_bytes") < 32 << 20).await;
    for client in &clients {
        let types = "SELECT parameter_types FROM pg_prepared_statements WHERE name = 'p'";
        assert_eq!(value(client, types).await, "{integer}");
        assert_eq!(value(client, "EXECUTE p(1)").await, "1");
        assert_eq!(value(client, "SELECT f()").await, "1");
    }
}

#[tokio::test]
async fn cached_tables_and_the_plans_of_open_transactions_yield_too() {
    let cluster = start(&[None]).await;
    let (client, open) =
        (cluster.client(0).await, join_all((0..8).map(|_| cluster.client(0))).await);
    create_heavy_view(&client).await;
    let setup = "CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'TABLE heavy; TABLE heavy';
        CREATE TABLE parent (id int PRIMARY KEY) WITH (cached = on); INSERT INTO parent VALUES (1);
        CREATE TABLE child (id int REFERENCES parent)";
    run(&client, setup).await;
    let hits = "SELECT coalesce(max(hits), -1) FROM sharddb.cached_tables";
    eventually("it is cached", async || value(&client, hits).await == "0").await;

    for client in &open {
        run(client, "BEGIN; INSERT INTO child VALUES (1); SELECT f()").await;
    }
    assert!(metric(&cluster, 0, "charged_bytes") > 140 << 20);
    assert_ne!(value(&client, hits).await, "0");

    run(&client, &gathering(250, "")).await;
    eventually("there is a new copy", async || value(&client, hits).await == "0").await;
    assert!(failure(&client, "TABLE parent FOR UPDATE NOWAIT").await.starts_with("55P03"));
    for client in &open {
        run(client, "SELECT f(); COMMIT").await;
    }
    assert_eq!(value(&client, "SELECT count(*) FROM child").await, "8");
}

#[tokio::test]
async fn no_statement_fails_for_the_sum_of_its_large_values() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    let schema = "CREATE TABLE doc (id int PRIMARY KEY, owner int, hits int DEFAULT 0, body text); CREATE INDEX ON doc (owner);
        INSERT INTO doc SELECT g, g, 0, 'short' FROM generate_series(1001, 4000) g;
        CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
        CREATE TRIGGER touch BEFORE UPDATE ON doc FOR EACH ROW EXECUTE FUNCTION touch()";
    run(&client, schema).await;
    for first in (1..=300).step_by(20) {
        let rows = format!(
            "SELECT g, 1, 0, repeat(md5(g::text), 32000) FROM generate_series({first}, {first} + 19) g"
        );
        run(&client, &format!("INSERT INTO doc {rows}")).await;
    }
    run(&client, "ANALYZE doc").await;

    run(&client, "BEGIN; DECLARE c CURSOR FOR SELECT * FROM doc ORDER BY owner, id; MOVE 298 IN c")
        .await;
    assert_eq!(value(&client, "FETCH c").await, "299");
    run(&client, "COMMIT; UPDATE doc SET hits = hits + 1 WHERE owner = 1").await;
    let whole = "SELECT sum(hits) FROM doc WHERE owner = 1 AND starts_with(body, md5(id::text))";
    assert_eq!(value(&client, whole).await, "300");

    run(&client, "CREATE PUBLICATION p FOR TABLE doc").await;
    assert_eq!(client.execute("DELETE FROM doc WHERE owner = 1", &[]).await.expect("deletes"), 300);
}

#[tokio::test]
async fn no_transaction_fails_for_the_sum_of_its_large_objects() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE DATABASE source").await;
    let in_database = async |name: &str| {
        let url = format!("postgresql://postgres@127.0.0.1:{}/{name}", cluster.nodes[0].sql);
        crate::common::connect_to(&url).await.expect("connects")
    };

    let load = "SELECT count(lo_from_bytea(g, repeat(md5(g::text), 32000)::bytea))
        FROM generate_series(1, 300) g";
    let source = in_database("source").await;
    assert_eq!(value(&source, load).await, "300");
    drop(source);

    run(&client, "CREATE DATABASE copy TEMPLATE source").await;
    let whole = "SELECT count(*) FROM pg_largeobject_metadata
        WHERE lo_get(oid, 1023968, 99) = md5(oid::text)::bytea";
    assert_eq!(value(&in_database("copy").await, whole).await, "300");
}
