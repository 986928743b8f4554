//! Scans of stored tables, by the [`ScanMethod`] that the planner has chosen.
//!
//! ```text
//! Source ── keys, spans ──► Fetch ── rows ──► LockQueue ──► ready batches
//! ```

mod buckets;
mod fetch;
mod groups;
mod local;
mod locking;
mod narrowing;
mod optimistic;
mod pages;
mod point;
mod portioned;
mod reachability;
mod reorder;
mod sample;
mod text_match;
mod writing;

pub(crate) use fetch::RowKeys;
pub(super) use reachability::{is_empty_scan, is_of_value};

use super::fragment::fragment;
use super::limit::bounds;
use super::{Step, mismatch, search};
use crate::errors::ExecResult;
use crate::host::TableUse;
use crate::keys::{KeyBuffer, KeySet, resolve};
use crate::one_time::Rest;
use crate::pushdown::{KeyFilter, LocalFragment};
use crate::reuse::{clear, clear_queue};
use crate::rows::BatchDecoder;
use crate::state::Cx;
use crate::write::fragment::is_transient;
use base::{Key, Span};
use buckets::BucketMerge;
use bytes::Bytes;
use groups::Groups;
use locking::{LockPhase, LockQueue};
use plan::batch::Batch;
use plan::eval::Env;
use plan::physical::{Batching, KeySource, Locking, Op, PhysicalPlan, Scan, ScanMethod};
use portioned::StoredRows;
use reachability::{is_reached, pending_effect};
use reorder::ReorderBuffer;
use std::collections::VecDeque;
use std::mem::take;
use std::sync::Arc;
use txn::{Shortcut, Txn};
use types::{Datum, SqlResult};

/// Fewest rows of a page whose rows may fall out.
const FILTERED_ROWS_MIN: u64 = 16;

/// A running scan.
pub(super) struct ScanOp {
    /// Its number in the plan.
    id: usize,
    /// False for a variant of that scan, to which the plan's method does not apply.
    is_planned: bool,
    /// All `points` satisfy the text matches among the filters.
    is_matched: bool,
    method: ScanMethod,
    source: Source,
    fetch: Fetch,
    locks: LockQueue,
    /// While blocks are sampled: the scan without the sample's filter.
    sampled: Option<Arc<Scan>>,

    /// What is left to read, in the order of the scan.
    points: VecDeque<Key>,
    spans: VecDeque<Span>,
    /// Rows still wanted; `None` is all.
    left: Option<u64>,
    /// Most rows of the next page, while pages grow.
    page_rows: Option<u64>,
    waiting: ReorderBuffer,
    /// Rows whose large values are not fetched yet.
    portioned: VecDeque<StoredRows>,
    /// Rows that meet the local filter one at a time, and the next row of the first batch.
    unfiltered: (VecDeque<Batch>, usize),
    ready: VecDeque<Batch>,

    decoder: BatchDecoder,
    /// For an index whose entries only lead to the rows.
    row_keys: Option<RowKeys>,
    key_buffer: KeyBuffer,
    /// Room for the keys of one request, and for its answer.
    keys: Vec<Key>,
    values: Vec<Option<Bytes>>,
}

/// What a run reads next.
enum Source {
    Unstarted,
    Points,
    Spans,
    Buckets(Box<BucketMerge>),
    /// Hands out further spans when those at hand are read.
    Groups(Box<Groups>),
    /// Only some blocks of the spans.
    Sample(Box<sample::BlockScan>),
    Exhausted,
}

/// How a page of a span becomes rows.
enum Fetch {
    /// It has index entries, which lead to them.
    Lookup,
    /// The first page is read without a fragment if this node has it.
    LocalFirst,
    /// That page was not the last, so the next one needs the fragment.
    Deferred,
    /// The shards run this.
    Fragment(Bytes),
    /// The session runs a fragment that is too large to be sent with each page.
    Huge(Box<LocalFragment>),
    /// A stable value of the fragment has failed. The session does its work, and fails only if a row gets to that value.
    Unreduced,
}

impl Fetch {
    fn fragment(&self) -> Option<&Bytes> {
        if let Fetch::Fragment(fragment) = self { Some(fragment) } else { None }
    }
}

