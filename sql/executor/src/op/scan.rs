//! Scans of stored tables.
//!
//! The main methods: keys that are known one by one, or found by a search, are fetched (or locked)
//! directly; spans of the primary key or of a covering index run a fragment on the shards; a
//! secondary index that does not cover the columns gives row keys, and the rows are fetched by them.
//! A short span on this node needs no fragment ([`local`]).

mod buckets;
mod groups;
mod local;
mod locking;
mod optimistic;
mod point;
mod writing;

use super::fragment::fragment;
use super::limit::bounds;
use super::{Operator, Step, mismatch, search};
use crate::errors::{ExecError, ExecResult};
use crate::host::TableUse;
use crate::keys::{KeyBuffer, KeySet, put_index_prefix, resolve};
use crate::one_time::Rest;
use crate::pushdown::{KeyFilter, LocalFragment, decode_batch};
use crate::reuse::{clear, clear_queue};
use crate::rows::{BatchDecoder, RowDecoder, has_all_columns};
use crate::state::Cx;
use crate::write::fragment::is_transient;
use base::layout::PRIMARY_INDEX;
use base::{Key, Span};
use buckets::BucketMerge;
use bytes::Bytes;
use groups::Groups;
use plan::batch::{BATCH_ROWS, Batch, row_count};
use plan::eval::Env;
use plan::expr::parts::and_parts;
use plan::expr::{Expr, ExprKind};
use plan::physical::{Awaited, Op, PhysicalPlan, Scan};
use schema::descriptor::Table;
use std::collections::VecDeque;
use std::mem::take;
use std::sync::Arc;
use txn::{TxnLocked, TxnScan};
use types::{Datum, SqlResult};
use writing::Locker;

/// Stretches that are read at once where the order of rows does not matter.
const SCATTER_SPANS: usize = 16;

/// Short spans that are read with one request.
const PROBED_SPANS: usize = 256;

/// With more rows than this on average, a request for each span costs little beside the locks.
const LOCKED_SPAN_ROWS: usize = 32;

/// A scan that may end early begins with a short page. Each is so many times longer than the one before.
const PAGE_GROWTH: u64 = 4;

/// Pages of more rows than this have no limit but their bytes.
const GROWING_ROWS_MAX: u64 = 16 << 10;

/// Fewest rows of a page whose rows may fall out.
const FILTERED_ROWS_MIN: u64 = 16;

/// A running scan.
pub(super) struct ScanOp {
    /// Its number in the plan.
    id: usize,
    decoder: BatchDecoder,
    /// For an index whose entries only lead to the rows.
    row_keys: Option<RowKeys>,
    key_buffer: KeyBuffer,
    /// What [`local::is_eligible`] and [`point::is_eligible`] say of the plan, once it was asked.
    is_local_first: Option<bool>,
    is_point_write: Option<bool>,
    /// The empty queues of the last run's work.
    spare: (VecDeque<Key>, VecDeque<Span>),
    plan: Option<Work>,
    /// Rows still wanted; `None` is all.
    left: Option<u64>,
    /// Most rows of the next page, while pages grow.
    page_rows: Option<u64>,
    ready: VecDeque<Batch>,
    /// Rows that meet the local filter one at a time, and the next row of the first batch.
    unfiltered: (VecDeque<Batch>, usize),
    /// Rows that are to be locked.
    unlocked: VecDeque<Key>,
    /// The row of a unique key, as it has satisfied the conditions.
    tested: Option<Bytes>,
    /// Rows are being found at an optimistic snapshot, so none may be locked yet.
    is_searching: bool,
    /// Locked rows under new keys, which come behind all others.
    moved: Vec<(Key, Bytes)>,
    /// Outputs of fragments that have run ahead, with the key at which each begins.
    waiting: Vec<(Key, Bytes)>,
    /// Room for the keys of one request, and for its answer.
    keys: Vec<Key>,
    values: Vec<Option<Bytes>>,
    locked: Vec<TxnLocked>,
}

