//! Sends the pages of a writing fragment to all its ranges at once (`docs/design/queries.md#writing-fragments`).
//!
//! **Each key lies in one lane, which takes one answer for each page.** So no row is counted twice. **Only the caller's
//! task draws timestamps for requests**, so none passes the fence of a rollback after the scan was dropped.

use super::DirectWrites;
use super::cover::Cover;
use crate::client::Core;
use crate::meta_client::mismatch;
use crate::sender::{SendOptions, Sent};
use crate::stretches::part_at;
use crate::txn::Txn;
use base::api::lock::LockStrength;
use base::api::scan::ScanRequest;
use base::api::write_scan::{WriteScanRequest, WriteScanResponse};
use base::api::{RangeOp, RangeResponse};
use base::codec::Blob;
use base::layout::{FIRST_USER_OID, table_span};
use base::{BoxFuture, Clock, Key, KvError, KvResult, MonoTime, NodeId, Span};
use futures::stream::{FuturesUnordered, StreamExt};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// The rows of a first page, since its expressions may be slow, and those of the longest one.
const PAGE_ROWS_MIN: u64 = 128;
const PAGE_ROWS_MAX: u64 = 1 << 20;

/// Pages grow while they take less than this, and shrink if they take four times as long.
const PAGE_TIME: Duration = Duration::from_millis(500);

/// Most pages under way at one node. Other writes wait behind their commands.
const LANES_MAX: usize = 8;

/// A lane asks for a locked row again after this pause, for a quarter of the scan's time so far within these limits.
const RETRY_PAUSE: Duration = Duration::from_millis(2);
const PATIENCE_MIN: Duration = Duration::from_millis(20);
const PATIENCE_MAX: Duration = Duration::from_millis(500);

/// A writing fragment under way. If it is dropped before its end, its statement has to fail.
pub struct WriteScan {
    core: Arc<Core>,
    writes: DirectWrites,
    fragment: Blob,
    strength: LockStrength,
    spans: Vec<Span>,
    begun: MonoTime,
    nodes: BTreeMap<Option<NodeId>, NodeLanes>,
    running: FuturesUnordered<BoxFuture<'static, KvResult<(Lane, Sent)>>>,
    /// The first page goes alone: of two equal statements, one should find all rows free.
    has_fanned_out: bool,
}

/// What a [`WriteScan`] has come to.
pub enum WriteProgress {
    Page(Box<WriteScanResponse>),
    /// It would have to wait for a lock: see [`WriteScan::undo`].
    Blocked,
    Done,
}

#[derive(Default)]
struct NodeLanes {
    waiting: VecDeque<Lane>,
    running: usize,
}

/// A stretch that is written page by page.
struct Lane {
    span: Span,
    leader: Option<NodeId>,
    page_rows: u64,
    /// Its range may still find keys at which to part it.
    may_part: bool,
    /// Since when its first row is found locked.
    blocked: Option<MonoTime>,
}

