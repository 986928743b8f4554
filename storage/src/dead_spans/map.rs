//! The dead spans of one kind as a plain data structure.
//!
//! Spans that touch each other form a *chain*, which a reader passes in one jump. They are not merged at once: the
//! whole would be as young as its youngest part, and of no use to a reader whose snapshot is a moment older. A long
//! chain merges parts of similar age, so a reader walks only over what has died shortly before its snapshot.

use super::Limits;
use super::deleted::Deletion;
use crate::KeyBuf;
use crate::cache::Tick;
use base::Timestamp;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};

/// A place among the entries of a keyspace.
#[derive(Clone, Default)]
pub(super) struct Bound {
    pub(super) key: KeyBuf,
    /// It lies just behind a version, and not between two keys.
    pub(super) is_in_row: bool,
}

impl Bound {
    /// A bound between two keys.
    pub(super) fn border(key: &[u8]) -> Bound {
        Bound { key: KeyBuf::from(key), is_in_row: false }
    }
}

/// A dead span without its start. The module [`super`] says what it promises.
#[derive(Clone)]
pub(super) struct DeadSpan {
    pub(super) end: Box<[u8]>,
    pub(super) since: Timestamp,
    pub(super) needs: Tick,
    /// It is known to be worth a jump. What a cut leaves of a span may be next to nothing.
    pub(super) is_long: bool,
    /// Nobody uses it until this is known to be committed.
    pub(super) pending: Option<Deletion>,
}

/// What a reader may use.
#[derive(Clone, Copy)]
pub(super) struct Reader {
    pub(super) at: Timestamp,
    /// Its snapshot contains all writes that had ended by then.
    pub(super) contains: Tick,
}

/// Dead spans side by side.
pub(super) struct Chain {
    pub(super) start: Bound,
    pub(super) end: KeyBuf,
    /// That of its first span.
    pub(super) since: Timestamp,
    pub(super) is_long: bool,
}

#[derive(Clone)]
struct Kept {
    span: DeadSpan,
    starts_in_row: bool,
    /// The clock at its last use.
    used: u64,
}

/// Dead spans by their starts. They do not overlap.
pub(crate) struct SpanMap {
    spans: BTreeMap<Box<[u8]>, Kept>,
    limits: Limits,
    /// Counts the searches.
    clock: u64,
}

impl SpanMap {
    pub(crate) fn new(limits: Limits) -> SpanMap {
        SpanMap { spans: BTreeMap::new(), limits, clock: 0 }
    }

    /// The first chain in `[lower, upper)` that the reader may use, or the last one if `reverse`.
    pub(super) fn find(
        &mut self,
        (lower, upper): (&[u8], &[u8]),
        reverse: bool,
        reader: Reader,
    ) -> Option<Chain> {
        self.clock += 1;
        let clock = self.clock;
        let first = self.covering(lower).map(|(start, _)| KeyBuf::from(start));
        let from = first.as_deref().unwrap_or(lower);
        let inside = self.spans.range_mut::<[u8], _>((Included(from), Excluded(upper)));
        let usable = inside.filter(|(_, kept)| {
            kept.span.pending.is_none()
                && kept.span.since <= reader.at
                && kept.span.needs.is_valid_for(reader.contains)
        });

        match reverse {
            false => first_chain(usable, clock),
            true => first_chain(usable.rev(), clock),
        }
    }

    /// True if a span has a part of `[first, last]`.
    pub(super) fn any_between(&self, first: &[u8], last: &[u8]) -> bool {
        let found = self.spans.range::<[u8], _>((Unbounded, Included(last))).next_back();
        found.is_some_and(|(_, kept)| first < &kept.span.end[..])
    }

    /// The first start or end of a span behind a key.
    pub(super) fn next_border(&self, key: &[u8]) -> Option<&[u8]> {
        match self.covering(key) {
            Some((_, kept)) => Some(&kept.span.end),
            None => {
                self.spans.range::<[u8], _>((Excluded(key), Unbounded)).next().map(|e| &e.0[..])
            }
        }
    }

    /// Adds a span in place of what is known from the border `lower` on, which is the one at or before its start.
    pub(super) fn insert(&mut self, lower: &[u8], start: &Bound, span: DeadSpan) {
        self.remove(lower, &Bound::border(&span.end), true);
        let kept = Kept { span, starts_in_row: start.is_in_row, used: self.clock };
        self.spans.insert(start.key[..].into(), kept);
        self.make_room();
    }

    /// Forgets what lies between the border `lower` and `upper`.
    pub(super) fn cut(&mut self, lower: &[u8], upper: &Bound) {
        self.remove(lower, upper, false);
        self.make_room();
    }

    /// Notes that the chain which begins here is worth a jump.
    pub(super) fn confirm(&mut self, start: &[u8]) {
        if let Some(kept) = self.spans.get_mut(start) {
            kept.span.is_long = true;
        }
    }

    /// Opens the spans of a deletion to readers at or above a timestamp.
    pub(super) fn commit(&mut self, deletion: Deletion, since: Timestamp) {
        for kept in self.spans.values_mut().filter(|kept| kept.span.pending == Some(deletion)) {
            (kept.span.pending, kept.span.since) = (None, since);
        }
    }

