//! Conditions on joins, and those above them, move into the inputs.

use super::filters::push;
use super::narrow::{narrow, narrowed};
use super::ors::restriction;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{JoinKind, Rel};
use std::collections::BTreeSet;

pub(super) fn push_join(
    kind: JoinKind,
    left: Rel,
    right: Rel,
    on: Expr,
    lateral: bool,
    predicates: Vec<Expr>,
) -> Rel {
    let left_columns = left.column_set();
    let right_columns = right.column_set();
    // An outer join whose padded rows no condition lets pass is an inner one.
    let kind = narrowed(kind, &left_columns, &right_columns, &predicates);

    // With its sides exchanged it is a left join, and the rest looks at those alone.
    if kind == JoinKind::Right && !lateral {
        return push_join(JoinKind::Left, right, left, on, false, predicates);
    }

    // The same holds for outer joins in the inputs, of which this join leaves out some rows.
    let parts = on.into_conjuncts();
    let (left, right) = narrowed_inputs(kind, (left, right), &parts, &predicates);

    let mut sides = Sides { left_columns, right_columns, ..Sides::default() };
    parts.into_iter().for_each(|part| sides.take_on(part, kind));
    predicates.into_iter().for_each(|part| sides.take_where(part, kind));
    Rel::Join {
        kind,
        left: Box::new(push(left, sides.left)),
        right: Box::new(push(right, sides.right)),
        on: Expr::and(sides.on),
        lateral,
    }
    .filter(Expr::and(sides.up))
}

fn narrowed_inputs(
    kind: JoinKind,
    (left, right): (Rel, Rel),
    parts: &[Expr],
    predicates: &[Expr],
) -> (Rel, Rel) {
    match kind {
        JoinKind::Inner => {
            let all: Vec<Expr> = parts.iter().chain(predicates).cloned().collect();
            (narrow(left, &all), narrow(right, &all))
        }
        JoinKind::Semi => (narrow(left, parts), narrow(right, parts)),
        JoinKind::Left | JoinKind::Anti => (left, narrow(right, parts)),
        _ => (left, right),
    }
}

/// Where the conditions of a join and above it go.
#[derive(Default)]
struct Sides {
    left_columns: BTreeSet<ColId>,
    right_columns: BTreeSet<ColId>,
    /// Into the left input.
    left: Vec<Expr>,
    /// Into the right one.
    right: Vec<Expr>,
    /// They stay in the join.
    on: Vec<Expr>,
    /// They stay above it.
    up: Vec<Expr>,
}

impl Sides {
    /// Whether a condition uses columns of the left and of the right side.
    fn used(&self, condition: &Expr) -> (bool, bool) {
        let columns = condition.columns();
        let uses = |side: &BTreeSet<ColId>| columns.iter().any(|column| side.contains(column));
        (uses(&self.left_columns), uses(&self.right_columns))
    }

    /// What a condition over both sides asks of one of them.
    fn restriction(&self, condition: &Expr, side: (bool, bool)) -> Option<Expr> {
        restriction(condition, &|part| self.used(part) == side)
    }

    /// A part of ON. It removes no left row of a LEFT JOIN: a row without partner comes with NULLs.
    fn take_on(&mut self, part: Expr, kind: JoinKind) {
        let used = self.used(&part);
        if used == (true, true) && kind != JoinKind::Full {
            self.right.extend(self.restriction(&part, (false, true)));
            if matches!(kind, JoinKind::Inner | JoinKind::Semi) {
                self.left.extend(self.restriction(&part, (true, false)));
            }
        }

        match (kind, used) {
            (JoinKind::Inner | JoinKind::Semi, (true, false)) => self.left.push(part),
            (JoinKind::Full, _) => self.on.push(part),
            // A right row that fails its own condition finds no partner, so it need not reach the
            // join.
            (_, (false, true)) => self.right.push(part),
            _ => self.on.push(part),
        }
    }

    /// A part of WHERE. It sees these NULLs, so what it says of the right side of a LEFT JOIN stays
    /// above the join.
    fn take_where(&mut self, part: Expr, kind: JoinKind) {
        let used = self.used(&part);
        if used == (true, true) && kind != JoinKind::Full {
            self.left.extend(self.restriction(&part, (true, false)));
            if kind == JoinKind::Inner {
                self.right.extend(self.restriction(&part, (false, true)));
            }
        }

        match (kind, used) {
            (JoinKind::Full, _) => self.up.push(part),
            // A subquery that runs for every row had better see the few that the join leaves.
            (JoinKind::Semi | JoinKind::Anti, _) if part.waits_for_each_row() => {
                self.up.push(part);
            }
            (_, (true, false)) => self.left.push(part),
            (JoinKind::Inner, (false, true)) => self.right.push(part),
            (JoinKind::Inner, (true, true)) => self.on.push(part),
            _ => self.up.push(part),
        }
    }
}
