//! The functions in an output of a view or subquery need EXECUTE only if that output is read. The planner leaves out
//! all others, as PostgreSQL's does.

use crate::Binder;
use functions::Volatility;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::volatility::has_effect;
use plan::walk::deep;
use schema::Oid;
use std::collections::{BTreeMap, BTreeSet};

/// For each computed column of a plan whether it may run. A plan may have several copies of one.
#[derive(Default)]
struct Liveness(BTreeMap<ColId, bool>);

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
            let mut found = Liveness::default();
            found.visit(rel, &rel.column_set(), true);
            outputs.retain(|(output, _)| found.0.get(output) != Some(&false));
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
                    *self.0.entry(*column).or_default() |= is_computed;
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
            LogicalPlan::Window { .. } => {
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

    fn visit_subqueries(&mut self, expr: &Expr, runs: bool) {
        if let ExprKind::Subquery(sub) = &expr.kind {
            self.visit(&sub.rel, &sub.rel.column_set(), runs);
        }
        expr.children(&mut |operand| deep(|| self.visit_subqueries(operand, runs)));
    }
}