impl WriteScan {
    /// Lets the ranges write the rows in sorted spans of one table. `None` if the transaction cannot do that.
    #[inline(never)]
    pub fn begin(
        txn: &mut Txn,
        spans: Vec<Span>,
        fragment: Blob,
        strength: LockStrength,
    ) -> BoxFuture<'_, KvResult<Option<WriteScan>>> {
        Box::pin(async move {
            let from = table_span(FIRST_USER_OID).start;
            if txn.reads_newest() || spans.first().is_none_or(|first| first.start < from) {
                return Ok(None);
            }
            txn.confirm().await?;
            let Some(writes) = txn.begin_direct_writes(&from, &spans).await? else {
                return Ok(None);
            };

            let (core, mut nodes) = (txn.core.clone(), BTreeMap::<_, NodeLanes>::new());
            for span in &spans {
                txn.note_read(span);
                for (span, route) in core.router.pieces(span).await? {
                    let (leader, page_rows) = (route.leader, PAGE_ROWS_MIN);
                    let lane = Lane { span, leader, page_rows, may_part: true, blocked: None };
                    nodes.entry(leader).or_default().waiting.push_back(lane);
                }
            }

            txn.used.is_bulk = true;
            let (begun, running) = (core.env.clock.now(), FuturesUnordered::new());
            let has_fanned_out = false;
            Ok(Some(WriteScan {
                core,
                writes,
                fragment,
                strength,
                spans,
                begun,
                nodes,
                running,
                has_fanned_out,
            }))
        })
    }

    /// Waits for the next page of any lane.
    #[inline(never)]
    pub fn next_page<'a>(&'a mut self, txn: &'a mut Txn) -> BoxFuture<'a, KvResult<WriteProgress>> {
        Box::pin(async move {
            self.start_lanes();
            let Some(answer) = self.running.next().await else { return Ok(WriteProgress::Done) };
            let (mut lane, Sent { response, range, node, .. }) = answer?;
            let RangeResponse::WriteScan(mut page) = response else {
                return Err(mismatch("a writing fragment"));
            };
            txn.touched.add(range, node);

            let now = txn.core.env.clock.now();
            let is_stuck = page.resume.as_ref().is_some_and(|rest| rest.start == lane.span.start);
            lane.blocked =
                page.is_blocked.then(|| lane.blocked.filter(|_| is_stuck).unwrap_or(now));
            let patience = (now.since(self.begun) / 4).clamp(PATIENCE_MIN, PATIENCE_MAX);
            if lane.blocked.is_some_and(|since| now.since(since) >= patience.min(txn.lock_wait())) {
                return Ok(WriteProgress::Blocked);
            }

            // The rows behind a locked one were computed in vain.
            if page.is_blocked {
                lane.page_rows = lane.page_rows.min(page.rows_read.max(PAGE_ROWS_MIN));
            }
            self.has_fanned_out |= !page.is_blocked;
            self.go_on(lane, &mut page);
            Ok(WriteProgress::Page(page))
        })
    }

    /// Takes back all its writes and locks.
    #[inline(never)]
    pub fn undo(self, txn: &mut Txn) -> BoxFuture<'_, KvResult<()>> {
        let (sequence, mut cover) = (self.writes.sequencing.stamp.sequence, Cover::default());
        self.spans.iter().for_each(|span| cover.add_span(span));
        drop(self);

        let undone = sequence..txn.buffer.advance();
        if let Some(spilled) = &mut txn.spilled {
            spilled.note_undoable(sequence, &cover);
            spilled.roll_back(undone, false);
        }
        Box::pin(txn.settle_spilled())
    }

    pub fn clock(&self) -> Arc<dyn Clock> {
        self.core.env.clock.clone()
    }

    fn start_lanes(&mut self) {
        // One more than there are processors: a page also waits for the disk.
        let most = (self.core.env.config.own_scans_max + 1).min(LANES_MAX);
        let first = self.nodes.values().filter_map(|node| node.waiting.front());
        let first = first.map(|lane| &lane.span.start).min().cloned();
        let is_due = |lane: &Lane| self.has_fanned_out || Some(&lane.span.start) == first.as_ref();

        for node in self.nodes.values_mut() {
            while node.running < most
                && node.waiting.front().is_some_and(is_due)
                && let Some(mut lane) = node.waiting.pop_front()
            {
                node.running += 1;
                let is_parted =
                    node.running + node.waiting.len() == 1 && std::mem::take(&mut lane.may_part);
                let DirectWrites { anchor, ts, sequencing, read_at } = self.writes.clone();
                let scan = ScanRequest {
                    span: lane.span.clone(),
                    reverse: false,
                    at: read_at,
                    limit_rows: lane.page_rows,
                    limit_bytes: 0,
                    fragment: Some(self.fragment.clone()),
                    parts: if is_parted { most as u32 } else { 0 },
                };

                let strength = self.strength;
                let request = WriteScanRequest { scan, anchor, ts, sequencing, strength };
                self.running.push(Box::pin(send_page(self.core.clone(), lane, request)));
            }
        }
    }

    /// Queues what a page has left of its lane.
    fn go_on(&mut self, lane: Lane, page: &mut WriteScanResponse) {
        let node = self.nodes.entry(lane.leader).or_default();
        node.running -= 1;
        let Some(rest) = page.resume.take() else { return };

        let parts = part_at(rest, std::mem::take(&mut page.cuts));
        let may_part = lane.may_part || parts.len() > 1;
        for (at, span) in parts.into_iter().enumerate().rev() {
            let blocked = lane.blocked.filter(|_| at == 0);
            node.waiting.push_front(Lane { span, may_part, blocked, ..lane });
        }
    }
}

async fn send_page(
    core: Arc<Core>,
    mut lane: Lane,
    mut request: WriteScanRequest,
) -> KvResult<(Lane, Sent)> {
    let (clock, txn) = (&core.env.clock, request.anchor.txn);
    if lane.blocked.is_some() {
        clock.sleep(RETRY_PAUSE).await;
    }

    let sending =
        SendOptions { is_spawned: true, ..SendOptions::new(Some(txn), core.env.config.outage) };
    let begun = clock.now();
    let mut answers = loop {
        let sent = core.oracle.now().await?;
        request.sequencing.sent = sent;
        let make = |_: &[Key], _| RangeOp::WriteScan(Box::new(request.clone()));
        match core.scatter(vec![lane.span.start.clone()], sending, make).await.complete() {
            // The leader is new.
            Err(KvError::SnapshotTooOld { read_ts, .. }) if read_ts == sent => {}
            answers => break answers?,
        }
    };

    let took = clock.now().since(begun);
    if took > 4 * PAGE_TIME {
        lane.page_rows = (lane.page_rows / 4).max(1);
    } else if took < PAGE_TIME {
        lane.page_rows = (lane.page_rows * 4).min(PAGE_ROWS_MAX);
    }
    let (_, sent) = answers.pop().ok_or_else(|| mismatch("a writing fragment"))?;
    Ok((lane, sent))
}
