//! The fake cluster: ranges, versions, locks, intents and records in one place, each request
//! evaluated at once. Conditions, epochs and leaders are checked as the real thing does; nothing
//! waits: what would wait is refused.

use super::clock::TestClock;
use base::api::cleanup::{CleanupResponse, CleanupStep};
use base::api::commit_1pc::Commit1PcResponse;
use base::api::end_txn::{EndTxnAction, EndTxnResponse};
use base::api::gc::GcResponse;
use base::api::get::GetResponse;
use base::api::lock::{LockRequest, LockResponse, LockWait, LockedValue};
use base::api::prewrite::{PrewriteRequest, PrewriteResponse};
use base::api::probe::{ProbeRequest, ProbeResponse};
use base::api::push::PushResponse;
use base::api::resolve::ResolvePageRequest;
use base::api::scan::{ScanRequest, ScanResponse};
use base::api::spill::SpillRequest;
use base::api::{
    RangeOp, RangeRequest, RangeResponse, ReadAt, TxnStatus, Write, WriteCondition, WriteOp,
};
use base::meta_api::{
    LEASE_HORIZON, LeaseEpoch, LeaseGrant, MetaRequest, MetaResponse, RangeStatus,
};
use base::{
    BoxFuture, Clock, Key, KvError, KvResult, NodeId, RangeDescriptor, RangeId, Span, SpanSet,
    Timestamp, Transport, TxnId,
};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// How long it takes to find out that no node answers at an address.
const CONNECT: Duration = Duration::from_millis(2_100);

/// A range and who leads it.
#[derive(Clone)]
pub(crate) struct FakeRange {
    pub(crate) descriptor: RangeDescriptor,
    pub(crate) leader: NodeId,
}

/// What goes wrong with a coming request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// It takes effect, its answer is lost.
    LoseAnswer,
    /// It never arrives.
    LoseRequest,
    /// It takes effect and its answer is lost. Others commit its transaction, resolve it, and read its keys.
    Recovered,
    /// Others commit the transaction and resolve its intents before the prewrite arrives.
    Overtaken,
    /// It arrives when the lease of its node is revoked, and all keys were read since.
    Late,
    /// It is answered like this.
    Answer(KvError),
}

#[derive(Default)]
pub(crate) struct State {
    pub(crate) ranges: Vec<FakeRange>,
    /// What meta tells, if it lags behind.
    pub(crate) meta_ranges: Option<Vec<FakeRange>>,
    pub(crate) meta_leader: u64,
    pub(crate) down: BTreeSet<NodeId>,
    /// Whose machine does not even refuse connections.
    pub(crate) silent: BTreeSet<NodeId>,
    /// Who does what is asked, and whose answers get lost without a sign.
    pub(crate) mute: BTreeSet<NodeId>,
    pub(crate) faults: VecDeque<(String, Fault)>,
    pub(crate) versions: BTreeMap<Key, BTreeMap<Timestamp, Option<Bytes>>>,
    pub(crate) locks: BTreeMap<Key, TxnId>,
    /// When each key was last given to a new holder.
    pub(crate) held_since: BTreeMap<Key, Timestamp>,
    pub(crate) intents: BTreeMap<Key, (TxnId, Timestamp, WriteOp)>,
    pub(crate) records: BTreeMap<TxnId, TxnStatus>,
    /// Highest read per key, for TooLate and for higher commit timestamps.
    pub(crate) read: BTreeMap<Key, Timestamp>,
    /// The same for all keys.
    pub(crate) read_everywhere: Timestamp,
    pub(crate) next_ts: u64,
    pub(crate) next_id: u64,
    pub(crate) lease_epoch: LeaseEpoch,
    pub(crate) trace: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct FakeCluster {
    pub(crate) state: Arc<Mutex<State>>,
    pub(crate) nodes: Vec<NodeId>,
    clock: TestClock,
}

impl FakeCluster {
    /// One range over everything, led by node 1; meta is led by node 1 too.
    pub(crate) fn new(nodes: u64, clock: TestClock) -> FakeCluster {
        let nodes: Vec<NodeId> = (1..=nodes).map(NodeId).collect();
        let first = FakeRange { descriptor: RangeDescriptor::first(&nodes), leader: NodeId(1) };
        let state = State {
            ranges: vec![first],
            meta_leader: 1,
            next_ts: 100,
            next_id: 1,
            ..State::default()
        };
        FakeCluster { state: Arc::new(Mutex::new(state)), nodes, clock }
    }
}

impl Transport for FakeCluster {
    fn local_node(&self) -> NodeId {
        NodeId(1)
    }