/// The keys of a scan without a left row.
pub fn key_set(scan: &Scan, env: &Env<'_>) -> SqlResult<KeySet> {
    let none: &[Datum] = &[];
    resolve(&scan.keys, &scan.table, scan.index, none, env)
}

/// True when the row's key is a slot: an operator above wants it, or the scan locks by it.
pub(super) fn needs_key(scan: &Scan) -> bool {
    scan.row_key || scan.lock.is_some()
}

/// A planned method without the shortcuts that the transaction has turned off.
pub(crate) fn allowed_method(mut method: ScanMethod, txn: &Txn) -> ScanMethod {
    method.is_local_first &= txn.allows(Shortcut::LocalPage);
    method.is_concurrent &= txn.allows(Shortcut::ConcurrentSpans);
    if !txn.allows(Shortcut::BatchedSpans) {
        method.batching = Batching::None;
    }

    method.locking = match method.locking {
        Locking::Optimistic if !txn.allows(Shortcut::OptimisticSnapshot) => Locking::Snapshot,
        Locking::Point | Locking::Blind if !txn.allows(Shortcut::PointWrite) => Locking::Snapshot,
        Locking::Blind if !txn.allows(Shortcut::BlindWrite) => Locking::Point,
        locking => locking,
    };
    method
}

impl Step for ScanOp {
    fn reset(&mut self) -> bool {
        // `start` sets the fields that hold no memory.
        let ScanOp {
            id: _,
            is_planned: _,
            is_matched: _,
            method: _,
            left: _,
            page_rows: _,
            decoder: _,
            row_keys: _,
            key_buffer: _,
            source,
            fetch,
            locks,
            sampled,
            points,
            spans,
            waiting,
            portioned,
            unfiltered,
            ready,
            keys,
            values,
        } = self;
        (*source, *fetch, unfiltered.1) = (Source::Unstarted, Fetch::Lookup, 0);

        *sampled = None;
        locks.reset();
        clear_queue(points);
        clear_queue(spans);
        clear_queue(portioned);
        clear_queue(ready);
        clear_queue(&mut unfiltered.0);
        *waiting = ReorderBuffer::default();
        clear(keys);
        clear(values);
        true
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Scan(scan) = &node.op else { return mismatch() };
        if let Source::Unstarted = self.source {
            if !self.start(node, scan, cx).await? {
                self.source = Source::Exhausted;
                return Ok(None);
            }
            match (self.method.locking, scan.lock) {
                (Locking::Point | Locking::Blind, Some(lock)) => {
                    return self.lock_point(scan, lock, cx).await;
                }
                (Locking::Optimistic, Some(lock)) => {
                    Box::pin(self.lock_optimistically(scan, lock, cx)).await?
                }
                _ => {}
            }
        }

        let sampled = self.sampled.clone();
        let scan = sampled.as_deref().unwrap_or(scan);

        // The later steps come first, so that nothing is read before it is needed.
        while self.left != Some(0) {
            if let Some(batch) = self.ready.pop_front() {
                return Ok(Some(self.limited(batch)));
            }
            if self.unfiltered.0.is_empty()
                && let Some(rows) = self.portioned.pop_front()
            {
                Box::pin(self.take_portion(scan, rows, cx)).await?;
                continue;
            }

            if !self.locks.unlocked.is_empty() && self.is_bulk_write(cx) {
                Box::pin(self.write_at_shards(scan, cx)).await?;
            }
            let locks_now =
                !self.locks.unlocked.is_empty() && self.locks.phase == LockPhase::Locking;
            if let Some(lock) = scan.lock.filter(|_| locks_now) {
                self.lock_next(scan, lock, cx).await?;

                // A range on this node locks without any wait, and a page may hold very many rows.
                if !self.locks.unlocked.is_empty() {
                    cx.state.pause().await?;
                }
                continue;
            }
            if !self.unfiltered.0.is_empty() {
                Box::pin(self.filter_next(scan, cx)).await?;
                continue;
            }

            match self.source {
                Source::Points if !self.points.is_empty() => self.read_points(scan, cx).await?,
                Source::Spans | Source::Groups(_) | Source::Sample(_) if !self.spans.is_empty() => {
                    self.read_spans(scan, cx).await?
                }
                Source::Groups(_) => Box::pin(self.next_group(scan, cx)).await?,
                Source::Buckets(_) => Box::pin(self.merged_page(scan, cx)).await?,
                Source::Sample(_) => Box::pin(self.next_blocks(scan, cx)).await?,
                _ if self.locks.moved.is_empty() => break,
                _ => Box::pin(self.take_moved(scan, cx)).await?,
            }
        }
        Ok(None)
    }
}

