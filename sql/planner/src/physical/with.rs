//! WITH queries that are computed once.

use super::{NeededColumns, PhysicalPlanner, only_needed};
use plan::expr::ColId;
use plan::logical::{Cte, LogicalPlan};
use plan::physical::{CteNode, Op, PhysicalPlan};
use std::sync::Arc;
use types::SqlResult;

impl PhysicalPlanner<'_> {
    pub(super) fn with(
        &mut self,
        ctes: Vec<Cte>,
        body: LogicalPlan,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // Below an operator that runs anew, these queries do so as well.
        for cte in &ctes {
            match self.runs {
                None => self.steady_ctes.insert(cte.cte),
                Some(_) => self.steady_ctes.remove(&cte.cte),
            };
        }
        let mut lowered = Vec::with_capacity(ctes.len());
        for cte in ctes {
            lowered.push(self.cte(cte)?);
        }
        let body = self.rel(body, needed)?;
        let columns = body.columns.clone();
        let op = Op::With { ctes: lowered, body: Box::new(body) };
        Ok(self.node(op, columns, rows))
    }

    /// A WITH query that is computed once.
    fn cte(&mut self, cte: Cte) -> SqlResult<CteNode> {
        let writes = cte.rel.writes();

        // The other queries of the statement must not see what it writes.
        self.writes_aside |= writes;
        let node = Arc::new(self.rel_arranged(cte.rel, &cte.columns)?);
        Ok(CteNode { cte: cte.cte, name: cte.name, node, writes })
    }

    /// A reference to a WITH query.
    pub(super) fn cte_scan(
        &mut self,
        (cte, group): (usize, Option<i32>),
        name: String,
        columns: Vec<(ColId, usize)>,
        needed: &NeededColumns,
        rows: f64,
    ) -> PhysicalPlan {
        // The WITH query may have columns that this reference does not read.
        let (ids, columns) = only_needed(columns, needed);
        self.node(Op::CteScan { cte, name, columns, group }, ids, rows)
    }
}
