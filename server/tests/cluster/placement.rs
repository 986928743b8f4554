//! A cluster that nobody touches: it grows, repairs, splits and spreads by itself.

use crate::bank::Bank;
use crate::common::{Cluster, PATIENCE, eventually, fails, http, one_line, rows, succeeds, value};
use std::time::{Duration, Instant};
use tokio_postgres::Client;

pub(crate) const PLACES: (&str, &str) = ("SHARDDB_PLACEMENT_EVERY_MS", "100");

/// Five megabytes that do not compress. Ranges are split by their size on disk, where zstd halves hexadecimal text.
const WIDE: &str = "CREATE FUNCTION noise(int) RETURNS bytea LANGUAGE sql
        RETURN (SELECT string_agg(sha256(($1 || '.' || n)::bytea), '') FROM generate_series(1, 20) n);
    CREATE TABLE wide (id int PRIMARY KEY, body bytea);
    INSERT INTO wide SELECT i, noise(i) FROM generate_series(1, 8000) i";

/// Starts a planned node.
async fn start(cluster: &mut Cluster, i: usize, zone: &str) -> Client {
    cluster.restart_with(i, &[PLACES, ("SHARDDB_ZONE", zone)]);
    cluster.client(i).await
}

async fn three(zones: [&str; 3]) -> Cluster {
    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, &[PLACES, ("SHARDDB_ZONE", zones[i])]));
    for i in 0..3 {
        cluster.client(i).await;
    }
    cluster
}

