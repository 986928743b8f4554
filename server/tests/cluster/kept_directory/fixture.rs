//! The directories in `testdata/directory`, and what the binaries that wrote them answered.

use crate::common::{Cluster, connect_to, succeeds};
use futures::TryStreamExt;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;
use tokio_postgres::Client;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/directory");

/// A folder with the directories `n1`, `n2`, … of a fixture.
pub(crate) fn unpack(name: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("temporary directory");
    unpack_into(name, folder.path());
    folder
}

/// Starts the node of a fixture, and returns when it serves.
pub(crate) async fn start(name: &str) -> Cluster {
    let (folder, mut cluster) = (unpack(name), Cluster::plan(&[None]));
    std::fs::rename(folder.path().join("n1"), &cluster.nodes[0].dir).expect("moves");
    cluster.restart(0);
    cluster.client(0).await;
    cluster
}

/// The SQL address of that node.
pub(crate) fn address(cluster: &Cluster) -> String {
    format!("127.0.0.1:{}", cluster.nodes[0].sql)
}

pub(crate) fn unpack_into(name: &str, folder: &Path) {
    let archive = format!("{FOLDER}/{name}.tar.gz");
    let unpacked = Command::new("tar").args(["xzf", &archive, "-C"]).arg(folder).status();
    assert!(unpacked.expect("tar runs").success());
}

/// Asks the node at `address` every recorded query, in order, and expects the recorded rows.
pub(crate) async fn expect_answers(name: &str, address: &str) {
    expect_answers_unless(name, address, |_| false).await;
}

/// The same, but a query for which `is_locked_out` holds has to wait for a lock.
pub(super) async fn expect_answers_unless(
    name: &str,
    address: &str,
    is_locked_out: fn(&str) -> bool,
) {
    let answers = std::fs::read_to_string(format!("{FOLDER}/{name}.answers")).expect("answers");
    let mut lines = answers.lines().peekable();
    assert!(lines.peek().is_some(), "{name} has no answers");
    while let Some(line) = lines.next() {
        let asked = line.strip_prefix("> ").and_then(|rest| rest.split_once(": "));
        let (database, query) = asked.expect("a database and a query");
        let rows = std::iter::from_fn(|| lines.next_if(|line| !line.starts_with("> ")));
        let expected: Vec<&str> = rows.collect();

        let url = format!("postgresql://postgres@{address}/{database}");
        let client = connect_to(&url).await.expect("connects");
        if is_locked_out(query) {
            let waited = client.batch_execute(&format!("SET lock_timeout = 200; {query}")).await;
            let error = waited.expect_err(query);
            assert_eq!(error.code().map(|code| code.code()), Some("55P03"), "{query}");
            continue;
        }
        let answer = copy_out(&client, query).await;
        assert_eq!(answer.lines().collect::<Vec<_>>(), expected, "{query}");
    }
}

/// Runs `sharddb check` on all databases of the node at `address`, and expects no problem.
pub(crate) fn expect_no_problems(address: &str) {
    succeeds(&["check", "--url", &format!("postgresql://postgres@{address}/postgres")]);
}

async fn copy_out(client: &Client, query: &str) -> String {
    let chunks = async {
        let stream = client.copy_out(&format!("COPY ({query}) TO STDOUT")).await?;
        stream.try_collect::<Vec<_>>().await
    };
    let chunks = chunks.await.unwrap_or_else(|error| panic!("{query}: {error:?}"));
    String::from_utf8(chunks.concat()).expect("UTF-8")
}
