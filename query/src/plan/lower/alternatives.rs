//! The keys that an OR allows: a column that has a value in each arm has one of these values.
//!
//! ```text
//! a = 1 OR a = 2                          keys: a IN (1, 2)
//! (a, b) IN ((1, 2), (3, 4))              keys: a IN (1, 3) AND b IN (2, 4); the OR is checked
//! (a = 1 AND c > 0) OR a = 2              keys: a IN (1, 2); the OR is checked
//! ```
//!
//! This does not hold if an arm says nothing of the column, as in `a = 1 OR b = 2`.

use super::restrictions::{Restriction, Test, restrictions};
use crate::optimize::cannot_fail;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::Get;
use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;
use types::{Datum, SqlType};

/// Up to so many arms, all columns get keys. The lists of the columns multiply, so with more arms
/// only the first column of an index does.
const COMBINED_ARMS_MAX: usize = 32;

/// The values that columns may have, by the columns' positions.
type Values = BTreeMap<usize, Vec<Expr>>;

/// The restrictions that follow from the ORs among these conjuncts.
pub(super) fn of_ors(get: &Get, parts: &[Expr], own: &BTreeSet<ColId>) -> Vec<Restriction> {
    let mut out = Vec::new();
    for (part, expr) in parts.iter().enumerate() {
        let ExprKind::Or(arms) = &expr.kind else { continue };
        let combines = arms.len() <= COMBINED_ARMS_MAX || is_plain(expr);

        for (position, values) in of_all_arms(get, arms, own) {
            out.push(Restriction { part, position, test: Test::Equal(values), combines });
        }
    }
    out
}

/// Whether the keys that a conjunct gives are all that it says. If not, rows are checked against it.
pub(super) fn is_plain(part: &Expr) -> bool {
    let ExprKind::Or(arms) = &part.kind else { return true };
    arms.iter().all(|arm| conjuncts(arm).len() == 1)
}

fn of_all_arms(get: &Get, arms: &[Expr], own: &BTreeSet<ColId>) -> Values {
    let mut arms = arms.iter().map(|arm| of_arm(get, arm, own));
    let mut all = arms.next().unwrap_or_default();

    // A column stays as long as each further arm has values for it.
    while !all.is_empty()
        && let Some(mut arm) = arms.next()
    {
        all.retain(|position, _| arm.contains_key(position));
        for (position, values) in &mut all {
            values.extend(arm.remove(position).unwrap_or_default());
        }
    }
    all
}

fn of_arm(get: &Get, arm: &Expr, own: &BTreeSet<ColId>) -> Values {
    let mut out = Values::new();
    for found in restrictions(conjuncts(arm), own, &|id| get.position(id), &get.table) {
        // Keys are computed before any row is read, but the arm may guard its value against an
        // error: `t.n <> 0 AND id = 10 / t.n`.
        if let Some(values) = listed(found.test).filter(|values| values.iter().all(cannot_fail)) {
            out.entry(found.position).or_insert(values);
        }
    }
    out
}

/// The values that a test allows, if they can be listed before the statement runs.
fn listed(test: Test) -> Option<Vec<Expr>> {
    match test {
        Test::Equal(values) => Some(values),
        Test::EqualAny(Expr { kind: ExprKind::Const(Datum::Array(array)), .. })
            if !array.values.is_empty() =>
        {
            let ty = SqlType::new(array.element_oid);
            Some(array.values.iter().map(|value| Expr::constant(value.clone(), ty)).collect())
        }
        _ => None,
    }
}

fn conjuncts(arm: &Expr) -> &[Expr] {
    match &arm.kind {
        ExprKind::And(parts) => parts,
        _ => from_ref(arm),
    }
}
