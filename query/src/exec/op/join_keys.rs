//! What a hash join tells the scans on one of its sides: the keys that the other side has. Rows with other keys
//! find no partner, so shards may leave them out, and the session need not make them up.

use super::join_kinds::{needs_partner, returns_right};
use super::join_scans::{is_integer, is_told, scans_of};
use crate::exec::batch::Batch;
use crate::exec::eval::eval_batch;
use crate::exec::hash_key;
use crate::exec::state::State;
use crate::plan::expr::Expr;
use crate::plan::physical::{HashJoin, Node};
use crate::pushdown::KeyFilter;
use functions::vector::Vector;
use rustc_hash::FxHashSet;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// The left side is read first if the right one is expected to have so many times its rows.
const LEFT_FIRST: f64 = 4.0;

/// To look up one row of the session takes as long as making up so many of them.
const ROWS_PER_KEY: u64 = 4;

/// Tells the scans on the left side the keys of the right rows, before the left side starts. `join` is the
/// number of the join.
pub(super) fn tell_left(
    join: usize,
    plan: &HashJoin,
    right: &Batch,
    state: &mut State,
) -> SqlResult<()> {
    if !needs_partner(plan.kind) {
        return Ok(());
    }
    for (to, from) in plan.left_keys.iter().zip(&plan.right_keys) {
        tell(join, (&plan.left, to), from, std::slice::from_ref(right), state)?;
    }
    Ok(())
}

/// Tells the scans on the right side the keys of the left rows, before the right side starts.
pub(super) fn tell_right<'a>(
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
    (node, to): (&Node, &Expr),
    from: &Expr,
    rows: impl IntoIterator<Item = &'a Batch>,
    state: &mut State,
) -> SqlResult<()> {
    let mut places = scans_of(node, to);
    places.retain(|place| place.made.is_some() || is_integer(from.ty));
    if places.is_empty() {
        return Ok(());
    }

    let env = state.env();
    let columns = rows.into_iter().map(|batch| eval_batch(from, batch, &env));
    let columns = columns.collect::<SqlResult<Vec<_>>>()?;

    // Shards test each row, which works for many keys too. The session looks each key up.
    let (made, stored): (Vec<_>, Vec<_>) =
        places.into_iter().partition(|place| place.made.is_some());
    if !stored.is_empty()
        && let Some(keys) = KeyFilter::of(&columns).map(Arc::new)
    {
        stored.into_iter().for_each(|place| state.partners.add(place.at, join, keys.clone()));
    }
    let most = made.iter().filter_map(|place| place.made).min().unwrap_or(0) / ROWS_PER_KEY;
    if most > 0
        && let Some(keys) = few_keys(&columns, from.ty, most as usize)?
    {
        made.into_iter().for_each(|place| state.partners.add_made(place.at, join, keys.clone()));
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
pub(super) fn is_left_first(plan: &HashJoin, state: &State) -> bool {
    if returns_right(plan.kind) {
        return false;
    }
    let names_keys = || plan.right_keys.iter().any(|key| !scans_of(&plan.right, key).is_empty());
    if plan.left.rows * LEFT_FIRST >= plan.right.rows {
        return (plan.is_left_named || is_told(&plan.left, &state.partners)) && names_keys();
    }

    // Little is known of the rows of the catalog. If the right side can name those that are wanted on the left,
    // it comes first.
    let is_made = |key| scans_of(&plan.left, key).iter().any(|place| place.made.is_some());
    let can_be_told = needs_partner(plan.kind) && plan.left_keys.iter().any(is_made);
    !can_be_told || names_keys()
}
