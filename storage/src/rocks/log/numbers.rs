//! Which batches RocksDB has. Each writes its number into the default column family. This is a stored format.
//!
//! A batch that begins after all earlier ones have ended writes [`PREFIX_KEY`]. Any other writes its slot in a ring of
//! [`WINDOW`] keys, and begins only after all batches that are so much older have ended.

use crate::StorageResult;
use rocksdb::{DB, ReadOptions, ReadTier, WriteBatch};

pub(super) const WINDOW: u64 = 64;

/// RocksDB has all batches up to the number under this key.
const PREFIX_KEY: &[u8] = b"logged batches";

fn slot_key(number: u64) -> [u8; 2] {
    [b'#', (number % WINDOW) as u8]
}

/// Adds its number to a batch. `overlaps`: an earlier one may still be running.
pub(super) fn put(batch: &mut WriteBatch, number: u64, overlaps: bool) {
    match overlaps {
        true => batch.put(slot_key(number), number.to_le_bytes()),
        false => batch.put(PREFIX_KEY, number.to_le_bytes()),
    }
}

/// The numbers of the batches in RocksDB, or in its table files.
pub(super) struct StoredNumbers {
    /// There is no gap up to here.
    pub(super) prefix: u64,
    /// Those behind the first gap, ascending.
    pub(super) later: Vec<u64>,
}

impl StoredNumbers {
    pub(super) fn read(db: &DB, tier: ReadTier) -> StorageResult<StoredNumbers> {
        let mut options = ReadOptions::default();
        options.set_read_tier(tier);
        let get = |key: &[u8]| -> StorageResult<u64> {
            let value = db.get_pinned_opt(key, &options)?;
            Ok(value.and_then(|value| value.first_chunk().copied()).map_or(0, u64::from_le_bytes))
        };

        let mut later =
            (0..WINDOW).map(|slot| get(&slot_key(slot))).collect::<StorageResult<Vec<u64>>>()?;
        later.sort_unstable();
        let mut prefix = get(PREFIX_KEY)?.max(later[later.len() - 1].saturating_sub(WINDOW));
        later.retain(|number| {
            prefix += u64::from(*number == prefix + 1);
            *number > prefix
        });
        Ok(StoredNumbers { prefix, later })
    }
}
