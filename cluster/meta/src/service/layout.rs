//! The layout that placement works on, from the replicated state and the leader's memory, and the nodes
//! that an operator has asked to drain.

use super::MetaService;
use crate::command::Command;
use crate::liveness::Liveness;
use crate::placement::{Goal, Health, Layout, NodeView, RangeView, SpaceUsage, bottleneck};
use crate::state::MetaState;
use base::codec::Blob;
use base::meta_api::{DiskState, MetaResponse};
use base::placement::{
    Bottleneck, LOAD_WINDOW_MS, NumberSetting, PLACEMENT_MODE, PlacementMode, RANGE_MAX_BYTES,
    RANGE_MAX_COLOCATED_BYTES, RANGE_MAX_LOAD, RANGE_READ_LEASES, REPAIR_AFTER_MS,
    REPLICATION_FACTOR,
};
use base::{KvError, KvResult, MonoTime, NodeDescriptor, NodeId, RangeId};
use std::collections::BTreeSet;
use std::time::Duration;

/// For this long after its return a node counts as starting.
const SETTLING: Duration = Duration::from_secs(5);

/// The setting that is there while a node drains.
pub(crate) fn drain_setting(node: NodeId) -> String {
    format!(".drain.{}", node.0)
}

impl MetaService {
    /// What the settings ask for.
    pub(super) fn goal(&self) -> Goal {
        let mode = self.setting(PLACEMENT_MODE).and_then(|text| PlacementMode::parse(&text));
        let leases =
            self.setting(RANGE_READ_LEASES.name).and_then(|text| RANGE_READ_LEASES.parse(&text));
        Goal {
            mode: mode.unwrap_or_default(),
            factor: self.number(&REPLICATION_FACTOR) as usize,
            range_bytes_max: self.number(&RANGE_MAX_BYTES),
            colocated_bytes_max: self.number(&RANGE_MAX_COLOCATED_BYTES),
            range_load_max: self.number(&RANGE_MAX_LOAD),
            has_read_leases: leases.unwrap_or(RANGE_READ_LEASES.default),
        }
    }

    /// For how long a load has to last.
    pub(super) fn load_window(&self) -> Duration {
        Duration::from_millis(self.number(&LOAD_WINDOW_MS))
    }

    fn number(&self, setting: &NumberSetting) -> u64 {
        self.setting(setting.name).and_then(|text| setting.parse(&text)).unwrap_or(setting.default)
    }

    /// The cluster as it is now. Only the leader knows it, once a request of its term has come.
    pub fn layout(&self) -> KvResult<Layout> {
        let now = self.clock.now();
        let term = self.group.lead(now)?;
        let meta = self.group.descriptor().map(|own| RangeView::of(&own, self.group.leader(), 0));
        let patience = Duration::from_millis(self.number(&REPAIR_AFTER_MS));
        let window = self.load_window();

        // Timestamps and leases wait for the leader's memory, so the ranges are copied without it.
        let mut ranges: Vec<RangeView> = meta.into_iter().collect();
        self.view.read(|state| {
            let all = state.ranges.current();
            ranges.extend(
                all.map(|range| RangeView::of(&range.descriptor, range.leader, range.bytes)),
            );
        });
        ranges.sort_by(|one, other| one.spans.start().cmp(other.spans.start()));
        let holders: BTreeSet<NodeId> = ranges.iter().flat_map(RangeView::holders).collect();

        let mut layout = self.in_term(term, |leading| {
            for range in &mut ranges {
                range.bytes = leading.liveness.bytes(range.range).unwrap_or(range.bytes);
                range.outdated = leading.liveness.outdated(range, now, patience);
                leading.usage.describe(range, now, window);
            }
            let nodes = self.view.read(|state| {
                // A first member may hold replicas and never have started.
                let ids: BTreeSet<NodeId> = state.nodes.keys().copied().chain(holders).collect();
                let view = |id| self.node_view(id, state, &leading.liveness, now, patience);
                ids.into_iter().map(view).collect()
            });
            Layout { nodes, ranges, colocation: Default::default() }
        })?;
        self.add_homes(term, &mut layout);
        Ok(layout)
    }

    pub(super) fn bottleneck(&self, term: u64) -> KvResult<Bottleneck> {
        let obstacle =
            |range: &RangeView| self.colocation_of(term).colocator.obstacle(&range.spans);
        Ok(bottleneck(&self.layout()?, &self.goal(), &obstacle))
    }

