//! `template1` and `template0` in copies of a whole cluster.

use super::{in_database, url_of};
use crate::common::{Cluster, connect_to, rows, value};
use crate::past::run;
use std::process::Command;

async fn check_templates(cluster: &Cluster) {
    let client = cluster.client(0).await;
    let listed = "SELECT datname, datistemplate, datallowconn FROM pg_database ORDER BY 1";
    assert_eq!(
        rows(&client, listed).await,
        [["postgres", "f", "t"], ["template0", "t", "f"], ["template1", "t", "t"]]
    );

    run(&client, "CREATE DATABASE fresh").await;
    let fresh = connect_to(&in_database(&cluster.url(0), "fresh")).await.expect("connects");
    assert_eq!(value(&fresh, "TABLE seed").await, "7");
    run(&client, "DROP DATABASE fresh (FORCE)").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_filled_template_survives_pg_dumpall_and_a_restore() {
    let (first, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a directory"));
    let template = connect_to(&in_database(&first.url(0), "template1")).await.expect("connects");
    run(&template, "CREATE TABLE seed AS SELECT 7").await;
    drop(template);

    for round in ["built_in", "recreated"] {
        let (second, place) = (Cluster::start(1).await, url_of(&dir.path().join(round)));
        value(&first.client(0).await, &format!("SELECT sharddb.backup('{place}')")).await;
        value(&second.client(0).await, &format!("SELECT sharddb.restore('{place}')")).await;
        check_templates(&second).await;

        // As with PostgreSQL, the role that loads the script can be neither dropped nor created.
        let script = dir.path().join("all.sql");
        let dumped = Command::new("pg_dumpall")
            .args(["--clean", "-d", &second.url(0), "-f"])
            .arg(&script)
            .status();
        assert!(dumped.expect("runs").success());
        let loaded = Command::new("psql")
            .args(["-Xq", "-d", &first.url(0), "-f"])
            .arg(&script)
            .output()
            .expect("runs");
        let errors = String::from_utf8_lossy(&loaded.stderr);
        let errors: Vec<_> =
            errors.lines().filter_map(|line| line.rsplit("ERROR:  ").next()).collect();
        assert_eq!(errors, ["current user cannot be dropped", "role \"postgres\" already exists"]);
        check_templates(&first).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_reports_the_version_of_its_template_and_gets_no_other_setting() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for sql in [
        "CREATE DATABASE newer",
        "ALTER DATABASE newer SET sharddb.postgres_version = 18",
        "ALTER DATABASE newer SET DateStyle = German",
        "CREATE DATABASE copy TEMPLATE newer",
    ] {
        run(&client, sql).await;
    }

    let copy = connect_to(&in_database(&cluster.url(0), "copy")).await.expect("connects");
    let shown =
        "SELECT left(current_setting('server_version_num'), 2), current_setting('DateStyle')";
    assert_eq!(rows(&copy, shown).await, [["18", "ISO, MDY"]]);
}
