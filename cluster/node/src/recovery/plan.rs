//! Makes the plan of the new cluster from what the survivors hold.

use super::claims::{Claim, Replicas};
use super::counters::{self, COUNTER_TABLES};
use super::{Fate, Inventory, Outcome, Plan, Report, losses, text};
use base::codec::{Blob, Since};
use base::meta_api::IdKind;
use base::zoo::Bug;
use base::{
    ClusterId, Key, MergePhase, Merging, NodeDescriptor, NodeId, RangeDescriptor, RangeId,
    ReplicaDescriptor, ReplicaId, ReplicaKind, Span, SpanSet, Timestamp, layout,
};
use catalog::layout::{DESCRIPTOR_TABLE, NAME_TABLE, STATE_TABLE};
use catalog::{CatalogSnapshot, Descriptor};
use meta::MetaState;
use shard::raft::recover::Rebuild;
use std::collections::{BTreeMap, BTreeSet};

/// The voters of a new group, if there are so many nodes. Placement adds further ones.
const VOTERS: usize = 3;

/// Most spans of a new, empty range.
const SPANS_MAX: usize = 1024;

/// A range of the new cluster.
pub(super) struct PlannedRange {
    pub(super) descriptor: RangeDescriptor,
    source: Option<RangeId>,
    pub(super) fate: Fate,
}

/// A plan that still needs the rows of the catalog.
pub(super) struct Draft<'a> {
    inventories: &'a [Inventory],
    replicas: Replicas<'a>,
    claims: Vec<Claim<'a>>,
    gaps: Vec<Span>,
    /// New replicas get their ids from here on.
    first_replica: u64,
}

impl<'a> Draft<'a> {
    pub(super) fn of(inventories: &'a [Inventory]) -> Outcome<Draft<'a>> {
        let replicas = Replicas::of(inventories);
        let (claims, gaps) = replicas.claims();
        let mut needed =
            [DESCRIPTOR_TABLE, NAME_TABLE, STATE_TABLE].into_iter().chain(COUNTER_TABLES);
        if needed.any(|table| gaps.iter().any(|gap| gap.overlaps(&rows_of(table)))) {
            return Err(
                "no survivor has the catalog, and without it no row can be read: restore a backup"
                    .into(),
            );
        }
        if !inventories.iter().any(|own| own.node.is_meta) {
            return Err("no survivor has the role meta: start one with it".into());
        }

        let first_replica =
            1 + inventories.iter().map(|own| own.holdings.last_replica.0).max().unwrap_or(0);
        Ok(Draft { inventories, replicas, claims, gaps, first_replica })
    }

    /// The rows that [`Draft::complete`] needs, and where they are.
    pub(super) fn reads(&self) -> Vec<(NodeId, Span)> {
        let mut reads = Vec::new();
        for table in COUNTER_TABLES.into_iter().chain([DESCRIPTOR_TABLE]).map(rows_of) {
            for claim in &self.claims {
                reads.extend(claim.spans.parts_of(&table).map(|part| (claim.source.0, part)));
            }
        }
        reads
    }

    pub(super) fn complete(
        self,
        rows: &BTreeMap<Key, Blob>,
        cluster: ClusterId,
        wall: Timestamp,
    ) -> Outcome<Plan> {
        let catalog = catalog_of(rows)?;
        let (mut state, meta) = self.meta_state()?;
        for removed in self.inventories.iter().flat_map(|own| &own.known.removed) {
            state.removed.entry(removed.node).or_insert(*removed);
        }
        let lost = self.lost(&state);
        if meta != Fate::Complete && !Bug::RecoveryReusesIds.is_planted() {
            self.skip_ids(&mut state, (&catalog, &lost), meta, wall);
        }

        let ranges = self.ranges(&mut state);
        let behind = self.claims.iter().filter(|claim| claim.fate != Fate::Complete);
        let behind: SpanSet = behind.flat_map(|claim| claim.spans.iter().cloned()).collect();
        let rows = counters::skipped(&catalog, rows, &behind);
        let report = Report {
            survivors: self.inventories.iter().map(|own| own.node.clone()).collect(),
            lost,
            is_needed: self.is_needed(),
            meta,
            ranges: ranges.iter().map(|own| (own.descriptor.range, own.fate)).collect(),
            losses: losses::of(&catalog, &ranges),
            skips_counters: !rows.is_empty(),
        };

        let (at, descriptors) = (state.take_timestamp(), ranges.iter().map(|own| &own.descriptor));
        let meta = state.recovered(cluster, (&report.survivors[..], &report.lost[..]), descriptors);
        let mut groups = vec![(
            self.new_group(RangeId::META, SpanSet::all(), &self.voters(|node| node.is_meta)),
            None,
        )];
        groups.extend(ranges.into_iter().map(|own| (own.descriptor, own.source)));
        Ok(Plan {
            former: self.inventories[0].cluster,
            cluster,
            rebuild: Rebuild { groups, meta, rows, at },
            report,
        })
    }

    fn is_needed(&self) -> bool {
        let serves = |claim: &Claim<'_>| {
            claim.fate == Fate::Complete && self.replicas.has_majority(claim.source.1)
        };
        let meta = self.replicas.group(RangeId::META).first();
        !(self.gaps.is_empty()
            && self.claims.iter().all(serves)
            && meta.is_some_and(|(_, own)| self.replicas.has_majority(own)))
    }