    fn send_range(
        &self,
        node: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        let mut state = self.state.lock();
        if state.silent.contains(&node) {
            let connecting = self.clock.sleep(CONNECT);
            return Box::pin(async move {
                connecting.await;
                Err(KvError::Unreachable { node, maybe_sent: false })
            });
        }
        let result = state.range_request(node, request);
        if state.mute.contains(&node) {
            return Box::pin(std::future::pending());
        }
        Box::pin(async move { result })
    }

    fn send_meta(
        &self,
        node: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        let result = self.state.lock().meta_request(node, request);
        Box::pin(async move { result })
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        self.nodes.clone()
    }
}

impl State {
    pub(crate) fn draw(&mut self, count: u64) -> Timestamp {
        let first = Timestamp(self.next_ts);
        self.next_ts += count;
        first
    }

    pub(crate) fn range_of(&mut self, key: &[u8]) -> &mut FakeRange {
        let at = self.ranges.iter().position(|range| range.descriptor.contains(key));
        &mut self.ranges[at.expect("ranges cover everything")]
    }

    /// Splits as a real range does; routers find out later.
    pub(crate) fn split(&mut self, key: &Key) {
        let new =
            RangeId(self.ranges.iter().map(|own| own.descriptor.range.0).max().unwrap_or(0) + 1);
        let left = self.range_of(key);
        let mut right = left.clone();
        let upper = SpanSet::from(Span::new(key.clone(), Key::max()));
        left.descriptor.spans = left.descriptor.spans.subtract(&upper);
        left.descriptor.epoch += 1;
        right.descriptor.range = new;
        right.descriptor.spans = right.descriptor.spans.intersect(&upper);
        right.descriptor.epoch = left.descriptor.epoch;
        self.ranges.push(right);
    }

    /// The range of the first key absorbs that of the second.
    pub(crate) fn merge(&mut self, left: &Key, right: &Key) {
        let gone = self.range_of(right).descriptor.clone();
        self.ranges.retain(|own| own.descriptor.range != gone.range);
        let left = &mut self.range_of(left).descriptor;
        left.spans = left.spans.union(&gone.spans);
        left.epoch = left.epoch.max(gone.epoch) + 1;
    }

    fn meta_request(&mut self, node: NodeId, request: MetaRequest) -> KvResult<MetaResponse> {
        if self.down.contains(&node) {
            return Err(KvError::Unreachable { node, maybe_sent: false });
        }
        if node.0 != self.meta_leader {
            self.trace.push(format!("{node} meta: not the leader"));
            return Err(KvError::MetaNotLeader { leader: Some(NodeId(self.meta_leader)) });
        }
        Ok(match request {
            MetaRequest::Timestamps { count } => {
                MetaResponse::Timestamps { first: self.draw(u64::from(count)), count }
            }
            MetaRequest::AllocateIds { count, .. } => {
                self.next_id += count;
                MetaResponse::Ids { first: self.next_id - count }
            }
            MetaRequest::Lookup { key } => {
                self.trace.push(format!("{node} meta lookup {}", crate::support::show::key(&key)));
                let ranges = self.meta_ranges.as_ref().unwrap_or(&self.ranges);
                let found = ranges.iter().filter(|range| range.descriptor.contains(&key));
                MetaResponse::Ranges(found.map(status).collect())
            }
            MetaRequest::RenewLease { .. } => {
                self.trace.push(format!("{node} meta: renew the lease"));
                MetaResponse::Lease(LeaseGrant {
                    epoch: self.lease_epoch,
                    deadline: self.draw(1).plus(LEASE_HORIZON),
                    earlier_deadline: Timestamp::ZERO,
                    catalog_version: Timestamp::ZERO,
                })
            }
            _ => return Err(KvError::Fatal("not in the fake".into())),
        })
    }

