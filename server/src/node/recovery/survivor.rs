//! The process of a node as a participant in a recovery.

use super::report;
use crate::exit::Failure;
use crate::node::local_state::LocalState;
use crate::node::threads::die;
use crate::node::{Access, Foundation};
use base::codec::to_message;
use base::{NodeId, Version};
use futures::future::join_all;
use node::control::{ControlRequest, ControlResponse};
use node::recovery::{KnownNodes, Outcome, Participant, Plan, Process, Request, Stage};
use parking_lot::Mutex;
use rpc::{LocalIdentity, Pool, RpcConfig};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;

/// A node that does not answer within this time counts as silent.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// Time for the answer to leave before a restart.
const RESTART_DELAY: Duration = Duration::from_millis(100);

/// Answers the requests of a recovery, one at a time.
#[derive(Clone)]
pub(in crate::node) struct RecoveryService(Arc<Mutex<Participant<NodeProcess>>>);

impl RecoveryService {
    pub(in crate::node) fn of(foundation: &Foundation) -> Result<RecoveryService, Failure> {
        let process = NodeProcess {
            local: foundation.local.clone(),
            access: foundation.access.clone(),
            identity: foundation.rpc_identity.clone(),
            program: std::env::current_exe().unwrap_or_default(),
        };
        let (disk, descriptor) = (foundation.disk.clone(), foundation.descriptor()?);
        let is_halted = foundation.recovery.stage != Stage::Serving;
        Ok(RecoveryService(Arc::new(Mutex::new(Participant {
            disk,
            descriptor,
            is_halted,
            process,
        }))))
    }

    /// The work goes on if the caller leaves.
    pub(in crate::node) async fn serve(self, request: Request) -> ControlResponse {
        match tokio::task::spawn_blocking(move || self.0.lock().serve(request)).await {
            Ok(Ok(response)) => ControlResponse::Recovery(response),
            Ok(Err(reason)) => ControlResponse::Failed(reason),
            Err(panic) => ControlResponse::Failed(panic.to_string()),
        }
    }
}

struct NodeProcess {
    local: LocalState,
    access: Arc<Access>,
    identity: Arc<LocalIdentity>,
    /// As of the start: the system no longer names a file that was replaced.
    program: PathBuf,
}

impl Process for NodeProcess {
    fn known(&self) -> Outcome<KnownNodes> {
        super::known(&self.local).map_err(|error| error.to_string())
    }

    fn reached(&self, nodes: Vec<NodeId>) -> Vec<NodeId> {
        let pool = Pool::new(self.identity.clone(), RpcConfig::default());
        for (node, address) in self.local.addresses().unwrap_or_default() {
            pool.set_address(node, &address);
        }

        let hello = to_message(&ControlRequest::Hello);
        let calls = nodes.iter().map(|node| pool.call_control(*node, &hello, PROBE_TIMEOUT));
        let answers = Handle::current().block_on(join_all(calls));
        nodes
            .into_iter()
            .zip(answers)
            .filter(|(_, answer)| answer.is_ok())
            .map(|(node, _)| node)
            .collect()
    }

    fn raise_min(&self, version: Version) -> Outcome<()> {
        if self.access.versions().max < version {
            return Err(format!(
                "a recovery needs version {version}: start the node without version_max"
            ));
        }
        self.access.raise_min(version).map_err(|error| error.to_string())
    }

    fn adopt(&self, plan: &Plan) -> Outcome<()> {
        tracing::warn!(target: "audit", lost = report::list(&plan.report.lost), "the cluster is recovered");
        super::adopt(&self.local, plan).map_err(|error| error.to_string())
    }

    /// To the store this is a crash. The process keeps its id, so a supervisor notices nothing.
    fn restart(&self) {
        tracing::warn!(target: "audit", "the node restarts for `sharddb cluster recover`");
        let mut command = std::process::Command::new(&self.program);
        command.args(std::env::args_os().skip(1));
        tokio::spawn(async move {
            tokio::time::sleep(RESTART_DELAY).await;
            let error = command.exec();
            die(&format!("cannot restart ({error}): start the node again"));
        });
    }
}
