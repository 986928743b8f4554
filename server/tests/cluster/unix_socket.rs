//! SQL clients on a Unix-domain socket.

use crate::common::{Cluster, connect_to, eventually, rows, value};
use rustix::process::Signal;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::process::Command;
use tempfile::TempDir;
use tokio_postgres::Client;

struct Server {
    cluster: Cluster,
    sockets: TempDir,
}

impl Server {
    fn plan() -> Server {
        Server {
            cluster: Cluster::plan(&[None]),
            sockets: tempfile::tempdir().expect("a directory"),
        }
    }

    fn start(&mut self, settings: &[(&str, &str)]) {
        let own = ("SHARDDB_UNIX_SOCKET_DIRECTORIES", self.sockets.path().to_str().expect("text"));
        self.cluster.restart_with(0, &[settings, &[own]].concat());
    }

    fn path(&self) -> PathBuf {
        self.sockets.path().join(format!(".s.PGSQL.{}", self.cluster.nodes[0].sql))
    }

    fn address(&self, user: &str) -> String {
        format!(
            "host={} port={} dbname=postgres user={user}",
            self.sockets.path().display(),
            self.cluster.nodes[0].sql
        )
    }

    /// A session, or the server's reason against it.
    async fn connect(&self, user: &str) -> Result<Client, String> {
        let connected = connect_to(&self.address(user)).await;
        connected.map_err(|error| error.as_db_error().map_or("", |own| own.message()).to_owned())
    }

    async fn refuses(&self, user: &str, reason: &str) {
        eventually(reason, async || {
            self.connect(user).await.is_err_and(|own| own.contains(reason))
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_clients_count_as_those_of_loopback() {
    let mut server = Server::plan();
    server.start(&[("SHARDDB_UNIX_SOCKET_PERMISSIONS", "0770")]);
    server
        .cluster
        .client(0)
        .await
        .batch_execute("ALTER ROLE postgres PASSWORD 'p'")
        .await
        .expect("sets");
    assert_eq!(server.path().metadata().expect("a socket").permissions().mode() & 0o777, 0o770);

    let sql = "SELECT inet_client_addr() IS NULL, current_setting('unix_socket_directories')";
    server.refuses("postgres password=q", "password authentication failed").await;
    let psql =
        Command::new("psql").args(["-XAtc", sql, &server.address("postgres password=p")]).output();
    assert_eq!(
        String::from_utf8_lossy(&psql.expect("psql runs").stdout),
        format!("t|{}\n", server.sockets.path().display())
    );

    // Each kill leaves the file behind.
    server.cluster.kill(0);
    server.start(&[("SHARDDB_SQL_TRUST", "none")]);
    server.refuses("postgres password=p", "no pg_hba.conf entry for host \"[local]\"").await;
    server.cluster.kill(0);
    server.start(&[("SHARDDB_SQL_TRUST", "none"), ("SHARDDB_SQL_AUTH", "scram")]);
    server.refuses("postgres password=q", "password authentication failed").await;
    let client = server.connect("postgres password=p").await.expect("connects");
    assert_eq!(value(&client, "SELECT repeat('x', 1000000)").await.len(), 1_000_000);

    server.cluster.signal(0, Signal::TERM);
    assert!(server.cluster.ended(0).await.success());
    assert!(!server.path().exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn local_and_host_rules_match_only_their_own_clients() {
    let mut server = Server::plan();
    let file = server.sockets.path().join("rules");
    let rules = "local all ann trust\nhost all postgres,stranger all trust\nlocal all all peer";
    std::fs::write(&file, rules).expect("writes");
    server.start(&[("SHARDDB_HBA_FILE", file.to_str().expect("text"))]);
    let admin = server.cluster.client(0).await;

    let own = String::from_utf8(Command::new("id").arg("-un").output().expect("id runs").stdout)
        .expect("text");
    for role in ["ann", "stranger", own.trim()].into_iter().filter(|role| *role != "postgres") {
        admin.batch_execute(&format!("CREATE ROLE \"{role}\" LOGIN")).await.expect("creates");
    }
    server.connect("ann").await.expect("trusted");
    server.connect(own.trim()).await.expect("the same name");
    server.refuses("stranger", "Peer authentication failed for user \"stranger\"").await;
    assert!(connect_to(&server.cluster.url(0).replace("postgres@", "ann@")).await.is_err());

    let shown =
        rows(&admin, "SELECT type, auth_method FROM pg_hba_file_rules WHERE address IS NULL").await;
    assert_eq!(shown, [["local", "trust"], ["local", "peer"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_socket_of_a_running_server_stays() {
    let mut server = Server::plan();
    let _other = UnixListener::bind(server.path()).expect("binds");
    server.start(&[]);
    assert!(!server.cluster.ended(0).await.success());
    assert!(server.cluster.nodes[0].log().contains("cannot listen on the socket"));
    assert!(server.path().exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_removes_no_file_of_others() {
    let mut server = Server::plan();
    server.start(&[]);
    server.cluster.client(0).await;
    std::fs::remove_file(server.path()).expect("removes");
    let _other = UnixListener::bind(server.path()).expect("binds");

    let path = |name: &str| server.cluster.nodes[0].dir.join(name);
    let own = ["temp/7", "incoming/1/0.sst"].map(path);
    let foreign = ["temp/notes", "temp/old/1", "incoming/orders.csv", "incoming/1/a.csv"].map(path);
    for file in own.iter().chain(&foreign) {
        std::fs::create_dir_all(file.parent().expect("a folder")).expect("creates");
        std::fs::write(file, "").expect("writes");
    }

    server.cluster.roll(0, &[]).await;
    assert!(server.path().exists());
    assert_eq!(own.map(|file| file.exists()), [false; 2]);
    assert_eq!(foreign.map(|file| file.exists()), [true; 4]);
}