    fn range_request(&mut self, node: NodeId, request: RangeRequest) -> KvResult<RangeResponse> {
        let name = crate::support::show::request(node, &request);
        let fault = match self.faults.front() {
            Some((on, _)) if name.contains(on.as_str()) => {
                self.faults.pop_front().map(|(_, fault)| fault)
            }
            _ => None,
        };
        let result = match fault {
            Some(Fault::LoseRequest) => Err(KvError::Unreachable { node, maybe_sent: true }),
            Some(Fault::Answer(error)) => Err(error),
            Some(Fault::LoseAnswer) => {
                let _ = self.evaluate(node, request);
                Err(KvError::Unreachable { node, maybe_sent: true })
            }
            Some(Fault::Recovered) => {
                let txn = request.txn.expect("a prewrite");
                let _ = self.evaluate(node, request);
                self.recover(txn);
                Err(KvError::Unreachable { node, maybe_sent: true })
            }
            Some(Fault::Overtaken) => {
                self.recover(request.txn.expect("a prewrite"));
                self.evaluate(node, request)
            }
            Some(Fault::Late) => {
                self.next_ts = Timestamp(self.next_ts).plus(2 * LEASE_HORIZON).0;
                self.lease_epoch = LeaseEpoch(self.draw(1));
                self.read_everywhere = self.draw(1);
                self.evaluate(node, request)
            }
            None => self.evaluate(node, request),
        };
        self.trace.push(format!("{name} => {}", crate::support::show::result(&result)));
        result
    }

    /// Commits a staged transaction as others do who find all of its intents.
    fn recover(&mut self, txn: TxnId) {
        let Some(TxnStatus::Staging(ts)) = self.records.get(&txn).copied() else {
            panic!("not staged")
        };
        self.records.insert(txn, TxnStatus::Committed(ts));
        for key in self.intents.keys().cloned().collect::<Vec<_>>() {
            self.resolve(&key, txn, TxnStatus::Committed(ts));
        }
        self.read_everywhere = self.draw(1);
    }

