//! Sets of keys as sorted spans: what a range owns (`docs/design/placement.md#ranges`).

use crate::codec::Since;
use crate::{Key, Span};
use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

/// Spans in order, none of them empty, with a gap between any two. Cheap to clone; it derefs to a slice.
#[derive(Clone, Default, Eq)]
pub struct SpanSet(Arc<[Span]>);

impl SpanSet {
    /// The whole key space.
    pub fn all() -> SpanSet {
        Span::all().into()
    }

    /// The spans that end behind a key: the one that holds it, if any, and all later ones.
    pub fn at_or_after(&self, key: &[u8]) -> &[Span] {
        &self.0[self.0.partition_point(|span| &span.end[..] <= key)..]
    }

    /// The span that holds a key.
    pub fn span_of(&self, key: &[u8]) -> Option<&Span> {
        self.at_or_after(key).first().filter(|span| &span.start[..] <= key)
    }

    /// The span that holds the keys just below a bound, where a reverse scan begins.
    pub fn span_before(&self, end: &[u8]) -> Option<&Span> {
        let below = &self.0[..self.0.partition_point(|span| &span.start[..] < end)];
        below.last().filter(|span| end <= &span.end[..])
    }

    /// True when the key lies inside.
    pub fn contains(&self, key: &[u8]) -> bool {
        self.span_of(key).is_some()
    }

    /// [`SpanSet::contains`] for many keys. It searches again only when a key leaves the span of the one before.
    pub fn membership(&self) -> impl FnMut(&[u8]) -> bool {
        let mut last: Option<&Span> = None;
        move |key| {
            if !last.is_some_and(|span| span.contains(key)) {
                last = self.span_of(key);
            }
            last.is_some()
        }
    }

    /// True when all keys lie inside.
    pub fn contains_all<'a>(&self, keys: impl IntoIterator<Item = &'a Key>) -> bool {
        let mut contains = self.membership();
        keys.into_iter().all(|key| contains(key))
    }

    /// The spans that share keys with this one, uncut.
    pub fn overlapping(&self, span: &Span) -> &[Span] {
        let rest = if span.is_empty() { &[] } else { self.at_or_after(&span.start) };
        &rest[..rest.partition_point(|own| own.start < span.end)]
    }

    /// The parts of a span that lie inside, in order.
    pub fn parts_of<'a>(&'a self, span: &'a Span) -> impl DoubleEndedIterator<Item = Span> + 'a {
        self.overlapping(span).iter().map(move |own| own.intersect(span))
    }

    /// True when the span begins inside and crosses no gap.
    pub fn covers(&self, span: &Span) -> bool {
        self.span_of(&span.start).is_some_and(|own| span.end <= own.end)
    }

    /// True when some key of the span lies inside.
    pub fn overlaps(&self, span: &Span) -> bool {
        !self.overlapping(span).is_empty()
    }

    /// True when all keys of the other set lie inside.
    pub fn is_superset(&self, other: &SpanSet) -> bool {
        other.iter().all(|span| self.covers(span))
    }

    /// True when no key lies in both.
    pub fn is_disjoint(&self, other: &SpanSet) -> bool {
        let (few, many) = if self.len() <= other.len() { (self, other) } else { (other, self) };
        !few.iter().any(|span| many.overlaps(span))
    }

    /// The keys that lie in either.
    pub fn union(&self, other: &SpanSet) -> SpanSet {
        self.iter().chain(other).cloned().collect()
    }

    /// The keys that lie in both.
    pub fn intersect(&self, other: &SpanSet) -> SpanSet {
        let (few, many) = if self.len() <= other.len() { (self, other) } else { (other, self) };
        let (mut cursor, mut shared) = (Cursor(&many.0), Vec::new());
        for span in few.iter().filter(|span| !span.is_empty()) {
            shared.extend(cursor.overlapping(span).iter().map(|own| own.intersect(span)));
        }
        SpanSet(shared.into())
    }

    /// The keys that do not lie in the other set.
    pub fn subtract(&self, other: &SpanSet) -> SpanSet {
        let (mut cursor, mut kept) = (Cursor(&other.0), Vec::new());
        for span in self {
            let mut start = &span.start;
            for hole in cursor.overlapping(span) {
                if *start < hole.start {
                    kept.push(Span::new(start.clone(), hole.start.clone()));
                }
                start = &hole.end;
            }
            if *start < span.end {
                kept.push(Span::new(start.clone(), span.end.clone()));
            }
        }
        SpanSet(kept.into())
    }

    /// From the first key to the last, **gaps included**.
    pub fn hull(&self) -> Span {
        Span::new(self.start().clone(), self.last().map_or(Key::MIN, |last| last.end.clone()))
    }

    /// The lowest key; [`Key::MIN`] of the empty set.
    pub fn start(&self) -> &Key {
        static MIN: Key = Key::MIN;
        self.first().map_or(&MIN, |first| &first.start)
    }
}

