//! Finding rows through several indexes, or several keys of a GIN index: their entries are joined or intersected.
//!
//! The result may have rows for which the condition does not hold, so a search stops where looking at
//! these rows is cheaper than to read more entries.

use super::nearest::{Wanted, demand};
use super::nearest_shapes::ShapeSearch;
use super::scan::{RowKeys, is_of_value};
use super::search_levels::OccupiedLevels;
use crate::errors::ExecResult;
use crate::keys::{KeySet, disjoint, resolve};
use crate::kv::present;
use crate::state::Cx;
use base::layout::PRIMARY_INDEX;
use base::{BoxFuture, Key, Span};
use bytes::Bytes;
use plan::bounds::{as_bound, value_of};
use plan::eval::values::has_null;
use plan::eval::{Env, eval_scalars};
use plan::physical::{IndexSearch, NEAREST, Scan, SearchFor, SearchTest};
use schema::descriptor::{Index, IndexMethod, Table};
use schema::search_keys::{class, key_span, range_span, row_key, search_key};
use std::collections::BTreeMap;
use std::slice::from_ref;
use txn::TxnScan;
use types::gin::shape::{Origin, Window};
use types::gin::{Search, trigram};
use types::{Datum, SqlError, SqlResult};

/// Entries of each search key that are read before the first look at which keys are rare.
const FIRST_ROWS: usize = 1000;
/// How much more is read if none of them is.
const GROWTH: usize = 16;
/// About what the key of a row takes in memory.
const KEY_BYTES: usize = 64;
/// So few rows are looked at without reading further entries.
const FEW_ROWS: usize = 50;
/// For more spans, one request costs less than a local call for each.
const LOCAL_SPANS_MAX: usize = 2;
/// How similar the texts are that each round of a search for the nearest ones finds. Then all rows are read.
const SIMILARITIES: [f32; 4] = [0.7, 0.45, 0.25, 0.1];

/// The keys of the rows that a search finds, in order and each once. `None`: so many that the whole
/// table should be read.
pub(super) async fn find(
    id: usize,
    scan: &Scan,
    search: &IndexSearch,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Vec<Key>>> {
    let table = &*scan.table;
    let round = cx.state.search_round.number as usize;
    let levels = OccupiedLevels::of_scan(id, table, &search.wanted, cx).await?;
    let levels = levels.as_deref();
    let rows =
        match cx.evaluate(|env| Resolver { table, env, round, levels }.all(&search.wanted)).await {
            // An arm of an OR may guard its value: `n <> 0 AND id = 10 / n`. The filter fails if it does not.
            Err(error) if is_of_value(&error) && search.wanted.iter().any(is_union) => Rows::All,
            other => other?,
        };

    // The entries are needed only until the rows are known.
    let mark = cx.state.memory_mark();
    let found = read(table, &rows, search.rows_max.unwrap_or(usize::MAX), cx).await?;
    cx.state.memory_reset(mark);
    cx.state.count_read(id, scan, found.as_ref().map_or(0, Vec::len) as u64);
    cx.state.charge(found.as_ref().map_or(0, Vec::len) * KEY_BYTES)?;
    Ok(found)
}

fn is_union(wanted: &SearchFor) -> bool {
    matches!(wanted, SearchFor::Any(_))
}

/// A set of rows, described by entries of indexes.
enum Rows {
    All,
    /// Those of search keys. The spans are in order and apart.
    Behind(Vec<Span>),
    /// The same for a range or a shape, without the spans of empty levels.
    Pruned(Vec<Span>),
    /// The same for shapes, without those whose keys lie beside the window.
    Windowed(Vec<Span>, Window),
    /// Those of an ordered index, or the rows themselves.
    Keyed(u16, KeySet),
    /// Those whose vectors are nearest to one.
    Nearest(Wanted),
    NearestShapes(ShapeSearch),
    /// Rows among which are all that are nearer than `reach`, for a query that wants the `limit` nearest.
    Within {
        rows: Box<Rows>,
        reach: f64,
        limit: usize,
    },
    /// In at least so many of these sets.
    Some(usize, Vec<Rows>),
}

impl Rows {
    /// True for the entries of a range or a shape, which lie in several spans.
    fn is_spread(&self) -> bool {
        matches!(self, Rows::Behind(spans) if spans.len() > 1)
            || matches!(self, Rows::Pruned(_) | Rows::Windowed(..))
    }
}

struct Resolver<'a> {
    table: &'a Table,
    env: &'a Env<'a>,
    /// Of a search for the nearest rows.
    round: usize,
    levels: Option<&'a OccupiedLevels>,
}

