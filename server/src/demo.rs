//! `sharddb demo`: starts a local cluster of child processes in a temporary directory, and removes
//! it at the end.

use crate::cli::DemoArgs;
use crate::exit::Failure;
use crate::signals::{self, StopSignal};
use crate::tls::Certificates;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// Time limit for the nodes to form a cluster.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for a node to finish its statements and transfer its leaders. Then it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// Listening ports of one node.
struct Ports {
    sql: u16,
    rpc: u16,
    http: u16,
}

/// The directory of the demo, removed when this is dropped.
struct TempDir(PathBuf);

impl Drop for TempDir {
    fn drop(&mut self) {
        // If this fails, the operating system will clean its temporary directory.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// Runs the demo until Ctrl-C or until a node exits by itself.
pub(crate) async fn run(args: &DemoArgs) -> Result<(), Failure> {
    // Otherwise each node would complain.
    let tls_dir = args.tls_dir.as_deref();
    if let Some(dir) = tls_dir {
        Certificates::load(dir)?.require_host("127.0.0.1")?;
    }

    // A closed terminal must end the demo too, or its nodes would be left behind.
    let mut stop_signal = StopSignal::by_signal_or_hangup()?;
    let dir = TempDir(std::env::temp_dir().join(format!("sharddb-demo-{}", std::process::id())));
    std::fs::create_dir_all(&dir.0)
        .map_err(|e| Failure::new(format!("cannot create {}: {e}", dir.0.display())))?;

    let ports = choose_ports(args.nodes);
    let join = ports.iter().map(|p| format!("127.0.0.1:{}", p.rpc)).collect::<Vec<_>>().join(",");

    let mut children = Vec::new();
    for (i, ports) in ports.iter().enumerate() {
        let join = (args.nodes > 1).then_some(join.as_str());
        children.push(spawn_node(&dir.0.join(format!("n{}", i + 1)), ports, join, tls_dir)?);
    }

    // Keep the standard inputs of the nodes open: a node stops when its input ends, and waiting for
    // a child process would close it.
    let inputs: Vec<_> = children.iter_mut().map(|child| child.stdin.take()).collect();

    let scheme = if tls_dir.is_some() { "https" } else { "http" };
    let outcome = tokio::select! {
        outcome = serve(&mut children, &ports, scheme) => outcome,
        () = stop_signal.received() => Ok(()),
    };

    stop(children).await;
    drop(inputs);
    outcome
}

/// Waits until all nodes are ready, prints their addresses, and then waits until one of them exits.
async fn serve(children: &mut [Child], ports: &[Ports], scheme: &str) -> Result<(), Failure> {
    for child in children.iter_mut() {
        tokio::time::timeout(READY_TIMEOUT, wait_ready(child))
            .await
            .map_err(|_| Failure::new("the demo cluster did not become ready"))??;
    }

    for (i, ports) in ports.iter().enumerate() {
        crate::exit::print_line(&format!(
            "node {}: postgresql://postgres@127.0.0.1:{}/postgres  {scheme}://127.0.0.1:{}/metrics",
            i + 1,
            ports.sql,
            ports.http
        ));
    }
    crate::exit::print_line("stop with Ctrl-C; nothing is left behind");

    let ends = children.iter_mut().map(|child| Box::pin(child.wait()));
    // The demo ends with the first node that exits, whichever it is.
    let _ = futures::future::select_all(ends).await;
    Err(Failure::new("a node of the demo cluster ended"))
}

/// Waits for the line with which a node says that it is ready.
async fn wait_ready(child: &mut Child) -> Result<(), Failure> {
    let stdout = child.stdout.take().ok_or_else(|| Failure::new("a node has no output"))?;
    let mut lines = BufReader::new(stdout).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        if line.starts_with("ready:") {
            return Ok(());
        }
    }
    Err(Failure::new("a node of the demo cluster ended before it was ready"))
}

/// Starts one node as a process of its own.
fn spawn_node(
    dir: &Path,
    ports: &Ports,
    join: Option<&str>,
    tls_dir: Option<&Path>,
) -> Result<Child, Failure> {
    let program = std::env::current_exe()
        .map_err(|e| Failure::new(format!("cannot find the own program: {e}")))?;

    let mut command = Command::new(program);
    command
        .arg("start")
        .args(["--data-dir".as_ref(), dir.as_os_str()])
        .args(["--sql-listen", &format!("127.0.0.1:{}", ports.sql)])
        .args(["--rpc-listen", &format!("127.0.0.1:{}", ports.rpc)])
        .args(["--http-listen", &format!("127.0.0.1:{}", ports.http)])
        // The node stops when its standard input ends, so it does not outlive a demo that was
        // killed.
        .arg("--with-parent")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        // In a group of its own the node does not get Ctrl-C: the demo stops its nodes in order.
        .process_group(0)
        .kill_on_drop(true);

    if let Some(join) = join {
        command.args(["--join", join]);
    }
    if let Some(dir) = tls_dir {
        command.arg("--tls-dir").arg(dir);
    }
    command.spawn().map_err(|e| Failure::new(format!("cannot start a node: {e}")))
}

/// Stops all nodes at the same time. If they stopped one after the other, each would first transfer
/// its leaders to a node that stops next.
async fn stop(mut children: Vec<Child>) {
    for child in &children {
        if let Some(pid) = child.id() {
            signals::terminate(pid);
        }
    }
    for child in &mut children {
        if tokio::time::timeout(STOP_TIMEOUT, child.wait()).await.is_err() {
            // Killing fails if the node has just exited.
            let _ = child.kill().await;
        }
    }
}

/// Chooses the default ports, or the next free ones.
fn choose_ports(nodes: u16) -> Vec<Ports> {
    let (mut sql, mut rpc, mut http) = (5433, 7433, 8080);
    (0..nodes)
        .map(|_| Ports { sql: free(&mut sql), rpc: free(&mut rpc), http: free(&mut http) })
        .collect()
}

/// The next free port.
fn free(next: &mut u16) -> u16 {
    loop {
        let port = *next;
        *next += 1;

        // This listener is closed again at once, so the node can use the port.
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}