    fn evaluate(&mut self, node: NodeId, request: RangeRequest) -> KvResult<RangeResponse> {
        if self.down.contains(&node) {
            return Err(KvError::Unreachable { node, maybe_sent: false });
        }
        let range = self.ranges.iter().find(|range| range.descriptor.range == request.range);
        let range = range.cloned().ok_or(KvError::RangeNotFound(request.range))?;
        if range.leader != node {
            let leader = range.descriptor.replica_on(range.leader).copied();
            return Err(KvError::NotLeader { range: request.range, leader });
        }
        if range.descriptor.epoch != request.epoch {
            return Err(KvError::StaleEpoch { current: Box::new(range.descriptor) });
        }
        let txn = request.txn;
        match request.body {
            RangeOp::Get(get) => self.get(&get.keys, get.at),
            RangeOp::Scan(scan) => self.scan(&range.descriptor, scan),
            RangeOp::Probe(probe) => self.probe(&range.descriptor, probe),
            RangeOp::Lock(lock) => self.lock(txn, lock),
            RangeOp::ListLocks(spans) => {
                let foreign = self.locks.iter().filter(|(key, holder)| {
                    Some(**holder) != txn && spans.iter().any(|span| span.contains(key))
                });
                let listed = foreign.map(|(key, _)| base::api::lock::ListedLock {
                    key: key.clone(),
                    is_writer: true,
                });
                Ok(RangeResponse::Locks(listed.collect()))
            }
            RangeOp::Unlock(unlock) => {
                self.locks.retain(|key, holder| {
                    Some(*holder) != txn || !(unlock.keys.is_empty() || unlock.keys.contains(key))
                });
                Ok(RangeResponse::Done)
            }
            RangeOp::Commit1Pc(commit) => self.commit_1pc(txn, commit, &range.descriptor.spans),
            RangeOp::Prewrite(prewrite) => self.prewrite(prewrite),
            RangeOp::Spill(spill) => self.spill(spill),
            RangeOp::ResolvePage(page) => Ok(self.resolve_page(&page, &range.descriptor.spans)),
            RangeOp::Push(push) => {
                Ok(RangeResponse::Push(match self.records.get(&push.anchor.txn) {
                    Some(TxnStatus::Aborted) => PushResponse::Finished(TxnStatus::Aborted),
                    _ => PushResponse::Alive,
                }))
            }
            RangeOp::EndTxn(end) => Ok(self.end_txn(end.anchor.txn, end.action)),
            RangeOp::Resolve(resolve) => {
                for key in resolve.keys {
                    self.resolve(&key, resolve.txn, resolve.status);
                }
                Ok(RangeResponse::Done)
            }
            RangeOp::Cleanup(cleanup) => {
                let steps = cleanup.steps.into_iter();
                let statuses =
                    steps.map(|step| self.clean_up(step, &range.descriptor.spans)).collect();
                Ok(RangeResponse::Cleanup(CleanupResponse { statuses }))
            }
            // For others the intents are versions from now on.
            RangeOp::Committed(ts) => {
                let keys = self.intents.keys().filter(|key| range.descriptor.contains(key));
                for key in keys.cloned().collect::<Vec<_>>() {
                    self.resolve(&key, txn.expect("a transaction"), TxnStatus::Committed(ts));
                }
                Ok(RangeResponse::Done)
            }
            RangeOp::QueryCommit(query) => {
                let versions = self.versions.get(&query.key);
                let is_there =
                    versions.is_some_and(|versions| versions.contains_key(&query.commit_ts));
                Ok(RangeResponse::QueryCommit(is_there.then_some(query.commit_ts)))
            }
            RangeOp::Refresh(refresh) => self.refresh(&refresh.spans, refresh.from, refresh.to),
            _ => Err(KvError::Fatal("not in the fake".into())),
        }
    }

    fn read_ts(&self, at: ReadAt, is_read: impl Fn(&Key) -> bool) -> Timestamp {
        match at {
            ReadAt::Snapshot(ts)
            | ReadAt::Follower(ts)
            | ReadAt::Before { ts, .. }
            | ReadAt::Leased { ts, .. } => ts,
            ReadAt::Leader | ReadAt::Latest { is_free: true, .. } => Timestamp(self.next_ts - 1),
            ReadAt::Latest { ts, .. } => self
                .versions
                .keys()
                .filter(|key| is_read(key))
                .fold(ts, |ts, key| ts.max(self.newest(key).0)),
        }
    }

    fn visible(&self, key: &Key, at: Timestamp) -> Option<Bytes> {
        let versions = self.versions.get(key)?;
        versions.range(..=at).next_back().and_then(|(_, value)| value.clone())
    }

    fn newest(&self, key: &Key) -> (Timestamp, Option<Bytes>) {
        let newest = self.versions.get(key).and_then(|versions| versions.last_key_value());
        newest.map_or((Timestamp::ZERO, None), |(ts, value)| (*ts, value.clone()))
    }

    fn get(&mut self, keys: &[Key], at: ReadAt) -> KvResult<RangeResponse> {
        let read_ts = self.read_ts(at, |key| keys.contains(key));
        let values = keys.iter().map(|key| self.visible(key, read_ts).map(Into::into)).collect();
        for key in keys {
            let read = self.read.entry(key.clone()).or_default();
            *read = read_ts.max(*read);
        }
        Ok(RangeResponse::Get(GetResponse { values, read_ts }))
    }

