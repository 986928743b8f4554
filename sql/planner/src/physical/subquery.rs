//! Subqueries in expressions: a plan of their own, and what they need of the row around them.

use super::equality::{hash_keys, is_hashable};
use super::{NeededColumns, PhysicalPlanner};
use functions::postgres::is_hashable_operator;
use plan::expr::{ColId, Expr, ExprKind, Subquery, SubqueryKind};
use plan::logical::LogicalPlan;
use plan::physical::{Awaited, Op, PhysicalPlan, SubPlan, SubPlanKind, Test};
use plan::volatility::{is_pure, is_volatile};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

/// An argument of a subquery: the column under which the subquery knows it, and its value.
type Argument = (ColId, Expr);

impl PhysicalPlanner<'_> {
    /// Replaces a subquery by a reference to its plan.
    pub(super) fn subquery(&mut self, expr: &mut Expr, layout: &[ColId]) -> SqlResult<()> {
        let ty = expr.ty;
        let old = std::mem::replace(&mut expr.kind, ExprKind::Param(0));
        let ExprKind::Subquery(sub) = old else { return Err(SqlError::internal("no subquery")) };
        let Subquery { mut kind, rel, columns } = self.with_computed_keys(*sub);

        // What it depends on: columns of the rows around it, then the operands of its test.
        let free = rel.free_columns();
        let mut args: Vec<Argument> =
            free.iter().map(|c| (*c, Expr::column(*c, self.ty(*c)))).collect();

        let shared = (columns.clone(), free.clone());
        let is_value = matches!(kind, SubqueryKind::Scalar | SubqueryKind::Array);
        if is_value && let Some(at) = self.shared.get(&shared) {
            let at = *at;
            return self.refer(expr, at, args, layout);
        }

        // Without outer columns a subquery runs once, even if it is volatile.
        let has_effects = !is_pure(&rel);
        let mut is_volatile = !free.is_empty() && has_effects;
        let (mut is_sequential, mut operands) = (false, Vec::new());
        let is_hashed = free.is_empty() && is_equality_test(&kind);
        if let SubqueryKind::Any(test)
        | SubqueryKind::All(test)
        | SubqueryKind::Match { test, .. } = &mut kind
        {
            is_volatile |= test.has_volatile();
            is_sequential = !is_hashed && (is_volatile || has_effects && self.reads_steady(&rel));
            operands = self.split_test(test, &columns, is_sequential, &mut args);
        }
        let is_kept = is_sequential && free.is_empty() && self.reads_steady(&rel);

        // Its own plan, in which those columns are values handed in.
        let reads = read_ctes(&rel);
        let wanted = wanted_columns(&kind, &columns);
        let rel = match kind {
            SubqueryKind::Exists => self.for_first_rows(rel, 1.0, &NeededColumns::new()),
            _ => rel,
        };
        let (mut node, params) = self.sub_node(rel, &free, &wanted)?;
        if is_kept {
            let rows = node.rows;
            node = self.node(Op::Materialize { input: Arc::new(node) }, wanted.clone(), rows);
        }

        // The test reads the arguments in front of the subquery's columns.
        let mut both: Vec<ColId> = args.iter().map(|(column, _)| *column).collect();
        let (names, operands): (Vec<ColId>, Vec<Expr>) = operands.into_iter().unzip();
        let operands = self.exprs(operands, &both)?;
        both.extend(names.iter().chain(&wanted));
        let kind = self.sub_plan_kind(kind, ty, args.len() + operands.len(), &both)?;
        let plan = SubPlan {
            node,
            kind,
            params,
            is_volatile,
            reads,
            has_effects,
            is_sequential,
            operands,
        };
        let at = self.add_awaited(Awaited::Query(Box::new(plan)));

        // Copies of the expression can use the same plan.
        if is_value {
            self.shared.insert(shared, at);
        }
        self.refer(expr, at, args, layout)
    }

    /// The test of a decorrelated EXISTS cannot wait, so its calls over the subquery's rows become columns of these.
    fn with_computed_keys(&mut self, mut sub: Subquery) -> Subquery {
        let SubqueryKind::Any(test) = &mut sub.kind else { return sub };
        let own = sub.columns.iter().copied().collect();
        let parts: Vec<&mut Expr> = match &mut **test {
            Expr { kind: ExprKind::And(parts), .. } => parts.iter_mut().collect(),
            single => vec![single],
        };

        let mut keys = Vec::new();
        for part in parts.into_iter().filter(|part| part.as_equality().is_some()) {
            part.children_mut(&mut |operand| keys.push(operand));
        }
        keys.retain(|key| key.waits() && !key.has_volatile() && key.reads_only(&own));
        sub.rel = self.compute_below(sub.rel.take(), keys.iter_mut().map(|key| &mut **key));
        sub.columns.extend(keys.iter().filter_map(|key| key.as_column()));
        sub
    }

    /// The plan of a subquery, and where it finds the values of the columns around it.
    fn sub_node(
        &mut self,
        rel: LogicalPlan,
        free: &NeededColumns,
        wanted: &[ColId],
    ) -> SqlResult<(PhysicalPlan, Vec<usize>)> {
        let saved = self.outer.clone();
        // Whether the subquery is reached at all depends on the expression around it.
        let fails = self.fails.take();
        let params: Vec<usize> = free.iter().map(|_| self.new_outer()).collect();
        self.outer.extend(free.iter().copied().zip(params.iter().copied()));

        // Without outer columns it runs once, unless it reads a WITH query that begins anew.
        let input_rows = self.input_rows;
        let is_once = free.is_empty() && self.reads_steady(&rel);
        let needed = wanted.iter().copied().collect();
        let node = match is_once {
            true => self.for_all(|lower| lower.rel(rel, &needed)),
            false => self.for_each(input_rows, |lower| lower.rel(rel, &needed)),
        };
        self.input_rows = input_rows;
        self.outer = saved;
        self.fails = fails;
        Ok((self.arrange(node?, wanted), params))
    }

    /// What is made of the rows. `layout`: the arguments, of which there are `args`, then the columns
    /// of the subquery.
    fn sub_plan_kind(
        &mut self,
        kind: SubqueryKind,
        ty: SqlType,
        args: usize,
        layout: &[ColId],
    ) -> SqlResult<SubPlanKind> {
        Ok(match kind {
            SubqueryKind::Scalar => SubPlanKind::Scalar,
            SubqueryKind::Exists => SubPlanKind::Exists,
            SubqueryKind::Array => {
                SubPlanKind::Array(SqlType::new(types::element_of(ty.oid).unwrap_or(ty.oid)))
            }
            SubqueryKind::Any(test) => SubPlanKind::Any(self.test(*test, "=", args, layout)?),
            // Of `x <> ALL (…)` only rows that equal x can make anything but TRUE.
            SubqueryKind::All(test) => SubPlanKind::All(self.test(*test, "<>", args, layout)?),
            SubqueryKind::Match { test, otherwise } => {
                let test = self.test(*test, "=", args, layout)?;
                SubPlanKind::Match(test, self.expr(*otherwise, &[])?)
            }
        })
    }

    /// Makes an expression the value of a subquery.
    fn refer(
        &mut self,
        expr: &mut Expr,
        at: usize,
        args: Vec<Argument>,
        layout: &[ColId],
    ) -> SqlResult<()> {
        let args = self.exprs(args.into_iter().map(|(_, arg)| arg).collect(), layout)?;

        // A subquery may depend on a query further out alone. All rows at hand have the same value then.
        let changes = matches!(&self.awaited[at - self.first_awaited], Awaited::Query(sub) if sub.is_volatile);
        let asks_row = |e: &Expr| matches!(e.kind, ExprKind::Slot(_)) || is_volatile(e);
        let once = !changes && !args.iter().any(|arg| arg.any(&asks_row));
        expr.kind = ExprKind::Awaited { at, args, once };
        Ok(())
    }

    /// Adds the arguments that a test needs. Answers [`SubPlan::operands`].
    fn split_test(
        &mut self,
        test: &mut Expr,
        columns: &[ColId],
        is_sequential: bool,
        args: &mut Vec<Argument>,
    ) -> Vec<Argument> {
        let (own, mut operands): (BTreeSet<ColId>, _) =
            (columns.iter().copied().collect(), Vec::new());
        if !test.has_volatile() {
            self.take_operands(test, &own, args);
            return operands;
        }

        for id in test.columns().difference(&own) {
            if args.iter().all(|(known, _)| known != id) {
                args.push((*id, Expr::column(*id, self.ty(*id))));
            }
        }
        if !is_sequential {
            self.take_operands(test, &own, &mut operands);
        }
        operands
    }

    /// Takes what does not depend on the subquery's rows out of its test: it is computed once a row
    /// of the outer query.
    fn take_operands(&mut self, test: &mut Expr, own: &BTreeSet<ColId>, args: &mut Vec<Argument>) {
        // A constant costs nothing, so it stays.
        if matches!(test.kind, ExprKind::Const(_) | ExprKind::Param(_)) {
            return;
        }

        // This part reads the subquery's rows, but its operands may not.
        if !test.columns().is_disjoint(own) {
            test.children_mut(&mut |child| self.take_operands(child, own, args));
            return;
        }

        let column = match test.kind {
            ExprKind::Column(id, _) if args.iter().any(|(column, _)| *column == id) => return,
            ExprKind::Column(id, _) => id,
            _ => self.new_column("?operand?", test.ty),
        };

        let operand = std::mem::replace(test, Expr::column(column, test.ty));
        args.push((column, operand));
    }

    /// The test of a quantified subquery over its arguments and columns. Rows whose column differs
    /// from the argument decide nothing: `symbol` is the operator of which that is true.
    fn test(&mut self, test: Expr, symbol: &str, args: usize, both: &[ColId]) -> SqlResult<Test> {
        let is_argument = |e: &Expr| e.columns().iter().all(|c| both[..args].contains(c));
        let is_column = |e: &Expr| e.columns().iter().all(|c| both[args..].contains(c));
        let pair = |part: &Expr| {
            let (op, a, b) =
                part.as_binary().filter(|(op, ..)| op.symbol == symbol && is_hashable(op))?;
            let (first, second) = hash_keys(op, a, b);
            match (is_argument(a) && is_column(b), is_argument(b) && is_column(a)) {
                (true, _) => Some((first, second)),
                (_, true) => Some((second, first)),
                _ => None,
            }
        };

        let pairs: Vec<(Expr, Expr)> = match &test.kind {
            // Any one of several equalities leaves fewer rows to test.
            ExprKind::And(parts) if symbol == "=" => parts.iter().filter_map(pair).collect(),
            _ => pair(&test).into_iter().collect(),
        };
        let mut equal = Vec::with_capacity(pairs.len());
        for (argument, column) in pairs {
            equal.push((self.expr(argument, both)?, self.expr(column, both)?));
        }
        Ok(Test { test: self.expr(test, both)?, equal })
    }
}

