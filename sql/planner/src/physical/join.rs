//! Joins: by hash, by key lookup, by merging, or by nested loop.

use super::equality::{hash_keys, is_hashable, keyed};
use super::goal::driven_fraction;
use super::host_rows::{is_named, is_told_keys, made_for_each};
use super::merge_join::{is_merge_pipeline, is_worth_sorting};
use super::nearest::has_open_search;
use super::order::may_sort;
use super::probe::{Outer, Probe};
use super::search::searched_for_each;
use super::{NeededColumns, PhysicalPlanner, with_read};
use crate::optimize::{decorrelate_lateral, estimate, implied_constants, is_indexed, restrict};
use plan::expr::parts::read_by;
use plan::expr::{Callee, ColId, Expr, ExprKind, turned};
use plan::hints::Methods;
use plan::logical::{JoinKind, LogicalPlan};
use plan::physical::*;
use plan::volatility::{has_effect, is_pure, is_volatile};
use std::collections::BTreeSet;
use types::{SqlResult, SqlType};

impl PhysicalPlanner<'_> {
    #[allow(clippy::too_many_arguments)]
    pub(super) fn join(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        on: Expr,
        lateral: bool,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        if lateral {
            return self.tied_join(kind, left, right, on, needed, rows);
        }
        if is_merge_pipeline(kind, &left, &right, &on) {
            return self.merge_join(kind, (left, right), on.into_conjuncts(), needed, rows);
        }

        let (mut left, mut right) = (left, right);
        // What a condition waits for is asked for pair by pair, or above an inner join.
        let (waiting, mut parts): (Vec<_>, Vec<_>) =
            on.into_conjuncts().into_iter().partition(Expr::waits);
        // What is cheap comes first: it keeps the others from most pairs.
        parts.sort_by_cached_key(Expr::price);
        let waiting = self.keys_below([&mut left, &mut right], &mut parts, waiting);
        if !waiting.is_empty() {
            return self.waiting_join(kind, left, right, (parts, waiting), needed, rows);
        }

        // The side that drives a query to its first rows stays the outer one.
        let fraction = driven_fraction(&left);
        if fraction.is_none() {
            if kind == JoinKind::Semi
                && let Some((keys, on)) = self.distinct_keys(&left, &right, &parts)
            {
                if on.and_parts().len() == parts.len() {
                    return self.join(JoinKind::Inner, keys, left, on, false, needed, rows);
                }
                // The other conditions are checked for the left rows that the keys leave.
                left = LogicalPlan::plain_join(JoinKind::Inner, keys, left, on);
            }
            if kind == JoinKind::Inner && self.should_swap(&left, &right, &parts) {
                std::mem::swap(&mut left, &mut right);
            }
        }

        // With an index for the join's condition, the right side need not be read as a whole.
        let sides = Sides::new(&left, &right);
        let outer = Outer { rel: &left, rows: estimate(&left) * fraction.unwrap_or(1.0), kind };
        match self.probe(outer, &right, &parts, needed) {
            Some((Probe::Lookup(lookup), _)) => {
                return self.lookup(kind, left, *lookup, parts, needed, rows);
            }
            Some((Probe::Batched, _)) => {
                return self.batched(kind, left, right, parts, needed, rows);
            }
            Some((Probe::EachRow(right), _)) => {
                return self.lateral(kind, left, *right, Expr::bool(true), needed, rows);
            }
            None => {}
        }

        if kind.starts_from_left_rows()
            && !self.is_filtered(&right, &parts, &sides)
            && let Some(right) = made_for_each(&left, &right, &parts)
                .or_else(|| self.past_for_each(&left, &right, &parts))
        {
            return self.lateral(kind, left, right, Expr::bool(true), needed, rows);
        }

        // `a.x = b.y` can be hashed. All other conditions are checked on the pairs.
        let (keys, residual) = sides.split_equalities(parts);
        if kind.starts_from_left_rows() {
            right = with_constants_of(&left, right, &keys);
        }
        if matches!(kind, JoinKind::Inner | JoinKind::Semi) {
            left = with_constants_of(&right, left, &keys);
        }

        self.join_by((keys, residual), kind, left, right, needed, rows)
    }

    /// `a.x = f(b.y)`: a subquery or a user-defined function over one side is computed for the rows of that side, if these
    /// are fewer than the pairs. Its comparison then joins `parts`. Answers the conditions that still wait.
    fn keys_below(
        &mut self,
        sides: [&mut LogicalPlan; 2],
        parts: &mut Vec<Expr>,
        mut waiting: Vec<Expr>,
    ) -> Vec<Expr> {
        if waiting.is_empty() {
            return waiting;
        }
        let (left, right) = (LogicalPlan::clone(sides[0]), LogicalPlan::clone(sides[1]));
        let columns = Sides::new(&left, &right);
        let pairs = estimate(&LogicalPlan::plain_join(
            JoinKind::Inner,
            left,
            right,
            Expr::and(parts.clone()),
        ));

        // Other comparisons can lead to an index. Without one, or beside other conditions, they wait: no pair may get to them.
        let side_of = |arg: &Expr| usize::from(!columns.is_left(arg));
        let has_index = |arg: &Expr| {
            let column = arg.without_label().uncast().as_column();
            column.is_some_and(|column| is_indexed(&*sides[side_of(arg)], column))
        };
        let is_bound = |part: &Expr| columns.searched_operands(part).into_iter().any(has_index);
        let has_only_bounds = parts.iter().chain(&waiting).all(is_bound);
        let sizes = [estimate(&*sides[0]), estimate(&*sides[1])];
        let is_few = sizes.map(|rows| rows <= pairs);

        waiting.retain_mut(|part| {
            let is_key = (has_only_bounds || columns.is_equality(part)) && !has_effect(part);
            let mut args = Vec::new();
            part.children_mut(&mut |arg| args.push(arg));
            if !is_key || args.iter().any(|arg| arg.waits() && !is_few[side_of(arg)]) {
                return true;
            }

            for arg in args.into_iter().filter(|arg| arg.waits()) {
                let side = &mut *sides[side_of(arg)];
                *side = self.compute_below(side.take(), std::iter::once(arg));
            }
            parts.push(part.clone());
            false
        });
        waiting
    }

    /// A semi join with few right rows starts from them: their different keys, and the condition on which the left
    /// rows are joined to these.
    fn distinct_keys(
        &mut self,
        left: &LogicalPlan,
        right: &LogicalPlan,
        parts: &[Expr],
    ) -> Option<(LogicalPlan, Expr)> {
        let sides = Sides::new(left, right);
        let outer = Outer { rel: right, rows: estimate(right), kind: JoinKind::Inner };
        let equalities: Vec<Expr> = parts
            .iter()
            .filter(|part| sides.is_equality(part) && !part.has_volatile())
            .cloned()
            .collect();
        let is_cheaper = || {
            outer.rows < estimate(left)
                && self.probe(outer, left, &equalities, &NeededColumns::new()).is_some()
        };
        let is_better = !equalities.is_empty()
            && (equalities.len() == parts.len() || is_pure(right))
            && self.join_options(left, right).is_swapped.unwrap_or_else(is_cheaper);
        if !is_better {
            return None;
        }

        let (mut exprs, mut on) = (Vec::new(), Vec::new());
        for (op, a, b) in equalities.iter().filter_map(Expr::as_binary) {
            // Two local times may be one instant, so it is the hash keys that have to differ.
            let (own, other) = if sides.is_left(a) { (b, a) } else { (a, b) };
            let (key, op) = keyed(op, own, !sides.is_left(a))?;
            let name = key
                .as_column()
                .map_or("?column?".to_owned(), |id| self.columns[id.0 as usize].name.clone());
            let column = self.new_column(&name, key.ty);
            let args = vec![other.clone(), Expr::column(column, key.ty)];
            exprs.push((column, key));
            on.push(Expr::new(ExprKind::Call(Callee::Operator(op), args), SqlType::BOOL));
        }

        let columns = exprs.iter().map(|(column, _)| *column).collect();
        let input = Box::new(LogicalPlan::Project { input: Box::new(right.clone()), exprs });
        Some((LogicalPlan::Distinct { input, on: columns }, Expr::and(on)))
    }

    /// A join whose right side may read columns of the left row.
    fn tied_join(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        on: Expr,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // Only a column that nothing reads may have tied the right side to the left row.
        if let Some(right) = without_unread(&right, &on, needed)
            && let LogicalPlan::Join { kind, left, right, on, lateral: false } =
                decorrelate_lateral(kind, Box::new(left.clone()), Box::new(right), on.clone())
        {
            return self.join(kind, *left, *right, on, false, needed, rows);
        }
        self.lateral(kind, left, right, on, needed, rows)
    }

    /// The session makes rows of a virtual table faster if it knows their keys. A hash join tells it
    /// all of them at once, but one that runs again and again keeps all rows for it.
    fn is_filtered(&self, right: &LogicalPlan, parts: &[Expr], sides: &Sides) -> bool {
        self.runs.is_none()
            && is_told_keys(right, parts.iter().filter(|part| sides.is_equality(part)))
    }

    /// Joins by equalities, and by all other conditions.
    fn join_by(
        &mut self,
        (keys, residual): (Vec<Expr>, Vec<Expr>),
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // A hash table needs an equality for its key.
        if keys.is_empty() {
            if kind.starts_from_left_rows()
                && let Some(right) = searched_for_each(self, &right, &residual)
            {
                return self.lateral(kind, left, right, Expr::bool(true), needed, rows);
            }
            return self.nested(kind, left, right, Expr::and(residual), needed, rows);
        }

        let options = self.join_options(&left, &right);
        if !options.allows(Methods::HASH_JOIN) && !keys.iter().any(Expr::has_volatile) {
            if options.allows(Methods::MERGE_JOIN)
                && !has_open_search(&left)
                && !has_open_search(&right)
            {
                return self.sort_and_merge(kind, (left, right), (keys, residual), needed, rows);
            }
            if options.allows(Methods::NESTED_LOOP) {
                let on = Expr::and(keys.into_iter().chain(residual).collect());
                return self.nested(kind, left, right, on, needed, rows);
            }
        }
        self.hash(kind, left, right, keys, residual, needed, rows)
    }

    /// A join of whose conditions some wait for subqueries or for the session.
    fn waiting_join(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        (parts, waiting): (Vec<Expr>, Vec<Expr>),
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let (left, right) = (Box::new(left), Box::new(right));
        if kind == JoinKind::Inner {
            let join =
                LogicalPlan::Join { kind, left, right, on: Expr::and(parts), lateral: false };
            return self.filter(join, Expr::and(waiting), needed, rows);
        }

        // Few left rows find their partners by an index.
        let sides = Sides::new(&left, &right);
        let has_equality = parts.iter().any(|part| sides.is_equality(part));
        let outer = Outer {
            rel: &left,
            rows: estimate(&left) * driven_fraction(&left).unwrap_or(1.0),
            kind,
        };
        let options = self.join_options(&left, &right);
        let may_loop = options.allows(Methods::NESTED_LOOP);
        if kind.starts_from_left_rows()
            && (may_loop || !has_equality)
            && let Some((right, _)) =
                self.restricted_for_each(outer, &right, &parts, &with_read(needed, &waiting))
        {
            return self.lateral(kind, *left, right, Expr::and(waiting), needed, rows);
        }

        // A hash table leaves few pairs that have to wait. For some of them, though, the condition
        // is evaluated several times. A merge join evaluates it once.
        if has_equality && waiting.iter().all(may_begin_again) {
            let (keys, residual) = sides.split_equalities(parts);
            let residual = residual.into_iter().chain(waiting).collect();
            return self.join_by((keys, residual), kind, *left, *right, needed, rows);
        }
        if has_equality
            && options.allows(Methods::MERGE_JOIN)
            && (is_worth_sorting(&left, &right) || !may_loop && may_sort(&left) && may_sort(&right))
            && !parts.iter().any(Expr::has_volatile)
        {
            let (keys, residual) = sides.split_equalities(parts);
            let residual = residual.into_iter().chain(waiting).collect();
            return self.sort_and_merge(kind, (*left, *right), (keys, residual), needed, rows);
        }
        let on = Expr::and(parts.into_iter().chain(waiting).collect());
        self.nested(kind, *left, *right, on, needed, rows)
    }

    /// The right side is the one that is built or looked up: the smaller one, or the one that has a
    /// key when the other is small.
    fn should_swap(&self, left: &LogicalPlan, right: &LogicalPlan, parts: &[Expr]) -> bool {
        if let Some(is_swapped) = self.join_options(left, right).is_swapped {
            return is_swapped;
        }
        let (l, r) = (estimate(left), estimate(right));
        let all = NeededColumns::new();
        let sides = Sides::new(left, right);
        let has_equality = parts.iter().any(|part| sides.is_equality(part));
        let has_way = |from: &LogicalPlan, to: &LogicalPlan| {
            let outer = Outer { rel: from, rows: estimate(from), kind: JoinKind::Inner };
            self.probe(outer, to, parts, &all).is_some()
                || made_for_each(from, to, parts).is_some()
                || self.past_for_each(from, to, parts).is_some()
                || (!has_equality && searched_for_each(self, to, parts).is_some())
        };
        let (to_right, to_left) = (has_way(left, right), has_way(right, left));

        // If only one side can be looked up, it has to be the right one.
        match (to_right, to_left) {
            (true, false) => false,
            (false, true) => true,
            (true, true) => l > r,
            // In a join that runs again and again, the table of a side that stays the same is built once.
            (false, false) if has_equality && self.runs.is_some() => {
                match (self.is_worth_keeping(left), self.is_worth_keeping(right)) {
                    (true, false) => true,
                    (false, true) => false,
                    _ => l < r,
                }
            }
            (false, false) => l < r,
        }
    }

    pub(super) fn side_needed(
        &self,
        side: &LogicalPlan,
        needed: &NeededColumns,
        used: &NeededColumns,
    ) -> NeededColumns {
        side.columns().into_iter().filter(|c| needed.contains(c) || used.contains(c)).collect()
    }

    pub(super) fn rel_side(
        &mut self,
        side: LogicalPlan,
        needed: &NeededColumns,
        used: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        let wanted = self.side_needed(&side, needed, used);
        self.rel(side, &wanted)
    }
}

