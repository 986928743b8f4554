//! What shards do besides filtering: limits, the first rows of an order, aggregation in parts. All
//! of it looks through projections, down to the scan.

use super::foreign_scan::push_first;
use base::layout::PRIMARY_INDEX;
use plan::expr::parts::{NODES_MAX, nodes_of};
use plan::expr::{Expr, ExprKind};
use plan::physical::*;
use plan::pushable::is_pushable;
use plan::volatility::is_volatile;
use types::collation::Rules;
use types::{Datum, SqlType};

/// Shards reduce the rows of no more short spans than these.
const FRAGMENT_SPANS_MAX: usize = 256;

/// Tells the scans below that no more rows are needed.
pub(super) fn push_limit(node: &mut PhysicalPlan, bounds: &LimitExprs) {
    if !is_fixed(bounds) {
        return;
    }
    match &mut node.op {
        Op::Scan(scan)
            if scan.partial.is_none() && (scan.local_filter.is_none() || scan.lock.is_some()) =>
        {
            scan.limit = Some(bounds.clone());
        }
        Op::Project { input, .. } => push_limit(input, bounds),
        Op::Append { inputs, .. } => inputs.iter_mut().for_each(|input| push_limit(input, bounds)),
        Op::Filter { .. } | Op::ForeignScan(_) => push_first(node, &[], bounds),
        // Rows beyond the limit stay unlocked.
        Op::Lock { limit, .. } => *limit = Some(bounds.clone()),
        _ => {}
    }
}

/// A limit that comes to the same number in every run.
fn is_fixed(bounds: &LimitExprs) -> bool {
    let mut parts = bounds.limit.iter().chain(&bounds.offset);
    bounds.limit.is_some() && !parts.any(Expr::has_volatile)
}

/// Tells the scan below that only the first rows in an order are needed.
pub(super) fn push_top(node: &mut PhysicalPlan, keys: &[SortSlot], bounds: &LimitExprs) {
    if !is_fixed(bounds) {
        return;
    }
    push_first(node, keys, bounds);

    // The scan needs the keys in its own slots.
    let key_of = |key: &SortSlot| match Rules::of(key.ty.oid) {
        Some(_) => Expr::slot(key.slot, node.types[key.slot]).relabelled(key.ty),
        None => Expr::slot(key.slot, key.ty),
    };
    let exprs = keys.iter().map(key_of).collect();
    let Some((node, exprs)) = over_scan(node, exprs) else { return };
    let Op::Scan(scan) = &mut node.op else { return };
    let sorted = exprs.into_iter().zip(keys).map(|(e, key)| (e, key.desc, key.nulls_first));
    scan.top = Some(TopRows { keys: sorted.collect(), limit: bounds.clone() });
}

/// Lets shards leave out rows of which they have seen the like. `on` are all columns, or it is not
/// this kind of DISTINCT.
pub(super) fn push_distinct(node: &mut PhysicalPlan, on: &[usize]) {
    if on.is_empty()
        || on.len() != node.columns.len()
        || !(0..on.len()).all(|slot| on.contains(&slot))
    {
        return;
    }
    let exprs = (0..on.len()).map(|slot| Expr::slot(slot, node.types[slot])).collect();
    let (columns, types) = (node.columns.clone(), node.types.clone());
    if push_groups(node, exprs, Vec::new()).is_some() {
        node.columns = columns;
        node.types = types;
    }
}

/// Moves an aggregation that shards can do in parts onto the scan below it.
pub(super) fn push_aggregate(node: &mut AggregateNode) {
    // Shards aggregate for a single set of groups, and they do not sort.
    if node.sets.is_some() || node.calls.iter().any(|call| !call.order.is_empty()) {
        return;
    }
    if node.calls.iter().all(|call| call.function.splittable && !call.distinct) {
        push_parts(node);
    } else if node.calls.iter().all(|call| call.distinct && call.filter.is_none()) {
        push_distinct_arguments(node);
    }
}

/// Shards send groups with states, to be merged.
fn push_parts(node: &mut AggregateNode) {
    let groups = node.groups.clone();
    let types: Vec<SqlType> = groups.iter().map(|group| group.ty).collect();
    if push_groups(&mut node.input, groups, node.calls.clone()).is_none() {
        return;
    }

    // The groups come first in what shards send, and the encoded states behind them.
    node.groups = types.iter().enumerate().map(|(slot, ty)| Expr::slot(slot, *ty)).collect();
    node.input.types = types;
    node.input.types.extend(node.calls.iter().map(|_| SqlType::BYTEA));
    node.merges = true;
}

/// Shards send each combination of groups and arguments once.
fn push_distinct_arguments(node: &mut AggregateNode) {
    // `count(DISTINCT a)` needs each `a` of a group only once.
    let args = node.calls.iter().flat_map(|call| &call.args);
    let exprs: Vec<Expr> = node.groups.iter().chain(args).cloned().collect();
    let types: Vec<SqlType> = exprs.iter().map(|expr| expr.ty).collect();
    if push_groups(&mut node.input, exprs, Vec::new()).is_none() {
        return;
    }
    node.input.types = types;
    let args = node.calls.iter_mut().flat_map(|call| &mut call.args);
    for (slot, expr) in node.groups.iter_mut().chain(args).enumerate() {
        *expr = Expr::slot(slot, expr.ty);
    }
}

