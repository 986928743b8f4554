//! Several indexes of a table together: the union of their rows for an OR, the intersection for an AND.
//!
//! ```text
//! buyer = 7 OR seller = 7          the rows that either index finds
//! colour = 3 AND size = 8          those that both find, if each alone finds many
//! ```

use super::access_path::{AccessPath, access_paths};
use super::keys::ROWS_PER_POINT;
use super::search::{Finder, ROWS_PER_SEARCH, SHARE, SearchConditions};
use crate::optimize::{search_selectivity, table_rows};
use plan::expr::{Expr, ExprKind};
use plan::logical::Get;
use plan::physical::SearchFor;
use plan::simplify::is_implied_by;
use plan::volatility::has_effect;
use std::borrow::Cow;
use std::collections::BTreeSet;

/// An OR with more arms is not searched for one by one.
const ARMS_MAX: usize = 100;

/// What it costs to read an entry and to sort it by the key of its row.
const ENTRY_COST: f64 = 3.0;

/// A search that is cheaper than the best single index.
pub(super) fn find(get: &Get, parts: &[Expr], single: &AccessPath) -> Option<SearchConditions> {
    if single.found.spec.is_points() {
        return None;
    }
    let unions = (0..parts.len()).filter_map(|at| union(get, parts, at));
    let best =
        unions.chain(intersection(get, parts, single)).min_by(|a, b| a.cost.total_cmp(&b.cost))?;
    let is_better = match get.rows() {
        Some(_) => best.cost < single.cost(),
        None => single.is_whole,
    };
    is_better.then_some(best)
}

/// The searches for all ORs, and for the keys of each of these paths.
pub(super) fn candidates(get: &Get, parts: &[Expr], paths: &[AccessPath]) -> Vec<SearchConditions> {
    let is_plain = |path: &&AccessPath| {
        let keys = &path.found.spec;
        get.allows_index(path.index)
            && path.skip.is_none()
            && !path.found.used.is_empty()
            && keys.row.is_none()
            && !keys.any(&has_effect)
    };
    let singles = paths.iter().filter(is_plain).map(|path| SearchConditions {
        tests: vec![test(path)],
        cost: ROWS_PER_SEARCH + path.entries * (ENTRY_COST + ROWS_PER_POINT as f64),
    });
    singles.chain((0..parts.len()).filter_map(|at| union(get, parts, at))).collect()
}

fn test(path: &AccessPath) -> (SearchFor, Vec<usize>) {
    let used = BTreeSet::from_iter(path.found.used.iter().copied());
    (SearchFor::Keys(path.index, path.found.spec.clone()), used.into_iter().collect())
}

/// The rows of all arms of a conjunct, if it is an OR.
fn union(get: &Get, parts: &[Expr], at: usize) -> Option<SearchConditions> {
    let ExprKind::Or(arms) = &parts[at].kind else { return None };
    if arms.len() > ARMS_MAX {
        return None;
    }

    let (mut tests, mut cost) = (Vec::new(), 0.0);
    for arm in arms {
        let (test, entries) = of_arm(get, arm, parts)?;
        cost += ROWS_PER_SEARCH + entries * (ENTRY_COST + ROWS_PER_POINT as f64);
        tests.push(test);
    }
    Some(SearchConditions { tests: vec![(SearchFor::Any(tests), vec![at])], cost })
}

/// What finds the rows of an arm, and how many these are. The other conjuncts may narrow its keys.
fn of_arm(get: &Get, arm: &Expr, parts: &[Expr]) -> Option<(SearchFor, f64)> {
    let own = arm.and_parts();
    let others = parts.iter().filter(|part| !matches!(part.kind, ExprKind::Or(_)));
    let all: Vec<Expr> = own.iter().chain(others).cloned().collect();

    // A partial index may have all rows of this arm, though not those of the others.
    let mut usable = Cow::Borrowed(get);
    for proven in get.unproven.iter().filter(|(_, predicate)| is_implied_by(predicate, &all)) {
        usable.to_mut().predicates.push(proven.clone());
    }
    let get = &*usable;

    let helps = |path: &AccessPath| {
        let is_own = path.found.used.iter().any(|used| *used < own.len())
            || get.unproven.iter().any(|(index, _)| *index == path.index);
        is_own && !path.is_whole && !path.found.spec.any(&has_effect)
    };
    let paths = access_paths(get, &all, &BTreeSet::new()).into_iter().filter(helps);
    match paths.min_by(|a, b| a.entries.total_cmp(&b.entries)) {
        Some(path) => Some((SearchFor::Keys(path.index, path.found.spec), path.entries)),
        None => Some((
            Finder::new(get, &get.own_columns()).test(arm)?,
            table_rows(get.rows()) * search_selectivity(get, [arm], SHARE),
        )),
    }
}

/// The rows that the best index and another one have in common.
fn intersection(get: &Get, parts: &[Expr], single: &AccessPath) -> Option<SearchConditions> {
    // Only the rows behind entries are worth saving.
    let is_plain = !single.covering && single.skip.is_none();
    if get.rows().is_none() || !is_plain || parts.len() < 2 || single.found.used.is_empty() {
        return None;
    }
    let is_other = |path: &AccessPath| {
        let used = &path.found.used;
        !used.is_empty() && used.iter().all(|at| !single.found.used.contains(at))
    };
    let others = access_paths(get, parts, &BTreeSet::new()).into_iter().filter(is_other);
    let other = others.min_by(|a, b| a.entries.total_cmp(&b.entries))?;

    let rows = single.entries * other.entries / table_rows(get.rows());
    let entries = single.entries + other.entries;
    let cost = 2.0 * ROWS_PER_SEARCH + entries * ENTRY_COST + rows * ROWS_PER_POINT as f64;
    Some(SearchConditions { tests: vec![test(single), test(&other)], cost })
}