pub(crate) async fn wait_for(client: &Client, condition: &str) {
    let sql = format!("SELECT {condition}");
    let deadline = Instant::now() + PATIENCE;
    loop {
        let answer = client.query_one(&sql, &[]).await.map(|row| row.get::<_, Option<bool>>(0));
        if matches!(answer, Ok(Some(true))) {
            return;
        }
        if Instant::now() > deadline {
            let mut state = String::new();
            for view in ["nodes", "ranges", "events"] {
                let rows = rows(client, &format!("SELECT v::text FROM sharddb.{view} v")).await;
                state.extend(rows.iter().map(|row| format!("\n{}", row[0])));
            }
            panic!("never {condition}: {answer:?}{state}");
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Waits until meta and all ranges have their voters on exactly these nodes.
pub(crate) async fn wait_for_voters(client: &Client, nodes: &str) {
    let ranges =
        format!("bool_and(replicas @> '{nodes}' AND replicas <@ '{nodes}') FROM sharddb.ranges");
    let meta = "array_agg(node_id ORDER BY node_id) FROM sharddb.nodes WHERE roles LIKE 'meta%'";
    wait_for(client, &format!("(SELECT {ranges}) AND (SELECT {meta}) = '{nodes}'")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_node_grows_to_three_and_each_loses_its_disk() {
    let mut cluster = Cluster::plan(&[None]);
    start(&mut cluster, 0, "").await;
    let proxy = cluster.add(Some("proxy")).await;
    let (bank, client) = (Bank::open(&cluster, proxy).await, cluster.client(proxy).await);
    for _ in 0..2 {
        let i = cluster.plan_another(None);
        start(&mut cluster, i, "").await;
    }
    wait_for_voters(&client, "{1,3,4}").await;

    let join: Vec<String> = [0, 2, 3].map(|i| cluster.rpc_address(i)).into();
    for (i, voters) in [(0, "{3,4,5}"), (2, "{4,5,6}"), (3, "{5,6,7}")] {
        cluster.kill(i);
        std::fs::remove_dir_all(&cluster.nodes[i].dir).expect("removes");
        cluster.nodes[i].set_join(join.clone());
        start(&mut cluster, i, "").await;
        wait_for_voters(&client, voters).await;
        bank.goes_on().await;
    }
    bank.close().await;

    let sql =
        "SELECT DISTINCT action, reason FROM sharddb.events WHERE range_id = 0 AND error IS NULL";
    let events = rows(&client, sql).await;
    assert!(
        events.contains(&vec!["move from 1 to 5".into(), "node 1 is dead".into()]),
        "{events:?}"
    );

    // None of the first nodes is left, and the cluster still starts, and takes a node.
    (0..4).for_each(|i| cluster.kill(i));
    [0, 2, 3].into_iter().for_each(|i| cluster.restart(i));
    cluster.restart(proxy);
    let another = cluster.add(Some("proxy")).await;
    for i in [proxy, another] {
        assert_eq!(
            value(&cluster.client(i).await, "SELECT sum(balance) FROM accounts").await,
            "9000"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ranges_split_and_spread_over_zones_and_outlive_one() {
    let mut cluster = three(["a", "a", "b"]).await;
    let proxy = cluster.add(Some("proxy")).await;
    let (bank, client) = (Bank::open(&cluster, proxy).await, cluster.client(proxy).await);
    let settings = "SELECT sharddb.set_setting('range.max_bytes', '1000000');
        SELECT sharddb.set_setting('repair.after_ms', '5000')";
    client.batch_execute(settings).await.expect("sets");
    client.batch_execute(WIDE).await.expect("loads");
    for zone in ["b", "c"] {
        let i = cluster.plan_another(None);
        start(&mut cluster, i, zone).await;
    }

    let zones = "SELECT count(DISTINCT zone) FROM sharddb.nodes WHERE node_id = ANY (r.replicas)";
    wait_for(&client, &format!("count(*) > 6 AND bool_and(({zones}) = 3) FROM sharddb.ranges r"))
        .await;
    wait_for(&client, "count(DISTINCT zone) = 3 FROM sharddb.nodes WHERE roles LIKE 'meta%'").await;
    wait_for(&client, "min(replicas) > 0 AND min(leaders) > 0 FROM sharddb.nodes WHERE zone <> ''")
        .await;

    (0..2).for_each(|i| cluster.kill(i));
    bank.goes_on().await;
    wait_for_voters(&client, "{3,5,6}").await;
    bank.close().await;
    let sql = "SELECT count(*) FROM wide WHERE body = noise(id)";
    assert_eq!(value(&client, sql).await, "8000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_is_drained_and_removed() {
    let mut cluster = three([""; 3]).await;
    let proxy = cluster.add(Some("proxy")).await;
    let (bank, client) = (Bank::open(&cluster, proxy).await, cluster.client(proxy).await);
    let address = cluster.rpc_address(1);
    let command = |action: &[&'static str]| [&["cluster", "--join", &address], action].concat();
    succeeds(&command(&["upgrade"]));
    one_line(&fails(&command(&["drain", "1"])).1, "add one first");

    let spare = cluster.plan_another(None);
    start(&mut cluster, spare, "").await;
    assert!(succeeds(&command(&["drain", "1"])).ends_with("node 1 is drained\n"));
    assert!(succeeds(&command(&["nodes"])).contains("draining"));
    succeeds(&command(&["remove", "1"]));
    wait_for_voters(&client, "{2,3,5}").await;
    bank.goes_on().await;
    bank.close().await;

    // The gauge is the leader's. It counts meta and the three ranges.
    cluster.kill(spare);
    let counts = |i: usize| {
        let metrics = http(cluster.nodes[i].http, "GET /metrics", "").expect("answers").1;
        metrics.contains("sharddb_ranges_under_replicated{role=\"meta\"} 4")
    };
    eventually("the gauge", async || counts(1) || counts(2)).await;
}

#[tokio::test]
async fn wrong_settings_are_refused() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for setting in [
        "'replication.factor', '4'",
        "'placement.mode', 'on'",
        "'range.max_bytes', '1h'",
        "'range.max_colocated_bytes', '0'",
        "'repair.after_ms', '1'",
        "'range.read_leases', 'maybe'",
    ] {
        let refused = client.batch_execute(&format!("SELECT sharddb.set_setting({setting})")).await;
        assert_eq!(refused.expect_err(setting).code().map(|code| code.code()), Some("22023"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_node_of_three_is_recovered_and_grows_again() {
    let mut cluster = three([""; 3]).await;
    let bank = Bank::open(&cluster, 0).await;
    bank.goes_on().await;
    bank.close().await;

    // With only one other node, every commit reaches the survivor. It may not know that the last is one.
    let client = cluster.client(0).await;
    cluster.kill(1);
    let moves = value(&client, "SELECT sum(moves) FROM accounts").await;
    value(&client, "SELECT sharddb.split_table('accounts', 75)").await;
    client.batch_execute("UPDATE accounts SET balance = balance + 1").await.expect("commits");
    [0, 2].into_iter().for_each(|i| cluster.kill(i));

    let dir = cluster.nodes[2].dir.display().to_string();
    one_line(&fails(&["recover", "--data-dir", &dir]).1, "--accept-loss");
    for _ in 0..2 {
        assert!(
            succeeds(&["recover", "--data-dir", &dir, "--accept-loss"]).contains("in 4 ranges")
        );
    }
    cluster.nodes[2].set_join(Vec::new());
    let client = start(&mut cluster, 2, "").await;
    let sums = rows(&client, "SELECT sum(balance), sum(moves) FROM accounts").await;
    assert_eq!(sums, [["9090", &moves]]);
    client.batch_execute("CREATE INDEX ON accounts (balance)").await.expect("DDL runs");

    // The old nodes belong to another cluster now, until they are empty.
    for i in 0..2 {
        cluster.restart(i);
        assert!(!cluster.ended(i).await.success());
        std::fs::remove_dir_all(&cluster.nodes[i].dir).expect("removes");
        start(&mut cluster, i, "").await;
    }
    wait_for_voters(
        &client,
        &value(&client, "SELECT array_agg(node_id ORDER BY node_id) FROM sharddb.nodes").await,
    )
    .await;
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.nodes").await, "3");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dropped_table_leaves_neither_versions_nor_ranges() {
    let cluster = three([""; 3]).await;
    let client = cluster.client(0).await;
    let settings = "SELECT sharddb.set_setting('range.max_bytes', '1000000'),
        sharddb.set_setting('placement.window_ms', '500'), sharddb.set_setting('gc.retention_ms', '1000')";
    client.batch_execute(settings).await.expect("sets");
    client.batch_execute(WIDE).await.expect("loads");
    let kept = "CREATE TABLE kept AS SELECT i FROM generate_series(1, 10) i";
    client.batch_execute(kept).await.expect("creates");
    wait_for(&client, "count(*) > 4 FROM sharddb.ranges").await;

    client.batch_execute("DROP TABLE wide").await.expect("drops");
    let versions =
        "sharddb.count_versions(range_id, node) FROM sharddb.ranges, unnest(replicas) node";
    wait_for(&client, &format!("sum(n) < 3000 FROM (SELECT {versions}) v (n)")).await;
    wait_for(&client, "count(*) <= 2 FROM sharddb.ranges").await;
    assert_eq!(value(&client, "SELECT sum(i) FROM kept").await, "55");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaders_follow_their_callers_and_the_preferred_zone() {
    let cluster = three(["a", "b", "c"]).await;
    let clients = [cluster.client(0).await, cluster.client(1).await, cluster.client(2).await];
    let steps = [
        "SELECT sharddb.set_setting('placement.window_ms', '1000')",
        "CREATE TABLE t (tenant int, id uuid, PRIMARY KEY (tenant, id))",
        "SELECT sharddb.split_table('t', tenant) FROM generate_series(1, 4) tenant",
    ];
    for sql in steps {
        clients[0].batch_execute(sql).await.expect(sql);
    }

    // The clients of node n keep to tenant n.
    let leaders =
        "array_agg(node_id ORDER BY n) FROM generate_series(1, 3) n, sharddb.leader_of('t', n)";
    let work = async {
        loop {
            for (tenant, client) in (1..).zip(&clients) {
                let sql = format!("INSERT INTO t VALUES ({tenant}, gen_random_uuid())");
                client.batch_execute(&sql).await.expect("inserts");
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    let checks = async {
        let admin = cluster.client(0).await;
        wait_for(&admin, &format!("(SELECT {leaders}) = '{{1,2,3}}'")).await;
        admin
            .batch_execute("ALTER DATABASE postgres SET sharddb.leader_zone = 'b'")
            .await
            .expect("sets");
        wait_for(&admin, &format!("(SELECT {leaders}) = '{{2,2,2}}'")).await;
    };
    tokio::select! {
        () = work => {}
        () = checks => {}
    }

    let sql = "SELECT node_id FROM sharddb.nodes
        WHERE sql_address = (sharddb.leader_of('t', 3, gen_random_uuid())).sql_address";
    assert_eq!(value(&clients[0], sql).await, "2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tenants_are_cut_alike_and_later_tables_and_indexes_follow() {
    let cluster = three([""; 3]).await;
    let client = cluster.client(0).await;
    let schema = "SELECT sharddb.set_setting('range.max_bytes', '300000'), sharddb.set_setting('placement.window_ms', '1000');
        CREATE TABLE customer (tenant int, id int, body bytea, PRIMARY KEY (tenant, id));
        CREATE TABLE orders (tenant bigint, id serial, customer int, PRIMARY KEY (tenant, id), FOREIGN KEY (tenant, customer) REFERENCES customer);
        CREATE TABLE note (tenant int, id serial, PRIMARY KEY (tenant, id))";
    client.batch_execute(schema).await.expect("creates");
    let load = "INSERT INTO customer SELECT t, c, (SELECT string_agg(sha256(concat_ws('.', t, c, n)::bytea), '') FROM generate_series(1, 20) n)
        FROM generate_series(1, 16) t, generate_series(1, 100) c";
    client.batch_execute(load).await.expect("loads");
    let ranges = "count(DISTINCT l.range_id) > 2 FROM generate_series(1, 16) t, sharddb.leader_of('orders', t) l";
    wait_for(&client, ranges).await;

    client.batch_execute("CREATE INDEX ON orders (tenant DESC, customer)").await.expect("builds");
    let order = "WITH o AS (INSERT INTO orders (tenant, customer) VALUES ($1::int, 1)) INSERT INTO note VALUES ($1)";
    let crossing = "SELECT coalesce(sum(commits * distributed_share), -1)::int FROM sharddb.statements WHERE query LIKE 'WITH o %'";
    let stays_in_one_range = async || {
        let before = value(&client, crossing).await;
        for tenant in 1..=16_i32 {
            client.execute(order, &[&tenant]).await.expect("no statement fails");
        }
        before != "-1" && value(&client, crossing).await == before
    };
    eventually("commits within one range", stays_in_one_range).await;

    wait_for(&client, ranges).await;
    let groups =
        "SELECT DISTINCT table_name, group_name, key, reason FROM sharddb.colocation ORDER BY 1";
    let expected =
        [("customer", "foreign key"), ("note", "observed commits"), ("orders", "foreign key")];
    assert_eq!(
        rows(&client, groups).await,
        expected.map(|(table, reason)| [table, "customer", "tenant", reason])
    );
    assert_eq!(
        value(&client, "SELECT count(*) - (SELECT count(*) FROM note) FROM orders").await,
        "0"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ranges_split_merge_and_are_copied_across_raft_partitions() {
    let mut cluster = Cluster::plan(&[None; 3]);
    let env = |partitions| [PLACES, ("SHARDDB_RAFT_PARTITIONS", partitions)];
    ["2", "3", "4"]
        .into_iter()
        .enumerate()
        .for_each(|(i, count)| cluster.restart_with(i, &env(count)));
    let (bank, client) = (Bank::open(&cluster, 0).await, cluster.client(0).await);
    let set = async |name, to| {
        value(&client, &format!("SELECT sharddb.set_setting('{name}', '{to}')")).await
    };
    let count = value(&client, "SELECT count(*) FROM sharddb.ranges").await;
    set("placement.window_ms", 500).await;
    set("range.max_bytes", 1_000_000).await;
    client.batch_execute(WIDE).await.expect("loads");
    wait_for(&client, &format!("count(*) > {count} + 2 FROM sharddb.ranges")).await;

    set("range.max_bytes", 1_000_000_000).await;
    wait_for(
        &client,
        "count(*) >= 2 FROM sharddb.events WHERE action LIKE 'merge%' AND error IS NULL",
    )
    .await;

    // A node misses more than a log keeps.
    cluster.kill(2);
    client.batch_execute("CREATE TABLE filler (body text STORAGE PLAIN)").await.expect("a table");
    for _ in 0..20 {
        client
            .batch_execute("INSERT INTO filler VALUES (repeat('x', 1000000))")
            .await
            .expect("a row");
    }
    bank.goes_on().await;
    cluster.restart_with(2, &env("5"));
    cluster.client(2).await;
    bank.close().await;

    // All logs are replayed, and the late node is needed for the majority.
    (0..3).for_each(|i| cluster.kill(i));
    (1..3).for_each(|i| cluster.restart_with(i, &env("2")));
    let client = cluster.client(2).await;
    wait_for(&client, "count(*) = 20 FROM filler").await;
    assert_eq!(value(&client, "SELECT count(*) FROM wide").await, "8000");
    assert_eq!(value(&client, "SELECT sum(balance) FROM accounts").await, "9000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_indexes_and_empty_tables_split_nothing() {
    let cluster = three([""; 3]).await;
    let (client, writer) = (cluster.client(0).await, cluster.client(1).await);
    rows(&client, "CREATE TABLE t (tenant int PRIMARY KEY, v int); INSERT INTO t SELECT n, n FROM generate_series(1, 600) n").await;
    rows(&client, "SELECT sharddb.split_table('t', n) FROM generate_series(100, 500, 100) n").await;

    // An empty table follows in the background, and again with its next storage.
    let is_aligned =
        "bool_and((sharddb.leader_of('t', n)).range_id = (sharddb.leader_of('u', n)).range_id)
        FROM generate_series(50, 550, 100) n";
    for statement in ["CREATE TABLE u (tenant int PRIMARY KEY REFERENCES t)", "TRUNCATE u"] {
        rows(&client, statement).await;
        wait_for(&client, is_aligned).await;
    }
    wait_for(&client, "count(*) > 0 FROM sharddb.events WHERE reason LIKE '%dropped%'").await;

    // An index is in place when its statement ends.
    let update = "UPDATE t SET v = v + 1 WHERE tenant % 100 = 50";
    for (index, statement) in [
        ("a", "CREATE INDEX a ON t (tenant, v)"),
        ("b", "CREATE INDEX CONCURRENTLY b ON t (tenant DESC, v)"),
        ("c", "ALTER TABLE t ADD CONSTRAINT c UNIQUE (tenant, v)"),
    ] {
        tokio::join!(rows(&client, statement), rows(&writer, update));
        let cuts = format!(
            "SELECT count(*) FROM sharddb.ranges WHERE index_name = '{index}' AND start_key LIKE '/t/%/%'"
        );
        assert_eq!(value(&client, &cuts).await, "5", "{statement}");
    }

    for tenant in (50..600).step_by(100) {
        rows(&client, &format!("UPDATE t SET v = -v WHERE tenant = {tenant}")).await;
    }
    let crossing = "SELECT max(distributed_share) FROM sharddb.statements WHERE query LIKE 'UPDATE t SET v = -%'";
    assert_eq!(value(&client, crossing).await, "0");

    // The first tenants have left the range of the system tables.
    let steps = "SELECT action, range_id FROM sharddb.events WHERE action ~ '^(split|merge)'";
    assert_eq!(rows(&client, steps).await, [["split", "1"]]);
    assert_eq!(value(&client, "SELECT max(range_id) FROM sharddb.ranges").await, "7");
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.check()").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn narrow_listings_agree_with_the_whole() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    rows(&client, "CREATE TABLE t (id text PRIMARY KEY); CREATE TABLE u (id int PRIMARY KEY)")
        .await;
    // These bounds fill more than a page.
    rows(&client, "SELECT sharddb.split_table('t', n || repeat('x', 30000)), sharddb.split_table('u', n) FROM generate_series(1, 20) n").await;
    rows(&client, "CREATE TABLE whole AS TABLE sharddb.ranges").await;
    let ids = value(&client, "SELECT string_agg(DISTINCT storage_id::text, ',') FROM whole").await;

    let spans = "SELECT range_id, md5(start_key), md5(end_key) FROM whole WHERE";
    for (query, count) in [
        ("SELECT DISTINCT storage_id, table_name FROM whole".to_owned(), 3),
        (format!("{spans} storage_id IN ({ids}, 5)"), 41),
        (format!("{spans} storage_id = 0"), 1),
        (format!("{spans} range_id IN (0, 1, 7, 900)"), 2),
        (format!("{spans} range_id IN (-1, 7)"), 1),
    ] {
        let query = format!("{query} ORDER BY 1");
        let narrow = rows(&client, &query.replace("whole", "sharddb.ranges")).await;
        assert_eq!((narrow.len(), narrow), (count, rows(&client, &query).await), "{query}");
    }
}
