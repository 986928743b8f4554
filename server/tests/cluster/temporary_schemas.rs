//! Temporary objects whose session is gone.

use crate::backup::{dump, in_database};
use crate::common::{Cluster, connect_to, eventually, rows, succeeds, value};
use crate::past::run;

const SCHEMAS: &str = "SELECT count(*) FROM pg_namespace WHERE nspname ~ '^pg_temp'";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crash_leaves_them_to_nobody() {
    let mut cluster = Cluster::start(3).await;
    let (lasting, mut crashed) = (cluster.client(0).await, Vec::new());
    run(&lasting, "CREATE TABLE t AS SELECT 'stored' a; CREATE TEMP TABLE own AS SELECT 7").await;
    for _ in 0..5 {
        let client = cluster.client(1).await;
        run(&client, "CREATE TEMP VIEW v AS TABLE t; CREATE TEMP TABLE t AS SELECT 'stale' a")
            .await;
        crashed.push(client);
    }

    cluster.kill(1);
    cluster.restart(1);
    for _ in 0..10 {
        assert_eq!(value(&cluster.client(1).await, "TABLE t").await, "stored");
    }
    eventually("one schema", async || value(&lasting, SCHEMAS).await == "1").await;
    assert_eq!(value(&lasting, "DROP TABLE t; TABLE own").await, "7");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn they_go_with_a_removed_node() {
    let mut cluster = Cluster::start(1).await;
    let proxy = cluster.add(Some("proxy")).await;
    let (lasting, lost) = (cluster.client(0).await, cluster.client(proxy).await);
    run(&lasting, "CREATE TABLE t (a int); CREATE TEMP TABLE own AS SELECT 7").await;
    run(&lost, "CREATE TEMP VIEW v AS TABLE t").await;

    cluster.kill(proxy);
    let live = "SELECT count(*) FROM sharddb.nodes WHERE is_live";
    eventually("it is dead", async || value(&lasting, live).await == "1").await;
    assert_eq!(value(&lasting, SCHEMAS).await, "2", "a silent node may still have its sessions");

    succeeds(&["cluster", "--join", &cluster.rpc_address(0), "remove", "2"]);
    eventually("one schema", async || value(&lasting, SCHEMAS).await == "1").await;
    assert_eq!(value(&lasting, "DROP TABLE t; TABLE own").await, "7");
}

const TEMPORARY: &str = "CREATE TEMP SEQUENCE s; CREATE TEMP TABLE keyed (r regclass PRIMARY KEY); INSERT INTO keyed VALUES ('s');
    CREATE TYPE pg_temp.mood AS ENUM ('sad'); CREATE DOMAIN pg_temp.counted AS int;
    CREATE FUNCTION pg_temp.fire() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE FUNCTION pg_temp.watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
    CREATE FUNCTION pg_temp.one(keyed) RETURNS int RETURN 1; CREATE FUNCTION pg_temp.same(int) RETURNS int IMMUTABLE RETURN $1";

/// Each way in which a lasting object needs a temporary one.
const DEPENDENTS: &str = "CREATE TABLE t (a int DEFAULT nextval('s') CHECK (pg_temp.same(a) > 0), b keyed, c pg_temp.mood, d pg_temp.counted);
    INSERT INTO t VALUES (7, '(t)', 'sad', 1); CREATE INDEX ON t (pg_temp.same(a)); CREATE TEMP TABLE child () INHERITS (t);
    CREATE TRIGGER fired BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION pg_temp.fire();
    CREATE CAST (keyed AS int) WITH FUNCTION pg_temp.one(keyed); CREATE POLICY p ON t USING (EXISTS (TABLE keyed));
    CREATE RULE r AS ON INSERT TO t DO ALSO DELETE FROM keyed;
    CREATE EVENT TRIGGER watched ON ddl_command_start EXECUTE FUNCTION pg_temp.watch()";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_needs_them_goes_in_each_kind_of_copy() {
    let (cluster, second) = tokio::join!(Cluster::start(1), Cluster::start(1));
    let dir = tempfile::tempdir().expect("a folder");
    let (client, standby) = (cluster.client(0).await, second.client(0).await);
    let place = format!("file://{}", dir.path().display());
    let backup = format!("SELECT sharddb.backup('{place}')");

    // The standby gets them before anything needs them.
    let follow = format!("SELECT sharddb.follow_backup('{place}')");
    for step in [TEMPORARY, DEPENDENTS] {
        run(&client, step).await;
        run(&client, &backup).await;
        run(&standby, &follow).await;
    }
    assert_eq!(rows(&standby, "SELECT a, c FROM t").await, [["7", "sad"]]);
    assert_eq!(value(&standby, "SELECT count(*) FROM sharddb.check()").await, "0");

    run(&standby, "SELECT sharddb.promote_for_trial()").await;
    run(&client, "CREATE DATABASE twin TEMPLATE postgres").await;
    run(&client, "DISCARD TEMP").await;
    let restore =
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'copy')");
    run(&client, &restore).await;

    let [restored, twin] = ["copy", "twin"].map(|name| in_database(&cluster.url(0), name));
    for url in [restored, twin, second.url(0)] {
        let copy = connect_to(&url).await.expect("connects");
        eventually("no schema", async || value(&copy, SCHEMAS).await == "0").await;
        assert_eq!(dump(&url), dump(&cluster.url(0)));
        assert_eq!(rows(&copy, "INSERT INTO t DEFAULT VALUES; TABLE t").await, [["7"], ["NULL"]]);
        assert_eq!(value(&copy, "SELECT count(*) FROM sharddb.check()").await, "0");
    }
}
