//! Inner joins that follow each other are made in a better order than they were written in, and outer
//! joins that they do not need come after them.
//!
//! ```text
//! (large JOIN larger ON p) JOIN small ON q      (small JOIN large ON q) JOIN larger ON p
//! (a LEFT JOIN b ON p) JOIN c ON q              (a JOIN c ON q) LEFT JOIN b ON p
//! ```
//!
//! The second holds only while `q` does not name a column of `b`. Joins whose right side depends on the
//! row of the left one (LATERAL) stay as they are, and what other joins pad with NULL, and very many joins.

use super::join_order::join_order;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{JoinKind, Rel};
use crate::plan::walk::deep;
use std::collections::BTreeSet;

/// More inputs than this keep their order, which would take long to find. PostgreSQL does so from nine on.
const INPUTS_MAX: usize = 200;

/// Reorders throughout a plan.
pub(super) fn reorder(rel: Rel) -> Rel {
    deep(|| match rel {
        Rel::Join { kind: JoinKind::Inner, lateral: false, .. } if count(&rel) <= INPUTS_MAX => {
            let mut leaves = Vec::new();
            let mut conditions = Vec::new();
            flatten(rel, &mut leaves, &mut conditions);

            // Left joins that the inner ones do not need come after them.
            let outer = take_outer(&mut leaves, &mut conditions);
            let leaves = leaves.into_iter().map(reorder).collect();
            let inner = joined(leaves, conditions);

            // The left joins follow in the order in which they were written.
            outer.into_iter().rev().fold(inner, |left, (right, on)| {
                Rel::plain_join(JoinKind::Left, left, reorder(right), on)
            })
        }
        mut other => {
            other.inputs_mut(&mut |input| *input = reorder(input.take()));
            other
        }
    })
}

/// The inputs of inner joins that follow each other; too many are not counted to the end.
fn count(rel: &Rel) -> usize {
    match rel {
        Rel::Join { kind: JoinKind::Inner, left, right, lateral: false, .. } => {
            let inputs = count(left);
            if inputs > INPUTS_MAX { inputs } else { inputs + count(right) }
        }
        _ => 1,
    }
}

fn flatten(rel: Rel, leaves: &mut Vec<Rel>, conditions: &mut Vec<Expr>) {
    match rel {
        Rel::Join { kind: JoinKind::Inner, left, right, on, lateral: false } => {
            flatten(*left, leaves, conditions);
            flatten(*right, leaves, conditions);
            conditions.extend(on.into_conjuncts());
        }
        // An outer join, for example, is ordered within itself.
        other => leaves.push(other),
    }
}

/// Takes left joins out of the inputs: their right sides with their conditions, the last one first. What
/// the inner joins do not ask for comes after them, when fewer rows are left.
fn take_outer(leaves: &mut Vec<Rel>, conditions: &mut Vec<Expr>) -> Vec<(Rel, Expr)> {
    let mut outer = Vec::new();
    let mut at = 0;
    while at < leaves.len() {
        match leaves[at].take() {
            Rel::Join { kind: JoinKind::Left, left, right, on, lateral: false }
                if !is_asked_for(&right, conditions) && is_pure(&on) =>
            {
                outer.push((*right, on));
                leaves.remove(at);

                // The inputs on its left side are joined with all others.
                flatten(*left, leaves, conditions);
            }
            other => {
                leaves[at] = other;
                at += 1;
            }
        }
    }

    outer
}

fn is_asked_for(rel: &Rel, conditions: &[Expr]) -> bool {
    let own = rel.column_set();
    conditions.iter().any(|condition| !condition.columns().is_disjoint(&own))
}

/// It neither waits for anything nor gives another value each time.
fn is_pure(condition: &Expr) -> bool {
    !condition.waits() && !condition.has_volatile()
}

/// Joins the inputs one after the other, with every condition as soon as it can be asked.
fn joined(inputs: Vec<Rel>, conditions: Vec<Expr>) -> Rel {
    let all: BTreeSet<ColId> = inputs.iter().flat_map(Rel::columns).collect();

    // What asks for none of the inputs is checked once, before any of them is read.
    let (mut conditions, constant): (Vec<_>, Vec<_>) =
        conditions.into_iter().partition(|condition| !condition.columns().is_disjoint(&all));
    let order = join_order(&inputs, &conditions);
    let mut inputs: Vec<Option<Rel>> = inputs.into_iter().map(Some).collect();
    let mut ordered = order.into_iter().filter_map(|at| inputs[at].take());
    let Some(mut rel) = ordered.next() else { return Rel::Unit };

    let mut columns = rel.column_set();
    for right in ordered {
        columns.extend(right.columns());
        // Columns of the queries around this one are always known.
        let can_be_asked =
            |c: &Expr| c.columns().iter().all(|id| columns.contains(id) || !all.contains(id));
        let (now, later): (Vec<_>, Vec<_>) = conditions.into_iter().partition(can_be_asked);
        conditions = later;

        rel = Rel::plain_join(JoinKind::Inner, rel, right, Expr::and(now));
    }

    // With a single input there is no join that could ask the first ones.
    conditions.extend(constant);
    rel.filter(Expr::and(conditions))
}
