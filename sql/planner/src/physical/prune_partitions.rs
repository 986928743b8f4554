//! Conditions that no row of a partition satisfies. Those over constants are found here. Parameters, stable
//! functions and the values of outer rows are compared when the scan begins.

use super::PhysicalPlanner;
use super::restrictions::is_known;
use plan::expr::{Expr, ExprKind, SubqueryKind};
use plan::logical::Get;
use plan::physical::PartitionTest;
use plan::pruning::KeyTest;
use plan::walk::deep;
use types::SqlResult;

impl PhysicalPlanner<'_> {
    /// True if no row of a table satisfies all of these conditions: `day = '2020-01-01'` in a partition that begins in 2021.
    pub(super) fn is_pruned(&self, get: &Get, parts: &[Expr]) -> bool {
        parts.iter().any(|part| part.as_const().is_some() && !part.is_true_const())
            || get.partition.iter().any(|level| level.excludes(parts, self.planner.settings))
    }

    /// What the scan of a partition checks before it begins.
    pub(super) fn partition_tests(
        &mut self,
        get: &Get,
        parts: &[Expr],
    ) -> SqlResult<Vec<PartitionTest>> {
        let mut out = Vec::new();
        for level in &get.partition {
            let own = get.own_columns().into_iter().chain(get.row_key).collect();
            let mut wanted =
                level.test(parts, &|value| is_known(value, &own) && !value.any(&runs_each_time));
            wanted.iter_mut().try_for_each(|test| self.lower_key_test(test))?;

            let first = level.key.first().and_then(|part| get.table_column(part.as_column()?));
            let (first, limits) = (first.map(|column| column.id), level.limits.clone());
            out.push(PartitionTest { first, limits, wanted });
        }
        Ok(out)
    }

    fn lower_key_test(&mut self, test: &mut KeyTest) -> SqlResult<()> {
        deep(|| match test {
            KeyTest::All(tests) | KeyTest::Any(tests) => {
                tests.iter_mut().try_for_each(|test| self.lower_key_test(test))
            }
            KeyTest::Compare { values, .. } => {
                values.iter_mut().try_for_each(|value| self.lower_in_place(value, &[]))
            }
            KeyTest::Null { .. } => Ok(()),
        })
    }
}

/// Only a scalar subquery runs once however often it is named.
fn runs_each_time(expr: &Expr) -> bool {
    matches!(&expr.kind, ExprKind::Subquery(sub) if !matches!(sub.kind, SubqueryKind::Scalar))
}
