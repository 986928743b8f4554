//! Looks for running nodes below [`Version::FLOOR`], beside which this program must not start.
//!
//! An operator who restarts one node of release 0.3.0 with this binary expects a rolling upgrade. Opening the directory would
//! raise its format, after which neither binary could bring the node back into its cluster. So the peers are asked first.
//!
//! Safety does not rest on this: a peer that is missed, or starts later, is refused by the handshake (`rpc::Policy`).

use super::local_state::LocalState;
use crate::exit::Failure;
use crate::settings::Settings;
use base::{ClusterId, NodeId, Version};
use futures::future::join_all;
use rpc::{LocalIdentity, Peer, Policy};
use std::sync::Arc;
use std::time::Duration;
use storage::{Engine, EngineOptions};

/// A running node answers at once. One that is starting too does not answer before it has asked.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Fails if the data directory is below the floor and a peer still runs there. It changes no file.
pub(super) async fn check_before_opening(
    settings: &Settings,
    options: &EngineOptions,
    asking: &Arc<Policy>,
) -> Result<(), Failure> {
    let path = &settings.data_dir;
    if !storage::format_of(path).is_ok_and(|format| format < Version::FLOOR) {
        return Ok(());
    }

    // Without its records the node still has `--join`. Opening the store reports the damage.
    let empty = || Engine::in_memory(storage::MemDisk::new());
    let records = Engine::own_records(path, options).unwrap_or_else(|_| empty());
    check(settings, &LocalState::new(records), asking).await
}

/// Fails with what the operator has to do if a known peer runs below the floor.
pub(super) async fn check(
    settings: &Settings,
    local: &LocalState,
    asking: &Arc<Policy>,
) -> Result<(), Failure> {
    let cluster = local.identity()?.map(|own| own.cluster);
    let addresses = local.peer_addresses(settings)?;
    let answers = join_all(addresses.iter().map(|address| greet(address, cluster, asking))).await;

    let is_old =
        |(node, format): &(NodeId, Version)| *node != NodeId(0) && *format < Version::FLOOR;
    match answers.into_iter().flatten().find(is_old) {
        Some((node, format)) => Err(Failure::new(rpc::below_floor(node, format))),
        None => Ok(()),
    }
}

/// The node at an address with the format of its directory, unless it belongs to another cluster.
async fn greet(
    address: &str,
    cluster: Option<ClusterId>,
    asking: &Arc<Policy>,
) -> Option<(NodeId, Version)> {
    let identity = Arc::new(LocalIdentity::unknown(asking.clone()));
    if let Some(cluster) = cluster {
        identity.set(cluster, NodeId(0));
    }
    let peer = Peer::any_node(address, identity.clone(), Arc::default());
    Some((peer.server_node(TIMEOUT).await.ok()?, identity.peer_minimum()))
}