/// Puts groups and aggregates, over the node's output, on the scan below, which takes the node's
/// place. `None`, and nothing done, when shards cannot do it or when it would save nothing.
fn push_groups(
    node: &mut PhysicalPlan,
    groups: Vec<Expr>,
    calls: Vec<AggregateSlot>,
) -> Option<()> {
    let group_count = groups.len();
    let mut exprs = groups;

    // Behind the groups come the arguments and the filter of each call.
    for call in &calls {
        exprs.extend(call.args.iter().chain(&call.filter).cloned());
    }
    let (below, mut groups) = over_scan(node, exprs)?;
    let mut rest = groups.split_off(group_count).into_iter();
    let inward = |call: AggregateSlot| AggregateSlot {
        args: rest.by_ref().take(call.args.len()).collect(),
        filter: call.filter.and_then(|_| rest.next()),
        ..call
    };

    let calls = calls.into_iter().map(inward).collect();
    let Op::Scan(scan) = &mut below.op else { return None };
    if !can_repeat(scan, &groups) {
        return None;
    }
    scan.partial = Some(PartialAggregate { groups, calls });
    let scan = std::mem::replace(below, PhysicalPlan::empty());
    *node = scan;
    Some(())
}

/// Groups that hold the whole key of a row are never met twice.
fn can_repeat(scan: &Scan, groups: &[Expr]) -> bool {
    // Groups of single rows would only add work on the shards.
    let grouped = || groups.iter().filter_map(|group| scan.columns.get(group.as_slot()?));
    let is_grouped = |id: u32| grouped().any(|column| column.id == id);
    !scan.table.key.iter().all(|key| is_grouped(key.column))
}

/// The scan under projections, and expressions over the node's output as expressions over the
/// scan's slots; `None` unless shards can evaluate them on all rows that the scan gives.
fn over_scan(node: &mut PhysicalPlan, exprs: Vec<Expr>) -> Option<(&mut PhysicalPlan, Vec<Expr>)> {
    let (mut node, mut exprs) = (node, exprs);

    // Above a projection a slot is one of its outputs. What computes the output takes its place.
    while matches!(node.op, Op::Project { .. }) {
        let Op::Project { input, exprs: made } = &mut node.op else { return None };
        // A call is made for each row, also if nothing reads its result.
        let has_effect = |e: &Expr| is_volatile(e) || matches!(e.kind, ExprKind::Awaited { .. });
        if made.iter().any(|expr| expr.any(&has_effect)) || !stays_small(&exprs, made) {
            return None;
        }
        exprs = substituted(exprs, |slot| made[slot].clone());
        node = input;
    }

    if !exprs.iter().all(is_pushable) {
        return None;
    }

    let Op::Scan(scan) = &node.op else { return None };
    if !gives_spans(scan) {
        return None;
    }

    let width = scan.columns.len();
    if scan.emit.iter().any(|slot| *slot >= width) {
        // The row's key is known to the session alone.
        return None;
    }
    let types: Vec<SqlType> = scan.columns.iter().map(|column| column.ty).collect();
    let emit = scan.emit.clone();
    Some((node, substituted(exprs, |slot| Expr::slot(emit[slot], types[emit[slot]]))))
}

/// Whole stretches of an index that holds all that is needed, with no more to be done to the rows.
fn gives_spans(scan: &Scan) -> bool {
    scan.local_filter.is_none()
        && !scan.ordered
        && scan.lock.is_none()
        && scan.limit.is_none()
        && scan.top.is_none()
        && scan.partial.is_none()
        && !scan.row_key
        && !scan.keys.is_points()
        && !has_many_short_spans(scan)
        && scan.search.is_none()
        && (scan.covering || scan.index == PRIMARY_INDEX)
}

/// A fragment runs once for each span, while the rows of many short ones come with one request.
fn has_many_short_spans(scan: &Scan) -> bool {
    let listed = |column: &KeyColumn| match &column.values[..] {
        [Expr { kind: ExprKind::Const(Datum::Array(array)), .. }] if column.is_array => {
            array.values.len()
        }
        values => values.len(),
    };
    let spans = scan.keys.equal.iter().map(listed).fold(1, usize::saturating_mul);
    scan.has_short_spans && (scan.keys.limit.is_some() || spans > FRAGMENT_SPANS_MAX)
}

/// Whether expressions are worth making in which these ones take the place of slots.
fn stays_small(exprs: &[Expr], made: &[Expr]) -> bool {
    let sizes: Vec<usize> = made.iter().map(nodes_of).collect();
    let mut nodes = 0;
    for expr in exprs {
        expr.visit(&mut |part| nodes += part.as_slot().map_or(1, |at| sizes[at]));
    }
    nodes <= NODES_MAX || sizes.iter().all(|size| *size == 1)
}

fn substituted(mut exprs: Vec<Expr>, slot: impl Fn(usize) -> Expr) -> Vec<Expr> {
    for expr in &mut exprs {
        expr.rewrite(&mut |part| {
            if let ExprKind::Slot(at) = part.kind {
                *part = slot(at);
            }
        });
    }
    exprs
}
