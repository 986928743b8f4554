//! Walks over expressions and plans: visiting, rewriting, free columns.

use super::expr::{Callee, ColId, Expr, ExprKind, Subquery, SubqueryKind};
use functions::Function;
use functions::postgres::cast_calls;
use std::collections::BTreeSet;
use types::Datum;

/// Stack that every step finds. Copies and drops take a whole tree at once: 3.6 kB for each of the 8,000 levels that the
/// grammar accepts.
const STACK_LEFT: usize = 32 << 20;
/// Size of a fresh segment. Only what is used of it takes memory.
const STACK_MORE: usize = 64 << 20;

/// Runs a recursive step with enough stack.
pub fn deep<R>(step: impl FnOnce() -> R) -> R {
    stacker::maybe_grow(STACK_LEFT, STACK_MORE, step)
}

/// Whether a step would need a fresh segment here.
pub(crate) fn is_deep() -> bool {
    stacker::remaining_stack().is_none_or(|left| left < STACK_LEFT)
}

/// A walk over the direct operands of an expression: `children` reads them, `children_mut` changes them.
macro_rules! walk_over_children {
    ($name:ident, $iter:ident $(, $mut:tt)?) => {
        /// Calls `f` on every direct operand. Of a subquery that is the condition, not the query.
        pub fn $name<'a>(&'a $($mut)? self, f: &mut dyn FnMut(&'a $($mut)? Expr)) {
            match &$($mut)? self.kind {
                ExprKind::Const(_)
                | ExprKind::Param(_)
                | ExprKind::Column(..)
                | ExprKind::Slot(_)
                | ExprKind::Outer(_) => {}
                ExprKind::Call(_, args)
                | ExprKind::And(args)
                | ExprKind::Or(args)
                | ExprKind::Coalesce(args)
                | ExprKind::Extreme(_, args)
                | ExprKind::Array(args, _)
                | ExprKind::Host(_, args)
                | ExprKind::Awaited { args, .. }
                | ExprKind::Row(_, args) => args.$iter().for_each(f),
                ExprKind::Distinct { args, .. } | ExprKind::NullIf(_, args) => {
                    args.$iter().for_each(f);
                }
                ExprKind::Cast { arg, .. }
                | ExprKind::Not(arg)
                | ExprKind::IsNull(arg, _)
                | ExprKind::IsBool { arg, .. }
                | ExprKind::Field(arg, _) => f(arg),
                ExprKind::Case { whens, otherwise } => {
                    for (when, then) in whens {
                        f(when);
                        f(then);
                    }
                    otherwise.$iter().for_each(|e| f(e));
                }
                ExprKind::AnyAll { arg, array, .. } => {
                    f(arg);
                    f(array);
                }
                ExprKind::InList { arg, list, .. } => {
                    f(arg);
                    list.$iter().for_each(f);
                }
                ExprKind::Subscript(arg, indexes) => {
                    f(arg);
                    indexes.$iter().for_each(f);
                }
                // The plan of a subquery is no operand: `visit` and `rewrite` enter it on their own.
                ExprKind::Subquery(sub) => match &$($mut)? sub.kind {
                    SubqueryKind::Any(test) | SubqueryKind::All(test) => f(test),
                    // `otherwise` is the value where no row passes the test.
                    SubqueryKind::Match { test, otherwise } => {
                        f(test);
                        f(otherwise);
                    }
                    _ => {}
                },
            }
        }
    };
}

impl Expr {
    /// True for the constant TRUE.
    pub fn is_true_const(&self) -> bool {
        matches!(self.kind, ExprKind::Const(Datum::Bool(true)))
    }

    walk_over_children!(children, iter);
    walk_over_children!(children_mut, iter_mut, mut);

    /// Calls `f` on this expression and all below it, subqueries included.
    pub fn visit(&self, f: &mut dyn FnMut(&Expr)) {
        deep(|| {
            f(self);
            self.children(&mut |child| child.visit(f));
            if let ExprKind::Subquery(sub) = &self.kind {
                sub.rel.visit_exprs(f);
            }
        });
    }