    fn scan(&mut self, range: &RangeDescriptor, scan: ScanRequest) -> KvResult<RangeResponse> {
        let read_ts = self.read_ts(scan.at, |key| scan.span.contains(key));
        let mut parts = range.spans.parts_of(&scan.span);
        let part = if scan.reverse { parts.next_back() } else { parts.next() }.expect("own keys");
        let limit = if scan.limit_rows == 0 { usize::MAX } else { scan.limit_rows as usize };
        let keys = self.versions.keys().filter(|key| part.contains(key)).cloned();
        let mut keys: Vec<Key> = keys.collect();
        if scan.reverse {
            keys.reverse();
        }
        let (mut rows, mut bytes) = (Vec::new(), 0);
        let mut resume = (!part.covers(&scan.span)).then(|| match scan.reverse {
            false => Span::new(part.end.clone(), scan.span.end.clone()),
            true => Span::new(scan.span.start.clone(), part.start.clone()),
        });
        for key in keys {
            let Some(value) = self.visible(&key, read_ts) else { continue };
            if rows.len() == limit || bytes >= scan.limit_bytes {
                resume = Some(match scan.reverse {
                    false => Span::new(key, scan.span.end.clone()),
                    true => Span::new(scan.span.start.clone(), key.after()),
                });
                break;
            }
            bytes += (key.len() + value.len()) as u64;
            rows.push((key, value.into()));
        }
        let rows_read = rows.len() as u64;
        let resume = resume.filter(|rest| !rest.is_empty());
        let output = None;
        Ok(RangeResponse::Scan(ScanResponse {
            rows,
            output,
            resume,
            cuts: Vec::new(),
            done: false,
            read_ts,
            rows_read,
        }))
    }

    fn probe(&mut self, range: &RangeDescriptor, probe: ProbeRequest) -> KvResult<RangeResponse> {
        let read_ts =
            self.read_ts(probe.at, |key| probe.spans.iter().any(|span| span.contains(key)));
        let foreign = probe.spans.iter().cloned().collect::<SpanSet>().subtract(&range.spans);
        let resume = foreign.first().map(|span| span.start.clone());
        let is_wanted = |key: &&Key| {
            resume.as_ref().is_none_or(|end| *key < end)
                && probe.spans.iter().any(|span| span.contains(key))
        };
        let keys: Vec<Key> = self.versions.keys().filter(is_wanted).cloned().collect();
        let row = |key: Key| self.visible(&key, read_ts).map(|value| (key, value.into()));
        let rows = keys.into_iter().filter_map(row).collect();
        Ok(RangeResponse::Probe(ProbeResponse { rows, resume, read_ts }))
    }

    fn lock(&mut self, txn: Option<TxnId>, request: LockRequest) -> KvResult<RangeResponse> {
        let LockRequest { keys, wait, rows_only, .. } = request;
        let txn = txn.ok_or_else(|| KvError::Fatal("a lock needs a transaction".into()))?;
        let mut values = Vec::new();
        for key in keys {
            if let (observed, None) = self.newest(&key)
                && rows_only
            {
                values.push(LockedValue::Empty { observed });
                continue;
            }
            match self.locks.get(&key) {
                Some(holder) if *holder != txn && wait == LockWait::Skip => {
                    values.push(LockedValue::Skipped);
                }
                Some(holder) if *holder != txn => return Err(KvError::LockNotAvailable { key }),
                _ => {
                    let (observed, value) = self.newest(&key);
                    if self.locks.insert(key.clone(), txn).is_none() {
                        self.held_since.insert(key, Timestamp(self.next_ts - 1));
                    }
                    values.push(LockedValue::Held { value: value.map(Into::into), observed });
                }
            }
        }
        Ok(RangeResponse::Lock(LockResponse {
            values,
            since: Timestamp(self.next_ts - 1),
            is_proposed: Default::default(),
            stamps: Default::default(),
        }))
    }

