//! Plans what SELECT … FOR UPDATE does with a row that has changed since the snapshot: the operators below the lock run
//! once more, over single rows in place of their tables.
//!
//! ```text
//! Lock (orders)
//!   Sort                                Join (o.customer = c.id)
//!     Join (o.customer = c.id)            Filter (o.open)
//!       Filter (o.open), orders             the newest version of the order
//!       customers                         the customer that it was joined with
//! ```

use super::join::Sides;
use super::nearest::is_search;
use super::{NeededColumns, PhysicalPlanner, place, with_read};
use crate::optimize::is_guarded;
use plan::expr::parts::replace;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::{Cte, Get, JoinKind, LogicalPlan, SetOp};
use plan::physical::RecheckedTable;
use plan::volatility::is_pure;
use plan::walk::deep;
use types::{Datum, SqlType};

/// The columns with the keys of locked rows, each with its place among the targets.
type Keys = [(usize, ColId)];

pub(super) struct RecheckPlanner<'p, 'a> {
    pub planner: &'p mut PhysicalPlanner<'a>,
    pub tables: Vec<RecheckedTable>,
    /// Columns of what is not locked, behind their places among the outer values.
    pub copies: Vec<(usize, ColId)>,
}

impl RecheckPlanner<'_, '_> {
    /// The plan over single rows, if there is one. `rel` hands on the copied columns afterwards.
    pub(super) fn plan(
        &mut self,
        rel: &mut LogicalPlan,
        keys: &Keys,
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        let mut columns = rel.columns();
        let keys: Vec<_> = keys.iter().copied().filter(|(_, key)| columns.contains(key)).collect();
        if !keys.is_empty() {
            return deep(|| self.operator(rel, &keys, needed));
        }

        columns.retain(|column| needed.contains(column));
        let (row, outer) = self.outer_row(columns.clone());
        self.copies.extend(outer.into_iter().zip(columns));
        Some(row)
    }

    fn operator(
        &mut self,
        rel: &mut LogicalPlan,
        keys: &Keys,
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        let is_project = matches!(rel, LogicalPlan::Project { .. });

        match rel {
            LogicalPlan::Get(get) => self.table(get, keys[0], needed),
            // PostgreSQL locks inside a subquery that has a WITH, so a sort around it takes all locks at once.
            LogicalPlan::Sort { input, .. } if locks_inside_with(input) => None,
            LogicalPlan::Sort { input, .. }
            | LogicalPlan::Limit { input, .. }
            | LogicalPlan::Barrier { input } => self.plan(input, keys, needed),
            LogicalPlan::Filter { input, predicate } => {
                // The condition that stands for a vector search is true for all rows.
                let predicate = Expr::and(
                    predicate.and_parts().iter().filter(|part| !is_search(part)).cloned().collect(),
                );
                let input = self.plan(input, keys, &with_read(needed, [&predicate]))?;
                Some(input.filter(predicate))
            }
            // The rows of WITH queries stay as they are.
            LogicalPlan::With { ctes, body }
                if ctes.iter().all(|cte| cte.rel.free_columns().is_empty()) =>
            {
                self.plan(body, keys, needed)
            }
            LogicalPlan::Project { input, exprs } | LogicalPlan::Extend { input, exprs } => {
                self.projection(input, exprs, is_project, keys, needed)
            }
            LogicalPlan::Join { kind: JoinKind::Semi, left, right, on, lateral: false }
                if !is_pure(right) || keeps_match(left, right, on) =>
            {
                self.semi_join(rel, keys, needed)
            }
            LogicalPlan::Join { .. } => self.join(rel, keys, needed),
            LogicalPlan::SetOp(op) if op.is_union_all() => self.partitions(op, keys, needed),
            _ => None,
        }
    }

    fn table(
        &mut self,
        get: &Get,
        (target, key): (usize, ColId),
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        let unstored = super::unstored::UnstoredColumns::of(get, base::layout::PRIMARY_INDEX, true);
        let (mut read, exprs) = (unstored.with_sources(needed), unstored.into_needed(needed));
        read.retain(|column| exprs.iter().all(|(id, _)| id != column));
        let columns = self.planner.scan_columns(get, &read, &read).ok()?;
        let (row, outer) = self.outer_row(columns.iter().map(|c| c.column).chain([key]).collect());
        self.tables.push(RecheckedTable { target, table: get.table.clone(), columns, outer });

        let is_here = ExprKind::IsNull(Box::new(Expr::column(key, self.planner.ty(key))), true);
        let row = row.filter(Expr::new(is_here, SqlType::BOOL));
        Some(if exprs.is_empty() {
            row
        } else {
            LogicalPlan::Extend { input: Box::new(row), exprs }
        })
    }

