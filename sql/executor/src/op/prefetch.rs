//! Prefetching for subqueries and lateral sides of joins that run for each row: what all of them look up by key is
//! fetched with few requests.
//!
//! ```text
//! SELECT (SELECT name FROM b WHERE b.id = a.b) FROM a       one request for many rows of a, not one for each
//! ```
//!
//! It does not hold for statements that write or call into the session: their reads may change from row to row.

use super::lookup_join::fetch;
use super::scan::key_set;
use crate::errors::ExecResult;
use crate::keys::KeySet;
use crate::state::Cx;
use base::{Key, Span};
use bytes::Bytes;
use plan::batch::Batch;
use plan::expr::{Expr, ExprKind};
use plan::physical::ScanFeature::{Filter, Limit, LocalFilter, Order, Pruning};
use plan::physical::{Awaited, NestedLoop, Op, PhysicalPlan, Plan, Scan};
use rustc_hash::FxHashMap;
use std::ops::Range;
use txn::Shortcut;
use types::Datum;

/// Rows of the surrounding query for which is read at first. If that is little, it doubles each time.
const FIRST_ROWS: usize = 16;
const LITTLE_BYTES: usize = 256 << 10;
const ROWS_MAX: usize = 1024;

/// What scans will find, by their numbers and the key or span that they look for.
#[derive(Default)]
pub(crate) struct PrefetchedRows(FxHashMap<usize, FxHashMap<Place, Vec<(Key, Bytes)>>>);

/// A key, or where a span starts and ends.
type Place = (Key, Option<Key>);

/// The subqueries of some expressions that are about to be computed for each row of a batch.
pub(crate) struct Prefetcher {
    /// By their places in the plan, with their arguments.
    queries: Vec<(usize, Vec<Expr>)>,
    window: Window,
}

/// How far the reads have got in a batch.
pub(super) struct Window {
    /// The first row for which nothing was read.
    next: usize,
    width: usize,
}

/// Sets the outer values for a row of the batch. `None` if they would have to be computed.
type Bind<'a> = &'a (dyn Fn(usize, &mut [Datum]) -> Option<()> + Sync);

impl PrefetchedRows {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The rows of a scan that looks for one key or span, if they were read ahead.
    pub(super) fn rows(
        &self,
        scan: usize,
        keys: &[Key],
        spans: &[Span],
    ) -> Option<Vec<(Key, Bytes)>> {
        self.0.get(&scan)?.get(&place(keys, spans)?).cloned()
    }
}

/// Only single keys and spans are remembered.
fn place(keys: &[Key], spans: &[Span]) -> Option<Place> {
    match (keys, spans) {
        ([key], []) => Some((key.clone(), None)),
        ([], [span]) => Some((span.start.clone(), Some(span.end.clone()))),
        _ => None,
    }
}

fn place_of(wanted: &KeySet) -> Option<Place> {
    match wanted {
        KeySet::Points(keys) => place(keys, &[]),
        KeySet::Spans(spans) => place(&[], spans),
    }
}

impl Prefetcher {
    pub(crate) fn new<'e>(
        exprs: impl IntoIterator<Item = &'e Expr>,
        batch: &Batch,
        plan: &Plan,
    ) -> Prefetcher {
        let mut queries = Vec::new();
        let mut note = |e: &Expr| {
            if let ExprKind::Awaited { at, args, once: false } = &e.kind
                && let Some(Awaited::Query(sub)) = plan.awaited.get(*at)
                && !lookups(&sub.node, &sub.params).is_empty()
            {
                queries.push((*at, args[..sub.params.len()].to_vec()));
            }
        };
        if plan.is_read_only && batch.rows > 1 {
            exprs.into_iter().for_each(|expr| expr.visit(&mut note));
        }
        Prefetcher { queries, window: Window::new() }
    }

    /// The expressions are about to be computed for a row.
    pub(crate) async fn reach(
        &mut self,
        row: usize,
        batch: &Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if self.queries.is_empty() {
            return Ok(());
        }
        let Some(rows) = self.window.advance(row, batch, cx) else { return Ok(()) };

        let (plan, mut bytes) = (cx.state.plan.clone(), 0);
        for (at, args) in &self.queries {
            let Some(Awaited::Query(sub)) = plan.awaited.get(*at) else { continue };
            let bind = |row: usize, outer: &mut [Datum]| {
                for (param, arg) in sub.params.iter().zip(args) {
                    outer[*param] = match arg.kind {
                        ExprKind::Slot(slot) => batch.get(slot, row),
                        ExprKind::Outer(further_out) => outer[further_out].clone(),
                        _ => return None,
                    };
                }
                Some(())
            };
            bytes += read_ahead(&sub.node, (&sub.params, &bind), rows.clone(), cx).await?;
        }
        self.window.note_read(bytes);
        Ok(())
    }
}

impl Window {
    pub(super) fn new() -> Window {
        Window { next: 0, width: FIRST_ROWS }
    }