    /// Calls `f` on all below this expression, subqueries included, then on itself.
    pub fn rewrite(&mut self, f: &mut dyn FnMut(&mut Expr)) {
        deep(|| {
            self.children_mut(&mut |child| child.rewrite(f));
            if let ExprKind::Subquery(sub) = &mut self.kind {
                sub.rel.rewrite_exprs(f);
            }
            f(self);
        });
    }

    /// Columns that the expression uses and that its own subqueries do not produce.
    pub fn free_columns(&self, out: &mut BTreeSet<ColId>) {
        deep(|| {
            if let ExprKind::Column(id, _) = self.kind {
                out.insert(id);
            }

            // A subquery refers to columns of the queries around it and to its own. Only the first
            // are free.
            if let ExprKind::Subquery(sub) = &self.kind {
                let mut inner = sub.rel.free_columns();
                self.children(&mut |child| child.free_columns(&mut inner));
                let own: BTreeSet<ColId> = sub.columns.iter().copied().collect();
                out.extend(inner.difference(&own));
            } else {
                self.children(&mut |child| child.free_columns(out));
            }
        });
    }

    /// The columns the expression uses.
    pub fn columns(&self) -> BTreeSet<ColId> {
        let mut out = BTreeSet::new();
        self.free_columns(&mut out);
        out
    }

    /// True when any part satisfies the test; queries inside subqueries count too.
    pub fn any(&self, test: &dyn Fn(&Expr) -> bool) -> bool {
        let mut found = false;
        self.visit(&mut |e| found |= test(e));
        found
    }

    /// True when its value cannot be computed from the row alone: a subquery or a call into the
    /// session is inside.
    pub fn waits(&self) -> bool {
        self.any(&|e| matches!(e.kind, ExprKind::Subquery(_) | ExprKind::Host(..)))
    }

    /// The same, but not for subqueries that depend on no row: they run once.
    pub fn waits_for_each_row(&self) -> bool {
        self.any(&|e| match &e.kind {
            ExprKind::Subquery(sub) => !is_same_for_all_rows(sub),
            // A function of the session may give another value for each row.
            ExprKind::Host(..) => true,
            _ => false,
        })
    }

    /// How many functions and operators a row costs, as PostgreSQL counts them. What is tested against
    /// a list is compared with half of it.
    pub fn price(&self) -> usize {
        let mut sum = 0;
        self.visit(&mut |e| sum += own_price(e));
        sum
    }

    /// True when a subquery is inside.
    pub fn has_subquery(&self) -> bool {
        self.any(&|e| matches!(e.kind, ExprKind::Subquery(_)))
    }
}

/// True for a subquery that gives one value, which depends on no row around it.
fn is_same_for_all_rows(sub: &Subquery) -> bool {
    let is_value = matches!(sub.kind, SubqueryKind::Scalar | SubqueryKind::Exists);
    is_value && sub.rel.free_columns().is_empty()
}

/// The price of one node, without its operands.
fn own_price(expr: &Expr) -> usize {
    match &expr.kind {
        ExprKind::Call(Callee::Function(function), _) => price_of(function),
        // `current_date` is a single call in PostgreSQL.
        ExprKind::Cast { arg, .. } if is_now(arg) => 0,
        ExprKind::Cast { arg, .. } => cast_calls(arg.ty, expr.ty),
        ExprKind::Call(..)
        | ExprKind::Distinct { .. }
        | ExprKind::NullIf(..)
        | ExprKind::Extreme(..) => 1,
        ExprKind::InList { list, .. } => list.len().div_ceil(2),
        // PostgreSQL expects ten elements in an array that it does not know.
        ExprKind::AnyAll { .. } => 5,
        _ => 0,
    }
}

fn is_now(expr: &Expr) -> bool {
    matches!(&expr.kind, ExprKind::Call(Callee::Function(function), _) if function.name == "now")
}

/// `procost`; functions that PostgreSQL has not cost as much as most others.
fn price_of(function: &Function) -> usize {
    let declared = function.proc.and_then(|proc| proc.declared.cost.parse().ok());
    declared.unwrap_or(1)
}