impl ScanOp {
    pub(super) fn new(id: usize, scan: &Scan) -> ScanOp {
        ScanOp {
            id,
            is_planned: true,
            is_matched: false,
            method: ScanMethod::general(scan),
            source: Source::Unstarted,
            fetch: Fetch::Lookup,
            locks: LockQueue::default(),
            sampled: None,

            points: VecDeque::new(),
            spans: VecDeque::new(),
            left: None,
            page_rows: None,
            waiting: ReorderBuffer::default(),
            portioned: VecDeque::new(),
            unfiltered: (VecDeque::new(), 0),
            ready: VecDeque::new(),

            decoder: BatchDecoder::new(scan, needs_key(scan)),
            row_keys: None,
            key_buffer: KeyBuffer::default(),
            keys: Vec::new(),
            values: Vec::new(),
        }
    }

    /// Sets up a run. False if no row can pass the filter.
    async fn start(
        &mut self,
        node: &PhysicalPlan,
        scan: &Scan,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        // A subquery may want no rows at all for the row around it.
        if let Some(filter) = &scan.filter {
            let is_needless = match (cx.rest_of(filter).await?, pending_effect(filter, cx)) {
                (Rest::Never, _) => true,
                (_, Some(front)) => !Box::pin(is_reached(front, node, scan, cx)).await?,
                (_, None) => false,
            };
            if is_needless {
                return Ok(false);
            }
        }

        if let Some(planned) = cx.state.plan.scan_method(self.id).filter(|_| self.is_planned) {
            self.method = allowed_method(planned, cx.txn);
        }
        let (mut filters, mut asked) = (cx.state.runtime_filters.of_scan(self.id), None);
        if !filters.is_empty() && !cx.txn.allows(Shortcut::RuntimeFilter) {
            filters.clear();
        }
        let bind = |env: &Env<'_>| {
            self.bind(scan, &filters, env).inspect_err(|_| asked = env.answers.asked())
        };
        let bound = cx.evaluate(bind).await;
        if let Err(error) = bound {
            Box::pin(reachability::check(error, asked, node, scan, cx)).await?;
            return Ok(false);
        }
        cx.state.host.count(TableUse::Read { scan, scans: 1, rows: 0 });

