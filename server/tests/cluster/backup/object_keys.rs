//! Keys that name objects follow them to their new OIDs.

use super::{in_database, url_of};
use crate::common::{Cluster, connect_to, rows, value};
use crate::past::{failure, run};

/// The plain numbers name nothing, and include the OIDs that the restored objects get.
const TABLES: &str = "CREATE TABLE a (); CREATE TABLE b (); CREATE TABLE c ();
    CREATE TABLE notes (about regclass[] PRIMARY KEY, note text); CREATE INDEX ON notes (note, about DESC);
    INSERT INTO notes VALUES ('{a}', 'deleted'), ('{b}', 'old');
    INSERT INTO notes SELECT ARRAY[('notes'::regclass::oid::int + i)::oid::regclass] FROM generate_series(1, 2000) i";

/// Rows change their partitions, whose columns have different orders. They are too many for the transaction's buffer.
const PARTITIONED: &str = "CREATE TABLE hashed (about regclass, n int, number oid GENERATED ALWAYS AS (about::oid) STORED) PARTITION BY HASH ((about::oid));
    CREATE TABLE one (n int, number oid GENERATED ALWAYS AS (about::oid) STORED, about regclass);
    ALTER TABLE hashed ATTACH PARTITION one FOR VALUES WITH (MODULUS 2, REMAINDER 0);
    CREATE TABLE two PARTITION OF hashed FOR VALUES WITH (MODULUS 2, REMAINDER 1) PARTITION BY LIST ((about::oid::int8 % 3));
    CREATE TABLE three PARTITION OF two FOR VALUES IN (0); CREATE TABLE four PARTITION OF two DEFAULT;
    CREATE INDEX ON hashed (number); CREATE INDEX ON notes USING gin (about);
    INSERT INTO hashed SELECT oid, generate_series(1, 200) FROM pg_class WHERE relkind IN ('r', 'p') AND relnamespace = 'public'::regnamespace";

const PLACED: &str = "SELECT count(*), sum(n) FROM hashed JOIN pg_class c ON c.oid = number AND number = about
    WHERE hashed.tableoid = CASE WHEN satisfies_hash_partition('hashed'::regclass, 2, 0, about::oid) THEN 'one'::regclass
    WHEN number::int8 % 3 = 0 THEN 'three' ELSE 'four' END";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn later_layers_find_renumbered_keys_and_no_keys_collide() {
    let (cluster, dir) = (Cluster::start(3).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    let backup = format!("SELECT sharddb.backup('{place}')");
    let restore = |name: &str| {
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => '{name}')")
    };
    run(&client, TABLES).await;
    run(&client, PARTITIONED).await;
    value(&client, &backup).await;
    run(&client, "DELETE FROM notes WHERE note = 'deleted'; UPDATE notes SET about = '{c}', note = 'new' WHERE note = 'old'").await;
    value(&client, &backup).await;
    value(&client, &restore("copy")).await;

    let copy = connect_to(&in_database(&cluster.url(1), "copy")).await.expect("connects");
    let taken = value(&copy, "SELECT 'c'::regclass::oid").await;
    assert_eq!(
        value(&client, &format!("SELECT count(*) FROM notes WHERE about[1]::oid = {taken}")).await,
        "1"
    );
    assert_eq!(value(&copy, "SELECT count(*) FROM notes").await, "2001");
    assert_eq!(rows(&copy, "SELECT * FROM notes WHERE note > ''").await, [["{c}", "new"]]);
    assert_eq!(failure(&copy, "INSERT INTO notes VALUES ('{c}')").await, "23505");

    run(&copy, "CREATE DATABASE twin TEMPLATE copy").await;
    let twin = connect_to(&in_database(&cluster.url(2), "twin")).await.expect("connects");
    for client in [&copy, &twin] {
        run(client, "INSERT INTO hashed VALUES ('a', 0)").await;
        assert_eq!(rows(client, PLACED).await, [["1801", "180900"]]);
        assert_eq!(value(client, "SELECT note FROM notes WHERE about @> '{c}'").await, "new");
        assert_eq!(value(client, "SELECT count(*) FROM sharddb.check()").await, "0");
    }
}
