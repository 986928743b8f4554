//! What a database brings along that is kept outside of it, or by OID.

use super::{in_database, url_of};
use crate::common::{Cluster, connect_to, rows, value};
use crate::past::run;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_of_roles_and_default_privileges_come_once() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    run(&client, "CREATE DATABASE empty").await;
    run(
        &client,
        "CREATE ROLE clerk; CREATE ROLE visitor; ALTER DEFAULT PRIVILEGES GRANT INSERT ON TABLES TO clerk;
         ALTER ROLE visitor IN DATABASE postgres SET search_path = shop;
         ALTER ROLE clerk IN DATABASE postgres SET work_mem = '8MB'; ALTER ROLE clerk IN DATABASE empty SET work_mem = '2MB';
         CREATE TABLE t (r regclass); INSERT INTO t SELECT 't' FROM generate_series(1, 50); ANALYZE t",
    )
    .await;
    let copy = connect_to(&in_database(&cluster.url(0), "empty")).await.expect("connects");
    run(&copy, "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO clerk").await;

    run(&client, &format!("SELECT sharddb.backup('{place}')")).await;
    let restore =
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'empty')");
    run(&client, &restore).await;

    let settings = "SELECT setrole::regrole::text, setconfig FROM pg_db_role_setting
        JOIN pg_database d ON d.oid = setdatabase WHERE datname = 'empty' ORDER BY 1";
    assert_eq!(
        rows(&copy, settings).await,
        [["clerk", "{work_mem=2MB}"], ["visitor", "{search_path=shop}"]]
    );
    assert_eq!(
        rows(&copy, "SELECT defaclacl FROM pg_default_acl").await,
        [["{postgres=arwdDxt/postgres,clerk=a/postgres}"]]
    );
    let stale =
        "SELECT count(*) FROM pg_stats WHERE tablename = 't' AND most_common_vals::text <> '{t}'";
    assert_eq!(value(&copy, stale).await, "0");
}
