//! The timestamp cache: the highest timestamp at which each key was read.
//!
//! **No write goes at or below a served read.** The answer of the cache is never too low. It may be
//! too high, which only gives a write a higher timestamp. This allows a limited memory: the cache
//! keeps two generations. When the younger one is full, the older one is replaced by a single
//! number, the *low-water mark*. Every key counts as read at that timestamp.
//!
//! ```text
//!   low-water mark ◄── old generation ◄── young generation ◄── new reads
//! ```
//!
//! An entry remembers the transaction that has read, if it was the only one at that timestamp. This
//! transaction may write at the same timestamp itself: it does so after refreshing its reads up to
//! its commit.

use base::{Key, Span, Timestamp, TxnId};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::ops::Bound;

/// A copy: the key of a request may share its memory with much else.
type OwnKey = smallvec::SmallVec<u8, 40>;

/// The latest read of a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Entry {
    ts: Timestamp,
    /// The only transaction that has read at `ts`; `None` if there was none or several.
    owner: Option<TxnId>,
}

impl Entry {
    fn merge(self, other: Entry) -> Entry {
        match self.ts.cmp(&other.ts) {
            std::cmp::Ordering::Less => other,
            std::cmp::Ordering::Greater => self,
            std::cmp::Ordering::Equal if self.owner == other.owner => self,
            std::cmp::Ordering::Equal => Entry { ts: self.ts, owner: None },
        }
    }
}

/// The reads of one range.
pub struct TsCache {
    low_water: Timestamp,
    young: Generation,
    old: Generation,
    weight_max: usize,
}

#[derive(Default)]
struct Generation {
    keys: FxHashMap<OwnKey, Entry>,
    /// Spans of all keys with a short prefix, as lookups in an index read them.
    prefixes: FxHashMap<OwnKey, Entry>,
    /// A bit for each of their lengths.
    prefix_lengths: u64,
    /// Other spans: each entry is valid from its key up to the next one.
    bounds: BTreeMap<OwnKey, Entry>,
    /// The highest timestamp inside.
    max: Timestamp,
    /// Approximate size in bytes.
    weight: usize,
}

/// Bytes of an entry besides its key.
const ENTRY_WEIGHT: usize = 96;

impl TsCache {
    /// Creates a cache in which every key counts as read at `low_water`. Each of the two
    /// generations takes up to about `weight_max` bytes.
    pub fn new(low_water: Timestamp, weight_max: usize) -> TsCache {
        TsCache { low_water, young: Generation::default(), old: Generation::default(), weight_max }
    }

    /// Removes all entries. Every key then counts as read at `low_water`, or at the highest removed
    /// timestamp if that is higher.
    pub fn reset(&mut self, low_water: Timestamp) {
        self.low_water = self.low_water.max(low_water).max(self.young.max).max(self.old.max);
        self.young = Generation::default();
        self.old = Generation::default();
    }

    /// Records that a key was read.
    pub fn read_key(&mut self, key: &Key, ts: Timestamp, owner: Option<TxnId>) {
        if ts <= self.low_water {
            return;
        }
        if self.young.read_key(key, Entry { ts, owner }) {
            self.rotate_if_full();
        }
    }

    /// Records that every key of a span was read, whether it exists or not.
    pub fn read_span(&mut self, span: &Span, ts: Timestamp, owner: Option<TxnId>) {
        if ts <= self.low_water || span.is_empty() {
            return;
        }
        self.young.read_span(span, Entry { ts, owner });
        self.rotate_if_full();
    }

    /// The timestamp that a write of `txn` to this key must exceed.
    pub fn floor(&self, key: &Key, txn: Option<TxnId>) -> Timestamp {
        let entry = Entry { ts: self.low_water, owner: None };
        let entry = entry.merge(self.young.entry(key)).merge(self.old.entry(key));
        let is_own = txn.is_some() && entry.owner == txn;
        if is_own { entry.ts.prev() } else { entry.ts }
    }

    /// The latest read of any key in a span. It looks at all single keys.
    pub(super) fn span_floor(&self, span: &Span) -> Timestamp {
        let latest = |own: &Generation| {
            let keys = own.keys.iter().filter(|(key, _)| span.contains(key));
            let spans = own.bounds.range::<[u8], _>(inside(span));
            let prefixes = own
                .prefixes
                .iter()
                .filter(|(prefix, _)| span.contains(prefix) || span.start.starts_with(prefix));
            keys.chain(spans)
                .chain(prefixes)
                .map(|(_, entry)| entry.ts)
                .fold(own.covering(&span.start).ts, Timestamp::max)
        };
        self.low_water.max(latest(&self.young)).max(latest(&self.old))
    }

