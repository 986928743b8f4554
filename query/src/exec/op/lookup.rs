//! Lookup join: for a batch of left rows, all keys of the right side are fetched at once.

use super::join_kinds::returns_left;
use super::join_pairs::Pairs;
use super::lookup_rows::Found;
use super::{Operator, Step, mismatch};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::eval::{BatchRow, Env, filter_batch};
use crate::exec::keys::resolve;
use crate::exec::state::Cx;
use crate::plan::expr::Expr;
use crate::plan::physical::{LookupJoin, Node, Op};
use crate::plan::rel::JoinKind;
use std::sync::Arc;
use types::SqlResult;

/// Pairs of rows over which a condition is evaluated at once.
const PAIRS_AT_ONCE: usize = 8 << 10;

/// A running lookup join.
pub(super) struct LookupOp {
    left: Box<dyn Operator>,
}

impl LookupOp {
    pub(super) fn new(left: Box<dyn Operator>) -> LookupOp {
        LookupOp { left }
    }
}

impl Step for LookupOp {
    async fn step(&mut self, node: &Node, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::LookupJoin(plan) = &node.op else { return mismatch() };
        while let Some(batch) = self.left.next(&plan.left, cx).await? {
            if batch.rows == 0 {
                continue;
            }
            let out = join_batch(plan, &batch, cx).await?;
            if out.rows > 0 {
                return Ok(Some(out));
            }
        }
        Ok(None)
    }
}

async fn join_batch(plan: &LookupJoin, left: &Batch, cx: &mut Cx<'_>) -> ExecResult<Batch> {
    // The keys of every left row.
    let scan = &plan.right;
    let mut sets = Vec::with_capacity(left.rows);
    for row in 0..left.rows {
        let here = BatchRow { batch: left, row };
        let keys =
            |env: &Env<'_>| resolve(&scan.keys, scan.table.storage_id, scan.index, &here, env);
        sets.push(cx.evaluate(keys).await?);
    }

    // All keys of the batch are fetched together, which saves requests.
    let found = Found::read(scan, &sets, cx).await?;
    let env = cx.state.env();
    let mut pairs = Pairs::default();
    for (row, set) in sets.iter().enumerate() {
        env.go_on(row)?;
        found.rows_of(set, |right| pairs.push(row as u32, right));
    }
    if let Some(condition) = &plan.residual {
        pairs = matching(condition, left, &found.rows, pairs, &env)?;
    }
    Ok(output(plan.kind, left, &found.rows, pairs))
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
