//! What a node makes of its surroundings: the limit of open files, the environment, the modes of
//! files, and the options of sockets.

use crate::common::{Cluster, connect, eventually, free_ports, http, one_line, value};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Command, Stdio};
use tokio_postgres::Client;

/// `sharddb start` in a shell that has run `ulimit` with these arguments.
fn with_ulimit(arguments: &str) -> Command {
    let mut command = Command::new("sh");
    let script = format!("ulimit {arguments} && exec \"$0\" start \"$@\"");
    command.args(["-c", &script, env!("CARGO_BIN_EXE_sharddb")]);
    command
}

/// A node with a limit of open files. Dropping it kills it.
struct Limited {
    child: Child,
    /// For SQL, RPC and HTTP.
    ports: [u16; 3],
    _dir: tempfile::TempDir,
}

impl Limited {
    async fn start(ulimit: &str, max_connections: &str) -> (Limited, Client) {
        let (dir, ports) = (tempfile::tempdir().expect("directory"), free_ports());
        let mut command = with_ulimit(ulimit);
        command.env("SHARDDB_MAX_CONNECTIONS", max_connections).arg("--data-dir").arg(dir.path());
        for (flag, port) in ["--sql-listen", "--rpc-listen", "--http-listen"].iter().zip(ports) {
            command.args([flag.to_string(), format!("127.0.0.1:{port}")]);
        }
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("starts");
        let node = Limited { child, ports, _dir: dir };

        let mut client = None;
        eventually("it serves", async || {
            client = connect(ports[0]).await.ok();
            client.is_some()
        })
        .await;
        (node, client.expect("connected"))
    }

    /// Connects until the node says that it has too many clients.
    async fn fill(&self) -> Vec<Client> {
        let mut clients = Vec::new();
        loop {
            match connect(self.ports[0]).await {
                Ok(client) => clients.push(client),
                Err(error) => {
                    assert_eq!(error.code().map(|code| code.code()), Some("53300"), "{error:?}");
                    return clients;
                }
            }
        }
    }
}