impl Resolver<'_> {
    fn rows(&self, wanted: &SearchFor) -> SqlResult<Rows> {
        match wanted {
            SearchFor::Test(test) => match self.brin_span(test)? {
                Some(span) => Ok(Rows::Behind(vec![span])),
                None => self.test(test),
            },
            SearchFor::Keys(index, keys) => {
                let none: &[Datum] = &[];
                Ok(Rows::Keyed(*index, resolve(keys, self.table, *index, none, self.env)?))
            }
            SearchFor::All(parts) => self.all(parts),
            SearchFor::Any(parts) => self.any(parts),
        }
    }

    fn any(&self, parts: &[SearchFor]) -> SqlResult<Rows> {
        let parts = parts.iter().map(|part| self.rows(part)).collect::<SqlResult<Vec<Rows>>>()?;

        // If one part may hold for any row, so may the whole OR.
        let has_all = parts.iter().any(|part| matches!(part, Rows::All));
        Ok(if has_all { Rows::All } else { Rows::Some(1, parts) })
    }

    fn all(&self, parts: &[SearchFor]) -> SqlResult<Rows> {
        let mut kept = Vec::with_capacity(parts.len());
        let mut bounded: BTreeMap<(u16, usize), Span> = BTreeMap::new();
        for part in parts {
            // Each bound of BETWEEN alone may let half of the rows pass.
            if let SearchFor::Test(test) = part
                && let Some(span) = self.brin_span(test)?
            {
                bounded
                    .entry((test.index, test.place))
                    .and_modify(|known| *known = known.intersect(&span))
                    .or_insert(span);
                continue;
            }
            match self.rows(part)? {
                Rows::All => {}
                // Sets within the set are seen together, so that the rarest key of all decides.
                Rows::Some(least, inner) if least == inner.len() => kept.extend(inner),
                part => kept.push(part),
            }
        }

        kept.extend(bounded.into_values().map(|span| Rows::Behind(vec![span])));

        // Ranges and shapes tend to be rarer than frequent values beside them, which then need not be read whole.
        kept.sort_by_key(|part| !part.is_spread());
        Ok(if kept.is_empty() { Rows::All } else { Rows::Some(kept.len(), kept) })
    }

    /// The entries for a comparison with an ordered column of a BRIN index; `None` for other tests.
    fn brin_span(&self, test: &SearchTest) -> SqlResult<Option<Span>> {
        let index = self.table.index(test.index).filter(|index| index.method == IndexMethod::Brin);
        let Some(index) = index else { return Ok(None) };
        let (class, ty) = class(self.table, index, test.place)?;
        if !class.finds("<=", ty.oid, ty.oid) {
            return Ok(None);
        }

        let value = eval_scalars(&test.operands, self.env)?
            .pop()
            .filter(|value| !matches!(value, Datum::Null));
        let mut span = range_span(self.table, index, test.place, &[], None);
        for (operator, opposite) in [(">=", '<'), ("<=", '>')] {
            if test.operator.starts_with(opposite) {
                continue;
            }
            let bound = value
                .clone()
                .and_then(|value| as_bound(value, true, ty, opposite == '<', self.env.settings));
            let Some(bound) = bound else {
                return Ok(Some(Span::new(span.start.clone(), span.start)));
            };
            if let Some(Search::Range(from, to)) =
                value_of(&bound).map(|value| class.search(operator, from_ref(value), ty))
            {
                span = span.intersect(&range_span(
                    self.table,
                    index,
                    test.place,
                    &from,
                    to.as_deref(),
                ));
            }
        }
        Ok(Some(span))
    }

    fn test(&self, test: &SearchTest) -> SqlResult<Rows> {
        let operands = eval_scalars(&test.operands, self.env)?;
        let Some(index) = self.table.index(test.index) else {
            return Err(SqlError::internal("the index of a search is missing"));
        };
        if test.operator == NEAREST {
            return self.nearest(index, test, &operands);
        }

        // The operators hold for no NULL.
        if has_null(&operands) {
            return Ok(Rows::Some(1, Vec::new()));
        }
        let (class, ty) = class(self.table, index, test.place)?;
        let operand = test.operands[0].ty;
        let Some(window) = class.window(test.operator, &operands, ty, operand) else {
            let search = class.search_typed(test.operator, &operands, ty, operand);
            return Ok(self.entries(index, test.place, &search));
        };
        let search = window.search(|level| {
            self.levels.is_none_or(|own| own.may_have(index.id, test.place, level..=level))
        });
        Ok(match self.entries(index, test.place, &search) {
            Rows::Behind(spans) | Rows::Pruned(spans) => Rows::Windowed(spans, window),
            rows => rows,
        })
    }

    fn nearest(&self, index: &Index, test: &SearchTest, operands: &[Datum]) -> SqlResult<Rows> {
        // Without a limit or a value all rows are as near.
        if has_null(operands) {
            return Ok(Rows::All);
        }
        let (ty, place) = (test.operands[0].ty, test.place);
        if index.method.is_of_vectors() {
            return Wanted::new(index, operands, ty, self.env).map(Rows::Nearest);
        }

        let (limit, rows) = demand(operands)?;
        let (class, _) = class(self.table, index, place)?;
        Ok(match &operands[0] {
            text @ Datum::Text(_) => SIMILARITIES.get(self.round).map_or(Rows::All, |least| {
                let alike =
                    class.search(trigram::MEASURES[0], &[text.clone(), Datum::Float4(*least)], ty);
                let rows = Box::new(self.entries(index, place, &alike));
                Rows::Within { rows, reach: f64::from(1.0 - *least), limit }
            }),
            shape => {
                let origin = Origin::new(shape, ty);
                Rows::NearestShapes(ShapeSearch { index: index.id, place, origin, limit, rows })
            }
        })
    }

    fn entries(&self, index: &Index, place: usize, search: &Search) -> Rows {
        match search {
            Search::Everything => Rows::All,
            Search::Key(key) => Rows::Behind(vec![key_span(self.table, index, place, key)]),
            Search::Range(from, to) => {
                Rows::Behind(vec![range_span(self.table, index, place, from, to.as_deref())])
            }
            Search::Some(least, all) => {
                let is_empty = |part: &Search| {
                    self.levels.is_some_and(|own| own.exclude(index.id, place, part))
                };
                let parts = all
                    .iter()
                    .filter(|part| !is_empty(part))
                    .map(|part| self.entries(index, place, part));
                let parts: Vec<Rows> = parts.collect();
                match (*least == 1).then(|| spans_of(&parts)).flatten() {
                    Some(spans) if parts.len() < all.len() => Rows::Pruned(spans),
                    Some(spans) => Rows::Behind(spans),
                    None => Rows::Some(*least, parts),
                }
            }
        }
    }
}

