//! UPDATE and DELETE are bound once for each partition. Those that WHERE excludes are neither bound nor locked.

use super::result_relation::ResultRelation;
use crate::Binder;
use crate::query::BoundQuery;
use plan::expr::{ColId, Expr};
use plan::logical::{Get, LogicalPlan};
use plan::simplify::{fold_expr, is_excluded};
use types::SqlResult;

impl Binder<'_> {
    /// The write to each table that may hold wanted rows. The first one is always bound: it checks the statement,
    /// and has the condition by which the others are judged.
    pub(super) fn write_each(
        &mut self,
        targets: &[ResultRelation],
        mut bind: impl FnMut(&mut Self, &ResultRelation) -> SqlResult<BoundQuery>,
    ) -> SqlResult<BoundQuery> {
        let Some((first, others)) = targets.split_first() else {
            return Ok(self.together(Vec::new()));
        };
        let mut parts = vec![bind(self, first)?];
        let mut filtered = None;
        if !others.is_empty() {
            parts[0].rel.visit(&mut |rel| {
                filtered = filtered.take().or_else(|| filtered_target(rel, first))
            });
            filtered
                .iter_mut()
                .for_each(|(_, condition)| fold_expr(condition, self.context.settings));
        }

        for written in others {
            let limits = self.limits_of(&written.table)?;
            let is_pruned = filtered.as_ref().is_some_and(|(get, condition)| {
                is_excluded(condition, &|column: ColId| {
                    let name = &get.table_column(column).filter(|column| column.is_visible())?.name;
                    limits.iter().find(|(own, _)| own == name).map(|(_, limits)| limits.clone())
                })
            });
            if !is_pruned {
                parts.push(bind(self, written)?);
            }
        }
        Ok(self.together(parts))
    }
}

/// The scan of the table that a write changes, and a condition that all changed rows satisfy.
fn filtered_target(write: &LogicalPlan, written: &ResultRelation) -> Option<(Get, Expr)> {
    let (input, row_key) = match write {
        LogicalPlan::Update(update) => (&update.input, update.row_key),
        LogicalPlan::Delete(delete) => (&delete.input, delete.row_key),
        _ => return None,
    };
    let (rows, condition) = input.below_filter();

    let mut found = None;
    rows.visit(&mut |rel| match rel {
        LogicalPlan::Get(get)
            if get.row_key == Some(row_key) && get.table.oid == written.table.oid =>
        {
            found = Some(get.clone());
        }
        _ => {}
    });
    found.zip(condition.cloned())
}