    /// Merges spans of the chain around a key until it is short enough.
    pub(super) fn merge_around(&mut self, key: &[u8], now: Tick) {
        while let Some(second) = self.pair_to_merge(key, now).map(<[u8]>::to_vec) {
            let Some(second_kept) = self.spans.remove(&second[..]) else { return };
            let mut before = self.spans.range_mut::<[u8], _>((Unbounded, Excluded(&second[..])));
            let Some((_, first)) = before.next_back() else { return };

            // The whole promises no more than each of its parts.
            let (whole, part) = (&mut first.span, second_kept.span);
            whole.end = part.end;
            whole.since = whole.since.max(part.since);
            whole.needs = whole.needs.max(part.needs);
            whole.is_long |= part.is_long;
            first.used = first.used.max(second_kept.used);
        }
    }

    /// If the chain around a key is too long: the start of the span whose age is closest to that of the one before.
    fn pair_to_merge(&self, key: &[u8], now: Tick) -> Option<&[u8]> {
        let (mut first, _) = self.covering(key)?;
        for (start, kept) in self.spans.range::<[u8], _>((Unbounded, Excluded(first))).rev() {
            if &kept.span.end[..] != first {
                break;
            }
            first = start;
        }

        let spans = self.spans.range::<[u8], _>((Included(first), Unbounded));
        let pairs = spans.clone().zip(spans.skip(1));
        let pairs = pairs.take_while(|((_, left), (start, _))| left.span.end == **start);
        let pairs = pairs.filter(|((_, left), (_, right))| left.span.pending == right.span.pending);
        if pairs.clone().count() < self.limits.chain_max {
            return None;
        }

        // The older part is lost to readers whose snapshots lie between the two.
        let age = |kept: &Kept| (now.0.saturating_sub(kept.span.needs.0) + 1) as f64;
        let ratios = pairs.map(|((_, left), (start, right))| {
            (age(left).max(age(right)) / age(left).min(age(right)), &start[..])
        });
        ratios.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, start)| start)
    }

    fn covering(&self, key: &[u8]) -> Option<(&[u8], &Kept)> {
        let (start, kept) = self.spans.range::<[u8], _>((Unbounded, Included(key))).next_back()?;
        (key < &kept.span.end[..]).then_some((start, kept))
    }

    /// Removes `[lower, upper)` from all spans. `stays_long`: what is left will be part of a chain again.
    fn remove(&mut self, lower: &[u8], upper: &Bound, stays_long: bool) {
        if upper.key[..] <= *lower {
            return;
        }

        let before = self.spans.range::<[u8], _>((Unbounded, Excluded(&upper.key[..]))).rev();
        let overlapping = before.take_while(|(_, kept)| lower < &kept.span.end[..]);
        let starts: Vec<Box<[u8]>> = overlapping.map(|(start, _)| start.clone()).collect();
        for start in starts {
            let Some(mut kept) = self.spans.remove(&start) else { continue };
            kept.span.is_long &= stays_long;
            if upper.key[..] < kept.span.end[..] {
                let right = Kept { starts_in_row: upper.is_in_row, ..kept.clone() };
                self.spans.insert(upper.key[..].into(), right);
            }
            if &start[..] < lower {
                kept.span.end = lower.into();
                self.spans.insert(start, kept);
            }
        }
    }

    fn make_room(&mut self) {
        if self.spans.len() <= self.limits.spans_max {
            return;
        }

        // A load into a dead span leaves a scrap between any two of its rows.
        let scraps = self.spans.values().filter(|kept| !kept.span.is_long).count();
        if scraps > self.limits.spans_max / 4 {
            self.spans.retain(|_, kept| kept.span.is_long);
            return;
        }

        // Else the half goes that was not used for the longest time.
        let mut by_use: Vec<_> =
            self.spans.iter().map(|(at, kept)| (kept.used, at.clone())).collect();
        by_use.sort_unstable();
        for (_, start) in &by_use[..by_use.len() / 2] {
            self.spans.remove(start);
        }
    }
}

/// The chain with which these spans begin. They ascend or descend.
fn first_chain<'a>(
    mut spans: impl Iterator<Item = (&'a Box<[u8]>, &'a mut Kept)>,
    clock: u64,
) -> Option<Chain> {
    let (start, kept) = spans.next()?;
    kept.used = clock;
    let kept: &Kept = kept;
    let (mut lowest, mut end, mut is_long) = ((start, kept), &kept.span.end, kept.span.is_long);

    for (start, kept) in spans {
        let follows = start == end;
        if !follows && kept.span.end != *lowest.0 {
            break;
        }
        kept.used = clock;
        let kept: &Kept = kept;
        is_long |= kept.span.is_long;
        match follows {
            true => end = &kept.span.end,
            false => lowest = (start, kept),
        }
    }

    let start = Bound { key: KeyBuf::from(&**lowest.0), is_in_row: lowest.1.starts_in_row };
    Some(Chain { start, end: KeyBuf::from(&**end), since: lowest.1.span.since, is_long })
}
