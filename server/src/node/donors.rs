//! Opens the store. **It gives up a lost table file only while each of its ranges has a running voter with all files**:
//! all its keys become a hole, so if every node did so, no copy of them would be left.

use super::local_state::{LocalState, failure};
use crate::control_client::{ask, greet};
use crate::exit::Failure;
use crate::settings::Settings;
use base::{ClusterId, NodeId, RangeId};
use cli::report::NodeReport;
use futures::future::join_all;
use node::control::{ControlRequest, ControlResponse};
use rpc::Policy;
use shard::raft::repair::stored_descriptors;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use storage::{Engine, EngineOptions, StorageError};

/// The others may be starting too.
const PATIENCE: Duration = Duration::from_secs(15);
const ASK_EVERY: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(2);

pub(super) async fn open_store(
    settings: &Settings,
    options: EngineOptions,
    policy: Arc<Policy>,
) -> Result<Engine, Failure> {
    let path = &settings.data_dir;
    let lost = match Engine::open(path, &options) {
        Err(lost @ StorageError::LostFile(_)) => lost,
        opened => return opened.map_err(failure),
    };

    // Meta's state lies in no file that could be given up.
    let records = Engine::own_records(path, &options).map_err(failure)?;
    let mut ranges = stored_descriptors(&records).map_err(failure)?;
    ranges.retain(|range| range.range != RangeId::META);

    let local = LocalState::new(records);
    let own = local.identity()?.ok_or_else(|| failure(lost.clone()))?;
    let addresses = local.peer_addresses(settings)?;

    let begun = Instant::now();
    loop {
        let answers =
            join_all(addresses.iter().map(|address| whole_node(address, own.cluster, &policy)))
                .await;
        let whole: BTreeSet<NodeId> = answers.into_iter().flatten().collect();

        if ranges.iter().all(|range| range.voters().any(|voter| whole.contains(&voter))) {
            return Engine::open(path, &EngineOptions { may_lose_files: true, ..options })
                .map_err(failure);
        }
        if begun.elapsed() >= PATIENCE {
            return Err(Failure::new(format!(
                "{lost}, and too few other nodes are running with all their files: start them, or put a good copy of it back"
            )));
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

/// The node of this cluster at an address, if it runs and its store has no holes.
async fn whole_node(address: &str, cluster: ClusterId, policy: &Arc<Policy>) -> Option<NodeId> {
    let (peer, _) = greet(address, policy).await.ok()?;
    let ControlResponse::Hello { cluster: found, .. } =
        ask(&peer, ControlRequest::Hello, TIMEOUT).await.ok()?
    else {
        return None;
    };

    let inspection = ControlRequest::Inspect { with_diagnostics: false };
    let ControlResponse::Report(json) = ask(&peer, inspection, TIMEOUT).await.ok()? else {
        return None;
    };
    let report: NodeReport = serde_json::from_str(&json).ok()?;
    (found == Some(cluster) && report.has_all_files).then_some(NodeId(report.node))
}
