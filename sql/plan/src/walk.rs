//! Walks over expressions and plans: visiting, rewriting, free columns.

use crate::expr::{Callee, ColId, Expr, ExprKind, Subquery, SubqueryKind};
use crate::logical::{Conflict, FrameBound, LogicalPlan, MergeAction, MergePolicies};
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
pub fn is_deep() -> bool {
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

// Walks over the operators of a logical plan, and the expressions in them.

/// A walk over the inputs of an operator: `inputs` reads them, `inputs_mut` changes them.
macro_rules! walk_over_inputs {
    ($name:ident, $iter:ident $(, $mut:tt)?) => {
        /// Calls `f` on every input.
        pub fn $name<'a>(&'a $($mut)? self, f: &mut dyn FnMut(&'a $($mut)? LogicalPlan)) {
            match self {
                LogicalPlan::Unit
                | LogicalPlan::Get(_)
                | LogicalPlan::Rows(_)
                | LogicalPlan::Values { .. }
                | LogicalPlan::Function(_)
                | LogicalPlan::CteRef { .. } => {}
                LogicalPlan::Filter { input, .. }
                | LogicalPlan::Project { input, .. }
                | LogicalPlan::Extend { input, .. }
                | LogicalPlan::Window { input, .. }
                | LogicalPlan::ProjectSet { input, .. }
                | LogicalPlan::Sort { input, .. }
                | LogicalPlan::Limit { input, .. }
                | LogicalPlan::Barrier { input }
                | LogicalPlan::Distinct { input, .. }
                | LogicalPlan::Lock { input, .. } => f(input),
                LogicalPlan::Aggregate(a) => f(&$($mut)? a.input),
                LogicalPlan::Join { left, right, .. } => {
                    f(left);
                    f(right);
                }
                LogicalPlan::SetOp(op) => {
                    f(&$($mut)? op.left);
                    f(&$($mut)? op.right);
                }
                LogicalPlan::Recursive(r) => {
                    f(&$($mut)? r.base);
                    f(&$($mut)? r.step);
                }
                // The body reads the WITH queries through `CteRef`, which has no input, so they are
                // entered here.
                LogicalPlan::With { ctes, body } => {
                    ctes.$iter().for_each(|cte| f(&$($mut)? cte.rel));
                    f(body);
                }
                LogicalPlan::Steps { steps, .. } => steps.$iter().for_each(f),
                LogicalPlan::Insert(i) => f(&$($mut)? i.input),
                LogicalPlan::Update(u) => f(&$($mut)? u.input),
                LogicalPlan::Delete(d) => f(&$($mut)? d.input),
                LogicalPlan::Merge(m) => f(&$($mut)? m.input),
                LogicalPlan::InheritedWrite(s) => f(&$($mut)? s.input),
            }
        }
    };
}

/// A walk over the expressions of an operator: `own_exprs` reads them, `own_exprs_mut` changes them.
/// `$of_write` has those of the operators that write.
macro_rules! walk_over_exprs {
    ($name:ident, $of_write:ident, $iter:ident $(, $mut:tt)?) => {
        /// Calls `f` on the expressions of this operator itself.
        pub fn $name<'a>(&'a $($mut)? self, f: &mut dyn FnMut(&'a $($mut)? Expr)) {
            match self {
                LogicalPlan::Unit
                | LogicalPlan::Get(_)
                | LogicalPlan::Rows(_)
                | LogicalPlan::CteRef { .. }
                | LogicalPlan::Distinct { .. }
                | LogicalPlan::Barrier { .. }
                | LogicalPlan::SetOp(_)
                | LogicalPlan::Recursive(_)
                | LogicalPlan::Lock { .. }
                | LogicalPlan::Steps { .. }
                | LogicalPlan::With { .. } => {}
                LogicalPlan::Values { rows, .. } => rows.$iter().flatten().for_each(f),
                LogicalPlan::Function(scan) => scan.args.$iter().for_each(f),
                LogicalPlan::Filter { predicate, .. } => f(predicate),
                LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
                    exprs.$iter().for_each(|(_, e)| f(e));
                }
                LogicalPlan::Aggregate(a) => {
                    a.groups.$iter().for_each(|(_, e)| f(e));
                    for (_, call) in &$($mut)? a.calls {
                        call.args.$iter().for_each(&mut *f);
                        call.order.$iter().for_each(|k| f(&$($mut)? k.expr));
                        call.filter.$iter().for_each(&mut *f);
                    }
                }
                LogicalPlan::Window { calls, .. } => {
                    for call in calls {
                        call.args.$iter().for_each(&mut *f);
                        call.partition.$iter().for_each(&mut *f);
                        call.filter.$iter().for_each(&mut *f);
                        call.order.$iter().for_each(|k| f(&$($mut)? k.expr));
                        for bound in [&$($mut)? call.frame.start, &$($mut)? call.frame.end] {
                            // The offset of `ROWS 5 PRECEDING` is an expression too.
                            if let FrameBound::Preceding(e) | FrameBound::Following(e) = bound {
                                f(e);
                            }
                        }
                    }
                }
                LogicalPlan::ProjectSet { calls, .. } => {
                    calls.$iter().flat_map(|(_, _, args)| args).for_each(f);
                }
                LogicalPlan::Join { on, .. } => f(on),
                LogicalPlan::Sort { keys, .. } => keys.$iter().for_each(|k| f(&$($mut)? k.expr)),
                LogicalPlan::Limit { limit, offset, .. } => limit.$iter().chain(offset).for_each(f),
                LogicalPlan::Insert(_)
                | LogicalPlan::Update(_)
                | LogicalPlan::Delete(_)
                | LogicalPlan::Merge(_)
                | LogicalPlan::InheritedWrite(_) => self.$of_write(f),
            }
        }

        /// ON CONFLICT and the checks of the target belong to the write itself: they have no
        /// operator of their own.
        fn $of_write<'a>(&'a $($mut)? self, f: &mut dyn FnMut(&'a $($mut)? Expr)) {
            // DELETE computes nothing: its conditions belong to the input.
            let target = match self {
                LogicalPlan::Insert(i) => {
                    i.values.$iter().for_each(&mut *f);
                    if let Some(Conflict { update: Some(update), .. }) = &$($mut)? i.conflict {
                        update.assignments.$iter().for_each(|(_, e)| f(e));
                        update.filter.$iter().for_each(&mut *f);
                        update.old_policies.$iter().for_each(|check| f(&$($mut)? check.condition));
                        update.new_policies.$iter().for_each(|check| f(&$($mut)? check.condition));
                    }
                    &$($mut)? i.target
                }
                LogicalPlan::Update(u) => {
                    u.assignments.$iter().for_each(|(_, e)| f(e));
                    &$($mut)? u.target
                }
                LogicalPlan::Merge(m) => {
                    for when in &$($mut)? m.clauses {
                        when.condition.$iter().for_each(&mut *f);
                        match &$($mut)? when.action {
                            MergeAction::Nothing | MergeAction::Delete => {}
                            MergeAction::Update(changes) => {
                                changes.$iter().for_each(|(_, e)| f(e));
                            }
                            MergeAction::Insert(values) => values.$iter().for_each(&mut *f),
                        }
                    }
                    let MergePolicies { updated, deleted, changed, inserted } =
                        &$($mut)? m.policies;
                    for policies in [updated, deleted, changed, inserted] {
                        policies.$iter().for_each(|check| f(&$($mut)? check.condition));
                    }
                    &$($mut)? m.target
                }
                LogicalPlan::InheritedWrite(s) => &$($mut)? s.target,
                _ => return,
            };

            target.generated.$iter().for_each(|(_, e)| f(e));
            target.checks.$iter().for_each(|(_, e)| f(e));
            target.view_checks.$iter().for_each(|(_, e)| f(e));
            target.policy_checks.$iter().for_each(|check| f(&$($mut)? check.condition));
            target.predicates.$iter().for_each(|(_, e)| f(e));
            let triggers = target.triggers.$iter().flat_map(|triggers| &$($mut)? triggers.list);
            triggers.for_each(|(_, condition)| condition.$iter().for_each(&mut *f));
        }
    };
}

