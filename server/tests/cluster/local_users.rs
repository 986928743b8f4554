//! What other users of a node's machine can do. The tests run commands and nodes as `nobody`, so they need root.

use crate::common::{Cluster, connect_to, http, sharddb, succeeds, value};
use crate::past::run;
use rustix::process::Signal;
use std::io::Write;
use std::process::Command;

/// Runs a program as another user. That keeps the right to open files, since the binary may lie in a private folder.
const AS_NOBODY: [&str; 5] =
    ["setpriv", "--reuid=65534", "--inh-caps=+dac_override", "--ambient-caps=+dac_override", "--"];

const NO_PROOF: &str = "need certificates or the same secret";

/// All that a command prints, as an error if it fails.
fn as_nobody(program: impl AsRef<std::ffi::OsStr>, args: &[&str]) -> Result<String, String> {
    let mut command = Command::new(AS_NOBODY[0]);
    let output = command.args(&AS_NOBODY[1..]).arg(program).args(args).output().expect("it runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    if output.status.success() { Ok(text) } else { Err(text) }
}

fn status_as_nobody(cluster: &Cluster, i: usize, more: &[&str]) -> Result<String, String> {
    let address = cluster.rpc_address(i);
    as_nobody(sharddb().get_program(), &[&["status", "--join", &address], more].concat())
}

/// Lets a stopped node run as the other user from now on.
fn give_to_nobody(cluster: &mut Cluster, i: usize) {
    let node = &mut cluster.nodes[i];
    std::fs::create_dir_all(&node.dir).expect("a directory");
    assert!(
        Command::new("chown")
            .args(["-R", "65534"])
            .arg(&node.dir)
            .status()
            .expect("runs")
            .success()
    );
    node.wrapper = AS_NOBODY.map(str::to_owned).to_vec();
}

fn secret_file(lines: &[&str]) -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().expect("a file");
    lines.iter().for_each(|line| writeln!(file, "{}", line.repeat(32)).expect("writes"));
    file
}

fn text(file: &tempfile::NamedTempFile) -> &str {
    file.path().to_str().expect("UTF-8")
}

