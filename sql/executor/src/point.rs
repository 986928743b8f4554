//! The short way of a SELECT that reads one row by its primary key: no operators and no batches,
//! and the same answer as by the long way.

use crate::errors::ExecResult;
use crate::keys::KeySet;
use crate::op::{bounds, key_set};
use crate::rows::{RowDecoder, filters};
use base::Key;
use base::layout::PRIMARY_INDEX;
use plan::Plan;
use plan::eval::{self, Env, eval_condition};
use plan::expr::Expr;
use plan::physical::{LimitExprs, Op, PhysicalPlan, Scan};
use types::{Datum, SqlError, SqlResult};

/// A plan that reads one key and nothing else.
pub struct PointRead<'p> {
    scan: &'p Scan,
    /// Computed columns over what the scan emits.
    project: Option<&'p [Expr]>,
    /// Whether the one row is wanted.
    limit: Option<&'p LimitExprs>,
}

impl<'p> PointRead<'p> {
    pub fn scan(&self) -> &'p Scan {
        self.scan
    }

    /// `None` for plans of any other shape.
    pub fn of(plan: &'p Plan) -> Option<PointRead<'p>> {
        if plan.explain.is_some() || !plan.awaited.is_empty() {
            return None;
        }

        // `SELECT a + 1 FROM t WHERE id = 5 LIMIT 1` is a projection over a limit over a scan.
        let (node, project) = below_projection(&plan.root);
        let (node, limit) = match &node.op {
            Op::Limit { input, bounds, ties: None } => (&**input, Some(bounds)),
            _ => (node, None),
        };
        point_scan(node).map(|scan| PointRead { scan, project, limit })
    }

    /// The key to read; `None` when no key can match, or no row is wanted.
    pub fn key(&self, env: &Env<'_>) -> SqlResult<Option<Key>> {
        if let Some(limit) = self.limit {
            let bounds = bounds(limit, env)?;

            // One key has one row at most, so any OFFSET leaves nothing.
            if bounds.take == Some(0) || bounds.skip > 0 {
                return Ok(None);
            }
        }
        match key_set(self.scan, env)? {
            KeySet::Points(mut keys) => Ok(keys.pop()),
            KeySet::Spans(_) => Err(SqlError::internal("a point read without a point")),
        }
    }

    /// The result row made of a stored one; `None` when it does not satisfy the conditions.
    pub fn row(&self, key: &Key, value: &[u8], env: &Env<'_>) -> ExecResult<Option<Vec<Datum>>> {
        let scan = self.scan;
        let mut decoder = RowDecoder::new(&scan.columns, scan.row_key);
        let slots = decoder.decode(key, value)?;
        for filter in filters(scan) {
            if !eval_condition(filter, slots, env)? {
                return Ok(None);
            }
        }
        let emitted: Vec<Datum> = scan.emit.iter().map(|slot| slots[*slot].clone()).collect();
        let Some(exprs) = self.project else { return Ok(Some(emitted)) };
        Ok(Some(eval::values(exprs, &emitted[..], env)?))
    }
}

/// The input and the expressions of a projection. Any other node stands for itself.
pub(crate) fn below_projection(node: &PhysicalPlan) -> (&PhysicalPlan, Option<&[Expr]>) {
    match &node.op {
        Op::Project { input, exprs } => (input, Some(exprs)),
        _ => (node, None),
    }
}

fn point_scan(node: &PhysicalPlan) -> Option<&Scan> {
    let Op::Scan(scan) = &node.op else { return None };
    let is_point = scan.index == PRIMARY_INDEX
        && scan.keys.is_point()
        && scan.lock.is_none()
        && scan.partial.is_none();
    is_point.then_some(scan)
}
