//! A write to partitions has a plan for each, with its own copies of the subqueries. Those that have effects and depend on
//! no row become WITH queries, so that they run once and all partitions see the same rows. So do those that no condition
//! can enter, which would otherwise cost the square of the number of partitions:
//!
//! ```text
//! DELETE FROM jobs WHERE id IN (SELECT id FROM jobs LIMIT 1 FOR UPDATE SKIP LOCKED)      takes one job
//! DELETE FROM events WHERE id IN (SELECT id FROM events ORDER BY at LIMIT 1000)           merges the partitions once
//! ```

use super::shared_join::share_join;
use plan::expr::SubqueryKind;
use plan::expr::equal::same_query;
use plan::logical::{Cte, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;
use plan::{BoundStatement, ColumnMeta};
use std::collections::BTreeSet;

/// Shares subqueries and joins throughout a statement. It comes before the partitioned tables that they read are expanded.
pub fn share_between_writes(bound: &mut BoundStatement) {
    if bound.rel.writes() {
        // The binder numbers its WITH queries from 0.
        let mut sharer = Sharer {
            metas: &mut bound.columns,
            next_cte: usize::MAX,
            ctes: Vec::new(),
            used: BTreeSet::new(),
        };
        sharer.find_writes(&mut bound.rel);
    }
}

struct Sharer<'a> {
    metas: &'a mut Vec<ColumnMeta>,
    next_cte: usize,
    ctes: Vec<Cte>,
    /// Those that the write at hand reads. A subquery that is written twice runs twice.
    used: BTreeSet<usize>,
}

impl Sharer<'_> {
    fn find_writes(&mut self, rel: &mut LogicalPlan) {
        if !matches!(rel, LogicalPlan::SetOp(_)) {
            return deep(|| rel.inputs_mut(&mut |input| self.find_writes(input)));
        }

        if rel.writes() {
            self.each_write(rel);
            self.next_cte -= 1;
            self.ctes.extend(share_join(rel, self.next_cte, self.metas));
        }
        if !self.ctes.is_empty() {
            let ctes = std::mem::take(&mut self.ctes);
            *rel = LogicalPlan::With { ctes, body: Box::new(rel.take()) };
        }
    }

    fn each_write(&mut self, rel: &mut LogicalPlan) {
        if matches!(rel, LogicalPlan::SetOp(_)) {
            return deep(|| rel.inputs_mut(&mut |input| self.each_write(input)));
        }
        self.used.clear();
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
            return self.replace(rel, false);
        }

        rel.own_exprs_mut(&mut |expr| {
            expr.subqueries_mut(&mut |sub| {
                self.replace(
                    &mut sub.rel,
                    matches!(sub.kind, SubqueryKind::Scalar | SubqueryKind::Array),
                )
            })
        });
        deep(|| rel.inputs_mut(&mut |input| self.within_write(input)));
    }

    fn replace(&mut self, rel: &mut LogicalPlan, is_value: bool) {
        if (is_pure(rel) && !is_value && !is_computed_whole(rel)) || !rel.free_columns().is_empty()
        {
            return;
        }

        let columns = rel.columns();
        let is_copy = |cte: &Cte| !self.used.contains(&cte.cte) && same_query(&cte.rel, rel);
        let known = self.ctes.iter().position(is_copy);
        let at = known.unwrap_or_else(|| {
            self.next_cte -= 1;
            let name = format!("subquery_{}", usize::MAX - self.next_cte);
            self.ctes.push(Cte {
                cte: self.next_cte,
                name,
                rel: rel.take(),
                columns: columns.clone(),
                is_materialized: true,
            });
            self.ctes.len() - 1
        });

        let cte = &self.ctes[at];
        self.used.insert(cte.cte);
        let columns = columns.into_iter().zip(0..).collect();
        *rel = LogicalPlan::CteRef {
            cte: cte.cte,
            name: cte.name.clone(),
            columns,
            rows: None,
            group: None,
        };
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
