//! The control messages between processes: finding the cluster at the first start, news between SQL
//! nodes, and the requests of the command line. `rpc` carries them as bytes.

use base::codec::Needs;
use base::{ClusterId, NodeDescriptor, NodeId, Timestamp, Version};
use bincode::{Decode, Encode};

/// A request between two processes that is neither for a range nor for meta.
#[derive(Clone, Debug, Encode, Decode)]
pub enum ControlRequest {
    /// Asks which cluster a process belongs to. Sent by a process that looks for its own.
    Hello,
    /// An initial member asks the founder for its id. `instance` identifies its data directory: an
    /// id is given to one directory only. Otherwise a member that lost its disk could return with
    /// the same id and vote twice.
    Claim {
        address: String,
        instance: u128,
    },
    /// A process asks to become a new node, or a returning one reports its addresses.
    Join {
        node: NodeDescriptor,
    },
    /// The catalog has changed: adopt the version of `at` or later and answer; with `drain` also
    /// wait for transactions that have used this table under an older version in the way of the lock of
    /// this number.
    Catalog {
        at: Timestamp,
        drain: Option<(u32, u8)>,
    },
    /// There are new notifications (`NOTIFY`).
    Notifications,
    /// Asks for the sessions that wait, to find a deadlock over several nodes.
    Waits,
    /// DROP DATABASE asks how many sessions use a database here; `end` tells them to end.
    Sessions {
        database: u32,
        end: bool,
    },
    /// A snapshot asks for the transactions that had not committed at a time.
    Transactions {
        at: Timestamp,
    },
    /// A request of the command line to meta (`sharddb status`, `sharddb cluster`).
    Meta(base::meta_api::MetaRequest),
    /// A request of the command line to a range. The receiving node passes it on to the range's
    /// leader.
    Admin {
        range: base::RangeId,
        op: base::api::RangeOp,
    },
    /// Moves a replica of a range.
    Move {
        range: base::RangeId,
        to: NodeId,
        from: Option<NodeId>,
    },
    /// Splits the range that holds a key, at this key.
    SplitKey {
        key: base::Key,
    },
    /// Splits a table before a primary key, given as SQL literals.
    SplitTable {
        table: String,
        at: Vec<String>,
    },
    /// Asks whether a session of this node claims a fence.
    Claimed {
        session: u64,
        process_started: u64,
        lock: base::Key,
    },
    /// Asks what this node has in the way of an advisory lock.
    Advisory(catalog::advisory::Question),
    /// For the views of statistics, and to interrupt a session.
    Monitor(sql::monitor::Question),
    /// See [`txn::LeaseRequest::Agree`].
    AgreeToReadLease {
        table: u32,
        quiet_ms: u64,
        is_binding: bool,
    },
    /// See [`txn::LeaseRequest::Revoke`].
    RevokeReadLease {
        table: u32,
        id: Timestamp,
    },
    /// Runs a transaction for a session of the caller.
    Delegate(Box<sql::delegation::Request>),
    CancelDelegated(sql::delegation::RequestId),
    /// For the node's [`ddl::SortService`].
    SortEntries(base::codec::Blob),
    ParallelJoin(executor::parallel::JoinRequest),
    /// The caller is reached at this address.
    Announce(String),
    /// Asks for the process's own view of the cluster, and for its part of a support bundle.
    Inspect {
        with_diagnostics: bool,
    },
    /// Asks for the tables and values of range bounds.
    DescribeKeys(Vec<base::Key>),
    Recovery(crate::recovery::Request),
    UnloggedFences(catalog::FenceRequest),
    /// Passes an encoded request on to a node that the caller cannot reach, and its answer back.
    Relay {
        to: NodeId,
        request: base::codec::Blob,
        timeout_ms: u64,
    },
    Repair(crate::repair::Request),
    /// Like `Relay`, for a range or for meta on that node.
    RelayRange(NodeId, Box<base::api::RangeRequest>),
    RelayMeta(NodeId, base::meta_api::MetaRequest),
    /// [`ControlRequest::Catalog`] with the rows of the change.
    CatalogRows {
        at: Timestamp,
        drain: Option<(u32, u8)>,
        excerpt: Box<catalog::Excerpt>,
    },
    /// Asks for the secret on which the nodes of an upgraded cluster agree.
    Secret(Needs<{ Version::RPC_PROOFS.0 }>),
}

