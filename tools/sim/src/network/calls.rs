//! The requests under way.

use super::Network;
use base::NodeId;
use futures::channel::oneshot;
use futures::future::AbortHandle;
use std::collections::BTreeMap;

/// Requests under way.
#[derive(Default)]
pub(super) struct Calls {
    next: u64,
    /// How many messages commits across ranges have sent, their cleanup included.
    pub(super) commit_messages: u64,
    /// How many each node has sent to ranges.
    pub(super) range_requests: BTreeMap<NodeId, u64>,
    /// Those among them for transactions that lock or write.
    pub(super) txn_messages: BTreeMap<NodeId, u64>,
    /// Their callers, who wait for an answer.
    pub(super) waiting: BTreeMap<u64, Call>,
    /// What works on them, with the connection that they came over.
    pub(super) running: BTreeMap<u64, ((NodeId, NodeId), AbortHandle)>,
}

/// One request under way, with the connection it went over.
pub(super) struct Call {
    pub(super) way: (NodeId, NodeId),
    pub(super) answer: oneshot::Sender<Vec<u8>>,
}

impl Calls {
    pub(super) fn add(&mut self, way: (NodeId, NodeId)) -> (u64, oneshot::Receiver<Vec<u8>>) {
        let (answer, receiver) = oneshot::channel();
        self.next += 1;
        self.waiting.insert(self.next, Call { way, answer });
        (self.next, receiver)
    }

    /// Takes out what went over connections that have ended. Dropped, it tells the callers.
    pub(super) fn end(&mut self, ways: &[(NodeId, NodeId)]) -> Vec<Call> {
        self.waiting.extract_if(.., |_, call| ways.contains(&call.way)).map(|(_, c)| c).collect()
    }

    /// What is still being worked on that came over these connections.
    pub(super) fn running_for(&self, ways: &[(NodeId, NodeId)]) -> Vec<(u64, (NodeId, NodeId))> {
        let running = self.running.iter().map(|(call, (way, _))| (*call, *way));
        running.filter(|(_, way)| ways.contains(way)).collect()
    }
}

/// A request whose caller waits. Dropped before the answer has come, it tells the other side.
pub(super) struct Awaited<'a> {
    pub(super) network: &'a Network,
    pub(super) call: u64,
    pub(super) way: (NodeId, NodeId),
}

impl Drop for Awaited<'_> {
    fn drop(&mut self) {
        let unanswered = self.network.state.lock().calls.waiting.remove(&self.call);
        if unanswered.is_some() {
            self.network.cancel(self.call, self.way);
        }
    }
}
