//! What partitions can hold. UPDATE and DELETE are bound once for each: those that WHERE excludes are neither bound nor locked.

use super::result_relation::ResultRelation;
use crate::Binder;
use crate::query::BoundQuery;
use crate::scope::Item;
use plan::expr::Expr;
use plan::logical::{Get, LogicalPlan};
use plan::partition::Limits;
use plan::pruning::PartitionLevel;
use plan::simplify::fold_expr;
use schema::descriptor::Table;
use std::sync::Arc;
use types::SqlResult;

impl Binder<'_> {
    /// What the tables above a partition say of its rows, over the columns of a scan of any table of that family.
    pub(crate) fn partition_levels(
        &mut self,
        table: &Arc<Table>,
        scan: &Get,
    ) -> SqlResult<Vec<PartitionLevel>> {
        let (mut lower, mut levels) = (table.clone(), Vec::new());
        while let Some(bound) = lower.bound.as_ref().filter(|_| !self.is_kept()) {
            let Some(parent) = self.parent_of(&lower) else { break };

            // Pruning cannot call a user-defined hash function.
            if let Some(own) = &parent.partition_key
                && own.parts.iter().all(|part| part.hash == 0)
            {
                let item = Item::of_table(&scan.table, &scan.columns);
                let mut key = self.partition_key(&parent, &scan.table, &item)?;
                key.iter_mut().for_each(|part| fold_expr(part, self.context.settings));
                let siblings = bound.is_default.then(|| self.partitions(&parent)).transpose()?;
                levels.push(PartitionLevel {
                    key,
                    limits: Arc::new(Limits::new(bound, own, siblings)?),
                });
            }
            lower = parent;
        }
        Ok(levels)
    }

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
        }

        // The statement gets its collations only as a whole, and they decide how texts compare.
        let settings = self.context.settings;
        let mut conditions = Vec::new();
        for part in filtered.iter().flat_map(|(_, condition)| condition.and_parts()) {
            if !part.has_subquery() {
                let mut part = self.collate_stored(part.clone())?;
                fold_expr(&mut part, settings);
                conditions.push(part);
            }
        }

        for written in others {
            let levels = match &filtered {
                Some((get, _)) => self.partition_levels(&written.table, get)?,
                None => Vec::new(),
            };
            if !levels.iter().any(|level| level.excludes(&conditions, settings)) {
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