/// One side of a join, with the constants that the other one has for their keys.
fn with_constants_of(other: &LogicalPlan, side: LogicalPlan, keys: &[Expr]) -> LogicalPlan {
    let implied = implied_constants(other, &side, keys);
    if implied.is_empty()
        || driven_fraction(&side).is_some()
        || has_open_search(&side)
        || !is_pure(&side)
    {
        return side;
    }
    restrict(side, implied)
}

/// The right side of a join without the columns that nothing reads; `None` if it has none of these.
fn without_unread(right: &LogicalPlan, on: &Expr, needed: &NeededColumns) -> Option<LogicalPlan> {
    let LogicalPlan::Project { input, exprs } = right else { return None };
    let read = with_read(needed, [on]);

    let is_read = |(column, expr): &&(ColId, Expr)| read.contains(column) || expr.has_volatile();
    let kept: Vec<(ColId, Expr)> = exprs.iter().filter(is_read).cloned().collect();
    (kept.len() < exprs.len()).then(|| LogicalPlan::Project { input: input.clone(), exprs: kept })
}

/// Whether it makes no difference how often a condition is evaluated.
fn may_begin_again(condition: &Expr) -> bool {
    !condition.any(&|e| match &e.kind {
        ExprKind::Host(..) => true,
        ExprKind::Subquery(sub) => !is_pure(&sub.rel),
        _ => is_volatile(e),
    })
}

