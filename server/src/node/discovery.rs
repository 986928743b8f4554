//! How a process with an empty data directory finds its cluster, or founds a new one.
//!
//! All processes of a new cluster get the same `--join` list. The one with the lowest address is
//! the founder:
//!
//! ```text
//!   founder (a)                         b, c
//!   asks b and c: "which cluster?"  ──► "none yet"
//!   draws the cluster id and saves it
//!                                   ◄── "give me my id"   (Claim, once for each data directory)
//! ```
//!
//! The founder waits until every other address answers and belongs to no cluster. If any process of
//! the list already belongs to a cluster, a new process joins that one as an additional node.
//!
//! **No data directory ever gets the node id of another one.** A founder that lost its disk finds
//! that the others have a cluster, and becomes a new node. A member that lost its disk has a new
//! instance number, is told that its id is taken, and becomes a new node too.

use base::{ClusterId, NodeDescriptor, NodeId};
use node::control::{ControlRequest, ControlResponse, Identity, Member};
use std::time::Duration;

/// Sends control requests to a process by address.
pub(super) trait Ask {
    /// Sends a request.
    fn ask(
        &self,
        address: &str,
        request: ControlRequest,
    ) -> impl Future<Output = Result<ControlResponse, NoAnswer>> + Send;
}

/// Why a process has not answered, in one line.
#[derive(Debug, thiserror::Error)]
pub(super) enum NoAnswer {
    /// It may answer later.
    #[error("{0}")]
    Unreachable(String),
    /// It does not let this process in, and will not.
    #[error("{0}")]
    Denied(String),
    #[error("it belongs to another cluster")]
    OtherCluster,
}

/// A process that looks for its cluster.
pub(super) struct Newcomer<'a> {
    /// Its description. `node` is still 0; `instance` identifies its data directory.
    pub descriptor: NodeDescriptor,
    /// The `--join` list.
    pub join: &'a [String],
    /// A random number for the cluster's id, used if this process founds it.
    pub seed: u128,
}

/// The result of asking all other processes once.
enum Next {
    /// The process has an identity.
    Found(Identity),
    /// Ask again later, for this reason.
    Wait(String),
}

/// Pause between two rounds of questions.
const RETRY: Duration = Duration::from_millis(100);

/// A first member waits for the founder for so many rounds. Then it joins as a new node: the founder
/// may be gone for good.
const ROUNDS_FOR_FOUNDER: u64 = 100;

/// Asks the other processes until this one has an identity. Calls `report` with the reason for
/// waiting whenever it changes.
pub(super) async fn find_identity(
    newcomer: &Newcomer<'_>,
    ask: &impl Ask,
    mut report: impl FnMut(&str),
) -> Result<Identity, String> {
    let me = &newcomer.descriptor.rpc_addr;
    let is_member = newcomer.join.iter().any(|address| address == me);

    // These nodes form the meta group and hold the first range.
    if is_member && !(newcomer.descriptor.is_meta && newcomer.descriptor.is_shard) {
        return Err("a node of the --join list needs the roles meta and shard".into());
    }

    let (mut last, mut vain_claims) = (String::new(), 0);
    loop {
        match look_around(newcomer, ask, is_member, &mut vain_claims).await? {
            Next::Found(identity) => return Ok(identity),
            Next::Wait(reason) => {
                // Report each reason once, and not with every round.
                if reason != last {
                    report(&reason);
                    last = reason;
                }
            }
        }
        tokio::time::sleep(RETRY).await;
    }
}

/// Asks every other process of the list once.
async fn look_around(
    newcomer: &Newcomer<'_>,
    ask: &impl Ask,
    is_member: bool,
    vain_claims: &mut u64,
) -> Result<Next, String> {
    let me = &newcomer.descriptor.rpc_addr;
    let mut missing = Vec::new();
    for address in newcomer.join.iter().filter(|a| *a != me) {
        match ask.ask(address, ControlRequest::Hello).await {
            Ok(ControlResponse::Hello { cluster: Some(_), members, .. }) => {
                // If the cluster counts this process among its initial members, its id is reserved.
                // The founder itself cannot ask for it: it would be asking a directory that it has
                // lost.
                let place = members.iter().any(|m| m.address == *me);
                let founder = members.first().map(|m| m.address.clone());
                if place && founder.as_ref() != Some(me) && *vain_claims < ROUNDS_FOR_FOUNDER {
                    *vain_claims += 1;
                    return claim(newcomer, ask, &founder.unwrap_or_default()).await;
                }
                return join(newcomer, ask, address).await;
            }
            Ok(_) => {}
            Err(NoAnswer::Denied(reason)) => return Err(reason),
            Err(error) => missing.push(format!("{address} ({error})")),
        }
    }

    // Found a cluster only when all processes have answered: one that is missing may belong to a
    // cluster.
    if !missing.is_empty() {
        return Ok(Next::Wait(format!("waiting for {}", missing.join(", "))));
    }

    let Some(founder) = newcomer.join.iter().min().filter(|lowest| *lowest != me) else {
        return Ok(Next::Found(found(newcomer)));
    };

    let mut reason = format!("waiting for the cluster to be founded by {founder}");
    if !is_member {
        reason += &format!(
            "; if --join is meant to name this node, it must spell it as advertised: {me}"
        );
    }
    Ok(Next::Wait(reason))
}

/// Founds a cluster of all processes on the list. The founder is node 1, the others follow in the
/// order of their addresses.
fn found(newcomer: &Newcomer<'_>) -> Identity {
    let mut addresses = newcomer.join.to_vec();
    addresses.sort();
    let members = addresses
        .into_iter()
        .enumerate()
        .map(|(i, address)| Member { node: NodeId(i as u64 + 1), address })
        .collect();
    Identity { cluster: ClusterId(newcomer.seed), node: NodeId(1), members }
}

/// Asks the founder for the id that is reserved for this process. If another directory has it,
/// joins as a new node.
async fn claim(newcomer: &Newcomer<'_>, ask: &impl Ask, founder: &str) -> Result<Next, String> {
    let address = newcomer.descriptor.rpc_addr.clone();
    let request = ControlRequest::Claim { address, instance: newcomer.descriptor.instance };
    match ask.ask(founder, request).await {
        Ok(ControlResponse::Claimed(identity)) => Ok(Next::Found(identity)),
        Ok(ControlResponse::Taken) => join(newcomer, ask, founder).await,
        Ok(other) => Err(format!("{founder} answered a claim with {other:?}")),
        Err(error) => Ok(Next::Wait(format!("waiting for {founder} ({error})"))),
    }
}

/// Joins an existing cluster as a new node.
async fn join(newcomer: &Newcomer<'_>, ask: &impl Ask, address: &str) -> Result<Next, String> {
    let request = ControlRequest::Join { node: newcomer.descriptor.clone() };
    match ask.ask(address, request).await.map_err(|error| error.to_string()) {
        Ok(ControlResponse::Joined { node, cluster, .. }) => {
            Ok(Next::Found(Identity { cluster, node, members: Vec::new() }))
        }
        Ok(ControlResponse::Failed(reason)) | Err(reason) => {
            Ok(Next::Wait(format!("waiting to join through {address} ({reason})")))
        }
        Ok(other) => Err(format!("{address} answered a join with {other:?}")),
    }
}
