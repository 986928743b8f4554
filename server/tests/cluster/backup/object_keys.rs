//! Keys that name objects follow them to their new OIDs.

use super::{in_database, url_of};
use crate::common::{Cluster, connect_to, rows, value};
use crate::past::{failure, run};

/// The plain numbers name nothing, and include the OIDs that the restored objects get.
const TABLES: &str = "CREATE TABLE a (); CREATE TABLE b (); CREATE TABLE c ();
    CREATE TABLE notes (about regclass[] PRIMARY KEY, note text); CREATE INDEX ON notes (note, about DESC);
    INSERT INTO notes VALUES ('{a}', 'deleted'), ('{b}', 'old');
    INSERT INTO notes SELECT ARRAY[('notes'::regclass::oid::int + i)::oid::regclass] FROM generate_series(1, 2000) i";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn later_layers_find_renumbered_keys_and_no_keys_collide() {
    let (cluster, dir) = (Cluster::start(3).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    let backup = format!("SELECT sharddb.backup('{place}')");
    let restore = |name: &str| {
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => '{name}')")
    };
    run(&client, TABLES).await;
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
    assert_eq!(value(&copy, "SELECT count(*) FROM sharddb.check()").await, "0");

    run(&client, "CREATE INDEX ON notes USING gin (about)").await;
    value(&client, &backup).await;
    assert_eq!(failure(&client, &restore("refused")).await, "0A000");
}
