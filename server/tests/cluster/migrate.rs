//! `sharddb migrate` on the fixtures of format 1. `testdata/directory/README.md` tells what they hold.

use crate::common::{
    Cluster, connect_to, eventually, fails, one_line, rows, sharddb, signal_child, value, wait,
};
use crate::kept_directory::fixture::{expect_answers, expect_no_problems, unpack, unpack_into};
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::process::Signal;
use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::SystemTime;
use tokio_postgres::Client;

/// The command for some nodes of a fixture.
fn migrate(old: &Path, nodes: &[u32], new: &Path) -> Command {
    let mut command = sharddb();
    command.args(["migrate", "--from"]).args(nodes.iter().map(|n| old.join(format!("n{n}"))));
    command.arg("--to").arg(new);
    command
}

/// Runs a migration that must succeed. Returns what it has printed.
fn done(command: &mut Command) -> String {
    let output = command.output().expect("runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && errors.is_empty(), "{errors}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

fn refused(command: &mut Command, reason: &str) {
    let output = command.output().expect("runs");
    one_line(&String::from_utf8_lossy(&output.stderr), reason);
    assert!(!output.status.success());
}

/// Everything below a folder: when it was changed, and the bytes of files.
pub(crate) fn contents(folder: &Path) -> BTreeMap<PathBuf, (SystemTime, Vec<u8>)> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).into_iter().flatten() {
        let path = entry.expect("an entry").path();
        let changed = path.metadata().and_then(|it| it.modified()).expect("a time");
        let bytes = if path.is_dir() { Vec::new() } else { fs::read(&path).expect("reads") };
        found.extend(contents(&path));
        found.insert(path, (changed, bytes));
    }
    found
}

/// Starts the node on the new directory, and compares its answers with the old binary's.
async fn start_and_compare(cluster: &mut Cluster, fixture: &str) -> Client {
    // In one fixture `postgres` has a password.
    cluster.restart_with(0, &[("SHARDDB_SQL_TRUST", "loopback")]);
    let client = cluster.client(0).await;
    let address = format!("127.0.0.1:{}", cluster.nodes[0].sql);
    expect_answers(fixture, &address).await;
    expect_no_problems(&address);
    client
}