/// The spans of all sets, if these are nothing else. One request reads them.
fn spans_of(parts: &[Rows]) -> Option<Vec<Span>> {
    let mut all = Vec::with_capacity(parts.len());
    for part in parts {
        let Rows::Behind(spans) = part else { return None };
        all.extend(spans.iter().filter(|span| !span.is_empty()).cloned());
    }
    Some(disjoint(all))
}

/// The keys of rows, sorted; `None` if there may be more than `most`.
fn read<'a>(
    table: &'a Table,
    rows: &'a Rows,
    most: usize,
    cx: &'a mut Cx<'_>,
) -> BoxFuture<'a, ExecResult<Option<Vec<Key>>>> {
    Box::pin(async move {
        match rows {
            // Reading the whole table needs no index.
            Rows::All => Ok(None),
            Rows::Nearest(wanted) => wanted.find(table, most, cx).await,
            Rows::NearestShapes(search) => search.find(table, most, cx).await,
            Rows::Within { rows, reach, limit } => {
                let found = read(table, rows, most, cx).await?;
                Ok(found.inspect(|_| cx.state.search_round.cut_off(*reach, *limit)))
            }

            Rows::Behind(spans) | Rows::Pruned(spans) | Rows::Windowed(spans, _) => {
                let mut found = read_spans(spans, most, cx).await?;
                if let (Rows::Windowed(_, window), Some(entries)) = (rows, &mut found) {
                    entries.retain(|(entry, _)| {
                        search_key(entry).is_none_or(|key| window.admits(&key))
                    });
                }
                let malformed = || SqlError::internal("malformed entry of a GIN index").into();
                row_keys(found, |entry, _| row_key(table, &entry).ok_or_else(malformed))
            }
            Rows::Keyed(index, keys) => {
                let found = match keys {
                    KeySet::Spans(spans) => read_spans(spans, most, cx).await?,
                    KeySet::Points(keys) if keys.len() > most => None,
                    KeySet::Points(keys) => {
                        Some(present(keys.iter().cloned(), cx.txn.get(keys).await?).collect())
                    }
                };
                let mut finder = RowKeys::new(table);
                row_keys(found, |key, value| match *index {
                    PRIMARY_INDEX => Ok(key),
                    _ => finder.row_key(table, &value),
                })
            }
            Rows::Some(least, parts) => read_some(table, *least, parts, most, cx).await,
        }
    })
}

