//! Messages to other nodes. They are collected, so that those to one node leave together.

use crate::raft::outbox::Outbox;
use base::codec::Blob;
use base::peer_api::{PeerMessage, RaftEnvelope};
use base::{NodeId, RangeId, ReplicaId};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The messages that wait to be sent.
pub(crate) struct Mail {
    outbox: Arc<dyn Outbox>,
    waiting: BTreeMap<NodeId, Vec<PeerMessage>>,
}

impl Mail {
    pub(crate) fn new(outbox: Arc<dyn Outbox>) -> Mail {
        Mail { outbox, waiting: BTreeMap::new() }
    }

    /// Queues a message for another node.
    pub(crate) fn push(&mut self, to: NodeId, message: PeerMessage) {
        self.waiting.entry(to).or_default().push(message);
    }

    /// Queues a message from one replica of a range to another.
    pub(crate) fn push_raft(
        &mut self,
        range: RangeId,
        (from_node, from): (NodeId, ReplicaId),
        (to_node, to): (NodeId, ReplicaId),
        message: impl Into<Blob>,
    ) {
        let message = message.into();
        let envelope = RaftEnvelope { range, from_node, from, to, message };
        self.push(to_node, PeerMessage::Raft(envelope));
    }

    /// Sends everything. Returns messages of which some certainly did not leave.
    pub(crate) fn flush(&mut self) -> Vec<PeerMessage> {
        let waiting = std::mem::take(&mut self.waiting);
        let sent = waiting.into_iter().map(|(to, messages)| self.outbox.send(to, messages));
        sent.filter_map(Result::err).flatten().collect()
    }
}
