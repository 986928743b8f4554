//! Computed columns, and the order of columns.

use super::{NeededColumns, PhysicalPlanner, place};
use plan::expr::parts::read_by;
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
use plan::physical::{Op, PhysicalPlan};
use types::SqlResult;

impl PhysicalPlanner<'_> {
    /// Exactly these columns.
    pub(super) fn project(
        &mut self,
        mut input: LogicalPlan,
        exprs: Vec<(ColId, Expr)>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // A volatile expression is computed even if nothing reads it.
        let mut exprs: Vec<(ColId, Expr)> =
            exprs.into_iter().filter(|(c, e)| needed.contains(c) || e.has_volatile()).collect();

        self.move_beside_sets(&mut input, &mut exprs);
        let below = read_by(exprs.iter().map(|(_, e)| e));
        let mut input = self.rel(input, &below)?;
        let columns: Vec<ColId> = exprs.iter().map(|(c, _)| *c).collect();
        // Plain columns only: rename instead of computing.
        let renamed = renamed(&exprs, &input.columns);
        if let Some(from) = renamed {
            input = self.arrange(input, &from);
            input.columns = columns;
            return Ok(input);
        }

        self.input_rows = input.rows;
        let exprs = exprs.into_iter().map(|(_, e)| e).collect();
        let exprs = self.exprs(exprs, &input.columns)?;
        Ok(self.node(Op::Project { input: Box::new(input), exprs }, columns, rows))
    }

    /// The input's columns and computed ones.
    pub(super) fn extend(
        &mut self,
        input: LogicalPlan,
        exprs: Vec<(ColId, Expr)>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let mut all: Vec<(ColId, Expr)> = Vec::new();
        for column in input.columns().into_iter().filter(|c| needed.contains(c)) {
            all.push((column, Expr::column(column, self.ty(column))));
        }
        all.extend(exprs);
        self.project(input, all, needed, rows)
    }

    /// Lowers a plan so that it gives exactly these columns, in this order.
    pub(super) fn rel_arranged(
        &mut self,
        rel: LogicalPlan,
        wanted: &[ColId],
    ) -> SqlResult<PhysicalPlan> {
        let node = self.rel(rel, &wanted.iter().copied().collect())?;
        Ok(self.arrange(node, wanted))
    }

    /// Brings a node's output into this order; nothing to do when it already is.
    pub(super) fn arrange(&mut self, node: PhysicalPlan, wanted: &[ColId]) -> PhysicalPlan {
        if node.columns == wanted {
            return node;
        }
        // A scan can emit any order by itself.
        let mut node = node;
        if let Op::Scan(scan) = &mut node.op
            && scan.partial.is_none()
        {
            let places: Option<Vec<usize>> =
                wanted.iter().map(|w| place(&node.columns, *w).map(|i| scan.emit[i])).collect();
            if let Some(emit) = places {
                scan.emit = emit;
                node.types = wanted.iter().map(|c| self.ty(*c)).collect();
                node.columns = wanted.to_vec();
                return node;
            }
        }

        // All other operators need a projection for that.
        let slots = wanted
            .iter()
            .map(|w| {
                let at = place(&node.columns, *w).unwrap_or(0);
                Expr::slot(at, self.ty(*w))
            })
            .collect();
        let rows = node.rows;
        self.node(Op::Project { input: Box::new(node), exprs: slots }, wanted.to_vec(), rows)
    }
}

/// The columns that the expressions are, if all of them are plain ones.
fn renamed(exprs: &[(ColId, Expr)], layout: &[ColId]) -> Option<Vec<ColId>> {
    exprs.iter().map(|(_, e)| e.as_column().filter(|id| layout.contains(id))).collect()
}