// Which side of a join a condition reads.

/// Columns of both sides of a join.
pub(super) struct Sides {
    left: BTreeSet<ColId>,
    right: BTreeSet<ColId>,
}

impl Sides {
    pub(super) fn new(left: &LogicalPlan, right: &LogicalPlan) -> Sides {
        Sides { left: left.column_set(), right: right.column_set() }
    }

    pub(super) fn is_left(&self, expr: &Expr) -> bool {
        expr.columns().iter().any(|c| self.left.contains(c))
    }

    fn is_right(&self, expr: &Expr) -> bool {
        expr.columns().iter().any(|c| self.right.contains(c))
    }

    /// `left expression = right expression` that a hash table can decide.
    pub(super) fn is_equality(&self, part: &Expr) -> bool {
        self.comparison(part) == Some("=")
            && part.as_binary().is_some_and(|(op, ..)| is_hashable(op))
    }

    /// The symbol of an operator that has an operand from each side.
    pub(super) fn comparison(&self, part: &Expr) -> Option<&'static str> {
        let (op, a, b) = part.as_binary()?;
        self.are_apart(a, b).then_some(op.symbol)
    }

    fn are_apart(&self, a: &Expr, b: &Expr) -> bool {
        (self.is_left(a) && !self.is_right(a) && self.is_right(b) && !self.is_left(b))
            || (self.is_right(a) && !self.is_left(a) && self.is_left(b) && !self.is_right(b))
    }

    /// The operands that an index could search by values of the other side, in a condition that is no plain equality.
    pub(super) fn searched_operands<'e>(&self, part: &'e Expr) -> Vec<&'e Expr> {
        let searches = |symbol: &str| {
            symbol != "=" && turned(symbol).is_some() || matches!(symbol, "&&" | "@>" | "<@" | "@@")
        };
        match &part.kind {
            ExprKind::Call(_, args) if self.comparison(part).is_some_and(searches) => {
                args.iter().collect()
            }
            ExprKind::AnyAll { arg, array, all: false, .. } if self.are_apart(arg, array) => {
                vec![&**arg]
            }
            ExprKind::InList { arg, list, negated: false, .. }
                if list.iter().all(|item| self.are_apart(arg, item)) =>
            {
                vec![&**arg]
            }
            _ => Vec::new(),
        }
    }

    /// The conditions that a hash table can decide, and all others.
    pub(super) fn split_equalities(&self, parts: Vec<Expr>) -> (Vec<Expr>, Vec<Expr>) {
        parts.into_iter().partition(|part| self.is_equality(part))
    }
}