impl Drop for Limited {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Writes enough for the store to open new log and table files.
async fn write_much(client: &Client) {
    client.batch_execute("CREATE TABLE t (v text STORAGE PLAIN)").await.expect("creates");
    let insert = "INSERT INTO t SELECT repeat(md5(i::text), 200) FROM generate_series(1, 500) i";
    for _ in 0..12 {
        client.batch_execute(insert).await.expect("inserts");
    }
    assert_eq!(value(client, "SELECT count(*) FROM t").await, "6000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_soft_limit_of_open_files_is_raised() {
    let (node, client) = Limited::start("-Sn 128", "150").await;
    assert_eq!(value(&client, "SHOW max_connections").await, "150");
    let setting = "SELECT setting FROM pg_settings WHERE name = 'max_connections'";
    client.batch_execute("RESET ALL").await.expect("resets");
    assert_eq!(value(&client, setting).await, "150");
    assert_eq!(node.fill().await.len() + 1, 150);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sessions_leave_the_store_its_open_files() {
    let (node, client) = Limited::start("-n 128", "1000").await;
    let clients = node.fill().await;
    assert_eq!(value(&client, "SHOW max_connections").await, (clients.len() + 1).to_string());
    write_much(&client).await;
    assert_eq!(http(node.ports[2], "GET /health", "").expect("answers").0, 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_sockets_starve_neither_the_store_nor_other_clients() {
    let (node, client) = Limited::start("-n 256", "1000").await;
    let silent = |port: u16, count: usize| -> Vec<TcpStream> {
        (0..count).map(|_| TcpStream::connect(("127.0.0.1", port)).expect("connects")).collect()
    };
    let [sql, rpc, http_port] = node.ports;
    let _sockets = [silent(sql, 180), silent(rpc, 100), silent(http_port, 12)];

    write_much(&client).await;
    let late = connect(sql).await.expect("a silent socket makes room");
    assert_eq!(value(&late, "SELECT 1").await, "1");
    assert_eq!(http(http_port, "GET /health", "").expect("answers").0, 200);
}

#[test]
fn too_few_open_files_stop_the_start() {
    let dir = tempfile::tempdir().expect("directory");
    let output = with_ulimit("-n 64").arg("--data-dir").arg(dir.path()).output().expect("runs");
    one_line(&String::from_utf8_lossy(&output.stderr), "limit of open files is 64");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unknown_variable_is_a_warning_without_colours() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_PORT", "tcp://10.0.0.1:5433"), ("NO_COLOR", "")]);
    cluster.client(0).await;
    let log = cluster.nodes[0].log();
    assert!(log.contains("WARN") && log.contains("SHARDDB_PORT"), "{log}");
    assert!(!log.contains('\x1b'), "{log:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_are_private_and_settings_are_text() {
    let cluster = Cluster::start(1).await;
    for name in ["", "store", "temp", "FORMAT", "store/CURRENT"] {
        let metadata = std::fs::metadata(cluster.nodes[0].dir.join(name)).expect("exists");
        assert_eq!(metadata.permissions().mode() & 0o077, 0, "{name}");
    }

    let client = cluster.client(0).await;
    client.batch_execute("CREATE TABLE t ()").await.expect("creates");
    let version = "SELECT value::int8 > 0 FROM sharddb.settings WHERE name = 'catalog.version'";
    assert_eq!(value(&client, version).await, "t");
}

/// Seconds until the next keepalive on the node's end of a client's connection, if one is due.
#[cfg(target_os = "linux")]
fn next_keepalive(node_port: u16, client_port: u16) -> Option<u64> {
    let table = std::fs::read_to_string("/proc/net/tcp").expect("the kernel's sockets");
    let ends = format!(":{node_port:04X} 0100007F:{client_port:04X} ");
    let timer = table.lines().find(|line| line.contains(&ends))?.split_whitespace().nth(5)?;
    let hundredths = u64::from_str_radix(timer.strip_prefix("02:")?, 16).ok()?;
    Some(hundredths / 100)
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sockets_of_clients_have_the_keepalive_of_their_sessions() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let port = value(&client, "SELECT inet_client_port()").await.parse().expect("a port");
    let next = || next_keepalive(cluster.nodes[0].sql, port);
    eventually("keepalive is on", async || next().is_some()).await;
    let system = std::fs::read_to_string("/proc/sys/net/ipv4/tcp_keepalive_time").expect("reads");
    assert_eq!(value(&client, "SHOW tcp_keepalives_idle").await, system.trim());

    client.batch_execute("SET tcp_keepalives_idle = 5").await.expect("sets");
    assert_eq!(value(&client, "SHOW tcp_keepalives_idle").await, "5");
    eventually("it is due soon", async || next().is_some_and(|seconds| seconds <= 5)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_sizes_itself_by_the_cores_that_it_is_given() {
    let mut cluster = Cluster::plan(&[None]);
    cluster.restart_with(0, &[("SHARDDB_CORES", "5")]);
    cluster.client(0).await;
    let (_, metrics) = http(cluster.nodes[0].http, "GET /metrics", "").expect("answers");
    let slots = metrics.lines().find(|line| line.starts_with("sharddb_admission_slots"));
    assert_eq!(slots.and_then(|line| line.rsplit(' ').next()), Some("20"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn systemd_hears_of_readiness_and_of_a_long_stop() {
    let mut cluster = Cluster::plan(&[None]);
    let path = cluster.nodes[0].dir.with_extension("notify");
    let socket = std::os::unix::net::UnixDatagram::bind(&path).expect("binds");
    socket.set_read_timeout(Some(crate::common::PATIENCE)).expect("a timeout");
    let hears = |text: &str| {
        let mut message = [0; 512];
        while !String::from_utf8_lossy(&message).contains(text) {
            // With a timeout, the end of any child process may interrupt it.
            if let Err(error) = socket.recv(&mut message) {
                assert_eq!(error.kind(), std::io::ErrorKind::Interrupted, "{text}");
            }
        }
    };

    cluster.restart_with(
        0,
        &[("NOTIFY_SOCKET", path.to_str().expect("text")), ("SHARDDB_STOP_WAIT_S", "600")],
    );
    hears("READY=1");
    assert!(cluster.nodes[0].log().contains("ready: "));
    cluster.signal(0, rustix::process::Signal::TERM);
    hears("STOPPING=1");
    hears("EXTEND_TIMEOUT_USEC");
}
