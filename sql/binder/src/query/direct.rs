//! The arguments in front of WITHIN GROUP: `rank(a) WITHIN GROUP (ORDER BY b)`. They have one value for each
//! group, so they use groups only.

use super::group::Grouping;
use crate::make::{int4, is_among};
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::AggregateCall;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, SqlType, oid};

/// The aggregates of a query, some in place of others.
pub(super) struct Direct {
    pub(super) calls: Vec<(ColId, AggregateCall)>,
    /// The aggregates that are chosen from several by the grouping set of the row.
    pub(super) chosen: Vec<(ColId, Expr)>,
}

impl Grouping<'_, '_> {
    /// Checks these arguments. Where a grouping set leaves out a column, its value is NULL in them: so there is a
    /// call for each combination of columns that are left out, and the row's set tells which one counts.
    pub(super) fn direct_arguments(
        &mut self,
        calls: Vec<(ColId, AggregateCall)>,
        marks: &mut Vec<(ColId, Vec<i32>)>,
    ) -> SqlResult<Direct> {
        let mut out = Direct { calls: Vec::with_capacity(calls.len()), chosen: Vec::new() };
        for (column, call) in calls {
            // For each grouping set: the groups that the arguments use and the set leaves out.
            let used = self.groups_in(&call.args[..call.direct])?;
            let missing: Vec<BTreeSet<usize>> = self.sets.as_ref().map_or_else(Vec::new, |sets| {
                let left_out = |set: &Vec<usize>| {
                    used.iter().copied().filter(|group| !set.contains(group)).collect()
                };
                sets.iter().map(left_out).collect()
            });
            if missing.iter().all(BTreeSet::is_empty) {
                out.calls.push((column, call));
                continue;
            }

            self.call_for_each_kind((column, call), &missing, marks, &mut out)?;
        }
        Ok(out)
    }

    /// Makes several calls of one. `missing`: the groups that the call lacks in each grouping set.
    fn call_for_each_kind(
        &mut self,
        (column, call): (ColId, AggregateCall),
        missing: &[BTreeSet<usize>],
        marks: &mut Vec<(ColId, Vec<i32>)>,
        out: &mut Direct,
    ) -> SqlResult<()> {
        // Sets that leave out the same columns share a call.
        let kinds: Vec<&BTreeSet<usize>> =
            missing.iter().collect::<BTreeSet<_>>().into_iter().collect();
        let number =
            |set: &BTreeSet<usize>| kinds.iter().position(|kind| *kind == set).unwrap_or(0) as i32;
        let mark = self.binder.new_column("grouping", SqlType::INT4);
        marks.push((mark, missing.iter().map(number).collect()));

        // In each call the columns that its sets leave out are NULL.
        let mut whens = Vec::with_capacity(kinds.len());
        for (number, kind) in (0..).zip(&kinds) {
            let left_out: Vec<Expr> =
                kind.iter().map(|group| self.groups[*group].1.clone()).collect();
            let mut variant = call.clone();
            variant.args[..call.direct].iter_mut().for_each(|arg| forget(arg, &left_out));
            variant.unused_sets =
                (0..missing.len()).filter(|set| missing[*set] != **kind).collect();

            let result = self.binder.new_column("?column?", call.ty);
            out.calls.push((result, variant));
            whens.push((is_number(mark, number)?, Expr::column(result, call.ty)));
        }

        // The grouping set of the row tells which call counts.
        let case = ExprKind::Case { whens, otherwise: None };
        out.chosen.push((column, Expr::new(case, call.ty)));
        Ok(())
    }

    /// The groups that expressions use.
    fn groups_in(&mut self, exprs: &[Expr]) -> SqlResult<BTreeSet<usize>> {
        let mut used = BTreeSet::new();
        for expr in exprs {
            let mut expr = expr.clone();
            self.apply(&mut expr).map_err(|error| {
                let detail =
                    "Direct arguments of an ordered-set aggregate must use only grouped columns.";
                error.with_detail(detail)
            })?;
            expr.free_columns(&mut used);
        }
        let place = |column: &ColId| self.groups.iter().position(|(id, _)| id == column);
        Ok(used.iter().filter_map(place).collect())
    }
}

/// Puts NULL in the place of these expressions.
fn forget(expr: &mut Expr, left_out: &[Expr]) {
    if is_among(expr, left_out) {
        *expr = Expr::null(expr.ty);
        return;
    }
    expr.children_mut(&mut |child| forget(child, left_out));
}

/// `column = number`.
fn is_number(column: ColId, number: i32) -> SqlResult<Expr> {
    let equal = functions::operator("=", oid::INT4, oid::INT4);
    let equal = equal.ok_or_else(|| SqlError::internal("integers cannot be compared"))?;
    let args = vec![Expr::column(column, SqlType::INT4), int4(number)];
    Ok(Expr::new(ExprKind::Call(Callee::Operator(equal), args), SqlType::BOOL))
}
