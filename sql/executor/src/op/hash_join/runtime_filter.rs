//! What a hash join tells the scans on one of its sides: the keys that the other side has. Rows with other keys
//! find no partner, so shards and foreign servers may leave them out, and the session need not make them up.

use crate::op::join::{may_check_left, needs_partner, returns_right};
use crate::pushdown::KeyFilter;
use crate::runtime_filters::RuntimeFilters;
use crate::state::State;
use functions::Volatility;
use functions::vector::Vector;
use plan::batch::Batch;
use plan::eval::{eval_batch, hash_key};
use plan::expr::{Expr, ExprKind};
use plan::logical::{FunctionSource, JoinKind};
use plan::physical::{ForeignScan, HashJoin, NestedLoop, Op, PhysicalPlan, Scan};
use plan::volatility::has_volatile;
use rustc_hash::FxHashSet;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType, oid};

/// The left side is read first if the right one is expected to have so many times its rows.
const LEFT_FIRST: f64 = 4.0;

/// A whole table is expected to have the keys of up to so many times its rows.
const KEYS_SHARE: f64 = 10.0;

/// To look up one row of the session takes as long as making up so many of them.
const ROWS_PER_KEY: u64 = 4;

/// Tells the scans on the left side the keys of the right rows, before the left side starts. `join` is the
/// number of the join.
pub(in crate::op) fn tell_left(
    join: usize,
    plan: &HashJoin,
    right: &[Batch],
    state: &mut State,
) -> SqlResult<()> {
    if !needs_partner(plan.kind) {
        return Ok(());
    }
    for (to, from) in plan.left_keys.iter().zip(&plan.right_keys) {
        tell(join, (&plan.left, to), from, right, state)?;
    }
    Ok(())
}

/// Tells the scans on the right side the keys of the left rows, before the right side starts.
pub(in crate::op) fn tell_right<'a>(
    join: usize,
    plan: &HashJoin,
    left: impl IntoIterator<Item = &'a Batch> + Copy,
    state: &mut State,
) -> SqlResult<()> {
    for (from, to) in plan.left_keys.iter().zip(&plan.right_keys) {
        tell(join, (&plan.right, to), from, left, state)?;
    }
    Ok(())
}

/// Tells the scans under a node which values one of its join keys has on the other side.
fn tell<'a>(
    join: usize,
    (node, to): (&PhysicalPlan, &Expr),
    from: &Expr,
    rows: impl IntoIterator<Item = &'a Batch>,
    state: &mut State,
) -> SqlResult<()> {
    let mut places = scans_of(node, to);
    places.retain(|place| place.source != Source::Stored || is_integer(from.ty));
    if places.is_empty() {
        return Ok(());
    }

    let env = state.env();
    let columns = rows.into_iter().map(|batch| eval_batch(from, batch, &env));
    let columns = columns.collect::<SqlResult<Vec<_>>>()?;

    // Shards test each row, which works for many keys too.
    let of = |source: Source| places.iter().filter(move |place| place.source == source);
    if of(Source::Stored).next().is_some()
        && let Some(keys) = KeyFilter::of(&columns).map(Arc::new)
    {
        of(Source::Stored).for_each(|own| state.runtime_filters.add(own.at, join, keys.clone()));
    }

    // The session looks each key up.
    let most = places.iter().filter_map(Place::made).min().unwrap_or(0) / ROWS_PER_KEY;
    if most > 0
        && let Some(keys) = few_keys(&columns, from.ty, most as usize)?
    {
        let made = places.iter().filter(|place| place.made().is_some());
        made.for_each(|place| state.runtime_filters.add_made(place.at, join, keys.clone()));
    }

    if of(Source::Remote).next().is_some()
        && let Some(keys) = few_keys(&columns, from.ty, ForeignScan::VALUES_MAX)?
    {
        let typed = || keys.iter().map(|key| (key.clone(), from.ty.oid)).collect();
        of(Source::Remote).for_each(|own| state.runtime_filters.add_remote(own.at, join, typed()));
    }
    Ok(())
}

/// The different values of some columns without their NULLs; `None` if there are more than so many.
fn few_keys(columns: &[Arc<Vector>], ty: SqlType, most: usize) -> SqlResult<Option<Arc<[Datum]>>> {
    let (mut known, mut keys, mut bytes) = (FxHashSet::default(), Vec::new(), Vec::new());
    for column in columns {
        for row in (0..column.len()).filter(|row| !column.is_null(*row)) {
            bytes.clear();
            hash_key::put_cell(column, row, ty, &mut bytes)?;
            if known.contains(&bytes) {
                continue;
            }
            if keys.len() == most {
                return Ok(None);
            }
            known.insert(bytes.clone());
            keys.push(column.get(row));
        }
    }
    Ok(Some(keys.into()))
}

/// Whether the left side should be read before the right one, of which rows without a partner are left out. The
/// right side need not be read if a much smaller left one turns out to be empty. Otherwise the keys of the left
/// rows have to make the right side smaller.
pub(in crate::op) fn is_left_first(plan: &HashJoin, state: &State) -> bool {
    let is_paced =
        !state.plan.pace.is_empty() && plan.left.descendants().any(|node| state.is_paced(node.id));
    if returns_right(plan.kind) || is_paced {
        return false;
    }

    // The size of a foreign table is a mere guess, and its rows cost the most.
    match (is_remote(&plan.left, &plan.left_keys), is_remote(&plan.right, &plan.right_keys)) {
        (false, true) if plan.left.rows <= ForeignScan::VALUES_MAX as f64 => return true,
        (true, false) if tells_remote_left(plan) => return false,
        _ => {}
    }

    let names_keys = || plan.right_keys.iter().any(|key| !scans_of(&plan.right, key).is_empty());
    if plan.left.rows * LEFT_FIRST >= plan.right.rows {
        return (plan.is_left_named || is_filtered(&plan.left, &state.runtime_filters))
            && names_keys();
    }

    // Little is known of the rows of the catalog. If the right side can name those that are wanted on the left,
    // it comes first.
    let is_made = |key| scans_of(&plan.left, key).iter().any(|place| place.made().is_some());
    let can_be_told = needs_partner(plan.kind) && plan.left_keys.iter().any(is_made);
    !can_be_told || names_keys()
}

