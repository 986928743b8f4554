//! Lookup join: for a batch of left rows, all keys of the right side are fetched at once.

use super::join::{Pairs, returns_left};
use super::scan::{RowKeys, needs_key};
use super::{Operator, Step, mismatch};
use crate::errors::ExecResult;
use crate::host::TableUse;
use crate::keys::{KeySet, disjoint, resolve};
use crate::kv::present;
use crate::rows::{filters, has_all_columns, reader};
use crate::state::Cx;
use base::{Key, Span};
use bytes::Bytes;
use functions::vector::{Typed, Vector};
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::{BatchRow, Env, filter_batch};
use plan::expr::Expr;
use plan::logical::JoinKind;
use plan::physical::{LookupJoin, Op, PhysicalPlan, Scan};
use std::ops::Range;
use std::sync::Arc;
use types::SqlResult;

/// Pairs of rows over which a condition is evaluated at once.
const PAIRS_AT_ONCE: usize = 8 << 10;

/// Pairs that a portion of left rows should not exceed.
const PAIRS_MAX: usize = 64 << 10;

/// Left rows with which a join by bounds finds out how many partners they have.
const FIRST_ROWS: usize = 16;

/// A running lookup join.
pub(super) struct LookupOp {
    left: Box<dyn Operator>,
    /// Left rows that were read and not joined yet.
    rest: Option<Batch>,
    /// How many are joined at once. Rows with many partners go in small portions.
    rows_max: usize,
}

impl LookupOp {
    pub(super) fn new(plan: &LookupJoin, left: Box<dyn Operator>) -> LookupOp {
        let keys = &plan.right.keys;
        let rows_max = if keys.equal.is_empty() && !keys.unique { FIRST_ROWS } else { BATCH_ROWS };
        LookupOp { left, rest: None, rows_max }
    }
}

impl Step for LookupOp {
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

            let (out, pairs) = join_batch(plan, &batch, cx).await?;
            self.rows_max =
                (batch.rows * PAIRS_MAX / pairs.max(1)).clamp(1, self.rows_max * 4).min(BATCH_ROWS);
            if out.rows > 0 {
                return Ok(Some(out));
            }
            cx.state.pause().await?;
        }
    }
}

