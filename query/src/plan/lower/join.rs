//! Joins: by hash, by key lookup, or by nested loop.

use super::join_sides::Sides;
use super::needed::with_read;
use super::rows::{is_told_keys, made_for_each};
use super::search::searched_for_each;
use super::{Lower, Needed};
use crate::optimize::{estimate, is_pure, is_volatile, untied};
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::physical::*;
use crate::plan::rel::{JoinKind, Rel};
use types::SqlResult;

impl Lower<'_> {
    #[allow(clippy::too_many_arguments)]
    pub(super) fn join(
        &mut self,
        kind: JoinKind,
        left: Rel,
        right: Rel,
        on: Expr,
        lateral: bool,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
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
            && !self.is_told(&right, &parts, &sides)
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
        left: Rel,
        right: Rel,
        on: Expr,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        // Only a column that nothing reads may have tied the right side to the left row.
        if let Some(right) = without_unread(&right, &on, needed)
            && let Rel::Join { kind, left, right, on, lateral: false } =
                untied(kind, Box::new(left.clone()), Box::new(right), on.clone())
        {
            return self.join(kind, *left, *right, on, false, needed, rows);
        }
        self.lateral(kind, left, right, on, needed, rows)
    }

    /// The session makes rows of a virtual table faster if it knows their keys. A hash join tells it
    /// all of them at once, but one that runs again and again keeps all rows for it.
    fn is_told(&self, right: &Rel, parts: &[Expr], sides: &Sides) -> bool {
        self.runs.is_none()
            && is_told_keys(right, parts.iter().filter(|part| sides.is_equality(part)))
    }

    /// Joins by equalities, and by all other conditions.
    fn join_by(
        &mut self,
        (keys, residual): (Vec<Expr>, Vec<Expr>),
        kind: JoinKind,
        left: Rel,
        right: Rel,
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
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
        left: Rel,
        right: Rel,
        (parts, waiting): (Vec<Expr>, Vec<Expr>),
        needed: &Needed,
        rows: f64,
    ) -> SqlResult<Node> {
        let (left, right) = (Box::new(left), Box::new(right));
        if kind == JoinKind::Inner {
            let join = Rel::Join { kind, left, right, on: Expr::and(parts), lateral: false };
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
    fn should_swap(&self, left: &Rel, right: &Rel, parts: &[Expr]) -> bool {
        let (l, r) = (estimate(left), estimate(right));
        let all = Needed::new();
        let sides = Sides::new(left, right);
        let has_equality = parts.iter().any(|part| sides.is_equality(part));
        let has_way = |from: &Rel, to: &Rel| {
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

    pub(super) fn side_needed(&self, side: &Rel, needed: &Needed, used: &Needed) -> Needed {
        side.columns().into_iter().filter(|c| needed.contains(c) || used.contains(c)).collect()
    }

    pub(super) fn rel_side(
        &mut self,
        side: Rel,
        needed: &Needed,
        used: &Needed,
    ) -> SqlResult<Node> {
        let wanted = self.side_needed(&side, needed, used);
        self.rel(side, &wanted)
    }
}

/// The right side of a join without the columns that nothing reads; `None` if it has none of these.
fn without_unread(right: &Rel, on: &Expr, needed: &Needed) -> Option<Rel> {
    let Rel::Project { input, exprs } = right else { return None };
    let read = with_read(needed, [on]);

    let is_read = |(column, expr): &&(ColId, Expr)| read.contains(column) || expr.has_volatile();
    let kept: Vec<(ColId, Expr)> = exprs.iter().filter(is_read).cloned().collect();
    (kept.len() < exprs.len()).then(|| Rel::Project { input: input.clone(), exprs: kept })
}

/// Whether it makes no difference how often a condition is evaluated.
fn may_begin_again(condition: &Expr) -> bool {
    !condition.any(&|e| match &e.kind {
        ExprKind::Host(..) => true,
        ExprKind::Subquery(sub) => !is_pure(&sub.rel),
        _ => is_volatile(e),
    })
}
