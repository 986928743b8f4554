//! The state of a replica, for views, placement and metrics. Every replica answers. Touches no
//! keys.

use crate::call::Call;
use crate::replica::Replica;
use base::api::stats::SplitBy;
use base::api::stats::{StatsRequest, StatsResponse};
use base::layout::{FIRST_USER_OID, table_span};
use base::{Key, KvResult, Span};
use std::sync::atomic::Ordering;
use storage::{Engine, mvcc};

/// Most steps of the search for a key in the middle.
const BISECTIONS: usize = 40;
/// The search ends when the key is closer to the middle than this fraction of the bytes.
const TOLERANCE: u64 = 20;

/// How much of the state is collected.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    /// What is in memory. Followers ask for this before each read, so it must cost nothing.
    Progress,
    /// Also the estimated size.
    Size,
    /// Also a key for splitting, which takes a search.
    All,
}

pub(super) fn run(call: &Call, request: StatsRequest) -> KvResult<StatsResponse> {
    // Other replicas name an epoch. They ask before a transfer or a merge, which must not count on this node.
    if call.epoch != 0 && call.replica.env.is_stopping.load(std::sync::atomic::Ordering::Relaxed) {
        return Err(base::KvError::Shutdown);
    }

    let detail = match request.hint.0 {
        Some(SplitBy::Load) => Detail::Size,
        None if !request.count => Detail::Progress,
        _ => Detail::All,
    };
    let mut answer = stats(&call.replica, detail);
    if request.hint.0 == Some(SplitBy::Load) {
        let span = &answer.descriptor.span;
        // A sample may be a bound of a scan, and a range has to begin with a row.
        let from =
            call.replica.load.split_key().filter(|key| *key > span.start && span.contains(key));
        let row = |from| {
            Part::Versions.edge(&call.replica.env.engine, &Span::new(from, span.end.clone()), false)
        };
        answer.split_hint = from.and_then(row);
    }

    if request.hint.0 == Some(SplitBy::Size) {
        answer.bytes = bytes_for_split(&call.replica.env.engine, &answer.descriptor.span);
    }

    if request.count {
        let snapshot = call.replica.env.engine.snapshot();
        answer.counts = Some(mvcc::count(&snapshot, &answer.descriptor.span)?);
    }
    Ok(answer)
}

/// Collects the numbers.
pub(crate) fn stats(replica: &Replica, detail: Detail) -> StatsResponse {
    let descriptor = (*replica.replication.descriptor()).clone();
    let (term, applied) = replica.replication.progress();
    let engine = &replica.env.engine;

    let bytes = match detail {
        Detail::Progress => 0,
        Detail::Size | Detail::All => bytes_of(engine, &descriptor.span),
    };

    let split_hint = if detail == Detail::All { split_key(engine, &descriptor.span) } else { None };

    StatsResponse {
        leader: replica.replication.leader(),
        term,
        applied,
        bytes,
        reads: replica.reads.load(Ordering::Relaxed),
        writes: replica.writes.load(Ordering::Relaxed),
        written: replica.seen(),
        has_intents: replica
            .leadership
            .serving()
            .is_some_and(|term| !replica.intents.is_zero(term)),
        safe_point: replica.safe_point(),
        split_hint,
        // `run` counts only on request, as it has to read the whole range.
        counts: None,
        descriptor,
    }
}

/// Estimates the size of everything that is stored for a span.
pub(crate) fn bytes_of(engine: &Engine, span: &Span) -> u64 {
    let parts = mvcc::range_parts(span);
    parts.iter().map(|(ks, lower, upper)| engine.approximate_bytes(*ks, lower, upper)).sum()
}

/// A split does not rest on the guess for the write buffers, which can be several times too high. Where they count,
/// they are flushed for the next attempt.
fn bytes_for_split(engine: &Engine, span: &Span) -> u64 {
    let mut bytes = 0;
    for (keyspace, lower, upper) in &mvcc::range_parts(span) {
        let filed = engine.bytes_in_files(*keyspace, lower, upper);
        if engine.approximate_bytes(*keyspace, lower, upper) > filed + filed / TOLERANCE {
            engine.start_flush();
        }
        bytes += filed;
    }
    bytes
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

/// A key for a split by size.
fn split_key(engine: &Engine, span: &Span) -> Option<Key> {
    // Every statement may need the system tables, so they get a range of their own first.
    let users = table_span(FIRST_USER_OID).start;
    if span.start < users && span.contains(&users) {
        let system = Span::new(span.start.clone(), users.clone());
        if 2 * bytes_of(engine, &system) < bytes_of(engine, span) {
            return Some(users);
        }
    }

    // Resolved intents take space, and the few open ones among them may lie anywhere.
    let half = bytes_of(engine, span) / 2;
    let imbalance =
        |key: &Key| bytes_of(engine, &Span::new(span.start.clone(), key.clone())).abs_diff(half);
    let parts = [Part::Versions, Part::Intents].into_iter();
    parts.filter_map(|part| middle(engine, span, part)).min_by_key(imbalance)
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
        let between = midpoint(&low, &high);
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

/// A byte string about halfway between two others. It need not be a valid key.
fn midpoint(low: &[u8], high: &[u8]) -> Key {
    let shared = low.iter().zip(high).take_while(|(a, b)| a == b).count();
    let tail = |bytes: &[u8]| {
        let mut word = [0; 8];
        let rest = bytes.get(shared..).unwrap_or_default();
        let len = rest.len().min(word.len());
        word[..len].copy_from_slice(&rest[..len]);
        u64::from_be_bytes(word)
    };

    let (a, b) = (tail(low), tail(high));
    let between = a + b.saturating_sub(a) / 2;
    let mut key = low[..shared].to_vec();
    key.extend_from_slice(&between.to_be_bytes());
    key.into()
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
            let hint = split_key(&engine, &Span::new(table_span(17_000).start, Span::all().end))
                .expect("a hint");
            assert!(hint > key(600) && hint < key(1_400), "{hint}");
        }

        // A single row cannot be split.
        assert_eq!(middle(&engine, &Span::point(key(3)), Part::Versions), None);
    }
}
