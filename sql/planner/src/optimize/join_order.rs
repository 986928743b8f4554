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

use super::estimate::{equality_selectivity, estimate, other_selectivity};
use crate::hints::{Aliases, aliases, corrected_rows, leading, options_of};
use crate::physical::search::{ROWS_PER_SEARCH, is_searched_by};
use plan::expr::{ColId, Expr};
use plan::hints::{JoinTree, Methods, PlanOptions};
use plan::logical::{JoinKind, LogicalPlan};
use plan::walk::deep;
use std::collections::BTreeSet;

/// More inputs than this keep their order, which would take long to find. PostgreSQL does so from nine on.
const INPUTS_MAX: usize = 200;

/// Reorders throughout a plan.
pub(super) fn reorder(rel: LogicalPlan) -> LogicalPlan {
    deep(|| match rel {
        LogicalPlan::Join { kind: JoinKind::Inner, lateral: false, .. }
            if count(&rel) <= INPUTS_MAX =>
        {
            let mut leaves = Vec::new();
            let mut conditions = Vec::new();
            flatten(rel, &mut leaves, &mut conditions);

            // Left joins that the inner ones do not need come after them.
            let outer = take_outer(&mut leaves, &mut conditions);
            let leaves = leaves.into_iter().map(reorder).collect();
            let inner = joined(leaves, conditions, None);

            // The left joins follow in the order in which they were written.
            outer.into_iter().rev().fold(inner, |left, (right, on)| {
                LogicalPlan::plain_join(JoinKind::Left, left, reorder(right), on)
            })
        }
        mut other => {
            other.inputs_mut(&mut |input| *input = reorder(input.take()));
            other
        }
    })
}

/// No more inputs are tried as the one that drives a pipeline.
const DRIVERS_MAX: usize = 4;

/// Inner joins in the best order from each of the inputs on that may come first.
pub(crate) fn orders_by_start(
    rel: &LogicalPlan,
    may_start: &dyn Fn(&LogicalPlan) -> bool,
) -> Vec<LogicalPlan> {
    let (mut leaves, mut conditions) = (Vec::new(), Vec::new());
    flatten(rel.clone(), &mut leaves, &mut conditions);
    let starts = (0..leaves.len()).filter(|at| may_start(&leaves[*at])).take(DRIVERS_MAX);
    starts.map(|start| joined(leaves.clone(), conditions.clone(), Some(start))).collect()
}

/// The inputs of inner joins that follow each other; too many are not counted to the end.
fn count(rel: &LogicalPlan) -> usize {
    match rel {
        LogicalPlan::Join { kind: JoinKind::Inner, left, right, lateral: false, .. } => {
            let inputs = count(left);
            if inputs > INPUTS_MAX { inputs } else { inputs + count(right) }
        }
        _ => 1,
    }
}