pub(super) fn joined_columns(left: &PhysicalPlan, right: &PhysicalPlan) -> Vec<ColId> {
    left.columns.iter().chain(&right.columns).copied().collect()
}

pub(super) fn output_columns(kind: JoinKind, left: &PhysicalPlan, both: Vec<ColId>) -> Vec<ColId> {
    match kind {
        JoinKind::Semi | JoinKind::Anti => left.columns.clone(),
        _ => both,
    }
}

// Joins by hash: the right side becomes a table, and the left side looks its keys up there.

impl PhysicalPlanner<'_> {
    #[allow(clippy::too_many_arguments)]
    fn hash(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        keys: Vec<Expr>,
        residual: Vec<Expr>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let (sides, is_left_named) = (Sides::new(&left, &right), is_named(&left));
        let used = read_by(keys.iter().chain(&residual));
        let left = self.rel_side(left, needed, &used)?;
        let right = self.rel_side(right, needed, &used)?;
        let (join, columns) =
            self.hash_of(kind, (left, right), &sides, (keys, residual), needed)?;
        Ok(self.node(Op::HashJoin(Box::new(HashJoin { is_left_named, ..join })), columns, rows))
    }

    /// The hash join of two lowered sides, and its columns.
    pub(super) fn hash_of(
        &mut self,
        kind: JoinKind,
        (mut left, mut right): (PhysicalPlan, PhysicalPlan),
        sides: &Sides,
        (keys, residual): (Vec<Expr>, Vec<Expr>),
        needed: &NeededColumns,
    ) -> SqlResult<(HashJoin, Vec<ColId>)> {
        // A hash join has no use for the order of its inputs.
        for side in [&mut left, &mut right] {
            if let Op::Scan(scan) = &mut side.op {
                scan.joined = true;
            }
        }

        let (left_keys, right_keys) = self.join_keys(keys, sides, &left.columns, &right.columns)?;
        let both = joined_columns(&left, &right);
        self.input_rows = left.rows;
        let residual = self.residual(residual, &both)?;

        // Many columns are there for the conditions alone.
        let all = output_columns(kind, &left, both);
        let is_read = |slot: &usize| needed.contains(&all[*slot]);
        let emit: Vec<usize> = (0..all.len()).filter(is_read).collect();
        let columns = emit.iter().map(|slot| all[*slot]).collect();
        let (is_left_named, keeps_order, batch_keys) = (false, false, Vec::new());
        let join = HashJoin {
            kind,
            left,
            right,
            left_keys,
            right_keys,
            residual,
            emit,
            is_left_named,
            keeps_order,
            batch_keys,
        };
        Ok((join, columns))
    }

    /// The two sides of equalities.
    fn join_keys(
        &mut self,
        keys: Vec<Expr>,
        sides: &Sides,
        left: &[ColId],
        right: &[ColId],
    ) -> SqlResult<(Vec<Expr>, Vec<Expr>)> {
        let mut left_keys = Vec::with_capacity(keys.len());
        let mut right_keys = Vec::with_capacity(keys.len());
        for key in keys {
            let Some((op, a, b)) = key.as_binary() else { continue };
            let (a, b) = hash_keys(op, a, b);

            // The condition may name either side first.
            let (a, b) = if sides.is_left(&a) { (a, b) } else { (b, a) };
            left_keys.push(self.expr(a, left)?);
            right_keys.push(self.expr(b, right)?);
        }
        Ok((left_keys, right_keys))
    }

    pub(super) fn residual(
        &mut self,
        parts: Vec<Expr>,
        layout: &[ColId],
    ) -> SqlResult<Option<Expr>> {
        if parts.is_empty() {
            return Ok(None);
        }
        self.expr(Expr::and(parts), layout).map(Some)
    }
}

