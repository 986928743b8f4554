//! Extensions in plain SQL: those of `testdata/extensions`, and Debian's pgTAP and pg_partman.
//!
//! `UPDATE=1 cargo test --release -p sharddb-server --test cluster -- stored_extensions::record`

use crate::backup::{dump, in_database};
use crate::common::{Cluster, connect_to, fails, one_line, rows, succeeds, value};
use crate::past::{failure, run};
use crate::postgres::Postgres;
use crate::psql::{compare, record_from};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

const OWN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/extensions");
const DEBIAN: &str = "/usr/share/postgresql/15/extension";
const SESSIONS: [&str; 2] = ["stored_extensions", "partman"];

/// Rows of users beside those of the script, and privileges that differ from the script's.
const USED: &str = "CREATE EXTENSION units VERSION '1.1'; CREATE EXTENSION notes CASCADE;
    INSERT INTO note (length, title) VALUES (7, 'Mine'); REVOKE SELECT ON history FROM PUBLIC;
    CREATE SCHEMA partman; CREATE EXTENSION pg_partman SCHEMA partman;
    CREATE TABLE events (id int NOT NULL) PARTITION BY RANGE (id); SELECT partman.create_parent('public.events', 'id', 'native', '10')";
const FACTS: &str = "SELECT id, length, title, has_table_privilege('public', 'history', 'SELECT') FROM note ORDER BY id;
    SELECT last_value >= 4 FROM note_id_seq; SELECT parent_table, premake FROM partman.part_config;
    SELECT extname, extconfig::regclass[] FROM pg_extension ORDER BY 1";

/// A PostgreSQL that has our files too. It finds its folders from where its program is, so that is copied.
fn postgres() -> (Postgres, TempDir) {
    let root = tempfile::tempdir().expect("a folder");
    std::fs::set_permissions(root.path(), PermissionsExt::from_mode(0o755)).expect("ours");
    let below = |dir: &str| root.path().join(&dir[1..]);
    let fill = |from: &str, to: &Path, is_copied: &dyn Fn(&str) -> bool| {
        std::fs::create_dir_all(to).expect("made");
        for entry in std::fs::read_dir(from).expect(from).flatten() {
            let own = to.join(entry.file_name());
            match is_copied(&entry.file_name().to_string_lossy()) {
                _ if own.exists() => {}
                true => _ = std::fs::copy(entry.path(), own).expect("copied"),
                false => symlink(entry.path(), own).expect("linked"),
            }
        }
    };

    let programs = "/usr/lib/postgresql/15/bin";
    fill(OWN, &below(DEBIAN), &|_| true);
    fill(programs, &below(programs), &|name| ["postgres", "initdb"].contains(&name));
    for dir in [DEBIAN, "/usr/share/postgresql/15", "/usr/lib/postgresql/15"] {
        fill(dir, &below(dir), &|_| false);
    }
    (Postgres::start_from(&below(programs)), root)
}

fn install(url: &str) {
    succeeds(&["extension", "install", OWN, "--url", url]);
    succeeds(&["extension", "install", DEBIAN, "pgtap", "pg_partman", "--url", url]);
}

