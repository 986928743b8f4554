//! WITH queries that are read once and have no effects are put in place of their name, where
//! conditions reach them; those that are not read are dropped.
//!
//! ```text
//! WITH o AS (SELECT * FROM orders) SELECT * FROM o WHERE id = 5      SELECT * FROM orders WHERE id = 5
//! ```
//!
//! It does not hold for a query that is read twice (it is computed once), that writes or calls something
//! volatile, or that refers to itself, nor for the first ones of a very long chain.

use super::estimate::{UNKNOWN_CTE_ROWS, estimate, is_analyzed};
use plan::ColumnMeta;
use plan::expr::{Expr, ExprKind};
use plan::logical::{Cte, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::{deep, each_rel};
use std::collections::{BTreeMap, BTreeSet};

/// Queries that move make a plan no deeper than so many operators: each of them runs inside of the one above it.
const LEVELS_MAX: usize = 1000;

/// Inlines throughout a plan.
pub(super) fn inline(mut rel: LogicalPlan, metas: &[ColumnMeta]) -> LogicalPlan {
    each_rel(&mut rel, &mut |rel| {
        if let LogicalPlan::With { ctes, body } = rel {
            *rel = inline_here(std::mem::take(ctes), body.take(), metas);
        }
    });
    rel
}

fn inline_here(ctes: Vec<Cte>, mut body: LogicalPlan, metas: &[ColumnMeta]) -> LogicalPlan {
    let mut reads = Reads::default();
    reads.add(&body, 0);
    let (mut kept, mut moved) = (Vec::new(), BTreeMap::new());

    // Later queries may read earlier ones: go from the last to the first.
    for cte in ctes.into_iter().rev() {
        let read = reads.of(cte.cte);

        // A query that writes runs even if nothing reads it.
        if read.count == 0 && is_pure(&cte.rel) {
            continue;
        }

        // A recursive query reads itself, so it needs its name. Conditions do not enter a materialized one.
        let can_move = read.count == 1
            && !cte.is_materialized
            && !matches!(cte.rel, LogicalPlan::Recursive(_))
            && is_pure(&cte.rel);
        if can_move && read.level + levels(&cte.rel) <= LEVELS_MAX {
            reads.add(&cte.rel, read.level);
            moved.insert(cte.cte, cte);
        } else {
            reads.add(&cte.rel, 0);
            kept.push(cte);
        }
    }

    replace(&mut body, &mut moved, metas);
    kept.iter_mut().for_each(|cte: &mut Cte| replace(&mut cte.rel, &mut moved, metas));

    if kept.is_empty() {
        return body;
    }
    kept.reverse();
    LogicalPlan::With { ctes: kept, body: Box::new(body) }
}

/// Puts queries in place of their names.
fn replace(rel: &mut LogicalPlan, moved: &mut BTreeMap<usize, Cte>, metas: &[ColumnMeta]) {
    each_rel(rel, &mut |r| {
        let LogicalPlan::CteRef { cte, columns, .. } = r else { return };
        let Some(mut found) = moved.remove(&*cte) else { return };

        // It may read others that move as well.
        replace(&mut found.rel, moved, metas);

        // The reader has its own numbers for the columns.
        let column = |at: usize| {
            let id = found.columns[at];
            Expr::column(id, metas[id.0 as usize].ty)
        };
        let exprs = columns.iter().map(|(id, at)| (*id, column(*at))).collect();
        *r = LogicalPlan::Project { input: Box::new(found.rel), exprs };
    });
}

/// Estimates would overflow in a chain of queries that each join the one before to itself.
const ROWS_MAX: f64 = 1e12;

/// Tells the references to WITH queries how many rows to expect. `sizes`: of the queries around the plan.
pub(super) fn note_sizes(rel: &mut LogicalPlan, sizes: &mut BTreeMap<usize, f64>) {
    deep(|| match rel {
        LogicalPlan::CteRef { cte, rows, .. } => *rows = sizes.get(&*cte).copied().or(*rows),
        LogicalPlan::With { ctes, body } => {
            for cte in ctes {
                note_sizes(&mut cte.rel, sizes);

                // A mere guess must not make a join give up its index. The number of rounds is one, too.
                let most = if is_analyzed(&cte.rel) { ROWS_MAX } else { UNKNOWN_CTE_ROWS };
                if !matches!(cte.rel, LogicalPlan::Recursive(_)) {
                    sizes.insert(cte.cte, estimate(&cte.rel).min(most).max(1.0));
                }
            }
            note_sizes(body, sizes);
        }
        _ => {
            if !sizes.is_empty() {
                rel.own_exprs_mut(&mut |expr| {
                    expr.subqueries_mut(&mut |sub| note_sizes(&mut sub.rel, sizes))
                });
            }
            rel.inputs_mut(&mut |input| note_sizes(input, sizes));
        }
    });
}

// Where WITH queries are read.

/// The places by the numbers of the queries.
#[derive(Default)]
pub(super) struct Reads(BTreeMap<usize, Read>);

/// How a query is read.
#[derive(Clone, Copy, Default)]
pub(super) struct Read {
    pub(super) count: usize,
    /// How many operators stand above the place that was found last.
    pub(super) level: usize,
}

impl Reads {
    pub(super) fn of(&self, cte: usize) -> Read {
        self.0.get(&cte).copied().unwrap_or_default()
    }

    /// Adds what a plan reads that stands below so many operators.
    fn add(&mut self, rel: &LogicalPlan, level: usize) {
        deep(|| {
            match rel {
                LogicalPlan::CteRef { cte, .. } => {
                    let read = self.0.entry(*cte).or_default();
                    *read = Read { count: read.count + 1, level };
                }
                // A reference that runs again and again is worth computing once.
                LogicalPlan::Recursive(_) => {
                    for cte in mentioned(rel) {
                        self.0.entry(cte).or_default().count += 1;
                    }
                }
                _ => {}
            }

            rel.own_exprs(&mut |expr| self.add_of(expr, level + 1));
            rel.inputs(&mut |input| self.add(input, level + 1));
        });
    }

    /// The same for the subqueries of an expression.
    fn add_of(&mut self, expr: &Expr, level: usize) {
        deep(|| {
            expr.children(&mut |child| self.add_of(child, level));
            if let ExprKind::Subquery(sub) = &expr.kind {
                self.add(&sub.rel, level);
            }
        });
    }
}

fn mentioned(rel: &LogicalPlan) -> BTreeSet<usize> {
    let mut found = BTreeSet::new();
    rel.visit(&mut |rel| {
        if let LogicalPlan::CteRef { cte, .. } = rel {
            found.insert(*cte);
        }
    });
    found
}

/// How many operators of a plan stand one above the other.
fn levels(rel: &LogicalPlan) -> usize {
    deep(|| {
        let mut below = 0;
        rel.inputs(&mut |input| below = below.max(levels(input)));
        below + 1
    })
}