/// What is left to do.
#[derive(Default)]
struct Work {
    keys: VecDeque<Key>,
    spans: VecDeque<Span>,
    fragment: Option<Bytes>,
    /// In place of `fragment`, if that is too large to be sent with each page.
    local: Option<Box<LocalFragment>>,
    /// A stable value of the fragment has failed. The session does its work, and fails only if a row gets to that value.
    is_unreduced: bool,
    /// The fragment is made only if [`ScanOp::local_page`] leaves it something to do.
    defers_fragment: bool,
    /// It has.
    is_fragment_due: bool,
    /// A probe has found too many rows.
    has_long_spans: bool,
    /// Reads the spans, if they lie in several hash buckets and are merged.
    merge: Option<Box<BucketMerge>>,
    /// Hands out further spans.
    groups: Option<Box<Groups>>,
    locker: Locker,
}

impl Work {
    /// Puts keys and spans, which are in their stored order, into that of the scan.
    fn arrange(&mut self, scan: &Scan) {
        if scan.table.buckets(scan.index) > 0 {
            self.merge = BucketMerge::of(scan, self.spans.make_contiguous());
            if scan.ordered {
                self.keys.make_contiguous().sort_by(buckets::compare);
            }
        }
        if scan.reverse {
            self.keys.make_contiguous().reverse();
            self.spans.make_contiguous().reverse();
        }
    }
}

/// The keys of a scan without a left row.
pub fn key_set(scan: &Scan, env: &Env<'_>) -> SqlResult<KeySet> {
    let none: &[Datum] = &[];
    resolve(&scan.keys, &scan.table, scan.index, none, env)
}

impl ScanOp {
    pub(super) fn new(id: usize, scan: &Scan) -> ScanOp {
        ScanOp {
            id,
            decoder: BatchDecoder::new(scan, needs_key(scan)),
            row_keys: None,
            key_buffer: KeyBuffer::default(),
            is_local_first: None,
            is_point_write: None,
            spare: Default::default(),

            plan: None,
            left: None,
            page_rows: None,
            ready: VecDeque::new(),
            unfiltered: (VecDeque::new(), 0),
            unlocked: VecDeque::new(),
            tested: None,
            is_searching: false,
            moved: Vec::new(),
            waiting: Vec::new(),
            keys: Vec::new(),
            values: Vec::new(),
            locked: Vec::new(),
        }
    }

    fn start(
        &mut self,
        node: &PhysicalPlan,
        scan: &Scan,
        runtime_filters: &[(usize, Arc<KeyFilter>)],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        self.left = match &scan.limit {
            None => None,
            Some(limit) => bounds(limit, env)?.wanted(),
        };
        if scan.is_pruned(env)? {
            self.plan = Some(Work::default());
            return Ok(());
        }

        // Shards end a page at the limit by themselves, unless its rows are looked at again.
        let is_checked_again = !has_all_columns(scan) || scan.lock.is_some();
        let early = self.left.filter(|_| is_checked_again).map(|left| left.max(FILTERED_ROWS_MIN));
        self.page_rows =
            scan.first_rows.filter(|_| scan.partial.is_none() && scan.top.is_none()).max(early);

        let (keys, spans) = &mut self.spare;
        self.key_buffer.resolve::<[Datum]>(scan, &[], env, keys, spans)?;
        let mut work = Work { keys: take(keys), spans: take(spans), ..Work::default() };
        work.arrange(scan);

        // The entries of an index that lacks columns are only the way to the rows, so shards cannot
        // filter them.
        if has_all_columns(scan) && !work.spans.is_empty() {
            work.defers_fragment = work.spans.len() == 1
                && work.merge.is_none()
                && !scan.has_groups()
                && runtime_filters.is_empty()
                && *self.is_local_first.get_or_insert_with(|| local::is_eligible(node, scan));
            match work.defers_fragment {
                true => local::check_values(scan, env)?,
                false => self.add_fragment(&mut work, scan, runtime_filters, env)?,
            }
        }

        if scan.has_groups() {
            work.groups = Some(Groups::new(scan, take(&mut work.spans), env)?);
        }
        self.plan = Some(work);
        Ok(())
    }

