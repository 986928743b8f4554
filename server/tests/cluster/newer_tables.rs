//! The columns and constraints of PostgreSQL 18 beside older programs: pg_dump 15, and nodes of the last release.

use crate::backup::{dump, in_database};
use crate::common::{Cluster, connect_to, rows, value};
use std::process::Command;

/// Each of them needs cluster version 7.
const NEWER: &[&str] = &[
    "ALTER TABLE t ADD twice int GENERATED ALWAYS AS (n * 2)",
    "ALTER TABLE t ADD CONSTRAINT has_n NOT NULL n NOT VALID",
    "ALTER TABLE t ADD CHECK (n < 0) NOT ENFORCED",
    "ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES r NOT ENFORCED",
    "ALTER TABLE t ADD PRIMARY KEY (k, p WITHOUT OVERLAPS)",
    "CREATE TABLE alone (a int NOT NULL NO INHERIT)",
    "CREATE TABLE parted (a int, EXCLUDE (a WITH =)) PARTITION BY LIST (a)",
];

const OLDER: &str = "
    CREATE TABLE r (n int PRIMARY KEY);
    CREATE TABLE t (k int4range, p int4range, n int);
    INSERT INTO t VALUES ('[1,2)', '[1,5)', 4), ('[1,2)', '[5,9)', NULL)";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn they_wait_for_the_upgrade() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_VERSION_MAX", "6")]);
    let client = cluster.client(0).await;
    client.batch_execute(OLDER).await.expect("tables");

    for sql in NEWER {
        let error = client.batch_execute(sql).await.expect_err(sql);
        assert_eq!(error.code().map(|code| code.code()), Some("55000"), "{sql}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dump_of_version_15_keeps_them_or_warns() {
    let cluster = Cluster::start(1).await;
    let (client, url) = (cluster.client(0).await, cluster.url(0));
    let rest = [
        "CREATE TABLE c (k int4range, p int4range, FOREIGN KEY (k, PERIOD p) REFERENCES t)",
        "CREATE DATABASE copy",
    ];
    for sql in [OLDER].iter().chain(NEWER).chain(&rest) {
        client.batch_execute(sql).await.expect(sql);
    }

    let output = Command::new("pg_dump").args(["--inserts", &url]).output().expect("runs");
    let warnings = String::from_utf8_lossy(&output.stderr);
    for change in ["as a stored generated column", "with a check in place", "without NO INHERIT"] {
        assert!(warnings.contains(change), "{warnings}");
    }

    let script = String::from_utf8(output.stdout).expect("text");
    let script: Vec<&str> = script.lines().filter(|line| !line.starts_with('\\')).collect();
    let copy_url = in_database(&url, "copy");
    let copy = connect_to(&copy_url).await.expect("connects");
    copy.batch_execute(&script.join("\n")).await.expect("restores");
    assert_eq!(dump(&copy_url), dump(&url));

    let all = "SELECT t::text FROM public.t ORDER BY p";
    assert_eq!(rows(&copy, all).await, rows(&client, all).await);
    let newer = "SELECT count(*) FROM pg_constraint WHERE pg_get_constraintdef(oid) ~ 'ENFORCED|OVERLAPS|PERIOD|VALID'";
    assert_eq!(value(&copy, newer).await, "5");
}
