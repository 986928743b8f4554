//! Joins: by hash, by key lookup, or by nested loop.

use super::access_path::{AccessPath, best};
use super::host_rows::{is_named, is_told_keys, made_for_each};
use super::keys::match_index;
use super::restrictions::{is_integer, restrictions};
use super::scan::wanted_columns;
use super::search::searched_for_each;
use super::{NeededColumns, PhysicalPlanner, with_read};
use crate::optimize::{decorrelate_lateral, estimate};
use functions::Operator;
use functions::postgres::is_hashable_operator;
use plan::expr::parts::{conjuncts_of, read_by};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Get, JoinKind, LogicalPlan};
use plan::physical::*;
use plan::volatility::{is_pure, is_volatile};
use std::collections::BTreeSet;
use types::SqlResult;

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
        let (mut left, mut right) = (left, right);
        // What a condition waits for is asked for pair by pair, or above an inner join.
        let (waiting, mut parts): (Vec<_>, Vec<_>) =
            on.into_conjuncts().into_iter().partition(Expr::waits);
        // What is cheap comes first: it keeps the others from most pairs.
        parts.sort_by_cached_key(Expr::price);
        if !waiting.is_empty() {
            return self.waiting_join(kind, left, right, (parts, waiting), needed, rows);
        }

        if kind == JoinKind::Inner && self.should_swap(&left, &right, &parts) {
            std::mem::swap(&mut left, &mut right);
        }

        let sides = Sides::new(&left, &right);
        // With an index for the join's condition, the right side need not be read as a whole.
        if kind.starts_from_left_rows()
            && let Some((get, filters, access)) = self.lookup_access(&left, &right, &parts, needed)
        {
            let parts = (filters, parts);
            return self.lookup(kind, left, get, parts, access, needed, rows);
        }

        if kind.starts_from_left_rows()
            && !self.is_filtered(&right, &parts, &sides)
            && let Some(right) = made_for_each(&left, &right, &parts)
        {
            return self.lateral(kind, left, right, Expr::bool(true), needed, rows);
        }

        // `a.x = b.y` can be hashed. All other conditions are checked on the pairs.
        let (keys, residual) = sides.split_equalities(parts);

        self.join_by((keys, residual), kind, left, right, needed, rows)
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

        // A hash table leaves few pairs that have to wait. For some of them, though, the condition
        // is evaluated several times.
        let sides = Sides::new(&left, &right);
        if waiting.iter().all(may_begin_again) && parts.iter().any(|p| sides.is_equality(p)) {
            let (keys, residual) = sides.split_equalities(parts);
            let residual = residual.into_iter().chain(waiting).collect();
            return self.hash(kind, *left, *right, keys, residual, needed, rows);
        }
        let on = Expr::and(parts.into_iter().chain(waiting).collect());
        self.nested(kind, *left, *right, on, needed, rows)
    }

    /// The right side is the one that is built or looked up: the smaller one, or the one that has a
    /// key when the other is small.
    fn should_swap(&self, left: &LogicalPlan, right: &LogicalPlan, parts: &[Expr]) -> bool {
        let (l, r) = (estimate(left), estimate(right));
        let all = NeededColumns::new();
        let sides = Sides::new(left, right);
        let has_equality = parts.iter().any(|part| sides.is_equality(part));
        let has_way = |from: &LogicalPlan, to: &LogicalPlan| {
            self.lookup_access(from, to, parts, &all).is_some()
                || made_for_each(from, to, parts).is_some()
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

    fn side_needed(
        &self,
        side: &LogicalPlan,
        needed: &NeededColumns,
        used: &NeededColumns,
    ) -> NeededColumns {
        side.columns().into_iter().filter(|c| needed.contains(c) || used.contains(c)).collect()
    }

    fn rel_side(
        &mut self,
        side: LogicalPlan,
        needed: &NeededColumns,
        used: &NeededColumns,
    ) -> SqlResult<PhysicalPlan> {
        let wanted = self.side_needed(&side, needed, used);
        self.rel(side, &wanted)
    }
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

    fn is_left(&self, expr: &Expr) -> bool {
        expr.columns().iter().any(|c| self.left.contains(c))
    }

    fn is_right(&self, expr: &Expr) -> bool {
        expr.columns().iter().any(|c| self.right.contains(c))
    }

    /// `left expression = right expression` that a hash table can decide.
    fn is_equality(&self, part: &Expr) -> bool {
        let Some((op, a, b)) = part.as_binary() else { return false };
        let apart = (self.is_left(a) && !self.is_right(a) && self.is_right(b) && !self.is_left(b))
            || (self.is_right(a) && !self.is_left(a) && self.is_left(b) && !self.is_right(b));
        op.symbol == "=" && apart && is_hashable(op)
    }

    /// The conditions that a hash table can decide, and all others.
    fn split_equalities(&self, parts: Vec<Expr>) -> (Vec<Expr>, Vec<Expr>) {
        parts.into_iter().partition(|part| self.is_equality(part))
    }
}

/// Equal values have equal hashes: operands of one type, or integers. `<>` asks the same of its
/// equality.
pub(super) fn is_hashable(op: &Operator) -> bool {
    let is_one = op.left == op.right || (is_integer(op.left) && is_integer(op.right));

    // Two boxes are equal when their areas are, and such types cannot be hashed.
    is_one && functions::operator("=", op.left, op.right).is_some_and(is_hashable_operator)
}

fn joined_columns(left: &PhysicalPlan, right: &PhysicalPlan) -> Vec<ColId> {
    left.columns.iter().chain(&right.columns).copied().collect()
}

fn output_columns(kind: JoinKind, left: &PhysicalPlan, both: Vec<ColId>) -> Vec<ColId> {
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
        let mut left = self.rel_side(left, needed, &used)?;
        let mut right = self.rel_side(right, needed, &used)?;

        // A hash join has no use for the order of its inputs.
        for side in [&mut left, &mut right] {
            if let Op::Scan(scan) = &mut side.op {
                scan.joined = true;
            }
        }

        let (left_keys, right_keys) =
            self.join_keys(keys, &sides, &left.columns, &right.columns)?;
        let both = joined_columns(&left, &right);
        self.input_rows = left.rows;
        let residual = self.residual(residual, &both)?;

        // Many columns are there for the conditions alone.
        let all = output_columns(kind, &left, both);
        let is_read = |slot: &usize| needed.contains(&all[*slot]);
        let emit: Vec<usize> = (0..all.len()).filter(is_read).collect();
        let columns = emit.iter().map(|slot| all[*slot]).collect();
        let join =
            HashJoin { kind, left, right, left_keys, right_keys, residual, emit, is_left_named };
        Ok(self.node(Op::HashJoin(Box::new(join)), columns, rows))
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
            let ExprKind::Call(_, args) = key.kind else { continue };
            let Ok([a, b]) = <[Expr; 2]>::try_from(args) else { continue };

            // The condition may name either side first.
            let (a, b) = if sides.is_left(&a) { (a, b) } else { (b, a) };
            left_keys.push(self.expr(a, left)?);
            right_keys.push(self.expr(b, right)?);
        }
        Ok((left_keys, right_keys))
    }

    fn residual(&mut self, parts: Vec<Expr>, layout: &[ColId]) -> SqlResult<Option<Expr>> {
        if parts.is_empty() {
            return Ok(None);
        }
        self.expr(Expr::and(parts), layout).map(Some)
    }
}

