//! One range and its oracle in memory, behind the transport of a real transaction. Transactions run one after the other,
//! so the store needs neither versions nor a lock table.

use crate::pushdown::FragmentHost;
use base::Pushdown;
use base::api::commit_1pc::Commit1PcResponse;
use base::api::get::GetResponse;
use base::api::lock::{LockRequest, LockResponse, LockedValue};
use base::api::probe::ProbeResponse;
use base::api::scan::{ScanRequest, ScanResponse};
use base::api::{RangeOp, RangeRequest, RangeResponse, Write, WriteCondition, WriteOp};
use base::codec::Blob;
use base::meta_api::{MetaRequest, MetaResponse, RangeStatus};
use base::{
    BoxFuture, Clock, Key, KvError, KvResult, MonoTime, NodeId, RangeDescriptor, RowFlow, Span,
    Timestamp, Transport,
};
use bytes::Bytes;
use futures::channel::mpsc::{UnboundedSender, unbounded};
use futures::future::{Either, pending, ready, select};
use futures::{StreamExt, executor};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use txn::{Isolation, Txn, TxnClient, TxnConfig, TxnEnv};

/// Another node than the session's, so that scans send fragments.
const LEADER: NodeId = NodeId(2);

/// Small pages, so that scans have to go on.
const PAGE_ROWS: usize = 3;

#[derive(Default)]
pub(super) struct Store {
    pub(super) rows: BTreeMap<Key, Bytes>,
    /// What fragments have answered to `few_rows` before each row.
    pub(super) few_rows: Vec<Option<usize>>,
    /// The last fragment that has run, and its output.
    pub(super) fragment: Option<(Bytes, Bytes)>,
    /// A page of a scan holds all its rows, instead of a few.
    pub(super) has_long_pages: bool,
    /// Number of rows that were locked.
    pub(super) locked: Arc<AtomicUsize>,
    /// The last timestamp or id.
    drawn: u64,
}

/// Runs a transaction, with the coordinator's background tasks beside it.
pub(super) fn with_txn<T>(store: &Arc<Mutex<Store>>, work: impl AsyncFnOnce(Txn) -> T) -> T {
    let (tasks, spawned) = unbounded();
    let node = Arc::new(Node { store: store.clone(), tasks });
    let client = TxnClient::new(TxnEnv {
        transport: node.clone(),
        clock: node,
        pushdown: Arc::new(FragmentHost),
        config: TxnConfig::default(),
    });

    let work = pin!(work(client.begin(Isolation::ReadCommitted, false)));
    match executor::block_on(select(work, spawned.for_each_concurrent(None, |task| task))) {
        Either::Left((result, _)) => result,
        Either::Right(_) => unreachable!("the client keeps the channel open"),
    }
}

/// The session's node. Its time stands still.
struct Node {
    store: Arc<Mutex<Store>>,
    tasks: UnboundedSender<BoxFuture<'static, ()>>,
}

impl Clock for Node {
    fn now(&self) -> MonoTime {
        MonoTime(0)
    }

    fn wall_micros(&self) -> u64 {
        0
    }

    fn sleep(&self, _duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(pending())
    }

    fn spawn(&self, future: BoxFuture<'static, ()>) {
        // After the end of the transaction nothing runs any more.
        let _ = self.tasks.unbounded_send(future);
    }
}

impl Transport for Node {
    fn local_node(&self) -> NodeId {
        NodeId(1)
    }

    fn send_range(
        &self,
        _: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        Box::pin(ready(self.store.lock().evaluate(request.body)))
    }

    fn send_meta(
        &self,
        _: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        Box::pin(ready(Ok(self.store.lock().answer_meta(request))))
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        vec![LEADER]
    }
}

impl Store {
    fn draw(&mut self, count: u64) -> u64 {
        self.drawn += count;
        self.drawn - count + 1
    }

    fn answer_meta(&mut self, request: MetaRequest) -> MetaResponse {
        match request {
            MetaRequest::Timestamps { count } => {
                MetaResponse::Timestamps { first: Timestamp(self.draw(count.into())), count }
            }
            MetaRequest::AllocateIds { count, .. } => MetaResponse::Ids { first: self.draw(count) },
            MetaRequest::Lookup { .. } => MetaResponse::Ranges(vec![RangeStatus {
                descriptor: RangeDescriptor::first(&[LEADER]),
                leader: Some(LEADER),
                bytes: 0,
                span_bytes: Default::default(),
            }]),
            other => panic!("unexpected request: {other:?}"),
        }
    }

