//! Joins by hash: the right side becomes a table, and the left side looks its keys up there.

use super::join_sides::{Sides, joined_columns, output_columns};
use super::rows::is_named;
use super::{Lower, Needed};
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::parts::read_by;
use crate::plan::physical::*;
use crate::plan::rel::{JoinKind, Rel};
use types::SqlResult;

impl Lower<'_> {
    #[allow(clippy::too_many_arguments)]
    pub(super) fn hash(
        &mut self,
        kind: JoinKind,
        left: Rel,
        right: Rel,
        keys: Vec<Expr>,
        residual: Vec<Expr>,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        let (sides, is_left_named) = (Sides::new(&left, &right), is_named(&left));
        let used = read_by(keys.iter().chain(&residual));
        let mut left = self.rel_side(left, needed, &used)?;
        let mut right = self.rel_side(right, needed, &used)?;

        // A hash join has no use for the order of its inputs.
        for side in [&mut left, &mut right] {
            if let Op::Scan(scan) = &mut side.op {
                scan.joined = true;
            }
        }

        let (left_keys, right_keys) =
            self.join_keys(keys, &sides, &left.columns, &right.columns)?;
        let both = joined_columns(&left, &right);
        self.input_rows = left.rows;
        let residual = self.residual(residual, &both)?;

        // Many columns are there for the conditions alone.
        let all = output_columns(kind, &left, both);
        let is_read = |slot: &usize| needed.contains(&all[*slot]);
        let emit: Vec<usize> = (0..all.len()).filter(is_read).collect();
        let columns = emit.iter().map(|slot| all[*slot]).collect();
        let join =
            HashJoin { kind, left, right, left_keys, right_keys, residual, emit, is_left_named };
        Ok(self.node(Op::HashJoin(Box::new(join)), columns, rows))
    }

    /// The two sides of equalities.
    fn join_keys(
        &mut self,
        keys: Vec<Expr>,
        sides: &Sides,
        left: &[ColId],
        right: &[ColId],
    ) -> SqlResult<(Vec<Expr>, Vec<Expr>)> {
        let mut left_keys = Vec::with_capacity(keys.len());
        let mut right_keys = Vec::with_capacity(keys.len());
        for key in keys {
            let ExprKind::Call(_, args) = key.kind else { continue };
            let Ok([a, b]) = <[Expr; 2]>::try_from(args) else { continue };

            // The condition may name either side first.
            let (a, b) = if sides.is_left(&a) { (a, b) } else { (b, a) };
            left_keys.push(self.expr(a, left)?);
            right_keys.push(self.expr(b, right)?);
        }
        Ok((left_keys, right_keys))
    }

    pub(super) fn residual(
        &mut self,
        parts: Vec<Expr>,
        layout: &[ColId],
    ) -> SqlResult<Option<Expr>> {
        if parts.is_empty() {
            return Ok(None);
        }
        self.expr(Expr::and(parts), layout).map(Some)
    }
}
