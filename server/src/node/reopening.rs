//! Restarts the process when a repair has left a file that only an opening of the store can drop.

use super::handler::NodeHandler;
use super::threads::die;
use node::Reporter;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Nodes that are repaired at the same time may each wait for the others.
const SAFE_STOP_PATIENCE: Duration = Duration::from_secs(10);
const DRAIN_PATIENCE: Duration = Duration::from_secs(2);

/// To the store and to clients this is a crash. The process keeps its id, so a supervisor notices nothing.
pub(super) async fn run((handler, program): (Arc<NodeHandler>, PathBuf), reporter: Reporter) {
    let node = loop {
        reporter.succeed();
        match handler.node() {
            Some(node) if node.disk.needs_reopening() => break node,
            _ => tokio::time::sleep(LOOK_EVERY).await,
        }
    };

    let _ = tokio::time::timeout(SAFE_STOP_PATIENCE, node.await_safe_stop()).await;
    let _ = tokio::time::timeout(DRAIN_PATIENCE, node.raft.drain()).await;

    // The next start drops the file just as well.
    if handler.observed.is_stopping() {
        return std::future::pending().await;
    }
    tracing::warn!(target: "audit", "the node restarts to drop a damaged file");
    let error = Command::new(program).args(std::env::args_os().skip(1)).exec();
    die(&format!("cannot restart ({error}): start the node again"));
}
