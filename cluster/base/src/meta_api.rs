//! The request API of the meta group, which knows the nodes, the ranges, the time and the settings
//! of the cluster.

use crate::codec::{Blob, Needs, Since};
use crate::colocation::{ColocationReport, Membership, NewIndex, TableKeys};
use crate::range_listing::SpanDetail;
use crate::regions::{NewStorage, StorageStep};
use crate::safe_points::SafePoints;
use crate::{
    ClusterId, Key, NodeDescriptor, NodeId, RangeDescriptor, RangeId, RemovedNode, Span, SpanSet,
    Timestamp, TxnId, Version,
};
use bincode::{Decode, Encode};
use std::time::Duration;

/// The setting that says for how many milliseconds superseded versions are kept, in decimal digits.
pub const GC_RETENTION_MS: &str = "gc.retention_ms";
pub const GC_RETENTION_DEFAULT: Duration = Duration::from_secs(3600);

/// The setting that says for how many milliseconds at most a protected timestamp keeps versions.
pub const GC_PROTECTION_MS: &str = "gc.protection_ms";
/// Three days, so that a weekend is survived.
pub const GC_PROTECTION_DEFAULT_MS: u64 = 3 * 24 * 3_600_000;

/// The prefix of the settings that hold protected timestamps, in decimal digits. The safe point does not pass them.
pub const PROTECTED: &str = ".protected.";
/// The prefix of those that confine the protection of the same owner to one database, by its OID in decimal digits.
pub const PROTECTED_IN: &str = ".protected_in.";

/// The prefix of the settings that say which versions were made active, in decimal digits.
pub const ACTIVE_VERSION: &str = ".roster.version.";

/// The setting that holds the version of the SQL catalog (u64 LE). It never decreases: two schema
/// changes may report their versions in either order, and no node may miss the later one.
pub const CATALOG_VERSION: &str = "catalog.version";

/// How long a node may begin statements after it has asked for its lease, in monotonic time. After so
/// long a silence the lease may be revoked.
pub const LEASE_DURATION: Duration = Duration::from_secs(5);

/// How far the deadline of a lease lies behind its renewal, in the oracle's time. So long a commit of
/// unknown outcome holds up DDL and the release of its locks.
pub const LEASE_HORIZON: Duration = Duration::from_secs(3);

