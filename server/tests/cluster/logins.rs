//! The first password, and the limits on logins.

use crate::common::{Cluster, connect_to, eventually, value};
use crate::past::{client_of, run};
use crate::tls::support::{Secured, ready, receive, refusal, send_startup, socket, text};
use serde_json::{Value, json};
use std::io::{Read, Write};

pub(crate) const PASSWORDS_ONLY: [(&str, &str); 2] =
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
async fn wrong_passwords_are_limited_and_the_right_one_still_gets_in() {
    let settings = [("SHARDDB_FIRST_PASSWORD", "p"), ("SHARDDB_LOGIN_FAILURES_PER_MINUTE", "1")];
    let node = Secured::start("host all all all md5", &settings).await;
    let client = node.connect("password=p").await.expect("connects");
    client.batch_execute("CREATE ROLE ann LOGIN PASSWORD 'a'").await.expect("a role");
    node.connect("user=ann password=a").await.expect("connects");

    assert!(refusal(node.connect("user=ann password=wrong").await).starts_with("28P01"));
    let limited = refusal(node.connect("user=ann password=wrong").await);
    assert_eq!(limited, "28000 too many failed logins from this address");
    node.connect("user=ann password=a").await.expect("the right password");
    node.connect("password=p").await.expect("another role");

    // Where a role has never logged in, the next guess would have to wait for a minute.
    client.batch_execute("CREATE ROLE bob LOGIN PASSWORD 'b'").await.expect("a role");
    assert!(refusal(node.connect("user=bob password=wrong").await).starts_with("28P01"));
    assert_eq!(refusal(node.connect("user=bob password=b").await), limited);

    assert_eq!((node.failed_logins("password"), node.failed_logins("rate")), (Some(2), Some(2)));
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

/// The whole answer to a request of the console's page.
fn post(cluster: &Cluster, path: &str, token: &str, body: &Value) -> String {
    post_to(cluster.nodes[0].http, path, token, body)
}

pub(crate) fn post_to(port: u16, path: &str, token: &str, body: &Value) -> String {
    let mut stream = std::net::TcpStream::connect(("127.0.0.1", port)).expect("connects");
    let (body, mut answer) = (body.to_string(), String::new());
    let request = format!(
        "POST /console/{path} HTTP/1.0\r\nHost: 127.0.0.1\r\nOrigin: http://127.0.0.1\r\nAuthorization: Bearer {token}\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );

    // A server that refuses a body may reset the connection behind its answer.
    let _ = stream.write_all(request.as_bytes());
    let _ = stream.read_to_string(&mut answer);
    answer
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_console_keeps_little_of_a_caller_that_has_not_logged_in() {
    let mut cluster = Cluster::plan(&[None]);
    cluster
        .restart_with(0, &[&PASSWORDS_ONLY[..], &[("SHARDDB_FIRST_PASSWORD", "right")]].concat());
    ready(&cluster, 0).await;
    let request = |user: &str, blanks: usize| json!({ "user": user, "database": "postgres", "password": "right", "sql": " ".repeat(blanks) + "SELECT 1" });

    for path in ["login", "query"] {
        assert!(
            post(&cluster, path, "", &request(&"x".repeat(20_000), 0)).starts_with("HTTP/1.0 401")
        );
        assert!(
            post(&cluster, path, "", &request("postgres", 64 << 10)).starts_with("HTTP/1.0 413")
        );
    }
    let log = cluster.nodes[0].log();
    assert!(log.contains(&"x".repeat(63)) && !log.contains(&"x".repeat(64)), "{log}");

    let login = post(&cluster, "login", "", &request("postgres", 0));
    let login: Value = serde_json::from_str(login.lines().last().expect("a body")).expect("JSON");
    let token = login["token"].as_str().expect("a token");
    assert!(post(&cluster, "query", token, &request("postgres", 64 << 10)).contains("SELECT 1"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_connections_are_reserved_for_superusers() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(
        0,
        &[
            ("SHARDDB_MAX_CONNECTIONS", "5"),
            ("SHARDDB_RESERVED_CONNECTIONS", "1"),
            ("SHARDDB_SUPERUSER_RESERVED_CONNECTIONS", "2"),
        ],
    );
    ready(&cluster, 0).await;
    let admin = client_of(&cluster, 0, "postgres").await;
    run(&admin, "CREATE ROLE app LOGIN").await;
    let app = client_of(&cluster, 0, "app").await;
    assert_eq!(value(&app, "SHOW superuser_reserved_connections").await, "2");

    let refused = async |role: &str| {
        let error = connect_to(&cluster.url(0).replace("postgres@", &format!("{role}@")))
            .await
            .expect_err("refused");
        let error = error.as_db_error().expect("an error of the server");
        format!("{} {}", error.code().code(), error.message())
    };
    let console = |role: &str| {
        post(
            &cluster,
            "query",
            "",
            &json!({ "user": role, "database": "postgres", "sql": "SELECT 1" }),
        )
    };
    assert!(refused("app").await.contains("pg_use_reserved_connections"));
    run(&admin, "GRANT pg_use_reserved_connections TO app").await;
    let _second = client_of(&cluster, 0, "app").await;
    assert!(refused("app").await.starts_with("53300 remaining connection slots are reserved"));
    assert!(
        console("app").contains("slots are reserved") && console("postgres").contains("SELECT 1")
    );

    let _reserve =
        (client_of(&cluster, 0, "postgres").await, client_of(&cluster, 0, "postgres").await);
    assert_eq!(refused("postgres").await, "53300 sorry, too many clients already");
}
