//! A write to partitions has a plan for each, with its own copies of the subqueries. Those that have effects and depend on
//! no row become WITH queries, so that they run once and all partitions see the same rows. So do those that no condition
//! can enter, which would otherwise cost the square of the number of partitions:
//!
//! ```text
//! DELETE FROM jobs WHERE id IN (SELECT id FROM jobs LIMIT 1 FOR UPDATE SKIP LOCKED)      takes one job
//! DELETE FROM events WHERE id IN (SELECT id FROM events ORDER BY at LIMIT 1000)           merges the partitions once
//! ```

use plan::logical::{Cte, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Shares them throughout a plan.
pub(super) fn share(rel: &mut LogicalPlan) {
    if rel.writes() {
        // The binder numbers its WITH queries from 0.
        let mut sharer =
            Sharer { next_cte: usize::MAX, ctes: BTreeMap::new(), seen: BTreeMap::new() };
        sharer.find_writes(rel);
    }
}

/// A subquery by its text, which is empty in FROM, and by its place among those with that text.
type SubqueryId = (Arc<str>, usize);

struct Sharer {
    next_cte: usize,
    ctes: BTreeMap<SubqueryId, Cte>,
    /// How often the write at hand has had each text.
    seen: BTreeMap<Arc<str>, usize>,
}

impl Sharer {
    fn find_writes(&mut self, rel: &mut LogicalPlan) {
        if !matches!(rel, LogicalPlan::SetOp(_)) {
            return deep(|| rel.inputs_mut(&mut |input| self.find_writes(input)));
        }

        if rel.writes() {
            self.each_write(rel);
        }
        if !self.ctes.is_empty() {
            let ctes = std::mem::take(&mut self.ctes).into_values().collect();
            *rel = LogicalPlan::With { ctes, body: Box::new(rel.take()) };
        }
    }

    fn each_write(&mut self, rel: &mut LogicalPlan) {
        if matches!(rel, LogicalPlan::SetOp(_)) {
            return deep(|| rel.inputs_mut(&mut |input| self.each_write(input)));
        }
        self.seen.clear();
        self.within_write(rel);
    }

    fn within_write(&mut self, rel: &mut LogicalPlan) {
        // Anything else is an item of FROM.
        let is_own = matches!(
            rel,
            LogicalPlan::Join { .. }
                | LogicalPlan::Filter { .. }
                | LogicalPlan::Extend { .. }
                | LogicalPlan::Barrier { .. }
        );
        if !is_own && !rel.writes() {
            return self.replace(rel, "".into());
        }

        rel.own_exprs_mut(&mut |expr| {
            expr.subqueries_mut(&mut |sub| self.replace(&mut sub.rel, sub.text.clone()))
        });
        deep(|| rel.inputs_mut(&mut |input| self.within_write(input)));
    }

    fn replace(&mut self, rel: &mut LogicalPlan, text: Arc<str>) {
        if (is_pure(rel) && !is_computed_whole(rel)) || !rel.free_columns().is_empty() {
            return;
        }
        let count = self.seen.entry(text.clone()).or_default();
        *count += 1;

        let columns = rel.columns();
        let cte = self.ctes.entry((text, *count)).or_insert_with(|| {
            self.next_cte -= 1;
            let name = format!("subquery_{}", usize::MAX - self.next_cte);
            Cte {
                cte: self.next_cte,
                name,
                rel: rel.take(),
                columns: columns.clone(),
                is_materialized: true,
            }
        });
        let columns = columns.into_iter().zip(0..).collect();
        *rel = LogicalPlan::CteRef { cte: cte.cte, name: cte.name.clone(), columns, rows: None };
    }
}

/// True for a LIMIT and for an aggregate without groups.
fn is_computed_whole(mut rel: &LogicalPlan) -> bool {
    while let LogicalPlan::Project { input, .. } | LogicalPlan::Extend { input, .. } = rel {
        rel = input;
    }
    match rel {
        LogicalPlan::Limit { limit, .. } => limit.is_some(),
        LogicalPlan::Aggregate(aggregation) => aggregation.groups.is_empty(),
        _ => false,
    }
}
