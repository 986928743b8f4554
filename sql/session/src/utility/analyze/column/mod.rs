//! What a sample tells of one column or expression, by PostgreSQL's rules: plans are to be alike.

mod extent;

use super::collapse::Collapsed;
use catalog::{ColumnStatistics, CommonValue, sampled_keys};
use extent::Extent;
use rustc_hash::{FxHashMap, FxHashSet, FxHasher};
use std::hash::{DefaultHasher, Hasher};
use types::{Datum, Direction, SqlType};

/// Only the beginning of a long key is kept.
const KEY_MAX: usize = 256;

/// A value whose repeats lie in fewer blocks of a sample may be frequent only there.
const FREQUENT_BLOCKS_MIN: u32 = 3;

/// The search keys of larger values, and of smaller tables, are not sampled.
const SAMPLED_BYTES_MAX: usize = 64 << 10;
const SEARCHED_ROWS_MIN: u64 = 1000;

/// With its digest, this stands for a large value that was not read. No key begins so.
const UNREAD: [u8; KEY_MAX] = [0xff; KEY_MAX];

/// The values of a column in a sample of rows. Each different one has a number.
pub(super) struct Values {
    ty: SqlType,
    numbers: FxHashMap<Vec<u8>, u32>,
    /// How often each was met, by its number.
    pub(super) counts: Vec<u32>,
    /// The number of each row's value.
    pub(super) rows: Vec<u32>,
    /// Where each block of neighbouring rows ends. Empty if the rows were chosen one by one.
    pub(super) block_ends: Vec<usize>,
    /// How many lie out of line.
    pub(super) large: u32,
    key: Vec<u8>,
    /// A reservoir sample of whole values, if their type has search keys.
    reservoir: Option<Vec<Datum>>,
    extent: Option<Extent>,
}

impl Values {
    pub(super) fn new(ty: SqlType) -> Values {
        let (numbers, counts, rows, block_ends, key) = Default::default();
        let reservoir = (!sampled_keys::classes(ty).is_empty()).then(Vec::new);
        Values {
            ty,
            numbers,
            counts,
            rows,
            block_ends,
            large: 0,
            key,
            reservoir,
            extent: Extent::of(ty),
        }
    }

    pub(super) fn end_block(&mut self) {
        self.block_ends.push(self.rows.len());
    }

