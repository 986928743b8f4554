//! Which nodes the leader can reach (`docs/design/replication.md#lasting-faults`).
//!
//! **A node that is heard and does not answer gets no lease**: others would wait for it without end.

use super::MetaService;
use super::term::Leading;
use base::{MonoTime, NodeId};

impl MetaService {
    /// The nodes to probe, if this process leads.
    pub fn heard_nodes(&self) -> Vec<NodeId> {
        let (now, timeout) = (self.clock.now(), self.config.heartbeat_timeout);
        let Ok(term) = self.group.lead(now) else { return Vec::new() };
        let mut nodes: Vec<NodeId> = self.view.read(|state| state.nodes.keys().copied().collect());
        let heard = self.in_term(term, |leading| {
            nodes.retain(|node| leading.liveness.up_for(*node, now, timeout).is_some());
            nodes
        });
        heard.unwrap_or_default()
    }

    /// Records the outcome of a probe that was sent at this time. True if the node is unreachable.
    pub fn note_probe(&self, node: NodeId, sent: MonoTime, is_answered: bool) -> bool {
        let liveness = &mut self.leading.lock().liveness;
        liveness.note_probe(node, sent, is_answered);
        liveness.unreachable_for(node).is_some()
    }

    /// True if others have to reckon with the node. One that is not live has no lease.
    pub(super) fn is_live(&self, leading: &Leading, node: NodeId, now: MonoTime) -> bool {
        let Leading { liveness, leases, .. } = leading;
        let is_gone = liveness.has_stopped(node) || liveness.unreachable_for(node).is_some();
        liveness.is_live(node, now, self.config.heartbeat_timeout)
            && (!is_gone || leases.is_running(node, now))
    }
}
