//! The operators and buffers of runs that have ended. Each thread has its own, so that no run waits for another.

use super::BatchPool;
use crate::op::Operator;
use crate::write::References;
use base::RowBuffer;
use rustc_hash::FxHashMap;
use std::cell::RefCell;

/// The weight of the trees of one generation.
const GENERATION_WEIGHT: usize = 1024;

/// Heavier trees are built for each run.
pub(crate) const TREE_WEIGHT_MAX: usize = GENERATION_WEIGHT / 8;

/// Most trees of one plan, and most sets of buffers. Runs that wait or call each other need one each.
const COPIES_MAX: usize = 8;

/// The operators of a plan, reset.
pub(crate) struct OperatorTree {
    pub root: Box<dyn Operator>,
    pub subplans: FxHashMap<usize, Box<dyn Operator>>,
    pub references: References,
}

/// Memory that serves any plan.
#[derive(Default)]
pub(crate) struct Buffers {
    pub pool: BatchPool,
    pub stored: RowBuffer,
}

/// Values by the numbers of their plans. When the young ones are too heavy, those that are not young any more go.
struct Generations<T> {
    young: FxHashMap<u64, Vec<T>>,
    old: FxHashMap<u64, Vec<T>>,
    /// Of the young values, and one for each of their plans.
    weight: usize,
}

thread_local! {
    static TREES: RefCell<Generations<OperatorTree>> = RefCell::new(Generations::new());
    static BUFFERS: RefCell<Vec<Buffers>> = const { RefCell::new(Vec::new()) };
}

impl<T> Generations<T> {
    fn new() -> Self {
        Generations { young: FxHashMap::default(), old: FxHashMap::default(), weight: 0 }
    }

    fn take(&mut self, plan: u64, weight: usize) -> Option<T> {
        let young = self.young.get_mut(&plan).and_then(Vec::pop);
        young.inspect(|_| self.weight -= weight).or_else(|| self.old.get_mut(&plan)?.pop())
    }

    fn put(&mut self, plan: u64, weight: usize, value: T) {
        if self.weight + weight >= GENERATION_WEIGHT {
            (self.old, self.weight) = (std::mem::take(&mut self.young), 0);
        }
        let copies = self.young.entry(plan).or_insert_with(|| {
            self.weight += 1;
            Vec::with_capacity(1)
        });
        if copies.len() < COPIES_MAX {
            self.weight += weight;
            copies.push(value);
        }
    }
}

/// A tree of the plan with this number. It is the caller's alone.
pub(crate) fn take_tree(plan: u64, weight: usize) -> Option<OperatorTree> {
    TREES.with_borrow_mut(|trees| trees.take(plan, weight))
}

pub(crate) fn keep_tree(plan: u64, weight: usize, tree: OperatorTree) {
    // A thread that is ending keeps nothing.
    let _ = TREES.try_with(|trees| match types::memory::is_short() {
        true => drop(trees.replace(Generations::new())),
        false => trees.borrow_mut().put(plan, weight, tree),
    });
}

pub(crate) fn take_buffers() -> Buffers {
    BUFFERS.with_borrow_mut(Vec::pop).unwrap_or_default()
}

pub(crate) fn keep_buffers(buffers: Buffers) {
    let _ = BUFFERS.try_with(|all| {
        let mut all = all.borrow_mut();
        if all.len() < COPIES_MAX {
            all.push(buffers);
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_in_use_stays_while_others_come_and_go() {
        let mut kept = Generations::new();
        kept.put(0, 5, 0);
        for plan in 1..5_000 {
            (0..plan % 12).for_each(|_| kept.put(plan, 5, plan));
            assert_eq!((kept.take(0, 5), kept.take(0, 5)), (Some(0), None));
            kept.put(0, 5, 0);

            let values: usize = kept.young.values().chain(kept.old.values()).map(Vec::len).sum();
            assert!(values * 5 <= 2 * GENERATION_WEIGHT);
        }
        assert_eq!(kept.take(1, 5), None);
    }
}
