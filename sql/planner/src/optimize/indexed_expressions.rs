//! Reads the hidden columns of indexed expressions in place of these expressions, so that their indexes are found. Views,
//! subqueries and the UNION ALL of partitions hand such a column on.

use plan::ColumnMeta;
use plan::expr::equal::same_expr;
use plan::expr::parts::{nodes_after, nodes_of, replace};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Aggregation, Get, JoinKind, LogicalPlan, SetOp};
use plan::simplify::nulls::null_in_null_out;
use plan::simplify::{fold_expr, is_implied_by};
use plan::statement::add_column;
use plan::walk::{deep, each_rel};
use std::collections::{BTreeMap, BTreeSet};
use types::{Oid, Settings};

/// Hidden columns, and the expressions whose values they hold.
pub(super) type HiddenColumns = BTreeMap<ColId, Expr>;

/// Those that all rows have, and those of partial indexes.
pub(super) fn collect(rel: &mut LogicalPlan) -> (HiddenColumns, HiddenColumns) {
    let (mut whole, mut partial) = (HiddenColumns::new(), HiddenColumns::new());
    each_rel(rel, &mut |rel| {
        let LogicalPlan::Get(get) = &*rel else { return };
        for (column, expr) in &get.computed {
            let kind = if is_partial(get, *column) { &mut partial } else { &mut whole };
            kind.insert(*column, expr.clone());
        }
    });
    (whole, partial)
}

fn is_partial(get: &Get, column: ColId) -> bool {
    get.table_column(column).is_some_and(|column| column.is_partial)
}

/// Reads the columns wherever rows are chosen, joined, sorted or grouped by their expressions.
pub(super) fn substitute(
    rel: &mut LogicalPlan,
    hidden: &HiddenColumns,
    metas: &mut Vec<ColumnMeta>,
) {
    let Some(nodes_max) = hidden.values().map(nodes_of).max() else { return };
    let types = hidden.values().map(|expr| expr.ty.oid).collect();
    let mut substitution = Substitution { hidden, types, nodes_max, metas };
    each_rel(rel, &mut |rel| substitution.operator(rel));
}

struct Substitution<'a> {
    hidden: &'a HiddenColumns,
    /// No expression of another type, or with more nodes, is among them.
    types: BTreeSet<Oid>,
    nodes_max: usize,
    metas: &'a mut Vec<ColumnMeta>,
}

impl Substitution<'_> {
    fn operator(&mut self, rel: &mut LogicalPlan) {
        match rel {
            LogicalPlan::Filter { input, predicate } => self.expr(predicate, input),
            LogicalPlan::Join { left, right, on, .. } => {
                self.expr(on, left);
                self.expr(on, right);
            }
            LogicalPlan::Aggregate(Aggregation { input, groups, calls, .. }) => {
                let args = calls.iter_mut().flat_map(|(_, call)| &mut call.args);
                for expr in groups.iter_mut().map(|(_, group)| group).chain(args) {
                    self.expr(expr, input);
                }
            }

            // A sort key is a column of the projection below.
            LogicalPlan::Sort { input, keys } => {
                let LogicalPlan::Project { input, exprs } = &mut **input else { return };
                let is_key = |id: ColId| keys.iter().any(|key| key.expr.as_column() == Some(id));
                for (_, expr) in exprs.iter_mut().filter(|(id, _)| is_key(*id)) {
                    self.expr(expr, input);
                }
            }
            _ => {}
        }
    }

    fn expr(&mut self, expr: &mut Expr, input: &mut LogicalPlan) {
        let may_match = self.types.contains(&expr.ty.oid)
            && nodes_of(expr) <= self.nodes_max
            && !expr.columns().is_empty();
        match may_match.then(|| self.column_for(expr, input)).flatten() {
            Some(column) => *expr = Expr::column(column, expr.ty),
            None => deep(|| expr.children_mut(&mut |child| self.expr(child, input))),
        }
    }

    /// Makes a plan give a copy of the hidden column that has the value of an expression over its rows.
    fn column_for(&mut self, expr: &Expr, rel: &mut LogicalPlan) -> Option<ColId> {
        deep(|| match rel {
            // Of two columns for one expression the older one is stale.
            LogicalPlan::Get(get) => get
                .computed
                .iter()
                .map(|(column, _)| *column)
                .rfind(|column| self.hidden.get(column).is_some_and(|own| same_expr(own, expr))),
            LogicalPlan::Filter { input, .. }
            | LogicalPlan::Barrier { input }
            | LogicalPlan::Sort { input, .. }
            | LogicalPlan::Window { input, .. }
            | LogicalPlan::ProjectSet { input, .. }
            | LogicalPlan::With { body: input, .. } => self.column_for(expr, input),
            LogicalPlan::Extend { input, exprs } => {
                let below = self.spelled_out(expr, exprs)?;
                self.column_for(&below, input)
            }
            LogicalPlan::Project { input, exprs } => {
                let below = self.spelled_out(expr, exprs)?;
                let below = self.column_for(&below, input)?;
                if let Some((known, _)) =
                    exprs.iter().find(|(_, own)| own.as_column() == Some(below))
                {
                    return Some(*known);
                }
                let column = self.copy_of(below, expr);
                exprs.push((column, Expr::column(below, expr.ty)));
                Some(column)
            }

            // An outer join pads the column with NULL, which `coalesce(a, 0)` is not.
            LogicalPlan::Join { kind, left, right, .. } => {
                let is_strict = null_in_null_out(expr, &expr.columns());
                let (has_left, has_right) = match kind {
                    JoinKind::Inner => (true, true),
                    JoinKind::Left => (true, is_strict),
                    JoinKind::Right => (is_strict, true),
                    JoinKind::Full => (is_strict, is_strict),
                    JoinKind::Semi | JoinKind::Anti => (true, false),
                };
                let found = has_left.then(|| self.column_for(expr, left)).flatten();
                found.or_else(|| has_right.then(|| self.column_for(expr, right)).flatten())
            }
            LogicalPlan::SetOp(op) if op.is_union_all() => self.column_of_union(expr, op),
            _ => None,
        })
    }

    fn column_of_union(&mut self, expr: &Expr, op: &mut SetOp) -> Option<ColId> {
        let [left, right] = [&op.left_columns, &op.right_columns].map(|side| {
            let mut own = expr.clone();
            own.rewrite(&mut |part| {
                if let Some(at) = op.columns.iter().position(|id| Some(*id) == part.as_column()) {
                    *part = Expr::column(side[at], part.ty);
                }
            });
            own
        });
        let left = self.column_for(&left, &mut op.left)?;
        let right = self.column_for(&right, &mut op.right)?;

        let mut pairs = op.left_columns.iter().zip(&op.right_columns);
        if let Some(at) = pairs.position(|pair| pair == (&left, &right)) {
            return Some(op.columns[at]);
        }
        op.left_columns.push(left);
        op.right_columns.push(right);
        op.columns.push(self.copy_of(left, expr));
        op.columns.last().copied()
    }

    fn spelled_out(&self, expr: &Expr, exprs: &[(ColId, Expr)]) -> Option<Expr> {
        let made = |column: ColId| exprs.iter().find(|(id, _)| *id == column).map(|(_, own)| own);
        (nodes_after(expr, &made) <= self.nodes_max).then(|| {
            let mut expr = expr.clone();
            replace(&mut expr, &made);
            expr
        })
    }

    fn copy_of(&mut self, column: ColId, expr: &Expr) -> ColId {
        let name = self.metas[column.0 as usize].name.clone();
        add_column(self.metas, &name, expr.ty)
    }
}

