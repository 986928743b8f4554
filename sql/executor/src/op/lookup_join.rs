//! Lookup join: for a batch of left rows, all keys of the right side are fetched at once.

use super::join::{Pairs, returns_left};
use super::scan::{RowKeys, needs_key};
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::host::TableUse;
use crate::keys::{KeyBuffer, KeySet, disjoint};
use crate::large_values::resolve_scanned;
use crate::reuse::{BatchPool, clear};
use crate::rows::{BatchDecoder, filters};
use crate::state::Cx;
use base::{Key, Span};
use bytes::Bytes;
use functions::vector::Vector;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::{BatchRow, Env, filter_batch};
use plan::expr::Expr;
use plan::logical::JoinKind;
use plan::physical::{LookupJoin, Op, PhysicalPlan, Scan};
use std::mem::take;
use std::ops::Range;
use types::{Datum, SqlResult, SqlType};

/// Pairs of rows over which a condition is evaluated at once.
const PAIRS_AT_ONCE: usize = 8 << 10;

/// Pairs that a portion of left rows should not exceed.
const PAIRS_MAX: usize = 64 << 10;

/// Left rows with which a join by bounds finds out how many partners they have.
const FIRST_ROWS: usize = 16;

/// Up to so many spans on this node are read one by one, if none has more than so many rows.
const LOCAL_SPANS_MAX: usize = 4;
const LOCAL_ROWS_MAX: u64 = 64;

/// A running lookup join.
pub(super) struct LookupOp {
    left: Box<dyn Operator>,
    /// Left rows that were read and not joined yet.
    rest: Option<Batch>,
    /// How many are joined at once. Rows with many partners go in small portions.
    rows_max: usize,
    first_rows_max: usize,
    decoder: BatchDecoder,
    lookup: Lookup,
    /// For each left row, where its keys and spans end in the lookup.
    ends: Vec<(usize, usize)>,
    pairs: Pairs,
}

impl LookupOp {
    pub(super) fn new(plan: &LookupJoin, left: Box<dyn Operator>) -> LookupOp {
        let keys = &plan.right.keys;
        let rows_max = if keys.equal.is_empty() && !keys.unique { FIRST_ROWS } else { BATCH_ROWS };
        LookupOp {
            left,
            rest: None,
            rows_max,
            first_rows_max: rows_max,
            decoder: BatchDecoder::new(&plan.right, needs_key(&plan.right)),
            lookup: Lookup::default(),
            ends: Vec::new(),
            pairs: Pairs::default(),
        }
    }
}

impl Step for LookupOp {
    fn reset(&mut self) -> bool {
        // Each step leaves the buffers empty.
        (self.rest, self.rows_max) = (None, self.first_rows_max);
        self.left.reset()
    }

    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::LookupJoin(plan) = &node.op else { return mismatch() };
        loop {
            let mut batch = match self.rest.take() {
                Some(rest) => rest,
                None => match self.left.next(&plan.left, cx).await? {
                    Some(batch) if batch.rows == 0 => continue,
                    Some(batch) => batch,
                    None => return Ok(None),
                },
            };
            if batch.rows > self.rows_max {
                self.rest = Some(batch.slice_from(self.rows_max));
                batch = batch.slice(0, self.rows_max);
            }

            let rows = batch.rows;
            let (out, pairs) = self.join_batch(plan, batch, cx).await?;
            self.rows_max =
                (rows * PAIRS_MAX / pairs.max(1)).clamp(1, self.rows_max * 4).min(BATCH_ROWS);
            if out.rows > 0 {
                return Ok(Some(out));
            }
            cx.state.pool.recycle(out);
            cx.state.pause().await?;
        }
    }
}

