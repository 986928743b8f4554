//! `sharddb demo`: starts a local cluster of child processes in a temporary directory, and removes
//! it at the end.

mod regions;
mod shop;

use crate::args::DemoArgs;
use crate::exit::{Failure, print_line};
use crate::signals::{self, StopSignal};
use crate::tls::Certificates;
use rustix::process::getpgrp;
use rustix::termios::tcgetpgrp;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::sync::mpsc;

/// Time limit for the nodes to form a cluster.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for a node to finish its statements and transfer its leaders. Then it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// Listening ports of one node.
struct Ports {
    sql: u16,
    rpc: u16,
    http: u16,
    /// Where other nodes reach it: `rpc`, or a relay.
    advertised: u16,
}

/// The directory of the demo, removed when this is dropped.
struct TempDir(PathBuf);

impl TempDir {
    /// Never adopts a directory that exists: process ids repeat.
    fn create() -> Result<TempDir, Failure> {
        let parent = std::env::temp_dir();
        let mut path = parent.join(format!("sharddb-demo-{}", std::process::id()));
        if path.symlink_metadata().is_ok() {
            path.set_extension(format!("{:08x}", rand::random::<u32>()));
        }
        std::fs::create_dir_all(&parent)
            .and_then(|()| std::fs::create_dir(&path))
            .map_err(|e| Failure::new(format!("cannot create {}: {e}", path.display())))?;
        Ok(TempDir(path))
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        // If this fails, the operating system will clean its temporary directory.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// A node of the demo, running or not.
struct Node {
    ports: Ports,
    /// It stops when its input ends, and waiting for a child would close that.
    process: Option<(Child, Option<ChildStdin>)>,
}

struct Demo<'a> {
    dir: TempDir,
    tls_dir: Option<&'a Path>,
    nodes: Vec<Node>,
    /// The first ports for SQL, RPC and HTTP.
    first_ports: [u16; 3],
    /// The founders' addresses.
    join: String,
    /// With `--regions`.
    network: Option<Arc<regions::Network>>,
}

/// Runs the demo until Ctrl-C.
pub(crate) async fn run(args: &DemoArgs) -> Result<(), Failure> {
    // Otherwise each node would complain.
    let tls_dir = args.tls_dir.as_deref();
    if let Some(dir) = tls_dir {
        Certificates::load(dir)?.require_host("127.0.0.1")?;
    }

    if args.regions && (tls_dir.is_some() || usize::from(args.nodes) < regions::NAMES.len()) {
        return Err(Failure::new("--regions needs three nodes or more, and no certificates"));
    }

    // A closed terminal must end the demo too, or its nodes would be left behind.
    let mut stop_signal = StopSignal::by_signal_or_hangup()?;
    let dir = TempDir::create()?;

    let network = args.regions.then(Arc::default);
    let first_ports = [args.sql_port, args.rpc_port, args.http_port];
    let mut demo =
        Demo { dir, tls_dir, nodes: Vec::new(), first_ports, join: String::new(), network };
    demo.plan_nodes(args.nodes.into())?;
    demo.join = demo
        .nodes
        .iter()
        .map(|node| format!("127.0.0.1:{}", node.ports.advertised))
        .collect::<Vec<_>>()
        .join(",");
    let outcome = tokio::select! {
        outcome = demo.serve(!args.empty) => outcome,
        () = stop_signal.received() => Ok(()),
    };

    let (children, inputs): (Vec<_>, Vec<_>) =
        demo.nodes.iter_mut().filter_map(|node| node.process.take()).unzip();
    stop(children).await;
    drop(inputs);
    outcome
}

impl Demo<'_> {
    async fn serve(&mut self, has_shop: bool) -> Result<(), Failure> {
        let founders = 0..self.nodes.len();
        founders.clone().try_for_each(|at| self.spawn(at))?;
        // All at once: the others would wait in vain for a founder that has ended.
        let ready = futures::future::try_join_all(founders.clone().map(|at| self.ready(at)));
        let ready = tokio::time::timeout(READY_TIMEOUT, ready).await;
        ready.map_err(|_| Failure::new("the demo cluster did not become ready"))??;
        founders.for_each(|at| print_line(&self.address(at)));

        let ports: Vec<u16> = self.nodes.iter().map(|node| node.ports.sql).collect();
        if has_shop {
            shop::open(&ports).await?;
        }
        if self.network.is_some() {
            shop::set_up(ports[0], "postgres", regions::RULE, None).await?;
            print_line(
                "east leads; type cut east, and later heal east, or the same for west or south",
            );
        }
        print_line(&format!(
            "console: {}://127.0.0.1:{}/",
            self.scheme(),
            self.nodes[0].ports.http
        ));
        print_line(
            "type kill N, start N or add, and watch; stop with Ctrl-C, and nothing is left behind",
        );

        let mut lines = commands();
        while let Some(line) = lines.recv().await {
            if let Err(failure) = self.obey(&line).await {
                print_line(&failure.to_string());
            }
        }
        std::future::pending().await
    }

