//! In which order inner joins are made: the one with the smallest results in between.
//!
//! ```text
//! customer, nation (2 of 25 rows), supplier, lineitem joined by their keys:
//! nation, supplier, lineitem, customer        no result is larger than the last one
//! nation, supplier, customer, lineitem        many customers for each supplier of their nation
//! ```
//!
//! From each of the smallest inputs on, the input is joined next that leaves the fewest rows; the best
//! of these orders is taken. Inputs without a condition to those before them wait to the end.

use super::estimate::estimate;
use super::join_size::{share_of_equal, share_of_other};
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::Rel;
use std::collections::BTreeSet;

/// So many inputs are tried as the first one.
const STARTS_MAX: usize = 12;

/// Inputs by their numbers, and the conditions that connect them.
struct Graph {
    rows: Vec<f64>,
    edges: Vec<Edge>,
}

/// A condition over several inputs.
struct Edge {
    ends: Vec<usize>,
    /// The fraction of combined rows that it lets pass.
    share: f64,
    is_equality: bool,
}

/// The order in which inputs are joined under these conditions, by their numbers.
pub(super) fn join_order(inputs: &[Rel], conditions: &[Expr]) -> Vec<usize> {
    let rows: Vec<f64> = inputs.iter().map(estimate).collect();
    let columns: Vec<BTreeSet<ColId>> = inputs.iter().map(Rel::column_set).collect();

    let edge = |condition: &Expr| {
        let used = condition.columns();
        let ends: Vec<usize> =
            (0..inputs.len()).filter(|at| !columns[*at].is_disjoint(&used)).collect();

        // Only between two inputs can a condition be the equality of a join.
        let equal = match ends.as_slice() {
            [a, b] => share_of_equal((&inputs[*a], rows[*a]), (&inputs[*b], rows[*b]), condition),
            _ => None,
        };
        let share = equal.unwrap_or_else(|| share_of_other(condition, &columns));
        Edge { ends, share, is_equality: equal.is_some() }
    };

    // A condition on one input connects nothing.
    let edges = conditions.iter().map(edge).filter(|edge| edge.ends.len() > 1).collect();
    Graph { rows, edges }.best_order()
}

impl Graph {
    fn best_order(&self) -> Vec<usize> {
        let mut starts: Vec<usize> = (0..self.rows.len()).collect();
        starts.sort_by(|a, b| self.rows[*a].total_cmp(&self.rows[*b]));

        // A good order mostly begins with a small input, so only the smallest ones are tried.
        starts.truncate(STARTS_MAX);

        let orders = starts.into_iter().map(|start| self.order_from(start));
        let best = orders.min_by(|(a, _), (b, _)| a.total_cmp(b));
        best.map(|(_, order)| order).unwrap_or_default()
    }

    /// The rows of all results in between, and the order.
    fn order_from(&self, start: usize) -> (f64, Vec<usize>) {
        let mut is_joined = vec![false; self.rows.len()];
        is_joined[start] = true;
        let (mut order, mut rows, mut cost) = (vec![start], self.rows[start], 0.0);
        while order.len() < self.rows.len() {
            let others = (0..self.rows.len()).filter(|input| !is_joined[*input]);
            let results = others.map(|input| {
                let (is_connected, share) = self.connection(&is_joined, input);

                // `false` comes first in the order, so connected inputs are joined before the
                // others.
                (!is_connected, rows * self.rows[input] * share, input)
            });
            let next = results.min_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
            let Some((_, size, input)) = next else { break };

            is_joined[input] = true;
            order.push(input);
            rows = size.max(1.0);
            cost += rows;
        }
        (cost, order)
    }

    /// Whether a condition connects an input with those that are joined, and which fraction of the pairs
    /// passes all that can be asked then. Of several equalities the most selective one counts.
    fn connection(&self, is_joined: &[bool], input: usize) -> (bool, f64) {
        let can_be_asked = |edge: &&Edge| {
            edge.ends.contains(&input) && edge.ends.iter().all(|e| *e == input || is_joined[*e])
        };
        let (mut is_connected, mut equal, mut others) = (false, 1.0f64, 1.0f64);
        for edge in self.edges.iter().filter(can_be_asked) {
            is_connected = true;
            match edge.is_equality {
                true => equal = equal.min(edge.share),
                false => others *= edge.share,
            }
        }
        (is_connected, equal * others)
    }
}
