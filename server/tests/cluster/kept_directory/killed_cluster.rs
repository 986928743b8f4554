//! Three nodes of an earlier program that were killed under way start again, on the addresses that they had.

use super::fixture::{expect_answers, expect_no_problems, unpack};
use crate::common::{connect_to, eventually, rows, sharddb, succeeds, value};
use crate::past::run;
use base::{RangeId, Version};
use std::fs::File;
use std::process::{Child, Stdio};
use storage::{Engine, EngineOptions, Keyspace, raft_log};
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
        // The jobs of a fixture find their backup in the working directory.
        command.current_dir(self.folder.path());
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
async fn a_killed_cluster_of_format_2_opens_and_goes_on() {
    let _nodes = open("format-2-cluster").await;
    go_on().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_cluster_of_format_6_finishes_its_work() {
    let _nodes = open("format-6-cluster").await;
    finish_work(&["backup", "restore"]).await;
    go_on().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_cluster_of_format_7_finishes_its_work() {
    let _nodes = open("format-7-cluster").await;
    finish_work(&["backup", "index", "restore"]).await;
    go_on().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_cluster_of_format_8_finishes_its_work() {
    let nodes = open("format-8-cluster").await;
    finish_work(&["backup", "index", "restore"]).await;
    succeeds(&["backup", "verify", &format!("file://{}/backup", nodes.folder.path().display())]);
    for n in 1..=3 {
        let log = std::fs::read_to_string(nodes.folder.path().join(format!("n{n}.log")));
        assert!(!log.expect("a log").contains("a backup has a gap"));
    }
    go_on().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_cluster_of_format_9_opens_and_goes_on() {
    let _nodes = open("format-9-cluster").await;
    go_on().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_cluster_of_format_10_finishes_its_work() {
    let _nodes = open("format-10-cluster").await;
    finish_work(&["backup", "index", "restore"]).await;
    go_on().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slot_reads_the_changes_that_are_kept_in_a_region() {
    let _nodes = Nodes::start("format-10-region");
    client(3).await;
    expect_answers("format-10-region", &format!("{HOST}.3:9434")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_cluster_replays_its_journal_of_intents() {
    let folder = unpack("format-10-journal");
    let engine = Engine::open(&folder.path().join("n2"), &EngineOptions::default()).expect("opens");
    // The tag is that of `storage::intent_buffer::journal`.
    assert!(engine.iter(Keyspace::Local, &[0x17], &[0x18]).seek_to_first().expect("reads"));

    let _nodes = open("format-10-journal").await;
    go_on().await;
}

#[test]
fn the_fixtures_have_intents_and_unapplied_entries() {
    for name in ["format-6-cluster", "format-7-cluster", "format-8-cluster", "format-10-cluster"] {
        let folder = unpack(name);
        let engine = Engine::open(&folder.path().join("n2"), &EngineOptions::default());
        let engine = engine.expect("opens");
        let stores = |keyspace, text: &str| {
            let mut pairs = engine.iter(keyspace, &[], &[]);
            let mut has_more = pairs.seek_to_first().expect("reads");
            while has_more && !String::from_utf8_lossy(pairs.value()).contains(text) {
                has_more = pairs.next().expect("reads");
            }
            has_more
        };
        for row in ["intents-only", "before-decision", "prepared", "open"] {
            assert!(stores(Keyspace::Locks, row), "{name} lacks the intent {row}");
        }

        // The key and the value of the applied index are those of `shard::raft::local`.
        let is_behind = |range: RangeId| {
            let key = [&[0x10][..], &range.0.to_be_bytes(), &[0x01]].concat();
            let state = engine.get(Keyspace::Local, &key).expect("reads").expect("a replica");
            let applied = u64::from_le_bytes(state[1..9].try_into().expect("eight bytes"));
            applied < raft_log::load(&engine, range).expect("a log").last_index
        };
        assert!([1, 2, 5].map(RangeId).into_iter().all(is_behind), "{name}");
    }
}

/// Starts the nodes, and asks the one that was behind.
async fn open(fixture: &str) -> Nodes {
    let nodes = Nodes::start(fixture);
    assert_eq!(value(&client(3).await, "SELECT count(*) FROM sharddb.ranges").await, "5");
    let format = std::fs::read_to_string(nodes.folder.path().join("n3/FORMAT")).expect("a marker");
    let written: u8 = fixture.split('-').nth(1).and_then(|own| own.parse().ok()).expect("a format");
    assert!(format.ends_with(&format!("format {}\n", Version::FLOOR.0.max(written))), "{format}");
    expect_answers(fixture, &format!("{HOST}.3:9434")).await;
    nodes
}

/// Ends what `begin_work` and `resume_work` of `make.py` have left. Jobs of these kinds must succeed.
async fn finish_work(kinds: &[&str]) {
    let client = client(2).await;
    let running = "SELECT kind FROM sharddb.jobs WHERE state = 'running'";
    eventually("only the continuous backup runs", async || {
        rows(&client, running).await == [["backup"]]
    })
    .await;
    let succeeded = "SELECT kind FROM sharddb.jobs WHERE state = 'succeeded' ORDER BY 1";
    assert_eq!(rows(&client, succeeded).await.concat(), kinds);
    assert_eq!(value(&client, "SELECT count(*) FROM pg_index WHERE NOT indisvalid").await, "0");

    // The open transaction has left neither rows nor locks, and the prepared one has lost only its savepoint.
    run(&client, "COMMIT PREPARED 'spilled'").await;
    run(&client, "INSERT INTO ledger VALUES (101, 'new'); UPDATE ledger SET id = -id WHERE id = 2")
        .await;
    let notes = "SELECT note, count(*) FROM ledger GROUP BY 1 ORDER BY 1";
    let expected = [["early", "14"], ["new", "1"], ["prepared", "45"]];
    assert_eq!(rows(&client, notes).await, expected);
    assert_eq!(value(&client, "SELECT count(*) FROM accounts WHERE owner = 'prepared'").await, "3");

    // The backup goes on from the old program's layers.
    let now = value(&client, "SELECT now()").await;
    let is_saved = format!("SELECT as_of > '{now}' FROM sharddb.jobs WHERE state = 'running'");
    eventually("the backup catches up", async || value(&client, &is_saved).await == "t").await;
    run(&client, "SELECT sharddb.cancel_job(job_id) FROM sharddb.jobs WHERE state = 'running'")
        .await;
    let place = "file:///proc/self/cwd/backup";
    run(
        &client,
        &format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'later')"),
    )
    .await;

    for (database, expected) in [("restored", &[["early", "20"]][..]), ("later", &expected)] {
        let url = format!("postgresql://postgres@{HOST}.1:9434/{database}");
        let copy = connect_to(&url).await.expect("connects");
        assert_eq!(rows(&copy, notes).await, expected, "{database}");
        assert_eq!(value(&copy, "SELECT sum(balance) FROM accounts").await, "300000");
    }
}

async fn go_on() {
    let clients = [client(1).await, client(2).await, client(3).await];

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

    client.batch_execute("CREATE UNIQUE INDEX ON events (serial)").await.expect("builds");
    client.batch_execute("SELECT sharddb.split_table('accounts', 250)").await.expect("splits");
    assert_eq!(value(&clients[2], "SELECT count(*) FROM accounts WHERE id >= 250").await, "51");
    expect_no_problems(&format!("{HOST}.1:9434"));
}
