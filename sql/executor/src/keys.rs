//! From the key conditions of a plan to keys and spans, once parameters are known.

use base::codec::Direction;
use base::{Key, Span, layout};
use bytes::{Bytes, BytesMut};
use plan::bounds::{as_bound, equal_times, is_other_time, tighter, value_of};
use plan::eval::values::as_key_value;
use plan::eval::{Env, Row, eval_row};
use plan::expr::Expr;
use plan::physical::{KeyColumn, KeyRange, KeySpec, Scan};
use schema::buckets::{in_each_bucket, insert_bucket};
use schema::descriptor::Table;
use std::ops::Bound;
use types::{Datum, SqlResult, SqlType};

/// Where to look.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeySet {
    /// These keys, sorted.
    Points(Vec<Key>),
    /// These spans, sorted, apart from each other.
    Spans(Vec<Span>),
}

/// Keys up to a quarter of this size are cut from a common chunk.
const CHUNK_BYTES: usize = 512;

/// Makes keys without an allocation for each. A chunk serves again once its keys are dropped.
#[derive(Default)]
pub(crate) struct KeyBuffer {
    /// The key that is being made.
    bytes: Vec<u8>,
    chunk: BytesMut,
}

fn cut(chunk: &mut BytesMut, bytes: &[u8]) -> Bytes {
    if bytes.len() > CHUNK_BYTES / 4 {
        return Bytes::copy_from_slice(bytes);
    }

    // It starts again at half its size, so that the keys of one run seldom stand in the way.
    if !chunk.try_reclaim(CHUNK_BYTES / 2) && chunk.capacity() < bytes.len() {
        *chunk = BytesMut::with_capacity(CHUNK_BYTES);
    }
    chunk.extend_from_slice(bytes);
    chunk.split().freeze()
}

/// Appends what [`layout::index_prefix`] gives.
pub(crate) fn put_index_prefix(table: &Table, index: u16, out: &mut Vec<u8>) {
    out.push(layout::TABLE_DATA);
    out.extend_from_slice(&table.storage_id.to_be_bytes());
    out.extend_from_slice(&index.to_be_bytes());
}

impl KeyBuffer {
    pub(crate) fn copy(&mut self, bytes: &[u8]) -> Bytes {
        cut(&mut self.chunk, bytes)
    }

    /// The key that `write` appends to an empty buffer.
    pub(crate) fn build(
        &mut self,
        write: impl FnOnce(&mut Vec<u8>) -> SqlResult<()>,
    ) -> SqlResult<Key> {
        let key = write(&mut self.bytes).map(|()| self.key());
        crate::reuse::clear(&mut self.bytes);
        key
    }

    /// Adds the keys or the spans of a scan, as [`resolve`] finds them. After an error it has added none.
    pub(crate) fn resolve<R: Row + ?Sized>(
        &mut self,
        scan: &Scan,
        row: &R,
        env: &Env<'_>,
        keys: &mut impl Extend<Key>,
        spans: &mut impl Extend<Span>,
    ) -> SqlResult<()> {
        let (spec, table) = (&scan.keys, &scan.table);
        if !scan.has_one_prefix() {
            match resolve(spec, table, scan.index, row, env)? {
                KeySet::Points(found) => keys.extend(found),
                KeySet::Spans(found) => spans.extend(found),
            }
            return Ok(());
        }

        let result = self.put_prefix(scan, row, env).and_then(|may_match| {
            match &spec.range {
                _ if spec.unique => keys.extend(may_match.then(|| self.key())),
                None => spans.extend(may_match.then(|| Span::new(self.key(), self.key_after()))),
                Some(range) => {
                    let bounds = bounds(range, row, env)?.filter(|_| may_match);
                    let span = bounds.map(|(low, high)| self.span(range, &low, &high));
                    spans.extend(span.filter(|span| !span.is_empty()));
                }
            }
            Ok(())
        });
        crate::reuse::clear(&mut self.bytes);
        result
    }

