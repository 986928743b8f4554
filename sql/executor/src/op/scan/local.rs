//! Pages that this node has itself are read as stored rows. For few rows that costs far less than a fragment, which has to
//! be made, encoded and decoded, and its output too. A scan that turns out to be long goes on with one.

use super::{FILTERED_ROWS_MIN, Fetch, LockPhase, ScanOp, needs_key};
use crate::errors::ExecResult;
use crate::large_values::needs_chunks;
use crate::pushdown::aggregate_rows;
use crate::state::Cx;
use base::{Key, Span};
use bytes::Bytes;
use plan::batch::{BATCH_ROWS, Batch};
use plan::eval::{Env, eval_scalar};
use plan::expr::{Expr, ExprKind};
use plan::is_known_before;
use plan::physical::Scan;
use plan::walk::deep;
use types::SqlResult;

/// From about so many rows on, a fragment is faster.
const ROWS_MAX: u64 = 256;

/// Computes the stable values of a filter that nothing guards. PostgreSQL does so for its estimates, so
/// `a = current_setting('missing')` fails without any row.
pub(super) fn check_values(scan: &Scan, env: &Env<'_>) -> SqlResult<()> {
    scan.filter.iter().flat_map(Expr::and_parts).try_for_each(|part| check_unguarded(part, env))
}

fn check_unguarded(expr: &Expr, env: &Env<'_>) -> SqlResult<()> {
    match expr.kind {
        ExprKind::And(_) | ExprKind::Or(_) | ExprKind::Case { .. } | ExprKind::Coalesce(_) => {
            Ok(())
        }
        _ if is_known_before(expr) => eval_scalar(expr, env).map(drop),
        _ => {
            let mut result = Ok(());
            expr.children(&mut |child| {
                if result.is_ok() {
                    result = deep(|| check_unguarded(child, env));
                }
            });
            result
        }
    }
}

/// Asks for the subqueries whose values a fragment would hold: [`ScanOp::take_local`] waits for nothing.
pub(super) fn require_subqueries(scan: &Scan, env: &Env<'_>) -> SqlResult<()> {
    let mut result = Ok(());
    for expr in scan.pushed_exprs() {
        expr.visit(&mut |part| {
            if result.is_ok() && matches!(part.kind, ExprKind::Awaited { .. }) {
                result = eval_scalar(part, env).map(drop);
            }
        });
    }
    result
}

impl ScanOp {
    /// Takes a page of a span, and queues its rest. False if that needs a request.
    pub(super) async fn local_page(
        &mut self,
        scan: &Scan,
        span: &Span,
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        let is_first = matches!(self.fetch, Fetch::LocalFirst);
        let is_lookup = matches!(self.fetch, Fetch::Lookup) && self.method.is_local_first;
        if !(is_first || is_lookup) || !cx.txn.is_local(span, scan.reverse) {
            return Ok(false);
        }

        tracing::trace!(target: "statement", "ScanOp::local_page");
        let limit = self.local_rows(scan);
        let rest = cx.txn.scan_rows(span, scan.reverse, limit, &mut cx.state.stored).await?;
        let count = cx.state.stored.len();

        // Sums of floats and the order of equal rows would depend on where this page ends.
        if rest.is_some() && is_first && (scan.partial.is_some() || scan.top.is_some()) {
            cx.state.clear_stored();
            return Ok(false);
        }
        // A fragment reads the large values of matching rows only, and a page at a time.
        if is_first && (0..count).any(|at| needs_chunks(scan, cx.state.stored.value(at))) {
            cx.state.clear_stored();
            return Ok(false);
        }
        cx.state.count_read(self.id, scan, count as u64);
        self.grow_pages();

        if is_first {
            let batch = self.decode_stored(scan, cx)?;
            self.take_local(scan, batch, cx).await?;
        } else {
            self.find_row_keys(scan, (0..count).map(|at| cx.state.stored.value(at)))?;
            cx.state.clear_stored();
            self.fetch(scan, cx).await?;
        }

        let Some(rest) = rest else { return Ok(true) };
        self.spans.push_front(rest);
        if is_first {
            self.fetch = Fetch::Deferred;
        }
        if self.ready.is_empty() {
            cx.state.pause().await?;
        }
        Ok(true)
    }

    fn local_rows(&self, scan: &Scan) -> u64 {
        // An optimistic search has one page for all its rows.
        let most = if scan.has_all_columns() && self.locks.phase != LockPhase::Searching {
            ROWS_MAX
        } else {
            BATCH_ROWS as u64
        };
        let wanted = self.left.map_or(most, |left| left.max(FILTERED_ROWS_MIN));
        match self.row_limit(scan) {
            0 => wanted.min(most),
            rows if scan.has_all_columns() => rows.min(wanted).min(most),
            rows => rows.min(most),
        }
    }

    fn decode_stored(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> SqlResult<Batch> {
        let stored = &cx.state.stored;
        let rows = (0..stored.len()).map(|at| {
            let key =
                if needs_key(scan) { Key(self.key_buffer.copy(stored.key(at))) } else { Key::MIN };
            (key, stored.value(at))
        });
        let batch = self.decoder.decode(rows, &mut cx.state.pool);
        cx.state.clear_stored();
        batch
    }

    /// Takes a page of a scan that cannot have a fragment.
    pub(super) async fn take_unreduced(
        &mut self,
        scan: &Scan,
        rows: Vec<(Key, Bytes)>,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        for chunk in rows.chunks(BATCH_ROWS) {
            let batch = self.decoder.decode(chunk.iter().cloned(), &mut cx.state.pool)?;
            self.take_local(scan, batch, cx).await?;
        }
        Ok(())
    }

    /// Does the work of a fragment, and takes what comes out.
    async fn take_local(
        &mut self,
        scan: &Scan,
        mut batch: Batch,
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        if let Some(filter) = &scan.filter {
            batch = cx.plain_filter(filter, batch)?;
        }
        let Some(partial) = &scan.partial else {
            return match scan.lock {
                None => self.finish(scan, batch, true, cx).await,
                Some(_) => self.queue_rows(scan, batch, cx).await,
            };
        };

        if batch.rows > 0 {
            self.ready.push_back(aggregate_rows(partial, &batch, &cx.state.env())?);
        }
        cx.state.pool.recycle(batch);
        Ok(())
    }
}