// Joins whose right rows are found by a key, for each left row.

/// Rows that are read and hashed in the time that it takes to fetch one by its key.
pub(super) const POINT_ROWS: f64 = 25.0;
/// The same for a scan of those with equal leading columns of a key.
const SPAN_ROWS: f64 = 250.0;
/// The same for an inner table of unknown size, which may take very long to read.
const UNKNOWN_ROWS: f64 = 4.0;

impl PhysicalPlanner<'_> {
    #[allow(clippy::too_many_arguments)]
    fn lookup(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        get: Get,
        (filters, on): (Vec<Expr>, Vec<Expr>),
        access: AccessPath,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let own = get.own_columns();
        // Keys were matched over filters and join conditions together: split them again.
        let count = filters.len();
        let used_on: Vec<usize> =
            access.found.used.iter().filter(|&&i| i >= count).map(|i| i - count).collect();
        let used = read_by(&on);

        let left = self.rel_side(left, needed, &used)?;
        let mut scan_parts = filters;
        let mut residual = Vec::new();

        // Conditions that the keys express belong to the scan.
        for (i, part) in on.into_iter().enumerate() {
            if used_on.contains(&i) { scan_parts.push(part) } else { residual.push(part) }
        }
        // Positions of the used conditions within `scan_parts`.
        let mut found = access.found;
        found.used.retain(|&i| i < count);
        found.used.extend(count..scan_parts.len());
        let access = AccessPath { found, ..access };

        let right_needed = needed_of_scan(&own, get.row_key, &residual, needed, &used);

        let (right, right_columns, _) =
            self.build_scan(get, scan_parts, access, &right_needed, &left.columns)?;
        let mut both = left.columns.clone();
        both.extend(right_columns.iter().copied());
        let residual = self.residual(residual, &both)?;

        let columns = output_columns(kind, &left, both);
        let right_types = right_columns.iter().map(|c| self.ty(*c)).collect();

        // The right side is no node of its own, but EXPLAIN counts its rows apart.
        let right_id = self.new_node_id();
        let join = LookupJoin { kind, left, right, right_types, residual, right_id };
        Ok(self.node(Op::LookupJoin(Box::new(join)), columns, rows))
    }

    /// The right side's own conditions and the way to its rows by columns of the left side, when that
    /// is worth it.
    fn lookup_access(
        &self,
        left: &LogicalPlan,
        right: &LogicalPlan,
        on: &[Expr],
        needed: &NeededColumns,
    ) -> Option<(Get, Vec<Expr>, AccessPath)> {
        let (get, filters) = filtered_table(right)?;

        // A lookup neither locks rows nor waits for the session.
        if get.lock.is_some() || filters.iter().any(Expr::waits) {
            return None;
        }

        let mut get = get.clone();
        let own = get.own_columns();
        let mut parts = filters.clone();
        parts.extend(on.iter().cloned());
        self.keep_usable(&mut get, &parts);
        let found = restrictions(&parts, &own, &|id| get.position(id), &get.table);

        let uses_on = |used: &[usize]| used.iter().any(|&i| i >= filters.len());

        // An index is enough for the lookup if it has all of these columns.
        let ids = wanted_columns(&get, &parts, needed);
        let access = best(&get, &found, &ids, &|columns, unique| {
            let mut m = match_index(&get.table, get.rows(), columns, unique, &found);
            // Ranges per left row would read too much.
            if m.spec.range.take().is_some() {
                let equal = m.spec.equal.len();
                m.used.truncate(equal);
            }
            m
        });
        if access.found.spec.equal.is_empty() || !uses_on(&access.found.used) {
            return None;
        }

        // With several keys for each left row, a lookup costs more than is counted here.
        let is_array = access.found.spec.equal.iter().any(|c| c.is_array || c.values.len() > 1);
        let is_worth_it = is_cheap(estimate(left), &access, get.rows());
        (is_worth_it && !is_array).then_some((get, filters, access))
    }
}