// Joins that look at every pair, or run the right side for each left row.

impl PhysicalPlanner<'_> {
    fn nested(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        on: Expr,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let used = on.columns();
        let left = self.rel_side(left, needed, &used)?;
        let right = self.rel_side(right, needed, &used)?;
        let both = joined_columns(&left, &right);
        self.input_rows = left.rows * right.rows;

        let on = self.pair_condition(on, &both)?;
        let columns = output_columns(kind, &left, both);
        let join = NestedLoop { kind, left, right, on, params: Vec::new(), lateral: false };
        Ok(self.node(Op::NestedLoop(Box::new(join)), columns, rows))
    }

    pub(super) fn lateral(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        on: Expr,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let (free, fraction) = (right.free_columns(), driven_fraction(&left).unwrap_or(1.0));
        let mut used = free.clone();
        on.free_columns(&mut used);
        let left = self.rel_side(left, needed, &used)?;
        let wanted = self.side_needed(&right, needed, &used);

        // The right side reads columns of the left row as outer values.
        let (params, saved) = self.hand_in(&free, &left.columns);

        let right = self.for_each(left.rows * fraction, |lower| lower.rel(right, &wanted))?;

        // Operators above this join do not see these values.
        self.outer = saved;
        let both = joined_columns(&left, &right);
        let on = self.pair_condition(on, &both)?;
        let columns = output_columns(kind, &left, both);
        let join = NestedLoop { kind, left, right, on, params, lateral: true };
        Ok(self.node(Op::NestedLoop(Box::new(join)), columns, rows))
    }

    /// Lowers the condition that pairs of rows have to satisfy, if there is one.
    fn pair_condition(&mut self, on: Expr, layout: &[ColId]) -> SqlResult<Option<Expr>> {
        // Without a condition, all pairs belong to the result.
        if on.is_true_const() { Ok(None) } else { self.expr(on, layout).map(Some) }
    }
}