    async fn obey(&mut self, line: &str) -> Result<(), Failure> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let at = words.get(1).and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
        match (&words[..], at.filter(|at| *at < self.nodes.len())) {
            ([], _) => Ok(()),
            (["add"], _) => {
                self.plan_nodes(1)?;
                self.start(self.nodes.len() - 1).await
            }
            (["start", _], Some(at)) => self.start(at).await,
            ([verb @ ("cut" | "heal"), name], _) => self.set_cut_off(name, *verb == "cut"),

            (["kill", _], Some(at)) => {
                // The input stays open until the node is dead, since its end would begin an orderly stop.
                let (mut child, _input) = self.nodes[at]
                    .process
                    .take()
                    .ok_or_else(|| Failure::new("that node does not run"))?;
                // Killing fails if the node has just exited.
                let _ = child.kill().await;
                print_line(&format!("node {} is killed", at + 1));
                Ok(())
            }
            _ => Err(Failure::new(format!(
                "the commands are kill N, start N and add; N is 1 to {}",
                self.nodes.len()
            ))),
        }
    }

    fn set_cut_off(&self, name: &str, is_cut_off: bool) -> Result<(), Failure> {
        let network = self.network.as_ref().ok_or_else(|| Failure::new("that needs --regions"))?;
        let region = regions::NAMES.iter().position(|own| *own == name);
        let unknown = || Failure::new(format!("the regions are {}", regions::NAMES.join(", ")));
        network.set_cut_off(region.ok_or_else(unknown)?, is_cut_off);
        print_line(&format!("{name} is {}", if is_cut_off { "cut off" } else { "back" }));
        Ok(())
    }

    fn region(&self, at: usize) -> Option<&'static str> {
        self.network.is_some().then(|| regions::NAMES[regions::of_node(at)])
    }

    /// Chooses the ports of further nodes. The founders of a cluster get their ids in the order of their addresses as
    /// texts, so that has to be the order in which the demo numbers them.
    fn plan_nodes(&mut self, count: usize) -> Result<(), Failure> {
        let ports = self.nodes.iter().map(|node| &node.ports);
        let mut taken: Vec<u16> = ports.flat_map(|own| [own.sql, own.rpc, own.http]).collect();
        let mut take = |first| -> Result<Vec<u16>, Failure> {
            (0..count).map(|_| take_free(first, &mut taken)).collect()
        };
        let [sql, rpc, http] = self.first_ports;
        let (sql, mut rpc, http) = (take(sql)?, take(rpc)?, take(http)?);
        rpc.sort_by_key(u16::to_string);

        let no_relay = |e| Failure::new(format!("cannot start a relay: {e}"));
        let relays = regions::listeners(if self.network.is_some() { count } else { 0 });
        let mut relays = relays.map_err(no_relay)?.into_iter();

        for ((sql, rpc), http) in sql.into_iter().zip(rpc).zip(http) {
            let (region, mut advertised) = (regions::of_node(self.nodes.len()), rpc);
            if let Some((network, (port, listener))) = self.network.as_ref().zip(relays.next()) {
                network.add_relay(listener, region, rpc).map_err(no_relay)?;
                advertised = port;
            }
            self.nodes.push(Node { ports: Ports { sql, rpc, http, advertised }, process: None });
        }
        Ok(())
    }

    async fn start(&mut self, at: usize) -> Result<(), Failure> {
        if self.nodes[at]
            .process
            .as_mut()
            .is_some_and(|(child, _)| matches!(child.try_wait(), Ok(None)))
        {
            return Err(Failure::new("that node runs"));
        }
        self.spawn(at)?;

        // Without a majority it gets ready only after the next command.
        let (ready, line) = (self.ready(at), self.address(at));
        tokio::spawn(async move {
            print_line(&ready.await.map_or_else(|failure| failure.to_string(), |()| line))
        });
        Ok(())
    }

    fn spawn(&mut self, at: usize) -> Result<(), Failure> {
        let join = Some(self.join.as_str()).filter(|join| at > 0 || join.contains(','));
        let mut child = spawn_node(
            &self.dir.0.join(format!("n{}", at + 1)),
            &self.nodes[at].ports,
            join,
            self.tls_dir,
            self.region(at),
        )?;
        let input = child.stdin.take();
        self.nodes[at].process = Some((child, input));
        Ok(())
    }

    fn ready(&mut self, at: usize) -> impl Future<Output = Result<(), Failure>> + use<> {
        wait_ready(self.nodes[at].process.as_mut().and_then(|(child, _)| child.stdout.take()))
    }

    fn address(&self, at: usize) -> String {
        let Ports { sql, http, .. } = self.nodes[at].ports;
        format!(
            "node {}: postgresql://postgres@127.0.0.1:{sql}/postgres  {}://127.0.0.1:{http}/metrics{}",
            at + 1,
            self.scheme(),
            self.region(at).map(|name| format!("  {name}")).unwrap_or_default(),
        )
    }

    fn scheme(&self) -> &'static str {
        if self.tls_dir.is_some() { "https" } else { "http" }
    }
}