type Entries = Vec<(Key, Bytes)>;

/// What some spans hold; `None` if that is more than `most` entries.
async fn read_spans(spans: &[Span], most: usize, cx: &mut Cx<'_>) -> ExecResult<Option<Entries>> {
    let are_local =
        spans.len() <= LOCAL_SPANS_MAX && spans.iter().all(|span| cx.txn.is_local(span, false));
    if !are_local
        && (2..=FIRST_ROWS).contains(&spans.len())
        && let Some(entries) =
            Box::pin(cx.txn.probe_within(spans.to_vec(), most.min(FIRST_ROWS))).await?
    {
        cx.state.charge(entries.iter().map(|(_, value)| KEY_BYTES + value.len()).sum())?;
        return Ok((entries.len() <= most).then_some(entries));
    }

    let mut out = Entries::new();
    for span in spans {
        let mut rest = (!span.is_empty()).then(|| span.clone());
        while let Some(span) = rest.take() {
            // One more tells that there are too many. 0 is no limit.
            let limit_rows = most.checked_add(1).map_or(0, |enough| enough - out.len()) as u64;
            let rows;
            (rows, rest) =
                read_page(span, limit_rows, are_local && out.len() < FEW_ROWS, cx).await?;
            cx.state.charge(rows.iter().map(|(_, value)| KEY_BYTES + value.len()).sum())?;
            out.extend(rows);
            if out.len() > most {
                return Ok(None);
            }
        }
    }
    Ok(Some(out))
}

/// The first entries of a span, and its rest. `is_short`: a local call reads a few, which costs less than a request.
async fn read_page(
    span: Span,
    limit_rows: u64,
    is_short: bool,
    cx: &mut Cx<'_>,
) -> ExecResult<(Entries, Option<Span>)> {
    if !is_short {
        let page = cx.txn.scan(TxnScan { limit_rows, ..TxnScan::forward(span) }).await?;
        return Ok((page.rows, page.resume));
    }

    let most = FEW_ROWS as u64 + 1;
    let limit_rows = if limit_rows == 0 { most } else { limit_rows.min(most) };
    let rest = cx.txn.scan_rows(&span, false, limit_rows, &mut cx.state.stored).await?;
    let stored = &cx.state.stored;
    let entry = |at| (Key::copy_from(stored.key(at)), Bytes::copy_from_slice(stored.value(at)));
    let entries = (0..stored.len()).map(entry).collect();
    cx.state.clear_stored();
    Ok((entries, rest))
}

