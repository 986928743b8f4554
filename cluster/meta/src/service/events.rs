//! The cluster's record of events, and the loop that adds those of nodes.
//!
//! What was last recorded of a node is replicated too, so a new leader reports the death of the old one. A leader that
//! is lost between the two writes causes a repeated event, never a missing one.

use super::MetaService;
use crate::command::Command;
use base::codec::{from_message, to_message};
use base::meta_api::NodeStatus;
use base::placement::{EVENTS, Event, EventKind};
use base::{KvResult, NodeId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How many events are kept.
const EVENTS_MAX: u64 = 1_000;

/// The prefix of the settings that hold each node's status as of its last event.
const RECORDED: &str = ".recorded.";

impl MetaService {
    /// Stores an event under the next id, in place of the oldest.
    pub(super) async fn record_event(&self, mut event: Event) -> KvResult<()> {
        let _turn = self.recording.lock().await;
        let stored: Vec<Event> = self.decoded(EVENTS);

        // A client repeats a request whose answer was lost.
        let is_same = |own: &Event| {
            own.at_millis == event.at_millis && *own == Event { id: own.id, ..event.clone() }
        };
        if stored.iter().any(is_same) {
            return Ok(());
        }

        event.id = 1 + stored.iter().map(|own| own.id).max().unwrap_or(0);
        let (name, value) = (format!("{EVENTS}{}", event.id % EVENTS_MAX), to_message(&event));
        self.propose(Command::SetSetting { name, value: Some(value.into()) }).await.map(drop)
    }

    /// Records the changes of nodes whenever this process leads. Reports each round, and never returns.
    pub async fn keep_node_events(self: Arc<Self>, every: Duration, report: impl Fn(KvResult<()>)) {
        loop {
            self.clock.sleep(every).await;
            let outcome = match self.group.lead(self.clock.now()) {
                Ok(term) => self.record_nodes(term).await,
                Err(_) => Ok(()),
            };
            report(outcome);
        }
    }

    async fn record_nodes(&self, term: u64) -> KvResult<()> {
        // Until a request has prepared the term, the heartbeats are those of an earlier one.
        self.in_term(term, |_| ())?;
        let recorded = self.decoded::<NodeStatus>(RECORDED).into_iter();
        let mut recorded: BTreeMap<NodeId, NodeStatus> =
            recorded.map(|own| (own.descriptor.node, own)).collect();

        for mut now in self.nodes(self.clock.now()) {
            let node = now.descriptor.node;
            let before = recorded.remove(&node);

            // A new leader takes a node for healthy until it has heard of it or waited for it.
            let is_heard = self.in_term(term, |leading| leading.liveness.last(node).is_some())?;
            if let Some(before) = before.as_ref().filter(|_| !is_heard) {
                now.is_live &= before.is_live;
                now.condition = before.condition.clone();
            }

            let changes = changes(before.as_ref(), &now);
            if !changes.is_empty() {
                self.record_node(node, changes, Some(&now)).await?;
            }
        }

        for node in recorded.into_keys() {
            self.record_node(node, vec![("removed", BY_OPERATOR.into())], None).await?;
        }
        Ok(())
    }

    async fn record_node(
        &self,
        node: NodeId,
        changes: Vec<Change>,
        status: Option<&NodeStatus>,
    ) -> KvResult<()> {
        for (action, reason) in changes {
            let action = format!("node {} {action}", node.0);
            self.record_event(Event::new(
                EventKind::Node,
                self.clock.wall_millis(),
                action,
                reason,
            ))
            .await?;
        }

        let (name, value) =
            (format!("{RECORDED}{}", node.0), status.map(|own| to_message(own).into()));
        self.propose(Command::SetSetting { name, value }).await.map(drop)
    }

    /// The values of the settings with a prefix.
    fn decoded<T: bincode::Decode<()>>(&self, prefix: &str) -> Vec<T> {
        self.view.read(|state| {
            let later = state.settings.range(prefix.to_owned()..);
            let own = later.take_while(|(name, _)| name.starts_with(prefix));
            own.filter_map(|(_, value)| from_message(value).ok()).collect()
        })
    }
}

/// An action and its reason.
type Change = (&'static str, String);

const BY_OPERATOR: &str = "by an operator";

fn changes(before: Option<&NodeStatus>, now: &NodeStatus) -> Vec<Change> {
    let (address, roles) = (&now.descriptor.rpc_addr, now.descriptor.roles().join(", "));
    let Some(before) = before else {
        return vec![("joined", format!("at {address} as {roles}"))];
    };

    let (old, mut found) = (&before.descriptor, Vec::new());
    if old.life != now.descriptor.life {
        found.push(("started", format!("at {address}")));
    }
    if old.rpc_addr != *address {
        found.push(("changed address", format!("from {} to {address}", old.rpc_addr)));
    }
    if old.roles() != now.descriptor.roles() {
        found.push(("changed roles", format!("from {} to {roles}", old.roles().join(", "))));
    }

    let disks = [before, now].map(|own| own.condition.0.disk.0.name());
    if disks[0] != disks[1] {
        found.push(("changed disk state", format!("from {} to {}", disks[0], disks[1])));
    }

    let began = |holds: fn(&NodeStatus) -> bool| !holds(before) && holds(now);
    let states = [
        (began(|own| !own.is_live), "is dead", "its heartbeats have stopped"),
        (began(|own| own.is_live), "is live", "its heartbeats have resumed"),
        (began(|own| own.condition.0.is_damaged), "is damaged", "see its log"),
        (began(|own| own.is_draining.0), "is draining", BY_OPERATOR),
        (began(|own| !own.is_draining.0), "stopped draining", BY_OPERATOR),
    ];
    found.extend(
        states.into_iter().filter(|own| own.0).map(|(_, action, why)| (action, why.to_owned())),
    );
    found
}