    fn add_fragment(
        &self,
        work: &mut Work,
        scan: &Scan,
        runtime_filters: &[(usize, Arc<KeyFilter>)],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        let mut fragment = match fragment(scan, env, self.left) {
            Err(error) if env.answers.asked().is_none() && !is_transient(&error) => {
                local::check_values(scan, env)?;
                work.is_unreduced = true;
                return local::require_subqueries(scan, env);
            }
            made => made?,
        };
        fragment.runtime_filters = runtime_filters.to_vec();

        match fragment.has_huge_value() {
            true => work.local = Some(Box::new(LocalFragment::new(fragment, env))),
            false if work.merge.is_some() => {
                work.fragment = Some(buckets::with_keys(fragment)?.encode().into())
            }
            false => work.fragment = Some(fragment.encode().into()),
        }
        Ok(())
    }

    /// Takes the rows that were read before the subquery around the scan has begun.
    async fn take_ahead(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Some(work) = self.plan.as_mut().filter(|work| work.merge.is_none()) else {
            return Ok(());
        };
        let (keys, spans) = (work.keys.make_contiguous(), work.spans.make_contiguous());
        let Some(rows) = cx.state.ahead.rows(self.id, keys, spans) else { return Ok(()) };
        work.keys.clear();
        work.spans.clear();
        self.gather(scan, rows, false, cx).await
    }

    /// Replaces the whole table by the rows that an index finds.
    async fn search(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let work = self.plan.as_mut().filter(|work| !work.spans.is_empty());
        let (Some(search), Some(work)) = (&scan.search, work) else { return Ok(()) };
        if let Some(keys) = search::find(self.id, scan, search, cx).await? {
            work.spans.clear();
            work.keys = keys.into();
            work.arrange(scan);
        }
        Ok(())
    }
}

impl Step for ScanOp {
    fn reset(&mut self) -> bool {
        let ScanOp {
            id: _,
            decoder: _,
            row_keys: _,
            key_buffer: _,
            is_local_first: _,
            is_point_write: _,
            spare,
            plan,
            left,
            page_rows,
            ready,
            unfiltered,
            unlocked,
            tested,
            is_searching,
            moved,
            waiting,
            keys,
            values,
            locked,
        } = self;
        if let Some(work) = plan.take() {
            *spare = (work.keys, work.spans);
        }
        (*left, *page_rows, *tested, *is_searching, unfiltered.1) = (None, None, None, false, 0);

        clear_queue(&mut spare.0);
        clear_queue(&mut spare.1);
        clear_queue(ready);
        clear_queue(&mut unfiltered.0);
        clear_queue(unlocked);
        clear(moved);
        clear(waiting);
        clear(keys);
        clear(values);
        clear(locked);
        true
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Scan(scan) = &node.op else { return mismatch() };
        if self.plan.is_none() {
            // A subquery may want no rows at all for the row around it.
            if let Some(filter) = &scan.filter {
                let is_needless = match (cx.rest_of(filter).await?, pending_effect(filter, cx)) {
                    (Rest::Never, _) => true,
                    (_, Some(front)) => !Box::pin(is_reached(front, node, scan, cx)).await?,
                    (_, None) => false,
                };
                if is_needless {
                    self.plan = Some(Work::default());
                    return Ok(None);
                }
            }

            let (runtime_filters, mut asked) = (cx.state.runtime_filters.of_scan(node.id), None);
            let start = |env: &Env<'_>| {
                self.start(node, scan, &runtime_filters, env)
                    .inspect_err(|_| asked = env.answers.asked())
            };
            let started = cx.evaluate(start).await;
            if let Err(error) = started {
                Box::pin(check(error, asked, node, scan, cx)).await?;
                self.plan = Some(Work::default());
                return Ok(None);
            }
            cx.state.host.count(TableUse::Read { scan, scans: 1, rows: 0 });
            if let Some(lock) = scan.lock
                && *self
                    .is_point_write
                    .get_or_insert_with(|| point::is_eligible(node, scan, &cx.state.plan))
            {
                return self.lock_point(scan, lock, cx).await;
            }
            if scan.search.is_some() {
                Box::pin(self.search(scan, cx)).await?;
            }
            self.take_ahead(scan, cx).await?;
            if let Some(lock) = scan.lock.filter(|_| optimistic::is_eligible(node, scan, cx)) {
                Box::pin(self.lock_optimistically(scan, lock, cx)).await?;
            }
        }

