//! Keys of the replicated key space.
//!
//! **Keys are prefix-free: no key of a row is a proper prefix of another's.** The row codecs
//! guarantee it (every column's encoding ends itself). Storage relies on it when it appends a
//! timestamp to a key, and so does [`Key::after`], which finds the place behind a key without
//! appending anything to it.

use bincode::{Decode, Encode};
use bytes::Bytes;
use std::fmt;
use std::ops::Deref;

/// An encoded key, or a bound of a span. Cheap to clone.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(pub Bytes);

impl Key {
    /// The lowest bound: no key sorts before it.
    pub const MIN: Key = Key(Bytes::new());

    /// A bound above every key: keys never start with 0xff.
    pub fn max() -> Key {
        Key(Bytes::from_static(&[0xff]))
    }

    /// Copies bytes into a key.
    pub fn copy_from(bytes: &[u8]) -> Key {
        Key(Bytes::copy_from_slice(bytes))
    }

    /// The lowest bound above every key that starts with these bytes; [`Key::max`] when there is
    /// none. As keys are prefix-free this is also the bound just behind a full key.
    pub fn after(&self) -> Key {
        let mut bytes = self.0.to_vec();
        while let Some(last) = bytes.last_mut() {
            if *last < 0xff {
                *last += 1;
                return Key(bytes.into());
            }

            // 0xff is the highest byte: the one before it must grow instead.
            bytes.pop();
        }
        Key::max()
    }
}

/// Fewer items are sorted by comparing their keys.
const ABBREVIATED_MIN: usize = 64;

/// A stable sort of items by their keys. The keys of one index have a long common beginning, so it sorts by the eight
/// bytes behind that as numbers, and compares whole keys only where these are equal.
pub fn sort_by_keys<T>(items: &mut [T], key: impl Fn(&T) -> &Key) {
    let compare = |a: &T, b: &T| key(a).cmp(key(b));
    if items.len() < ABBREVIATED_MIN {
        return items.sort_by(compare);
    }
    if items.is_sorted_by(|a, b| key(a) <= key(b)) {
        return;
    }

    let common = items.iter().fold(&key(&items[0])[..], |common, item| {
        &common[..common.iter().zip(key(item).iter()).take_while(|(a, b)| a == b).count()]
    });
    let common = common.len();
    let head = |item: &T| {
        let mut head = [0; 8];
        head.iter_mut().zip(&key(item)[common..]).for_each(|(to, from)| *to = *from);
        u64::from_be_bytes(head)
    };

    items.sort_by_cached_key(head);
    items.chunk_by_mut(|a, b| head(a) == head(b)).for_each(|equal| equal.sort_by(compare));
}

impl Deref for Key {
    type Target = [u8];
    #[inline]
    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl From<Vec<u8>> for Key {
    fn from(bytes: Vec<u8>) -> Self {
        Key(bytes.into())
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&const_hex::encode(&self.0))
    }
}

impl Encode for Key {
    fn encode<E: bincode::enc::Encoder>(
        &self,
        encoder: &mut E,
    ) -> Result<(), bincode::error::EncodeError> {
        crate::codec::encode_bytes(&self.0, encoder)
    }
}

impl<C> Decode<C> for Key {
    fn decode<D: bincode::de::Decoder<Context = C>>(
        decoder: &mut D,
    ) -> Result<Self, bincode::error::DecodeError> {
        crate::codec::decode_bytes(decoder).map(Key)
    }
}

bincode::impl_borrow_decode!(Key);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn abbreviated_keys_sort_as_whole_ones() {
        for (prefix, middle) in [("", ""), ("table", ""), ("table", "\0\0\0\0\0\0\0\0\0")] {
            let key = |n: usize| format!("{prefix}{}{middle}{}", n % 3, n * 7_919 % 401);
            let mut items: Vec<(Key, usize)> =
                (0..1_000).map(|n| (Key::from(key(n).into_bytes()), n)).collect();
            items.extend_from_within(..100);
            items.push((Key::copy_from(prefix.as_bytes()), 0));

            let mut expected = items.clone();
            expected.sort_by(|a, b| a.0.cmp(&b.0));
            sort_by_keys(&mut items, |(key, _)| key);
            assert_eq!(items, expected);
        }
    }
}