/// The lines of standard input. A job in the background has none: to read would stop it.
fn commands() -> mpsc::UnboundedReceiver<String> {
    let (sender, lines) = mpsc::unbounded_channel();
    if !tcgetpgrp(std::io::stdin()).is_ok_and(|foreground| foreground != getpgrp()) {
        std::thread::spawn(move || {
            std::io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
    }
    lines
}

/// Waits for the line with which a node says that it is ready.
async fn wait_ready(stdout: Option<ChildStdout>) -> Result<(), Failure> {
    let stdout = stdout.ok_or_else(|| Failure::new("a node has no output"))?;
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
    region: Option<&str>,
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
        // The nodes' complaints about each other would bury the commands.
        .env("SHARDDB_LOG", std::env::var("SHARDDB_LOG").unwrap_or_else(|_| "error".into()))
        .kill_on_drop(true);

    if let Some(join) = join {
        command.args(["--join", join]);
    }
    if let Some(region) = region {
        command.args([
            "--region",
            region,
            "--advertise-rpc",
            &format!("127.0.0.1:{}", ports.advertised),
        ]);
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

/// The first free port from this one on that no other node is to get. Its listener is closed again at once.
fn take_free(from: u16, taken: &mut Vec<u16>) -> Result<u16, Failure> {
    let is_free =
        |port: &u16| !taken.contains(port) && TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let found = (from..=u16::MAX).find(is_free);
    taken.extend(found);
    found.ok_or_else(|| Failure::new(format!("no port from {from} on is free")))
}

#[cfg(test)]
mod tests {
    use super::TempDir;

    #[test]
    fn a_directory_that_exists_is_left_alone() {
        let first = TempDir::create().unwrap();
        drop(TempDir::create().unwrap());
        assert!(first.0.exists());
    }
}
