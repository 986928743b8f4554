//! Sets of integers in few bits, which tell shards the rows that a join would leave out anyway.

use super::expr_codec::take_flag;
use base::codec::CodecError;
use functions::vector::Vector;
use std::sync::Arc;
use types::tuple::{put_sized, put_varint, take_sized, take_varint, unzigzag, zigzag};

/// Most bits of a set: it travels with each page of a scan.
const BITS_MAX: u64 = 1 << 20;
/// Bits for a key where keys are too far apart to have one each.
const BITS_A_KEY: u64 = 16;
/// With fewer bits for a key, the set would let too many others in.
const BITS_A_KEY_MIN: u64 = 4;
/// Spreads the bits of a number over the upper ones.
const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;

/// Integers. The set has all that were put in, and may seem to have some others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyFilter {
    least: i64,
    most: i64,
    /// Each number from `least` to `most` has a bit of its own. Otherwise some share one.
    is_exact: bool,
    /// As many bits as a power of two.
    words: Vec<u64>,
}

impl KeyFilter {
    /// The values of some columns without their NULLs; `None` if they are no integers or too many.
    pub fn of(columns: &[Arc<Vector>]) -> Option<KeyFilter> {
        let mut keys: Vec<i64> = Vec::new();
        for column in columns {
            match &**column {
                Vector::Int4(v) => {
                    keys.extend((0..v.len()).filter_map(|row| v.get(row).map(i64::from)));
                }
                Vector::Int8(v) => keys.extend((0..v.len()).filter_map(|row| v.get(row))),
                _ => return None,
            }
        }
        KeyFilter::new(keys.iter().copied())
    }

    fn new(keys: impl Iterator<Item = i64> + Clone) -> Option<KeyFilter> {
        let (mut least, mut most, mut count) = (i64::MAX, i64::MIN, 0);
        for key in keys.clone() {
            (least, most, count) = (least.min(key), most.max(key), count + 1);
        }

        let range = if count == 0 { 0 } else { most.abs_diff(least) };
        let is_exact = range < BITS_MAX;
        if !is_exact && count * BITS_A_KEY_MIN > BITS_MAX {
            return None;
        }
        let bits = if is_exact { range + 1 } else { (count * BITS_A_KEY).min(BITS_MAX) };
        let words = vec![0; (bits.next_power_of_two() / 64).max(1) as usize];

        let mut set = KeyFilter { least, most, is_exact, words };
        for key in keys {
            let bit = set.bit(key);
            set.words[bit / 64] |= 1 << (bit % 64);
        }
        Some(set)
    }

    /// The least and the greatest number; `None` for the empty set.
    pub(crate) fn bounds(&self) -> Option<(i64, i64)> {
        (self.least <= self.most).then_some((self.least, self.most))
    }

    /// The place of a number between the least and the greatest one.
    #[inline]
    fn bit(&self, key: i64) -> usize {
        let place = match self.is_exact {
            true => key.abs_diff(self.least),
            false => key.cast_unsigned().wrapping_mul(SPREAD) >> 32,
        };
        place as usize & (self.words.len() * 64 - 1)
    }

    #[inline]
    fn may_have(&self, key: i64) -> bool {
        if key < self.least || key > self.most {
            return false;
        }
        let bit = self.bit(key);
        self.words[bit / 64] >> (bit % 64) & 1 == 1
    }

    /// Leaves those of the rows whose values may be in the set. The column has a value for each row.
    pub(super) fn keep(&self, column: &Vector, rows: &mut Vec<u32>) {
        let mut at = 0;
        let mut next = || {
            at += 1;
            at - 1
        };
        match column {
            Vector::Int4(v) => {
                rows.retain(|_| v.get(next()).is_some_and(|key| self.may_have(i64::from(key))));
            }
            Vector::Int8(v) => {
                rows.retain(|_| v.get(next()).is_some_and(|key| self.may_have(key)));
            }
            _ => {}
        }
    }

    /// Appends the set.
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        put_varint(out, zigzag(self.least));
        put_varint(out, zigzag(self.most));
        out.push(u8::from(self.is_exact));
        let bytes: Vec<u8> = self.words.iter().flat_map(|word| word.to_le_bytes()).collect();
        put_sized(out, &bytes);
    }

    /// Reads what [`KeyFilter::put`] wrote.
    pub(crate) fn take(rest: &mut &[u8]) -> Result<KeyFilter, CodecError> {
        let (least, most) = (unzigzag(take_varint(rest)?), unzigzag(take_varint(rest)?));
        let is_exact = take_flag(rest)?;
        let (words, more) = take_sized(rest)?.as_chunks::<8>();

        // The place of a number is cut to the number of bits, which must be a power of two for it.
        if !words.len().is_power_of_two() || !more.is_empty() {
            return Err(CodecError("fragment: set of keys"));
        }
        let words = words.iter().map(|word| u64::from_le_bytes(*word)).collect();
        Ok(KeyFilter { least, most, is_exact, words })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kept(set: &KeyFilter, keys: &[i64]) -> Vec<i64> {
        keys.iter().copied().filter(|key| set.may_have(*key)).collect()
    }

    #[test]
    fn a_set_has_all_that_were_put_in() {
        let near = KeyFilter::new([-5, 7, 100].into_iter()).expect("a set");
        assert_eq!(kept(&near, &[-6, -5, 0, 7, 99, 100, 101, i64::MIN]), [-5, 7, 100]);

        let far: Vec<i64> = (0..1000).map(|n| n * 1_000_000_007 - 5).collect();
        let set = KeyFilter::new(far.iter().copied()).expect("a set");
        assert_eq!(kept(&set, &far), far);
        let others: Vec<i64> = (0..1000).map(|n| n * 1_000_000_007 + 3).collect();
        assert!(kept(&set, &others).len() < 200);

        let none = KeyFilter::new([].into_iter()).expect("a set");
        assert!(kept(&none, &[0, i64::MAX, i64::MIN]).is_empty());
        assert_eq!(KeyFilter::new((0..400_000).map(|n| n * 1_000_000_007)), None);
    }

    #[test]
    fn sets_travel() {
        for keys in [vec![], vec![i64::MIN, 0, i64::MAX], vec![3, 4, 5]] {
            let set = KeyFilter::new(keys.into_iter()).expect("a set");
            let mut bytes = Vec::new();
            set.put(&mut bytes);
            assert_eq!(KeyFilter::take(&mut &bytes[..]), Ok(set));
            assert!(KeyFilter::take(&mut &bytes[..bytes.len() - 1]).is_err());
        }
    }
}
