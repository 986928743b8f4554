//! The bytes by which a page's keys are told apart, side by side: a search among them stays within few lines of
//! the processor's cache, and the keys do not.

use std::cmp::Ordering;
use std::ops::Range;

/// So many heads share a line of that cache, or nearly.
const FEW_KEYS: usize = 4;

/// For each key of a page the four bytes behind what all of them begin with.
#[derive(Default)]
pub(super) struct Heads {
    /// What all keys begin with.
    common: Box<[u8]>,
    heads: Box<[u32]>,
}

impl Heads {
    /// Of keys in their order.
    pub(super) fn of<'a>(keys: impl DoubleEndedIterator<Item = &'a [u8]> + Clone) -> Heads {
        let (Some(first), Some(last)) = (keys.clone().next(), keys.clone().next_back()) else {
            return Heads::default();
        };
        let common = first.iter().zip(last).take_while(|(a, b)| a == b).count();
        let heads = keys.map(|key| head(&key[common..])).collect();
        Heads { common: first[..common].into(), heads }
    }

    /// Keys before these are lower than `key`, and those behind are higher.
    pub(super) fn around(&self, key: &[u8]) -> Range<usize> {
        let (own, rest) = key.split_at(key.len().min(self.common.len()));
        match own.cmp(&self.common) {
            Ordering::Less => 0..0,
            Ordering::Greater => self.heads.len()..self.heads.len(),
            Ordering::Equal => {
                let wanted = head(rest);
                let start = self.heads.partition_point(|head| *head < wanted);

                // Mostly few keys have this head, and a search among all would read further lines.
                let rest = &self.heads[start..];
                let are_few = rest.get(FEW_KEYS).is_some_and(|head| *head != wanted);
                let near = if are_few { &rest[..FEW_KEYS] } else { rest };
                let same = near.partition_point(|head| *head == wanted);
                start..start + same
            }
        }
    }

    /// Bytes that they take.
    pub(super) fn bytes(&self) -> usize {
        self.common.len() + self.heads.len() * 4
    }
}

/// The first four bytes as a number that orders as they do.
fn head(bytes: &[u8]) -> u32 {
    let mut wide = [0; 4];
    wide.iter_mut().zip(bytes).for_each(|(to, from)| *to = *from);
    u32::from_be_bytes(wide)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_lies_among_those_with_its_head() {
        let keys: [&[u8]; 5] = [b"tab", b"tabs", b"table1", b"table2", b"tax"];
        let mut sorted = keys;
        sorted.sort_unstable();
        let heads = Heads::of(sorted.into_iter());
        for key in [&b"a"[..], b"t", b"ta", b"tab", b"tabl", b"table1x", b"tabs", b"tay", b"z"] {
            let place = sorted.partition_point(|known| *known < key);
            let around = heads.around(key);
            assert!(around.start <= place && place <= around.end, "{key:?} {around:?} {place}");
        }
        assert_eq!(Heads::of([].into_iter()).around(b"a"), 0..0);
    }
}
