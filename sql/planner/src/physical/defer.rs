//! Moves the fetching of large values above the sorts, limits, joins and locks that only pass them on.
//!
//! **No operator between a deferred column's scan and its fetch looks at it**, and none copies it.

use super::PhysicalPlanner;
use plan::expr::{Expr, ExprKind};
use plan::physical::{Awaited, Op, PhysicalPlan, Scan, SortSlot};
use plan::walk::deep;
use schema::Table;
use std::collections::BTreeMap;

/// Where the values of a slot come from.
struct Source<'p> {
    scan: &'p mut Scan,
    /// The place among its columns.
    column: usize,
    /// How many rows it gives.
    rows: f64,
    /// On the way all rows are held in memory, or the first are skipped.
    is_held: bool,
}

impl PhysicalPlanner<'_> {
    /// True if ANALYZE has found large values in a column.
    fn has_large_values(&self, table: &Table, column: u32) -> bool {
        let statistics = self.planner.catalog.statistics(table);
        statistics.is_some_and(|all| all.column(column).is_some_and(|own| own.large > 0))
    }

    /// A fetch lies below the write that it feeds, so it reads what a later page of its scan would.
    pub(super) fn defer_large_values(&mut self, root: &mut PhysicalPlan) {
        self.defer_below(root);
        let mut awaited = std::mem::take(&mut self.awaited);
        for own in &mut awaited {
            if let Awaited::Query(sub) = own {
                self.defer_below(&mut sub.node);
            }
        }
        self.awaited = awaited;
    }

    /// The highest operator that a column reaches comes first.
    fn defer_below(&mut self, node: &mut PhysicalPlan) {
        let rows = node.rows;
        let is_spared = |source: &Source<'_>| source.is_held || rows < source.rows;
        let slots = self.defer(node, 0..node.types.len(), is_spared);

        let mut digested = Vec::new();
        match &mut node.op {
            Op::Scan(scan) => self.skip_tested(scan),
            Op::LookupJoin(join) => self.skip_tested(&mut join.right),
            Op::Project { input, exprs } => {
                // The digest is that of the stored bytes.
                let is_as_stored = |Source { scan, column, .. }: &Source<'_>| {
                    !scan.table.columns[scan.columns[*column].position].is_retagged
                };
                digested = self.defer(input, only_in_versions(exprs), is_as_stored);
            }
            _ => {}
        }
        for input in node.inputs_mut() {
            deep(|| self.defer_below(input));
        }

        if let Op::Project { input, .. } = &mut node.op {
            self.fetch_above(input, digested, true);
        }
        self.fetch_above(node, slots, false);
    }

    /// Defers the columns that reach these slots, where that pays. Returns the slots that then need a fetch.
    fn defer(
        &self,
        node: &mut PhysicalPlan,
        slots: impl IntoIterator<Item = usize>,
        pays: impl Fn(&Source<'_>) -> bool,
    ) -> Vec<usize> {
        let mut deferred = Vec::new();
        for slot in slots {
            for Source { scan, column, .. } in sources(node, slot).into_iter().filter(&pays) {
                if !scan.columns[column].is_deferred
                    && self.has_large_values(&scan.table, scan.columns[column].id)
                {
                    scan.columns[column].is_deferred = true;
                    deferred.push(slot);
                }
            }
        }

        deferred.dedup();
        deferred
    }

    fn fetch_above(&mut self, node: &mut PhysicalPlan, slots: Vec<usize>, digests: bool) {
        if !slots.is_empty() {
            let input = Box::new(std::mem::replace(node, PhysicalPlan::empty()));
            let (types, columns, rows) = (input.types.clone(), input.columns.clone(), input.rows);
            let op = Op::Fetch { input, slots, digests };
            *node = PhysicalPlan { id: self.new_node_id(), op, types, columns, rows };
        }
    }

    /// A value that is only tested for NULL is never fetched.
    fn skip_tested(&self, scan: &mut Scan) {
        if scan.lock.is_some() {
            return;
        }
        for at in 0..scan.columns.len() {
            let is_emitted = scan.partial.is_none() && scan.emit.contains(&at);
            scan.columns[at].is_deferred |= !is_emitted
                && !looks_at(scan, at)
                && self.has_large_values(&scan.table, scan.columns[at].id);
        }
    }
}

/// The slots that nothing but `xmin` looks at.
fn only_in_versions(exprs: &[Expr]) -> Vec<usize> {
    let mut arguments: BTreeMap<usize, usize> = BTreeMap::new();
    for expr in exprs {
        expr.visit(&mut |part| match &part.kind {
            ExprKind::Call(callee, args) if callee.is(&functions::ROW_VERSION) => args
                .iter()
                .filter_map(Expr::as_slot)
                .for_each(|slot| *arguments.entry(slot).or_default() += 1),
            _ => {}
        });
    }
    arguments.retain(|slot, count| uses(exprs, *slot) == *count);
    arguments.into_keys().collect()
}

