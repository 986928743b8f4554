//! The right rows of a lookup join: fetched for many keys and spans at once, and found again for each.

use super::scan::{RowKeys, needs_key};
use crate::exec::batch::Batch;
use crate::exec::errors::ExecResult;
use crate::exec::keys::KeySet;
use crate::exec::kv::present;
use crate::exec::rows::{filters, has_all_columns, reader};
use crate::exec::state::Cx;
use crate::plan::physical::Scan;
use base::{Key, Span};
use bytes::Bytes;
use functions::vector::{Typed, Vector};
use std::ops::Range;

/// Rows under some keys.
pub(super) struct Found {
    /// The rows that pass the scan's conditions, as it emits them.
    pub(super) rows: Batch,
    /// Where each was found: its own key, or that of its index entry. Ascending.
    places: Vec<Key>,
}

/// A stored row, where it was found, and its key.
pub(super) struct Stored {
    pub(super) place: Key,
    pub(super) key: Key,
    pub(super) value: Bytes,
}

impl Found {
    /// Fetches the rows of all key sets.
    pub(super) async fn read(scan: &Scan, sets: &[KeySet], cx: &mut Cx<'_>) -> ExecResult<Found> {
        let mut stored = fetch(sets, cx).await?;

        // The entries of an index that lacks columns only lead to the rows.
        if !has_all_columns(scan) {
            stored = behind_entries(scan, stored, cx).await?;
        }

        let mut reader = reader(scan, needs_key(scan));
        let mut columns = reader.fresh(stored.len());
        for row in &stored {
            reader.push(&row.key, &row.value, &mut columns)?;
        }

        // One more column numbers the rows, so that those that pass are known.
        let number = columns.len();
        columns.push(Vector::Int4(Typed::dense((0..stored.len() as i32).collect())));
        let mut rows = Batch::of_vectors(columns, stored.len());

        // These conditions are about the right row alone, so they come before the join.
        for filter in filters(scan) {
            rows = cx.filtered(filter, rows).await?;
        }
        let places = match &*rows.columns[number] {
            Vector::Int4(numbers) => {
                numbers.values.iter().map(|at| stored[*at as usize].place.clone()).collect()
            }
            _ => Vec::new(),
        };
        Ok(Found { rows: rows.project(&scan.emit), places })
    }

    /// Calls `f` with the numbers of the rows that belong to a key set.
    pub(super) fn rows_of(&self, set: &KeySet, mut f: impl FnMut(u32)) {
        match set {
            KeySet::Points(keys) => {
                for key in keys {
                    self.rows_from(key, |place| place == key).for_each(&mut f);
                }
            }
            KeySet::Spans(spans) => {
                for span in spans {
                    self.rows_from(&span.start, |place| *place < span.end).for_each(&mut f);
                }
            }
        }
    }

    /// The numbers of the rows from a key on, as long as their places belong to what is wanted.
    fn rows_from(&self, start: &Key, is_inside: impl Fn(&Key) -> bool) -> Range<u32> {
        // The places ascend, so the rows of a key stand together.
        let from = self.places.partition_point(|place| place < start);
        let inside = self.places[from..].iter().take_while(|place| is_inside(place));
        from as u32..(from + inside.count()) as u32
    }
}

/// What is stored under the keys of all sets, each key once and in order.
pub(super) async fn fetch(sets: &[KeySet], cx: &mut Cx<'_>) -> ExecResult<Vec<Stored>> {
    let mut keys: Vec<Key> = Vec::new();
    let mut spans: Vec<Span> = Vec::new();
    for set in sets {
        match set {
            KeySet::Points(points) => keys.extend(points.iter().cloned()),
            KeySet::Spans(more) => spans.extend(more.iter().cloned()),
        }
    }

    // All sets of a join are of one kind.
    let rows = if spans.is_empty() {
        // Several left rows may look for the same key.
        keys.sort_unstable();
        keys.dedup();
        let values = cx.txn.get(&keys).await?;
        present(keys, values).collect()
    } else {
        cx.txn.probe(apart(spans)).await?
    };
    let stored = |(key, value): (Key, Bytes)| Stored { place: key.clone(), key, value };
    Ok(rows.into_iter().map(stored).collect())
}

/// The same keys in spans that are in order and do not overlap.
fn apart(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_unstable_by(|a, b| a.start.cmp(&b.start));
    let mut out: Vec<Span> = Vec::with_capacity(spans.len());
    for span in spans {
        match out.last_mut() {
            // Two left rows may ask for the same keys, which are read once.
            Some(last) if span.start < last.end => last.end = span.end.max(last.end.clone()),
            _ => out.push(span),
        }
    }
    out
}

/// Replaces index entries by the rows they belong to.
pub(super) async fn behind_entries(
    scan: &Scan,
    entries: Vec<Stored>,
    cx: &mut Cx<'_>,
) -> ExecResult<Vec<Stored>> {
    if entries.is_empty() {
        return Ok(entries);
    }

    // An entry repeats the columns of its row's key.
    let mut finder = RowKeys::new(&scan.table);
    let mut keys = Vec::with_capacity(entries.len());
    for entry in &entries {
        keys.push(finder.row_key(&scan.table, &entry.value)?);
    }

    let values = cx.txn.get(&keys).await?;
    let rows = entries.into_iter().zip(keys).zip(values);
    let found = rows.filter_map(|((entry, key), value)| {
        Some(Stored { place: entry.place, key, value: value? })
    });
    Ok(found.collect())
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
        assert_eq!(apart(mixed), spans(&[("a", "d"), ("d", "e"), ("m", "p")]));
    }
}