    fn check(&self, txn: Option<TxnId>, write: &Write) -> KvResult<()> {
        let key = write.key.clone();
        if let Some((_, since)) =
            write.condition.lock().filter(|_| write.condition.held().is_some())
            && (self.locks.get(&key) != txn.as_ref() || self.held_since[&key] > since)
        {
            return Err(KvError::WriteConflict { key, newer: Timestamp::ZERO });
        }
        if self.locks.get(&key).is_some_and(|holder| Some(*holder) != txn) {
            return Err(KvError::LockNotAvailable { key });
        }
        let (newer, value) = self.newest(&key);
        match write.condition {
            WriteCondition::NotNewerThan(ts) | WriteCondition::UnchangedSince(ts) if newer > ts => {
                Err(KvError::WriteConflict { key, newer })
            }
            WriteCondition::Locked { observed: ts, .. }
            | WriteCondition::Exclusive { observed: ts, .. }
            | WriteCondition::Held(ts)
                if newer != ts =>
            {
                Err(KvError::WriteConflict { key, newer })
            }
            WriteCondition::Present | WriteCondition::KeyShared(..) if value.is_none() => {
                Err(KvError::WriteConflict { key, newer })
            }
            WriteCondition::Absent if value.is_some() => Err(KvError::KeyExists { key }),
            _ => Ok(()),
        }
    }

    /// The timestamp at which the keys may be written: above every read of them.
    fn allowed(&mut self, writes: &[Write], ts: Timestamp) -> Timestamp {
        let read = writes.iter().filter_map(|write| self.read.get(&write.key)).max();
        if read.max(Some(&self.read_everywhere)) >= Some(&ts) { self.draw(1) } else { ts }
    }

    fn commit_1pc(
        &mut self,
        txn: Option<TxnId>,
        commit: base::api::commit_1pc::Commit1PcRequest,
        spans: &SpanSet,
    ) -> KvResult<RangeResponse> {
        let done = |ts| Ok(RangeResponse::Commit1Pc(Commit1PcResponse::Committed(ts)));
        if commit.is_retry {
            let carries = |write: &Write| {
                let versions = self.versions.get(&write.key);
                versions.is_some_and(|versions| versions.contains_key(&commit.commit_ts))
            };
            if commit.writes.iter().any(carries) {
                return done(commit.commit_ts);
            }
        }
        commit.writes.iter().try_for_each(|write| self.check(txn, write))?;
        let ts = self.allowed(&commit.writes, commit.commit_ts);
        if commit.exact && ts != commit.commit_ts || ts > commit.deadline {
            return Ok(RangeResponse::Commit1Pc(Commit1PcResponse::TooLate(ts)));
        }
        for write in commit.writes {
            self.apply(write.key, ts, write.op);
        }
        self.locks.retain(|key, holder| Some(*holder) != txn || !spans.contains(key));
        done(ts)
    }

    fn prewrite(&mut self, prewrite: PrewriteRequest) -> KvResult<RangeResponse> {
        let txn = prewrite.anchor.txn;
        prewrite.writes.iter().try_for_each(|write| self.check(Some(txn), write))?;
        if self.records.get(&txn) == Some(&TxnStatus::Aborted) && prewrite.staging.is_some() {
            return Err(KvError::TxnAborted { txn });
        }
        let ts = self.allowed(&prewrite.writes, prewrite.ts);
        if prewrite.exact && ts != prewrite.ts || ts > prewrite.deadline {
            return Ok(RangeResponse::Prewrite(PrewriteResponse::TooLate(ts)));
        }
        for write in prewrite.writes {
            self.intents.insert(write.key, (txn, ts, write.op));
        }
        if let Some(staging) = prewrite.staging {
            self.records.insert(txn, TxnStatus::Staging(staging.ts));
        }
        Ok(RangeResponse::Prewrite(PrewriteResponse::Written(ts)))
    }

    fn spill(&mut self, spill: SpillRequest) -> KvResult<RangeResponse> {
        let txn = spill.anchor.txn;
        for write in &spill.writes {
            match self.intents.get(&write.key) {
                Some((_, ts, WriteOp::Put(_)))
                    if *ts < spill.ts && write.condition == WriteCondition::Absent =>
                {
                    return Err(KvError::KeyExists { key: write.key.clone() });
                }
                Some(_) => {}
                None => self.check(Some(txn), write)?,
            }
        }
        for write in spill.writes {
            self.locks.remove(&write.key);
            if write.op != WriteOp::Check || !self.intents.contains_key(&write.key) {
                self.intents.insert(write.key, (txn, spill.ts, write.op));
            }
        }
        Ok(RangeResponse::Done)
    }