        loop {
            // The LIMIT is reached.
            if self.left == Some(0) {
                return Ok(None);
            }
            if let Some(batch) = self.ready.pop_front() {
                return Ok(Some(self.limited(batch)));
            }
            if !self.unlocked.is_empty() && self.is_bulk_write(cx) {
                Box::pin(self.write_at_shards(scan, cx)).await?;
            }

            let Some(work) = &mut self.plan else { return mismatch() };
            let locks_now = !self.unlocked.is_empty() && work.locker == Locker::Session;
            if let Some(lock) = scan.lock.filter(|_| locks_now) {
                self.lock_next(scan, lock, cx).await?;

                // A range on this node locks without any wait, and a page may hold very many rows.
                if !self.unlocked.is_empty() {
                    cx.state.pause().await?;
                }
            } else if !self.unfiltered.0.is_empty() {
                Box::pin(self.filter_next(scan, cx)).await?;
            } else if !work.keys.is_empty() {
                let chunk = work.keys.len().min(BATCH_ROWS);
                self.keys.extend(work.keys.drain(..chunk));
                self.points(scan, cx).await?;
            } else if work.merge.is_some() {
                Box::pin(self.merged_page(scan, cx)).await?;
            } else if self.page_rows.is_none() && is_worth_probing(scan, work.spans.len()) {
                let spans = work.spans.drain(..work.spans.len().min(PROBED_SPANS)).collect();
                Box::pin(self.probe(scan, spans, cx)).await?;
            } else if self.page_rows.is_none()
                && work.spans.len() > 1
                && !work.has_long_spans
                && locks_all(scan)
            {
                Box::pin(self.probe_to_lock(scan, cx)).await?;
            } else if let Some(span) = work.spans.pop_front() {
                if self.local_page(scan, &span, cx).await? {
                    continue;
                }
                let Some(work) = &mut self.plan else { return mismatch() };

                // Several spans are read at once if the order of the rows does not matter and no
                // LIMIT ends the scan early.
                let may_end_early = self.left.is_some() || self.page_rows.is_some();
                let scatter = work.fragment.is_some() && !may_end_early && may_scatter(scan);
                let more = if scatter { work.spans.len().min(SCATTER_SPANS - 1) } else { 0 };
                let also = work.spans.drain(..more).collect();
                let place = TxnScan { span, scatter, also, ..TxnScan::default() };
                Box::pin(self.page(scan, place, cx)).await?;
            } else if work.groups.is_some() {
                Box::pin(self.next_group(scan, cx)).await?;
            } else if !self.moved.is_empty() {
                Box::pin(self.take_moved(scan, cx)).await?;
            } else {
                return Ok(None);
            }
        }
    }
}

impl ScanOp {
    fn limited(&mut self, batch: Batch) -> Batch {
        let Some(left) = &mut self.left else { return batch };

        // The last batch may have more rows than the LIMIT allows.
        let rows = batch.rows.min(*left as usize);
        *left -= rows as u64;
        if rows < batch.rows { batch.slice(0, rows) } else { batch }
    }
}

/// The order of the rows does not matter, and all of them are wanted.
fn may_scatter(scan: &Scan) -> bool {
    !scan.ordered && !scan.reverse && scan.lock.is_none()
}

/// Whether so many spans of a scan are better read together as they are, than one by one through the shards' filters.
fn is_worth_probing(scan: &Scan, spans: usize) -> bool {
    let is_plain =
        scan.partial.is_none() && scan.top.is_none() && scan.limit.is_none() && !scan.reverse;
    let at_once = if has_all_columns(scan) { SCATTER_SPANS } else { 1 };
    let locks_pages = scan.lock.is_some() && has_all_columns(scan);
    scan.has_short_spans && is_plain && !locks_pages && spans > at_once
}