/// A request to the leader of the meta group.
#[derive(Clone, Debug, Encode, Decode)]
pub enum MetaRequest {
    /// Draws `count` consecutive timestamps. Answers [`MetaResponse::Timestamps`].
    Timestamps { count: u32 },
    /// Allocates consecutive ids of one kind. Answers [`MetaResponse::Ids`].
    AllocateIds { kind: IdKind, count: u64 },
    /// A new process asks for an id, or a returning one (`node.node` is not 0) reports its
    /// addresses. Answers [`MetaResponse::Joined`].
    Join { node: NodeDescriptor, cluster: Option<ClusterId> },
    /// A node is alive. Also reports the ranges that it leads. Answers [`MetaResponse::Heartbeat`].
    Heartbeat(NodeHeartbeat),
    /// The range that holds the key. Answers [`MetaResponse::Ranges`] with one entry.
    Lookup { key: Key },
    /// The ranges that have keys from this one on, in the order of the first such key; at most `limit`, and at most a page.
    Ranges { from: Key, limit: u64 },
    /// All nodes. Answers [`MetaResponse::Nodes`].
    Nodes,
    /// Reports a changed range (by its leader, after split, move, election); newer epoch wins.
    ReportRange(RangeReport),
    /// Reads settings with this prefix; those that begin with a dot only if the prefix does. Answers
    /// [`MetaResponse::Settings`].
    GetSettings { prefix: String },
    /// Writes one cluster setting; `None` removes it.
    SetSetting { name: String, value: Option<Blob> },
    /// The lowest of the safe points of all databases.
    /// Answers [`MetaResponse::SafePoint`].
    SafePoint,
    /// A transaction has waited for a lock for some time: is it part of a deadlock? Answers
    /// [`MetaResponse::Deadlock`].
    Wait(WaitEdge),
    /// A wait that was reported has ended. Answers [`MetaResponse::Done`].
    WaitDone(WaitEnd),
    /// Which node leads the meta group. Any meta node answers [`MetaResponse::Leader`].
    Leader,
    /// Reports both halves of a range that has split, so that no key is without its range in
    /// between.
    ReportSplit { left: Box<RangeReport>, right: Box<RangeReport> },
    /// Renews the lease of a node that serves SQL. Answers [`MetaResponse::Lease`].
    RenewLease { node: NodeId },
    /// Ends the epoch of a node's lease, if that has run out. Answers [`MetaResponse::Revoked`].
    RevokeLease { node: NodeId },
    /// Bars a node without replicas for good. It is listed until its lease has run out. Answers
    /// [`MetaResponse::Done`].
    RemoveNode { node: NodeId },
    /// Begins or cancels the move of all replicas away from a node. Answers [`MetaResponse::Held`].
    DrainNode { node: NodeId, is_draining: bool },
    /// Answers [`MetaResponse::TablesWanted`] or [`MetaResponse::Done`].
    ReportColocation(ColocationReport),
    /// The colocation groups of these tables. Answers [`MetaResponse::Memberships`].
    Memberships(Vec<TableKeys>),
    /// Adds an event, unless it is a repetition. Answers [`MetaResponse::Done`].
    RecordEvent(Box<crate::placement::Event>),
    /// Which voters lag, and which nodes may stop. Answers [`MetaResponse::Quorums`].
    Quorums,
    /// Answers [`MetaResponse::Bottleneck`].
    Bottleneck,
    /// At most `limit` ranges, from an id on. Answers [`MetaResponse::RangePage`].
    RangePage { from: RangeId, limit: u64, detail: SpanDetail },
    /// The spans that begin within a span, or the first of them in each table. Answers [`MetaResponse::SpanPage`].
    SpanPage { within: Span, is_one_per_table: bool },
    /// Adds an index to its colocation group. Answers [`MetaResponse::Slices`].
    PlaceIndex(NewIndex),
    /// This start of a node begins no statement any more, and none of its commits can still arrive. Answers
    /// [`MetaResponse::Done`].
    ReturnLease { node: NodeId, life: u64 },
    /// Records the tablespace of a new storage. Answers [`MetaResponse::StorageStep`].
    PlaceStorage(Box<NewStorage>),
    /// Whether the rule of a range lets a node vote. Answers [`MetaResponse::MayVote`].
    MayVote { range: RangeId, node: NodeId },
    /// Makes all later draws exceed a timestamp of another cluster, and its transaction ids. Answers [`MetaResponse::Done`].
    SkipOracle { past: Timestamp },
    /// Draws a [transaction id](crate::transaction_id). Answers [`MetaResponse::Ids`].
    TransactionId { is_asked: bool, needs: Needs<{ Version::COUNTED_IDS.0 }> },
    /// A transaction id from which on all were drawn after a timestamp; the lowest that is known. Answers
    /// [`MetaResponse::Ids`].
    TransactionIdAfter { at: Timestamp, needs: Needs<{ Version::COUNTED_IDS.0 }> },
    /// Answers [`MetaResponse::SafePoints`].
    SafePoints(Needs<10>),
}

