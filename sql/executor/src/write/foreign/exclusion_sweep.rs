//! Clears many written rows of conflicts under an EXCLUDE constraint at once, so that only the others need a query.
//!
//! A row can conflict only with those that have its values in the columns with `=`, and whose range meets its own. The
//! index gives all such neighbours of a batch with one request for a column. Sorted by these values and by the start of
//! their ranges, the rows fall into clusters that do not touch. **A row that is alone in its cluster conflicts with
//! nothing**, whatever the other operators of the constraint are.
//!
//! ```text
//! room 7   [9,10)  [10,12) [11,13)      room 8   [9,11)
//!          alone   └── queries ──┘               alone
//! ```

use super::QueueRun;
use super::exclusion::CheckedRow;
use super::keys::prefix;
use crate::errors::ExecResult;
use crate::keys::disjoint;
use crate::op::RowKeys;
use base::{Key, Span};
use plan::batch::BATCH_ROWS;
use plan::physical::WriteTarget;
use schema::descriptor::{Index, Table};
use schema::search_keys::{self, class, key_span, range_span};
use std::slice::from_ref;
use std::sync::Arc;
use types::gin::Search;
use types::{Datum, Range, SqlError, SqlResult, compare};

/// Fewer rows are quicker by their queries.
pub(in crate::write) const SWEPT_ROWS_MIN: usize = 4;

/// Most rows of one sweep. Its memory is a multiple of theirs.
pub(in crate::write) const SWEPT_ROWS_MAX: usize = 8 * BATCH_ROWS;

/// A column is of no use if it leads to more entries for each row.
const NEIGHBOURS_MAX: usize = 8;

/// The columns of a constraint that a sweep can compare, by their places in the index.
struct Dimensions<'a> {
    table: &'a Table,
    index: &'a Index,
    equal: Vec<usize>,
    overlapping: Option<usize>,
}

/// A row in the sweep.
struct Item {
    /// Where the index has the entries of its values, for each column with `=`. An ordered index has one span for all.
    group: Vec<Span>,
    range: Option<Arc<Range>>,
    /// Its place among the written rows; `None` for a neighbour.
    place: Option<usize>,
}

impl QueueRun<'_> {
    /// The ascending places of those rows that may conflict with another one.
    pub(super) async fn suspects(
        &mut self,
        target: &WriteTarget,
        index: &Index,
        rows: &[CheckedRow],
    ) -> ExecResult<Vec<usize>> {
        // Since the rows were written, DDL of this transaction may have given the index other entries.
        let is_current = || {
            self.host.table_now(&target.table).is_some_and(|now| {
                now.storage_id == target.table.storage_id && now.index(index.id) == Some(index)
            })
        };
        if rows.len() < SWEPT_ROWS_MIN || !index.is_readable() || !is_current() {
            return Ok((0..rows.len()).collect());
        }

        let dimensions = Dimensions::new(&target.table, index, &rows[0].1)?;
        let mut suspects = Vec::new();
        for (first, part) in (0..).step_by(SWEPT_ROWS_MAX).zip(rows.chunks(SWEPT_ROWS_MAX)) {
            match Box::pin(self.sweep(target, &dimensions, part)).await? {
                Some(found) => suspects.extend(found.into_iter().map(|place| first + place)),
                None => suspects.extend(first..first + part.len()),
            }
        }
        Ok(suspects)
    }

    /// `None` if the rows have too many neighbours.
    async fn sweep(
        &mut self,
        target: &WriteTarget,
        dimensions: &Dimensions<'_>,
        rows: &[CheckedRow],
    ) -> ExecResult<Option<Vec<usize>>> {
        let mut items = Vec::with_capacity(rows.len());
        for (place, (_, values)) in rows.iter().enumerate() {
            items.extend(dimensions.item(values, Some(place))?);
        }
        if items.is_empty() {
            return Ok(Some(Vec::new()));
        }

        let Some(neighbours) = self.neighbours(dimensions, &items, rows).await? else {
            return Ok(None);
        };
        for keys in neighbours.chunks(BATCH_ROWS) {
            for (_, values) in self.indexed_rows(target, dimensions.index, keys).await? {
                items.extend(dimensions.item(&values, None)?);
            }
            if let Some(error) = self.host.interrupted() {
                return Err(error.into());
            }
        }
        Ok(Some(crowded(items)))
    }

    /// The sorted keys of other rows, among which are all that conflict with an item.
    async fn neighbours(
        &mut self,
        dimensions: &Dimensions<'_>,
        items: &[Item],
        rows: &[CheckedRow],
    ) -> ExecResult<Option<Vec<Key>>> {
        let (table, most) = (dimensions.table, NEIGHBOURS_MAX * rows.len());
        let mut own: Vec<&Key> = rows.iter().map(|(key, _)| key).collect();
        own.sort_unstable();

        let mut common: Option<Vec<Key>> = None;
        for spans in dimensions.searches(items)? {
            let Some(entries) = self.txn.probe_within(disjoint(spans), most).await? else {
                continue;
            };

            let (mut keys, mut finder) = (Vec::new(), RowKeys::new(table));
            for (entry, value) in entries {
                let key = match dimensions.index.has_search_keys {
                    true => search_keys::row_key(table, &entry)
                        .ok_or_else(|| SqlError::internal("malformed entry of a GiST index"))?,
                    false => finder.row_key(table, &value)?,
                };
                if own.binary_search(&&key).is_err()
                    && common.as_ref().is_none_or(|known| known.binary_search(&key).is_ok())
                {
                    keys.push(key);
                }
            }
            keys.sort_unstable();
            keys.dedup();

            // So few are read in the time that another column would take.
            if common.insert(keys).len() <= rows.len() {
                break;
            }
        }
        Ok(common.filter(|keys| keys.len() <= 2 * most))
    }
}

