//! The operators and buffers of runs that have ended. Each thread has its own, so that no run waits for another.

use super::BatchPool;
use crate::op::Operator;
use crate::write::ParentChecks;
use base::RowBuffer;
use base::cache::{Cache, LockedCache};
use rustc_hash::FxHashMap;
use std::cell::RefCell;

/// The trees of one thread.
const BYTES_MAX: usize = 8 << 20;
const PLANS_MAX: usize = 1024;

/// Larger trees are built for each run.
pub(crate) const TREE_BYTES_MAX: usize = BYTES_MAX / 16;

/// Most trees of one plan, and most sets of buffers. Runs that wait or call each other need one each.
const COPIES_MAX: usize = 8;

/// The operators of a plan, reset.
pub(crate) struct OperatorTree {
    pub root: Box<dyn Operator>,
    pub subplans: FxHashMap<usize, Box<dyn Operator>>,
    pub parents: Option<Box<ParentChecks>>,
}

impl OperatorTree {
    pub(crate) fn new(root: Box<dyn Operator>) -> OperatorTree {
        OperatorTree { root, subplans: FxHashMap::default(), parents: None }
    }
}

/// Memory that serves any plan.
#[derive(Default)]
pub(crate) struct Buffers {
    pub pool: BatchPool,
    pub stored: RowBuffer,
}

thread_local! {
    /// By the numbers of their plans. A list weighs as many trees as it has room for.
    static TREES: LockedCache<u64, Vec<OperatorTree>> = Cache::new(BYTES_MAX, PLANS_MAX).locked();
    static BUFFERS: RefCell<Vec<Buffers>> = const { RefCell::new(Vec::new()) };
}

/// A tree of the plan with this number. It is the caller's alone.
pub(crate) fn take_tree(plan: u64) -> Option<OperatorTree> {
    TREES.with(|trees| trees.lock().get(&plan)?.pop())
}

pub(crate) fn keep_tree(plan: u64, bytes: usize, tree: OperatorTree) {
    // A thread that is ending keeps nothing.
    let _ = TREES.try_with(|trees| {
        let mut trees = trees.lock();
        match trees.get(&plan) {
            None => _ = trees.insert(plan, vec![tree], bytes),
            Some(copies) if copies.len() < copies.capacity() => copies.push(tree),
            Some(copies) if copies.len() < COPIES_MAX => {
                copies.reserve_exact(1);
                copies.push(tree);
                let bytes = bytes * copies.capacity();
                trees.reweigh(&plan, bytes);
            }
            Some(_) => {}
        }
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