    /// Writes the columns that have one value each. False if no row can have these.
    fn put_prefix<R: Row + ?Sized>(
        &mut self,
        scan: &Scan,
        row: &R,
        env: &Env<'_>,
    ) -> SqlResult<bool> {
        let mut may_match = true;
        put_index_prefix(&scan.table, scan.index, &mut self.bytes);
        for column in &scan.keys.equal {
            match equal_value(&eval_row(&column.values[0], row, env)?, column) {
                Some(value) => {
                    types::key::put(&value, column.ty, column.direction, &mut self.bytes)
                }
                None => may_match = false,
            }
        }
        insert_bucket(scan.table.buckets(scan.index), &mut self.bytes);
        Ok(may_match)
    }

    fn key(&mut self) -> Key {
        Key(cut(&mut self.chunk, &self.bytes))
    }

    /// [`Key::after`] of the bytes so far.
    fn key_after(&mut self) -> Key {
        let Some(last) = self.bytes.iter().rposition(|byte| *byte < 0xff) else {
            return Key::max();
        };
        self.bytes[last] += 1;
        let key = cut(&mut self.chunk, &self.bytes[..=last]);
        self.bytes[last] -= 1;
        Key(key)
    }

    /// The keys that begin with the bytes so far, and whose next column lies between two bounds.
    fn span(&mut self, range: &KeyRange, low: &Bound<Datum>, high: &Bound<Datum>) -> Span {
        let is_ascending = range.direction == Direction::Asc;
        let (first, last) = if is_ascending { (low, high) } else { (high, low) };

        // Further columns may follow in the key, so a bound lies before or behind all keys with its value.
        let prefix = self.bytes.len();
        let mut bound = |value: Option<&Datum>, is_behind: bool| {
            self.bytes.truncate(prefix);
            if let Some(value) = value {
                types::key::put(value, range.ty, range.direction, &mut self.bytes);
            }
            if is_behind { self.key_after() } else { self.key() }
        };

        // NULLs are never inside a range; their marker is the bound on the open side.
        let start = match first {
            Bound::Included(value) => bound(Some(value), false),
            Bound::Excluded(value) => bound(Some(value), true),
            Bound::Unbounded if is_ascending => bound(None, false),
            Bound::Unbounded => bound(Some(&Datum::Null), true),
        };
        let end = match last {
            Bound::Included(value) => bound(Some(value), true),
            Bound::Excluded(value) => bound(Some(value), false),
            Bound::Unbounded if is_ascending => bound(Some(&Datum::Null), false),
            Bound::Unbounded => bound(None, true),
        };
        Span::new(start, end)
    }
}

/// Evaluates key conditions for an index of a table. Expressions are over `row` (the
/// left row of a lookup join) or over nothing.
pub(crate) fn resolve<R: Row + ?Sized>(
    spec: &KeySpec,
    table: &Table,
    index: u16,
    row: &R,
    env: &Env<'_>,
) -> SqlResult<KeySet> {
    if !spec.union.is_empty() {
        return union(spec, table, index, row, env);
    }
    let mut prefixes = vec![layout::index_prefix(table.storage_id, index)];

    // `ctid = …` names a row by its whole key.
    if let Some(wanted) = &spec.row {
        return named_rows(wanted, &prefixes[0], row, env);
    }

    // `a IN (1, 2) AND b IN (3, 4)` has four prefixes.
    let mut columns = 0;
    for column in &spec.equal {
        let values = equal_values(column, row, env)?;
        if is_beyond_limit(spec, columns, (prefixes.len(), values.len())) {
            break;
        }
        prefixes = multiply(&prefixes, &values, column);
        columns += 1;
    }

    match table.buckets(index) {
        0 => {}
        buckets if table.scattered_over(index, columns) == 0 => {
            prefixes.iter_mut().for_each(|key| insert_bucket(buckets, key));
        }
        buckets => {
            prefixes = prefixes.iter().flat_map(|key| in_each_bucket(buckets, key)).collect();
        }
    }

    // With a value for each column of a unique key, rows are read by key and need no scan.
    if spec.unique {
        let mut keys: Vec<Key> = prefixes.into_iter().map(Key::from).collect();
        sort(&mut keys);
        return Ok(KeySet::Points(keys));
    }

    let mut spans = Vec::with_capacity(prefixes.len());
    match spec.range.as_ref().filter(|_| columns == spec.equal.len()) {
        None => spans.extend(prefixes.into_iter().map(|p| Span::prefix(p.into()))),
        Some(range) if spec.is_tid_range => {
            let wanted = tid_span(range, row, env)?;
            spans.extend(prefixes.into_iter().map(|p| Span::prefix(p.into()).intersect(&wanted)));
        }
        Some(range) => {
            if let Some((low, high)) = bounds(range, row, env)? {
                let mut buffer = KeyBuffer::default();
                for prefix in prefixes {
                    for (low, high) in in_key_order(range.ty, (&low, &high)).into_iter().flatten() {
                        buffer.bytes.clone_from(&prefix);
                        spans.push(buffer.span(range, &low, &high));
                    }
                }
            }
        }
    }
    spans.retain(|s| !s.is_empty());

    // `a IN ($1, $2)` may name the same value twice.
    spans.sort_by(|a, b| a.start.cmp(&b.start));
    spans.dedup();
    Ok(KeySet::Spans(spans))
}

