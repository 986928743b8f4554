//! In which order a physical plan gives its rows. A sort that it has done already is left out.

use super::access_path::{ColumnOrder, index_order};
use plan::expr::Expr;
use plan::partition::Limits;
use plan::physical::{Op, PhysicalPlan, Scan, SortSlot};
use plan::walk::deep;
use std::sync::Arc;
use types::collation::Rules;

/// A hash join that keeps an order cannot spill, so it may have no more right rows than this.
const UNSPILLED_ROWS_MAX: f64 = 100_000.0;

/// Makes a plan give its rows in the order of as many leading keys as it can, and answers how many these are. A plan
/// that is no pipeline is held to an order only if it is a plain scan that has all of it.
pub(super) fn presort(node: &mut PhysicalPlan, keys: &[SortSlot], is_pipeline: bool) -> usize {
    let sorted = Walk { is_pipeline, binds: false }.node(node, keys);
    if sorted == 0 || (sorted < keys.len() && !is_pipeline) {
        return 0;
    }
    Walk { is_pipeline, binds: true }.node(node, &keys[..sorted])
}

#[derive(Clone, Copy)]
struct Walk {
    is_pipeline: bool,
    /// Tells the operators that the order is relied on. Otherwise it only asks.
    binds: bool,
}

impl Walk {
    fn node(self, node: &mut PhysicalPlan, keys: &[SortSlot]) -> usize {
        deep(|| match &mut node.op {
            Op::Empty => keys.len(),
            Op::Scan(scan) => self.scan(scan, keys),
            Op::Project { input, exprs } => {
                self.node(input, &below(keys, |slot| exprs[slot].as_slot()))
            }
            Op::Filter { input, .. } => self.node(input, keys),
            _ if !self.is_pipeline => 0,

            Op::With { body: input, .. } | Op::Distinct { input, is_grouped: true, .. } => {
                self.node(input, keys)
            }
            Op::Sort { keys: own, .. } => common(own, keys),
            Op::Aggregate(plan) => {
                common(&plan.presorted, &below(keys, |slot| plan.groups.get(slot)?.as_slot()))
            }
            Op::Window { input, is_sorted: true, .. } | Op::ProjectSet { input, .. } => {
                self.left(input, keys)
            }
            Op::Window { presorted, .. } => common(presorted, keys),
            Op::LookupJoin(join) => self.left(&mut join.left, keys),
            Op::NestedLoop(join) if join.kind.starts_from_left_rows() => {
                self.left(&mut join.left, keys)
            }
            Op::HashJoin(join)
                if join.kind.starts_from_left_rows() && join.right.rows <= UNSPILLED_ROWS_MAX =>
            {
                join.keeps_order |= self.binds;
                self.left(&mut join.left, &below(keys, |slot| Some(join.emit[slot])))
            }
            Op::Append { order, .. } if !order.is_empty() => common(order, keys),
            Op::Append { inputs, order, merges } => {
                let sorted =
                    inputs.iter_mut().map(|input| self.node(input, keys)).min().unwrap_or(0);
                if self.binds {
                    *order = keys.to_vec();
                    *merges = !line_up(inputs, keys[0]);
                }
                sorted
            }
            _ => 0,
        })
    }

    /// An input whose columns come out first.
    fn left(self, input: &mut PhysicalPlan, keys: &[SortSlot]) -> usize {
        let width = input.types.len();
        self.node(input, &below(keys, |slot| (slot < width).then_some(slot)))
    }

    fn scan(self, scan: &mut Scan, keys: &[SortSlot]) -> usize {
        // Groups from shards have no order.
        if scan.partial.is_some() || scan.top.is_some() {
            return 0;
        }
        let column = |key: &SortSlot| {
            Some((
                scan.columns.get(scan.emit[key.slot])?.id,
                key.desc,
                key.nulls_first,
                Rules::of(key.ty.oid),
            ))
        };
        let wanted: Vec<ColumnOrder> = keys.iter().map_while(column).collect();
        let (sorted, reverse) = index_order(&scan.table, scan.index, &scan.facts, &wanted);

        // Another operator may rely on the direction that it has.
        if scan.ordered && reverse.is_some_and(|reverse| reverse != scan.reverse) {
            return 0;
        }
        if self.binds {
            scan.reverse = reverse.unwrap_or(scan.reverse);
            scan.ordered = true;
        }
        sorted
    }
}

/// The leading keys that an input has, by its slots.
fn below(keys: &[SortSlot], slot: impl Fn(usize) -> Option<usize>) -> Vec<SortSlot> {
    keys.iter().map_while(|key| Some(SortSlot { slot: slot(key.slot)?, ..*key })).collect()
}

fn common(a: &[SortSlot], b: &[SortSlot]) -> usize {
    let plain = |key: &SortSlot| (key.slot, key.desc, key.nulls_first, Rules::of(key.ty.oid));
    a.iter().zip(b).take_while(|(a, b)| plain(a) == plain(b)).count()
}

/// Puts partitions by ranges of the first key in its order, so that they need no merge. False if they are not such.
fn line_up(inputs: &mut Vec<PhysicalPlan>, key: SortSlot) -> bool {
    let limits: Option<Vec<Arc<Limits>>> =
        inputs.iter().map(|input| limits_of(input, key.slot)).collect();
    let is_in_order = |limits: &Arc<Limits>| Rules::of(limits.ty().oid) == Rules::of(key.ty.oid);
    let Some(limits) = limits.filter(|all| all.iter().all(is_in_order)) else { return false };
    let rank = |own: &Limits| limits.iter().filter(|other| other.precede(own)).count();
    let mut places: Vec<usize> = (0..limits.len()).collect();
    places.sort_by_cached_key(|at| rank(&limits[*at]));
    if !places.is_sorted_by(|a, b| limits[*a].precede(&limits[*b])) {
        return false;
    }

    if key.desc {
        places.reverse();
    }
    *inputs = places
        .into_iter()
        .map(|at| std::mem::replace(&mut inputs[at], PhysicalPlan::empty()))
        .collect();
    true
}

fn limits_of(node: &PhysicalPlan, slot: usize) -> Option<Arc<Limits>> {
    match &node.op {
        Op::Project { input, exprs } => limits_of(input, Expr::as_slot(&exprs[slot])?),
        Op::Filter { input, .. } | Op::Sort { input, .. } => limits_of(input, slot),
        Op::Scan(scan) if scan.partial.is_none() => {
            let id = scan.columns.get(scan.emit[slot])?.id;
            scan.partition.iter().find(|column| column.id == id).map(|column| column.limits.clone())
        }
        _ => None,
    }
}
