//! The ways to a table's rows: by their key, or through an index. Each has a cost, and an order in which the rows
//! come. Costs are counted in rows that are read in their order.

use super::keys::{Conditions, IndexMatch, ROWS_PER_POINT};
use super::restrictions::by_row_key;
use crate::optimize::{selectivity, table_rows};
use base::codec::Direction;
use base::layout::PRIMARY_INDEX;
use plan::expr::{ColId, Expr};
use plan::hints::Methods;
use plan::logical::Get;
use plan::physical::{ColumnFacts, SkipScan};
use schema::descriptor::{Index, Table};
use std::collections::BTreeSet;
use std::slice::from_ref;
use types::collation::Rules;

/// Reading a whole table costs so many rows more than it has. In a small one a search by an index costs
/// about the same and meets fewer writes of others.
pub(super) const WHOLE_TABLE: f64 = 1000.0;

/// A way to reach a table's rows.
pub(super) struct AccessPath {
    pub(super) index: u16,
    pub(super) found: IndexMatch,
    pub(super) covering: bool,
    pub(super) skip: Option<SkipScan>,
    /// How many entries it reads. The requests of a skip scan count as entries.
    pub(super) entries: f64,
    /// Its keys leave out hardly any rows.
    pub(super) is_whole: bool,
}

impl AccessPath {
    fn new(get: &Get, index: u16, mut found: IndexMatch, covering: bool) -> AccessPath {
        // A part of a key is looked for in every hash bucket.
        if let (false, equal, _) = found.score() {
            found.points *= usize::from(get.table.scattered_over(index, equal).max(1));
        }

        // A partial index has only the rows that satisfy its predicate.
        let partial = get.predicate(index).map(|predicate| selectivity(get, from_ref(predicate)));
        let entries = (table_rows(get.rows()) * found.share * partial.unwrap_or(1.0)).max(1.0);
        let is_whole = partial.is_none() && found.score() == (false, 0, 0) && found.share > 0.5;
        AccessPath { index, found, covering, skip: None, entries, is_whole }
    }

    /// The way over all rows.
    pub(super) fn whole_table(get: &Get) -> AccessPath {
        AccessPath::new(get, PRIMARY_INDEX, IndexMatch::default(), true)
    }

    /// What it costs to read all of its rows.
    pub(super) fn cost(&self) -> f64 {
        self.entries * self.cost_of_entry() + if self.is_whole { WHOLE_TABLE } else { 0.0 }
    }

    pub(super) fn cost_of_entry(&self) -> f64 {
        // The row of an entry lies elsewhere.
        if self.covering { 1.0 } else { ROWS_PER_POINT as f64 }
    }
}

/// All ways to the rows that satisfy these conditions, the one by the row's key first. `read`: the columns
/// that are read of them.
pub(super) fn access_paths(get: &Get, parts: &[Expr], read: &BTreeSet<ColId>) -> Vec<AccessPath> {
    if get.allows(Methods::TID_SCAN)
        && let Some(found) = by_row_key(get, parts, &get.own_columns())
    {
        return vec![AccessPath::new(get, PRIMARY_INDEX, found, true)];
    }
    let (table, conditions) = (&get.table, Conditions::new(get, parts));
    let mut paths =
        vec![AccessPath::new(get, PRIMARY_INDEX, conditions.keys(&table.key, true), true)];

    // With a value for the whole key, no index can be better.
    if paths[0].found.spec.is_point() && get.allows_index(PRIMARY_INDEX) {
        return paths;
    }

    // An entry has no room for a lock, and does not tell the key of its row.
    let needs_row = get.lock.is_some() || get.row_key.is_some_and(|key| read.contains(&key));
    for index in usable(get) {
        let covering =
            !needs_row && get.allows(Methods::INDEX_ONLY_SCAN) && covers(get, index, read);
        paths.push(AccessPath::new(
            get,
            index.id,
            conditions.keys(&index.columns, index.is_unique),
            covering,
        ));
    }
    paths
}