/// The pieces of a range that lie together in keys.
fn in_key_order(
    ty: SqlType,
    (low, high): (&Bound<Datum>, &Bound<Datum>),
) -> [Option<(Bound<Datum>, Bound<Datum>)>; 2] {
    if !types::key::is_wrapped(ty) {
        return [Some((low.clone(), high.clone())), None];
    }

    let at = |value: i64| Bound::Included(Datum::Int8(value));
    let halves = [(0, i64::MAX), (i64::MIN, -1)].map(|(first, last)| {
        (tighter(low.clone(), at(first), ty, true), tighter(high.clone(), at(last), ty, false))
    });
    let is_negative = |bound: &Bound<Datum>| matches!(value_of(bound), Some(Datum::Int8(..0)));
    halves.map(|(low, high)| (is_negative(&low) == is_negative(&high)).then_some((low, high)))
}

/// Whether the values of the column at this place are left to the filters. A single list never is.
fn is_beyond_limit(spec: &KeySpec, place: usize, (prefixes, values): (usize, usize)) -> bool {
    spec.limit.is_some_and(|limit| {
        place >= limit.columns
            && prefixes.min(values) > 1
            && prefixes.saturating_mul(values) > limit.keys
    })
}

/// The keys of all arms of an OR.
fn union<R: Row + ?Sized>(
    spec: &KeySpec,
    table: &Table,
    index: u16,
    row: &R,
    env: &Env<'_>,
) -> SqlResult<KeySet> {
    let (mut keys, mut spans) = (Vec::new(), Vec::new());
    for (at, arm) in spec.union.iter().enumerate() {
        env.go_on(at)?;
        match resolve(arm, table, index, row, env)? {
            KeySet::Points(points) => keys.extend(points),
            KeySet::Spans(more) => spans.extend(more),
        }
    }

    if spec.unique {
        sort(&mut keys);
        return Ok(KeySet::Points(keys));
    }
    spans.extend(keys.into_iter().map(Span::point));
    Ok(KeySet::Spans(disjoint(spans)))
}

/// The same keys in spans that are in order and do not touch.
pub(crate) fn disjoint(mut spans: Vec<Span>) -> Vec<Span> {
    base::sort_by_keys(&mut spans, |span| &span.start);
    let mut out: Vec<Span> = Vec::with_capacity(spans.len());
    for span in spans {
        match out.last_mut() {
            Some(last) if span.start <= last.end => last.end = span.end.max(last.end.clone()),
            _ => out.push(span),
        }
    }
    out
}

/// The rows that have these whole keys.
fn named_rows<R: Row + ?Sized>(
    wanted: &KeyColumn,
    prefix: &[u8],
    row: &R,
    env: &Env<'_>,
) -> SqlResult<KeySet> {
    // WHERE CURRENT OF has a plain key. A key of another table finds nothing here.
    let are_tids = wanted.values.iter().all(|value| value.ty != SqlType::BYTEA);
    let own = |value: Datum| match value {
        Datum::Bytea(key) if key.starts_with(prefix) => {
            Some(Key(if are_tids { types::tid::key_of(&key) } else { key }))
        }
        _ => None,
    };
    let mut keys = equal_values(wanted, row, env)?.into_iter().filter_map(own).collect();
    sort(&mut keys);
    Ok(KeySet::Points(keys))
}