impl LogicalPlan {
    walk_over_inputs!(inputs, iter);
    walk_over_inputs!(inputs_mut, iter_mut, mut);
    walk_over_exprs!(own_exprs, exprs_of_write, iter);
    walk_over_exprs!(own_exprs_mut, exprs_of_write_mut, iter_mut, mut);

    /// Calls `f` on every expression of the whole tree, subqueries included.
    pub fn visit_exprs(&self, f: &mut dyn FnMut(&Expr)) {
        deep(|| {
            self.own_exprs(&mut |e| e.visit(f));
            self.inputs(&mut |input| input.visit_exprs(f));
        });
    }

    /// Calls `f` on every expression of the whole tree, operands first.
    pub fn rewrite_exprs(&mut self, f: &mut dyn FnMut(&mut Expr)) {
        deep(|| {
            self.own_exprs_mut(&mut |e| e.rewrite(f));
            self.inputs_mut(&mut |input| input.rewrite_exprs(f));
        });
    }

    /// Calls `f` on every operator of the tree; subqueries in expressions are not entered.
    pub fn visit(&self, f: &mut dyn FnMut(&LogicalPlan)) {
        deep(|| {
            f(self);
            self.inputs(&mut |input| input.visit(f));
        });
    }

    /// Columns used in the tree that nothing in it produces.
    pub fn free_columns(&self) -> BTreeSet<ColId> {
        let mut used = BTreeSet::new();
        let mut made = BTreeSet::new();
        self.collect(&mut used, &mut made);
        used.difference(&made).copied().collect()
    }