    /// The lateral side of a join is about to run for a left row.
    pub(super) async fn reach_lateral(
        &mut self,
        plan: &NestedLoop,
        (left, row): (&Batch, usize),
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if row == 0 {
            self.next = 0;
        }
        let is_possible = cx.state.plan.is_read_only && left.rows > 1;
        let Some(rows) = self.advance(row, left, cx).filter(|_| is_possible) else { return Ok(()) };

        let params: Vec<usize> = plan.params.iter().map(|(param, _)| *param).collect();
        let bind = |row: usize, outer: &mut [Datum]| {
            plan.params.iter().for_each(|(param, slot)| outer[*param] = left.get(*slot, row));
            Some(())
        };
        let bytes = Box::pin(read_ahead(&plan.right, (&params, &bind), rows, cx)).await?;
        self.note_read(bytes);
        Ok(())
    }

    /// The rows to read for now, unless this one is among the last ones.
    fn advance(&mut self, row: usize, batch: &Batch, cx: &Cx<'_>) -> Option<Range<usize>> {
        (row >= self.next && cx.txn.allows(Shortcut::Prefetch)).then(|| {
            self.next = batch.rows.min(row + self.width);
            row..self.next
        })
    }

    fn note_read(&mut self, bytes: usize) {
        if bytes < LITTLE_BYTES {
            self.width = (self.width * 2).min(ROWS_MAX);
        }
    }
}

/// Reads what a plan with these outer values looks up for some rows. Answers the bytes.
async fn read_ahead(
    node: &PhysicalPlan,
    (params, bind): (&[usize], Bind<'_>),
    rows: Range<usize>,
    cx: &mut Cx<'_>,
) -> ExecResult<usize> {
    let mut bytes = 0;
    for (id, scan) in lookups(node, params) {
        let Some(sets) = key_sets(scan, bind, rows.clone(), cx) else { continue };
        bytes += read(id, scan, &sets, cx).await?;
    }
    Ok(bytes)
}

/// What a scan will look for when it runs for these rows; `None` if that cannot be computed.
fn key_sets(
    scan: &Scan,
    bind: Bind<'_>,
    rows: Range<usize>,
    cx: &mut Cx<'_>,
) -> Option<Vec<KeySet>> {
    let mut sets = Vec::with_capacity(rows.len());
    for row in rows {
        bind(row, &mut cx.state.outer)?;

        // Now the scan finds the keys that this outer row asks for.
        let set = key_set(scan, &cx.state.env()).ok()?;
        sets.extend(place_of(&set).map(|_| set));
    }
    Some(sets)
}

/// Reads the rows of all key sets for a scan. Answers their bytes.
async fn read(id: usize, scan: &Scan, sets: &[KeySet], cx: &mut Cx<'_>) -> ExecResult<usize> {
    // Then each scan reads its own rows, part by part.
    let Some(stored) = fetch(scan, sets, cx).await? else { return Ok(LITTLE_BYTES) };
    cx.state.count_read(id, scan, stored.len() as u64);

    let mut found = FxHashMap::default();
    for place in sets.iter().filter_map(place_of) {
        let from = stored.partition_point(|row| row.place < place.0);
        let is_inside = |at: &Key| match &place.1 {
            Some(end) => at < end,
            None => *at == place.0,
        };
        let rows = stored[from..].iter().take_while(|row| is_inside(&row.place));
        let mut rows: Vec<(Key, Bytes)> =
            rows.map(|row| (row.key.clone(), row.value.clone())).collect();

        // This is the order in which the scan itself reads them.
        if !scan.ordered {
            rows.sort_by(|(a, _), (b, _)| a.cmp(b));
        }
        found.insert(place, rows);
    }
    cx.state.ahead.0.insert(id, found);
    Ok(stored.iter().map(|row| row.value.len()).sum())
}

/// The scans of a subquery that look up few rows by values of the row around it.
fn lookups<'p>(node: &'p PhysicalPlan, params: &[usize]) -> Vec<(usize, &'p Scan)> {
    let mut found = Vec::new();
    find(node, params, &mut found);
    found
}

fn find<'p>(node: &'p PhysicalPlan, params: &[usize], out: &mut Vec<(usize, &'p Scan)>) {
    match &node.op {
        // Rows that are read ahead come without locks, and in no order.
        Op::Scan(scan)
            if scan.has_only(&[Filter, LocalFilter, Order, Limit, Pruning])
                && scan.looks_up_few(node.rows)
                && !scan.keys.any(&|part| !is_argument(part, params)) =>
        {
            out.push((node.id, scan))
        }
        Op::Aggregate(plan) => find(&plan.input, params, out),
        Op::Filter { input, .. }
        | Op::Project { input, .. }
        | Op::Sort { input, .. }
        | Op::Limit { input, .. }
        | Op::Fetch { input, .. }
        | Op::Distinct { input, .. } => find(input, params, out),
        Op::LookupJoin(join) => find(&join.left, params, out),
        Op::HashJoin(join) => {
            find(&join.left, params, out);
            find(&join.right, params, out);
        }
        _ => {}
    }
}

/// False for values from outside of a subquery that are not among its arguments.
fn is_argument(part: &Expr, params: &[usize]) -> bool {
    match part.kind {
        ExprKind::Outer(outer) => params.contains(&outer),
        ExprKind::Awaited { .. } => false,
        _ => true,
    }
}