impl ControlRequest {
    /// True for the requests of a process that belongs to no cluster yet. All others need the
    /// cluster's id, so that a caller with a wrong address cannot change another cluster.
    pub fn is_allowed_before_joining(&self) -> bool {
        match self {
            ControlRequest::Hello | ControlRequest::Claim { .. } => true,
            ControlRequest::Join { node } => node.node == NodeId(0),
            ControlRequest::Recovery(crate::recovery::Request::WasLost { .. }) => true,
            _ => false,
        }
    }
}

/// The answer to a control request.
#[derive(Clone, Debug, Encode, Decode)]
pub enum ControlResponse {
    /// The cluster this process belongs to, if any, and the addresses it knows.
    Hello {
        cluster: Option<ClusterId>,
        members: Vec<Member>,
        nodes: Vec<(NodeId, String)>,
    },
    /// The identity of an initial member.
    Claimed(Identity),
    /// Another data directory has this id.
    Taken,
    /// The node has joined.
    Joined {
        node: NodeId,
        cluster: ClusterId,
        nodes: Vec<NodeDescriptor>,
    },
    Meta(base::meta_api::MetaResponse),
    Admin(Box<base::api::RangeResponse>),
    /// The node that no longer holds the replica.
    Moved {
        from: NodeId,
    },
    /// The left and the right range; `None` when the key bounds a range already.
    Split(Option<(base::RangeId, base::RangeId)>),
    /// The sessions that wait.
    Waits(Vec<base::session_wait::SessionWait>),
    /// The number of sessions that use a database.
    Sessions(u64),
    /// The first number that no transaction had, and those below it that had not committed.
    Transactions(u64, Vec<u64>),
    Done,
    /// The request failed, for this reason.
    Failed(String),
    /// Whether the session claims the lock.
    IsClaimed(bool),
    Advisory(catalog::advisory::Answer),
    Monitor(sql::monitor::Answer),
    Delegated(sql::delegation::Response),
    SortedEntries(base::codec::Blob),
    ParallelJoin(Box<executor::parallel::JoinResponse>),
    /// In JSON, so that it can gain fields without a cluster version.
    Report(String),
    /// `None` for a key of no known table.
    DescribedKeys(Vec<Option<String>>),
    Recovery(crate::recovery::Response),
    UnloggedFences(Vec<catalog::UnloggedFence>),
    Repair(crate::repair::Response),
    RelayedRange(Box<base::KvResult<base::api::RangeResponse>>),
    RelayedMeta(Box<base::KvResult<base::meta_api::MetaResponse>>),
    Secret(Needs<{ Version::RPC_PROOFS.0 }>, String),
}

/// One of the nodes with which a cluster began.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Member {
    /// Its id.
    pub node: NodeId,
    /// Its advertised address.
    pub address: String,
}

/// The identity of a process. It is written to the data directory once and never changes.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Identity {
    /// Its cluster.
    pub cluster: ClusterId,
    /// Its id in it.
    pub node: NodeId,
    /// The members with which the cluster began: the first voters of the meta group.
    pub members: Vec<Member>,
}

impl Identity {
    /// The ids of the initial members.
    pub fn member_ids(&self) -> Vec<NodeId> {
        self.members.iter().map(|m| m.node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{KvError, api, meta_api, peer_api};

    #[test]
    fn kept_bytes_are_read() {
        testkit::kept_bytes! {
            "control_request": ControlRequest,
            "control_response": ControlResponse,
            "delegated_request": sql::delegation::Request,
            "delegated_response": sql::delegation::Response,
            "join_request": executor::parallel::JoinRequest,
            "join_response": executor::parallel::JoinResponse,
            "members": Vec<Member>,
            "range_request": api::RangeRequest,
            "range_response": api::RangeResponse,
            "meta_request": meta_api::MetaRequest,
            "meta_response": meta_api::MetaResponse,
            "peer_message": peer_api::PeerMessage,
            "error": KvError,
            "recovery_record": crate::recovery::Record,
            "scrub_position": crate::scrub::Position,
        }
    }
}