impl<'a> Dimensions<'a> {
    /// `sample`: the values of any row.
    fn new(table: &'a Table, index: &'a Index, sample: &[Datum]) -> SqlResult<Dimensions<'a>> {
        let mut found = Dimensions { table, index, equal: Vec::new(), overlapping: None };
        for (place, operator) in index.exclusion.iter().enumerate() {
            // An operator of users may mean anything.
            if index.exclusion_operators.get(place) != Some(&0) {
                continue;
            }
            if !index.has_search_keys {
                found.equal.extend((operator == "=").then_some(place));
                continue;
            }

            let (class, ty) = class(table, index, place)?;
            match (operator.as_str(), &sample[place]) {
                _ if !class.finds(operator, ty.oid, ty.oid) || ty.oid == types::oid::TID => {}
                ("=", _) => found.equal.push(place),
                ("&&", Datum::Range(_)) => _ = found.overlapping.get_or_insert(place),
                _ => {}
            }
        }

        if !index.has_search_keys && found.equal.len() < index.columns.len() {
            found.equal.clear();
        }
        Ok(found)
    }

    /// `None` for a row with an empty range, which conflicts with nothing.
    fn item(&self, values: &[Datum], place: Option<usize>) -> SqlResult<Option<Item>> {
        let range = match self.overlapping.map(|at| &values[at]) {
            Some(Datum::Range(range)) if range.is_empty() => return Ok(None),
            Some(Datum::Range(range)) => Some(range.clone()),
            _ => None,
        };

        let (table, index) = (self.table, self.index);
        let mut group = Vec::new();
        if index.has_search_keys {
            for &at in &self.equal {
                let (class, ty) = class(table, index, at)?;
                group.push(match class.search("=", from_ref(&values[at]), ty) {
                    Search::Key(key) => key_span(table, index, at, &key),
                    _ => Span::default(),
                });
            }
        } else if !self.equal.is_empty() {
            group.push(Span::prefix(prefix(table, index, values)?.into()));
        }
        Ok(Some(Item { group, range, place }))
    }

    /// For each column that can tell: the spans with the entries of all rows that conflict with an item.
    fn searches(&self, items: &[Item]) -> SqlResult<Vec<Vec<Span>>> {
        let of_column = |at: usize| -> Option<Vec<Span>> {
            let spans = items.iter().map(|item| &item.group[at]);
            spans.map(|span| (!span.is_empty()).then(|| span.clone())).collect()
        };
        let mut searches: Vec<_> = (0..items[0].group.len()).filter_map(of_column).collect();

        let mut ranges = items.iter().filter_map(|item| item.range.as_deref());
        if let (Some(at), Some(first)) = (self.overlapping, ranges.next()) {
            let hull = ranges.fold(first.clone(), |hull, range| hull.merge(range));
            let (class, ty) = class(self.table, self.index, at)?;
            let span_of = |level: &Search| match level {
                Search::Range(from, to) => {
                    Some(range_span(self.table, self.index, at, from, to.as_deref()))
                }
                _ => None,
            };
            if let Search::Some(1, levels) = class.search("&&", &[Datum::Range(hull.into())], ty) {
                searches.extend(levels.iter().map(span_of).collect::<Option<Vec<Span>>>());
            }
        }
        Ok(searches)
    }
}

impl Item {
    fn values(&self) -> impl Iterator<Item = &Key> {
        self.group.iter().map(|span| &span.start)
    }
}

/// The ascending places of the written rows that share their cluster.
fn crowded(mut items: Vec<Item>) -> Vec<usize> {
    let as_value = |item: &Item| item.range.clone().map(Datum::Range);
    items.sort_unstable_by(|a, b| {
        a.values().cmp(b.values()).then_with(|| match (as_value(a), as_value(b)) {
            (Some(a), Some(b)) => compare::cmp(&a, &b),
            (a, b) => a.is_some().cmp(&b.is_some()),
        })
    });

    // The item that reaches furthest in the cluster at hand.
    let (mut places, mut furthest) = (Vec::new(), None::<&Item>);
    for item in &items {
        let ranges = furthest.and_then(|last| last.range.as_ref().zip(item.range.as_ref()));
        if let Some(last) = furthest.filter(|last| last.values().eq(item.values()))
            && !ranges.is_some_and(|(last, own)| last.is_before(own))
        {
            places.extend(last.place.into_iter().chain(item.place));
            if ranges.is_some_and(|(last, own)| own.ends_within(last)) {
                continue;
            }
        }
        furthest = Some(item);
    }
    places.sort_unstable();
    places.dedup();
    places
}
