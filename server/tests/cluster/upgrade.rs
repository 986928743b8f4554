//! Rolling upgrades. With `version_max` a node takes part as the program of that version does.

use crate::bank::Bank;
use crate::common::{Cluster, connect_to, eventually, fails, http, one_line, rows, succeeds};

const LATEST: u8 = base::Version::LATEST.0;

fn format(cluster: &Cluster, i: usize) -> String {
    let marker = std::fs::read_to_string(cluster.nodes[i].dir.join("FORMAT")).expect("a marker");
    marker.lines().nth(1).expect("a format").to_owned()
}

pub(crate) async fn wait_for_version(cluster: &Cluster, version: u8) {
    let line = format!("sharddb_cluster_version{{role=\"node\"}} {version}");
    for (i, node) in cluster.nodes.iter().enumerate() {
        let has_line = |(_, text): (u16, String)| text.contains(&line);
        eventually(&line, async || http(node.http, "GET /metrics", "").is_ok_and(has_line)).await;
        assert_eq!(format(cluster, i), format!("format {version}"));
    }
}

pub(crate) async fn old_cluster(count: usize, version: u8) -> Cluster {
    let mut cluster = Cluster::plan(&vec![None; count]);
    (0..count)
        .for_each(|i| cluster.restart_with(i, &[("SHARDDB_VERSION_MAX", &version.to_string())]));
    for i in 0..count {
        cluster.client(i).await;
    }
    cluster
}