/// The way that reads least. Where the table's rows were not counted, it is the one with the most columns in its keys.
pub(super) fn cheapest(get: &Get, paths: Vec<AccessPath>) -> AccessPath {
    let is_better = |new: &AccessPath, old: &AccessPath| {
        let has_more = new.found.score() > old.found.score();
        match get.rows() {
            _ if new.is_whole
                || (old.index == PRIMARY_INDEX
                    && old.found.spec.unique
                    && !new.found.spec.is_point()) =>
            {
                false
            }
            Some(_) if new.cost() != old.cost() => new.cost() < old.cost(),
            _ => has_more,
        }
    };
    let best = paths.into_iter().reduce(|old, new| if is_better(&new, &old) { new } else { old });
    best.unwrap_or_else(|| AccessPath::whole_table(get))
}

/// Secondary indexes that hold every row that is wanted, and may be read.
fn usable(get: &Get) -> impl Iterator<Item = &Index> {
    let has_all = |index: &&Index| index.predicate.is_none() || get.predicate(index.id).is_some();
    get.table
        .ordered_indexes()
        .filter(|index| index.is_readable() && get.allows_index(index.id))
        .filter(has_all)
}

fn covers(get: &Get, index: &Index, read: &BTreeSet<ColId>) -> bool {
    let stored = schema::layout::entry_columns(&get.table, index);
    let mut wanted = get.columns.iter().filter(|(column, _)| read.contains(column));
    wanted.all(|(_, position)| stored.binary_search(&get.table.columns[*position].id).is_ok())
}

/// A key of ORDER BY over a column of a table: the column's id, whether it descends, whether NULLs come first, and the
/// locale that orders it.
pub(super) type ColumnOrder = (u32, bool, bool, Option<Rules>);

/// How an index gives a wanted order.
#[derive(Default)]
pub(super) struct IndexOrder {
    /// By how many of the wanted keys it sorts its rows.
    pub(super) sorted: usize,
    /// Whether it is read backward; `None` if that does not matter.
    pub(super) reverse: Option<bool>,
    /// The places of its columns that have NULLs, and whether these are wanted at the other end.
    pub(super) nulls: Vec<(usize, bool)>,
    /// See [`plan::physical::Scan::wrapped`].
    pub(super) wrapped: Option<usize>,
}

pub(super) fn index_order(
    table: &Table,
    index: u16,
    facts: &ColumnFacts,
    wanted: &[ColumnOrder],
) -> IndexOrder {
    // Entries with the same columns are in the order of their rows' keys.
    let own = table.index(index).filter(|_| index != PRIMARY_INDEX).map(|index| &index.columns[..]);
    let mut columns = own.unwrap_or_default().iter().chain(&table.key).enumerate();

    // A column does not change the order if it has one value, or if the rows are sorted by it already.
    let mut settled = facts.constant.clone();
    let mut order = IndexOrder::default();
    for (at, (id, desc, nulls_first, rules)) in wanted.iter().enumerate() {
        if settled.contains(id) {
            continue;
        }
        // No two rows agree in all columns of their key.
        let Some((place, column)) = columns.find(|(_, column)| !settled.contains(&column.column))
        else {
            continue;
        };

        // Ascending keys have NULLs last, descending ones first. A scan has one direction for all columns.
        let backward = *desc != (column.direction == Direction::Desc);
        let has_nulls =
            !facts.not_null.contains(id) && table.column(*id).is_none_or(|c| !c.is_not_null);
        let moves_nulls = has_nulls && desc != nulls_first;

        // Its halves are read one after the other, which costs too much for each value of an earlier column.
        let is_wrapped = table.column(*id).is_some_and(|c| types::key::is_wrapped(c.ty));
        let can_unwrap = || {
            order.reverse.is_none()
                && own.is_none_or(|own| place < own.len())
                && table.scattered_over(index, 0) == 0
        };
        if column.column != *id
            || is_wrapped && !can_unwrap()
            || column.rules() != *rules
            || !column.is_current()
            || (moves_nulls && !facts.movable_nulls.contains(&(index, place)))
            || order.reverse == Some(!backward)
        {
            return IndexOrder { sorted: at, ..order };
        }

        order.reverse = Some(backward);
        order.wrapped = order.wrapped.or(is_wrapped.then_some(place));
        order.nulls.extend(has_nulls.then_some((place, moves_nulls)));
        settled.push(*id);
        // Equal sort keys do not make equal texts.
        if rules.is_some_and(|rules| !rules.is_deterministic())
            && wanted[at + 1..].iter().any(|key| key.0 == *id)
        {
            return IndexOrder { sorted: at + 1, ..order };
        }
    }
    IndexOrder { sorted: wanted.len(), ..order }
}