    /// The latest read of all.
    pub fn latest(&self) -> Timestamp {
        self.low_water.max(self.young.max).max(self.old.max)
    }

    /// Every key counts as read at this timestamp.
    pub fn low_water(&self) -> Timestamp {
        self.low_water
    }

    /// Starts a new generation if the young one is full.
    fn rotate_if_full(&mut self) {
        if self.young.weight > self.weight_max {
            self.rotate();
            self.young.keys.reserve(self.old.keys.len());
            self.young.prefixes.reserve(self.old.prefixes.len());
        }
    }

    /// The approximate size of both generations.
    pub(super) fn bytes(&self) -> usize {
        self.young.weight + self.old.weight
    }

    /// Starts a new generation, and replaces the old one by its highest timestamp.
    pub(super) fn rotate(&mut self) {
        let young = std::mem::take(&mut self.young);
        let old = std::mem::replace(&mut self.old, young);
        self.low_water = self.low_water.max(old.max);
    }
}

impl Generation {
    /// Records a read of a key. Returns true if the key had no entry.
    fn read_key(&mut self, key: &Key, entry: Entry) -> bool {
        self.max = self.max.max(entry.ts);
        let added = raise(&mut self.keys, key, entry);
        self.weight += added;
        added > 0
    }

    fn read_span(&mut self, span: &Span, entry: Entry) {
        self.max = self.max.max(entry.ts);
        if span.start.len() < u64::BITS as usize && is_prefix(span) {
            self.prefix_lengths |= 1 << span.start.len();
            self.weight += raise(&mut self.prefixes, &span.start, entry);
            return;
        }

        // The cuts keep the entries outside of the span as they are.
        self.cut(&span.end);
        self.cut(&span.start);

        // Raise all entries inside the span, and merge neighbours that have become equal.
        let mut previous: Option<Entry> = None;
        let mut superfluous = Vec::new();
        for (bound, known) in self.bounds.range_mut::<[u8], _>(inside(span)) {
            *known = known.merge(entry);
            if previous == Some(*known) {
                superfluous.push(bound.clone());
            }
            previous = Some(*known);
        }

        for bound in superfluous {
            self.weight -= bound.len() + ENTRY_WEIGHT;
            self.bounds.remove(&bound);
        }
    }

    /// Splits the entry that covers this key, so that a new one starts there.
    fn cut(&mut self, key: &[u8]) {
        if !self.bounds.contains_key(key) {
            let entry = self.covering(key);
            self.weight += key.len() + ENTRY_WEIGHT;
            self.bounds.insert(OwnKey::from(key), entry);
        }
    }

    /// The span entry that covers a key.
    fn covering(&self, key: &[u8]) -> Entry {
        let up_to = (Bound::Unbounded, Bound::Included(key));
        self.bounds.range::<[u8], _>(up_to).next_back().map(|(_, e)| *e).unwrap_or_default()
    }

    fn entry(&self, key: &[u8]) -> Entry {
        let covering = if self.bounds.is_empty() { Entry::default() } else { self.covering(key) };
        let lengths = (0..=key.len().min(u64::BITS as usize - 1))
            .filter(|len| (self.prefix_lengths >> len) & 1 == 1);
        let prefixes = lengths.filter_map(|len| self.prefixes.get(&key[..len]));
        prefixes.chain(self.keys.get(key)).copied().fold(covering, Entry::merge)
    }
}

/// Records a read under a key. Returns the weight that this adds.
fn raise(entries: &mut FxHashMap<OwnKey, Entry>, key: &[u8], entry: Entry) -> usize {
    if let Some(known) = entries.get_mut(key) {
        *known = known.merge(entry);
        return 0;
    }
    entries.insert(OwnKey::from(key), entry);
    key.len() + ENTRY_WEIGHT
}

/// True only if the span has exactly the keys that begin with its start.
fn is_prefix(span: &Span) -> bool {
    let bounds = span.start.split_last().zip(span.end.split_last());
    bounds.is_some_and(|((low, start), (high, end))| {
        start == end && low.checked_add(1) == Some(*high)
    })
}

fn inside(span: &Span) -> (Bound<&[u8]>, Bound<&[u8]>) {
    (Bound::Included(&span.start[..]), Bound::Excluded(&span.end[..]))
}
