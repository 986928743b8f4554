//! Moves the fetching of large values above the sorts, limits, windows, joins and locks that only pass them on.
//!
//! **No operator between a deferred column's scan and its fetch looks at its content**, and none copies it. Its reference tells
//! whether it is NULL and how many bytes it has, so a value of which nothing else is asked is never fetched.

use super::PhysicalPlanner;
use base::Version;
use plan::expr::{Callee, Expr, ExprKind};
use plan::physical::{Awaited, Op, PhysicalPlan, Scan, SortSlot, WindowNode};
use plan::walk::deep;
use schema::Table;
use std::collections::BTreeMap;
use types::oid;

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

    fn tracer(&self) -> Tracer {
        Tracer {
            knows_lengths: self.planner.catalog.cluster_version() >= Version::DEFERRED_LENGTHS,
        }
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
            Op::Aggregate(own) if !own.merges => {
                let calls = own.calls.iter().flat_map(|call| {
                    let order = call.order.iter().map(|(key, ..)| key);
                    call.args.iter().chain(&call.direct).chain(&call.filter).chain(order)
                });
                self.skip_unseen(&mut own.input, own.groups.iter().chain(calls).collect());
            }
            Op::Project { input, exprs } => {
                self.skip_unseen(input, exprs.iter().collect());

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
            for Source { scan, column, .. } in
                self.tracer().sources(node, slot).into_iter().filter(&pays)
            {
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

    /// The input's values that none of these expressions looks at are never fetched.
    fn skip_unseen(&self, input: &mut PhysicalPlan, exprs: Vec<&Expr>) {
        let is_unseen = |slot: &usize| self.tracer().looks(exprs.iter().copied(), *slot) == 0;
        let slots = (0..input.types.len()).filter(is_unseen);
        self.defer(input, slots, |_| true);
    }

    /// Nor are those that a scan neither looks at nor hands on.
    fn skip_tested(&self, scan: &mut Scan) {
        if scan.lock.is_some() {
            return;
        }
        for at in 0..scan.columns.len() {
            let is_emitted = scan.partial.is_none() && scan.emit.contains(&at);
            scan.columns[at].is_deferred |= !is_emitted
                && !self.tracer().looks_at(scan, at)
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

/// Follows slots down to their scans.
#[derive(Clone, Copy)]
struct Tracer {
    /// All nodes can take a length from a reference.
    knows_lengths: bool,
}

impl Tracer {
    /// The scans whose column reaches an output slot unseen.
    fn sources(self, node: &mut PhysicalPlan, slot: usize) -> Vec<Source<'_>> {
        let rows = node.rows;
        let is_key = |keys: &[SortSlot], slot| keys.iter().any(|key| key.slot == slot);
        let held = |source| Source { is_held: true, ..source };

        deep(move || match &mut node.op {
            Op::Scan(scan) => self.emitted(scan, slot, rows).into_iter().collect(),
            Op::Filter { input, predicate } => match self.looks([&*predicate], slot) {
                0 => self.sources(input, slot),
                _ => Vec::new(),
            },
            Op::Project { input, exprs } => match exprs[slot].as_slot() {
                Some(below) if self.looks(&*exprs, below) == 1 => self.sources(input, below),
                _ => Vec::new(),
            },
            Op::Sort { input, keys, .. } => match is_key(keys, slot) {
                false => self.sources(input, slot).into_iter().map(held).collect(),
                true => Vec::new(),
            },
            Op::Distinct { input, on, .. } if !on.contains(&slot) => self.sources(input, slot),
            Op::Window { input, calls, presorted, .. }
                if slot < input.types.len()
                    && !is_key(presorted, slot)
                    && self.looks(calls.iter().flat_map(exprs_of), slot) == 0 =>
            {
                self.sources(input, slot).into_iter().map(held).collect()
            }
            Op::Limit { input, bounds, ties } => match ties {
                Some(keys) if is_key(keys, slot) => Vec::new(),
                _ if bounds.offset.is_some() => {
                    self.sources(input, slot).into_iter().map(held).collect()
                }
                _ => self.sources(input, slot),
            },
            Op::Append { inputs, order, .. } => match is_key(order, slot) {
                false => inputs.iter_mut().flat_map(|input| self.sources(input, slot)).collect(),
                true => Vec::new(),
            },
            Op::Lock { input, emit, recheck, .. } => {
                let own = emit[slot];
                let is_copied =
                    recheck.iter().flat_map(|all| &all.copies).any(|(_, it)| *it == own);
                if is_copied || !is_once(emit, own) { Vec::new() } else { self.sources(input, own) }
            }

            Op::HashJoin(join) => {
                let both = join.emit[slot];
                if self.looks(&join.residual, both) > 0 || !is_once(&join.emit, both) {
                    return Vec::new();
                }
                match both.checked_sub(join.left.types.len()) {
                    None if self.looks(&join.left_keys, both) == 0 => {
                        self.sources(&mut join.left, both)
                    }
                    Some(own) if self.looks(&join.right_keys, own) == 0 => {
                        self.sources(&mut join.right, own)
                    }
                    _ => Vec::new(),
                }
            }
            Op::MergeJoin(join) => match slot.checked_sub(join.left.types.len()) {
                _ if self.looks(&join.residual, slot) > 0 => Vec::new(),
                None if !is_key(&join.left_keys, slot) => self.sources(&mut join.left, slot),
                Some(own) if !is_key(&join.right_keys, own) => self.sources(&mut join.right, own),
                _ => Vec::new(),
            },
            Op::NestedLoop(join) => match slot.checked_sub(join.left.types.len()) {
                _ if self.looks(&join.on, slot) > 0 => Vec::new(),
                None if join.params.iter().all(|(_, own)| *own != slot) => {
                    self.sources(&mut join.left, slot)
                }
                Some(own) => self.sources(&mut join.right, own),
                None => Vec::new(),
            },
            Op::LookupJoin(join) => match slot.checked_sub(join.left.types.len()) {
                _ if self.looks(&join.residual, slot) > 0 => Vec::new(),
                None if !finds_by(&join.right, slot) => self.sources(&mut join.left, slot),
                // It holds the partners of a whole batch.
                Some(own) => {
                    self.emitted(&mut join.right, own, rows).into_iter().map(held).collect()
                }
                None => Vec::new(),
            },
            _ => Vec::new(),
        })
    }

    fn emitted(self, scan: &mut Scan, slot: usize, rows: f64) -> Option<Source<'_>> {
        // A locking scan gives versions that the snapshot lacks, and reads no more rows than are wanted.
        let column =
            *scan.emit.get(slot).filter(|_| scan.partial.is_none() && scan.lock.is_none())?;
        let is_read = !scan.columns.get(column)?.is_deferred;
        let is_unseen = is_read && is_once(&scan.emit, column) && !self.looks_at(scan, column);
        is_unseen.then_some(Source { scan, column, rows, is_held: false })
    }

    /// True if a scan needs the content of a column itself.
    fn looks_at(self, scan: &Scan, slot: usize) -> bool {
        let top = scan.top.iter().flat_map(|top| &top.keys).map(|(key, ..)| key);
        let aggregated = scan.partial.iter().flat_map(|partial| {
            let args = partial.calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
            partial.groups.iter().chain(args)
        });
        let exprs = scan.filter.iter().chain(&scan.local_filter).chain(&scan.condition);
        let exprs = exprs.chain(top).chain(aggregated);
        scan.search.is_some() || self.looks(exprs, slot) > 0
    }

    /// How often expressions need the content of a slot.
    fn looks<'e>(self, exprs: impl IntoIterator<Item = &'e Expr>, slot: usize) -> usize {
        let is_answered = |part: &Expr| match &part.kind {
            ExprKind::IsNull(own, _) => own.as_slot() == Some(slot),
            ExprKind::Call(callee, args) if self.knows_lengths && counts_bytes(callee) => {
                args[0].as_slot() == Some(slot)
            }
            _ => false,
        };
        exprs.into_iter().map(|expr| uses([expr], slot) - count([expr], &is_answered)).sum()
    }
}

/// True for the functions that give the bytes of a text or a `bytea`.
pub(super) fn counts_bytes(callee: &Callee) -> bool {
    let Callee::Function(function) = callee else { return false };
    matches!(
        (function.name, function.args),
        ("octet_length", [oid::TEXT | oid::BPCHAR | oid::BYTEA]) | ("length", [oid::BYTEA])
    )
}

fn exprs_of(call: &WindowNode) -> impl Iterator<Item = &Expr> {
    let offsets = [&call.frame.start, &call.frame.end].into_iter().filter_map(|own| own.offset());
    let keys = call.sort_keys().map(|(key, ..)| key);
    call.args.iter().chain(&call.filter).chain(keys).chain(offsets)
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