/// True if the scan locks all rows of its spans, as the action of a foreign key does.
fn locks_all(scan: &Scan) -> bool {
    let is_plain = scan.top.is_none() && scan.limit.is_none() && !scan.reverse;
    scan.lock.is_some()
        && scan.filter.is_none()
        && is_plain
        && (scan.index == PRIMARY_INDEX || !scan.covering)
}

/// True when the row's key is a slot: an operator above wants it, or the scan locks by it.
pub(super) fn needs_key(scan: &Scan) -> bool {
    scan.row_key || scan.lock.is_some()
}

// Spans of keys, read page by page.

/// Bytes of a page of a scan whose rows shards do not reduce.
const PAGE_BYTES: u64 = 1 << 20;
/// Bytes that may wait for rows which stand before them; beyond that, rows come out of order.
const WAITING_BYTES: usize = 32 << 20;

impl ScanOp {
    /// One page of a span, or of several.
    async fn page(&mut self, scan: &Scan, place: TxnScan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Some(work) = &self.plan else { return mismatch() };

        let is_reduced = work.local.is_none()
            && !work.is_unreduced
            && (scan.partial.is_some() || scan.top.is_some());
        let is_scattered = place.scatter;
        let request = TxnScan {
            reverse: scan.reverse,
            // Whole tables keep the order of their rows, though the statement asks for none.
            share: is_reduced || scan.joined || scan.filter.is_some(),
            limit_rows: self.row_limit(scan),
            // Shards that reduce the rows send little, however much they read.
            limit_bytes: if is_reduced { 0 } else { PAGE_BYTES },
            fragment: work.fragment.clone(),
            ..place
        };
        self.grow_pages();
        let page = cx.txn.scan(request).await?;
        cx.state.count_read(self.id, scan, page.rows_read);
        if let Some(work) = &mut self.plan {
            // The rest of this span comes before the others.
            page.resume.into_iter().for_each(|rest| work.spans.push_front(rest));
            work.spans.extend(page.more);
        }

        if self.plan.as_ref().is_some_and(|w| w.fragment.is_some()) {
            self.waiting.extend(page.starts.into_iter().zip(page.outputs));
            for output in self.in_order(is_scattered) {
                self.take_output(scan, &output, cx).await?;
            }
            return Ok(());
        }

        self.take_stored(scan, page.rows, cx).await
    }

    fn grow_pages(&mut self) {
        let grown = self.page_rows.map(|rows| rows.saturating_mul(PAGE_GROWTH));
        self.page_rows = grown.filter(|rows| *rows <= GROWING_ROWS_MAX);
    }

    /// Takes a page on which the shards have run no fragment.
    async fn take_stored(
        &mut self,
        scan: &Scan,
        rows: Vec<(Key, Bytes)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(local) = self.plan.as_ref().and_then(|work| work.local.as_ref()) {
            let output = local.run(&rows)?;
            return self.take_output(scan, &output, cx).await;
        }
        if self.plan.as_ref().is_some_and(|work| work.is_unreduced) {
            return Box::pin(self.take_unreduced(scan, rows, cx)).await;
        }

        // These entries only lead to the rows.
        let entries = rows.into_iter().map(|(_, value)| value).collect();
        self.through_entries(scan, entries, cx).await
    }

    /// All rows of some short spans.
    async fn probe(&mut self, scan: &Scan, spans: Vec<Span>, cx: &mut Cx<'_>) -> ExecResult<()> {
        let rows = Box::pin(cx.txn.probe(spans)).await?;
        cx.state.count_read(self.id, scan, rows.len() as u64);
        match has_all_columns(scan) {
            true => self.gather(scan, rows, false, cx).await,
            false => {
                self.through_entries(scan, rows.into_iter().map(|(_, value)| value).collect(), cx)
                    .await
            }
        }
    }

