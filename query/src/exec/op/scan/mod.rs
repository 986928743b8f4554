//! Scans of stored tables.
//!
//! Three ways to rows: keys that are known one by one, or found by a search, are fetched (or locked)
//! directly; spans of the primary key or of a covering index run a fragment on the shards; a
//! secondary index that does not cover the columns gives row keys, and the rows are fetched by them.

mod by_key;
mod conditions;
mod pages;
mod unasked;

use super::fragment::fragment;
use super::limit::bounds;
use super::{Step, mismatch, search};
use crate::exec::batch::{BATCH_ROWS, Batch};
use crate::exec::errors::ExecResult;
use crate::exec::eval::Env;
use crate::exec::keys::{KeySet, resolve};
use crate::exec::one_time::Rest;
use crate::exec::rows::{has_all_columns, reader};
use crate::exec::state::Cx;
use crate::plan::physical::{Node, Op, Scan};
use crate::pushdown::{KeyFilter, LocalFragment, Reader};
use base::{Key, Span};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use txn::TxnScan;
use types::{Datum, SqlResult};

pub(super) use by_key::RowKeys;

/// Stretches that are read at once where the order of rows does not matter.
const SCATTER_SPANS: usize = 16;

/// A running scan.
pub(super) struct ScanOp {
    reader: Reader,
    plan: Option<Work>,
    /// Rows still wanted; `None` is all.
    left: Option<u64>,
    ready: VecDeque<Batch>,
    /// Outputs of fragments that have run ahead, with the key at which each begins.
    waiting: Vec<(Key, Bytes)>,
}

/// What is left to do.
#[derive(Default)]
struct Work {
    keys: VecDeque<Key>,
    spans: VecDeque<Span>,
    fragment: Option<Bytes>,
    /// In place of `fragment`, if that is too large to be sent with each page.
    local: Option<Box<LocalFragment>>,
}

impl Work {
    fn new(wanted: KeySet) -> Work {
        match wanted {
            KeySet::Points(keys) => Work { keys: keys.into(), ..Work::default() },
            KeySet::Spans(spans) => Work { spans: spans.into(), ..Work::default() },
        }
    }

    fn reverse(&mut self) {
        self.keys.make_contiguous().reverse();
        self.spans.make_contiguous().reverse();
    }
}

/// The keys of a scan without a left row.
pub fn key_set(scan: &Scan, env: &Env<'_>) -> SqlResult<KeySet> {
    let none: &[Datum] = &[];
    resolve(&scan.keys, scan.table.storage_id, scan.index, none, env)
}

impl ScanOp {
    pub(super) fn new(scan: &Scan) -> ScanOp {
        ScanOp {
            reader: reader(scan, needs_key(scan)),
            plan: None,
            left: None,
            ready: VecDeque::new(),
            waiting: Vec::new(),
        }
    }

    fn start(
        &mut self,
        scan: &Scan,
        partners: &[(usize, Arc<KeyFilter>)],
        env: &Env<'_>,
    ) -> SqlResult<()> {
        self.left = match &scan.limit {
            None => None,
            Some(limit) => bounds(limit, env)?.wanted(),
        };
        let mut work = Work::new(key_set(scan, env)?);
        if scan.reverse {
            work.reverse();
        }

        // The entries of an index that lacks columns are only the way to the rows, so shards cannot
        // filter them.
        if has_all_columns(scan) && !work.spans.is_empty() {
            let mut fragment = fragment(scan, env, self.left)?;
            fragment.partners = partners.to_vec();
            match fragment.has_huge_value() {
                true => work.local = Some(Box::new(LocalFragment::new(fragment))),
                false => work.fragment = Some(fragment.encode().into()),
            }
        }
        self.plan = Some(work);
        Ok(())
    }

    /// Takes the rows that were read before the subquery around the scan has begun.
    async fn take_ahead(&mut self, id: usize, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let Some(work) = &mut self.plan else { return Ok(()) };
        let (keys, spans) = (work.keys.make_contiguous(), work.spans.make_contiguous());
        let Some(rows) = cx.state.ahead.rows(id, keys, spans) else { return Ok(()) };
        *work = Work::default();
        self.gather(scan, rows, false, cx).await
    }

    /// Replaces the whole table by the rows that an index finds.
    async fn search(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (Some(search), Some(work)) = (&scan.search, &mut self.plan) else { return Ok(()) };
        if let Some(keys) = search::find(scan, search, cx).await? {
            work.spans.clear();
            work.keys = keys.into();

            // The rows are wanted in descending order of their keys.
            if scan.reverse {
                work.reverse();
            }
        }
        Ok(())
    }
}

impl Step for ScanOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::Scan(scan) = &node.op else { return mismatch() };
        if self.plan.is_none() {
            // A subquery may want no rows at all for the row around it.
            if let Some(filter) = &scan.filter
                && matches!(cx.rest_of(filter).await?, Rest::Never)
            {
                self.plan = Some(Work::default());
                return Ok(None);
            }
            let partners = cx.state.partners.of_scan(node.id);
            let started = cx.evaluate(|env| self.start(scan, &partners, env)).await;
            if let Err(error) = started {
                unasked::check(error, node, scan, cx).await?;
                self.plan = Some(Work::default());
                return Ok(None);
            }
            self.search(scan, cx).await?;
            self.take_ahead(node.id, scan, cx).await?;
        }

        loop {
            // The LIMIT is reached.
            if self.left == Some(0) {
                return Ok(None);
            }
            if let Some(batch) = self.ready.pop_front() {
                return Ok(Some(self.limited(batch)));
            }
            let Some(work) = &mut self.plan else { return mismatch() };
            if !work.keys.is_empty() {
                let chunk = work.keys.len().min(BATCH_ROWS);
                let keys: Vec<Key> = work.keys.drain(..chunk).collect();
                self.points(scan, keys, cx).await?;
            } else if let Some(span) = work.spans.pop_front() {
                // Several spans are read at once if the order of the rows does not matter and no
                // LIMIT ends the scan early.
                let scatter = work.fragment.is_some() && self.left.is_none() && may_scatter(scan);
                let more = if scatter { work.spans.len().min(SCATTER_SPANS - 1) } else { 0 };
                let also = work.spans.drain(..more).collect();
                self.page(node, scan, TxnScan { span, scatter, also, ..TxnScan::default() }, cx)
                    .await?;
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

/// True when the row's key is a slot: an operator above wants it, or the scan locks by it.
pub(super) fn needs_key(scan: &Scan) -> bool {
    scan.row_key || scan.lock.is_some()
}