#[tokio::test]
async fn every_founder_has_the_latest_version_before_its_first_statement() {
    for _ in 0..3 {
        let mut cluster = Cluster::plan(&[None; 3]);
        (0..3).for_each(|i| cluster.restart(i));

        let first_statement = async |i: usize| {
            let sql = format!("CREATE TABLE t{i} (id int PRIMARY KEY WITH (buckets = 4))");
            cluster.client(i).await.batch_execute(&sql).await.expect("a form of version 7");
        };
        tokio::join!(first_statement(0), first_statement(1), first_statement(2));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_of_version_6_upgrade_under_load() {
    go_forth_back_and_forth(6).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_of_version_7_upgrade_under_load() {
    go_forth_back_and_forth(7).await;
}

async fn go_forth_back_and_forth(version: u8) {
    let number = version.to_string();
    let old: &[(&str, &str)] = &[("SHARDDB_VERSION_MAX", &number)];
    let mut cluster = old_cluster(3, version).await;
    let fourth = cluster.add(Some("proxy")).await;
    let bank = Bank::open(&cluster, fourth).await;
    let address = cluster.rpc_address(fourth);
    let command = |action: &[&'static str]| [&["cluster", "--join", &address], action].concat();

    for program in [&[], old, &[]] {
        for i in 0..3 {
            if program.is_empty() {
                let refusal = format!("stays at version {version} because of node");
                one_line(&fails(&command(&["upgrade"])).1, &refusal);
            }
            cluster.roll(i, program).await;
            bank.goes_on().await;
        }
        wait_for_version(&cluster, version).await;
    }
    assert!(
        succeeds(&["status", "--join", &address]).contains(&format!("all nodes know {LATEST}"))
    );

    one_line(&succeeds(&command(&["upgrade"])), &format!("at version {LATEST}"));
    one_line(&succeeds(&command(&["upgrade"])), &format!("at version {LATEST} already"));
    wait_for_version(&cluster, LATEST).await;
    bank.goes_on().await;
    assert_eq!(bank.close().await, [""; 0]);

    // The way back is closed, for a directory and for a newcomer.
    cluster.kill(0);
    let newcomer = cluster.plan_another(Some("proxy"));
    for (i, reason) in
        [(0, format!("has format {LATEST}")), (newcomer, format!("version {LATEST} is needed"))]
    {
        cluster.restart_with(i, old);
        assert!(!cluster.ended(i).await.success());
        assert!(cluster.nodes[i].log().contains(&reason));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_version_rises_by_itself_after_the_delay() {
    let mut cluster = old_cluster(3, 7).await;
    for i in 0..3 {
        wait_for_version(&cluster, 7).await;
        cluster.roll(i, &[("SHARDDB_UPGRADE_AFTER_S", "1")]).await;
    }
    wait_for_version(&cluster, LATEST).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_version_max_below_the_floor_counts_as_the_floor() {
    let cluster = old_cluster(1, 3).await;
    wait_for_version(&cluster, 6).await;
    assert!(cluster.nodes[0].log().contains("version_max counts as 6"));
    rows(&cluster.client(0).await, "CREATE PUBLICATION of_version_5").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_has_the_latest_version() {
    let cluster = Cluster::start(3).await;
    wait_for_version(&cluster, LATEST).await;

    let sql = "SELECT name FROM sharddb.settings WHERE name LIKE '.%'";
    assert!(rows(&cluster.client(0).await, sql).await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_adds_the_templates_whose_names_are_free() {
    let mut cluster = old_cluster(1, 6).await;
    let listed = "SELECT datname || ':' || datistemplate FROM pg_database ORDER BY 1";
    rows(&cluster.client(0).await, "CREATE DATABASE template1").await;
    cluster.roll(0, &[]).await;
    succeeds(&["cluster", "--join", &cluster.rpc_address(0), "upgrade"]);

    let client = cluster.client(0).await;
    eventually("template0", async || rows(&client, listed).await.len() == 3).await;
    assert_eq!(
        rows(&client, listed).await.concat(),
        ["postgres:false", "template0:true", "template1:false"]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn newer_functions_wait_for_the_upgrade_and_stored_stems_stay() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_VERSION_MAX", "6")]);
    let client = cluster.client(0).await;
    let ends = "CREATE TABLE ends AS SELECT timestamp 'infinity' a, localtimestamp b, 'infinity' s, interval '1' i";
    client.batch_execute(ends).await.expect("fills");
    let newer = [
        "CREATE TABLE u (id uuid DEFAULT uuidv7())",
        "SELECT any_value(1)",
        "SELECT 1::bytea",
        "SELECT json_value('1', '$')",
        "SELECT * FROM json_table('1', '$' COLUMNS (a int))",
        "SELECT * FROM (SELECT 1)",
        "SELECT interval 'infinity'",
        "SELECT timestamp 'infinity' - localtimestamp",
        "SELECT max(a - b) FROM ends",
        "UPDATE ends SET i = i * s::float8",
        "CREATE INDEX ON ends ((a - b))",
        "ALTER TABLE ends ADD j interval DEFAULT 'infinity'",
        "ALTER TABLE ends ALTER s TYPE interval USING s::interval",
        "CREATE VIEW never AS SELECT '{infinity}'::interval[]",
        "CREATE AGGREGATE total (interval) (SFUNC = interval_pl, STYPE = interval, INITCOND = 'infinity')",
        "CREATE EXTENSION ltree; SELECT 'a-b'::ltree",
        "CREATE VIEW here AS SELECT b AT LOCAL FROM ends",
        "CREATE RULE r AS ON DELETE TO ends DO ALSO SELECT 1_000",
        "CREATE FUNCTION mask() RETURNS int RETURN 0x1F",
        "CREATE TABLE c (a text COLLATE pg_c_utf8)",
        "CREATE DATABASE fast LOCALE_PROVIDER builtin BUILTIN_LOCALE 'PG_UNICODE_FAST'",
    ];
    for sql in newer {
        let error = client.batch_execute(sql).await.expect_err(sql);
        assert_eq!(error.code().map(|code| code.code()), Some("55000"), "{sql}");
    }

    let url = cluster.url(0);
    let open = async |name: &str| {
        connect_to(&format!("{}{name}", url.trim_end_matches("postgres"))).await.expect("connects")
    };
    let table = "CREATE TABLE t AS SELECT to_tsvector('russian', 'ёлками') v; CREATE INDEX ON t USING gin (v)";
    client.batch_execute("CREATE DATABASE earlier").await.expect("creates");
    open("earlier").await.batch_execute(table).await.expect("fills");
    let major = async || rows(&open("earlier").await, "SELECT substr(version(), 12, 2)").await;
    rows(&client, "ALTER DATABASE earlier SET sharddb.postgres_version = 18").await;
    assert_eq!(major().await, [["15"]]);

    cluster.roll(0, &[]).await;
    succeeds(&["cluster", "--join", &cluster.rpc_address(0), "upgrade"]);
    wait_for_version(&cluster, LATEST).await;
    let client = cluster.client(0).await;
    for sql in newer
        .into_iter()
        .chain(["CREATE DATABASE copied TEMPLATE earlier", "CREATE DATABASE later"])
    {
        client.batch_execute(sql).await.expect(sql);
    }

    assert_eq!(major().await, [["18"]]);
    open("later").await.batch_execute(table).await.expect("fills");
    for (name, stem) in [("earlier", "'ёлкам':1"), ("copied", "'ёлкам':1"), ("later", "'елк':1")]
    {
        let found =
            rows(&open(name).await, "SELECT v FROM t WHERE v @@ to_tsquery('russian', 'ёлками')")
                .await;
        assert_eq!(found, [[stem]], "{name}");
    }
}
