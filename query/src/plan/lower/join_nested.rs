//! Joins that look at every pair, or run the right side for each left row.

use super::join_sides::{joined_columns, output_columns};
use super::{Lower, Needed};
use crate::plan::expr::{ColId, Expr};
use crate::plan::physical::*;
use crate::plan::rel::{JoinKind, Rel};
use types::SqlResult;

impl Lower<'_> {
    pub(super) fn nested(
        &mut self,
        kind: JoinKind,
        left: Rel,
        right: Rel,
        on: Expr,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        let used = on.columns();
        let left = self.rel_side(left, needed, &used)?;
        let right = self.rel_side(right, needed, &used)?;
        let both = joined_columns(&left, &right);
        self.input_rows = left.rows * right.rows;

        let on = self.pair_condition(on, &both)?;
        let columns = output_columns(kind, &left, both);
        let join = NestedLoop { kind, left, right, on, params: Vec::new(), lateral: false };
        Ok(self.node(Op::NestedLoop(Box::new(join)), columns, rows))
    }

    pub(super) fn lateral(
        &mut self,
        kind: JoinKind,
        left: Rel,
        right: Rel,
        on: Expr,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        let free = right.free_columns();
        let mut used = free.clone();
        on.free_columns(&mut used);
        let left = self.rel_side(left, needed, &used)?;
        let wanted = self.side_needed(&right, needed, &used);

        // The right side reads columns of the left row as outer values.
        let (params, saved) = self.hand_in(&free, &left.columns);

        let right = self.for_each(left.rows, |lower| lower.rel(right, &wanted))?;

        // Operators above this join do not see these values.
        self.outer = saved;
        let both = joined_columns(&left, &right);
        let on = self.pair_condition(on, &both)?;
        let columns = output_columns(kind, &left, both);
        let join = NestedLoop { kind, left, right, on, params, lateral: true };
        Ok(self.node(Op::NestedLoop(Box::new(join)), columns, rows))
    }

    /// Lowers the condition that pairs of rows have to satisfy, if there is one.
    fn pair_condition(&mut self, on: Expr, layout: &[ColId]) -> SqlResult<Option<Expr>> {
        // Without a condition, all pairs belong to the result.
        if on.is_true_const() { Ok(None) } else { self.expr(on, layout).map(Some) }
    }
}