    /// The columns of its inputs that an operator reads or passes on, if these of its own are read.
    pub fn read_below(&self, read: &BTreeSet<ColId>) -> BTreeSet<ColId> {
        let mut below = match self {
            LogicalPlan::Project { .. } | LogicalPlan::Aggregate(_) => BTreeSet::new(),
            LogicalPlan::Filter { .. }
            | LogicalPlan::Extend { .. }
            | LogicalPlan::Barrier { .. }
            | LogicalPlan::Join { .. }
            | LogicalPlan::Sort { .. }
            | LogicalPlan::Limit { .. } => read.clone(),
            // The others compare rows, or write them.
            _ => {
                let mut all = BTreeSet::new();
                self.inputs(&mut |input| all.extend(input.columns()));
                all
            }
        };

        self.own_exprs(&mut |e| e.free_columns(&mut below));
        if let LogicalPlan::Join { right, lateral: true, .. } = self {
            below.extend(right.free_columns());
        }
        below
    }

    fn collect(&self, used: &mut BTreeSet<ColId>, made: &mut BTreeSet<ColId>) {
        deep(|| {
            self.own_exprs(&mut |e| e.free_columns(used));
            self.inputs(&mut |input| input.collect(used, made));
            made.extend(self.columns());

            // ON CONFLICT reads the existing row and `excluded` through columns that no input
            // produces.
            if let LogicalPlan::Insert(insert) = self
                && let Some(update) = insert.conflict.as_ref().and_then(|c| c.update.as_ref())
            {
                made.extend(
                    update
                        .old
                        .iter()
                        .chain(&update.excluded)
                        .chain([&update.stamp, &update.holder]),
                );
            }
        });
    }
}

/// Calls `f` on every operator of the plan, inputs first, subqueries in expressions included.
pub fn each_rel(rel: &mut LogicalPlan, f: &mut dyn FnMut(&mut LogicalPlan)) {
    deep(|| {
        rel.own_exprs_mut(&mut |e| each_rel_in(e, f));
        rel.inputs_mut(&mut |input| each_rel(input, f));
        f(rel);
    });
}

fn each_rel_in(expr: &mut Expr, f: &mut dyn FnMut(&mut LogicalPlan)) {
    expr.subqueries_mut(&mut |sub| each_rel(&mut sub.rel, f));
}
