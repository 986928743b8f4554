//! Advances the counters that may have lost their last increments. Rows in other ranges may have those values.

use base::api::increment::Counter;
use base::codec::Blob;
use base::zoo::Bug;
use base::{Key, SpanSet};
use catalog::layout::{
    INDEX_NUMBER_TABLE, ROW_ID_TABLE, SEQUENCE_TABLE, index_number_key, row_id_key, sequence_key,
};
use catalog::{CatalogSnapshot, Sequence};
use std::collections::BTreeMap;

pub(super) const COUNTER_TABLES: [u32; 3] = [SEQUENCE_TABLE, ROW_ID_TABLE, INDEX_NUMBER_TABLE];

const ROW_IDS: i64 = 1 << 32;
const INDEX_NUMBERS: i64 = 64;
const SEQUENCE_VALUES: i128 = 1_000_000;

/// A sequence skips at most this part of what it has left.
const SEQUENCE_PART: i128 = 16;

/// The new values of the counters among these keys.
pub(super) fn skipped(
    catalog: &CatalogSnapshot,
    rows: &BTreeMap<Key, Blob>,
    keys: &SpanSet,
) -> Vec<(Key, Blob)> {
    let mut skipped = Vec::new();
    let mut skip = |key: Key, first: i64, advance: &dyn Fn(i64) -> i64| {
        if keys.contains(&key) && !Bug::RecoveryReusesIds.is_planted() {
            let stored = rows.get(&key).and_then(|value| Counter::decode(value).ok());
            let counter =
                Counter { value: advance(stored.map_or(first, |own| own.value)), is_called: true };
            skipped.push((key, Blob::from(counter.encode().to_vec())));
        }
    };

    for table in catalog.tables() {
        if table.row_id().is_some() {
            skip(row_id_key(table.storage_id), 1, &|id| id.saturating_add(ROW_IDS));
        }
        skip(index_number_key(table.oid), table.next_index.into(), &|number| {
            (number + INDEX_NUMBERS).min(u16::MAX.into())
        });
    }
    for sequence in catalog.all::<Sequence>() {
        skip(sequence_key(sequence), sequence.first_value(), &|value| advanced(sequence, value));
    }
    skipped
}

fn advanced(sequence: &Sequence, value: i64) -> i64 {
    let (value, by) = (i128::from(value), i128::from(sequence.increment));
    let bound = if by > 0 { sequence.max } else { sequence.min };
    let steps = ((i128::from(bound) - value) / by / SEQUENCE_PART).clamp(0, SEQUENCE_VALUES);
    i64::try_from(value + steps * by).unwrap_or(bound)
}
