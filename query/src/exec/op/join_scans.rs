//! From which scans the key of a hash join comes.

use super::join_kinds::returns_right;
use crate::exec::exprs::has_volatile;
use crate::exec::partners::Partners;
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::physical::{HashJoin, NestedLoop, Node, Op, Scan};
use crate::plan::rel::{FunctionSource, JoinKind};
use functions::Volatility;
use types::{SqlType, oid};

/// A column of a scan.
pub(super) struct Place {
    /// The number of the scan and its own slot.
    pub(super) at: (usize, usize),
    /// For rows that the session makes up: about how many there are.
    pub(super) made: Option<u64>,
}

/// True for keys that shards can look for.
pub(super) fn is_integer(ty: SqlType) -> bool {
    matches!(ty.oid, oid::INT4 | oid::INT8)
}

/// True for keys by which the session finds rows.
fn is_looked_up(ty: SqlType) -> bool {
    matches!(ty.oid, oid::OID | oid::NAME | oid::TEXT | oid::INT2 | oid::INT4 | oid::INT8)
}

/// The scans that a join key over the output of a node comes from.
pub(super) fn scans_of(node: &Node, key: &Expr) -> Vec<Place> {
    let mut places = Vec::new();
    if let ExprKind::Slot(slot) = key.kind {
        find_scans(node, slot, &mut places);
    }
    places.retain(|place| match place.made {
        Some(_) => is_looked_up(key.ty),
        None => is_integer(key.ty),
    });
    places
}

/// Finds the scans whose column comes out of a node in this slot, where a row that is missing in the scan is
/// missing in the output and changes nothing else.
fn find_scans(node: &Node, slot: usize, out: &mut Vec<Place>) {
    match &node.op {
        Op::Scan(scan) => {
            let column = column_of(scan, slot);
            out.extend(column.map(|column| Place { at: (node.id, column), made: None }));
        }
        Op::HostRows { all, .. } => out.push(Place { at: (node.id, slot), made: Some(*all) }),
        Op::Filter { input, predicate } if !has_volatile(predicate) => {
            find_scans(input, slot, out);
        }
        Op::Project { input, exprs } if !exprs.iter().any(has_volatile) => {
            if let ExprKind::Slot(slot) = exprs[slot].kind {
                find_scans(input, slot, out);
            }
        }
        // The sets are the columns behind those of the input.
        Op::ProjectSet { input, calls }
            if slot < input.types.len()
                && calls.iter().all(|(source, args)| is_without_effects(source, args)) =>
        {
            find_scans(input, slot, out);
        }
        Op::Append { inputs } => inputs.iter().for_each(|input| find_scans(input, slot, out)),
        Op::Sort { input, limit: None, .. } => find_scans(input, slot, out),
        // A group is left out as a whole, as all its rows have the same key.
        Op::Aggregate(plan) if plan.sets.is_none() => {
            if let Some(ExprKind::Slot(slot)) = plan.groups.get(slot).map(|group| &group.kind) {
                find_scans(&plan.input, *slot, out);
            }
        }
        Op::HashJoin(join) => find_in_join(join, slot, out),
        Op::LookupJoin(join) if slot < join.left.types.len() => find_scans(&join.left, slot, out),
        // A function of each left row: `FROM t, unnest(t.a)`.
        Op::NestedLoop(join) if slot < join.left.types.len() && is_led_by_left(join) => {
            find_scans(&join.left, slot, out);
        }
        // Others may count their rows, as LIMIT does, or look at all of them, as window functions do.
        _ => {}
    }
}

/// The same for the output of a hash join.
fn find_in_join(join: &HashJoin, slot: usize, out: &mut Vec<Place>) {
    match join.emit[slot] {
        // The right rows of the others come out without a left one.
        slot if slot < join.left.types.len() && !returns_right(join.kind) => {
            find_scans(&join.left, slot, out);
        }
        slot if join.kind == JoinKind::Inner => {
            find_scans(&join.right, slot - join.left.types.len(), out);
        }
        _ => {}
    }
}

/// Whether a join above has told the session which rows it wants below a node: there are few then.
pub(super) fn is_told(node: &Node, partners: &Partners) -> bool {
    match &node.op {
        Op::HostRows { .. } => partners.of_made(node.id).next().is_some(),
        Op::Filter { input, .. }
        | Op::Project { input, .. }
        | Op::ProjectSet { input, .. }
        | Op::Sort { input, .. } => is_told(input, partners),
        Op::Aggregate(plan) => is_told(&plan.input, partners),
        Op::HashJoin(join) => {
            let is_inner = join.kind == JoinKind::Inner;
            is_told(&join.left, partners) || is_inner && is_told(&join.right, partners)
        }
        Op::NestedLoop(join) => is_told(&join.left, partners),
        _ => false,
    }
}

/// True for joins in which a left row that is missing changes nothing for the others.
fn is_led_by_left(join: &NestedLoop) -> bool {
    !returns_right(join.kind)
        && !join.on.as_ref().is_some_and(has_volatile)
        && is_quiet(&join.right)
}

/// True for plans of which it shows in the result alone how often they run.
fn is_quiet(node: &Node) -> bool {
    match &node.op {
        Op::HostRows { .. } => true,
        Op::Function { source, args, .. } => is_without_effects(source, args),
        Op::Filter { input, predicate } => !has_volatile(predicate) && is_quiet(input),
        _ => false,
    }
}

fn is_without_effects(source: &FunctionSource, args: &[Expr]) -> bool {
    is_steady(source) && !args.iter().any(has_volatile)
}

/// True unless the function itself is volatile.
fn is_steady(source: &FunctionSource) -> bool {
    match source {
        FunctionSource::Scalar => true,
        FunctionSource::Set(function) => function.volatility != Volatility::Volatile,
        FunctionSource::Host(function) => function.volatility != Volatility::Volatile,
    }
}

/// The column that a scan gives in this slot, unless it matters to the scan which rows there are.
fn column_of(scan: &Scan, slot: usize) -> Option<usize> {
    if scan.limit.is_some() || scan.top.is_some() || scan.lock.is_some() {
        return None;
    }
    let column = match &scan.partial {
        None => *scan.emit.get(slot)?,
        Some(partial) => match partial.groups.get(slot)?.kind {
            ExprKind::Slot(column) => column,
            _ => return None,
        },
    };
    (column < scan.columns.len()).then_some(column)
}