/// The ways on which a role gets in without a password, for this user and for the other one.
fn open_ways(cluster: &Cluster, sockets: &str, role: &str) -> [Vec<&'static str>; 2] {
    let (port, web) = (cluster.nodes[0].sql, format!("http://127.0.0.1:{}", cluster.nodes[0].http));
    let psql = |host: &str| {
        let target = format!("host={host} port={port} user={role} dbname=postgres");
        ["psql", "-Xwc", "SELECT", &target].map(str::to_owned).to_vec()
    };
    let curl = |more: &[&str]| {
        ["curl", "--fail", "--noproxy", "*"]
            .iter()
            .chain(more)
            .map(|&word| word.to_owned())
            .collect()
    };
    let (origin, who) =
        (format!("Origin: {web}"), format!(r#"{{"user": "{role}", "database": "postgres"}}"#));
    let ways: [(&str, Vec<String>); 4] = [
        ("tcp", psql("127.0.0.1")),
        ("socket", psql(sockets)),
        ("console", curl(&["-H", &origin, "--json", &who, &format!("{web}/console/login")])),
        ("export", curl(&[&format!("{web}/debug/export?start=00&end=01")])),
    ];

    [&["env"][..], &AS_NOBODY].map(|user| {
        let gets_in = |words: &[String]| {
            Command::new(user[0])
                .args(&user[1..])
                .args(words)
                .output()
                .expect("runs")
                .status
                .success()
        };
        ways.iter().filter(|(_, words)| gets_in(words)).map(|(name, _)| *name).collect()
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn passwords_end_the_trust_in_this_machine() {
    let (mut cluster, sockets) =
        (Cluster::plan(&[None]), tempfile::tempdir().expect("a directory"));
    let sockets = sockets.path().to_str().expect("UTF-8");
    cluster.restart_with(0, &[("SHARDDB_UNIX_SOCKET_DIRECTORIES", sockets)]);
    let (client, all) = (cluster.client(0).await, ["tcp", "socket", "console", "export"]);
    run(&client, "CREATE ROLE plain LOGIN").await;
    assert_eq!(open_ways(&cluster, sockets, "postgres"), [&all[..], &all[..3]]);

    run(&client, "CREATE ROLE app LOGIN PASSWORD 'a'; CREATE ROLE old LOGIN PASSWORD 'o' VALID UNTIL '2001-01-01'").await;
    for (role, own) in
        [("postgres", &all[..]), ("plain", &all), ("app", &["export"]), ("old", &["export"])]
    {
        assert_eq!(open_ways(&cluster, sockets, role), [own, &[]], "{role}");
    }

    run(&client, "ALTER ROLE postgres PASSWORD 'p'").await;
    for role in ["postgres", "plain"] {
        assert_eq!(open_ways(&cluster, sockets, role), [[""; 0]; 2], "{role}");
    }
    let url = |password: &str| format!("{}?password={password}", cluster.url(0));
    let refusal = connect_to(&url("wrong")).await.expect_err("a wrong password");
    assert_eq!(refusal.code().map(|code| code.code()), Some("28P01"));
    connect_to(&url("p")).await.expect("the right password");

    // This is the way back for an operator who has lost the password.
    drop(client);
    cluster.roll(0, &[("SHARDDB_SQL_TRUST", "loopback")]).await;
    assert_eq!(http(cluster.nodes[0].http, "GET /route?key=00", "").expect("answers").0, 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_user_joins_and_commands_only_with_the_secret() {
    let (ours, both, wrong) = (secret_file(&["a"]), secret_file(&["b", "a"]), secret_file(&["b"]));
    let mut cluster = Cluster::start(1).await;
    let other = cluster.plan_another(Some("proxy"));
    give_to_nobody(&mut cluster, other);

    cluster.restart(other);
    assert!(!cluster.ended(other).await.success());
    assert!(cluster.nodes[other].log().contains(NO_PROOF));
    assert!(status_as_nobody(&cluster, 0, &[]).expect_err("refused").contains(NO_PROOF));

    cluster.roll(0, &[("SHARDDB_RPC_SECRET_FILE", text(&ours))]).await;
    let refusal = status_as_nobody(&cluster, 0, &["--rpc-secret-file", text(&wrong)]);
    assert!(refusal.expect_err("another secret").contains(NO_PROOF));
    status_as_nobody(&cluster, 0, &["--rpc-secret-file", text(&ours)]).expect("the secret");

    cluster.restart_with(other, &[("SHARDDB_RPC_SECRET_FILE", text(&both))]);
    assert_eq!(
        value(&cluster.client(other).await, "SELECT count(*) FROM sharddb.nodes").await,
        "2"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_does_not_join_the_cluster_of_another_user() {
    let mut cluster = Cluster::plan(&[None]);
    give_to_nobody(&mut cluster, 0);
    cluster.restart(0);
    let client = cluster.client(0).await;
    succeeds(&["status", "--join", &cluster.rpc_address(0)]);

    // The node would let root in, but root's node would give it rows.
    let own = cluster.plan_another(None);
    cluster.restart(own);
    cluster.logs(own, NO_PROOF).await;
    assert_eq!(value(&client, "SELECT count(*) FROM sharddb.nodes").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_nodes_of_an_upgraded_cluster_agree_on_a_secret() {
    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, &[("SHARDDB_VERSION_MAX", "9")]));
    for i in 0..3 {
        cluster.client(i).await;
    }
    cluster.signal(2, Signal::TERM);
    cluster.ended(2).await;
    give_to_nobody(&mut cluster, 2);
    cluster.restart(2);
    run(&cluster.client(2).await, "CREATE TABLE t AS SELECT 1 AS a").await;
    assert!(status_as_nobody(&cluster, 0, &[]).expect_err("it is no node").contains(NO_PROOF));

    for i in 0..2 {
        cluster.roll(i, &[("SHARDDB_UPGRADE_AFTER_S", "1")]).await;
    }
    for i in 0..3 {
        cluster.logs(i, "the RPC port demands proofs from now on").await;
    }

    cluster.roll(2, &[]).await;
    assert_eq!(value(&cluster.client(2).await, "UPDATE t SET a = 2 RETURNING a").await, "2");
    let agreed = cluster.nodes[1].dir.join("rpc-secret");
    status_as_nobody(&cluster, 0, &["--rpc-secret-file", agreed.to_str().expect("UTF-8")])
        .expect("the secret");
}
