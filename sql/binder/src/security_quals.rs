//! Security quals: the conditions of policies are put in front of the rows that they are about, once a
//! statement is bound.

use crate::Binder;
use crate::make::oid_constant;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::walk::deep;

/// A condition on the rows of one table reference.
#[derive(Clone, Debug)]
pub(crate) struct SecurityQual {
    /// The first column of the reference.
    pub(crate) column: ColId,
    pub(crate) condition: Expr,
    /// What the condition reads in place of `tableoid`, until the rows are known.
    pub(crate) holder: Option<ColId>,
    /// Its rows come from several tables.
    pub(crate) is_append: bool,
}

impl SecurityQual {
    fn set_holder(&mut self, value: &Expr) {
        let Some(holder) = self.holder.take() else { return };
        self.condition.rewrite(&mut |part| {
            if matches!(part.kind, ExprKind::Column(id, _) if id == holder) {
                part.clone_from(value);
            }
        });
    }
}

impl Binder<'_> {
    /// Puts the conditions that were noted in front of the rows that they are about.
    pub(crate) fn add_security_quals(&mut self, rel: &mut LogicalPlan) {
        let mut security_quals = std::mem::take(&mut self.accesses.get_mut().security_quals);
        for guard in security_quals.iter_mut().filter(|guard| guard.is_append) {
            if let Some(told) = self.holder_of(guard.column) {
                guard.set_holder(&self.column_expr(told));
            }
        }
        if !security_quals.is_empty() {
            add_security_quals(rel, &security_quals);
        }
    }
}

fn add_security_quals(rel: &mut LogicalPlan, security_quals: &[SecurityQual]) {
    deep(|| {
        rel.own_exprs_mut(&mut |expr| add_to_subqueries(expr, security_quals));
        rel.inputs_mut(&mut |input| add_security_quals(input, security_quals));
        let (first, is_append) = match rel {
            LogicalPlan::Get(get) => (get.columns.first().map(|(column, _)| *column), false),
            LogicalPlan::SetOp(op) => (op.columns.first().copied(), true),
            LogicalPlan::Project { exprs, .. } => (exprs.first().map(|(column, _)| *column), true),
            _ => return,
        };

        let is_here =
            |guard: &&SecurityQual| (Some(guard.column), guard.is_append) == (first, is_append);
        let found = security_quals.iter().filter(is_here);
        let condition = |guard: &SecurityQual| {
            let mut guard = guard.clone();
            if let LogicalPlan::Get(get) = &*rel {
                guard.set_holder(&oid_constant(get.table.oid));
            }
            guard.condition
        };
        let mut conditions: Vec<Expr> = found.map(condition).collect();
        if conditions.is_empty() {
            return;
        }

        // The conditions may read guarded tables themselves.
        conditions.iter_mut().for_each(|condition| add_to_subqueries(condition, security_quals));
        let input = std::mem::replace(rel, LogicalPlan::Unit).filter(Expr::and(conditions));

        // Conditions from outside must not see the rows that the policies hide.
        *rel = LogicalPlan::Barrier { input: Box::new(input) };
    });
}

fn add_to_subqueries(expr: &mut Expr, security_quals: &[SecurityQual]) {
    deep(|| {
        expr.children_mut(&mut |child| add_to_subqueries(child, security_quals));
        if let ExprKind::Subquery(sub) = &mut expr.kind {
            add_security_quals(&mut sub.rel, security_quals);
        }
    });
}