    fn node_view(
        &self,
        id: NodeId,
        state: &MetaState,
        liveness: &Liveness,
        now: MonoTime,
        patience: Duration,
    ) -> NodeView {
        let timeout = self.config.heartbeat_timeout;
        let heartbeat = liveness.last(id);
        let condition = heartbeat.and_then(|last| last.condition.0.as_ref());
        let descriptor = state.nodes.get(&id);

        // It has come back without its data.
        let is_replaced = |own: &NodeDescriptor| {
            state.nodes.range(id..).skip(1).any(|(later, node)| {
                node.replaces(own) && liveness.up_for(*later, now, timeout).is_some()
            })
        };
        // A node that has not told its zone must get no replicas.
        let is_known = condition.is_some();
        let disk = condition.map(|own| own.disk.0).unwrap_or_default();
        let unreachable = liveness.unreachable_for(id);
        let health = match liveness.up_for(id, now, timeout).filter(|_| is_known) {
            Some(_) if liveness.stalled_for(id, now) > patience => Health::Dead,
            Some(_) if unreachable > Some(patience) => Health::Dead,
            Some(_) if disk == DiskState::Stalled || unreachable.is_some() => Health::Silent,
            Some(_) if liveness.is_slow(id, now, timeout) => Health::Slow,
            Some(time) if time < SETTLING => Health::Starting,
            Some(_) => Health::Live,
            None if liveness.is_live(id, now, timeout) => Health::Silent,
            None if !liveness.is_live(id, now, patience) || descriptor.is_some_and(is_replaced) => {
                Health::Dead
            }
            None => Health::Silent,
        };

        NodeView {
            id,
            zone: condition.map(|own| own.zone.clone()).unwrap_or_default(),
            region: crate::tablespaces::region_of(&state.settings, id),
            health: if state.removed.contains_key(&id) { Health::Dead } else { health },
            is_draining: state.settings.contains_key(&drain_setting(id)),
            is_damaged: condition.is_some_and(|own| own.is_damaged),
            disk,
            processor_percent: heartbeat.map_or(0, |last| last.processor_percent.0),
            millicores: heartbeat.map_or(0, |last| last.millicores.0),
            is_delayed_by_load: heartbeat.is_some_and(|last| last.is_delayed_by_load.0),
            is_reader: condition.is_some_and(|own| own.is_reader.0),
            holds_ranges: descriptor.is_some_and(|own| own.is_shard),
            holds_meta: descriptor.is_some_and(|own| own.is_meta),
            free_bytes: heartbeat
                .filter(|_| disk == DiskState::Healthy)
                .map_or(0, |last| last.free_bytes),
            usage: heartbeat
                .map(|last| SpaceUsage { used_bytes: last.bytes, free_bytes: last.free_bytes })
                .unwrap_or_default(),
        }
    }

    /// Begins or cancels a drain, and says how many groups the node is still in.
    pub(super) async fn drain(&self, node: NodeId, is_draining: bool) -> KvResult<MetaResponse> {
        let layout = self.layout()?;
        let Some(view) = layout.nodes.iter().find(|view| view.id == node) else {
            return Err(KvError::Fatal(format!("there is no node {}", node.0)));
        };

        let held: Vec<&RangeView> =
            layout.ranges.iter().filter(|r| r.holders().any(|own| own == node)).collect();
        if is_draining {
            held.iter().try_for_each(|range| self.check_replaceable(&layout, range, node))?;
        }
        if view.is_draining != is_draining {
            let value = is_draining.then(Blob::default);
            self.propose(Command::SetSetting { name: drain_setting(node), value }).await?;
        }
        Ok(MetaResponse::Held(held.len() as u64))
    }

    /// Refuses a drain that could never end.
    fn check_replaceable(&self, layout: &Layout, range: &RangeView, node: NodeId) -> KvResult<()> {
        let goal = self.goal();
        if goal.mode == PlacementMode::Off {
            return Err(KvError::Fatal(format!("nothing moves while {PLACEMENT_MODE} is off")));
        }

        let needed = range.voters.len().min(goal.factor);
        let others = layout.nodes.iter().filter(|other| {
            other.id != node && other.may_hold(range.range) && range.rank(other).is_some()
        });
        if range.voters.contains(&node) && others.take(needed).count() < needed {
            let role = if range.range == RangeId::META { "meta" } else { "shard" };
            let regions = range.home.rule.as_ref().map(|rule| rule.regions.join(", "));
            let place = regions.map(|regions| format!(" in {regions}")).unwrap_or_default();
            let reason = format!(
                "the cluster needs {needed} other nodes with the role {role}{place}: add one first"
            );
            return Err(KvError::Fatal(reason));
        }
        Ok(())
    }
}
