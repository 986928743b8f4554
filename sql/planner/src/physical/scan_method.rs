//! Chooses the method of each scan, from its own features and from its role in the statement.

use base::api::lock::{LockStrength, LockWait};
use base::layout::PRIMARY_INDEX;
use plan::physical::ScanFeature::*;
use plan::physical::{
    Awaited, Batching, KeySource, Locking, Op, PhysicalPlan, Scan, ScanMethod, WriteTarget,
};
use plan::pushable::is_cheap;

/// Beside more expected rows, neither a draw nor the making of a fragment counts.
const SHORT_ROWS_MAX: f64 = 256.0;

/// What the rest of the statement does with the rows of a scan. Each role implies those before it.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Role {
    Any,
    /// Nothing else in the plan reads.
    OnlyRead,
    /// They go straight to an UPDATE or DELETE that runs no code.
    WriteInput,
    /// Nothing but their next versions depends on their values.
    Unobserved,
}

/// See [`plan::Plan::scan_methods`].
pub(super) fn choose(
    root: &PhysicalPlan,
    awaited: &[Awaited],
    has_output: bool,
) -> Vec<Option<ScanMethod>> {
    let (mut methods, first) = (Vec::new(), first_reader(root));
    let subqueries = awaited.iter().filter_map(|awaited| match awaited {
        Awaited::Query(sub) => Some(&sub.node),
        Awaited::Call(_) => None,
    });

    for node in subqueries.chain([first]).flat_map(PhysicalPlan::descendants) {
        let Op::Scan(scan) = &node.op else { continue };
        let role = if node.id == first.id { role(root, awaited, has_output) } else { Role::Any };
        methods.resize(methods.len().max(node.id + 1), None);
        methods[node.id] = Some(method(scan, node.rows <= SHORT_ROWS_MAX, role));
    }
    methods
}

/// The first operator that may read.
fn first_reader(mut node: &PhysicalPlan) -> &PhysicalPlan {
    loop {
        node = match &node.op {
            Op::Project { input, .. } | Op::Limit { input, .. } => input,
            Op::Update(update) => &update.input,
            Op::Delete(delete) => &delete.input,
            _ => return node,
        };
    }
}

/// The role of a scan that is the first reader.
fn role(root: &PhysicalPlan, awaited: &[Awaited], has_output: bool) -> Role {
    if !awaited.is_empty() {
        let is_built_in = |own: &Awaited| matches!(own, Awaited::Call(call) if call.code.is_none());
        return if awaited.iter().all(is_built_in) { Role::OnlyRead } else { Role::Any };
    }
    let write = if let Op::Project { input, .. } = &root.op { &**input } else { root };
    let (target, input) = match &write.op {
        Op::Update(update) if update.moves.is_none() => (&*update.target, &update.input),
        Op::Delete(delete) => (&*delete.target, &delete.input),
        _ => return Role::OnlyRead,
    };

    // The ignored fields only add writes, before which the executor confirms the row, or checks, which do so themselves.
    let WriteTarget {
        table: _,
        schema: _,
        generated: _,
        predicates: _,
        parents: _,
        children: _,
        published_in: _,
        checks,
        memberships,
        view_checks,
        policy_checks,
        triggers,
        seen_by,
    } = target;
    if triggers.is_some() || seen_by.is_some() || !matches!(input.op, Op::Scan(_)) {
        return Role::OnlyRead;
    }

    // A check that a row passes tells something about it.
    let checks = checks.len() + memberships.len() + view_checks.len() + policy_checks.len();
    match root.op {
        Op::Update(_) if checks == 0 && !has_output => Role::Unobserved,
        _ => Role::WriteInput,
    }
}

fn method(scan: &Scan, is_short: bool, role: Role) -> ScanMethod {
    let mut method =
        ScanMethod { locking: locking(scan, is_short, role), ..ScanMethod::general(scan) };

    // The other shortcuts are about spans.
    if method.source != KeySource::Keys {
        method.batching = batching(scan);
        method.is_local_first = !scan.has_all_columns() || defers_fragment(scan, is_short);
        method.is_concurrent = scan.has_all_columns()
            && scan.has_only(&[
                Filter,
                LocalFilter,
                Aggregate,
                Limit,
                Top,
                Search,
                Pruning,
                Groups,
            ]);
    }
    method
}

fn batching(scan: &Scan) -> Batching {
    let is_one_span = scan.has_one_prefix() && !scan.has_groups();
    if is_one_span || !scan.has_only(&[Filter, LocalFilter, Order, Lock, Search, Pruning, Groups]) {
        return Batching::None;
    }

    let locks_all = scan.lock.is_some() && scan.filter.is_none();
    if scan.has_short_spans && (scan.lock.is_none() || !scan.has_all_columns()) {
        Batching::Short
    } else if locks_all && (scan.index == PRIMARY_INDEX || !scan.covering) {
        Batching::Bounded
    } else {
        Batching::None
    }
}

/// True for a scan that may well read few rows, and has little to do for each.
fn defers_fragment(scan: &Scan, is_short: bool) -> bool {
    let is_reduced = scan.filter.is_some() || scan.partial.is_some() || scan.top.is_some();
    let sort_keys = scan.top.iter().flat_map(|top| &top.keys).map(|key| &key.0);
    (is_short && !is_reduced || scan.limit.is_some() || !scan.keys.is_full())
        && scan.has_only(&[
            Filter,
            LocalFilter,
            Aggregate,
            Reverse,
            Order,
            Limit,
            Top,
            Lock,
            Search,
            Pruning,
        ])
        && scan.pushed_exprs().chain(sort_keys).all(is_cheap)
}

fn locking(scan: &Scan, is_short: bool, role: Role) -> Locking {
    let Some(lock) = scan.lock else { return Locking::None };

    // The lock itself reads a row by its primary key.
    if scan.keys.is_point() && scan.index == PRIMARY_INDEX {
        return match role {
            _ if lock.wait != LockWait::Block => Locking::Snapshot,
            Role::Unobserved if scan.has_only(&[Lock]) => Locking::Blind,
            Role::Unobserved | Role::WriteInput if scan.has_only(&[Filter, LocalFilter, Lock]) => {
                Locking::Point
            }
            _ => Locking::Snapshot,
        };
    }

    // FOR KEY SHARE answers the rows of its snapshot, and an optimistic one is current only for what the search has read.
    let finds_few =
        scan.keys.is_point() || is_short && scan.limit.is_none() && !scan.condition.is_empty();
    let is_optimistic = role >= Role::OnlyRead
        && finds_few
        && lock.strength > LockStrength::KeyShared
        && scan.has_only(&[Filter, Reverse, Order, Limit, Lock, Pruning]);
    if is_optimistic { Locking::Optimistic } else { Locking::Snapshot }
}