fn no_node_starts_on(dir: &Path, reason: &str) {
    let mut args = vec!["start", "--data-dir", dir.to_str().expect("UTF-8")];
    for flag in ["--sql-listen", "--rpc-listen", "--http-listen"] {
        args.extend([flag, "127.0.0.1:0"]);
    }
    one_line(&fails(&args).1, reason);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn everything_of_a_node_is_migrated() {
    let (old, mut cluster) = (unpack("format-1-node"), Cluster::plan(&[None]));
    let before = contents(old.path());

    // Settings for other nodes of the machine do not reach the one that loads.
    let mut command = migrate(old.path(), &[1], &cluster.nodes[0].dir);
    let said = done(command.env("SHARDDB_ROLES", "proxy").env("SHARDDB_SQL_TRUST", "none"));
    assert!(contents(old.path()) == before, "the old directory has changed");
    assert!(said.ends_with("databases: 2, tables: 16, rows: 330\n"), "{said}");
    assert!(said.contains("grant role \"app\" what it needs"), "{said}");
    assert_eq!(said.matches("is NOT VALID").count(), 2, "{said}");
    let client = start_and_compare(&mut cluster, "format-1-node").await;

    // What the old catalog did not show.
    let sql = "SELECT conname FROM pg_constraint WHERE NOT convalidated ORDER BY 1";
    assert_eq!(rows(&client, sql).await, [["known"], ["positive"]]);
    let sql =
        "SELECT shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = 'shop'";
    assert_eq!(value(&client, sql).await, "a database");

    // Constraints hold.
    for (sql, code) in [
        ("INSERT INTO people (name) VALUES ('Ada')", "23505"),
        ("INSERT INTO people (name, ticket) VALUES ('a', NULL), ('b', NULL)", "23505"),
        ("INSERT INTO people (name) VALUES (NULL)", "23502"),
        ("INSERT INTO people (name, badge) VALUES ('a', 1)", "428C9"),
        ("UPDATE people SET \"Pay\" = -1", "23514"),
        ("INSERT INTO lax VALUES (3, 1, 0)", "23514"),
        ("INSERT INTO lax VALUES (3, 99, 1)", "23503"),
        ("DELETE FROM people WHERE id = 2", "23503"),
    ] {
        let error = client.batch_execute(sql).await.expect_err(sql);
        assert_eq!(error.code().map(|it| it.code()), Some(code), "{sql}");
    }

    // Passwords are the same.
    cluster.kill(0);
    cluster.restart_with(0, &[("SHARDDB_SQL_TRUST", "none"), ("SHARDDB_SQL_AUTH", "scram")]);
    let login =
        |who: &str| format!("host=127.0.0.1 port={} dbname=shop {who}", cluster.nodes[0].sql);
    let first = login("user=postgres password=first");
    eventually("postgres logs in", async || connect_to(&first).await.is_ok()).await;
    connect_to(&login(r"user=app password='it\'s \\ secret'")).await.expect("logs in");
    assert!(connect_to(&login("user=app password=first")).await.is_err());
}

/// Node 3 is behind, and holds a replica that has moved to node 4. Nodes 1 and 2 have entries to apply.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_majority_of_a_killed_cluster_gives_the_same_rows() {
    let old = unpack("format-1-cluster");
    let before = contents(old.path());
    for nodes in [&[3, 4, 2, 1][..], &[1, 2], &[1, 3, 4], &[2, 3, 4]] {
        let mut cluster = Cluster::plan(&[None]);
        done(&mut migrate(old.path(), nodes, &cluster.nodes[0].dir));
        start_and_compare(&mut cluster, "format-1-cluster").await;
    }
    assert!(contents(old.path()) == before, "an old directory has changed");
}

#[test]
fn too_few_directories_of_a_cluster_are_refused() {
    let old = unpack("format-1-cluster");
    let new = old.path().join("new");
    for (nodes, reason) in [
        (&[1][..], "the last writes of meta may be on nodes 2, 3: give the directories of more"),
        (&[3, 4], "the last writes of meta may be on nodes 1, 2"),
        (&[4], "may be on nodes 1, 2"),
        // A majority of the first members, but not of the range that has moved.
        (&[1, 3], "may be on nodes 2, 4"),
        (&[1, 1], "are both of node 1"),
    ] {
        refused(&mut migrate(old.path(), nodes, &new), reason);
        assert!(!new.exists());
    }
}

#[test]
fn only_idle_directories_of_one_cluster_of_format_1_are_read() {
    let (old, other) = (unpack("format-1-node"), unpack("format-1-refused"));
    let new = other.path().join("new");
    let command = |nodes| migrate(old.path(), nodes, &new);
    refused(command(&[1]).arg("--from").arg(other.path().join("n1")), "of different clusters");
    refused(command(&[1]).args(["--tls-dir", "certs"]), "takes no --tls-dir");

    refused(&mut command(&[2]), "cannot read");
    fs::create_dir(old.path().join("n2")).expect("creates");
    refused(&mut command(&[2]), "is not a data directory");
    unpack_into("format-2", &old.path().join("n2"));
    refused(&mut command(&[2]), "has format 2");

    // The lock that the RocksDB of a running node holds.
    let lock = fs::File::create(old.path().join("n1/store/LOCK")).expect("opens");
    fcntl_lock(&lock, FlockOperation::NonBlockingLockExclusive).expect("locks");
    refused(&mut command(&[1]), "a node runs on");
    assert!(!new.exists());
}

#[test]
fn a_node_on_format_1_names_the_command() {
    no_node_starts_on(&unpack("format-1-node").path().join("n1"), "sharddb migrate");
}