/// The answers to [`MetaRequest`]. Each request names its own.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum MetaResponse {
    /// `first`, `first + 1`, … as many as asked for.
    Timestamps {
        first: Timestamp,
        count: u32,
    },
    /// First id of the block.
    Ids {
        first: u64,
    },
    /// The node's id, the cluster's id, and the addresses of all nodes.
    Joined {
        node: NodeId,
        cluster: ClusterId,
        nodes: Vec<NodeDescriptor>,
    },
    /// News for the node: all nodes with their addresses, and what garbage collection may remove.
    Heartbeat {
        nodes: Vec<NodeStatus>,
        safe_point: Timestamp,
        /// Every draw of a timestamp after this answer is at or above this.
        drawn: Timestamp,
        /// How long superseded versions are kept, in milliseconds.
        gc_retention_ms: u64,
        /// The nodes whose connections are refused.
        removed: Since<4, Vec<RemovedNode>>,
        /// Set if they differ. `safe_point` is the lowest.
        by_database: Since<10, Option<SafePoints>>,
    },
    Ranges(Vec<RangeStatus>),
    Nodes(Vec<NodeStatus>),
    Settings(Vec<(String, Blob)>),
    SafePoint(Timestamp),
    /// The cycle that the wait closes, waiter first; empty when there is none.
    Deadlock {
        cycle: Vec<TxnId>,
    },
    Leader {
        leader: Option<NodeId>,
    },
    Done,
    Lease(LeaseGrant),
    /// True: whatever the node held before the request is void, and all that it has committed or will
    /// still commit under it lies below every later draw. False: its lease has not run out.
    Revoked(bool),
    /// How many groups have a replica on the node, meta included.
    Held(u64),
    /// The node knows a newer catalog than meta, and should report again with its tables.
    TablesWanted,
    Memberships(Vec<Membership>),
    Quorums(Vec<NodeQuorum>),
    Bottleneck(Box<crate::placement::Bottleneck>),
    RangePage {
        ranges: Vec<RangeStatus>,
        /// Where the next page begins.
        next: Option<RangeId>,
    },
    SpanPage {
        /// As from [`RangeStatus::by_span`].
        spans: Vec<RangeStatus>,
        /// Where the next page begins.
        next: Option<Key>,
    },
    /// The keys of an index that each range should own, and does not.
    Slices(Vec<(RangeId, SpanSet)>),
    StorageStep(StorageStep),
    MayVote(bool),
    SafePoints(SafePoints, Needs<10>),
}

/// The time between two revocations of a node's lease. What the node's sessions hold (pins, fences,
/// advisory locks) is valid within one epoch, however long the node is silent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct LeaseEpoch(pub Timestamp);

/// Meta's promise to a node: this epoch is not revoked before the oracle has passed the deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LeaseGrant {
    pub epoch: LeaseEpoch,
    /// The highest timestamp at which the node may commit what rests on the epoch.
    pub deadline: Timestamp,
    /// No earlier grant has had a later deadline. Commits of the node's last process may arrive up to here.
    pub earlier_deadline: Timestamp,
    /// The newest version of the catalog that was announced.
    pub catalog_version: Timestamp,
}

/// The kinds of ids that meta allocates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum IdKind {
    /// Node ids, from 1.
    Node,
    /// Range ids, from 2 (1 is the first range).
    Range,
    /// OIDs of catalog objects, from 16384.
    Oid,
    /// Unique halves of transaction ids, from 1.
    Txn,
}

/// A node's regular report to meta.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NodeHeartbeat {
    /// The node.
    pub node: NodeId,
    /// Number of replicas that it holds.
    pub replicas: u64,
    /// Bytes its store takes.
    pub bytes: u64,
    /// Free bytes on its disk.
    pub free_bytes: u64,
    /// The lowest snapshot that its sessions read now or may begin to read before the next
    /// heartbeat.
    pub min_snapshot: Timestamp,
    /// Descriptors of the ranges it leads that changed since the last heartbeat.
    pub leads: Vec<RangeReport>,
    /// How many ranges it leads.
    pub leaders: u64,
    /// A node that has not told it gets no replicas.
    pub condition: Since<4, Option<NodeCondition>>,
    /// What has happened since the last heartbeat.
    pub traffic: Since<4, Traffic>,
    /// The voters that lag in the groups which it leads, meta included. Sorted.
    pub lagging: Since<8, Vec<(RangeId, NodeId)>>,
    /// How much of its processors it has used in the last seconds.
    pub processor_percent: Since<8, u8>,
    /// The lowest snapshot in each database, if they differ. `min_snapshot` is the lowest of all.
    pub snapshots: Since<10, Option<SafePoints>>,
    /// The processor time that it may use, in thousandths of a core. 0 if it is not known.
    pub millicores: Since<10, u32>,
    /// Most of its delay arose while it saturated its processors.
    pub is_delayed_by_load: Since<10, bool>,
}

impl NodeHeartbeat {
    /// A node that uses so many percent of its processors is saturated.
    pub const SATURATED: u8 = 80;
}

