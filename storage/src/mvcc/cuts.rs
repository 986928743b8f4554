//! Parts a stretch of rows into smaller ones, so that several readers can share it.

use super::layout::{INTENT, TIMESTAMP_LEN, intent_key, lock_bounds};
use crate::{Iter, Keyspace, Snapshot, StorageResult};
use base::{Key, Span};

/// Fewer would make uneven parts.
const GUIDEPOSTS_MIN: usize = 4;

/// Keys at which the span falls into up to `parts` stretches, ascending. They are guideposts or keys of rows, and
/// evenly spread as far as the rows' keys are: nothing is counted. With `has_intents` some of the rows may still be
/// intents.
pub fn cuts(
    snapshot: &Snapshot,
    span: &Span,
    parts: usize,
    has_intents: bool,
) -> StorageResult<Vec<Key>> {
    if span.is_empty() || parts < 2 {
        return Ok(Vec::new());
    }

    // In a large span each seek could pass many deleted rows.
    let guideposts = snapshot.guideposts(span);
    if guideposts.len() >= GUIDEPOSTS_MIN {
        let step = (guideposts.len() + 1).div_ceil(parts);
        return Ok(guideposts.into_iter().skip(step - 1).step_by(step).collect());
    }

    let mut rows = snapshot.iter(Keyspace::Data, &span.start, &span.end);
    let (lower, upper) = lock_bounds(INTENT, span);
    let mut intents = has_intents.then(|| snapshot.iter(Keyspace::Locks, &lower, &upper));
    let Some((first, last)) = ends(&mut rows, intents.as_mut())? else { return Ok(Vec::new()) };

    // The keys are taken for numbers: the eight bytes behind what the first and the last have in common.
    let common = first.iter().zip(last.iter()).take_while(|(a, b)| a == b).count();
    let (low, high) = (number(&first[common..]), number(&last[common..]));
    let step = high.saturating_sub(low) / parts as u64;

    let mut cuts: Vec<Key> = Vec::with_capacity(parts - 1);
    for part in 1..parts as u64 {
        let mut target = first[..common].to_vec();
        target.extend_from_slice(&(low + step * part).to_be_bytes());

        // There is hardly ever a row at exactly this place, so take the next one.
        let Some(found) = next_from(&target, &mut rows, intents.as_mut())? else { break };

        // Two places may have led to the same row.
        if found > *cuts.last().unwrap_or(&first) {
            cuts.push(found);
        }
    }
    Ok(cuts)
}

/// The first and the last key with a row or an intent.
fn ends(rows: &mut Iter, intents: Option<&mut Iter>) -> StorageResult<Option<(Key, Key)>> {
    let mut last = rows.seek_to_last()?.then(|| row_key(rows));
    let mut first = rows.seek_to_first()?.then(|| row_key(rows));

    if let Some(intents) = intents
        && intents.seek_to_last()?
    {
        last = last.max(Some(key_of_intent(intents)));

        // Those of a load are resolved from the first on, and many deleted ones may lie before the next. Then there
        // are rows.
        if first.is_none() && intents.seek_to_first()? {
            first = Some(key_of_intent(intents));
        }
    }
    Ok(first.zip(last))
}

/// The key of the next row at or behind a place, or of the next intent if there is no row.
fn next_from(
    place: &[u8],
    rows: &mut Iter,
    intents: Option<&mut Iter>,
) -> StorageResult<Option<Key>> {
    if rows.seek(place)? {
        return Ok(Some(row_key(rows)));
    }
    if let Some(intents) = intents
        && intents.seek(&intent_key(place))?
    {
        return Ok(Some(key_of_intent(intents)));
    }
    Ok(None)
}

/// The key of the row whose version the iterator stands on.
fn row_key(rows: &Iter) -> Key {
    let entry = rows.key();
    Key::copy_from(&entry[..entry.len().saturating_sub(TIMESTAMP_LEN)])
}

/// The same of an intent. The first byte only tells intents from records.
fn key_of_intent(intents: &Iter) -> Key {
    Key::copy_from(intents.key().get(1..).unwrap_or_default())
}

/// The first eight bytes as a number that orders as they do.
fn number(bytes: &[u8]) -> u64 {
    let mut wide = [0; 8];
    for (to, from) in wide.iter_mut().zip(bytes) {
        *to = *from;
    }
    u64::from_be_bytes(wide)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::{Intent, put_intent, put_version};
    use crate::{Durability, Engine, MemDisk, WriteBatch};
    use base::api::{TxnAnchor, WriteOp};
    use base::{Timestamp, TxnId};

    #[test]
    fn stretches_are_about_the_same_and_no_row_is_torn() {
        let engine = Engine::in_memory(MemDisk::new());
        let key = |id: u32| Key::from([b"table".as_slice(), &id.to_be_bytes()].concat());
        let mut batch = WriteBatch::new();
        for id in 0..1000 {
            for ts in 1..=3 {
                put_version(&mut batch, &key(id), Timestamp(ts), Some(b"row"), None);
            }
        }
        engine.write(batch, Durability::Synced).expect("write");
        let cut = |from, to, parts| {
            cuts(&engine.snapshot(), &Span::new(key(from), key(to)), parts, false).expect("cuts")
        };
        assert_eq!(cut(0, 1000, 4), [key(249), key(499), key(749)]);
        assert_eq!(cut(0, 1000, 1), []);
        assert_eq!(cut(10, 12, 8), []);
        assert_eq!(cut(2000, 3000, 4), []);

        // After a COPY there may be intents only.
        let mut batch = WriteBatch::new();
        for id in 2000..3000 {
            let anchor = TxnAnchor { txn: TxnId(1), anchor: key(2000) };
            let intent = Intent::new(anchor, Timestamp(9), WriteOp::Delete);
            put_intent(&mut batch, &key(id), &intent);
        }
        engine.write(batch, Durability::Synced).expect("write");
        let cut = |from, to, parts| {
            cuts(&engine.snapshot(), &Span::new(key(from), key(to)), parts, true).expect("cuts")
        };
        assert_eq!(cut(2000, 3000, 2), [key(2500)]);

        // Then some of them have become rows.
        assert_eq!(cut(0, 3000, 3), [key(999), key(2000)]);
    }
}
