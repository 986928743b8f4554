//! `ctid` outside of a statement: with `postgres_fdw`, in binary, in other sessions, and as the last release wrote it.

use crate::common::{Cluster, connect_to, rows, value};
use crate::postgres::Postgres;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

/// Each has the columns `id`, `k` and `v`.
const TABLES: [(&str, &str, &str); 7] = [
    ("ints", "text", ", PRIMARY KEY (id))"),
    ("bare", "text", ")"),
    ("texts", "text", ", PRIMARY KEY (k))"),
    ("uuids", "uuid", ", PRIMARY KEY (k))"),
    ("pairs", "text", ", PRIMARY KEY (k, id))"),
    ("keyed_parts", "text", ", PRIMARY KEY (k, id)) PARTITION BY HASH (id)"),
    ("bare_parts", "text", ") PARTITION BY HASH (id)"),
];

/// More rows than `postgres_fdw` fetches at once.
fn filled(name: &str, ty: &str) -> String {
    format!("INSERT INTO {name} SELECT g, md5(g::text)::{ty}, 0 FROM generate_series(-9, 110) g")
}

async fn create_tables(client: &Client) {
    for (name, ty, rest) in TABLES {
        rows(client, &format!("CREATE TABLE {name} (id bigint, k {ty}, v int{rest}")).await;
        for part in (0..2).filter(|_| name.ends_with("parts")) {
            let bound = format!("FOR VALUES WITH (MODULUS 2, REMAINDER {part})");
            rows(client, &format!("CREATE TABLE {name}_{part} PARTITION OF {name} {bound}")).await;
        }
        rows(client, &filled(name, ty)).await;
    }
    rows(client, "SELECT sharddb.split_table('ints', 50)").await;
}

#[tokio::test]
async fn postgres_fdw_updates_and_deletes_our_rows() {
    let (cluster, server) = (Cluster::start(3).await, Postgres::start().expect("PostgreSQL 15"));
    let (ours, theirs) = (cluster.client(0).await, connect_to(&server.url()).await.unwrap());
    create_tables(&ours).await;
    let options = format!("host '127.0.0.1', port '{}', dbname 'postgres'", cluster.nodes[1].sql);
    let setup = format!(
        "CREATE EXTENSION postgres_fdw; CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({options});
        CREATE USER MAPPING FOR postgres SERVER far; CREATE SCHEMA far; IMPORT FOREIGN SCHEMA public FROM SERVER far INTO far"
    );
    rows(&theirs, &setup).await;

    for (name, ty, _) in TABLES {
        rows(&theirs, &format!("CREATE TABLE {name} (LIKE far.{name}); {}", filled(name, ty)))
            .await;

        // With `random()` PostgreSQL cannot send a statement as a whole. Its own table tells what is right.
        for table in [name.to_owned(), format!("far.{name}")] {
            let changes = format!(
                "UPDATE {table} SET v = v + 1 WHERE (id + 9) % 5 <= random();
                UPDATE {table} SET id = id + 1001, k = md5(k::text)::{ty} WHERE (id + 9) % 7 <= random();
                DELETE FROM {table} WHERE (id + 9) % 4 <= random()"
            );
            rows(&theirs, &changes).await;
        }
        let all = format!("SELECT * FROM {name} ORDER BY id");
        assert_eq!(rows(&ours, &all).await, rows(&theirs, &all).await, "{name}");
    }
}

#[tokio::test]
async fn another_session_finds_the_row_or_refuses_the_value() {
    let cluster = Cluster::start(3).await;
    let (first, second) = (cluster.client(0).await, cluster.client(1).await);
    create_tables(&first).await;

    for (name, ..) in TABLES {
        let read = format!("SELECT ctid FROM {name} WHERE id = 7");
        let find = |place: &str| format!("SELECT array_agg(id) FROM {name} WHERE ctid = '{place}'");
        let plain = value(&first, &read).await;
        assert_eq!(value(&second, &find(&plain)).await, "{7}");

        // Both sessions have aliases.
        rows(&second, &format!("SELECT ctid FROM {name} FOR UPDATE")).await;
        let locked = value(&first, &format!("{read} FOR UPDATE")).await;
        assert_eq!(locked == plain, name == "ints" || name.starts_with("bare"));
        if locked != plain {
            let error = second.simple_query(&find(&locked)).await.unwrap_err();
            assert_eq!(error.code(), Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE));
        }
        assert_eq!(value(&first, &find(&locked)).await, "{7}");

        let part = |bounds: &str| format!("SELECT id FROM {name} WHERE ctid {bounds}");
        for bound in ["(0,1)", "(1,0)", &plain] {
            let mut all = rows(&first, &part(&format!("BETWEEN '(0,0)' AND '{bound}'"))).await;
            all.extend(rows(&second, &part(&format!("> '{bound}'"))).await);
            all.sort_by_key(|row| row[0].parse::<i64>().unwrap());
            assert_eq!(all.concat(), Vec::from_iter((-9..=110).map(|id| id.to_string())));
        }
    }

    // A negative key is not packed. The last release wrote all keys like it.
    let long = value(&first, "SELECT ctid FROM ints WHERE id = -1").await;
    let released = long.replace("7fffffffffffffff", "8000000000000007");
    let by_both =
        format!("SELECT id FROM ints WHERE ctid = '{released}' AND ctid::text = '{released}'");
    assert_eq!(value(&second, &by_both).await, "7");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_that_needs_an_alias_returns_to_its_gateway() {
    let cluster = crate::delegation::start().await;
    let setup = "CREATE TABLE t (k text PRIMARY KEY, n int); INSERT INTO t VALUES ('a key', 0);
        ALTER ROLE postgres SET sharddb.delegation = always";
    rows(&cluster.client(1).await, setup).await;

    // Each in a new session: one that has aliases delegates nothing.
    for (read, updates) in [
        ("SELECT ctid FROM t FOR UPDATE", "0"),
        ("SELECT ctid::text FROM t FOR UPDATE", "0"),
        ("UPDATE t SET n = n + 1; SELECT ctid::text FROM t FOR UPDATE", "1"),
    ] {
        let client = cluster.client(1).await;
        let place = value(&client, read).await;
        let (page, line) = place.trim_matches(['(', ')']).split_once(',').expect(&place);
        assert!(page.parse::<u32>().is_ok() && line.parse::<u16>().is_ok(), "{read}: {place}");
        let find = format!("SELECT n FROM t WHERE ctid = '{place}'");
        assert_eq!(value(&client, &find).await, updates);
    }
    assert_eq!(value(&cluster.client(1).await, "SELECT length(tidsend(ctid)) FROM t").await, "6");
}

#[tokio::test]
async fn aliases_last_for_their_transaction_and_are_then_bounded() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let setup = "CREATE TABLE t (id int, k text PRIMARY KEY); SET sharddb.tid_aliases = on;
        INSERT INTO t SELECT g, lpad(g::text, 10000) FROM generate_series(1, 500) g";
    rows(&client, setup).await;

    let places = rows(&client, "BEGIN; SELECT ctid FROM t ORDER BY id").await.concat();
    let find = |at: usize| format!("SELECT id FROM t WHERE ctid = '{}'", places[at]);
    assert_eq!(value(&client, &find(0)).await, "1");
    rows(&client, "COMMIT").await;
    assert_eq!(value(&client, &find(499)).await, "500");
    let error = client.simple_query(&find(1)).await.unwrap_err();
    assert_eq!(error.code(), Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE));
}