    fn evaluate(&mut self, op: RangeOp) -> KvResult<RangeResponse> {
        let read_ts = Timestamp(self.drawn);

        Ok(match op {
            RangeOp::Get(get) => {
                let values = get.keys.iter().map(|key| self.get(key)).collect();
                RangeResponse::Get(GetResponse { values, read_ts })
            }
            RangeOp::Probe(probe) => {
                let rows = probe.spans.iter().flat_map(|span| self.within(span)).collect();
                RangeResponse::Probe(ProbeResponse { rows, resume: None, read_ts })
            }
            RangeOp::Scan(scan) => RangeResponse::Scan(self.page(scan)?),
            RangeOp::Lock(lock) => RangeResponse::Lock(self.lock(&lock)),
            RangeOp::Unlock(_) => RangeResponse::Done,
            RangeOp::Commit1Pc(commit) => RangeResponse::Commit1Pc(self.commit(commit.writes)?),
            RangeOp::ExpectsCommits(needs) => RangeResponse::ExpectsCommits(false, needs),
            other => panic!("unexpected request: {other:?}"),
        })
    }

    fn get(&self, key: &Key) -> Option<Blob> {
        self.rows.get(key).cloned().map(Blob::from)
    }

    fn within(&self, span: &Span) -> impl DoubleEndedIterator<Item = (Key, Blob)> {
        let rows = self.rows.range(span.start.clone()..span.end.clone());
        rows.map(|(key, value)| (key.clone(), Blob::from(value.clone())))
    }

    fn page(&mut self, request: ScanRequest) -> KvResult<ScanResponse> {
        let ScanRequest { span, reverse, limit_rows, fragment, .. } = request;
        let most = if self.has_long_pages { self.rows.len() } else { PAGE_ROWS };
        let most = if limit_rows == 0 { most } else { most.min(limit_rows as usize) };
        let mut rows: Vec<_> = match reverse {
            false => self.within(&span).take(most + 1).collect(),
            true => self.within(&span).rev().take(most + 1).collect(),
        };
        let resume = rows.get(most).map(|(next, _)| match reverse {
            false => Span::new(next.clone(), span.end),
            true => Span::new(span.start, next.after()),
        });
        rows.truncate(most);

        let (rows_read, mut output, mut done) = (rows.len() as u64, None, false);
        if let Some(fragment) = fragment {
            let mut run = FragmentHost.start(&fragment.0)?;
            for (key, value) in rows.drain(..) {
                self.few_rows.push(run.few_rows());
                done = run.push(&key, &value.0)? == RowFlow::Done;
                if done {
                    break;
                }
            }
            output = Some(self.fragment.insert((fragment.0, run.finish()?)).1.clone().into());
        }
        let read_ts = Timestamp(self.drawn);
        Ok(ScanResponse { rows, output, resume, cuts: Vec::new(), done, read_ts, rows_read })
    }

    fn lock(&self, request: &LockRequest) -> LockResponse {
        self.locked.fetch_add(request.keys.len(), Ordering::Relaxed);
        let observed = Timestamp(1);
        let values = request.keys.iter().map(|key| match self.get(key) {
            None if request.rows_only => LockedValue::Empty { observed },
            value => LockedValue::Held { value, observed },
        });

        LockResponse {
            values: values.collect(),
            since: Timestamp(self.drawn),
            is_proposed: Default::default(),
            stamps: Default::default(),
        }
    }

    fn commit(&mut self, writes: Vec<Write>) -> KvResult<Commit1PcResponse> {
        let mut inserts = writes.iter().filter(|write| write.condition == WriteCondition::Absent);
        if let Some(taken) = inserts.find(|write| self.rows.contains_key(&write.key)) {
            return Err(KvError::KeyExists { key: taken.key.clone() });
        }

        for write in writes {
            match write.op {
                WriteOp::Put(value) => self.rows.insert(write.key, value.0),
                WriteOp::Delete => self.rows.remove(&write.key),
                WriteOp::Check => None,
            };
        }
        Ok(Commit1PcResponse::Committed(Timestamp(self.draw(1))))
    }
}