    /// Queues the rows of the next spans for their locks, unless the spans turn out to be long.
    async fn probe_to_lock(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Some(work) = &mut self.plan else { return mismatch() };
        let spans: Vec<Span> = work.spans.iter().take(PROBED_SPANS).cloned().collect();
        let count = spans.len();
        let Some(rows) = Box::pin(cx.txn.probe_within(spans, count * LOCKED_SPAN_ROWS)).await?
        else {
            work.has_long_spans = true;
            return Ok(());
        };

        work.spans.drain(..count);
        cx.state.count_read(self.id, scan, rows.len() as u64);
        let (keys, entries): (Vec<Key>, Vec<Bytes>) = rows.into_iter().unzip();
        match scan.index {
            PRIMARY_INDEX => self.queue_keys(scan, &keys, cx).await,
            _ => self.through_entries(scan, entries, cx).await,
        }
    }

    /// Takes what a fragment has made of a page.
    async fn take_output(&mut self, scan: &Scan, output: &[u8], cx: &mut Cx<'_>) -> ExecResult<()> {
        let batch = decode_batch(output)?;
        if batch.rows > 0 {
            self.take_fragment(scan, batch, cx).await?;
        }
        Ok(())
    }

    /// The outputs before which nothing is unread. PostgreSQL reads a table in the order in which
    /// its rows were written, and window functions without ORDER BY show it.
    fn in_order(&mut self, is_scattered: bool) -> Vec<Bytes> {
        let waiting = self.waiting.iter().map(|(_, output)| output.len()).sum::<usize>();
        let unread = match &self.plan {
            Some(work) if is_scattered && waiting <= WAITING_BYTES => {
                work.spans.iter().map(|span| &span.start).min()
            }
            _ => None,
        };

        if is_scattered {
            // Pages that were read at the same time may come in any order.
            self.waiting.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
        let is_next = |(start, _): &(Key, Bytes)| unread.is_none_or(|unread| start < unread);
        let ready = self.waiting.iter().take_while(|output| is_next(output)).count();
        self.waiting.drain(..ready).map(|(_, output)| output).collect()
    }

    /// Raw entries of an index need no more than the rows wanted, when nothing filters them.
    fn row_limit(&self, scan: &Scan) -> u64 {
        let filtered = scan.filter.is_some() || scan.local_filter.is_some();
        match (self.left, self.page_rows) {
            (Some(left), _) if !filtered && scan.partial.is_none() && scan.lock.is_none() => left,
            (_, Some(rows)) => rows,
            _ if has_all_columns(scan) => 0,
            _ => BATCH_ROWS as u64,
        }
    }
}

// Rows whose keys are known, and those that index entries lead to.

impl ScanOp {
    /// The rows under some keys, with all slots.
    async fn get(&mut self, scan: &Scan, keys: &[Key], cx: &mut Cx<'_>) -> ExecResult<Batch> {
        cx.state.count_read(self.id, scan, keys.len() as u64);
        cx.txn.get_into(keys, &mut self.values).await?;
        let key = |key: &Key| if needs_key(scan) { key.clone() } else { Key::MIN };
        let rows = keys
            .iter()
            .zip(self.values.drain(..))
            .filter_map(|(at, value)| Some((key(at), value?)));
        Ok(self.decoder.decode(rows, &mut cx.state.pool)?)
    }

    /// Takes the rows under `self.keys`, which are those of the scan's index.
    async fn points(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        // Keys of another index have entries, which lead to the rows.
        if !has_all_columns(scan) {
            cx.state.count_read(self.id, scan, self.keys.len() as u64);
            cx.txn.get_into(&self.keys, &mut self.values).await?;
            let mut entries = take(&mut self.values);
            self.find_row_keys(scan, entries.drain(..).flatten())?;
            self.values = entries;
        }
        self.fetch(scan, cx).await
    }

    /// Rows behind the entries of an index that lacks columns.
    async fn through_entries(
        &mut self,
        scan: &Scan,
        entries: Vec<Bytes>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        self.find_row_keys(scan, entries)?;
        self.fetch(scan, cx).await
    }