/// The joined rows, and how many pairs the keys have made.
async fn join_batch(
    plan: &LookupJoin,
    left: &Batch,
    cx: &mut Cx<'_>,
) -> ExecResult<(Batch, usize)> {
    // The keys of every left row.
    let scan = &plan.right;
    let mut sets = Vec::with_capacity(left.rows);
    for row in 0..left.rows {
        let here = BatchRow { batch: left, row };
        let keys = |env: &Env<'_>| resolve(&scan.keys, &scan.table, scan.index, &here, env);
        sets.push(cx.evaluate(keys).await?);
    }

    // All keys of the batch are fetched together, which saves requests.
    let found = LookupRows::read(scan, &sets, cx).await?;
    cx.state.host.count(TableUse::Read { scan, scans: left.rows as u64, rows: found.read as u64 });
    if let Some(stats) = cx.state.stats_of(plan.right_id) {
        stats.loops += 1;
        stats.rows += found.rows.rows as u64;
        stats.rows_read += found.read as u64;
    }

    let env = cx.state.env();
    let mut pairs = Pairs::default();
    for (row, set) in sets.iter().enumerate() {
        env.go_on(row)?;
        found.rows_of(set, |right| pairs.push(row as u32, right));
    }
    let count = pairs.left.len();
    if let Some(condition) = &plan.residual {
        pairs = matching(condition, left, &found.rows, pairs, &env)?;
    }
    Ok((output(plan.kind, left, &found.rows, pairs), count))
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
fn output(kind: JoinKind, left: &Batch, right: &Batch, mut pairs: Pairs) -> Batch {
    if returns_left(kind) {
        return left.gather(&chosen(kind, left.rows, pairs));
    }

    if kind == JoinKind::Left {
        pairs = pairs.padded(0..left.rows as u32, |_| true);
    }
    let mut out = left.gather(&pairs.left);
    let padded = right.columns.iter().map(|column| Arc::new(column.gather_padded(&pairs.right)));
    out.columns.extend(padded);
    out
}

/// Of a semi-join the left rows that have a partner, of an anti-join the others.
fn chosen(kind: JoinKind, left_rows: usize, mut pairs: Pairs) -> Vec<u32> {
    // A left row with several partners comes out once.
    pairs.left.dedup();
    let mut with_partner = pairs.left.into_iter().peekable();
    let is_wanted = |row: &u32| with_partner.next_if_eq(row).is_some() == (kind == JoinKind::Semi);
    (0..left_rows as u32).filter(is_wanted).collect()
}

// The right rows of a lookup join: fetched for many keys and spans at once, and found again for each.

/// Rows under some keys.
pub(super) struct LookupRows {
    /// The rows that pass the scan's conditions, as it emits them.
    pub(super) rows: Batch,
    /// Where each was found: its own key, or that of its index entry. Ascending.
    places: Vec<Key>,
    /// How many were read, passing or not.
    read: usize,
}

/// A stored row, where it was found, and its key.
pub(super) struct StoredRow {
    pub(super) place: Key,
    pub(super) key: Key,
    pub(super) value: Bytes,
}

impl LookupRows {
    /// Fetches the rows of all key sets.
    pub(super) async fn read(
        scan: &Scan,
        sets: &[KeySet],
        cx: &mut Cx<'_>,
    ) -> ExecResult<LookupRows> {
        let mut stored = fetch(sets, cx).await?;

        // The entries of an index that lacks columns only lead to the rows.
        if !has_all_columns(scan) {
            stored = behind_entries(scan, stored, cx).await?;
        }

        let mut reader = reader(scan, needs_key(scan));
        let mut columns = reader.fresh(stored.len());
        for row in &stored {
            reader.push(&row.key, &row.value, &mut columns)?;
        }

        // One more column numbers the rows, so that those that pass are known.
        let number = columns.len();
        columns.push(Vector::Int4(Typed::dense((0..stored.len() as i32).collect())));
        let mut rows = Batch::of_vectors(columns, stored.len());

        // These conditions are about the right row alone, so they come before the join.
        for filter in filters(scan) {
            rows = cx.filtered(filter, rows).await?;
        }
        let places = match &*rows.columns[number] {
            Vector::Int4(numbers) => {
                numbers.values.iter().map(|at| stored[*at as usize].place.clone()).collect()
            }
            _ => Vec::new(),
        };
        Ok(LookupRows { rows: rows.project(&scan.emit), places, read: stored.len() })
    }

    /// Calls `f` with the numbers of the rows that belong to a key set.
    fn rows_of(&self, set: &KeySet, mut f: impl FnMut(u32)) {
        match set {
            KeySet::Points(keys) => {
                for key in keys {
                    self.rows_from(key, |place| place == key).for_each(&mut f);
                }
            }
            KeySet::Spans(spans) => {
                for span in spans {
                    self.rows_from(&span.start, |place| *place < span.end).for_each(&mut f);
                }
            }
        }
    }

    /// The numbers of the rows from a key on, as long as their places belong to what is wanted.
    fn rows_from(&self, start: &Key, is_inside: impl Fn(&Key) -> bool) -> Range<u32> {
        // The places ascend, so the rows of a key stand together.
        let from = self.places.partition_point(|place| place < start);
        let inside = self.places[from..].iter().take_while(|place| is_inside(place));
        from as u32..(from + inside.count()) as u32
    }
}

/// What is stored under the keys of all sets, each key once and in order.
pub(super) async fn fetch(sets: &[KeySet], cx: &mut Cx<'_>) -> ExecResult<Vec<StoredRow>> {
    let mut keys: Vec<Key> = Vec::new();
    let mut spans: Vec<Span> = Vec::new();
    for set in sets {
        match set {
            KeySet::Points(points) => keys.extend(points.iter().cloned()),
            KeySet::Spans(more) => spans.extend(more.iter().cloned()),
        }
    }

    // All sets of a join are of one kind.
    let rows = if spans.is_empty() {
        // Several left rows may look for the same key.
        keys.sort_unstable();
        keys.dedup();
        let values = cx.txn.get(&keys).await?;
        present(keys, values).collect()
    } else {
        cx.txn.probe(disjoint(spans)).await?
    };
    let stored = |(key, value): (Key, Bytes)| StoredRow { place: key.clone(), key, value };
    Ok(rows.into_iter().map(stored).collect())
}

/// Replaces index entries by the rows they belong to.
pub(super) async fn behind_entries(
    scan: &Scan,
    entries: Vec<StoredRow>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<StoredRow>> {
    if entries.is_empty() {
        return Ok(entries);
    }

    // An entry repeats the columns of its row's key.
    let mut finder = RowKeys::new(&scan.table);
    let mut keys = Vec::with_capacity(entries.len());
    for entry in &entries {
        keys.push(finder.row_key(&scan.table, &entry.value)?);
    }

    let values = cx.txn.get(&keys).await?;
    let rows = entries.into_iter().zip(keys).zip(values);
    let found = rows.filter_map(|((entry, key), value)| {
        Some(StoredRow { place: entry.place, key, value: value? })
    });
    Ok(found.collect())
}