/// The same for each table by itself, once conditions have reached it. That finds the indexes that only some partitions have,
/// and partial ones that serve an arm of an OR.
pub(super) fn substitute_at_scans(rel: &mut LogicalPlan, settings: &Settings) {
    each_rel(rel, &mut |rel| match rel {
        // Predicates and partition keys have to be written as the conditions are.
        LogicalPlan::Get(get) => {
            get.computed.iter_mut().for_each(|(_, expr)| fold_expr(expr, settings));
            let whole = whole_columns(get);
            let keys = get.partition.iter_mut().flat_map(|level| &mut level.key);
            for expr in get.predicates.iter_mut().map(|(_, expr)| expr).chain(keys) {
                fold_expr(expr, settings);
                put_in(expr, &whole);
            }
        }

        LogicalPlan::Filter { input, predicate } => {
            let LogicalPlan::Get(get) = &**input else { return };
            put_in(predicate, &whole_columns(get));
            for (id, holds) in &get.predicates {
                let is_own = |(column, _): &&(ColId, Expr)| {
                    let both = get.table.index(*id).zip(get.table_column(*column));
                    both.is_some_and(|(index, own)| {
                        own.is_partial && index.is_readable() && index.has_column(own.id)
                    })
                };
                let columns: Vec<_> = get.computed.iter().filter(is_own).cloned().collect();
                put_in_where(predicate, holds, &columns);
            }
        }
        _ => {}
    });
}

fn whole_columns(get: &Get) -> Vec<(ColId, Expr)> {
    get.computed.iter().filter(|(column, _)| !is_partial(get, *column)).cloned().collect()
}

fn put_in(expr: &mut Expr, columns: &[(ColId, Expr)]) {
    match columns.iter().rfind(|(_, own)| same_expr(own, expr)) {
        Some((column, _)) => *expr = Expr::column(*column, expr.ty),
        None => deep(|| expr.children_mut(&mut |child| put_in(child, columns))),
    }
}

/// Uses the columns of a partial index in those parts of a condition that imply its predicate.
fn put_in_where(condition: &mut Expr, predicate: &Expr, columns: &[(ColId, Expr)]) {
    if !condition.any(&|part| columns.iter().any(|(_, own)| same_expr(own, part))) {
        return;
    }

    if is_implied_by(predicate, condition.and_parts()) {
        let mut parts = condition.clone().into_conjuncts();
        let is_given = |part: &Expr| predicate.and_parts().iter().any(|own| same_expr(own, part));
        parts.iter_mut().filter(|part| !is_given(part)).for_each(|part| put_in(part, columns));

        // The predicate may have followed from a condition on the expression itself.
        if !is_implied_by(predicate, &parts) {
            parts.insert(0, predicate.clone());
        }
        *condition = Expr::and(parts);
    } else if let ExprKind::And(parts) | ExprKind::Or(parts) = &mut condition.kind {
        deep(|| parts.iter_mut().for_each(|part| put_in_where(part, predicate, columns)));
    }
}