#[test]
fn record() {
    if testkit::is_update() {
        let (postgres, _root) = postgres();
        SESSIONS.iter().for_each(|name| record_from(&postgres, name));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_on_three_nodes_are_as_on_postgresql() {
    let cluster = Cluster::start(3).await;
    install(&cluster.url(0));
    for name in SESSIONS {
        compare(&cluster.url(2), name);
    }
    succeeds(&["check", "--url", &cluster.url(1)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_takes_only_plain_sql_and_only_from_superusers() {
    let cluster = Cluster::start(1).await;
    let (client, url) = (cluster.client(0).await, cluster.url(0));
    let refusal = |dir: &str, name: &str, url: &str| {
        fails(&["extension", "install", dir, name, "--url", url]).1
    };
    one_line(
        &refusal(DEBIAN, "pg_buffercache", &url),
        "extension \"pg_buffercache\" needs code in C",
    );
    one_line(&refusal(DEBIAN, "hstore", &url), "extension \"hstore\" is built in");
    one_line(&refusal(OWN, "absent", &url), "absent.control");

    run(&client, "CREATE ROLE app LOGIN CREATEDB CREATEROLE").await;
    let of_app = url.replace("postgres@", "app@");
    one_line(&refusal(OWN, "units", &of_app), "permission denied");

    let mixed = tempfile::tempdir().expect("a folder");
    for file in ["pgtap.control", "pgtap--1.2.0.sql", "tcn.control", "tcn--1.0.sql", "lo.control"] {
        symlink(Path::new(DEBIAN).join(file), mixed.path().join(file)).expect("linked");
    }
    let printed =
        succeeds(&["extension", "install", &mixed.path().to_string_lossy(), "--url", &url]);
    assert!(printed.contains("installed pgtap\n"), "{printed}");
    assert!(printed.contains("skipped: extension \"tcn\" needs code in C\n"), "{printed}");
    one_line(&fails(&["extension", "remove", "pgtap", "--url", &of_app]).1, "permission denied");

    let (both, random) = (
        "{e.control,e--1.sql}",
        "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 80000) n)",
    );
    for (names, texts, code) in [
        ("{e.control}", "'', ''", "22023"),
        ("{e.control}", "''", "58P01"),
        ("{e--1.sql}", "''", "58P01"),
        ("{e.control,f--1.sql}", "'', ''", "22023"),
        (both, "'include other', ''", "42601"),
        (both, "'trusted = o', ''", "22023"),
        (both, "repeat('#', 70000), ''", "54000"),
        (both, "'', repeat(' ', 34000000)", "54000"),
        (both, &format!("'', {random}"), "54000"),
    ] {
        let sql = format!("SELECT sharddb.install_extension('e', '{names}', ARRAY[{texts}])");
        assert_eq!(failure(&client, &sql).await, code, "{sql}");
    }

    // A database keeps what it has created.
    succeeds(&["extension", "install", OWN, "units", "--url", &url]);
    run(&client, "CREATE EXTENSION units").await;
    succeeds(&["extension", "remove", "units", "--url", &url]);
    assert_eq!(value(&client, "SELECT inches(1)").await, "10");
    assert_eq!(failure(&client, "ALTER EXTENSION units UPDATE").await, "0A000");
    assert_eq!(failure(&client, "DROP EXTENSION units; CREATE EXTENSION units").await, "0A000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_rebuilds_the_indexes_of_its_functions_and_runs_once() {
    let cluster = Cluster::start(3).await;
    let (one, other) = (cluster.client(0).await, cluster.client(1).await);
    succeeds(&["extension", "install", OWN, "--url", &cluster.url(2)]);
    let indexed = "CREATE EXTENSION units; CREATE TABLE t AS SELECT generate_series(1, 100) AS k;
        CREATE INDEX ON t (inches(k)); CREATE INDEX ON t (k) WHERE inches(k) > 600";
    run(&one, indexed).await;

    let update = "ALTER EXTENSION units UPDATE TO '1.1'";
    tokio::join!(run(&one, update), run(&other, update));
    run(&other, "DELETE FROM t WHERE k % 2 = 1; SET enable_seqscan = off").await;
    assert_eq!(value(&other, "SELECT k FROM t WHERE inches(k) = 24").await, "2");
    assert_eq!(value(&other, "SELECT count(*) FROM sharddb.check()").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dumps_backups_and_copies_carry_them() {
    let ((postgres, _root), cluster) = (postgres(), Cluster::start(1).await);
    let (client, url) = (cluster.client(0).await, cluster.url(0));
    let judge = connect_to(&postgres.url()).await.expect("connects");
    install(&url);
    for own in [&client, &judge] {
        run(own, USED).await;
        run(own, "CREATE DATABASE loaded").await;
    }
    let (dumped, facts) = (dump(&postgres.url()), rows(&judge, FACTS).await);
    assert_eq!(dump(&url), dumped);

    let (dir, other) = (tempfile::tempdir().expect("a folder"), Cluster::start(3).await);
    let place = format!("file://{}", dir.path().display());
    succeeds(&["backup", "create", &place, "--url", &url]);
    succeeds(&[
        "backup",
        "restore",
        &place,
        "--url",
        &url,
        "--database",
        "postgres",
        "--new-name",
        "restored",
    ]);
    succeeds(&["extension", "install", OWN, "units", "--url", &other.url(0)]);
    succeeds(&["backup", "restore", &place, "--url", &other.url(0)]);
    run(&client, "CREATE DATABASE copied TEMPLATE restored").await;

    for (from, to) in [(&url, &postgres.url()), (&postgres.url(), &other.url(1))] {
        let load = "set -o pipefail; pg_dump $0 | psql -Xq -v ON_ERROR_STOP=1 $1";
        let loaded = Command::new("bash")
            .args(["-c", load, from, &in_database(to, "loaded")])
            .output()
            .expect("runs");
        assert!(loaded.status.success(), "{}", String::from_utf8_lossy(&loaded.stderr));
    }
    let copies = [
        (&url, "restored"),
        (&url, "copied"),
        (&other.url(2), "postgres"),
        (&other.url(2), "loaded"),
        (&postgres.url(), "loaded"),
    ];
    for url in copies.map(|(server, database)| in_database(server, database)) {
        assert_eq!(dump(&url), dumped, "{url}");
        assert_eq!(rows(&connect_to(&url).await.expect("connects"), FACTS).await, facts, "{url}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_brings_files_versions_and_rows() {
    let ((postgres, _root), cluster) = (postgres(), Cluster::start(3).await);
    let (from, to) = (postgres.url(), cluster.url(0));
    let (source, target) = (connect_to(&from).await.expect("connects"), cluster.client(1).await);
    let args = |more: &[&'static str]| [&["import", "--from", &from, "--url", &to], more].concat();
    run(&source, USED).await;

    run(&source, "CREATE TABLE queue (k int); ALTER EXTENSION notes ADD TABLE queue").await;
    one_line(&fails(&args(&["--check"])).1, "nothing was changed");
    run(&source, "ALTER EXTENSION notes DROP TABLE queue").await;
    assert!(
        succeeds(&args(&["--check"]))
            .contains("extension notes is installed from the source's files")
    );
    assert_eq!(
        value(&target, "SELECT count(*) FROM pg_available_extensions WHERE name = 'notes'").await,
        "0"
    );

    succeeds(&args(&["--cut-over"]));
    assert_eq!(dump(&to), dump(&from));
    let facts = format!("{FACTS}; SELECT extname, extversion FROM pg_extension ORDER BY 1");
    assert_eq!(rows(&target, &facts).await, rows(&source, &facts).await);
}
