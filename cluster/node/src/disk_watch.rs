//! Finds out that the node's disk is full or stalls, and sheds its leaders meanwhile. It also starts the intent buffer.

use crate::{Node, Reporter};
use base::meta_api::DiskState;
use base::{Version, timeout};
use std::sync::Arc;
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// A disk stalls if one write or sync outlasts so many looks.
const STALL_LOOKS: u32 = 6;

/// For so many looks each state outlasts its cause.
const STALLED_AFTERWARDS: u32 = 30;
const FULL_AFTERWARDS: u32 = 6;

/// For so long leaders may try to take their row locks along.
const HANDOVER_TIME: Duration = Duration::from_secs(2);

/// What the earlier looks have seen.
#[derive(Default)]
struct DiskWatch {
    /// What each user of the disk has waited for, and for how many looks.
    waits: Vec<(Option<u64>, u32)>,
    /// The looks for which each state still lasts.
    stalled: u32,
    full: u32,
}

impl DiskWatch {
    fn look(&mut self, space: DiskState, waits: Vec<Option<u64>>) -> DiskState {
        self.waits.resize(waits.len(), (None, 0));
        for (before, now) in self.waits.iter_mut().zip(waits) {
            *before = (now, if now.is_some() && before.0 == now { before.1 + 1 } else { 0 });
        }

        let hangs = self.waits.iter().any(|(_, looks)| *looks >= STALL_LOOKS);
        self.stalled = if hangs { STALLED_AFTERWARDS } else { self.stalled.saturating_sub(1) };
        self.full =
            if space == DiskState::Full { FULL_AFTERWARDS } else { self.full.saturating_sub(1) };
        match (self.full, self.stalled) {
            (0, 0) => space,
            (0, _) => DiskState::Stalled,
            _ => DiskState::Full,
        }
    }
}

pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    let (mut watch, disks) = (DiskWatch::default(), node.store.disks());
    loop {
        let state = watch.look(node.disk.space(), node.raft.disk_waits());
        if disks.set_own(state) != state {
            log(&node, state);
        }

        node.raft.rely_on(disks.with_room());
        let successors = if state.can_lead() { Vec::new() } else { disks.successors() };
        if state == DiskState::Full {
            timeout(&*node.clock, HANDOVER_TIME, node.store.shed_to(&successors)).await;
        }
        node.raft.shed_to(successors);
        if state == DiskState::Healthy {
            buffer_intents(&node);
        }

        reporter.succeed();
        node.clock.sleep(LOOK_EVERY).await;
    }
}

/// Has the store take its intents into memory, if that pays.
fn buffer_intents(node: &Node) {
    if node.client.active_version() >= Version::BUFFERED_INTENTS
        && node.disk.should_buffer_intents()
    {
        let disk = node.disk.clone();
        node.clock.compute(Box::new(move || {
            if let Err(error) = disk.buffer_intents() {
                tracing::debug!(%error, "the intents stay in the engine");
            }
        }));
    }
}

fn log(node: &Node, state: DiskState) {
    let id = node.id.0;
    match state {
        DiskState::Healthy => tracing::warn!("the disk of node {id} is healthy again"),
        DiskState::Low => {
            tracing::warn!("the disk of node {id} is low on space: it takes no more replicas")
        }
        DiskState::Full => {
            tracing::error!("the disk of node {id} is full: it sheds its leaders and replicas")
        }
        DiskState::Stalled => {
            tracing::error!("the disk of node {id} is stalled: it sheds its leaders")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wait_without_progress_is_a_stall_and_it_is_remembered() {
        let mut watch = DiskWatch::default();
        let mut is_stalled =
            |wait| watch.look(DiskState::Healthy, vec![None, wait]) == DiskState::Stalled;
        assert!(!(0..100).any(|write| is_stalled(Some(write / 3))));
        assert_eq!((0..100).find(|_| is_stalled(Some(77))), Some(STALL_LOOKS));
        assert_eq!((1..100).find(|_| !is_stalled(None)), Some(STALLED_AFTERWARDS));
    }
}
