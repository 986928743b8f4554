//! The node that a migration loads: a child process on loopback, alone in its cluster.

use crate::exit::Failure;
use crate::signals;
use std::path::Path;
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// The settings that the node takes from the environment. Others could make it join a cluster, or
/// ask for passwords.
const INHERITED: [&str; 5] = [
    "SHARDDB_MEMORY_BYTES",
    "SHARDDB_CACHE_BYTES",
    "SHARDDB_SCAN_CACHE_BYTES",
    "SHARDDB_ROW_CACHE_BYTES",
    "SHARDDB_RESERVE_BYTES",
];

/// The child. It ends with this process, however that ends.
pub(super) struct OwnNode(Child);

impl OwnNode {
    pub(super) fn spawn(dir: &Path) -> Result<OwnNode, Failure> {
        let failed = |error| Failure::new(format!("cannot start a node: {error}"));
        let mut command = Command::new(std::env::current_exe().map_err(failed)?);
        for (name, _) in std::env::vars_os() {
            let name = name.to_string_lossy();
            if name.starts_with("SHARDDB_") && !INHERITED.contains(&&*name) {
                command.env_remove(&*name);
            }
        }

        command.args(["start", "--with-parent", "--data-dir"]).arg(dir);
        for flag in ["--sql-listen", "--rpc-listen", "--http-listen"] {
            command.args([flag, "127.0.0.1:0"]);
        }
        command.env("SHARDDB_LOG", "error").env("SHARDDB_ANALYZE_EVERY_S", "0");

        // In a group of its own the node does not get Ctrl-C.
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0).kill_on_drop(true);
        command.spawn().map(OwnNode).map_err(failed)
    }

    /// Waits until the node serves. Returns its port for SQL.
    pub(super) async fn ready(&mut self) -> Result<u16, Failure> {
        let stdout = self.0.stdout.take().ok_or_else(|| Failure::new("the node has no output"))?;
        let mut lines = BufReader::new(stdout).lines();
        while let Ok(Some(line)) = lines.next_line().await {
            let address = line.strip_prefix("ready: postgresql://postgres@127.0.0.1:");
            if let Some(port) = address.and_then(|rest| rest.split('/').next()?.parse().ok()) {
                return Ok(port);
            }
        }
        Err(Failure::new("the node for the new directory ended before it was ready"))
    }

    /// Stops the node in order.
    pub(super) async fn stop(&mut self) -> Result<(), Failure> {
        if let Some(pid) = self.0.id() {
            signals::terminate(pid);
        }
        let status = self.0.wait().await;
        let status = status.map_err(|e| Failure::new(format!("cannot wait for the node: {e}")))?;
        match status.success() {
            true => Ok(()),
            false => Err(Failure::new(format!("the node for the new directory ended: {status}"))),
        }
    }

    pub(super) async fn kill(&mut self) {
        // This fails if the node has ended already.
        let _ = self.0.kill().await;
    }
}