    pub(super) fn add(&mut self, value: &Datum) {
        // Equal values have the same key, as in an index.
        self.key.clear();
        match catalog::large_values::DeferredValue::of(value) {
            Some(deferred) => self.key.extend(UNREAD.iter().chain(&deferred.digest())),
            None => types::key::put(value, self.ty, Direction::Asc, &mut self.key),
        }

        // A large shape that was not read may lie anywhere.
        self.extent = self.extent.take().filter(|_| !self.key.starts_with(&UNREAD));
        self.extent.iter_mut().for_each(|extent| extent.add(value));

        let is_long = self.key.len() > SAMPLED_BYTES_MAX || self.key.starts_with(&UNREAD);
        self.sample(if is_long { &Datum::Null } else { value });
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

    fn sample(&mut self, value: &Datum) {
        let Some(reservoir) = &mut self.reservoir else { return };
        if reservoir.len() < sampled_keys::ROWS {
            return reservoir.push(value.clone());
        }

        let mut hasher = DefaultHasher::new();
        hasher.write_usize(self.rows.len());
        if let Some(slot) = reservoir.get_mut(hasher.finish() as usize % (self.rows.len() + 1)) {
            *slot = value.clone();
        }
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

        let mut candidates = values.clone();
        let distinct = if self.block_ends.is_empty() {
            distinct(&values, f64::from(nulls), f64::from(seen), rows as f64)
        } else {
            let null = self.numbers.get(&null).copied();
            let collapsed = Collapsed::of(&self.rows, &self.block_ends, self.counts.len(), null);
            for (key, count) in candidates.iter_mut().filter(|(_, count)| *count > 1) {
                if collapsed.blocks[self.numbers[*key] as usize] < FREQUENT_BLOCKS_MIN.min(*count) {
                    *count = 1;
                }
            }
            collapsed.distinct(rows as f64)
        };

        let frequent = frequent(&candidates, nulls, seen, distinct, rows as f64, target);
        let common = frequent.iter().map(|(key, rows)| CommonValue {
            key: (*key).clone(),
            rows: *rows,
            ..CommonValue::default()
        });
        let common = common.collect();

        // The others are spread between the bounds.
        let taken: FxHashSet<&Vec<u8>> = frequent.iter().map(|(key, _)| *key).collect();
        values.retain(|(key, _)| !taken.contains(key) && !key.starts_with(&UNREAD));
        let bounds = match Extent::of(self.ty) {
            Some(_) => self.extent.as_ref().and_then(|own| own.bounds(self.ty)).unwrap_or_default(),
            None => bounds(&values, target),
        };
        let known = ColumnStatistics::of_distinct(column, distinct as u64);
        let sample = self.reservoir.as_deref().filter(|_| rows >= SEARCHED_ROWS_MIN);
        let search_keys = sampled_keys::collect(sample.unwrap_or_default(), self.ty);
        ColumnStatistics { seen, nulls, common, bounds, search_keys, large: self.large, ..known }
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

// From the values of a sample to those of the whole column: how many different ones there are,
// which are frequent, and how the others are spread.

/// How many different values the whole column has. Values that were met once stand for others that were not
/// met: the estimator Duj1 of Haas and Stokes.
fn distinct(values: &[(&Vec<u8>, u32)], nulls: f64, seen: f64, rows: f64) -> f64 {
    let different = values.len() as f64;
    let once = values.iter().filter(|(_, count)| *count == 1).count() as f64;
    let all = rows * (1.0 - nulls / seen.max(1.0));

    // No value was met twice, so the column seems to have another one in each row.
    if once == different {
        return all.round();
    }

    // Each value was met several times, so there are hardly others.
    if once == 0.0 {
        return different;
    }
    let met = seen - nulls;
    let expected = met * different / (met - once + once * met / all);
    (expected.clamp(different, all.max(different)) + 0.5).floor()
}

/// The frequent values, most frequent first: all, if there are few, or those that are clearly more frequent
/// than an average one.
fn frequent<'a>(
    values: &[(&'a Vec<u8>, u32)],
    nulls: u32,
    seen: u32,
    distinct: f64,
    rows: f64,
    target: usize,
) -> Vec<(&'a Vec<u8>, u32)> {
    // A cut key cannot be compared with a constant of a query, so it is never a frequent value.
    let mut repeated: Vec<(&Vec<u8>, u32)> =
        values.iter().filter(|(key, count)| *count > 1 && key.len() <= KEY_MAX).copied().collect();

    // If all values were met several times, there are hardly others.
    let is_complete = repeated.len() == values.len() && distinct <= rows * 0.1;
    repeated.sort_by_key(|(_, count)| std::cmp::Reverse(*count));

    // A sample of the whole table leaves nothing to chance.
    if is_complete && repeated.len() <= target || f64::from(seen) >= rows {
        repeated.truncate(target);
        return repeated;
    }
    repeated.truncate(target);

    while !is_surely_frequent(&repeated, (seen, nulls), distinct, rows) {
        repeated.pop();
    }
    repeated
}

/// In a sample a value may be frequent by chance: the last one is kept if it is met more often than
/// an average value by more than two standard deviations.
fn is_surely_frequent(
    repeated: &[(&Vec<u8>, u32)],
    (seen, nulls): (u32, u32),
    distinct: f64,
    rows: f64,
) -> bool {
    let Some((_, count)) = repeated.last() else { return true };
    let (seen, nulls) = (f64::from(seen), f64::from(nulls));
    let before: f64 = repeated[..repeated.len() - 1].iter().map(|(_, c)| f64::from(*c)).sum();
    let others = (distinct - (repeated.len() - 1) as f64).max(1.0);
    let average = ((seen - before - nulls) / others).max(0.0);

    let count = f64::from(*count);
    let expected = rows * count / seen;
    let variance =
        seen * expected * (rows - expected) * (rows - seen) / (rows * rows * (rows - 1.0));
    count > average + 2.0 * variance.sqrt() + 0.5
}

/// The lowest value, the highest, and those between them that cut the rows into equal parts.
fn bounds(values: &[(&Vec<u8>, u32)], parts: usize) -> Vec<Vec<u8>> {
    // Between n different values there are n - 1 parts at most.
    let parts = parts.min(values.len().saturating_sub(1));
    if parts == 0 {
        return Vec::new();
    }
    let rows: u64 = values.iter().map(|(_, count)| u64::from(*count)).sum();
    let mut bounds = Vec::with_capacity(parts + 1);
    let mut passed = 0;
    for (key, count) in values {
        passed += u64::from(*count);

        // A frequent value may be several bounds.
        while bounds.len() <= parts && passed > bounds.len() as u64 * (rows - 1) / parts as u64 {
            bounds.push(key[..key.len().min(KEY_MAX)].to_vec());
        }
    }
    bounds
}

#[cfg(test)]
mod tests;
