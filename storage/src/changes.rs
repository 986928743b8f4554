//! Which keys were written of late, and which writes have ended.

use std::collections::{BTreeSet, VecDeque};

/// The latest changes, by the numbers of their writes.
pub(crate) struct Changes {
    /// How many are remembered.
    capacity: usize,
    /// The number of the last write that has begun.
    begun: u64,
    /// Writes that have begun and not ended.
    open: BTreeSet<u64>,
    latest: VecDeque<Change>,
    /// Changes up to this number may be forgotten.
    forgotten: u64,
}

struct Change {
    number: u64,
    lower: Box<[u8]>,
    /// `None`: one key.
    upper: Option<Box<[u8]>>,
}

impl Changes {
    pub(crate) fn new(capacity: usize) -> Changes {
        Changes { capacity, begun: 0, open: BTreeSet::new(), latest: VecDeque::new(), forgotten: 0 }
    }

    /// The number up to which all writes have ended.
    pub(crate) fn ended(&self) -> u64 {
        self.open.first().map_or(self.begun, |first| first - 1)
    }

    /// Gives a write its number.
    pub(crate) fn begin(&mut self) -> u64 {
        self.begun += 1;
        self.open.insert(self.begun);
        self.begun
    }

    /// Answers the number up to which all writes have ended.
    pub(crate) fn end(&mut self, number: u64) -> u64 {
        self.open.remove(&number);
        self.ended()
    }

    /// Remembers a key of a write, or a stretch up to `upper`.
    pub(crate) fn note(&mut self, number: u64, lower: &[u8], upper: Option<&[u8]>) {
        if self.latest.len() == self.capacity
            && let Some(oldest) = self.latest.pop_front()
        {
            self.forget(oldest.number);
        }
        self.latest.push_back(Change { number, lower: lower.into(), upper: upper.map(Into::into) });
    }

    /// It is not known any more what the writes up to this number have touched.
    pub(crate) fn forget(&mut self, number: u64) {
        self.forgotten = self.forgotten.max(number);
    }

    /// What the writes behind this number have noted; `None` if some of it is forgotten.
    pub(crate) fn behind(
        &self,
        number: u64,
    ) -> Option<impl Iterator<Item = (&[u8], Option<&[u8]>)>> {
        let behind = self.latest.iter().rev().take_while(move |change| change.number > number);
        let behind = behind.map(|change| (&change.lower[..], change.upper.as_deref()));
        (self.forgotten <= number).then_some(behind)
    }

    /// True if a write behind this number, other than `own`, has, or may have, touched `[lower, upper)`.
    pub(crate) fn any_behind(
        &self,
        number: u64,
        own: Option<u64>,
        lower: &[u8],
        upper: &[u8],
    ) -> bool {
        let behind = self.latest.iter().rev().take_while(|change| change.number > number);
        let mut others = behind.filter(|change| Some(change.number) != own);
        self.forgotten > number
            || others.any(|change| match &change.upper {
                None => lower <= &change.lower[..] && &change.lower[..] < upper,
                Some(end) => lower < &end[..] && &change.lower[..] < upper,
            })
    }
}