fn flatten(rel: LogicalPlan, leaves: &mut Vec<LogicalPlan>, conditions: &mut Vec<Expr>) {
    match rel {
        LogicalPlan::Join { kind: JoinKind::Inner, left, right, on, lateral: false } => {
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
fn take_outer(
    leaves: &mut Vec<LogicalPlan>,
    conditions: &mut Vec<Expr>,
) -> Vec<(LogicalPlan, Expr)> {
    let mut outer = Vec::new();
    let mut at = 0;
    while at < leaves.len() {
        match leaves[at].take() {
            LogicalPlan::Join { kind: JoinKind::Left, left, right, on, lateral: false }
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

fn is_asked_for(rel: &LogicalPlan, conditions: &[Expr]) -> bool {
    let own = rel.column_set();
    conditions.iter().any(|condition| !condition.columns().is_disjoint(&own))
}

/// It neither waits for anything nor gives another value each time.
fn is_pure(condition: &Expr) -> bool {
    !condition.waits() && !condition.has_volatile()
}

/// Joins the inputs one after the other, with every condition as soon as it can be asked.
fn joined(
    mut inputs: Vec<LogicalPlan>,
    conditions: Vec<Expr>,
    mut start: Option<usize>,
) -> LogicalPlan {
    let all: BTreeSet<ColId> = inputs.iter().flat_map(LogicalPlan::columns).collect();

    // What asks for none of the inputs is checked once, before any of them is read.
    let (mut conditions, constant): (Vec<_>, Vec<_>) =
        conditions.into_iter().partition(|condition| !condition.columns().is_disjoint(&all));
    let join = |left: LogicalPlan, right: LogicalPlan, conditions: &mut Vec<Expr>| {
        let columns: BTreeSet<ColId> = left.columns().into_iter().chain(right.columns()).collect();
        // Columns of the queries around this one are always known.
        let can_be_asked =
            |c: &mut Expr| c.columns().iter().all(|id| columns.contains(id) || !all.contains(id));
        let now = conditions.extract_if(.., can_be_asked).collect();
        LogicalPlan::plain_join(JoinKind::Inner, left, right, Expr::and(now))
    };

    // The tables of a Leading hint become the first input.
    let options = options_of(&inputs).cloned();
    if let Some((_, tree, _)) = options.as_deref().and_then(leading)
        && let Some(first) =
            take_tree(tree, &mut inputs, &mut |left, right| join(left, right, &mut conditions))
    {
        inputs.insert(0, first);
        start = Some(0);
    }

    let order = join_order(&inputs, &conditions, start, options.as_deref());
    let mut inputs: Vec<Option<LogicalPlan>> = inputs.into_iter().map(Some).collect();
    let mut ordered = order.into_iter().filter_map(|at| inputs[at].take());
    let Some(mut rel) = ordered.next() else { return LogicalPlan::Unit };

    for right in ordered {
        rel = join(rel, right, &mut conditions);
    }

    // With a single input there is no join that could ask the first ones.
    conditions.extend(constant);
    rel.filter(Expr::and(conditions))
}

/// Takes out the inputs that a tree names, and joins them in its shape.
fn take_tree(
    tree: &JoinTree,
    inputs: &mut Vec<LogicalPlan>,
    join: &mut dyn FnMut(LogicalPlan, LogicalPlan) -> LogicalPlan,
) -> Option<LogicalPlan> {
    match tree {
        JoinTree::Table(name) => {
            let at = inputs.iter().position(|input| aliases(input).contains(name))?;
            Some(inputs.remove(at))
        }
        JoinTree::Pair(sides) => {
            let sides = sides.each_ref().map(|side| deep(|| take_tree(side, inputs, join)));
            sides.into_iter().flatten().reduce(join)
        }
    }
}

// In which order inner joins are made: the one with the smallest results in between.
//
// ```text
// customer, nation (2 of 25 rows), supplier, lineitem joined by their keys:
// nation, supplier, lineitem, customer        no result is larger than the last one
// nation, supplier, customer, lineitem        many customers for each supplier of their nation
// ```
//
// From each of the smallest inputs on, the input is joined next that leaves the fewest rows; the best
// of these orders is taken. Inputs without a condition to those before them wait to the end.
//
// A GiST or GIN index finds rows only as long as its table is joined with nothing else. So an order also pays for the
// searches, or for the pairs that are compared in their place:
//
// ```text
// stop, place, kind        a search in `place` for each stop
// kind, place, stop        each stop is compared with each place
// ```
//
// Likewise, an equality such as `seat.id = line.first + place.n` is the key of a join only if `seat` comes last of the three.

/// So many inputs are tried as the first one.
const STARTS_MAX: usize = 12;

/// Inputs by their numbers, and the conditions that connect them.
struct Graph<'a> {
    /// With the tables of each input.
    options: Option<(&'a PlanOptions, Vec<Aliases>)>,
    keeps_order: bool,
    rows: Vec<f64>,
    edges: Vec<Edge>,
}

/// A condition over several inputs.
struct Edge {
    ends: Vec<usize>,
    /// The fraction of combined rows that it lets pass.
    share: f64,
    is_equality: bool,
    /// Of an equality between one input and an expression over several others, that input.
    lone: Option<usize>,
    /// The ends whose rows an index with search keys finds by it.
    searched: Vec<usize>,
}

/// The order in which inputs are joined under these conditions, by their numbers.
fn join_order(
    inputs: &[LogicalPlan],
    conditions: &[Expr],
    start: Option<usize>,
    options: Option<&PlanOptions>,
) -> Vec<usize> {
    let rows: Vec<f64> = inputs.iter().map(estimate).collect();
    let columns: Vec<BTreeSet<ColId>> = inputs.iter().map(LogicalPlan::column_set).collect();

    let edge = |condition: &Expr| {
        let used = condition.columns();
        let ends: Vec<usize> =
            (0..inputs.len()).filter(|at| !columns[*at].is_disjoint(&used)).collect();

        let lone = (ends.len() > 2).then(|| lone_input(condition, &columns)).flatten();
        let side = |at: usize| (&inputs[at], rows[at]);
        let equal = match ends.as_slice() {
            [a, b] => equality_selectivity(side(*a), side(*b), condition),
            _ => lone.and_then(|at| equality_selectivity(side(at), side(at), condition)),
        };
        let share = equal.unwrap_or_else(|| other_selectivity(condition, &columns));
        let searched = ends
            .iter()
            .copied()
            .filter(|at| equal.is_none() && is_searched_by(&inputs[*at], condition));
        Edge { searched: searched.collect(), ends, share, is_equality: equal.is_some(), lone }
    };

    // A condition on one input connects nothing.
    let edges = conditions.iter().map(edge).filter(|edge| edge.ends.len() > 1).collect();
    let keeps_order = options.is_some_and(|own| own.disabled.has(Methods::JOIN_REORDERING));
    let options = options.map(|own| (own, inputs.iter().map(aliases).collect()));
    let graph = Graph { options, keeps_order, rows, edges };
    let start = if keeps_order { Some(0) } else { start };
    start.map_or_else(|| graph.best_order(), |start| graph.order_from(start).1)
}

/// The input that has one operand of an equality to itself, and no part in the other.
fn lone_input(condition: &Expr, inputs: &[BTreeSet<ColId>]) -> Option<usize> {
    let (a, b) = condition.as_equality()?;
    let (a, b) = (a.columns(), b.columns());
    [(&a, &b), (&b, &a)].into_iter().find_map(|(own, other)| {
        let mut read = (0..inputs.len()).filter(|at| !inputs[*at].is_disjoint(own));
        read.next().filter(|at| read.next().is_none() && inputs[*at].is_disjoint(other))
    })
}

impl Graph<'_> {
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
                (
                    (!is_connected, !is_connected && !self.adds_to_key(&is_joined, input)),
                    self.corrected(&order, input, rows * self.rows[input] * share),
                    input,
                )
            });
            let next = results.min_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
            let Some((_, size, input)) = next else { break };

            cost += self.search_cost(&is_joined, (&order, rows), input);
            is_joined[input] = true;
            order.push(input);
            rows = size.max(1.0);
            cost += rows;
        }
        (cost, order)
    }

    /// Whether an input and some that are joined are parts of an expression by which a later one is found.
    fn adds_to_key(&self, is_joined: &[bool], input: usize) -> bool {
        !self.keeps_order
            && self.edges.iter().any(|edge| {
                edge.lone.is_some_and(|lone| lone != input && !is_joined[lone])
                    && edge.ends.contains(&input)
                    && edge.ends.iter().any(|end| is_joined[*end])
            })
    }

    /// The work of joining an input to so many rows of others, if no key does that and an index or another order could.
    fn search_cost(&self, is_joined: &[bool], (order, rows): (&[usize], f64), next: usize) -> f64 {
        let edges = || self.edges_to(is_joined, next);
        let is_key = |edge: &Edge| edge.is_equality && edge.lone.is_none_or(|lone| lone == next);
        if edges().any(is_key)
            || edges().all(|edge| edge.searched.is_empty() && edge.lone.is_none())
        {
            return 0.0;
        }

        // The first two inputs may still change places.
        let is_searched = |input: usize| edges().any(|edge| edge.searched.contains(&input));
        let forward = is_searched(next).then_some(rows);
        let backward = matches!(order, [only] if is_searched(*only)).then_some(self.rows[next]);
        let searches = forward.into_iter().chain(backward).map(|count| count * ROWS_PER_SEARCH);
        searches.fold(rows * self.rows[next], f64::min)
    }

    /// The conditions that can be asked once an input is joined too.
    fn edges_to(&self, is_joined: &[bool], input: usize) -> impl Iterator<Item = &Edge> {
        self.edges.iter().filter(move |edge| {
            edge.ends.contains(&input) && edge.ends.iter().all(|e| *e == input || is_joined[*e])
        })
    }

    /// The size of a result as hints have it. If all are the same, the written order decides.
    fn corrected(&self, joined: &[usize], next: usize, rows: f64) -> f64 {
        match &self.options {
            _ if self.keeps_order => 1.0,
            Some((options, aliases)) if !options.hints.is_empty() => {
                let tables = joined.iter().copied().chain([next]).flat_map(|at| &aliases[at]);
                corrected_rows(options, &tables.cloned().collect(), rows)
            }
            _ => rows,
        }
    }

    /// Whether a condition connects an input with those that are joined, and which fraction of the pairs
    /// passes all that can be asked then. Of several equalities the most selective one counts.
    fn connection(&self, is_joined: &[bool], input: usize) -> (bool, f64) {
        let (mut is_connected, mut equal, mut others) = (false, 1.0f64, 1.0f64);
        for edge in self.edges_to(is_joined, input) {
            is_connected = true;
            match edge.is_equality {
                true => equal = equal.min(edge.share),
                false => others *= edge.share,
            }
        }
        (is_connected, equal * others)
    }
}