    /// Sets `self.keys` to the keys of the rows that index entries belong to.
    fn find_row_keys(
        &mut self,
        scan: &Scan,
        entries: impl IntoIterator<Item: AsRef<[u8]>>,
    ) -> ExecResult<()> {
        let finder = self.row_keys.get_or_insert_with(|| RowKeys::new(&scan.table));
        self.keys.clear();
        for entry in entries {
            self.keys.push(finder.row_key(&scan.table, entry.as_ref())?);
        }

        // Neighbours are read together, unless the plan relies on the order of the index.
        if !scan.ordered {
            self.keys.sort();
        }
        Ok(())
    }

    /// Reads the rows under `self.keys`, or queues them for their locks.
    async fn fetch(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let mut keys = take(&mut self.keys);
        for chunk in keys.chunks(BATCH_ROWS) {
            if scan.lock.is_some() {
                self.queue_keys(scan, chunk, cx).await?;
            } else {
                let batch = self.get(scan, chunk, cx).await?;
                self.keep_matching(scan, batch, false, cx).await?;
            }
            if self.still_wanted() == Some(0) {
                break;
            }

            // A range on this node answers without any wait, and a page may hold very many entries.
            if cx.state.unchecked_calls == 0 || scan.lock.is_none() && self.ready.is_empty() {
                cx.state.pause().await?;
            }
        }

        keys.clear();
        self.keys = keys;
        Ok(())
    }

    /// How many rows the limit asks for beyond those that are ready.
    fn still_wanted(&self) -> Option<usize> {
        self.left.map(|left| (left as usize).saturating_sub(row_count(&self.ready)))
    }
}

/// Finds the rows that index entries belong to: entries repeat the columns of the row's key.
pub(crate) struct RowKeys {
    decoder: RowDecoder,
    buffer: KeyBuffer,
}

impl RowKeys {
    pub(crate) fn new(table: &Table) -> RowKeys {
        let ids = table.key.iter().map(|k| (k.column, Datum::Null));
        RowKeys { decoder: RowDecoder::for_ids(ids, false), buffer: KeyBuffer::default() }
    }

    pub(crate) fn row_key(&mut self, table: &Table, entry: &[u8]) -> ExecResult<Key> {
        let values = self.decoder.decode(&[], entry)?;
        let key = self.buffer.build(|out| {
            put_index_prefix(table, PRIMARY_INDEX, out);
            schema::layout::put_key_prefix(table, &table.key, values, out)
        });
        self.decoder.clear();
        Ok(key?)
    }
}

// Rows are decoded, and those that pass the conditions are kept.

impl ScanOp {
    async fn take_fragment(
        &mut self,
        scan: &Scan,
        batch: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        // Partial aggregates are no rows, so no condition is left to check.
        if scan.partial.is_some() {
            self.ready.push_back(batch);
            return Ok(());
        }
        match scan.lock {
            None => self.finish(scan, batch, scan.local_filter.is_some(), cx).await,
            Some(_) => self.queue_rows(scan, batch, cx).await,
        }
    }

    /// Shows one more row to the local filter.
    async fn filter_next(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (batches, at) = &mut self.unfiltered;
        let (Some(batch), Some(filter)) = (batches.front(), &scan.local_filter) else {
            return mismatch();
        };
        let row = batch.slice(*at, 1);
        *at = (*at + 1) % batch.rows;
        if *at == 0 {
            batches.pop_front();
        }

        let row = cx.filtered(filter, row).await?;
        self.ready.extend((row.rows > 0).then(|| row.project(&scan.emit)));
        cx.state.pause().await
    }

    /// Decodes rows, checks all conditions on them, and keeps what passes. `recheck` also checks the
    /// condition that led to the key: the row may have moved on since.
    async fn gather(
        &mut self,
        scan: &Scan,
        rows: Vec<(Key, Bytes)>,
        recheck: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let batch = self.decoder.decode(rows, &mut cx.state.pool)?;
        self.keep_matching(scan, batch, recheck, cx).await
    }

