//! The first frames of a connection. Client and server check that they belong together: the same
//! protocol, the same version, the same cluster, and the node that the client expects.
//!
//! Programs of all versions read these frames, so they never change. The sender's [`Versions`] stand in
//! the place of a request's id.

use crate::frame::VERSION;
use crate::handler::Caller;
use crate::identity::LocalIdentity;
use crate::policy::{Evidence, Party};
use base::codec::to_message_at;
use base::{ClusterId, NodeId, Version, Versions};
use bincode::{Decode, Encode};

/// Distinguishes this protocol from others that may connect to the port by mistake.
const MAGIC: u64 = u64::from_be_bytes(*b"ShardRPC");
/// Longest payload of a handshake. An unknown peer cannot make us keep more.
pub(crate) const PAYLOAD_BYTES_MAX: usize = 1024;

/// The first message of a client. It says which cluster and node the client expects.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Hello {
    magic: u64,
    version: u8,
    cluster: Option<ClusterId>,
    from: NodeId,
    /// The node that the client means to reach, 0 for any.
    to: NodeId,
}

/// The server's introduction, when it accepts the client.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Welcome {
    cluster: Option<ClusterId>,
    node: NodeId,
}

/// The reason why the server refuses a client.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// It belongs to another cluster.
    #[error("{0}")]
    OtherCluster(String),
    /// The policy does not let it in.
    #[error("{0}")]
    Denied(String),
    /// Any other reason, for example a different version of the protocol.
    #[error("{0}")]
    Other(String),
}

impl From<String> for Refusal {
    fn from(reason: String) -> Refusal {
        Refusal::Other(reason)
    }
}

impl Hello {
    pub fn new(local: &LocalIdentity, to: NodeId) -> Hello {
        Hello { magic: MAGIC, version: VERSION, cluster: local.cluster(), from: local.node(), to }
    }

    /// The caller, and the node that it means to reach. Either may be 0.
    pub fn ends(&self) -> (NodeId, NodeId) {
        (self.from, self.to)
    }

    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        self.cluster
    }

    /// The client, as the server's policy sees it.
    fn party(&self, local: &LocalIdentity, versions: Versions, evidence: Evidence) -> Party {
        let is_member = self.cluster.is_some() && self.cluster == local.cluster();
        Party { node: if is_member { self.from } else { NodeId(0) }, versions, evidence }
    }

    /// Decides on the server whether to accept this client. `id` is that of its frame.
    pub fn admit(
        &self,
        local: &LocalIdentity,
        id: u64,
        evidence: Evidence,
    ) -> Result<(Caller, Party), Refusal> {
        // The policy comes first: the other refusals name the cluster and the node.
        let party = self.party(local, versions_in(id), evidence);
        local.policy().check(&party).map_err(Refusal::Denied)?;
        Ok((self.check(local)?, party))
    }

    fn check(&self, local: &LocalIdentity) -> Result<Caller, Refusal> {
        if self.magic != MAGIC {
            return Err("this is not the internal protocol of ShardDB".to_owned().into());
        }

        if self.version != VERSION {
            let reason =
                format!("protocol version {} is not spoken here, {VERSION} is", self.version);
            return Err(reason.into());
        }

        // A process that is joining has no cluster yet; it is accepted.
        if let (Some(theirs), Some(ours)) = (self.cluster, local.cluster())
            && theirs != ours
        {
            let reason = format!("this node belongs to another cluster ({ours}, not {theirs})");
            return Err(Refusal::OtherCluster(reason));
        }

        // The address may have belonged to another node before: the client must not mistake us for
        // it.
        if self.to != NodeId(0) && self.to != local.node() {
            let reason = match local.node() {
                NodeId(0) => format!("this process is not {} (yet)", self.to),
                node => format!("this is {node}, not {}", self.to),
            };
            return Err(reason.into());
        }

        Ok(Caller { node: self.from, cluster: self.cluster })
    }
}

impl Welcome {
    pub fn new(local: &LocalIdentity) -> Welcome {
        Welcome { cluster: local.cluster(), node: local.node() }
    }

    pub(crate) fn node(&self) -> NodeId {
        self.node
    }
}

/// Encodes a message of the handshake, which a program of any version must be able to read.
pub(crate) fn encode(message: &impl Encode) -> Vec<u8> {
    to_message_at(Version::FIRST, message)
}

/// The id of a handshake's frame.
pub(crate) fn id_of(versions: Versions) -> u64 {
    u16::from_be_bytes([versions.min.0, versions.max.0]).into()
}

/// The versions in the id of a handshake's frame.
pub(crate) fn versions_in(id: u64) -> Versions {
    let [min, max] = (id as u16).to_be_bytes().map(|byte| Version(byte).max(Version::FIRST));
    Versions { min, max }
}
