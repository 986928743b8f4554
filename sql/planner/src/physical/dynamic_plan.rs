//! Dynamic plans: where a bound is known only at run time, the plan has both ways to the first rows.
//!
//! ```text
//! WHERE k >= f() ORDER BY id LIMIT 5        the index on id, if the upper quartile of k is >= f(); else that on k
//! ```

use super::restrictions::column_of;
use super::set_op::union_all;
use super::{NeededColumns, PhysicalPlanner};
use base::codec::KeyReader;
use plan::expr::{ColId, Expr, ExprKind, turned};
use plan::logical::{Get, LogicalPlan};
use plan::physical::PhysicalPlan;
use plan::volatility::is_pure;
use types::{Direction, SqlResult, SqlType};

/// Any way to the rows of a smaller table is good enough.
const ROWS_MIN: u64 = 2000;

/// If the test holds, so many times the expected rows pass the bounds.
const UNDERESTIMATE: f64 = 50.0;

impl PhysicalPlanner<'_> {
    /// For a sorted table: a test that many rows pass its conditions, and the pipeline for that case.
    pub(super) fn dynamic_pipeline(
        &self,
        rel: &LogicalPlan,
        rows: f64,
        needed: &NeededColumns,
    ) -> Option<(Expr, LogicalPlan)> {
        let LogicalPlan::Sort { input, .. } = rel else { return None };
        let mut table = &**input;
        while let LogicalPlan::Project { input, .. } = table {
            table = input;
        }
        let (LogicalPlan::Get(get), Some(filter)) = table.below_filter() else { return None };

        // The test computes the bounds whatever the rows are, so no policy or condition may guard them.
        if self.is_in_dynamic_plan
            || self.runs.is_some()
            || get.rows()? < ROWS_MIN
            || get.is_guarded
            || get.lock.is_some()
            || filter.and_parts().iter().any(|part| part.columns().is_empty())
        {
            return None;
        }
        let test = many_pass(get, filter.and_parts()).filter(|_| is_pure(rel))?;
        Some((test, self.pipeline_within(UNDERESTIMATE, rel, rows, needed)?.0))
    }

    /// Lowers the [`choice`] between two limits.
    pub(super) fn dynamic_plan(
        &mut self,
        test: Expr,
        both: [LogicalPlan; 2],
        needed: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        let columns = both[0].columns();
        self.is_in_dynamic_plan = true;
        let lowered = self.rel(choice(test, both, &columns), needed);
        self.is_in_dynamic_plan = false;
        lowered
    }
}

/// The rows of the first plan if a test holds, and else those of the second.
pub(super) fn choice(
    test: Expr,
    [first, second]: [LogicalPlan; 2],
    columns: &[ColId],
) -> LogicalPlan {
    let fails = ExprKind::IsBool { arg: Box::new(test.clone()), value: true, negated: true };
    union_all(first.filter(test), second.filter(Expr::new(fails, SqlType::BOOL)), columns)
}

/// The computed bounds among these conditions, with quantiles in the place of their columns.
fn many_pass(get: &Get, parts: &[Expr]) -> Option<Expr> {
    let is_computed = |value: &Expr| {
        value.any(&|e| matches!(e.kind, ExprKind::Call(..) | ExprKind::Host(..)))
            && !value.has_subquery()
            && value.columns().is_empty()
    };
    let bounds = parts.iter().filter_map(|part| {
        let (op, a, b) = part.as_binary().filter(|(op, ..)| op.symbol != "=")?;
        let (column, symbol) = match turned(op.symbol)? {
            _ if is_computed(b) => (a, op.symbol),
            symbol if is_computed(a) => (b, symbol),
            _ => return None,
        };
        Some((part, column_of(column)?, symbol.starts_with('>')))
    });
    let bounds: Vec<_> = bounds.collect();

    // Two bounds have to include the middle fifth of the rows.
    let (low, high) = if bounds.len() == 1 { (75, 25) } else { (40, 60) };
    let mut tests = Vec::new();
    for (part, id, is_low) in bounds {
        let column = get.table_column(id)?;
        let histogram = &get.statistics.as_ref()?.column(column.id)?.bounds;
        let key = histogram.get(histogram.len() * (if is_low { low } else { high }) / 100)?;
        let value = types::key::read(column.ty, Direction::Asc, &mut KeyReader::new(key)).ok()?;

        let (mut test, quantile) = (part.clone(), Expr::constant(value, column.ty));
        plan::expr::parts::replace(&mut test, &|_| Some(&quantile));
        tests.push(test);
    }
    (!tests.is_empty()).then(|| Expr::and(tests))
}
