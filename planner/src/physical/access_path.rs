//! The way to a table's rows that costs least: by their key, or through an index.

use super::keys::{IndexMatch, ROWS_PER_POINT, match_index, of_ors};
use super::restrictions::{Restriction, by_row_key, restrictions};
use crate::optimize::{restriction_selectivity, selectivity, table_rows};
use base::layout::PRIMARY_INDEX;
use plan::expr::{ColId, Expr};
use plan::logical::Get;
use schema::descriptor::{Index, IndexColumn, Table};
use std::collections::BTreeSet;
use std::slice::from_ref;

/// A way to reach a table's rows.
pub(super) struct AccessPath {
    pub(super) index: u16,
    pub(super) found: IndexMatch,
    pub(super) covering: bool,
}

impl AccessPath {
    /// The way by the row's key, which leads to all columns.
    pub(super) fn by_primary(found: IndexMatch) -> AccessPath {
        AccessPath { index: PRIMARY_INDEX, found, covering: true }
    }
}

/// Chooses between the row's key and the secondary indexes.
pub(super) fn choose(
    get: &Get,
    parts: &[Expr],
    own: &BTreeSet<ColId>,
    wanted: &BTreeSet<u32>,
) -> AccessPath {
    if let Some(found) = by_row_key(get, parts, own) {
        return AccessPath::by_primary(found);
    }

    // Of several restrictions of a column the first one counts, and ORs give the longer lists.
    let mut restrictions = restrictions(parts, own, &|id| get.position(id), &get.table);
    restrictions.extend(of_ors(get, parts, own));
    best(get, &restrictions, wanted, &|columns, unique| {
        match_index(&get.table, get.rows(), columns, unique, &restrictions)
    })
}

/// The best access path by what each index makes of the restrictions: the one that reads least. Where the
/// table's rows were not counted, it is the one with the most columns in its keys.
pub(super) fn best(
    get: &Get,
    restrictions: &[Restriction],
    wanted: &BTreeSet<u32>,
    matches: &dyn Fn(&[IndexColumn], bool) -> IndexMatch,
) -> AccessPath {
    let table = &get.table;
    let found = matches(&table.key, true);
    let mut chosen = AccessPath::by_primary(found);

    // With a value for the whole key, no index can be better.
    if chosen.found.spec.unique {
        return chosen;
    }

    let partial = get.partial_indexes();
    for index in usable(table, &partial) {
        let found = matches(&index.columns, index.is_unique);

        // It would lead to all rows of the table.
        if found.used.is_empty() && index.predicate.is_none() {
            continue;
        }

        // An entry has no room for a lock, and does not tell the key of its row.
        let covering = get.lock.is_none() && get.row_key.is_none() && covers(table, index, wanted);
        let access = AccessPath { index: index.id, found, covering };
        if is_better(get, restrictions, &access, &chosen) {
            chosen = access;
        }
    }
    chosen
}

/// Whether one way to a table's rows is better than another.
fn is_better(get: &Get, restrictions: &[Restriction], new: &AccessPath, old: &AccessPath) -> bool {
    let score = new.found.score().cmp(&old.found.score());
    if get.rows().is_none() {
        return score.is_gt();
    }
    let (new, old) = (cost(get, restrictions, new), cost(get, restrictions, old));
    if new == old { score.is_gt() } else { new < old }
}

/// Reading a whole table costs so many rows more than it has. In a small one a search by an index costs
/// about the same and meets fewer writes of others.
const WHOLE_TABLE: f64 = 1000.0;

/// The share of rows above or below a value that is known only when the statement runs. Mostly such
/// statements want few rows (`WHERE at > $1`), and to read all of a large table is far worse than to
/// look up a part of it.
const EXPECTED_PART: f64 = 0.005;

/// What a way to the rows costs, in rows that are read in their order.
fn cost(get: &Get, restrictions: &[Restriction], access: &AccessPath) -> f64 {
    // An OR may restrict more columns than the keys have.
    let IndexMatch { used, positions, .. } = &access.found;
    let used =
        restrictions.iter().filter(|r| used.contains(&r.part) && positions.contains(&r.position));
    let mut rows = table_rows(get.rows()) * restriction_selectivity(get, used, EXPECTED_PART);

    // A partial index has only the rows that satisfy its predicate.
    let partial = get.predicate(access.index);
    if let Some(predicate) = partial {
        rows *= selectivity(get, from_ref(predicate));
    }

    let is_whole = access.found.used.is_empty() && partial.is_none();
    let start = if is_whole { WHOLE_TABLE } else { 0.0 };
    // The row of an entry lies elsewhere.
    let each = if access.covering { 1.0 } else { ROWS_PER_POINT as f64 };
    start + rows.max(1.0) * each
}

/// Secondary indexes that hold every row that is wanted, and may be read. `partial`: the partial ones
/// among them.
pub(super) fn usable<'t>(table: &'t Table, partial: &'t [u16]) -> impl Iterator<Item = &'t Index> {
    let has_all = move |index: &&Index| index.predicate.is_none() || partial.contains(&index.id);
    table.ordered_indexes().filter(|index| index.is_readable()).filter(has_all)
}

pub(super) fn covers(table: &Table, index: &Index, wanted: &BTreeSet<u32>) -> bool {
    let stored = schema::layout::entry_columns(table, index);
    wanted.iter().all(|id| stored.binary_search(id).is_ok())
}
