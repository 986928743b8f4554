//! Cuts by size: between unrelated data first, then between the values of a group, and inside a value only if that is too large.

use super::rows::{TOLERANCE, bytes_in, first_row, median};
use super::{around, from_key, slices};
use crate::eval::stats::{bytes_of_each, sizes_by};
use crate::replica::load::Sample;
use base::colocation::{AffinitySet, CutRequest, Group, Member, system_span, with_gaps};
use base::{Key, Span, SpanSet};
use storage::Engine;

/// Unrelated data below this share of the limit is not worth a split.
const NEGLIGIBLE: u64 = 64;
/// A cut between values leaves at least this share of the limit on each side.
const SIDE_MIN: u64 = 8;

/// The keys for the new range. There are none if what the range holds is to stay together.
pub(crate) fn by_size(
    engine: &Engine,
    owned: &SpanSet,
    request: &CutRequest,
    writes: &[Sample],
) -> Option<SpanSet> {
    let total = bytes_in(engine, owned);
    if total <= request.bytes_max {
        return None;
    }

    let is_negligible = |spans: &[Span]| bytes_in(engine, spans) <= request.bytes_max / NEGLIGIBLE;
    let padded = |keys: &SpanSet, set: &AffinitySet| {
        let is_unused = |gap: &Span| is_negligible(&owned.parts_of(gap).collect::<Vec<_>>());
        with_gaps(&keys.intersect(owned), set.members(), is_unused).intersect(owned)
    };
    let units: Vec<SpanSet> = request.sets.iter().map(|set| padded(&set.spans(), set)).collect();
    let largest = units.iter().enumerate().map(|(at, unit)| (bytes_in(engine, unit), at)).max();

    if largest.is_none_or(|(bytes, _)| 3 * bytes < total) {
        let cut = around(&from_key(owned, key_by_size(engine, owned)?), &units);
        if units.is_empty() || (cut != *owned && !is_negligible(&cut)) {
            return Some(cut);
        }
    }

    let (set, unit) = largest.map(|(_, at)| (&request.sets[at], &units[at]))?;
    let rest = owned.subtract(unit);
    if rest.overlaps(&system_span()) || !is_negligible(&rest) {
        return Some(unit.clone());
    }

    if set.is_kept_whole {
        let limit = request.colocated_bytes_max;
        if total <= limit || bytes_for_split(engine, unit) <= limit {
            return None;
        }
        if let Some(cut) = slices::in_set(engine, unit, set, writes) {
            return Some(padded(&cut, set));
        }
    }

    let groups = set.groups.iter().map(|group| (group, group.spans().intersect(owned)));
    let (group, _) = groups.max_by_key(|(_, keys)| bytes_in(engine, keys))?;
    Some(padded(&in_group(engine, unit, group, request)?, set))
}

/// A cut on one side of a value.
pub(super) struct ValueCut {
    value: Key,
    pub(super) upper: SpanSet,
    smaller_side: u64,
}

/// Cuts beside the value in the middle of the largest member. The others may still be empty.
pub(super) fn beside_middle(engine: &Engine, owned: &SpanSet, group: &Group) -> Option<ValueCut> {
    let member = largest_member(engine, owned, group)?;
    let part = owned.intersect(&member.span().into());
    let middle = median(engine, &part).unwrap_or_default();
    let value = member.value(&first_row(engine, &from_key(&part, middle))?)?;

    let total = bytes_in(engine, owned);
    let cuts = [group.next_value(&value), value.clone()].map(|from| {
        let cut = group.between(&from, &Key::max()).intersect(owned);
        let bytes = bytes_in(engine, &cut);
        (bytes.min(total.saturating_sub(bytes)), cut)
    });
    let (smaller_side, upper) = cuts.into_iter().max_by_key(|(bytes, _)| *bytes)?;
    Some(ValueCut { value, upper, smaller_side })
}

fn largest_member<'g>(engine: &Engine, owned: &SpanSet, group: &'g Group) -> Option<&'g Member> {
    let (mut parts, mut members) = (Vec::new(), Vec::new());
    for (at, member) in group.members.iter().enumerate() {
        parts.extend(owned.parts_of(&member.span()));
        members.resize(parts.len(), at);
    }

    let mut sizes = vec![0_u64; group.members.len()];
    members
        .into_iter()
        .zip(bytes_of_each(engine, &parts))
        .for_each(|(at, bytes)| sizes[at] += bytes);
    group.members.iter().zip(sizes).max_by_key(|(_, bytes)| *bytes).map(|(member, _)| member)
}

fn in_group(
    engine: &Engine,
    owned: &SpanSet,
    group: &Group,
    request: &CutRequest,
) -> Option<SpanSet> {
    let ValueCut { value, upper, smaller_side } = beside_middle(engine, owned, group)?;
    if smaller_side >= request.bytes_max / SIDE_MIN {
        return Some(upper);
    }

    let (total, tenant) = (bytes_in(engine, owned), group.with_value(&value).intersect(owned));
    let key = (total > request.colocated_bytes_max).then(|| median(engine, &tenant))??;
    Some(from_key(&tenant, key))
}

/// A single key that divides the bytes.
fn key_by_size(engine: &Engine, owned: &SpanSet) -> Option<Key> {
    // Every statement may need the system tables, so they get a range of their own first.
    let system = owned.intersect(&system_span().into());
    if !system.is_empty() && 2 * bytes_in(engine, &system) < bytes_in(engine, owned) {
        return Some(owned.subtract(&system).start().clone());
    }
    median(engine, owned)
}

/// A split does not rest on the guess for the write buffers, which can be several times too high. Where they count,
/// they are flushed for the next attempt.
pub(crate) fn bytes_for_split(engine: &Engine, owned: &SpanSet) -> u64 {
    let sizes =
        sizes_by(owned, &|keyspace, lower, upper| engine.bytes_in_files(keyspace, lower, upper));
    let filed: u64 = sizes.iter().sum();
    if bytes_in(engine, owned) > filed + filed / TOLERANCE {
        engine.start_flush();
    }
    filed
}
