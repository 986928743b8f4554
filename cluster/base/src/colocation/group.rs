//! Colocation groups and affinity sets, as spans of keys.

use super::LeadingColumn;
use crate::codec::Since;
use crate::layout::{index_prefix, index_span, split_key};
use crate::{Key, Span, SpanSet};
use bincode::{Decode, Encode};

/// An index in a group.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Member {
    pub storage: u32,
    pub index: u16,
    /// `None` if it is alone in its group.
    pub key: Option<LeadingColumn>,
    /// No index lies between its end and this key.
    pub gap_end: Key,
}

impl Member {
    /// All its keys.
    pub fn span(&self) -> Span {
        index_span(self.storage, self.index)
    }

    /// Its keys with values from one up to another.
    pub fn between(&self, from: &Key, to: &Key) -> Span {
        let Some(key) = &self.key else { return self.span() };
        let [from, to] =
            [from, to].map(|value| key.bound(index_prefix(self.storage, self.index), value));
        if key.is_descending { Span::new(to, from) } else { Span::new(from, to) }
    }

    /// The value of a key, if that is one of its own.
    pub fn value(&self, key: &[u8]) -> Option<Key> {
        Some(self.key?.value(self.columns(key)?))
    }

    /// The lowest value that has keys in a part of its span.
    pub fn lowest_value(&self, part: &Span) -> Key {
        let Some(key) = &self.key else { return Key::MIN };
        let bound = if key.is_descending { &part.end } else { &part.start };
        self.columns(bound).map_or(Key::MIN, |columns| key.value_at_bound(columns))
    }

    fn columns<'k>(&self, key: &'k [u8]) -> Option<&'k [u8]> {
        let (storage, index, columns) = split_key(key)?;
        ((storage, index) == (self.storage, self.index)).then_some(columns)
    }
}

/// Indexes that are cut at the same values of their first columns, in the order of their keys.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Group {
    pub members: Vec<Member>,
}

impl Group {
    /// All its keys.
    pub fn spans(&self) -> SpanSet {
        self.members.iter().map(Member::span).collect()
    }

    /// Its keys with values from one up to another.
    pub fn between(&self, from: &Key, to: &Key) -> SpanSet {
        self.members.iter().map(|member| member.between(from, to)).collect()
    }

    /// Its keys with one value.
    pub fn with_value(&self, value: &Key) -> SpanSet {
        self.between(value, &self.next_value(value))
    }

    /// The lowest value above another.
    pub fn next_value(&self, value: &Key) -> Key {
        self.members
            .first()
            .and_then(|member| member.key)
            .map_or_else(Key::max, |key| key.next(value))
    }
}

/// Groups that commit together without a common key, or a single group.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AffinitySet {
    pub groups: Vec<Group>,
    /// It may exceed the usual size of a range. False for a single group whose commits keep to one value.
    pub is_kept_whole: bool,
}

impl AffinitySet {
    /// Those of all its groups.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.groups.iter().flat_map(|group| &group.members)
    }

    /// All its keys.
    pub fn spans(&self) -> SpanSet {
        self.members().map(Member::span).collect()
    }
}

/// Adds the unused keys behind each member whose end is among the keys. Otherwise each gap would be left as a span of its own.
pub fn with_gaps<'m>(
    keys: &SpanSet,
    members: impl Iterator<Item = &'m Member>,
    is_unused: impl Fn(&Span) -> bool,
) -> SpanSet {
    let gaps = members.map(|member| Span::new(member.span().end, member.gap_end.clone()));
    let gaps = gaps
        .filter(|gap| !gap.is_empty() && keys.span_before(&gap.start).is_some() && is_unused(gap));
    keys.iter().cloned().chain(gaps).collect()
}

/// Asks the leader of a range which keys a split should take.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CutRequest {
    /// Those that have keys in the range. All other keys can be cut anywhere.
    pub sets: Vec<AffinitySet>,
    /// A larger range is cut between sets or values.
    pub bytes_max: u64,
    /// A larger set or value is cut too.
    pub colocated_bytes_max: u64,
    /// If its size gives no cut, its load may.
    pub is_busy: bool,
    /// Over how many leaders its writes should be spread. Below two, no load divides a set that is kept whole.
    pub leaders: Since<8, u32>,
}
