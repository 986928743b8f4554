//! The functions in an output of a view or subquery need EXECUTE only if that output is read. The planner leaves out
//! all others, as PostgreSQL's does.

use crate::Binder;
use functions::Volatility;
use plan::expr::{ColId, Expr, ExprKind, SubqueryKind};
use plan::logical::{Cte, LogicalPlan};
use plan::volatility::has_effect;
use plan::walk::deep;
use schema::Oid;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
struct Liveness {
    /// For each computed column whether it may run. A plan may have several copies of one.
    computed: BTreeMap<ColId, bool>,
    /// For each WITH query the places of the columns that each of its readers reads.
    readers: BTreeMap<usize, Vec<Vec<usize>>>,
    /// No WITH query can be too deep to be inlined.
    is_small: bool,
}

impl Binder<'_> {
    /// Notes the functions of an output whose expression stands nowhere else in the plan.
    pub(crate) fn note_called_for(&mut self, output: ColId, functions: Vec<Oid>) {
        // It counts as it is declared, also if its body was inlined.
        let catalog = self.context.catalog;
        let mut of_users = functions.iter().filter(|oid| **oid > types::BUILT_IN_MAX);
        let is_volatile = |oid: &Oid| {
            catalog.function(*oid).is_some_and(|own| own.volatility == Volatility::Volatile)
        };

        if of_users.any(is_volatile) {
            functions.into_iter().for_each(|function| self.note_called(function));
        } else if !functions.is_empty() {
            self.accesses.get_mut().of_outputs.push((output, functions));
        }
    }

    /// Forgets the functions of outputs that the finished plan is sure not to compute.
    pub(crate) fn forget_unread(&mut self, rel: &LogicalPlan) {
        let outputs = &mut self.accesses.get_mut().of_outputs;
        if !outputs.is_empty() {
            // Partitions add a few levels later.
            let is_small = operators(rel) <= Cte::INLINED_LEVELS_MAX / 2;
            let mut found = Liveness { is_small, ..Liveness::default() };
            found.visit(rel, &rel.column_set(), true);
            outputs.retain(|(output, _)| found.computed.get(output) != Some(&false));
        }
    }
}

impl Liveness {
    /// `read`: the columns that are read above. `runs`: false within an expression that is left out.
    fn visit(&mut self, rel: &LogicalPlan, read: &BTreeSet<ColId>, runs: bool) {
        let mut below = BTreeSet::new();
        match rel {
            LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
                if matches!(rel, LogicalPlan::Extend { .. }) {
                    below.clone_from(read);
                }
                for (column, expr) in exprs {
                    let is_computed = runs && (read.contains(column) || has_effect(expr));
                    *self.computed.entry(*column).or_default() |= is_computed;
                    self.visit_subqueries(expr, is_computed);
                    if is_computed {
                        expr.free_columns(&mut below);
                    }
                }
            }
            LogicalPlan::SetOp(op) if op.is_union_all() => {
                let sides = op.left_columns.iter().zip(&op.right_columns);
                let wanted = op.columns.iter().zip(sides).filter(|(own, _)| read.contains(own));
                below.extend(wanted.flat_map(|(_, (left, right))| [*left, *right]));
            }
            LogicalPlan::With { ctes, body } => return self.visit_with(ctes, body, read, runs),
            LogicalPlan::CteRef { cte, columns, .. } => {
                let places = columns.iter().filter(|(id, _)| read.contains(id)).map(|(_, at)| *at);
                self.readers.entry(*cte).or_default().push(places.collect());
            }
            LogicalPlan::Recursive(_) => {
                // What it reads is computed once, like a query with a further reader.
                rel.visit(&mut |own| {
                    if let LogicalPlan::CteRef { cte, .. } = own {
                        self.readers.entry(*cte).or_default().push(Vec::new());
                    }
                });
                below = rel.read_below(read);
            }
            LogicalPlan::Aggregate(aggregation) => {
                for (column, call) in &aggregation.calls {
                    self.note_call(*column, read, call.exprs(), runs);
                }
                below = rel.read_below(read);
                rel.own_exprs(&mut |expr| self.visit_subqueries(expr, runs));
            }
            LogicalPlan::Window { calls, .. } => {
                for call in calls {
                    self.note_call(call.column, read, call.operands(), runs);
                }
                below.clone_from(read);
                rel.own_exprs(&mut |expr| {
                    expr.free_columns(&mut below);
                    self.visit_subqueries(expr, runs);
                });
            }
            _ => {
                below = rel.read_below(read);
                rel.own_exprs(&mut |expr| self.visit_subqueries(expr, runs));
            }
        }
        rel.inputs(&mut |input| deep(|| self.visit(input, &below, runs)));
    }

    /// An aggregate or a window function.
    fn note_call<'e>(
        &mut self,
        column: ColId,
        read: &BTreeSet<ColId>,
        mut operands: impl Iterator<Item = &'e Expr>,
        runs: bool,
    ) {
        let is_kept =
            read.contains(&column) || operands.any(|own| own.has_volatile() || has_effect(own));
        *self.computed.entry(column).or_default() |= runs && is_kept;
    }

    /// A query that the planner puts in the place of its only reader computes what that reads.
    fn visit_with(&mut self, ctes: &[Cte], body: &LogicalPlan, read: &BTreeSet<ColId>, runs: bool) {
        deep(|| self.visit(body, read, runs));
        for cte in ctes.iter().rev() {
            let read = match self.readers.remove(&cte.cte).as_deref() {
                Some([only]) if self.is_small && cte.may_be_inlined() => {
                    only.iter().map(|at| cte.columns[*at]).collect()
                }
                _ => cte.rel.column_set(),
            };
            deep(|| self.visit(&cte.rel, &read, runs));
        }
    }

    fn visit_subqueries(&mut self, expr: &Expr, runs: bool) {
        if let ExprKind::Subquery(sub) = &expr.kind {
            let read = match sub.kind {
                SubqueryKind::Exists => BTreeSet::new(),
                _ => sub.rel.column_set(),
            };
            self.visit(&sub.rel, &read, runs);
        }
        expr.children(&mut |operand| deep(|| self.visit_subqueries(operand, runs)));
    }
}

/// How many operators a plan has, with those of its subqueries.
fn operators(rel: &LogicalPlan) -> usize {
    let mut count = 0;
    rel.visit(&mut |_| count += 1);
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Subquery(sub) = &expr.kind {
            sub.rel.visit(&mut |_| count += 1);
        }
    });
    count
}
