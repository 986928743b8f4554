//! Finds rows by the estimated bytes in front of them.

use crate::eval::stats::{bytes_of, bytes_of_each};
use base::{Key, Span, SpanSet};
use storage::{Engine, mvcc};

/// Most steps of the search for a key in the middle.
const BISECTIONS: usize = 40;
/// The search ends when the key is closer to the middle than this fraction of the bytes.
pub(super) const TOLERANCE: u64 = 20;

const PARTS: [Part; 2] = [Part::Versions, Part::Intents];

/// Estimates the size of everything that is stored for some spans in order.
pub(crate) fn bytes_in(engine: &Engine, spans: &[Span]) -> u64 {
    bytes_of_each(engine, spans).iter().sum()
}

/// The key of the first row, committed or not.
pub(crate) fn first_row(engine: &Engine, spans: &SpanSet) -> Option<Key> {
    spans
        .iter()
        .find_map(|span| PARTS.into_iter().filter_map(|part| part.edge(engine, span, false)).min())
}

/// A key with about as many bytes before it as behind it: a row, or the start of a span.
pub(super) fn median(engine: &Engine, spans: &SpanSet) -> Option<Key> {
    let sizes = bytes_of_each(engine, spans);
    let total: u64 = sizes.iter().sum();

    // Each key with the bytes in front of it.
    let (mut keys, mut before) = (Vec::new(), 0);
    for (span, bytes) in spans.iter().zip(sizes) {
        if before > 0 && bytes > 0 {
            keys.push((before, span.start.clone()));
        }
        if 2 * bytes >= total {
            // Resolved intents take space, and the few open ones among them may lie anywhere.
            for key in PARTS.into_iter().filter_map(|part| middle(engine, span, part)) {
                keys.push((
                    before + bytes_of(engine, &Span::new(span.start.clone(), key.clone())),
                    key,
                ));
            }
        }
        before += bytes;
    }
    keys.into_iter().min_by_key(|(before, _)| before.abs_diff(total / 2)).map(|(_, key)| key)
}

/// The entries by which a range is split. A load that has not committed yet has only intents.
#[derive(Clone, Copy)]
enum Part {
    Versions,
    Intents,
}

impl Part {
    fn bytes(self, engine: &Engine, lower: &Key, upper: &Key) -> u64 {
        let parts = mvcc::range_parts(&Span::new(lower.clone(), upper.clone()));
        let (keyspace, lower, upper) = &parts[self as usize];
        engine.approximate_bytes(*keyspace, lower, upper)
    }

    /// The key of the first or last row in a span. Deleted ones count: they take space too.
    fn edge(self, engine: &Engine, span: &Span, is_last: bool) -> Option<Key> {
        let (keyspace, lower, upper) = &mvcc::range_parts(span)[self as usize];
        let mut iter = engine.iter(*keyspace, lower, upper);
        let found = if is_last { iter.seek_to_last() } else { iter.seek_to_first() };
        found.ok()?.then(|| match self {
            Part::Versions => mvcc::row_of(&bytes::Bytes::copy_from_slice(iter.key())),
            Part::Intents => Key::copy_from(&iter.key()[1..]),
        })
    }
}

/// Finds a key in the middle of the data, with about as many bytes before it as after it. Searches
/// by bisection between the first key and the last.
fn middle(engine: &Engine, span: &Span, part: Part) -> Option<Key> {
    let first = part.edge(engine, span, false)?;
    let bytes = |lower: &Key, upper: &Key| part.bytes(engine, lower, upper);
    let total = bytes(&span.start, &span.end);

    let (mut low, mut high) = (first.clone(), part.edge(engine, span, true)?);

    for _ in 0..BISECTIONS {
        // Each step halves the distance between the two keys. Two that are very close have no key
        // between them that could be tried.
        let between = mvcc::midpoint(&low, &high);
        if between <= low || between >= high {
            break;
        }

        let left = bytes(&first, &between);
        if left.abs_diff(total / 2) <= total / TOLERANCE {
            high = between;
            break;
        }

        // The bounds move on to rows: the gap between two tables is far too wide to be halved away.
        match left < total / 2 {
            true => low = part.edge(engine, &Span::new(between, span.end.clone()), false)?,
            false => high = part.edge(engine, &Span::new(first.clone(), between), true)?,
        }
    }

    // The new range must begin with a row that exists. It cannot be the first one, because then
    // the left half would be empty.
    let from = high.max(Span::point(first).end);
    part.edge(engine, &Span::new(from, span.end.clone()), false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Timestamp;
    use storage::{Durability, MemDisk, WriteBatch};

    #[test]
    fn hint_lies_near_the_middle() {
        let engine = Engine::in_memory(MemDisk::new());
        let key = |row: u64| -> Key {
            let mut key = base::layout::index_prefix(20_000, 1);
            base::codec::put_i64(&mut key, row as i64);
            key.into()
        };
        let mut batch = WriteBatch::new();
        for row in 0..2_000 {
            mvcc::put_version(&mut batch, &key(row), Timestamp(9), Some(&[7; 100]), None);
        }
        engine.write(batch, Durability::Synced).expect("write");
        for span in [Span::all(), base::layout::table_span(20_000)] {
            let hint = middle(&engine, &span, Part::Versions).expect("a hint");
            assert!(hint > key(600) && hint < key(1_400), "{hint}");
        }

        // A row of another table, far before or behind, does not draw it to the edge.
        for table in [17_000, 23_000] {
            let (mut batch, far) = (WriteBatch::new(), base::layout::index_prefix(table, 1));
            mvcc::put_version(&mut batch, &Key::from(far), Timestamp(9), Some(&[7]), None);
            engine.write(batch, Durability::Synced).expect("write");
            let hint = median(
                &engine,
                &Span::new(base::layout::table_span(17_000).start, Span::all().end).into(),
            )
            .expect("a hint");
            assert!(hint > key(600) && hint < key(1_400), "{hint}");
        }

        // A single row cannot be split.
        assert_eq!(middle(&engine, &Span::point(key(3)), Part::Versions), None);
    }
}