    fn resolve_page(&mut self, page: &ResolvePageRequest, range: &SpanSet) -> RangeResponse {
        let part = range.parts_of(&page.span).next().expect("own keys");
        let keys: Vec<Key> =
            self.intents.keys().filter(|key| part.contains(key)).cloned().collect();
        keys.iter().for_each(|key| self.resolve(key, page.txn, page.status));
        RangeResponse::Gc(GcResponse { next: (part.end < page.span.end).then_some(part.end) })
    }

    fn clean_up(&mut self, step: CleanupStep, spans: &SpanSet) -> Option<TxnStatus> {
        let (txn, status, keys) = match step {
            CleanupStep::Resolve(resolve) => (resolve.txn, resolve.status, resolve.keys),
            CleanupStep::EndTxn(end) => {
                let keys = match &end.action {
                    EndTxnAction::Commit { keys, .. } => keys.clone(),
                    _ => Vec::new(),
                };
                let RangeResponse::EndTxn(ended) = self.end_txn(end.anchor.txn, end.action) else {
                    return None;
                };
                (end.anchor.txn, ended.status, keys)
            }
        };
        keys.iter()
            .filter(|key| spans.contains(key))
            .for_each(|key| self.resolve(key, txn, status));
        Some(status)
    }

    fn end_txn(&mut self, txn: TxnId, action: EndTxnAction) -> RangeResponse {
        let now = self.records.get(&txn).copied();
        let decided = matches!(now, Some(TxnStatus::Committed(_) | TxnStatus::Aborted));
        let status = match action {
            EndTxnAction::Forget => {
                self.records.remove(&txn);
                return RangeResponse::EndTxn(EndTxnResponse { status: TxnStatus::Pending });
            }
            _ if decided => now.unwrap_or(TxnStatus::Pending),
            EndTxnAction::Heartbeat { .. }
            | EndTxnAction::Reserve { .. }
            | EndTxnAction::Prepare { .. } => now.unwrap_or(TxnStatus::Pending),
            EndTxnAction::Commit { ts, .. } | EndTxnAction::CommitBy { ts, .. } => {
                TxnStatus::Committed(ts)
            }
            EndTxnAction::Abort => TxnStatus::Aborted,
            EndTxnAction::EndPrepared { commit, .. } => {
                commit.map_or(TxnStatus::Aborted, TxnStatus::Committed)
            }
        };
        self.records.insert(txn, status);
        RangeResponse::EndTxn(EndTxnResponse { status })
    }

    fn resolve(&mut self, key: &Key, txn: TxnId, status: TxnStatus) {
        if self.locks.get(key) == Some(&txn) {
            self.locks.remove(key);
        }
        if self.intents.get(key).is_some_and(|(owner, ..)| *owner == txn)
            && let Some((_, _, op)) = self.intents.remove(key)
            && let TxnStatus::Committed(ts) = status
        {
            self.apply(key.clone(), ts, op);
        }
    }

    fn apply(&mut self, key: Key, ts: Timestamp, op: WriteOp) {
        let value = match op {
            WriteOp::Put(value) => Some(value.0),
            WriteOp::Delete => None,
            WriteOp::Check => return,
        };
        self.versions.entry(key).or_default().insert(ts, value);
    }

    fn refresh(
        &mut self,
        spans: &[Span],
        from: Timestamp,
        to: Timestamp,
    ) -> KvResult<RangeResponse> {
        for (key, versions) in &self.versions {
            let newer = versions.range(from.next()..).next().filter(|(ts, _)| **ts <= to);
            if let (true, Some((newer, _))) = (spans.iter().any(|span| span.contains(key)), newer) {
                return Err(KvError::WriteConflict { key: key.clone(), newer: *newer });
            }
        }
        Ok(RangeResponse::Done)
    }
}

fn status(range: &FakeRange) -> RangeStatus {
    RangeStatus {
        descriptor: range.descriptor.clone(),
        leader: Some(range.leader),
        bytes: 0,
        span_bytes: Default::default(),
    }
}
