//! In which order a physical plan gives its rows. A sort that it has done already is left out.

use super::access_path::{ColumnOrder, IndexOrder, index_order};
use super::unstored::emits_placeholders;
use plan::expr::{Expr, ExprKind};
use plan::logical::JoinKind;
use plan::partition::Limits;
use plan::physical::{MergeJoin, MergeOrder, Op, PhysicalPlan, Scan, SortSlot, WindowNode};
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
            Op::Project { input, .. } if matches!(&input.op, Op::Scan(scan) if emits_placeholders(scan)) => {
                self.node(input, keys)
            }
            Op::Project { input, exprs } => {
                match below(keys, |slot| exprs[slot].uncast().as_slot()) {
                    plain if plain.is_empty() && self.is_pipeline && !keys.is_empty() => {
                        self.coalesced(input, exprs, keys)
                    }
                    plain => self.node(input, &plain),
                }
            }
            Op::Filter { input, .. } => self.node(input, keys),
            Op::Window { calls, is_sorted: false, presorted, .. } if presorted.is_empty() => {
                calls.last().map_or(0, |call| common(&window_order(call), keys))
            }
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
            Op::MergeJoin(join) if join.kind.starts_from_left_rows() => {
                self.left(&mut join.left, keys)
            }
            Op::MergeJoin(join) if !join.left_keys[0].nulls_first => {
                let sorted = common(&join.left_keys[..1], keys);
                self.full_join(join, MergeOrder::LeftKey, sorted)
            }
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
            Op::Append { inputs, order, merges, .. } => {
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

    /// Keys that a projection computes as `COALESCE(left key, right key)` of a full merge join.
    fn coalesced(self, input: &mut PhysicalPlan, exprs: &[Expr], keys: &[SortSlot]) -> usize {
        let join = match &mut input.op {
            Op::Filter { input, .. } => return self.coalesced(input, exprs, keys),
            Op::MergeJoin(join) if join.kind == JoinKind::Full => join,
            _ => return 0,
        };

        let (width, mut own) = (join.left.types.len(), Vec::new());
        for (key, (left, right)) in keys.iter().zip(join.left_keys.iter().zip(&join.right_keys)) {
            let ExprKind::Coalesce(args) = &exprs[key.slot].kind else { break };
            let mut slots: Vec<Option<usize>> = args.iter().map(Expr::as_slot).collect();
            slots.sort_unstable();
            if slots != [Some(left.slot), Some(width + right.slot)] {
                break;
            }
            own.push(SortSlot { slot: key.slot, ..*left });
        }
        self.full_join(join, MergeOrder::Keys, common(&own, keys))
    }

    /// A full join that is sorted by so many keys if it keeps this order.
    fn full_join(self, join: &mut MergeJoin, order: MergeOrder, sorted: usize) -> usize {
        if sorted == 0 || join.order.is_some_and(|own| own != order) {
            return 0;
        }
        if self.binds {
            join.order = Some(order);
        }
        sorted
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
        let IndexOrder { sorted, reverse, nulls, wrapped } =
            index_order(&scan.table, scan.index, &scan.facts, &wanted);

        // Lists of keys are read in the order of the keys.
        if wrapped.is_some_and(|place| place < scan.keys.equal.len() || !scan.keys.union.is_empty())
        {
            return 0;
        }

        // Another operator may rely on the order that it has.
        let differs = reverse.is_some_and(|reverse| reverse != scan.reverse)
            || wrapped.is_some() && wrapped != scan.wrapped
            || nulls.iter().any(|(place, moves)| scan.moved_nulls.contains(place) != *moves);
        if scan.ordered && differs {
            return 0;
        }
        if self.binds && !scan.ordered {
            scan.moved_nulls =
                nulls.iter().filter(|(_, moves)| *moves).map(|(at, _)| *at).collect();
            scan.reverse = reverse.unwrap_or(scan.reverse);
            scan.wrapped = wrapped;
            scan.ordered = true;
        }
        sorted
    }
}

/// The leading columns by which a window sorts its rows.
fn window_order(call: &WindowNode) -> Vec<SortSlot> {
    let slot = |(expr, desc, nulls_first): (&Expr, bool, bool)| {
        Some(SortSlot { slot: expr.as_slot()?, desc, nulls_first, ty: expr.ty })
    };
    call.sort_keys().map_while(slot).collect()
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
            scan.partition
                .iter()
                .find(|level| level.first == Some(id))
                .map(|level| level.limits.clone())
        }
        _ => None,
    }
}