/// Clones are compared in constant time.
impl PartialEq for SpanSet {
    fn eq(&self, other: &SpanSet) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0 == other.0
    }
}

impl Hash for SpanSet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash(state);
    }
}

/// Walks along a set, for spans that come in order.
struct Cursor<'a>(&'a [Span]);

impl<'a> Cursor<'a> {
    /// As [`SpanSet::overlapping`]. It gallops, so two sets of like size are compared in linear time.
    fn overlapping(&mut self, span: &Span) -> &'a [Span] {
        let is_before = |own: &Span| own.end <= span.start;
        let mut step = 1;
        while self.0.get(step - 1).is_some_and(is_before) {
            self.0 = &self.0[step..];
            step *= 2;
        }

        let rest: &'a [Span] = self.0;
        let rest = &rest[rest[..rest.len().min(step - 1)].partition_point(is_before)..];
        self.0 = rest;
        &rest[..rest.iter().take_while(|own| own.start < span.end).count()]
    }
}

impl Deref for SpanSet {
    type Target = [Span];
    fn deref(&self) -> &[Span] {
        &self.0
    }
}

impl<'a> IntoIterator for &'a SpanSet {
    type Item = &'a Span;
    type IntoIter = std::slice::Iter<'a, Span>;
    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl From<Span> for SpanSet {
    fn from(span: Span) -> SpanSet {
        if span.is_empty() { SpanSet::default() } else { SpanSet(Arc::new([span])) }
    }
}

/// The spans may come in any order, overlap, and be empty.
impl FromIterator<Span> for SpanSet {
    fn from_iter<I: IntoIterator<Item = Span>>(spans: I) -> SpanSet {
        let mut spans: Vec<Span> = spans.into_iter().filter(|span| !span.is_empty()).collect();
        spans.sort_by(|one, other| one.start.cmp(&other.start));
        spans.dedup_by(|next, kept| {
            let touches = next.start <= kept.end;
            if touches && kept.end < next.end {
                kept.end = next.end.clone();
            }
            touches
        });
        SpanSet(spans.into())
    }
}

impl fmt::Debug for SpanSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0[..] {
            [only] => write!(f, "{only:?}"),
            all => write!(f, "{all:?}"),
        }
    }
}

impl fmt::Display for SpanSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((first, rest)) = self.split_first() else { return f.write_str("no keys") };
        write!(f, "{first}")?;
        rest.iter().try_for_each(|span| write!(f, " {span}"))
    }
}

/// The spans behind the first. Without any, a set has the bytes of a [`Span`].
type Rest<T> = Since<7, T>;

impl Encode for SpanSet {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.first().unwrap_or(&Span::default()).encode(encoder)?;
        let rest: Rest<&[Span]> = Since(self.get(1..).unwrap_or_default());
        rest.encode(encoder)
    }
}

impl<C> Decode<C> for SpanSet {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let first = Span::decode(decoder)?;
        let rest: Rest<Vec<Span>> = Decode::decode(decoder)?;

        // The older form is written again exactly as it was read.
        if rest.0.is_empty() && first != Span::default() {
            return Ok(SpanSet(Arc::new([first])));
        }
        Ok(std::iter::once(first).chain(rest.0).collect())
    }
}

bincode::impl_borrow_decode!(SpanSet);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Version;
    use crate::codec::{from_message, to_message, to_message_at};

    fn set(bits: u8) -> SpanSet {
        let keys = (0..8u8).rev().filter(|key| (bits >> key) & 1 == 1);
        keys.map(|key| Span::point(vec![key].into())).collect()
    }

    #[test]
    fn sets_behave_like_bit_masks() {
        for (a, b) in (0..64u8).flat_map(|a| (0..64u8).map(move |b| (a, b))) {
            let (one, other) = (set(a), set(b));
            assert_eq!(one.len() as u32, (a & !(a << 1)).count_ones());
            assert_eq!(one.union(&other), set(a | b));
            assert_eq!(one.intersect(&other), set(a & b));
            assert_eq!(one.subtract(&other), set(a & !b));
            assert_eq!(one.is_superset(&other), a & b == b);
            assert_eq!(one.is_disjoint(&other), a & b == 0);

            let keys: Vec<Key> =
                (0..8).filter(|key| (b >> key) & 1 == 1).map(|key| vec![key].into()).collect();
            assert_eq!(one.contains_all(&keys), a & b == b);

            let key = b % 8;
            assert_eq!(one.contains(&[key]), (a >> key) & 1 == 1);
            assert_eq!(one.span_before(&[key + 1]), one.span_of(&[key]));
        }
    }

    #[test]
    fn a_span_of_an_old_message_is_read_as_a_set() {
        assert_eq!(from_message(&to_message_at(Version::FIRST, &Span::all())), Ok(SpanSet::all()));
        for bits in 0..64 {
            assert_eq!(from_message(&to_message(&set(bits))), Ok(set(bits)));
        }
    }
}
