//! Stored definitions and values across the upgrade that gives them bindings.

use crate::common::{Cluster, rows};
use crate::upgrade::wait_for_version;

const BEFORE: &str = "
    CREATE FUNCTION is_code(t text) RETURNS bool LANGUAGE sql IMMUTABLE AS $$ SELECT t <> '' $$;
    CREATE DOMAIN code AS text CHECK (is_code(VALUE));
    CREATE TYPE pair AS (x int, y int);
    CREATE TABLE t (id int CONSTRAINT positive CHECK (id > 0), tags int[]);
    INSERT INTO t VALUES (1, '{1,2}');
    ALTER TABLE t ADD c code DEFAULT 'x', ADD p pair DEFAULT '(1,2)';
    ALTER TABLE t ALTER p DROP DEFAULT;
    CREATE VIEW older AS SELECT cardinality(tags) FROM t";

const AFTER: &str = "
    CREATE VIEW newer AS SELECT cardinality(tags) FROM t;
    CREATE TABLE child (CONSTRAINT positive CHECK (id > 0), CONSTRAINT small CHECK (id < 9)) INHERITS (t);
    CREATE FUNCTION cardinality(int[]) RETURNS int LANGUAGE sql RETURN -1;
    ALTER TYPE pair ADD ATTRIBUTE z int, DROP ATTRIBUTE x";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bindings_wait_for_the_upgrade_and_older_definitions_keep_their_meaning() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_VERSION_MAX", "7")]);
    cluster.client(0).await.batch_execute(BEFORE).await.expect("definitions of version 7");

    cluster.roll(0, &[("SHARDDB_UPGRADE_AFTER_S", "1")]).await;
    wait_for_version(&cluster, base::Version::LATEST.0).await;
    let client = cluster.client(0).await;
    client.batch_execute(AFTER).await.expect("definitions of version 8");

    let bound = "SELECT conname FROM pg_constraint WHERE conbin::text LIKE '%bound%' AND (conrelid = 't'::regclass OR conname = 'small')";
    assert_eq!(rows(&client, bound).await, [["small"]]);
    assert_eq!(rows(&client, "TABLE older").await, [["-1"]]);
    assert_eq!(rows(&client, "TABLE newer").await, [["2"]]);
    assert_eq!(rows(&client, "SELECT c || p::text FROM t").await, [["x(2,)"]]);
}

/// Queries that a binary of version 7 cannot bind, with their errors as views under that version.
const NEWER: [(&str, &str); 9] = [
    ("SELECT t.count FROM t", "55000"),
    ("SELECT (id).abs FROM t", "55000"),
    ("SELECT tags::date[] FROM t", "55000"),
    ("SELECT ARRAY[id]::oidvector FROM t", "55000"),
    ("SELECT ARRAY[tags]::int8[] FROM t", "55000"),
    ("SELECT OPERATOR(pg_catalog.-) id FROM t", "55000"),
    ("SELECT id IS NOT DISTINCT FROM 1 FROM t GROUP BY id IS DISTINCT FROM 1", "55000"),
    ("SELECT (SELECT id) FROM t GROUP BY (SELECT t.id)", "42803"),
    ("SELECT DISTINCT rank() OVER () FROM t ORDER BY rank() OVER ()", "42P10"),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn version_7_stores_only_what_its_binaries_bind_alike() {
    let changed = "SELECT ARRAY[tags]::text[], 'a'::char(2) IN ('a '::text, 'b') FROM t";
    let setup = format!(
        "{BEFORE}; CREATE VIEW changed AS {changed};
         CREATE FUNCTION nth_day(int) RETURNS date LANGUAGE sql RETURN date '2000-01-01' + $1;
         CREATE CAST (int AS date) WITH FUNCTION nth_day(int)"
    );
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_VERSION_MAX", "7")]);
    let client = cluster.client(0).await;
    client.batch_execute(&setup).await.expect("definitions of version 7");

    for (query, code) in NEWER {
        client.batch_execute(query).await.expect(query);
        let error =
            client.batch_execute(&format!("CREATE VIEW v AS {query}")).await.expect_err(query);
        assert_eq!(error.code().map(|own| own.code()), Some(code), "{query}");
    }
    let partition = "CREATE TABLE coded (c code) PARTITION BY LIST (c); CREATE TABLE a PARTITION OF coded FOR VALUES IN ('a')";
    assert_eq!(crate::past::failure(&client, partition).await, "55000");
    let before = rows(&client, "TABLE changed").await;

    cluster.roll(0, &[("SHARDDB_UPGRADE_AFTER_S", "1")]).await;
    wait_for_version(&cluster, base::Version::LATEST.0).await;
    let client = cluster.client(0).await;
    for (query, _) in NEWER {
        client
            .batch_execute(&format!("CREATE VIEW v AS {query}; TABLE v; DROP VIEW v"))
            .await
            .expect(query);
    }
    client.batch_execute(partition).await.expect(partition);
    assert_eq!(rows(&client, "TABLE changed").await, before);
    assert_ne!(rows(&client, changed).await, before);
}
