//! Which changes of a statement a subscriber must apply first, so that no exclusion constraint is violated in between.
//!
//! Equality and the overlap of ranges are evaluated. Any other operator is assumed to hold.

use super::row::belongs;
use plan::eval::Env;
use plan::physical::WriteTarget;
use schema::descriptor::Index;
use schema::layout::{is_stored_alike, put_key_prefix};
use std::collections::BTreeMap;
use types::{Datum, SqlResult, compare};

/// The old and new values of the changed rows.
#[derive(Default)]
pub(super) struct ExclusionOrder {
    /// By index and by the values that it compares with `=`.
    groups: BTreeMap<Vec<u8>, Group>,
}

/// Numbers of changes, each with its range; with NULL if the constraint has none.
#[derive(Default)]
struct Group {
    old: Vec<(usize, Datum)>,
    new: Vec<(usize, Datum)>,
}

/// What the constraints demand.
#[derive(Default)]
pub(super) struct Dependencies {
    /// The first change has to wait for the second one.
    pub(super) waits: Vec<(usize, usize)>,
    /// Changes whose old rows are deleted before all else, because it is not known who waits for them.
    pub(super) deleted_first: Vec<usize>,
}

impl ExclusionOrder {
    /// Notes a change. True if its row has got values that may conflict.
    pub(super) fn note(
        &mut self,
        at: usize,
        target: &WriteTarget,
        (old, new): (Option<&[Datum]>, Option<&[Datum]>),
        env: &Env<'_>,
    ) -> SqlResult<bool> {
        let mut has_new = false;
        for index in
            target.table.indexes.iter().filter(|own| own.is_exclusion() && !own.is_deferrable)
        {
            let (old, new) =
                (compared(target, index, old, env)?, compared(target, index, new, env)?);
            if let (Some(old), Some(new)) = (&old, &new)
                && old.iter().zip(new).all(|(a, b)| is_stored_alike(a, b))
            {
                continue;
            }

            if let Some((key, range)) = old.and_then(|values| grouped(target, index, values)) {
                self.groups.entry(key).or_default().old.push((at, range));
            }
            if let Some((key, range)) = new.and_then(|values| grouped(target, index, values)) {
                self.groups.entry(key).or_default().new.push((at, range));
                has_new = true;
            }
        }
        Ok(has_new)
    }

    pub(super) fn dependencies(self) -> Dependencies {
        let mut found = Dependencies::default();
        for mut group in self.groups.into_values().filter(|group| !group.new.is_empty()) {
            match group.waits() {
                Some(waits) => found.waits.extend(waits),
                None => found.deleted_first.extend(group.old.iter().map(|(at, _)| *at)),
            }
        }
        found
    }
}

impl Group {
    /// `None` unless the ranges are disjoint, which keeps the number of pairs linear.
    fn waits(&mut self) -> Option<Vec<(usize, usize)>> {
        for side in [&mut self.old, &mut self.new] {
            if side.iter().all(|(_, range)| matches!(range, Datum::Range(_))) {
                side.sort_by(|a, b| compare::cmp(&a.1, &b.1));
            }
            if !side.is_sorted_by(|a, b| is_before(&a.1, &b.1)) {
                return None;
            }
        }

        let mut waits = Vec::new();
        for (at, new) in &self.new {
            let first = self.old.partition_point(|(_, old)| is_before(old, new));
            let met = self.old[first..].iter().take_while(|(_, old)| !is_before(new, old));
            waits.extend(met.map(|(other, _)| (*at, *other)));
        }
        Some(waits)
    }
}

fn is_before(a: &Datum, b: &Datum) -> bool {
    matches!((a, b), (Datum::Range(a), Datum::Range(b)) if a.is_before(b))
}

/// The values that the constraint compares; `None` if it is not about the row.
fn compared(
    target: &WriteTarget,
    index: &Index,
    row: Option<&[Datum]>,
    env: &Env<'_>,
) -> SqlResult<Option<Vec<Datum>>> {
    let Some(row) = row else { return Ok(None) };
    if !belongs(target, index, row, env)? {
        return Ok(None);
    }
    let places = index.columns.iter().map(|key| target.table.position(key.column));
    Ok(places
        .map(|at| row.get(at?).filter(|value| !matches!(value, Datum::Null)).cloned())
        .collect())
}

/// The key of the group, and the range. An empty range conflicts with nothing.
fn grouped(target: &WriteTarget, index: &Index, values: Vec<Datum>) -> Option<(Vec<u8>, Datum)> {
    let (mut key, mut range) = (index.oid.to_be_bytes().to_vec(), Datum::Null);
    for ((column, operator), value) in index.columns.iter().zip(&index.exclusion).zip(values) {
        match (operator.as_str(), &value) {
            ("&&", Datum::Range(own)) if own.is_empty() => return None,
            ("&&", Datum::Range(_)) => range = value,
            ("=", _) => {
                // Values without a key are all in one group.
                let (column, mut part) = (std::slice::from_ref(column), Vec::new());
                if put_key_prefix(&target.table, column, &[value], &mut part).is_ok() {
                    key.append(&mut part);
                }
            }
            _ => {}
        }
    }
    Some((key, range))
}