/// True for a test that PostgreSQL answers from a hash table, if the subquery runs once.
fn is_equality_test(kind: &SubqueryKind) -> bool {
    let is_equality = |part: &Expr| {
        part.as_binary().is_some_and(|(op, ..)| op.symbol == "=" && is_hashable_operator(op))
    };
    match kind {
        SubqueryKind::Any(test) => test.and_parts().iter().all(is_equality),
        other => matches!(other, SubqueryKind::Match { .. }),
    }
}

/// The columns of a subquery that matter.
fn wanted_columns(kind: &SubqueryKind, columns: &[ColId]) -> Vec<ColId> {
    match kind {
        // EXISTS asks only whether there is a row.
        SubqueryKind::Exists => Vec::new(),
        SubqueryKind::Scalar | SubqueryKind::Array => columns.iter().copied().take(1).collect(),
        SubqueryKind::Any(test) | SubqueryKind::All(test) => {
            let used: NeededColumns = test.columns();
            columns.iter().copied().filter(|c| used.contains(c)).collect()
        }
        SubqueryKind::Match { .. } => columns.to_vec(),
    }
}

/// WITH queries around a query that it reads, also in subqueries of its expressions.
pub(crate) fn read_ctes(rel: &LogicalPlan) -> Vec<usize> {
    let mut read = BTreeSet::new();
    let mut own = BTreeSet::new();
    let mut note = |rel: &LogicalPlan| match rel {
        LogicalPlan::CteRef { cte, .. } => drop(read.insert(*cte)),
        LogicalPlan::With { ctes, .. } => own.extend(ctes.iter().map(|cte| cte.cte)),
        LogicalPlan::Recursive(recursive) => drop(own.insert(recursive.cte)),
        _ => {}
    };

    rel.visit(&mut note);
    rel.visit_exprs(&mut |e| {
        if let ExprKind::Subquery(sub) = &e.kind {
            sub.rel.visit(&mut note);
        }
    });

    // WITH queries inside of the subquery run together with it.
    read.difference(&own).copied().collect()
}
