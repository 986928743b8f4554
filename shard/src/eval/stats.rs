//! The state of a replica, for views, placement and metrics. Every replica answers. Touches no
//! keys.

use crate::call::Call;
use crate::replica::Replica;
use base::api::stats::{StatsRequest, StatsResponse};
use base::{Key, KvResult, Span};
use std::sync::atomic::Ordering;
use storage::{Engine, Keyspace, mvcc};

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
    let detail = if request.count || request.hint.0 { Detail::All } else { Detail::Progress };
    let mut answer = stats(&call.replica, detail);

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

    let split_hint = if detail == Detail::All { middle(engine, &descriptor.span) } else { None };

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
fn bytes_of(engine: &Engine, span: &Span) -> u64 {
    let parts = mvcc::range_parts(span);
    parts.iter().map(|(ks, lower, upper)| engine.approximate_bytes(*ks, lower, upper)).sum()
}

/// Finds a key in the middle of the data, with about as many bytes before it as after it. Searches
/// by bisection between the first key and the last.
fn middle(engine: &Engine, span: &Span) -> Option<Key> {
    let first = edge_key(engine, span, false)?;
    let bytes = |lower: &Key, upper: &Key| engine.approximate_bytes(Keyspace::Data, lower, upper);
    let total = bytes(&span.start, &span.end);

    let (mut low, mut high) = (first.clone(), edge_key(engine, span, true)?);

    for _ in 0..BISECTIONS {
        // Each step halves the distance between the two keys. Two that are very close have no key
        // between them that could be tried.
        let between = midpoint(&low, &high);
        if between <= low || between >= high {
            break;
        }

        let left = bytes(&first, &between);
        let is_near = left.abs_diff(total / 2) <= total / TOLERANCE;
        match left < total / 2 && !is_near {
            true => low = between,
            false => high = between,
        }
        if is_near {
            break;
        }
    }

    // The new range must begin with a row that exists. It cannot be the first one, because then
    // the left half would be empty.
    edge_key(engine, &Span::new(high, span.end.clone()), false).filter(|key| *key > first)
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

/// The key of the first or last row in a span.
fn edge_key(engine: &Engine, span: &Span, is_last: bool) -> Option<Key> {
    let snapshot = engine.snapshot();
    let mut scan = mvcc::Scan::new(&snapshot, span, base::Timestamp::MAX, is_last);
    scan.next().ok().flatten().map(|(key, _)| key)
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
            let hint = middle(&engine, &span).expect("a hint");
            assert!(hint > key(600) && hint < key(1_400), "{hint}");
        }
        // A single row cannot be split.
        assert_eq!(middle(&engine, &Span::point(key(3))), None);
    }
}