impl LookupOp {
    /// The joined rows, and how many pairs the keys have made.
    async fn join_batch(
        &mut self,
        plan: &LookupJoin,
        left: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<(Batch, usize)> {
        let (scan, Lookup { buffer, keys, spans, .. }) = (&plan.right, &mut self.lookup);
        for row in 0..left.rows {
            let here = BatchRow { batch: &left, row };
            cx.evaluate(|env| buffer.resolve(scan, &here, env, keys, spans)).await?;
            self.ends.push((keys.len(), spans.len()));
        }

        // All keys of the batch are fetched together, which saves requests.
        self.lookup.fetch_within(scan, usize::MAX, cx).await?;
        let read = self.lookup.rows.len() as u64;
        let right = self.right_rows(scan, cx).await?;
        cx.state.note_step(read);
        cx.state.host.count(TableUse::Read { scan, scans: left.rows as u64, rows: read });
        if let Some(stats) = cx.state.stats_of(plan.right_id) {
            stats.loops += 1;
            stats.rows += right.rows as u64;
            stats.rows_read += read;
        }

        self.find_pairs(&cx.state.env())?;
        let count = self.pairs.left.len();
        if let Some(condition) = &plan.residual {
            self.pairs =
                matching(condition, &left, &right, take(&mut self.pairs), &cx.state.env())?;
        }
        let out = output(plan.kind, left, right, &mut self.pairs, &mut cx.state.pool);

        self.lookup.clear();
        clear(&mut self.ends);
        clear(&mut self.pairs.left);
        clear(&mut self.pairs.right);
        Ok((out, count))
    }

    /// The fetched rows that pass the scan's conditions, as it emits them. The lookup forgets the others.
    async fn right_rows(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<Batch> {
        resolve_scanned(scan, self.lookup.rows.iter_mut().map(|row| &mut row.value), cx.txn)
            .await?;
        let stored =
            self.lookup.rows.iter_mut().map(|row| (take(&mut row.key), take(&mut row.value)));
        let mut rows = self.decoder.decode(stored, &mut cx.state.pool)?;
        if filters(scan).next().is_some() {
            // One more column numbers the rows, so that those that pass are known.
            let mut numbers = cx.state.pool.vector(SqlType::INT4);
            (0..rows.rows as i32).for_each(|row| numbers.push(Datum::Int4(row)));
            rows.columns.push(cx.state.pool.share(numbers));
            for filter in filters(scan) {
                rows = cx.filtered(filter, rows).await?;
            }

            let Some(Vector::Int4(numbers)) = rows.columns.last().map(|last| &**last) else {
                return mismatch();
            };
            for (to, from) in numbers.values.iter().enumerate() {
                self.lookup.rows.swap(to, *from as usize);
            }
            self.lookup.rows.truncate(rows.rows);
        }
        Ok(cx.state.pool.project(rows, &scan.emit))
    }

    fn find_pairs(&mut self, env: &Env<'_>) -> SqlResult<()> {
        let (lookup, mut from, mut guess) = (&self.lookup, (0, 0), 0);
        for (row, to) in self.ends.iter().enumerate() {
            env.go_on(row)?;
            let mut add = |right| self.pairs.push(row as u32, right);
            for key in &lookup.keys[from.0..to.0] {
                lookup.rows_from(key, &mut guess, |place| place == key).for_each(&mut add);
            }
            for span in &lookup.spans[from.1..to.1] {
                lookup
                    .rows_from(&span.start, &mut guess, |place| *place < span.end)
                    .for_each(&mut add);
            }
            from = *to;
        }
        Ok(())
    }
}

/// The pairs that satisfy a condition over the columns of both.
fn matching(
    condition: &Expr,
    left: &Batch,
    right: &Batch,
    pairs: Pairs,
    env: &Env<'_>,
) -> SqlResult<Pairs> {
    let mut out = Pairs::default();

    // A left row may have many partners, so not all pairs are brought together at once.
    for (at, part) in pairs.left.chunks(PAIRS_AT_ONCE).enumerate() {
        env.go_on(at)?;
        let from = at * PAIRS_AT_ONCE;
        let mut part =
            Pairs { left: part.to_vec(), right: pairs.right[from..from + part.len()].to_vec() };

        let mut both = left.gather(&part.left);
        both.columns.extend(right.gather(&part.right).columns);
        if let Some(kept) = filter_batch(condition, &both, env)? {
            part.keep(&kept);
        }
        out.left.append(&mut part.left);
        out.right.append(&mut part.right);
    }
    Ok(out)
}

/// What comes out, given the rows that belong together in the order of the left ones.
fn output(
    kind: JoinKind,
    left: Batch,
    right: Batch,
    pairs: &mut Pairs,
    pool: &mut BatchPool,
) -> Batch {
    if returns_left(kind) {
        pool.recycle(right);

        // A left row with several partners comes out once.
        pairs.left.dedup();
        let mut with_partner = pairs.left.iter().copied().peekable();
        let is_wanted =
            |row: &u32| with_partner.next_if_eq(row).is_some() == (kind == JoinKind::Semi);
        pairs.right.clear();
        pairs.right.extend((0..left.rows as u32).filter(is_wanted));
        return pool.gather(left, &pairs.right);
    }

    if kind == JoinKind::Left && pairs.left.chunk_by(u32::eq).count() < left.rows {
        *pairs = take(pairs).padded(0..left.rows as u32, |_| true);
    }
    let (mut out, mut right) = (pool.gather(left, &pairs.left), pool.gather(right, &pairs.right));
    out.columns.append(&mut right.columns);
    pool.recycle(right);
    out
}

// The right rows of a lookup join: fetched for many keys and spans at once, and found again for each.

/// A stored row, where it was found, and its key.
pub(super) struct StoredRow {
    pub(super) place: Key,
    pub(super) key: Key,
    pub(super) value: Bytes,
}

/// Keys or spans of one index, and the rows that they lead to.
#[derive(Default)]
struct Lookup {
    /// What is wanted, in any order. Only one of the two has any.
    keys: Vec<Key>,
    spans: Vec<Span>,
    /// Each once, ascending by place: its own key, or that of its index entry.
    rows: Vec<StoredRow>,
    buffer: KeyBuffer,
    row_keys: Option<RowKeys>,
    /// Room for the keys of one request, and for its answer.
    asked: Vec<Key>,
    values: Vec<Option<Bytes>>,
}

impl Lookup {
    fn clear(&mut self) {
        clear(&mut self.keys);
        clear(&mut self.spans);
        clear(&mut self.rows);
        clear(&mut self.asked);
        clear(&mut self.values);
    }

    fn add(rows: &mut Vec<StoredRow>, found: impl IntoIterator<Item = (Key, Bytes)>) {
        rows.extend(found.into_iter().map(|(key, value)| StoredRow {
            place: key.clone(),
            key,
            value,
        }));
    }

    /// False if its spans have more than so many rows.
    async fn fetch_within(
        &mut self,
        scan: &Scan,
        rows_max: usize,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        if self.spans.is_empty() {
            // Several left rows may look for the same key.
            self.asked.extend_from_slice(&self.keys);
            base::sort_by_keys(&mut self.asked, |key| key);
            self.asked.dedup();
            cx.txn.get_into(&self.asked, &mut self.values).await?;
            let found = self.asked.drain(..).zip(self.values.drain(..));
            Lookup::add(&mut self.rows, found.filter_map(|(key, value)| Some((key, value?))));
        } else if !self.read_local_spans(cx).await? {
            self.rows.clear();
            let found = Box::pin(cx.txn.probe_within(disjoint(self.spans.clone()), rows_max));
            let Some(found) = found.await? else { return Ok(false) };
            Lookup::add(&mut self.rows, found);
        }

        if !scan.has_all_columns() && !self.rows.is_empty() {
            self.follow_entries(scan, cx).await?;
        }
        Ok(true)
    }

    /// False unless the spans are few, short and on this node.
    async fn read_local_spans(&mut self, cx: &mut Cx<'_>) -> ExecResult<bool> {
        if self.spans.len() > LOCAL_SPANS_MAX
            || !self.spans.iter().all(|span| cx.txn.is_local(span, false))
        {
            return Ok(false);
        }
        for span in &self.spans {
            let rest = cx.txn.scan_rows(span, false, LOCAL_ROWS_MAX, &mut cx.state.stored).await?;
            if rest.is_some() {
                cx.state.clear_stored();
                return Ok(false);
            }

            let (stored, buffer) = (&cx.state.stored, &mut self.buffer);
            let row = |at| (Key(buffer.copy(stored.key(at))), buffer.copy(stored.value(at)));
            Lookup::add(&mut self.rows, (0..stored.len()).map(row));
            cx.state.clear_stored();
        }

        self.rows.sort_unstable_by(|a, b| a.place.cmp(&b.place));
        self.rows.dedup_by(|a, b| a.place == b.place);
        Ok(true)
    }

    /// Replaces index entries by the rows they belong to.
    async fn follow_entries(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let finder = self.row_keys.get_or_insert_with(|| RowKeys::new(&scan.table));
        for entry in &self.rows {
            self.asked.push(finder.row_key(&scan.table, &entry.value)?);
        }

        cx.txn.get_into(&self.asked, &mut self.values).await?;
        let mut found = self.asked.drain(..).zip(self.values.drain(..));
        self.rows.retain_mut(|row| {
            let Some((key, Some(value))) = found.next() else { return false };
            (row.key, row.value) = (key, value);
            true
        });
        Ok(())
    }

    /// The numbers of the rows from a key on, as long as their places belong to what is wanted. `guess` is where
    /// the last ones have ended: left rows often come in the order of their keys.
    fn rows_from(
        &self,
        start: &Key,
        guess: &mut usize,
        is_inside: impl Fn(&Key) -> bool,
    ) -> Range<u32> {
        let is_before = |row: &StoredRow| row.place < *start;
        let (before, behind) = self.rows.split_at(*guess);
        let from =
            match (before.last().is_none_or(is_before), behind.first().is_some_and(is_before)) {
                (true, false) => *guess,
                _ => self.rows.partition_point(is_before),
            };

        *guess = from + self.rows[from..].iter().take_while(|row| is_inside(&row.place)).count();
        from as u32..*guess as u32
    }
}

/// Most rows of spans that are read ahead. An estimate says that they are few, but one key may have millions.
const AHEAD_ROWS_MAX: usize = 16 << 10;

/// The rows that a scan finds for all these sets, in the order of their places; `None` if they are too many.
pub(super) async fn fetch(
    scan: &Scan,
    sets: &[KeySet],
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Vec<StoredRow>>> {
    let mut lookup = Lookup::default();
    for set in sets {
        match set {
            KeySet::Points(keys) => lookup.keys.extend_from_slice(keys),
            KeySet::Spans(spans) => lookup.spans.extend_from_slice(spans),
        }
    }
    Ok(lookup.fetch_within(scan, AHEAD_ROWS_MAX, cx).await?.then_some(lookup.rows))
}
