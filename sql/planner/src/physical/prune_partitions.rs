//! Conditions that no row of a partition satisfies. Those over constants are found here. Parameters, stable
//! functions and the values of outer rows are compared when the scan begins.

use super::PhysicalPlanner;
use super::keys::Conditions;
use plan::expr::{Expr, ExprKind, SubqueryKind};
use plan::logical::Get;
use plan::physical::PartitionColumn;
use plan::simplify::is_excluded;
use schema::IndexColumn;
use types::collation::Rules;
use types::{Direction, SqlResult};

impl PhysicalPlanner<'_> {
    /// True for a condition that no row of a partition satisfies: `day = '2020-01-01'` where the partition
    /// begins in 2021.
    pub(super) fn is_never_true(&self, part: &Expr) -> bool {
        is_excluded(part, &|column| self.columns.get(column.0 as usize)?.limits.clone())
    }

    /// The columns by which a table is a partition, with the values that these conditions allow.
    pub(super) fn partition_columns(
        &mut self,
        get: &Get,
        parts: &[Expr],
    ) -> SqlResult<Vec<PartitionColumn>> {
        let mut out = Vec::new();
        for (column, position) in &get.columns {
            let Some(limits) = self.columns[column.0 as usize].limits.clone() else { continue };
            let id = get.table.columns[*position].id;

            let parts: Vec<Expr> =
                parts.iter().filter(|part| !part.any(&runs_each_time)).cloned().collect();
            let found = Conditions::new(get, &parts).keys(
                &[IndexColumn::new(id, Direction::Asc).ordered_by(Rules::of(limits.ty().oid))],
                false,
            );
            out.push(PartitionColumn { id, limits, wanted: self.lower_keys(found.spec, &[])? });
        }
        Ok(out)
    }
}

/// Only a scalar subquery runs once however often it is named.
fn runs_each_time(expr: &Expr) -> bool {
    matches!(&expr.kind, ExprKind::Subquery(sub) if !matches!(sub.kind, SubqueryKind::Scalar))
}