/// What a live node means for the majorities of its groups, meta included.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct NodeQuorum {
    pub node: NodeId,
    /// The groups in which its voter lags.
    pub lagging: Vec<RangeId>,
    /// How many groups have no majority of caught-up, undamaged voters without it.
    pub critical: u64,
    /// The live nodes that give such a group its votes back by catching up.
    pub awaited: Vec<NodeId>,
}

impl NodeQuorum {
    /// True if all groups go on committing without the node.
    pub fn may_stop(&self) -> bool {
        self.critical == 0
    }
}

/// The use of ranges, as one node has seen it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Traffic {
    /// The transactions that it has coordinated. Its draws count as calls of [`RangeId::META`].
    pub calls: Since<7, Vec<RangeCalls>>,
    /// The ranges that it leads and that were used.
    pub requests: Vec<RangeTraffic>,
    /// Always empty, but the later fields need its place.
    pub commits: Vec<((RangeId, RangeId), u64)>,
    /// The statements that a replica at their gateway has served, or could have.
    pub reads: Since<8, Vec<RangeCalls>>,
    /// The writers' part of `requests`.
    pub writes: Since<8, Vec<RangeWrites>>,
}

/// The requests that only the leader of a range can serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeWrites {
    pub range: RangeId,
    pub epoch: u64,
    pub locks: u64,
    pub commits: u64,
    /// Parts of commits across ranges.
    pub prewrites: u64,
}

/// How many transactions or statements from the clients of one node have used a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeCalls {
    pub range: RangeId,
    pub gateway: NodeId,
    pub count: u64,
}

/// How many requests a range has served.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeTraffic {
    pub range: RangeId,
    pub epoch: u64,
    pub requests: u64,
}

/// What the placement of replicas has to know of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct NodeCondition {
    /// Nodes of one zone may fail together. Empty: it shares its zone with no other.
    pub zone: String,
    /// It has found damage in its files.
    pub is_damaged: bool,
    pub disk: Since<7, DiskState>,
    /// It has the role reader: it holds only non-voting replicas.
    pub is_reader: Since<8, bool>,
    /// What pauses, its disk or its network have lately added to a request, in milliseconds.
    pub delay_ms: Since<9, u32>,
    /// Empty for none. Meta keeps the last one that a node has told.
    pub region: Since<9, String>,
    /// Set by meta: some rule has the region among its `read_regions`.
    pub is_read_region: Since<9, bool>,
    /// Set by meta for a node with a region: it has the role meta, whether or not it votes there.
    pub has_meta_role: Since<9, bool>,
}

impl NodeCondition {
    /// A node is slow if its delay exceeds so many times the usual one, plus the slack.
    const DELAY_FACTOR: u32 = 4;
    const DELAY_SLACK_MS: u32 = 40;

    /// True if its delay is far above that of most live nodes with replicas, which are the `others`.
    pub fn is_slow<'a>(&self, others: impl Iterator<Item = &'a NodeCondition>) -> bool {
        if self.delay_ms.0 <= Self::DELAY_SLACK_MS {
            return false;
        }
        let mut delays: Vec<u32> = others.map(|other| other.delay_ms.0).collect();
        delays.sort_unstable();
        delays.get(delays.len() / 2).is_some_and(|usual| {
            self.delay_ms.0 - Self::DELAY_SLACK_MS > usual.saturating_mul(Self::DELAY_FACTOR)
        })
    }
}

/// How a node's disk is doing (`docs/design/replication.md#unhealthy-disks`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum DiskState {
    #[default]
    Healthy,
    /// Less than twice the reserve is free. The node gets no more replicas.
    Low,
    /// Less than the reserve is free. The node sheds its leaders and its replicas.
    Full,
    /// A write or a sync hangs, or did a moment ago. The node sheds its leaders.
    Stalled,
}

impl DiskState {
    /// False if other nodes should lead in this one's place.
    pub fn can_lead(self) -> bool {
        matches!(self, DiskState::Healthy | DiskState::Low)
    }

    /// As views and commands show it.
    pub fn name(self) -> &'static str {
        match self {
            DiskState::Healthy => "healthy",
            DiskState::Low => "low",
            DiskState::Full => "full",
            DiskState::Stalled => "stalled",
        }
    }
}

