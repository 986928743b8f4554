//! A simulated node's part in a recovery.

use super::{Node, Site};
use base::{NodeId, Version};
use node::recovery::{
    KnownNodes, Outcome, Participant, Plan, Process, Record, Request, Response, Stage,
};
use std::cell::Cell;
use storage::{Durability, Engine, Identity, WriteBatch};

#[derive(Default)]
struct SimProcess {
    must_restart: Cell<bool>,
}

/// The simulated network finds nodes by their ids, and all run the latest version.
impl Process for SimProcess {
    fn known(&self) -> Outcome<KnownNodes> {
        Ok(KnownNodes::default())
    }

    fn reached(&self, _: Vec<NodeId>) -> Vec<NodeId> {
        Vec::new()
    }

    fn raise_min(&self, _: Version) -> Outcome<()> {
        Ok(())
    }

    fn adopt(&self, _: &Plan) -> Outcome<()> {
        Ok(())
    }

    fn restart(&self) {
        self.must_restart.set(true);
    }
}

impl Node {
    /// A node that is down answers like one that waits for its cluster.
    pub(crate) fn serve_recovery(&mut self, site: &Site, request: Request) -> Outcome<Response> {
        let disk = self
            .life()
            .map_or_else(|| Engine::in_memory(self.disk.clone()), |life| life.node.disk.clone());
        let mut batch = WriteBatch::new();
        Identity { cluster: self.cluster, node: self.id }.save(&mut batch);
        disk.write(batch, Durability::Buffered).expect("room");

        let (descriptor, process) = (self.config(site).descriptor, SimProcess::default());
        let mut participant = Participant { disk, descriptor, is_halted: self.is_halted, process };
        let answer = participant.serve(request);

        if participant.process.must_restart.get() {
            let record = Record::load(&participant.disk)?;
            self.is_halted = record.stage != Stage::Serving;
            self.cluster = record.plan.map_or(self.cluster, |plan| plan.cluster);
            self.lose_power(site);
            self.start(site);
        }
        answer
    }
}