    /// The best state of meta. Without a replica, that of an earlier recovery at least knows what was skipped then.
    fn meta_state(&self) -> Outcome<(MetaState, Fate)> {
        let mut inventories = self.inventories.iter();
        let (pairs, fate) = match self.replicas.group(RangeId::META).first() {
            Some((node, best)) => (
                inventories.find(|own| own.node.node == *node).map(|own| &own.holdings.meta),
                self.replicas.fate(best),
            ),
            None => (
                inventories.find_map(|own| own.record.plan.as_ref()).map(|plan| &plan.rebuild.meta),
                Fate::Gone,
            ),
        };
        Ok((
            MetaState::of_stored(pairs.map(Vec::as_slice).unwrap_or_default()).map_err(text)?,
            fate,
        ))
    }

    fn lost(&self, state: &MetaState) -> Vec<NodeId> {
        let replicas = self.claims.iter().flat_map(|claim| &claim.source.1.descriptor.replicas);
        let mut nodes: BTreeSet<NodeId> =
            replicas.map(|own| own.node).chain(state.nodes.keys().copied()).collect();
        let members = self.inventories.iter().flat_map(|own| own.known.members.iter().copied());
        nodes.extend(members.filter(|node| !state.removed.contains_key(node)));
        nodes.retain(|node| self.inventories.iter().all(|own| own.node.node != *node));
        nodes.into_iter().collect()
    }

    /// Takes meta beyond all that the survivors have seen in use.
    fn skip_ids(
        &self,
        state: &mut MetaState,
        (catalog, lost): (&CatalogSnapshot, &[NodeId]),
        meta: Fate,
        wall: Timestamp,
    ) {
        let nodes = lost.iter().chain(state.removed.keys());
        let mut ids: Vec<(IdKind, u64)> = nodes.map(|node| (IdKind::Node, node.0)).collect();
        ids.extend(catalog.objects().map(|object| (IdKind::Oid, u64::from(object.oid()))));
        let mut time = wall;
        for Inventory { node, holdings, last_table, .. } in self.inventories {
            ids.extend([
                (IdKind::Node, node.node.0),
                (IdKind::Range, holdings.last_range.0),
                (IdKind::Oid, u64::from(*last_table)),
            ]);
            time = holdings.replicas.iter().map(|own| own.written).fold(time, Ord::max);
        }

        // No cluster has begun a transaction in every microsecond since 1970.
        if meta == Fate::Gone {
            ids.push((IdKind::Txn, time.millis() * 1_000));
        }
        state.skip_beyond(time, &ids);
    }

    fn ranges(&self, state: &mut MetaState) -> Vec<PlannedRange> {
        let mut ranges = Vec::new();
        for claim @ Claim { source: (node, source), .. } in &self.claims {
            let descriptor = match claim.members.is_empty() {
                true => self.new_group(state.take_range_id(), claim.spans.clone(), &[*node]),
                false => self.continued(claim),
            };
            ranges.push(PlannedRange {
                descriptor,
                source: Some(source.descriptor.range),
                fate: claim.fate,
            });
        }

        let voters = self.voters(|node| {
            node.is_shard || self.claims.iter().any(|own| own.source.0 == node.node)
        });
        for gaps in self.gaps.chunks(SPANS_MAX) {
            let descriptor =
                self.new_group(state.take_range_id(), gaps.iter().cloned().collect(), &voters);
            ranges.push(PlannedRange { descriptor, source: None, fate: Fate::Gone });
        }
        ranges.sort_by(|a, b| a.descriptor.start().cmp(b.descriptor.start()));
        ranges
    }

    /// The epoch stays: replicas that lag have yet to apply commands that name it, and no router survives.
    fn continued(&self, claim: &Claim<'_>) -> RangeDescriptor {
        let mut descriptor = claim.source.1.descriptor.clone();
        descriptor.spans = claim.spans.clone();
        descriptor.replicas = claim
            .members
            .iter()
            .map(|&((node, own), kind)| ReplicaDescriptor { node, replica: own.replica, kind })
            .collect();
        descriptor.next_replica = ReplicaId(self.first_replica);
        descriptor.merging.0.phase = MergePhase::Idle;
        descriptor
    }

    fn new_group(&self, range: RangeId, spans: SpanSet, nodes: &[NodeId]) -> RangeDescriptor {
        RangeDescriptor {
            range,
            spans,
            replicas: nodes
                .iter()
                .zip(self.first_replica..)
                .map(|(node, id)| voter(*node, ReplicaId(id)))
                .collect(),
            epoch: 1,
            next_replica: ReplicaId(self.first_replica + nodes.len() as u64),
            merging: Since(Merging { is_allowed: range != RangeId::META, phase: MergePhase::Idle }),
        }
    }

    fn voters(&self, has_role: impl Fn(&NodeDescriptor) -> bool) -> Vec<NodeId> {
        self.inventories
            .iter()
            .filter(|own| has_role(&own.node))
            .map(|own| own.node.node)
            .take(VOTERS)
            .collect()
    }
}

fn voter(node: NodeId, replica: ReplicaId) -> ReplicaDescriptor {
    ReplicaDescriptor { node, replica, kind: ReplicaKind::Voter }
}

fn rows_of(table: u32) -> Span {
    layout::index_span(table, layout::PRIMARY_INDEX)
}

fn catalog_of(rows: &BTreeMap<Key, Blob>) -> Outcome<CatalogSnapshot> {
    let Span { start, end } = rows_of(DESCRIPTOR_TABLE);
    let objects: Result<Vec<Descriptor>, _> =
        rows.range(start..end).map(|(_, value)| Descriptor::decode(&value.0)).collect();
    let catalog = CatalogSnapshot::new(
        objects.map_err(|error| format!("the catalog cannot be read: {error}"))?,
    );

    // Keys may have user-defined types.
    catalog.objects().for_each(|object| catalog.define(object));
    Ok(catalog)
}
