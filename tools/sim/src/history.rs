//! Could the transactions have happened one after the other?
//!
//! Every transaction appends its own id to lists and tells what the lists held when it read them
//! ([`crate::workload::lists`]). From that follows who must come before whom:
//!
//! * the writer of an entry before the writer of the next one,
//! * the writer of the last entry that a reader saw before the reader,
//! * a reader before the writer of the first entry that it did not see.
//!
//! If these rules lead in a circle, no order satisfies them all.

use std::collections::{BTreeMap, BTreeSet};

/// Lists by number, as one transaction has read them.
pub type Seen = BTreeMap<u32, Vec<u64>>;

/// What is wrong with a history, given what was read by each transaction that was acknowledged and
/// the lists at the end. `failed` are certainly without effect.
pub(crate) fn violations(
    reads: &BTreeMap<u64, Seen>,
    failed: &BTreeSet<u64>,
    end: &Seen,
) -> Vec<String> {
    let mut wrong = Vec::new();
    for (list, entries) in end {
        let unique: BTreeSet<&u64> = entries.iter().collect();
        if unique.len() < entries.len() {
            wrong.push(format!("list {list} holds an entry twice: {entries:x?}"));
        }
        if let Some(id) = entries.iter().find(|id| failed.contains(id)) {
            wrong.push(format!("list {list} holds {id:x}, which was refused"));
        }
    }

    for (reader, seen) in reads {
        for (list, entries) in seen {
            let known = end.get(list).map_or(&[][..], Vec::as_slice);
            // Lists only grow, so every reader saw a beginning.
            if !known.starts_with(entries) {
                wrong.push(format!("{reader:x} read {entries:x?} in list {list}: {known:x?}"));
            }
        }
    }

    // With wrong lists there is no order to look for.
    if wrong.is_empty()
        && let Some(circle) = circle(&order(reads, end))
    {
        wrong.push(format!("each of these must come before the next: {circle:x?}"));
    }
    wrong
}

/// Who must come right before whom.
fn order(reads: &BTreeMap<u64, Seen>, end: &Seen) -> BTreeMap<u64, BTreeSet<u64>> {
    let mut order: BTreeMap<u64, BTreeSet<u64>> = BTreeMap::new();
    let mut add = |before: u64, after: u64| {
        if before != after {
            order.entry(before).or_default().insert(after);
        }
    };

    // A list names its writers in their order.
    for entries in end.values() {
        entries.windows(2).for_each(|pair| add(pair[0], pair[1]));
    }

    for (reader, seen) in reads {
        for (list, entries) in seen {
            // Who wrote what it saw came before it, who wrote more came after it.
            if let Some(last) = entries.last() {
                add(*last, *reader);
            }
            if let Some(next) = end.get(list).and_then(|known| known.get(entries.len())) {
                add(*reader, *next);
            }
        }
    }
    order
}

/// A way along the order that ends where it begins.
fn circle(order: &BTreeMap<u64, BTreeSet<u64>>) -> Option<Vec<u64>> {
    let mut done = BTreeSet::new();
    for start in order.keys() {
        // All ways from here were followed before, and none has come back.
        if done.contains(start) {
            continue;
        }
        // The way from `start`, each with those that are still to be followed from there.
        let mut way = vec![(*start, order[start].iter())];
        while let Some((here, next)) = way.last_mut() {
            let Some(next) = next.next() else {
                done.insert(*here);
                way.pop();
                continue;
            };

            // The way has come back to a place where it was.
            if let Some(at) = way.iter().position(|(id, _)| id == next) {
                return Some(way[at..].iter().map(|(id, _)| *id).chain([*next]).collect());
            }
            if let Some(after) = order.get(next)
                && !done.contains(next)
            {
                way.push((*next, after.iter()));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen<const N: usize>(lists: [(u32, &[u64]); N]) -> Seen {
        lists.into_iter().map(|(list, entries)| (list, entries.to_vec())).collect()
    }

    #[test]
    fn one_after_the_other_is_right() {
        let reads = [(1, seen([(0, &[])])), (2, seen([(0, &[1]), (1, &[])]))].into();
        let end = seen([(0, &[1, 2]), (1, &[2])]);
        assert_eq!(violations(&reads, &BTreeSet::new(), &end), Vec::<String>::new());
    }

    /// Each reads what the other writes, and neither sees it.
    #[test]
    fn write_skew_is_a_circle() {
        let reads = [(1, seen([(0, &[]), (1, &[])])), (2, seen([(0, &[]), (1, &[])]))].into();
        let end = seen([(0, &[1]), (1, &[2])]);
        assert_eq!(violations(&reads, &BTreeSet::new(), &end).len(), 1);
    }

    #[test]
    fn lost_and_refused_entries_are_found() {
        let reads = [(1, seen([(0, &[])])), (2, seen([(0, &[1])]))].into();
        let end = seen([(0, &[2, 3])]);
        assert_eq!(violations(&reads, &[3].into(), &end).len(), 2);
    }
}