#[test]
fn the_new_directory_must_be_empty_and_elsewhere() {
    let (old, new) = (unpack("format-1-node"), unpack("format-1-refused"));
    std::os::unix::fs::symlink(old.path().join("n1"), new.path().join("link")).expect("links");
    let before = (contents(old.path()), contents(new.path()));
    refused(&mut migrate(old.path(), &[1], new.path()), "is not empty");
    refused(&mut migrate(old.path(), &[1], &new.path().join("n1/FORMAT")), "cannot use");
    for inside in ["link", "link/a/b", "absent/../link/a"] {
        refused(&mut migrate(old.path(), &[1], &new.path().join(inside)), "must stay as it is");
    }
    assert!((contents(old.path()), contents(new.path())) == before, "a directory has changed");
}

#[test]
fn damage_is_refused() {
    let change_a_byte: fn(&Path) = |file| {
        let mut bytes = fs::read(file).expect("reads");
        bytes[20] ^= 1;
        fs::write(file, bytes).expect("writes");
    };
    let remove: fn(&Path) = |file| fs::remove_file(file).expect("removes");

    for (ending, harm, reason) in [
        (".sst", change_a_byte, "damaged"),
        (".log", change_a_byte, "damaged"),
        (".log", remove, "the write-ahead log is missing"),
        (".sst", remove, "No such file"),
        ("CURRENT", remove, "CURRENT"),
    ] {
        let old = unpack("format-1-node");
        let files = contents(old.path()).into_keys();
        files.filter(|file| file.to_string_lossy().ends_with(ending)).for_each(|file| harm(&file));
        let new = old.path().join("new");
        refused(&mut migrate(old.path(), &[1], &new), reason);
        assert!(contents(&new).is_empty());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_definitions_are_left_out_only_on_request() {
    let (old, mut cluster) = (unpack("format-1-refused"), Cluster::plan(&[None]));
    let mut command = migrate(old.path(), &[1], &cluster.nodes[0].dir);
    refused(&mut command, "unrecognized parameter \"no_such_parameter\"; --skip-refused");
    assert!(contents(&cluster.nodes[0].dir).is_empty());

    let said = done(command.arg("--skip-refused"));
    let left_out: Vec<&str> = said.lines().filter(|line| line.starts_with("left out:")).collect();
    assert_eq!(left_out.len(), 4, "{said}");
    for (line, name) in left_out.iter().zip(["no_such_parameter", "drawn", "records", "broken"]) {
        assert!(line.contains(name), "{said}");
    }
    start_and_compare(&mut cluster, "format-1-refused").await;
}

/// A migration that cannot get past its first line of output before the returned socket is closed.
async fn stalled_migration(old: &Path, new: &Path) -> (Child, UnixStream) {
    let (mut output, reader) = UnixStream::pair().expect("sockets");
    output.set_nonblocking(true).expect("sets");
    while output.write(&[0; 1024]).is_ok() {}
    output.set_nonblocking(false).expect("sets");

    let mut command = migrate(old, &[1], new);
    let child = command.stdout(OwnedFd::from(output)).stderr(Stdio::piped()).spawn();
    let hidden_marker = new.join("unfinished-migration/FORMAT.unfinished");
    eventually("the migration loads", async || hidden_marker.exists()).await;
    (child.expect("starts"), reader)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_migration_leaves_nothing_that_starts() {
    let old = unpack("format-1-node");
    let new = old.path().join("new");
    let (mut child, _output) = stalled_migration(old.path(), &new).await;
    signal_child(&child, Signal::KILL);
    wait(&mut child).await;

    no_node_starts_on(&new, "not a data directory");
    no_node_starts_on(&new.join("unfinished-migration"), "not a data directory");
    refused(&mut migrate(old.path(), &[1], &new), "runs or was interrupted");

    // Its node shares its standard error, and ends too.
    child.wait_with_output().expect("the output ends");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_migration_cleans_up() {
    let old = unpack("format-1-node");
    let new = old.path().join("new");
    let (child, output) = stalled_migration(old.path(), &new).await;
    signal_child(&child, Signal::INT);
    drop(output);

    let output = child.wait_with_output().expect("ends");
    one_line(&String::from_utf8_lossy(&output.stderr), "interrupted");
    assert!(!output.status.success() && contents(&new).is_empty());
}
