//! Cuts an affinity set that has outgrown its range. What is no longer written goes first, so that commits stay in one range.

use super::from_key;
use super::rows::{bytes_in, median};
use super::size::beside_middle;
use crate::replica::load::{RequestKind, Sample};
use base::SpanSet;
use base::colocation::{AffinitySet, Group};
use storage::Engine;

/// A slice has at most this share of the bytes, if its rows and values allow it.
const SLICE_SHARE: u64 = 16;
/// Bounds the search where estimates are coarse.
const DEPTH_MAX: u32 = 6;

/// Fewer commits do not show what is written.
const COMMITS_MIN: usize = 16;
/// So small a share of the commits may still reach what is shed.
const CROSSING_SHARE: usize = 16;
/// A cut takes at least this share of the bytes.
const SIDE_SHARE: u64 = 8;

/// Neighbouring values of a group, or keys of its only member.
struct Slice {
    keys: SpanSet,
    bytes: u64,
}

/// The cold part of a set, or else half of it. There is neither if a single value has nearly all bytes.
pub(super) fn in_set(
    engine: &Engine,
    owned: &SpanSet,
    set: &AffinitySet,
    writes: &[Sample],
) -> Option<SpanSet> {
    let (total, mut slices) = (bytes_in(engine, owned), Vec::new());
    for group in &set.groups {
        let mut open = vec![(group.spans().intersect(owned), 0)];
        while let Some((keys, depth)) = open.pop() {
            let bytes = bytes_in(engine, &keys);
            let is_large = bytes > total / SLICE_SHARE && depth < DEPTH_MAX;
            match is_large.then(|| upper_half(engine, &keys, group)).flatten() {
                Some(upper) => {
                    open.extend([(upper.clone(), depth + 1), (keys.subtract(&upper), depth + 1)])
                }
                None => slices.push(Slice { keys, bytes }),
            }
        }
    }

    let taken = cold(&slices, writes).or_else(|| half(&slices))?;
    Some(taken.into_iter().flat_map(|slice| &slice.keys).cloned().collect())
}

fn upper_half(engine: &Engine, keys: &SpanSet, group: &Group) -> Option<SpanSet> {
    let upper = match group.members.len() {
        1 => from_key(keys, median(engine, keys)?),
        _ => beside_middle(engine, keys, group)?.upper,
    };
    (!upper.is_empty() && upper != *keys).then_some(upper)
}

fn bytes_of<'s>(slices: impl IntoIterator<Item = &'s Slice>) -> u64 {
    slices.into_iter().map(|slice| slice.bytes).sum()
}

fn cold<'s>(slices: &'s [Slice], writes: &[Sample]) -> Option<Vec<&'s Slice>> {
    let reaches =
        |commit: &Sample, slice: &Slice| commit.keys.iter().any(|key| slice.keys.contains(key));
    let mut local: Vec<&Sample> =
        writes.iter().filter(|own| own.kind != RequestKind::Lock).collect();
    local.retain(|commit| slices.iter().any(|slice| reaches(commit, slice)));
    if local.len() < COMMITS_MIN {
        return None;
    }

    // A small table frees no space, and may be written tomorrow.
    let (total, local_min) = (bytes_of(slices), local.len() - local.len() / CROSSING_SHARE);
    let mut taken: Vec<&Slice> =
        slices.iter().filter(|slice| slice.bytes > total / SLICE_SHARE.pow(2)).collect();
    let heat = |slice: &Slice, commits: &[&Sample]| {
        commits.iter().filter(|own| reaches(own, slice)).count()
    };
    taken.sort_by_cached_key(|slice| heat(slice, &local));

    let mut bytes = 0;
    taken.retain(|slice| {
        let hits = heat(slice, &local);
        let is_cold = hits == 0 || (bytes < total / 2 && local.len() - hits >= local_min);
        if is_cold {
            local.retain(|commit| !reaches(commit, slice));
            bytes += slice.bytes;
        }
        is_cold
    });
    (bytes > total / SIDE_SHARE).then_some(taken)
}

fn half(slices: &[Slice]) -> Option<Vec<&Slice>> {
    let (total, mut before) = (bytes_of(slices), 0);
    let sides = slices.iter().enumerate().map(|(at, slice)| {
        before += slice.bytes;
        (before.min(total - before), at)
    });
    let (smaller_side, last) = sides.max()?;
    (smaller_side > total / SIDE_SHARE).then(|| slices[last + 1..].iter().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::colocation::Member;
    use base::{Key, Timestamp};
    use storage::{Durability, MemDisk, WriteBatch, mvcc};

    fn key(table: u32, row: i64) -> Key {
        let mut key = base::layout::index_prefix(table, 1);
        base::codec::put_i64(&mut key, row);
        key.into()
    }

    #[test]
    fn old_rows_go_first_and_else_half() {
        let (engine, mut batch) = (Engine::in_memory(MemDisk::new()), WriteBatch::new());
        for key in (0..1000).flat_map(|row| [key(1, row), key(2, row)]) {
            mvcc::put_version(&mut batch, &key, Timestamp(9), Some(&[7; 100]), None);
        }
        engine.write(batch, Durability::Synced).expect("write");
        let group = |storage| Group {
            members: vec![Member { storage, index: 1, key: None, gap_end: Key::MIN }],
        };
        let set = AffinitySet { groups: vec![group(1), group(2)], is_kept_whole: true };

        // Each commit updates some row of the second table.
        let cut = |row: fn(i64) -> i64| {
            let commit = |n| Sample {
                keys: vec![key(1, row(n)), key(2, n * 617 % 1000)],
                kind: RequestKind::Commit,
            };
            let cut =
                in_set(&engine, &set.spans(), &set, &(0..200).map(commit).collect::<Vec<_>>())
                    .expect("a cut");
            [key(1, 0), key(1, 800), key(1, 2000)].map(|key| cut.contains(&key))
        };
        assert_eq!(cut(|n| 1000 + n), [true, true, false]);
        assert_eq!(cut(|n| n * 5), [false; 3]);
    }
}
