//! Tells from the latest commits why the writes of a range do not spread over more leaders.

use super::Colocator;
use base::colocation::CommitSample;
use base::layout::{bucket_of, split_key};
use base::{Key, SpanSet};
use std::collections::{BTreeMap, BTreeSet};

/// Fewer samples show no pattern.
const COMMITS_MIN: usize = 24;

/// What keeps the writes of a range on one leader. Tables are named by their OIDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// Most commits write the same row.
    HotRow { table: u32 },
    /// Most commits of the cluster cross ranges, and insert at the end of an index that lies in this one.
    Tail { table: u32 },
    /// Most commits write an affinity set.
    NoCommonKey,
    /// Most commits write the same value of a colocation group.
    OneTenant,
    /// Most commits insert at the same end of an index.
    AscendingKeys { table: u32 },
}

impl Colocator {
    /// The first obstacle that applies to a range with these keys. `None` if a split could spread its writes.
    pub fn obstacle(&self, keys: &SpanSet) -> Option<Obstacle> {
        let own = |(_, commit): &'_ (_, CommitSample)| -> Vec<Key> {
            commit.written.iter().filter(|key| keys.contains(key)).cloned().collect()
        };
        let commits: Vec<Vec<Key>> =
            self.recent.iter().map(own).filter(|keys| !keys.is_empty()).collect();
        if commits.len() < COMMITS_MIN {
            return None;
        }

        if let Some(table) = in_most(&commits, Some).and_then(|key| self.table_with(key)) {
            return Some(Obstacle::HotRow { table });
        }

        let crossing = self.recent.iter().filter(|(_, commit)| {
            let own = commit.written.iter().filter(|key| keys.contains(key)).count();
            0 < own && own < commit.written.len()
        });
        if 4 * crossing.count() >= 3 * self.recent.len()
            && let Some(table) = passed_end(&commits).and_then(|key| self.table_with(key))
        {
            return Some(Obstacle::Tail { table });
        }

        let mut groups = BTreeMap::new();
        for (set_at, set) in self.grouping.sets.iter().enumerate() {
            for (at, group) in set.groups.iter().enumerate() {
                let members = group.members.iter();
                groups.extend(members.map(|own| ((own.storage, own.index), (set_at, at, own))));
            }
        }
        let group_of = |key: &Key| groups.get(&index_of(key)?);
        let set_of =
            |key| Some(group_of(key)?.0).filter(|at| self.grouping.sets[*at].is_kept_whole);
        if in_most(&commits, set_of).is_some() {
            return Some(Obstacle::NoCommonKey);
        }

        let tenant_of =
            |key| group_of(key).and_then(|(set, at, own)| Some((set, at, own.value(key)?)));
        if in_most(&commits, tenant_of).is_some() {
            return Some(Obstacle::OneTenant);
        }

        let table = self.table_with(passed_end(&commits)?)?;
        Some(Obstacle::AscendingKeys { table })
    }

    fn table_with(&self, key: &Key) -> Option<u32> {
        Some(self.grouping.indexes.get(&index_of(key)?)?.name.0)
    }
}

fn index_of(key: &Key) -> Option<(u32, u16)> {
    split_key(key).map(|(storage, index, _)| (storage, index))
}

/// A property that some key has in three of four commits.
fn in_most<'k, P: Ord>(commits: &'k [Vec<Key>], of: impl Fn(&'k Key) -> Option<P>) -> Option<P> {
    let mut counts: BTreeMap<P, usize> = BTreeMap::new();
    for keys in commits {
        for property in keys.iter().filter_map(&of).collect::<BTreeSet<P>>() {
            *counts.entry(property).or_default() += 1;
        }
    }
    counts.into_iter().find(|(_, count)| 4 * count >= 3 * commits.len()).map(|(found, _)| found)
}

/// The lowest or highest key of the oldest samples in an index, if most of the newest commits write beyond it.
/// The samples in between are left out, because the reports of several nodes overlap in time.
fn passed_end(commits: &[Vec<Key>]) -> Option<&Key> {
    let quarter = commits.len() / 4;
    let mut bounds: BTreeMap<(u32, u16), (&Key, &Key)> = BTreeMap::new();
    for key in commits[..quarter].iter().flatten() {
        let (low, high) = bounds.entry(index_of(key)?).or_insert((key, key));
        (*low, *high) = (key.min(*low), key.max(*high));
    }

    // Each hash bucket has an end of its own, and a split can part them.
    bounds.retain(|_, (low, high)| bucket_of(low) == bucket_of(high));

    in_most(&commits[commits.len() - quarter..], |key| {
        let (low, high) = *bounds.get(&index_of(key)?)?;
        (key > high).then_some(high).or((key < low).then_some(low))
    })
}
