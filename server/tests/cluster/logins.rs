//! The first password, and the limits on logins.

use crate::common::{Cluster, connect_to, eventually, value};
use crate::tls::support::{Secured, ready, receive, refusal, send_startup, socket, text};
use std::io::Read;

const PASSWORDS_ONLY: [(&str, &str); 2] =
    [("SHARDDB_SQL_TRUST", "none"), ("SHARDDB_SQL_AUTH", "scram")];

fn url(cluster: &Cluster, node: usize, password: &str) -> String {
    format!("host=127.0.0.1 port={} user=postgres password={password}", cluster.nodes[node].sql)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_nodes_that_start_together_one_sets_the_first_password() {
    let passwords = ["secret-0", "secret-1", "secret-2"];
    let mut cluster = Cluster::plan(&[None; 3]);
    for (node, password) in passwords.into_iter().enumerate() {
        let own = [("SHARDDB_FIRST_PASSWORD", password), ("SHARDDB_LOG", "sharddb=debug")];
        cluster.restart_with(node, &[PASSWORDS_ONLY, own].concat());
    }
    for node in 0..3 {
        ready(&cluster, node).await;
    }

    let logs: Vec<String> = cluster.nodes.iter().map(|node| node.log()).collect();
    assert!(logs.iter().all(|log| !log.contains("secret-")));
    let setters: Vec<usize> = (0..3).filter(|n| logs[*n].contains("postgres is set")).collect();
    assert!(setters.len() <= 1, "{setters:?}");

    let mut admitted = Vec::new();
    for (node, password) in (0..3).flat_map(|node| passwords.map(|password| (node, password))) {
        admitted.extend(connect_to(&url(&cluster, node, password)).await.ok().map(|_| password));
    }
    assert_eq!(admitted, [admitted[0]; 3]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_password_does_not_replace_a_later_one() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "it's-first\r\n").expect("writes");
    let env = [&PASSWORDS_ONLY[..], &[("SHARDDB_FIRST_PASSWORD_FILE", text(file.path()))]].concat();
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &env);
    ready(&cluster, 0).await;
    let client = connect_to(&url(&cluster, 0, "it's-first")).await.expect("at once");
    client.batch_execute("ALTER ROLE postgres PASSWORD 'later'").await.expect("changes");

    cluster.kill(0);
    cluster.restart_with(0, &env);
    eventually("it is back", async || cluster.nodes[0].log().matches("ready: ").count() == 2).await;
    connect_to(&url(&cluster, 0, "later")).await.expect("the later one");
    assert!(refusal(connect_to(&url(&cluster, 0, "it's-first")).await).starts_with("28P01"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_wrong_passwords_a_role_must_wait_at_that_address() {
    let settings = [("SHARDDB_FIRST_PASSWORD", "p"), ("SHARDDB_LOGIN_FAILURES_PER_MINUTE", "1")];
    let node = Secured::start("host all all all md5", &settings).await;
    let client = node.connect("password=p").await.expect("connects");
    client.batch_execute("CREATE ROLE ann LOGIN PASSWORD 'a'").await.expect("a role");
    node.connect("user=ann password=a").await.expect("connects");

    assert!(refusal(node.connect("user=ann password=wrong").await).starts_with("28P01"));
    let limited = refusal(node.connect("user=ann password=a").await);
    assert_eq!(limited, "28000 too many failed logins from this address");
    node.connect("password=p").await.expect("another role");

    assert_eq!((node.failed_logins("password"), node.failed_logins("rate")), (Some(1), Some(1)));
    let log = node.cluster.nodes[0].log();
    assert!(log.contains("password authentication failed for user \"ann\""), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_that_falls_silent_before_its_login_is_closed() {
    let node =
        Secured::start("host all all all md5", &[("SHARDDB_AUTHENTICATION_TIMEOUT_S", "2")]).await;
    let port = node.cluster.nodes[0].sql;
    let mut asked = socket(port);
    send_startup(&mut asked);

    for mut silent in [socket(port), node.request_tls(), asked] {
        silent.read_to_end(&mut Vec::new()).expect("the end");
    }
    assert_eq!(node.failed_logins("timeout"), Some(3));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_oldest_pending_login_makes_room_and_sessions_do_not_count() {
    let node = Secured::start("", &[("SHARDDB_MAX_PENDING_LOGINS", "2")]).await;
    let mut sessions = Vec::new();
    for _ in 0..3 {
        sessions.push(node.connect("").await.expect("connects"));
    }

    let (mut oldest, _handshaking) = (socket(node.cluster.nodes[0].sql), node.request_tls());
    sessions.push(node.connect("").await.expect("there is room"));
    assert!(receive(&mut oldest).expect("an error").1.contains("53300"));
    for session in &sessions {
        assert_eq!(value(session, "SHOW authentication_timeout").await, "1min");
    }
}