    /// The same for decoded rows.
    async fn keep_matching(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        recheck: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if recheck && scan.index != PRIMARY_INDEX {
            for condition in &scan.condition {
                batch = cx.filtered(condition, batch).await?;
            }
        }

        if let Some(filter) = &scan.filter {
            batch = cx.filtered(filter, batch).await?;
        }
        self.finish(scan, batch, true, cx).await
    }

    async fn finish(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        all_slots: bool,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(filter) = &scan.local_filter {
            if batch.rows > 0 && scan.lock.is_none() && cx.state.is_paced(self.id) {
                self.unfiltered.0.push_back(batch);
                return Ok(());
            }
            batch = cx.filtered(filter, batch).await?;
        }
        if batch.rows == 0 {
            cx.state.pool.recycle(batch);
        } else {
            // Fragments have left out the other slots already.
            let batch = if all_slots { cx.state.pool.project(batch, &scan.emit) } else { batch };
            match batch.rows {
                ..=BATCH_ROWS => self.ready.push_back(batch),
                _ => self.ready.extend(batch.parts()),
            }
        }
        Ok(())
    }
}

// Subqueries that would fail or have effects before the scan begins, although no row would get to them:
//
// ```text
// SELECT * FROM t WHERE v > (SELECT 100 / count(*) FROM t)      no rows for an empty t
// ```
//
// Their values go to the shards with the scan, so they are computed first.

/// Classes of errors that stem from values: too many rows of a subquery, data, RAISE.
const OF_VALUES: [&str; 3] = ["21", "22", "P0"];

/// Gives the error back if a row gets to the subquery that has failed. The conditions in front of it include those of policies.
async fn check(
    error: ExecError,
    subquery: Option<usize>,
    node: &PhysicalPlan,
    scan: &Scan,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let filter = scan.filter.as_ref().filter(|_| is_of_value(&error));
    let Some(front) = filter.and_then(|filter| in_front_of(filter, &|at| Some(at) == subquery))
    else {
        return Err(error);
    };

    if is_reached(front, node, scan, cx).await? { Err(error) } else { Ok(()) }
}

/// The conditions in front of the first subquery with effects that has not run yet.
fn pending_effect<'e>(filter: &'e Expr, cx: &Cx<'_>) -> Option<&'e [Expr]> {
    let awaited = &cx.state.plan.awaited;
    let is_pending = |at: usize| {
        matches!(&awaited[at], Awaited::Query(sub) if sub.has_effects) && !cx.state.answers.has(at)
    };
    if awaited.is_empty() { None } else { in_front_of(filter, &is_pending) }
}

fn in_front_of<'e>(filter: &'e Expr, is_meant: &dyn Fn(usize) -> bool) -> Option<&'e [Expr]> {
    let is_subquery = |e: &Expr| matches!(e.kind, ExprKind::Awaited { at, .. } if is_meant(at));
    let parts = and_parts(filter);
    parts.iter().position(|part| part.any(&is_subquery)).map(|at| &parts[..at])
}

/// Whether a row passes some conditions.
async fn is_reached(
    front: &[Expr],
    node: &PhysicalPlan,
    scan: &Scan,
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    let has_effect = scan.filter.iter().any(|filter| pending_effect(filter, cx).is_some());
    let bare = Scan {
        filter: (!front.is_empty()).then(|| Expr::and(front.to_vec())),
        local_filter: None,
        emit: Vec::new(),
        row_key: false,
        partial: None,
        limit: None,
        top: None,
        lock: None,
        first_rows: Some(FILTERED_ROWS_MIN),
        search: scan.search.clone().filter(|_| has_effect),
        partition: Vec::new(),
        skip: None,
        ..scan.clone()
    };

    let mut rows = ScanOp::new(node.id, &bare);
    let op = Op::Scan(Box::new(bare));
    let node = PhysicalPlan { id: node.id, op, types: Vec::new(), columns: Vec::new(), rows: 0.0 };
    while let Some(batch) = rows.next(&node, cx).await? {
        if batch.rows > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(super) fn is_of_value(error: &ExecError) -> bool {
    match error {
        ExecError::Sql(sql) => OF_VALUES.iter().any(|class| sql.code.0.starts_with(class)),
        _ => false,
    }
}