    fn projection(
        &mut self,
        input: &mut LogicalPlan,
        all: &mut Vec<(ColId, Expr)>,
        is_project: bool,
        keys: &Keys,
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        let below = |(target, key): &(usize, ColId)| match all.iter().find(|(id, _)| id == key) {
            Some((_, expr)) => Some((*target, expr.as_column()?)),
            None => Some((*target, *key)),
        };
        let keys: Vec<_> = keys.iter().map(below).collect::<Option<_>>()?;
        let exprs: Vec<_> = all
            .iter()
            .filter(|(id, expr)| needed.contains(id) || expr.has_volatile())
            .cloned()
            .collect();

        let (read, first) =
            (with_read(needed, exprs.iter().map(|(_, expr)| expr)), self.copies.len());
        let input = Box::new(self.plan(input, &keys, &read)?);
        if !is_project {
            return Some(LogicalPlan::Extend { input, exprs });
        }
        for (_, column) in &self.copies[first..] {
            if all.iter().all(|(id, _)| id != column) {
                all.push((*column, Expr::column(*column, self.planner.ty(*column))));
            }
        }
        Some(LogicalPlan::Project { input, exprs })
    }

    fn join(
        &mut self,
        rel: &mut LogicalPlan,
        keys: &Keys,
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        let LogicalPlan::Join { kind, left, right, on, lateral } = rel else { return None };
        let is_locked =
            |side: &LogicalPlan| keys.iter().any(|(_, key)| side.columns().contains(key));
        let mut read = with_read(needed, [&*on]);
        if *lateral {
            read.extend(right.free_columns());
        }

        // PostgreSQL locks no side that may be missing.
        let right = Box::new(match *kind {
            JoinKind::Semi | JoinKind::Anti => is_pure(right).then(|| LogicalPlan::clone(right))?,
            JoinKind::Left if is_locked(right) => return None,
            JoinKind::Right if is_locked(left) => return None,
            JoinKind::Full => return None,
            _ => self.plan(right, keys, &read)?,
        });
        let left = Box::new(self.plan(left, keys, &read)?);
        Some(LogicalPlan::Join { kind: *kind, left, right, on: on.clone(), lateral: *lateral })
    }

    /// As in PostgreSQL, the subquery of IN or EXISTS does not run again: the row has to match the same row of it as before.
    fn semi_join(
        &mut self,
        rel: &mut LogicalPlan,
        keys: &Keys,
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        let LogicalPlan::Join { left, right, on, .. } = rel else { return None };
        let (sides, read) = (Sides::new(left, right), with_read(needed, [&*on]));

        // A row that has matched by equalities has the values of its match.
        let operand = |part: &Expr| {
            let (op, a, b) = part.as_binary().filter(|_| sides.is_equality(part))?;
            let (value, ty) = if sides.is_left(a) { (a, op.left) } else { (b, op.right) };
            Some((functions::operator("=", ty, ty)?, value.clone()))
        };
        let operands: Option<Vec<_>> = on.and_parts().iter().map(operand).collect();
        let (row, mut parts) = (self.plan(left, keys, &read)?, Vec::new());
        let Some(operands) = operands else {
            let (on, matched) = (on.clone(), self.plan(right, &[], &read)?);
            *rel = self.with_first_match(left.take(), right.take(), on.clone());
            return Some(LogicalPlan::plain_join(JoinKind::Semi, row, matched, on));
        };

        for (op, value) in operands {
            let args = vec![self.at_snapshot(&value, left), value];
            parts.push(Expr::new(ExprKind::Call(Callee::Operator(op), args), SqlType::BOOL));
        }
        Some(row.filter(Expr::and(parts)))
    }

