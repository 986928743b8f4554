//! Indexes whose leading columns have few distinct values. A scan can find these one by one, and treat each group of
//! entries like an index on the other columns.
//!
//! ```text
//! index (shop, day)                    WHERE day = '2024-05-06'             that day of each shop
//! index (shop, day NULLS FIRST)        ORDER BY shop, day NULLS FIRST       of each shop the NULLs, then the rest
//! ```

use super::access_path::{AccessPath, access_paths};
use super::keys::Conditions;
use crate::optimize::table_rows;
use plan::expr::{ColId, Expr};
use plan::logical::Get;
use plan::physical::{SkipScan, key_columns};
use schema::descriptor::IndexColumn;
use std::collections::BTreeSet;

/// Rows that are read in their order in the time that the requests for one group take.
const GROUP_ROWS: f64 = 150.0;

/// Groups are read one after the other, so they have to leave out most rows.
const SHARE_MAX: f64 = 0.1;

/// A scan stops skipping after so many times the expected groups, and no fewer than the second number.
const GROUPS_MAX: (f64, usize) = (4.0, 256);

/// [`access_paths`], each as a skip scan where that is cheaper. Only scans skip; the lookups of joins do not.
pub(super) fn scan_paths(get: &Get, parts: &[Expr], read: &BTreeSet<ColId>) -> Vec<AccessPath> {
    let (mut paths, mut conditions) = (access_paths(get, parts, read), None);
    for path in &mut paths {
        let (spec, columns) = (&path.found.spec, key_columns(&get.table, path.index));
        if spec.equal.len() + 1 < columns.len()
            && spec.union.is_empty()
            && !spec.unique
            && get.rows().is_some()
            && get.table.buckets(path.index) == 0
        {
            add_skip(get, conditions.get_or_insert_with(|| Conditions::new(get, parts)), path);
        }
    }
    paths
}

fn add_skip(get: &Get, conditions: &Conditions<'_>, path: &mut AccessPath) {
    let (columns, known) = (key_columns(&get.table, path.index), path.found.spec.equal.len());
    let choices = (known + 1..columns.len()).filter_map(|place| {
        // Bounds on the first column leave only some of its values.
        let factor = if known == 0 { path.found.share } else { path.found.points as f64 };
        let groups = (groups(get, &columns[known..place])? * factor).ceil();
        let later = conditions.keys(&columns[place..], false);
        let cost = groups * later.points.max(1) as f64 * GROUP_ROWS
            + path.entries * later.share * path.cost_of_entry();
        (later.share <= SHARE_MAX).then_some((cost, place, groups, later))
    });
    let best = choices.min_by(|a, b| a.0.total_cmp(&b.0));

    let usual = path.cost().min(table_rows(get.rows()));
    let Some((cost, columns, groups, later)) = best.filter(|best| 2.0 * best.0 < usual) else {
        return;
    };
    let groups_max = ((groups * GROUPS_MAX.0) as usize).max(GROUPS_MAX.1);
    path.skip = Some(SkipScan { columns, keys: later.spec, groups_max });
    path.found.used.extend(later.used);
    (path.entries, path.is_whole) = (cost / path.cost_of_entry(), false);
}

/// How many combinations of values some columns have at most; `None` if that is not known.
fn groups<'c>(get: &Get, columns: impl IntoIterator<Item = &'c IndexColumn>) -> Option<f64> {
    let distinct = columns.into_iter().map(|key| {
        let known = get.statistics.as_ref()?.column(key.column).filter(|_| key.is_current())?;
        Some((known.distinct as f64).max(1.0))
    });
    distinct.product()
}

/// See [`plan::physical::ColumnFacts::movable_nulls`]. Small groups are cheaper to sort.
pub(super) fn movable_nulls(get: &Get, constant: &[u32]) -> Vec<(u16, usize)> {
    let groups_max = (table_rows(get.rows()) / GROUP_ROWS).max(1.0);
    let mut out = Vec::new();
    for index in get.table.ordered_indexes().filter(|index| index.buckets == 0) {
        for (place, _) in index.columns.iter().enumerate().filter(|(_, key)| key.has_nulls_apart) {
            let open = index.columns[..place].iter().filter(|key| !constant.contains(&key.column));
            if groups(get, open).is_some_and(|groups| groups <= groups_max) {
                out.push((index.id, place));
            }
        }
    }
    out
}
