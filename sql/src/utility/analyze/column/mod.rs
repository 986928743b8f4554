//! What a sample tells of one column or expression, by PostgreSQL's rules: plans are to be alike.

mod estimate;
#[cfg(test)]
mod tests;

use catalog::{ColumnStatistics, CommonValue};
use estimate::{bounds, distinct, frequent};
use rustc_hash::{FxHashMap, FxHashSet, FxHasher};
use std::hash::Hasher;
use types::{Datum, Direction, SqlType};

/// Only the beginning of a long key is kept.
const KEY_MAX: usize = 256;

/// The values of a column in a sample of rows. Each different one has a number.
pub(super) struct Values {
    ty: SqlType,
    numbers: FxHashMap<Vec<u8>, u32>,
    /// How often each was met, by its number.
    pub(super) counts: Vec<u32>,
    /// The number of each row's value.
    pub(super) rows: Vec<u32>,
    key: Vec<u8>,
}

impl Values {
    pub(super) fn new(ty: SqlType) -> Values {
        let (numbers, counts, rows, key) = Default::default();
        Values { ty, numbers, counts, rows, key }
    }

    pub(super) fn add(&mut self, value: &Datum) {
        // Equal values have the same key, as in an index.
        self.key.clear();
        types::key::put(value, self.ty, Direction::Asc, &mut self.key);

        if self.key.len() > KEY_MAX {
            cut(&mut self.key);
        }

        let number = match self.numbers.get(&self.key) {
            Some(number) => *number,
            None => {
                let number = self.counts.len() as u32;
                self.numbers.insert(self.key.clone(), number);
                self.counts.push(0);
                number
            }
        };
        self.counts[number as usize] += 1;
        self.rows.push(number);
    }

    /// The keys of the values, by their numbers; `None` for those that were cut.
    pub(super) fn keys(&self) -> Vec<Option<&Vec<u8>>> {
        let mut keys = vec![None; self.counts.len()];
        for (key, number) in &self.numbers {
            keys[*number as usize] = Some(key).filter(|key| key.len() <= KEY_MAX);
        }
        keys
    }

    /// What the sample tells of the column, in a table with so many rows. `target`: how many frequent values
    /// and parts are kept.
    pub(super) fn statistics(&self, column: u32, rows: u64, target: usize) -> ColumnStatistics {
        let mut null = Vec::new();
        types::key::put(&Datum::Null, self.ty, Direction::Asc, &mut null);
        let nulls = self.numbers.get(&null).map_or(0, |number| self.counts[*number as usize]);
        let seen = self.rows.len() as u32;

        // NULL has a number of its own, and is none of the frequent values.
        let present = self.numbers.iter().filter(|(key, _)| **key != null);
        let mut values: Vec<(&Vec<u8>, u32)> =
            present.map(|(key, number)| (key, self.counts[*number as usize])).collect();
        values.sort_unstable();

        let distinct = distinct(&values, f64::from(nulls), f64::from(seen), rows as f64);
        let frequent = frequent(&values, nulls, seen, distinct, rows as f64, target);
        let common = frequent.iter().map(|(key, rows)| CommonValue {
            key: (*key).clone(),
            rows: *rows,
            ..CommonValue::default()
        });
        let common = common.collect();

        // The others are spread between the bounds.
        let taken: FxHashSet<&Vec<u8>> = frequent.iter().map(|(key, _)| *key).collect();
        values.retain(|(key, _)| !taken.contains(key));
        let bounds = bounds(&values, target);
        let known = ColumnStatistics::of_distinct(column, distinct as u64);
        ColumnStatistics { seen, nulls, common, bounds, ..known }
    }
}

/// Cuts a long key.
fn cut(key: &mut Vec<u8>) {
    // With a hash of the whole it still differs from others with its beginning.
    let mut hasher = FxHasher::default();
    hasher.write(key);
    key.truncate(KEY_MAX);
    key.extend_from_slice(&hasher.finish().to_be_bytes());
}