    /// An expression over the row that `rel` gave before the lock.
    fn at_snapshot(&mut self, expr: &Expr, rel: &LogicalPlan) -> Expr {
        let mut old = expr.clone();
        for &column in expr.columns().intersection(&rel.column_set()) {
            let (value, outer) = self.outer_value(column);
            self.copies.push((outer, column));
            replace(&mut old, &|id| (id == column).then_some(&value));
        }
        old
    }

    /// A semi join that also gives the first right row that matches. The right side still runs once.
    fn with_first_match(&mut self, left: LogicalPlan, right: LogicalPlan, on: Expr) -> LogicalPlan {
        // The binder numbers WITH queries from zero.
        let (cte, name) = (usize::MAX - self.planner.new_node_id(), "?matches?".to_owned());
        let columns: Vec<ColId> = on.columns().intersection(&right.column_set()).copied().collect();
        let places = columns.iter().copied().zip(0..).collect();
        let matches = LogicalPlan::CteRef {
            cte,
            name: name.clone(),
            columns: places,
            rows: None,
            group: None,
        }
        .filter(on);

        let limit = Some(Expr::constant(Datum::Int8(1), SqlType::INT8));
        let first = LogicalPlan::Limit { input: Box::new(matches), limit, offset: None, ties: 0 };
        let body = Box::new(LogicalPlan::Join {
            kind: JoinKind::Inner,
            left: Box::new(left),
            right: Box::new(first),
            on: Expr::bool(true),
            lateral: true,
        });
        let ctes = vec![Cte { cte, name, rel: right, columns, is_materialized: true }];
        LogicalPlan::With { ctes, body }
    }

    fn partitions(
        &mut self,
        op: &mut SetOp,
        keys: &Keys,
        needed: &NeededColumns,
    ) -> Option<LogicalPlan> {
        let (all, copies) = (&op.columns, self.copies.len());
        let kept = |own: &[ColId]| -> Vec<ColId> {
            own.iter()
                .zip(all)
                .filter(|(_, id)| needed.contains(*id))
                .map(|(own, _)| *own)
                .collect()
        };
        let mut side = |rel: &mut LogicalPlan, own: &[ColId]| {
            let below = |(target, key): &(usize, ColId)| Some((*target, own[place(all, *key)?]));
            let keys: Vec<_> = keys.iter().map(below).collect::<Option<_>>()?;
            let rel = self.plan(rel, &keys, &kept(own).into_iter().collect())?;
            Some((rel, kept(own)))
        };

        let left = side(&mut op.left, &op.left_columns)?;
        let right = side(&mut op.right, &op.right_columns)?;
        (self.copies.len() == copies).then(|| plan::logical::union_all(left, right, kept(all)))
    }

    /// One row of outer values, and their places.
    fn outer_row(&mut self, columns: Vec<ColId>) -> (LogicalPlan, Vec<usize>) {
        let (row, outer): (Vec<_>, Vec<_>) =
            columns.iter().map(|column| self.outer_value(*column)).unzip();
        (LogicalPlan::Values { columns, rows: vec![row] }, outer)
    }

    /// A new outer value with the type of a column, and its place.
    fn outer_value(&mut self, column: ColId) -> (Expr, usize) {
        let ty = self.planner.ty(column);
        let (id, outer) = (self.planner.new_column("?recheck?", ty), self.planner.new_outer());
        self.planner.outer.insert(id, outer);
        (Expr::column(id, ty), outer)
    }
}

/// True for a semi join by equalities. That of a policy is no join in PostgreSQL, and any row of it may match.
fn keeps_match(left: &LogicalPlan, right: &LogicalPlan, on: &Expr) -> bool {
    let sides = Sides::new(left, right);
    !is_guarded(left)
        && on.and_parts().iter().all(|part| sides.is_equality(part) && !part.has_volatile())
}

fn locks_inside_with(rel: &LogicalPlan) -> bool {
    let mut found = false;
    rel.visit(&mut |rel| {
        // A body that locks by itself needs nothing of the lock above the sort.
        if let LogicalPlan::With { body, .. } = rel
            && !matches!(**body, LogicalPlan::Lock { .. })
        {
            body.visit(&mut |rel| {
                found |= matches!(rel, LogicalPlan::Get(get) if get.row_key.is_some())
            });
        }
    });
    found
}
