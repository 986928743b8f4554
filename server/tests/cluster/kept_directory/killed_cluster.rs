//! Three nodes of an earlier program that were killed under way start again, on the addresses that they had.

use super::fixture::{expect_answers, unpack};
use crate::common::{connect_to, eventually, sharddb, value};
use std::fs::File;
use std::process::{Child, Stdio};
use tempfile::TempDir;
use tokio_postgres::Client;

/// Node N is at `HOST.N`, as in `testdata/directory/make.py`.
const HOST: &str = "127.83.2";

/// Dropping it kills the nodes.
struct Nodes {
    children: Vec<Child>,
    folder: TempDir,
    /// Runs of this test on one machine take turns with the addresses.
    _turn: File,
}

impl Nodes {
    fn start(fixture: &str) -> Nodes {
        let turn = File::open(std::env::temp_dir()).expect("the temporary directory");
        turn.lock().expect("a lock");
        let mut nodes = Nodes { children: Vec::new(), folder: unpack(fixture), _turn: turn };
        (1..=3).for_each(|n| nodes.spawn(n));
        nodes
    }

    fn spawn(&mut self, n: usize) {
        let mut command = sharddb();
        command.arg("start").arg("--data-dir").arg(self.folder.path().join(format!("n{n}")));
        for (name, port) in [("rpc", 9433), ("sql", 9434), ("http", 9435)] {
            command.args([format!("--{name}-listen"), format!("{HOST}.{n}:{port}")]);
        }
        command.args(["--join", &[1, 2, 3].map(|n| format!("{HOST}.{n}:9433")).join(",")]);
        let log = File::create(self.folder.path().join(format!("n{n}.log"))).expect("log file");

        // It frees its address even if this process is killed.
        command.arg("--with-parent").stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log);
        self.children.push(command.spawn().expect("sharddb starts"));
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for (n, child) in (1..).zip(&mut self.children) {
            let _ = child.kill().and_then(|()| child.wait());
            if std::thread::panicking() {
                let log = std::fs::read_to_string(self.folder.path().join(format!("n{n}.log")));
                eprintln!("--- log of node {n}\n{}", log.unwrap_or_default());
            }
        }
    }
}

async fn client(n: usize) -> Client {
    let mut client = None;
    eventually("the node serves", async || {
        client = connect_to(&format!("postgresql://postgres@{HOST}.{n}:9434/postgres")).await.ok();
        client.is_some()
    })
    .await;
    client.expect("connected")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_cluster_opens_and_goes_on() {
    open_and_go_on("format-2-cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn so_does_one_of_format_9() {
    open_and_go_on("format-9-cluster").await;
}

async fn open_and_go_on(fixture: &str) {
    let _nodes = Nodes::start(fixture);
    let clients = [client(1).await, client(2).await, client(3).await];

    // Through the node that was behind.
    expect_answers(fixture, &format!("{HOST}.3:9434")).await;

    // Each node writes to all ranges, and so to every key that had an intent or a lock.
    for (n, client) in (1..).zip(&clients) {
        let writes = format!(
            "UPDATE accounts SET balance = balance + 1; INSERT INTO events (id) VALUES ({n} + 3), ({n} + 500)"
        );
        client.batch_execute(&writes).await.expect("writes");
    }
    let client = &clients[0];
    assert_eq!(value(client, "SELECT sum(balance) FROM accounts").await, "300900");
    assert_eq!(value(client, "SELECT count(DISTINCT serial) FROM events").await, "26");
    assert_eq!(value(client, "SELECT count(*) FROM sharddb.ranges").await, "5");

    client.batch_execute("CREATE UNIQUE INDEX ON events (serial)").await.expect("builds");
    client.batch_execute("SELECT sharddb.split_table('accounts', 250)").await.expect("splits");
    assert_eq!(value(&clients[2], "SELECT count(*) FROM accounts WHERE id >= 250").await, "51");
}