/// The keys of the rows between bounds on `ctid`.
fn tid_span<R: Row + ?Sized>(range: &KeyRange, row: &R, env: &Env<'_>) -> SqlResult<Span> {
    let mut span = Span::new(Key::MIN, Key::max());
    for (at, (bound, _)) in range.low.iter().chain(&range.high).enumerate() {
        match (eval_row(bound, row, env)?, at < range.low.len()) {
            (Datum::Bytea(tid), true) if types::tid::precedes_rows(&tid) => {}
            (Datum::Bytea(tid), true) => span.start = span.start.max(Key(types::tid::key_of(&tid))),
            (Datum::Bytea(tid), false) if !types::tid::precedes_rows(&tid) => {
                span.end = span.end.min(Key(types::tid::key_of(&tid)).after())
            }
            _ => span.end = Key::MIN,
        }
    }
    Ok(span)
}

fn sort(keys: &mut Vec<Key>) {
    if keys.len() > 1 {
        base::sort_by_keys(keys, |key| key);
        keys.dedup();
    }
}

fn multiply(prefixes: &[Vec<u8>], values: &[Datum], column: &KeyColumn) -> Vec<Vec<u8>> {
    let mut out = Vec::with_capacity(prefixes.len() * values.len());

    // `a IN (1, 2) AND b IN (3, 4)` makes four keys.
    for prefix in prefixes {
        for value in values {
            out.push(extended(prefix, value, column.ty, column.direction));
        }
    }
    out
}

/// A prefix with the value of one more column.
fn extended(prefix: &[u8], value: &Datum, ty: SqlType, direction: Direction) -> Vec<u8> {
    let mut key = prefix.to_vec();
    types::key::put(value, ty, direction, &mut key);
    key
}

fn equal_values<R: Row + ?Sized>(
    column: &KeyColumn,
    row: &R,
    env: &Env<'_>,
) -> SqlResult<Vec<Datum>> {
    let mut out = Vec::with_capacity(column.values.len());
    let mut add = |value: &Datum| match is_other_time(value, column.ty) {
        true => out.extend(equal_times(value, column.ty, env.settings)),
        false => out.extend(equal_value(value, column)),
    };

    for expr in &column.values {
        match eval_row(expr, row, env)? {
            // `a = ANY ($1)` has all its values in one array.
            Datum::Array(array) if column.is_array => array.values.iter().for_each(&mut add),
            value => add(&value),
        }
    }
    Ok(out)
}

/// A value as a key column holds it; `None` if no row can match.
fn equal_value(value: &Datum, column: &KeyColumn) -> Option<Datum> {
    match value {
        Datum::Null if column.null_matches => Some(Datum::Null),
        value => as_key_value(value, column.ty),
    }
}

/// The tightest bounds; `None` when nothing lies between them.
#[allow(clippy::type_complexity)]
fn bounds<R: Row + ?Sized>(
    range: &KeyRange,
    row: &R,
    env: &Env<'_>,
) -> SqlResult<Option<(Bound<Datum>, Bound<Datum>)>> {
    let Some(low) = tightest(&range.low, range.ty, true, row, env)? else { return Ok(None) };
    let Some(high) = tightest(&range.high, range.ty, false, row, env)? else { return Ok(None) };
    Ok(Some((low, high)))
}

fn tightest<R: Row + ?Sized>(
    exprs: &[(Expr, bool)],
    ty: SqlType,
    is_low: bool,
    row: &R,
    env: &Env<'_>,
) -> SqlResult<Option<Bound<Datum>>> {
    let mut best: Bound<Datum> = Bound::Unbounded;
    for (expr, inclusive) in exprs {
        let value = eval_row(expr, row, env)?;
        let Some(bound) = as_bound(value, *inclusive, ty, is_low, env.settings) else {
            return Ok(None);
        };
        best = tighter(best, bound, ty, is_low);
    }
    Ok(Some(best))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_that_overlap_become_one() {
        let key = |name: &str| Key::copy_from(name.as_bytes());
        let spans = |all: &[(&str, &str)]| -> Vec<Span> {
            all.iter().map(|(from, to)| Span::new(key(from), key(to))).collect()
        };
        let mixed = spans(&[("m", "p"), ("a", "c"), ("b", "d"), ("m", "n"), ("d", "e")]);
        assert_eq!(disjoint(mixed), spans(&[("a", "e"), ("m", "p")]));
    }
}
