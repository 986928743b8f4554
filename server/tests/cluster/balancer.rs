//! Nodes behind a load balancer: the PROXY protocol, and restarts that its clients do not notice.

use crate::common::{Cluster, connect, eventually, free_ports, http, value};
use crate::tls::support::{create, ready, refusal, text};
use futures::future::join_all;
use rustix::process::Signal;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpSocket;
use tokio_postgres::{Client, Error, NoTls, Statement};

/// Connects from 127.0.0.9, and sends some bytes first.
async fn connect_after(port: u16, header: &[u8]) -> Result<Client, Error> {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 9], 0).into()).expect("binds");
    let mut stream = socket.connect(([127, 0, 0, 1], port).into()).await.expect("connects");
    stream.write_all(header).await.expect("writes");
    let (client, connection) =
        tokio_postgres::Config::new().user("postgres").connect_raw(stream, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

fn v2(command: u8, family: u8, rest: &[u8]) -> Vec<u8> {
    [&b"\r\n\r\n\0\r\nQUIT\n"[..], &[0x20 | command, family, 0, rest.len() as u8], rest].concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_listed_addresses_name_their_clients_and_they_must() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(
        0,
        &[("SHARDDB_PROXY_PROTOCOL_FROM", "127.0.0.8/30, ::1"), ("SHARDDB_SQL_TRUST", "private")],
    );
    cluster.client(0).await;
    let (port, v1) = (cluster.nodes[0].sql, b"PROXY TCP4 10.1.2.3 10.0.0.1 4000 5432\r\n");

    let with_extension = [10, 1, 2, 4, 10, 0, 0, 1, 15, 160, 21, 56, 4, 0, 1, 0];
    for (header, expected) in [
        (&v1[..], "10.1.2.3 4000"),
        (b"PROXY TCP6 fd00::7 fd00::1 4000 5432\r\n", "fd00::7 4000"),
        (b"PROXY UNKNOWN\r\n", "127.0.0.9 "),
        (&v2(1, 0x11, &with_extension)[..], "10.1.2.4 4000"),
        (&v2(0, 0x11, &[])[..], "127.0.0.9 "),
        (&v2(0, 0x11, &with_extension)[..], "127.0.0.9 "),
    ] {
        let client = connect_after(port, header).await.expect(expected);
        let shown =
            value(&client, "SELECT host(inet_client_addr()) || ' ' || inet_client_port()").await;
        assert!(shown.starts_with(expected), "{shown}");
    }

    let public = refusal(connect_after(port, b"PROXY TCP4 192.0.2.7 10.0.0.1 1 2\r\n").await);
    assert!(public.contains("no pg_hba.conf entry for host \"192.0.2.7\""), "{public}");
    let long = format!("PROXY UNKNOWN {}\r\n", "x".repeat(200));
    let bad: [&[u8]; 6] = [
        b"",
        b"PROXY TCP4 10.1.2\r\n",
        long.as_bytes(),
        &v2(1, 0x11, &[1]),
        &v2(7, 0, &[]),
        &v1.repeat(2),
    ];
    for header in bad {
        connect_after(port, header).await.expect_err("a bad header");
    }

    cluster
        .roll(0, &[("SHARDDB_PROXY_PROTOCOL_FROM", "127.0.0.2"), ("SHARDDB_SQL_TRUST", "private")])
        .await;
    connect_after(port, v1).await.expect_err("not listed");
    connect_after(port, b"").await.expect("an ordinary client");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_node_is_not_ready_and_serves_until_a_second_signal() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_STOP_WAIT_S", "1h")]);
    let old = cluster.client(0).await;
    cluster.signal(0, Signal::TERM);
    cluster.logs(0, "stopping after stop_wait_s").await;

    assert_eq!(http(cluster.nodes[0].http, "GET /ready", "").expect("answers").0, 503);
    let new = connect(cluster.nodes[0].sql).await.expect("a new client");
    new.batch_execute("CREATE TABLE t AS SELECT 7").await.expect("writes");
    assert_eq!(value(&old, "TABLE t").await, "7");

    // A pool's check ends a session, but not within a transaction.
    let pooled = connect(cluster.nodes[0].sql).await.expect("a new client");
    eventually("the check fails", async || pooled.batch_execute("SELECT 1").await.is_err()).await;
    for sql in ["BEGIN", "SELECT 1", "", "COMMIT", "SELECT 1 FROM t"] {
        old.batch_execute(sql).await.expect(sql);
    }
    old.batch_execute("").await.expect_err("a check");
    cluster.signal(0, Signal::TERM);
    assert!(cluster.ended(0).await.success());
}

/// The block of code in a language from the manual's section on load balancers.
fn from_manual(language: &str) -> String {
    let page =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/operations.md"))
            .expect("the page");
    let section = page.split_once("\n## Load balancers").expect("the section").1;
    let block = section.split_once(&format!("```{language}\n")).expect("the block").1;
    block.split_once("```").expect("its end").0.to_owned()
}

struct HaProxy(Child);

impl HaProxy {
    /// Only the addresses and the folder differ from the manual.
    fn start(cluster: &Cluster, dir: &Path, port: u16) -> HaProxy {
        let mut config = from_manual("haproxy")
            .replace("bind :5432", &format!("bind 127.0.0.1:{port}"))
            .replace("/etc/haproxy", text(dir));
        for (i, node) in cluster.nodes.iter().enumerate() {
            let own = format!("127.0.0.1:{} port {}", node.sql, node.http);
            config = config.replace(&format!("10.0.0.{}:5433 port 8080", i + 1), &own);
        }
        assert_eq!(config.matches(':').count(), config.matches("127.0.0.1:").count(), "{config}");

        let file = dir.join("haproxy.cfg");
        std::fs::write(&file, config).expect("writes");
        HaProxy(
            Command::new("/usr/sbin/haproxy")
                .args(["-db", "-f", text(&file)])
                .spawn()
                .expect("HAProxy: see .ci/install"),
        )
    }
}

impl Drop for HaProxy {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// How a pool decides whether it lends a connection out again.
#[derive(Clone, Copy, Debug)]
enum Pool {
    /// By a simple query.
    Query(&'static str),
    /// By `SELECT 1` with Parse, or as a prepared statement.
    Parsed,
    Prepared,
    Lifetime(Duration),
}

struct PooledConnection {
    client: Client,
    check: Statement,
    opened: Instant,
}

impl PooledConnection {
    async fn open(port: u16) -> PooledConnection {
        let client = connect_after(port, b"").await.expect("a new connection");
        let check = client.prepare("SELECT 1").await.expect("prepares");
        PooledConnection { client, check, opened: Instant::now() }
    }

    async fn is_usable(&self, pool: Pool) -> bool {
        match pool {
            Pool::Query(sql) => self.client.batch_execute(sql).await.is_ok(),
            Pool::Parsed => self.client.query_typed("SELECT 1", &[]).await.is_ok(),
            Pool::Prepared => self.client.query(&self.check, &[]).await.is_ok(),
            Pool::Lifetime(limit) => self.opened.elapsed() < limit,
        }
    }
}

/// Serves requests of several statements in autocommit, and retries none. Returns how many rows it has inserted.
async fn serve_requests(port: u16, pool: Pool, is_over: &Cell<bool>) -> usize {
    let (mut connection, mut count) = (PooledConnection::open(port).await, 0);
    while !is_over.get() {
        if !connection.is_usable(pool).await {
            connection = PooledConnection::open(port).await;
        }
        for sql in ["SELECT now()", "INSERT INTO visits VALUES (inet_client_addr())", "SELECT 2"] {
            tokio::time::sleep(Duration::from_millis(100)).await;
            let outcome = connection.client.batch_execute(sql).await;
            outcome.unwrap_or_else(|error| panic!("{pool:?} has lost a request: {error:?}"));
        }
        count += 1;
    }
    count
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn behind_haproxy_a_rolling_restart_fails_no_request() {
    let (dir, [port, ..]) = (tempfile::tempdir().expect("a directory"), free_ports());
    create(dir.path(), &["--host", "localhost"]);
    let settings = dir.path().join("sharddb.toml");
    std::fs::write(&settings, from_manual("toml").replace("10.0.0.9", "127.0.0.1"))
        .expect("writes");

    // The wait and the lifetime of connections are shorter than the manual's, by its rule.
    let env = [
        ("SHARDDB_CONFIG", text(&settings)),
        ("SHARDDB_TLS_DIR", text(dir.path())),
        ("SHARDDB_STOP_WAIT_S", "5"),
    ];

    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|i| cluster.restart_with(i, &env));
    for i in 0..3 {
        ready(&cluster, i).await;
    }
    let _haproxy = HaProxy::start(&cluster, dir.path(), port);
    eventually("HAProxy serves", async || connect(port).await.is_ok()).await;
    connect(port)
        .await
        .expect("connects")
        .batch_execute("CREATE TABLE visits (client inet)")
        .await
        .expect("creates");

    let (is_over, served_by) = (Cell::new(false), RefCell::new(BTreeSet::new()));
    let clients = async {
        let mut count = 0;
        while !is_over.get() {
            let client = connect_after(port, b"").await.expect("a new connection");
            let node = value(
                &client,
                "INSERT INTO visits VALUES (inet_client_addr()) RETURNING inet_server_port()",
            )
            .await;
            served_by.borrow_mut().insert(node);
            count += 1;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        count
    };
    let operator = async {
        for i in 0..3 {
            cluster.signal(i, Signal::TERM);
            assert!(cluster.ended(i).await.success());
            served_by.take();
            cluster.restart_with(i, &env);

            // A node that holds most pooled connections gets no new one by `leastconn`. This one holds none.
            let port = cluster.nodes[i].sql.to_string();
            eventually("the node has clients again", async || served_by.borrow().contains(&port))
                .await;
        }
        is_over.set(true);
    };

    let lifetime = Pool::Lifetime(Duration::from_secs(1));
    let pools = [Pool::Query("SELECT 1"), Pool::Query(";"), Pool::Parsed, Pool::Prepared, lifetime];
    let workers = join_all(pools.map(|pool| serve_requests(port, pool, &is_over)));
    let (count, served, ()) = tokio::join!(clients, workers, operator);
    let count = count + served.into_iter().sum::<usize>();
    let client = connect(port).await.expect("connects");
    assert_eq!(
        value(&client, "SELECT count(*) FROM visits WHERE client = '127.0.0.9'").await,
        count.to_string()
    );
}
