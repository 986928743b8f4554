//! Hands the rows of a large UPDATE or DELETE to a writing fragment. Estimates do not decide that: the scan reads on,
//! without locking, until it has found many rows or all.

use super::{LockPhase, ScanOp, Source, key_set};
use crate::errors::{ExecError, ExecResult};
use crate::keys::KeySet;
use crate::op::fragment::{fragment, with_values};
use crate::op::mismatch;
use crate::pushdown::encode_writing;
use crate::state::Cx;
use crate::write::fragment::{self as writing, ROW_BYTES, is_transient};
use base::Span;
use plan::eval::Env;
use plan::physical::Scan;
use plan::{Command, Plan};
use txn::Shortcut;
use types::SqlResult;

/// A fragment travels with each page.
const FRAGMENT_BYTES_MAX: usize = 256 << 10;

/// Each span takes a command of its own. With more of them than a table has buckets, they are likely to be short.
const SPANS_MAX: usize = base::layout::BUCKETS_MAX as usize;

/// A transaction that would not spill even so many rows locks them as they come.
const LOOKAHEAD_ROWS_MAX: usize = 1 << 20;

impl ScanOp {
    /// Called with rows to lock. True if it is time for [`ScanOp::write_at_shards`].
    pub(super) fn is_bulk_write(&mut self, cx: &mut Cx<'_>) -> bool {
        if self.locks.phase == LockPhase::Locking {
            return false;
        }
        let (plan, is_large) =
            (&cx.state.plan, cx.txn.wants_spill(self.locks.unlocked.len() * ROW_BYTES));
        let is_open = (is_large || !self.spans.is_empty())
            && plan.command != Command::Select
            && self.spans.len() <= SPANS_MAX
            && cx.txn.wants_spill(LOOKAHEAD_ROWS_MAX * ROW_BYTES)
            && matches!(self.source, Source::Spans)
            && cx.txn.allows(Shortcut::WritingFragment)
            && (self.locks.phase == LockPhase::LookingAhead
                || writing::program(plan, self.id).is_some());

        self.locks.phase =
            if is_open && !is_large { LockPhase::LookingAhead } else { LockPhase::Locking };
        is_open && is_large
    }

    /// Leaves the scan as it is, or with only the rows that the shards have not written.
    pub(super) async fn write_at_shards(&mut self, scan: &Scan, cx: &mut Cx<'_>) -> ExecResult<()> {
        let (plan, id) = (cx.state.plan.clone(), self.id);
        let (mut spans, fragment) = match cx.evaluate(|env| prepare(&plan, id, scan, env)).await {
            Ok(Some(prepared)) => prepared,
            Ok(None) => return Ok(()),
            // Perhaps no row gets to the part that has failed.
            Err(ExecError::Sql(error)) if !is_transient(&error) => return Ok(()),
            Err(error) => return Err(error),
        };

        // What was read in front of the first row and behind the last one need not be read again.
        let found = self.locks.unlocked.iter().min().zip(self.locks.unlocked.iter().max());
        let Some(mut hull) = found.map(|(first, last)| Span::new(first.clone(), last.after()))
        else {
            return mismatch();
        };
        for unread in &self.spans {
            hull =
                Span::new(hull.start.min(unread.start.clone()), hull.end.max(unread.end.clone()));
        }
        spans.retain(|span| span.overlaps(&hull));
        let spans = spans.iter().map(|span| span.intersect(&hull)).collect();

        if let Some(left) = writing::run((id, scan), spans, fragment, cx).await? {
            self.spans.clear();
            self.locks.unlocked = left.into();
        }
        Ok(())
    }
}

/// The spans, the encoded fragment, and whether it updates.
type Prepared = (Vec<Span>, (Vec<u8>, bool));

fn prepare(plan: &Plan, id: usize, scan: &Scan, env: &Env<'_>) -> SqlResult<Option<Prepared>> {
    let (Some(mut program), KeySet::Spans(spans)) =
        (writing::program(plan, id), key_set(scan, env)?)
    else {
        return Ok(None);
    };
    for expr in program.exprs_mut() {
        *expr = with_values(expr, env)?;
    }

    let is_update = program.is_update;
    let bytes = encode_writing(&fragment(scan, env, None)?, program, env.settings);
    let is_short = bytes.len() <= FRAGMENT_BYTES_MAX && spans.len() <= SPANS_MAX;
    Ok(is_short.then_some((spans, (bytes, is_update))))
}