fn needed_of_scan(
    own: &NeededColumns,
    row_key: Option<ColId>,
    residual: &[Expr],
    needed: &NeededColumns,
    used: &NeededColumns,
) -> NeededColumns {
    // The scan gives what is needed above, and what the other conditions read.
    let mut right_needed: NeededColumns =
        own.iter().copied().filter(|c| needed.contains(c)).collect();
    right_needed.extend(read_by(residual).intersection(own));
    right_needed.extend(row_key.filter(|k| needed.contains(k) || used.contains(k)));
    right_needed
}

/// Whether so many lookups take less time than to read the whole table.
fn is_cheap(lookups: f64, access: &AccessPath, table: Option<u64>) -> bool {
    let rows_a_lookup = match access.found.spec.unique {
        _ if table.is_none() => UNKNOWN_ROWS,
        true => POINT_ROWS,
        false => SPAN_ROWS,
    };
    lookups * rows_a_lookup <= crate::optimize::table_rows(table)
}

/// A stored table and the conditions on it; `None` for anything else.
fn filtered_table(rel: &LogicalPlan) -> Option<(&Get, Vec<Expr>)> {
    let (LogicalPlan::Get(get), filter) = rel.below_filter() else { return None };

    // As in a filter: what is cheap comes first.
    let mut parts = conjuncts_of(filter);
    parts.sort_by_cached_key(Expr::price);
    Some((get, parts))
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

    fn lateral(
        &mut self,
        kind: JoinKind,
        left: LogicalPlan,
        right: LogicalPlan,
        on: Expr,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let free = right.free_columns();
        let mut used = free.clone();
        on.free_columns(&mut used);
        let left = self.rel_side(left, needed, &used)?;
        let wanted = self.side_needed(&right, needed, &used);

        // The right side reads columns of the left row as outer values.
        let (params, saved) = self.hand_in(&free, &left.columns);

        let right = self.for_each(left.rows, |lower| lower.rel(right, &wanted))?;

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
