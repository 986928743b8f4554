//! Conditions that GIN indexes find rows for: `tags @> '{a}'`, `doc ? 'k'`, `name LIKE '%x%'`.

use super::Lower;
use super::access::Access;
use super::keys::{Match, ROWS_PER_POINT};
use super::search_test::Finder;
use crate::optimize::{share_of_rows, table_rows};
use crate::plan::expr::{ColId, Expr};
use crate::plan::parts::conjuncts_of;
use crate::plan::physical::{IndexSearch, SearchFor, SearchTest};
use crate::plan::rel::{Get, Rel};
use catalog::descriptor::Index;
use std::collections::BTreeSet;
use types::SqlResult;

/// Conditions that indexes find rows for.
pub(super) struct Found {
    tests: Vec<SearchFor>,
    /// Which conjuncts they are.
    used: Vec<usize>,
}

/// The share of rows that a condition of this kind is expected to find: as for a value of a column with an
/// index.
const SHARE: f64 = 0.005;

/// Smallest number of rows up to which an index is read, whatever the table's size is.
const READ_AT_LEAST: u64 = 1000;

/// What GIN indexes are asked for; `None` where the other way to the rows is better.
pub(super) fn find(
    get: &Get,
    parts: &[Expr],
    own: &BTreeSet<ColId>,
    other: &Access,
) -> Option<Found> {
    let has_all = |index: &Index| index.predicate.is_none() || get.predicate(index.id).is_some();
    let is_usable = |index: &&Index| index.has_search_keys && index.is_readable() && has_all(index);
    let indexes: Vec<&Index> = get.table.indexes.iter().filter(is_usable).collect();

    // A known key is faster than any search.
    if indexes.is_empty() || other.found.spec.is_points() {
        return None;
    }

    let finder = Finder { get, own, indexes };
    let tests = parts.iter().enumerate();
    let tests = tests.filter_map(|(at, part)| Some((at, finder.test(part)?)));
    let (used, tests): (Vec<usize>, Vec<SearchFor>) = tests.unzip();

    // A condition that both can use says nothing against either.
    let others = other.found.used.iter().map(|at| parts[*at].clone());
    let share = share_of_rows(get, &others.collect::<Vec<_>>());
    let is_better =
        !used.is_empty() && (other.found.used.is_empty() || SHARE.powi(used.len() as i32) < share);
    is_better.then_some(Found { tests, used })
}

/// The way over the whole table, which a search makes shorter.
pub(super) fn whole_table() -> Access {
    Access::by_primary(Match::default())
}

/// A search takes as long as the comparison with so many rows.
const ROWS_PER_SEARCH: f64 = 100.0;

/// The right side of a join with the join's conditions on it, when an index finds its rows for each row
/// of the left side. The alternative is to compare all pairs.
pub(super) fn searched_for_each(lower: &Lower<'_>, right: &Rel, on: &[Expr]) -> Option<Rel> {
    let (Rel::Get(get), filter) = right.below_filter() else { return None };
    let mut parts = conjuncts_of(filter);

    // A small table is compared as fast.
    if get.lock.is_some() || table_rows(get.rows()) < ROWS_PER_SEARCH {
        return None;
    }

    let own = get.own_columns();
    parts.extend(on.iter().cloned());
    let mut get = get.clone();
    lower.keep_usable(&mut get, &parts);

    // Only the join's own conditions count: the others find the same rows for each left row.
    find(&get, on, &own, &whole_table())?;
    Some(Rel::Filter { input: Box::new(Rel::Get(get)), predicate: Expr::and(parts) })
}

impl Lower<'_> {
    /// The search that a scan of the whole table begins with.
    pub(super) fn index_search(
        &mut self,
        get: &Get,
        parts: &[Expr],
        found: Found,
    ) -> SqlResult<IndexSearch> {
        // The scan itself checks all conditions. These lists are for EXPLAIN.
        let (mut condition, mut filter) = (Vec::new(), Vec::new());
        for (at, part) in parts.iter().enumerate() {
            let shown = if found.used.contains(&at) { &mut condition } else { &mut filter };
            shown.push(part.clone());
        }

        // If the search finds too many rows, it is faster to read the whole table.
        let rows = get.rows().map(|_| table_rows(get.rows()) as u64);
        Ok(IndexSearch {
            wanted: self.search_tests(found.tests)?,
            rows_max: rows.map(|rows| READ_AT_LEAST.max(rows / ROWS_PER_POINT) as usize),
            condition,
            filter,
        })
    }

    fn search_tests(&mut self, tests: Vec<SearchFor>) -> SqlResult<Vec<SearchFor>> {
        let lowered = tests.into_iter().map(|test| {
            Ok(match test {
                SearchFor::Test(test) => {
                    let operands = self.exprs(test.operands, &[])?;
                    SearchFor::Test(SearchTest { operands, ..test })
                }
                SearchFor::All(tests) => SearchFor::All(self.search_tests(tests)?),
                SearchFor::Any(tests) => SearchFor::Any(self.search_tests(tests)?),
            })
        });
        lowered.collect()
    }
}