/// A leader's report about its range.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeReport {
    /// The descriptor.
    pub descriptor: RangeDescriptor,
    /// The node that leads the range and sends this report.
    pub leader: NodeId,
    /// Its Raft term. If two nodes claim to lead, the one with the higher term is right.
    pub term: u64,
    /// Estimated size of the range's data in bytes.
    pub bytes: u64,
    /// The same for each of its spans. Empty for a single span, or if it is not known.
    pub span_bytes: Since<7, Vec<u64>>,
}

/// A range as meta knows it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeStatus {
    /// The descriptor.
    pub descriptor: RangeDescriptor,
    /// The node that was the last to report as the range's leader.
    pub leader: Option<NodeId>,
    /// Estimated size of the range's data in bytes.
    pub bytes: u64,
    /// The same for each of its spans. Empty for a single span, or if it is not known.
    pub span_bytes: Since<7, Vec<u64>>,
}

impl RangeStatus {
    /// The size of one of its spans, by its position.
    pub fn bytes_of_span(&self, at: usize) -> u64 {
        let count = self.descriptor.spans.len() as u64;
        match self.span_bytes.0.len() as u64 == count {
            true => self.span_bytes.0[at],
            false => self.bytes / count + u64::from((at as u64) < self.bytes % count),
        }
    }

    /// One entry for each span of the ranges, in key order, with that span alone and its size. Not for routing.
    pub fn by_span(ranges: &[RangeStatus]) -> Vec<RangeStatus> {
        let mut pieces = Vec::with_capacity(ranges.len());
        for range @ RangeStatus { descriptor, leader, .. } in ranges {
            for (at, span) in descriptor.spans.iter().enumerate() {
                let bytes = range.bytes_of_span(at);
                let descriptor =
                    RangeDescriptor { spans: span.clone().into(), ..descriptor.clone() };
                pieces.push(RangeStatus {
                    descriptor,
                    leader: *leader,
                    bytes,
                    span_bytes: Since::default(),
                });
            }
        }

        pieces.sort_by(|a, b| a.descriptor.start().cmp(b.descriptor.start()));
        pieces
    }
}

/// A node as meta knows it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NodeStatus {
    /// The node's addresses and roles.
    pub descriptor: NodeDescriptor,
    /// True while its heartbeats arrive, unless it has returned its lease or lost it as unreachable.
    pub is_live: bool,
    /// Number of replicas that it holds.
    pub replicas: u64,
    /// Number of ranges that it leads.
    pub leaders: u64,
    /// Bytes its store takes.
    pub bytes: u64,
    /// True for the node that leads the meta group.
    pub leads_meta: bool,
    /// As it has told the present leader.
    pub condition: Since<4, NodeCondition>,
    /// True if its replicas are to move away.
    pub is_draining: Since<4, bool>,
}

impl NodeStatus {
    /// See [`NodeCondition::is_slow`].
    pub fn is_slow(&self, all: &[NodeStatus]) -> bool {
        let counts = |other: &&NodeStatus| {
            other.is_live && other.replicas > 0 && other.descriptor.node != self.descriptor.node
        };
        self.condition.0.is_slow(all.iter().filter(counts).map(|other| &other.condition.0))
    }

    /// Empty for none.
    pub fn region(&self) -> &str {
        &self.condition.0.region.0
    }

    /// The names of its roles.
    pub fn roles(&self) -> Vec<&'static str> {
        let mut roles = self.descriptor.roles();
        roles.extend(self.condition.0.is_reader.0.then_some("reader"));
        roles
    }
}

/// A transaction waits for others.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WaitEdge {
    /// The waiting transaction.
    pub waiter: TxnId,
    /// The transactions that block it directly: the holders of the lock or, in a queue, the
    /// transaction just before it.
    pub holders: Vec<TxnId>,
    /// The key whose lock it waits for.
    pub key: Key,
    /// The range in which it waits, and the term of that range's leader.
    pub term: Since<10, Option<(RangeId, u64)>>,
}

/// A transaction no longer waits for a key. It may still wait for keys of other ranges.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WaitEnd {
    /// The transaction that has waited.
    pub waiter: TxnId,
    /// The key that it has waited for.
    pub key: Key,
    /// True if it has got the lock, false if it has left the queue without it.
    pub has_lock: bool,
}