/// The scans whose column reaches an output slot unseen.
fn sources(node: &mut PhysicalPlan, slot: usize) -> Vec<Source<'_>> {
    let rows = node.rows;
    let is_key = |keys: &[SortSlot], slot| keys.iter().any(|key| key.slot == slot);
    let held = |source| Source { is_held: true, ..source };

    deep(move || match &mut node.op {
        Op::Scan(scan) => emitted(scan, slot, rows).into_iter().collect(),
        Op::Filter { input, predicate } => match uses([&*predicate], slot) {
            0 => sources(input, slot),
            _ => Vec::new(),
        },
        Op::Project { input, exprs } => match exprs[slot].as_slot() {
            Some(below) if uses(&*exprs, below) == 1 => sources(input, below),
            _ => Vec::new(),
        },
        Op::Sort { input, keys, .. } => match is_key(keys, slot) {
            false => sources(input, slot).into_iter().map(held).collect(),
            true => Vec::new(),
        },
        Op::Limit { input, bounds, ties } => match ties {
            Some(keys) if is_key(keys, slot) => Vec::new(),
            _ if bounds.offset.is_some() => sources(input, slot).into_iter().map(held).collect(),
            _ => sources(input, slot),
        },
        Op::Append { inputs, order, .. } => match is_key(order, slot) {
            false => inputs.iter_mut().flat_map(|input| sources(input, slot)).collect(),
            true => Vec::new(),
        },
        Op::Lock { input, emit, recheck, .. } => {
            let own = emit[slot];
            let is_copied = recheck.iter().flat_map(|all| &all.copies).any(|(_, it)| *it == own);
            if is_copied || !is_once(emit, own) { Vec::new() } else { sources(input, own) }
        }

        Op::HashJoin(join) => {
            let both = join.emit[slot];
            if uses(&join.residual, both) > 0 || !is_once(&join.emit, both) {
                return Vec::new();
            }
            match both.checked_sub(join.left.types.len()) {
                None if uses(&join.left_keys, both) == 0 => sources(&mut join.left, both),
                Some(own) if uses(&join.right_keys, own) == 0 => sources(&mut join.right, own),
                _ => Vec::new(),
            }
        }
        Op::MergeJoin(join) => match slot.checked_sub(join.left.types.len()) {
            _ if uses(&join.residual, slot) > 0 => Vec::new(),
            None if !is_key(&join.left_keys, slot) => sources(&mut join.left, slot),
            Some(own) if !is_key(&join.right_keys, own) => sources(&mut join.right, own),
            _ => Vec::new(),
        },
        Op::NestedLoop(join) => match slot.checked_sub(join.left.types.len()) {
            _ if uses(&join.on, slot) > 0 => Vec::new(),
            None if join.params.iter().all(|(_, own)| *own != slot) => {
                sources(&mut join.left, slot)
            }
            Some(own) => sources(&mut join.right, own),
            None => Vec::new(),
        },
        Op::LookupJoin(join) => match slot.checked_sub(join.left.types.len()) {
            _ if uses(&join.residual, slot) > 0 => Vec::new(),
            None if !finds_by(&join.right, slot) => sources(&mut join.left, slot),
            // It holds the partners of a whole batch.
            Some(own) => emitted(&mut join.right, own, rows).into_iter().map(held).collect(),
            None => Vec::new(),
        },
        _ => Vec::new(),
    })
}

fn emitted(scan: &mut Scan, slot: usize, rows: f64) -> Option<Source<'_>> {
    // A locking scan gives versions that the snapshot lacks, and reads no more rows than are wanted.
    let column = *scan.emit.get(slot).filter(|_| scan.partial.is_none() && scan.lock.is_none())?;
    let is_read = !scan.columns.get(column)?.is_deferred;
    let is_unseen = is_read && is_once(&scan.emit, column) && !looks_at(scan, column);
    is_unseen.then_some(Source { scan, column, rows, is_held: false })
}

/// True if a scan needs the content of a column itself. A test for NULL does not.
fn looks_at(scan: &Scan, slot: usize) -> bool {
    let top = scan.top.iter().flat_map(|top| &top.keys).map(|(key, ..)| key);
    let aggregated = scan.partial.iter().flat_map(|partial| {
        let args = partial.calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
        partial.groups.iter().chain(args)
    });
    let exprs = scan.filter.iter().chain(&scan.local_filter).chain(&scan.condition);
    let exprs: Vec<&Expr> = exprs.chain(top).chain(aggregated).collect();

    let is_test =
        |part: &Expr| matches!(&part.kind, ExprKind::IsNull(own, _) if own.as_slot() == Some(slot));
    scan.search.is_some() || uses(exprs.clone(), slot) > count(exprs, &is_test)
}

/// True if the right side of a lookup join reads a slot of the left one.
fn finds_by(scan: &Scan, slot: usize) -> bool {
    let is_it = |part: &Expr| part.as_slot() == Some(slot);
    scan.keys.any(&is_it)
        || scan.skip.iter().any(|skip| skip.keys.any(&is_it))
        || scan.is_pruned_by(&is_it)
        || scan.search.is_some()
}

fn is_once(slots: &[usize], slot: usize) -> bool {
    slots.iter().filter(|own| **own == slot).count() == 1
}

fn uses<'e>(exprs: impl IntoIterator<Item = &'e Expr>, slot: usize) -> usize {
    count(exprs, &|part| matches!(part.kind, ExprKind::Slot(own) if own == slot))
}

fn count<'e>(exprs: impl IntoIterator<Item = &'e Expr>, test: &dyn Fn(&Expr) -> bool) -> usize {
    let mut found = 0;
    exprs.into_iter().for_each(|expr| expr.visit(&mut |part| found += usize::from(test(part))));
    found
}