/// True if a join should make sure that it has a left row before it reads the right side. The left side then begins
/// without a runtime filter, so that must be of little use.
pub(in crate::op) fn checks_left_first(plan: &HashJoin, state: &State) -> bool {
    let is_whole = |node: &PhysicalPlan| match &node.op {
        Op::Scan(scan) => {
            scan.keys.is_full()
                && scan.filter.is_none()
                && scan.local_filter.is_none()
                && state.runtime_filters.of_scan(node.id).is_empty()
        }
        other => matches!(other, Op::Project { .. } | Op::Append { .. } | Op::Aggregate(_)),
    };
    let has_most_keys =
        || plan.right.rows * KEYS_SHARE >= plan.left.rows && plan.right.descendants().all(is_whole);
    may_check_left(plan.kind, &plan.right, state)
        && (!needs_partner(plan.kind) || has_most_keys() && !tells_remote_left(plan))
}

/// True if a key of this side of a join is a column of a foreign table.
fn is_remote(side: &PhysicalPlan, keys: &[Expr]) -> bool {
    keys.iter().flat_map(|key| scans_of(side, key)).any(|place| place.source == Source::Remote)
}

/// True if the keys of the right side are expected to go to a foreign table on the left, which must not begin before.
fn tells_remote_left(plan: &HashJoin) -> bool {
    needs_partner(plan.kind)
        && plan.right.rows <= ForeignScan::VALUES_MAX as f64
        && is_remote(&plan.left, &plan.left_keys)
}

// From which scans the key of a hash join comes.

/// A column of a scan.
pub(super) struct Place {
    /// The number of the scan and its own slot.
    pub(super) at: (usize, usize),
    source: Source,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Stored,
    /// The session makes up about so many rows.
    Made(u64),
    Remote,
}

impl Place {
    fn made(&self) -> Option<u64> {
        if let Source::Made(rows) = self.source { Some(rows) } else { None }
    }
}

/// True for keys that shards can look for.
fn is_integer(ty: SqlType) -> bool {
    matches!(ty.oid, oid::INT4 | oid::INT8)
}

/// True for keys by which the session finds rows.
fn is_looked_up(ty: SqlType) -> bool {
    matches!(ty.oid, oid::OID | oid::NAME | oid::TEXT | oid::INT2 | oid::INT4 | oid::INT8)
}

/// The scans that a join key over the output of a node comes from.
fn scans_of(node: &PhysicalPlan, key: &Expr) -> Vec<Place> {
    let mut places = Vec::new();
    if let Some(slot) = uncast_slot(key) {
        find_scans(node, slot, &mut places);
    }
    places.retain(|place| match place.source {
        Source::Made(_) => is_looked_up(key.ty),
        Source::Stored => is_integer(key.ty) && key.as_slot().is_some(),
        Source::Remote => ForeignScan::can_equate(key.ty.oid),
    });
    places
}

/// A slot, or one behind casts that change no value. All names of `information_schema` have a domain as their type.
fn uncast_slot(key: &Expr) -> Option<usize> {
    let ExprKind::Cast { arg, .. } = &key.kind else { return key.as_slot() };
    let (from, to) = (types::base_oid(arg.ty.oid), key.ty.oid);
    let is_same = from == to || matches!((from, to), (oid::NAME | oid::VARCHAR, oid::TEXT));
    uncast_slot(arg).filter(|_| is_same && key.ty.typmod < 0)
}

/// Finds the scans whose column comes out of a node in this slot, where a row that is missing in the scan is
/// missing in the output and changes nothing else.
fn find_scans(node: &PhysicalPlan, slot: usize, out: &mut Vec<Place>) {
    match &node.op {
        Op::Scan(scan) => {
            let column = column_of(scan, slot);
            out.extend(
                column.map(|column| Place { at: (node.id, column), source: Source::Stored }),
            );
        }
        Op::HostRows { all, .. } => {
            out.push(Place { at: (node.id, slot), source: Source::Made(*all) })
        }
        Op::ForeignScan(scan) if scan.first.is_none() => {
            out.push(Place { at: (node.id, slot), source: Source::Remote })
        }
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
        Op::Append { inputs, .. } => inputs.iter().for_each(|input| find_scans(input, slot, out)),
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
fn is_filtered(node: &PhysicalPlan, runtime_filters: &RuntimeFilters) -> bool {
    match &node.op {
        Op::HostRows { .. } => runtime_filters.of_made(node.id).next().is_some(),
        Op::Filter { input, .. }
        | Op::Project { input, .. }
        | Op::ProjectSet { input, .. }
        | Op::Sort { input, .. } => is_filtered(input, runtime_filters),
        Op::Aggregate(plan) => is_filtered(&plan.input, runtime_filters),
        Op::HashJoin(join) => {
            let is_inner = join.kind == JoinKind::Inner;
            is_filtered(&join.left, runtime_filters)
                || is_inner && is_filtered(&join.right, runtime_filters)
        }
        Op::NestedLoop(join) => is_filtered(&join.left, runtime_filters),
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
fn is_quiet(node: &PhysicalPlan) -> bool {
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