/// The keys of the rows that entries lead to, in order and each once.
fn row_keys(
    entries: Option<Entries>,
    mut row_key: impl FnMut(Key, Bytes) -> ExecResult<Key>,
) -> ExecResult<Option<Vec<Key>>> {
    let Some(entries) = entries else { return Ok(None) };
    let mut out: Vec<Key> =
        entries.into_iter().map(|(key, value)| row_key(key, value)).collect::<ExecResult<_>>()?;
    out.sort_unstable();
    out.dedup();
    Ok(Some(out))
}

/// Rows that are in at least `least` of these sets. A set that is too large is left out: then the others
/// decide alone.
async fn read_some(
    table: &Table,
    least: usize,
    parts: &[Rows],
    most: usize,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Vec<Key>>> {
    if parts.len() < least {
        return Ok(Some(Vec::new()));
    }
    if let ([only], 1) = (parts, least) {
        return read(table, only, most, cx).await;
    }

    // In a temporal table most periods overlap, but an entity has few of them. A short look tells.
    if least == parts.len() && parts.iter().any(Rows::is_spread) {
        for value in
            parts.iter().filter(|part| matches!(part, Rows::Behind(spans) if spans.len() == 1))
        {
            if let Some(keys) = read(table, value, FEW_ROWS.min(most), cx).await? {
                return Ok(Some(keys));
            }
        }
    }
    let mut found: Vec<Option<Vec<Key>>> = parts.iter().map(|_| None).collect();

    // A rare key is read with few entries, and it may make the frequent ones unnecessary.
    let mut limit = FIRST_ROWS.min(most);
    loop {
        for (at, part) in parts.iter().enumerate() {
            // Only sets that were too large for the last limit are read again.
            if found[at].is_some() {
                continue;
            }
            found[at] = read(table, part, limit, cx).await?;
            let is_small = found[at].as_ref().is_some_and(|keys| keys.len() <= FEW_ROWS);
            if is_small
                && let Some(keys) = common(&found, least)
                && keys.len() <= FEW_ROWS
            {
                return Ok(Some(keys));
            }
        }

        if let Some(keys) = common(&found, least) {
            return Ok((keys.len() <= most).then_some(keys));
        }
        if limit >= most {
            return Ok(None);
        }
        limit = limit.saturating_mul(GROWTH).min(most);
    }
}

/// The rows that may be in at least `least` sets, of which some were not read; `None` if these could be
/// enough alone.
fn common(found: &[Option<Vec<Key>>], least: usize) -> Option<Vec<Key>> {
    // A row may be in any set that was not read.
    let unread = found.iter().filter(|keys| keys.is_none()).count();
    let needed = least.checked_sub(unread).filter(|needed| *needed > 0)?;

    let mut all: Vec<&Key> = found.iter().flatten().flatten().collect();
    all.sort_unstable();
    let same = all.chunk_by(|a, b| a == b).filter(|same| same.len() >= needed);
    Some(same.map(|same| same[0].clone()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_that_were_not_read_may_have_any_row() {
        let keys = |names: &[&str]| {
            let keys = names.iter().map(|name| Key::copy_from(name.as_bytes()));
            Some(keys.collect::<Vec<_>>())
        };
        let found = [keys(&["a", "b"]), None, keys(&["b", "c"])];
        assert_eq!(common(&found, 3), keys(&["b"]));
        assert_eq!(common(&found, 2), keys(&["a", "b", "c"]));
        assert_eq!(common(&found, 1), None);
    }
}