        if self.method.source == KeySource::Search {
            Box::pin(self.search(scan, cx)).await?;
        } else if let Some(rows) = self.prefetched(cx) {
            self.source = Source::Exhausted;
            self.gather(scan, rows, false, cx).await?;
        } else if let Some(size) = sample::wanted_size(scan) {
            Box::pin(self.begin_sample(scan, size, cx)).await?;
        }
        Ok(true)
    }

    /// Gives the method the values of this run. It is called again after each subquery that it has to wait for.
    fn bind(
        &mut self,
        scan: &Scan,
        runtime_filters: &[(usize, Arc<KeyFilter>)],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        self.left = match &scan.limit {
            None => None,
            Some(limit) => bounds(limit, env)?.wanted(),
        };

        // Shards end a page at the limit by themselves, unless its rows are looked at again.
        let is_checked_again = !scan.has_all_columns() || scan.lock.is_some();
        let early = self.left.filter(|_| is_checked_again).map(|left| left.max(FILTERED_ROWS_MIN));
        self.page_rows =
            scan.first_rows.filter(|_| scan.partial.is_none() && scan.top.is_none()).max(early);

        if !matches!(self.source, Source::Unstarted) {
            self.spans.clear();
        }
        if scan.is_pruned(env)? {
            self.source = Source::Exhausted;
            return Ok(());
        }
        self.key_buffer.resolve::<[Datum]>(scan, &[], env, &mut self.points, &mut self.spans)?;
        for (slot, keys) in runtime_filters {
            narrowing::narrow(scan, *slot, keys, &mut self.spans);
        }
        self.arrange(scan);
        if self.spans.is_empty() {
            return Ok(());
        }

        let is_one_span = self.spans.len() == 1 && matches!(self.source, Source::Spans);
        self.fetch = if !scan.has_all_columns() {
            Fetch::Lookup
        } else if self.method.is_local_first && is_one_span && runtime_filters.is_empty() {
            local::check_values(scan, env)?;
            Fetch::LocalFirst
        } else {
            self.make_fragment(scan, runtime_filters, env)?
        };
        if scan.has_groups() {
            self.source = Source::Groups(Groups::new(scan, take(&mut self.spans), env)?);
        }
        Ok(())
    }

    /// Puts keys or spans, which are in their stored order, into that of the scan.
    fn arrange(&mut self, scan: &Scan) {
        self.source = if self.spans.is_empty() { Source::Points } else { Source::Spans };
        if scan.table.buckets(scan.index) > 0 {
            if let Some(merge) = BucketMerge::of(scan, self.spans.make_contiguous()) {
                self.source = Source::Buckets(merge);
            }
            if scan.ordered {
                self.points.make_contiguous().sort_by(buckets::compare);
            }
        }

        if scan.reverse {
            self.points.make_contiguous().reverse();
            self.spans.make_contiguous().reverse();
        }
    }

    fn make_fragment(
        &self,
        scan: &Scan,
        runtime_filters: &[(usize, Arc<KeyFilter>)],
        env: &Env<'_>,
    ) -> SqlResult<Fetch> {
        let mut fragment = match fragment(scan, env, self.left) {
            Err(error) if env.answers.asked().is_none() && !is_transient(&error) => {
                local::check_values(scan, env)?;
                return local::require_subqueries(scan, env).map(|()| Fetch::Unreduced);
            }
            made => made?,
        };
        fragment.runtime_filters = runtime_filters.to_vec();

        // The locks read these columns again. No row has one with id 0.
        for ((id, ..), own) in fragment.columns.iter_mut().zip(&scan.columns) {
            if own.is_deferred && scan.lock.is_some() {
                *id = 0;
            }
        }

        if fragment.has_huge_value() {
            return Ok(Fetch::Huge(Box::new(LocalFragment::new(fragment))));
        }
        if let Source::Buckets(_) = self.source {
            fragment = buckets::with_keys(fragment)?;
        }
        Ok(Fetch::Fragment(fragment.encode().into()))
    }

    /// The rows that were read before the subquery around the scan has begun.
    fn prefetched(&mut self, cx: &Cx<'_>) -> Option<Vec<(Key, Bytes)>> {
        if cx.state.ahead.is_empty() || matches!(self.source, Source::Buckets(_)) {
            return None;
        }
        cx.state.ahead.rows(self.id, self.points.make_contiguous(), self.spans.make_contiguous())
    }

    /// Replaces the whole table by the rows that an index finds.
    async fn search(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        self.is_matched = false;
        if let Some(search) = scan.search.as_ref().filter(|_| !self.spans.is_empty())
            && let Some(mut keys) = search::find(self.id, scan, search, cx).await?
        {
            self.is_matched = text_match::decide(scan, search, &mut keys, cx).await?;
            self.spans.clear();
            self.points = keys.into();
            self.arrange(scan);
        }

        let entries = take(&mut cx.state.search_round.entries_read);
        if let Some(stats) = cx.state.stats_of(self.id) {
            stats.rows_read += entries as u64;
        }
        Ok(())
    }

    fn limited(&mut self, batch: Batch) -> Batch {
        let Some(left) = &mut self.left else { return batch };

        // The last batch may have more rows than the LIMIT allows.
        let rows = batch.rows.min(*left as usize);
        *left -= rows as u64;
        if rows < batch.rows { batch.slice(0, rows) } else { batch }
    }
}
