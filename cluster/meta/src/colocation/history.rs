//! The latest sampled commits, and what they show. They give way to newer commits only, so quiet times forget nothing.

use super::classes::Classes;
use super::{Grouping, Observation, Observations};
use base::Key;
use base::colocation::{ColumnRef, CommitSample, IndexRef, LeadingColumn};
use base::layout::{CHUNK_INDEX, PRIMARY_INDEX, split_key, table_of};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Commits that are kept, and how many of them one round may replace.
const COMMITS_MAX: usize = 4096;
const ADMITTED_MAX: usize = 512;

/// Fewer commits show nothing.
const EVIDENCE_MIN: u32 = 8;

/// An index of a commit is compared with so many of the following ones.
const NEIGHBOURS_MAX: usize = 16;

/// A table that commits still check after so many rounds is not going to be cached.
const LOOKUP_ROUNDS_MAX: u32 = 12;

#[derive(Debug, Default)]
pub(super) struct History {
    /// Those that have used several indexes, the oldest first.
    commits: VecDeque<Vec<IndexUse>>,
    /// By storage: in how many rounds in a row it was checked.
    checked: BTreeMap<u32, u32>,
}

/// A commit's part in one index.
#[derive(Debug)]
struct IndexUse {
    index: IndexRef,
    key: Option<LeadingColumn>,
    values: Vec<Key>,
    /// It has only checked a table that nobody writes. Such tables get cached, and are then no part of commits.
    is_lookup: bool,
}

/// How often two columns were in one commit.
#[derive(Default)]
struct Meetings<'a> {
    all: u32,
    equal: u32,
    first_value: Option<&'a Key>,
    /// A single value may be equal by chance.
    has_other_value: bool,
}

/// The commits of a group that have kept to one of its values, and the others.
#[derive(Clone, Copy, Default)]
struct Locality {
    local: u32,
    crossing: u32,
}

/// The tables in which some commits have written chunks.
pub(super) fn large_values(commits: &[&CommitSample], grouping: &Grouping) -> Vec<Observation> {
    let keys = commits.iter().flat_map(|commit| &commit.written).filter_map(|key| split_key(key));
    let chunks = keys.filter(|(_, index, _)| *index == CHUNK_INDEX);
    let rows = chunks.filter_map(|(storage, ..)| grouping.indexes.get(&(storage, PRIMARY_INDEX)));
    rows.map(|view| Observation::LargeValues(view.name.0)).collect()
}

impl History {
    /// Adds some of the commits of a round.
    pub(super) fn admit(&mut self, commits: &[&CommitSample], grouping: &Grouping) {
        let written: BTreeSet<u32> =
            commits.iter().flat_map(|commit| &commit.written).filter_map(table_of).collect();
        let checked = commits.iter().flat_map(|commit| &commit.checked).filter_map(table_of);
        self.checked = checked
            .map(|storage| (storage, self.checked.get(&storage).map_or(1, |rounds| rounds + 1)))
            .collect();
        let is_lookup = |storage| {
            !written.contains(&storage) && self.checked.get(&storage) <= Some(&LOOKUP_ROUNDS_MAX)
        };

        let uses = |commit: &&CommitSample| {
            let mut uses = BTreeMap::new();
            for (storage, number, columns) in
                commit.written.iter().chain(&commit.checked).filter_map(|key| split_key(key))
            {
                // Chunks show nothing beyond their rows.
                let view = grouping.indexes.get(&(storage, number));
                let Some(view) = view.filter(|_| number != CHUNK_INDEX) else { continue };
                let (index, key, is_lookup) = (view.name, view.key, is_lookup(storage));
                let own = uses.entry(index).or_insert(IndexUse {
                    index,
                    key,
                    values: Vec::new(),
                    is_lookup,
                });
                own.values.extend(key.map(|key| key.value(columns)));
            }
            uses.into_values().collect::<Vec<_>>()
        };

        let all: Vec<Vec<IndexUse>> =
            commits.iter().map(uses).filter(|uses| uses.len() > 1).collect();
        let step = all.len().div_ceil(ADMITTED_MAX).max(1);
        self.commits.extend(all.into_iter().step_by(step));
        self.commits.drain(..self.commits.len().saturating_sub(COMMITS_MAX));
    }

    /// The indexes that the commits have used.
    pub(super) fn indexes(&self) -> BTreeSet<IndexRef> {
        self.commits.iter().flatten().map(|own| own.index).collect()
    }

    /// Notes the columns that are equal in three of four commits, and drops those that are in less than half.
    pub(super) fn find_keys(&self, grouping: &Grouping, observations: &mut Observations, day: u64) {
        let mut classes = grouping.columns.classes.clone();
        for ((one, other), met) in
            self.meetings(grouping).into_iter().filter(|(_, met)| met.all >= EVIDENCE_MIN)
        {
            let observation = Observation::SameKey(one, other);
            let is_shown = 4 * met.equal >= 3 * met.all && met.has_other_value;
            if 2 * met.equal < met.all && met.all >= 4 * EVIDENCE_MIN {
                observations.remove(&observation);
            } else if observations.contains_key(&observation)
                || (is_shown && classes.unite(one, other))
            {
                observations.insert(observation, day);
            }
        }
    }

    fn meetings(&self, grouping: &Grouping) -> BTreeMap<(ColumnRef, ColumnRef), Meetings<'_>> {
        let mut pairs: BTreeMap<_, Meetings<'_>> = BTreeMap::new();
        for commit in &self.commits {
            let grouped = commit.iter().filter(|own| grouping.group_of.contains_key(&own.index));
            let mut columns: Vec<_> = grouped
                .filter_map(|own| {
                    own.key.map(|key| (key.family, (own.index.0, key.column), &own.values))
                })
                .collect();
            columns.sort_by_key(|own| (own.0, own.1));
            columns.dedup_by_key(|own| (own.0, own.1));

            for (at, &(family, one, values)) in columns.iter().enumerate() {
                for &(_, other, others) in
                    columns[at + 1..].iter().take(NEIGHBOURS_MAX).filter(|own| own.0 == family)
                {
                    let met = pairs.entry((one, other)).or_default();
                    met.all += 1;
                    if let Some(value) = values.iter().find(|value| others.contains(value)) {
                        met.equal += 1;
                        met.has_other_value |= *met.first_value.get_or_insert(value) != value;
                    }
                }
            }
        }
        pairs
    }

    /// Notes the groups that commit together. One whose commits mostly keep to one value is better cut by value: it joins a set
    /// when a quarter of them do not, and leaves below an eighth.
    pub(super) fn find_affinities(
        &self,
        grouping: &Grouping,
        observations: &mut Observations,
        day: u64,
    ) {
        let (localities, crossing) = self.localities(grouping);
        let locality = |index: &IndexRef| {
            grouping
                .group_of
                .get(index)
                .and_then(|group| localities.get(group))
                .copied()
                .unwrap_or_default()
        };
        let is_local =
            |own: Locality| own.local >= 4 * EVIDENCE_MIN && 7 * own.crossing < own.local;
        observations.retain(|observation, _| match observation {
            Observation::Affinity(one, other) => {
                !is_local(locality(one)) && !is_local(locality(other))
            }
            Observation::SameKey(..) | Observation::LargeValues(_) => true,
        });

        let mut pairs: BTreeMap<(IndexRef, IndexRef), u32> = BTreeMap::new();
        for mut indexes in crossing {
            indexes.retain(|index| {
                let own = locality(index);
                3 * own.crossing >= own.local
                    && !grouping.declared.contains_key(&grouping.group_of[index])
            });
            indexes.windows(2).for_each(|pair| *pairs.entry((pair[0], pair[1])).or_default() += 1);
        }

        let mut sets = Classes::default();
        for ((one, other), _) in pairs.into_iter().filter(|(_, count)| *count >= EVIDENCE_MIN) {
            let observation = Observation::Affinity(one, other);
            let [one, other] = [one, other].map(|index| grouping.group_of[&index]);
            let set = |group: usize| grouping.set_of.get(&group).copied().unwrap_or(group);
            if sets.unite(set(one), set(other))
                || !grouping.set_of.contains_key(&one)
                || observations.contains_key(&observation)
            {
                observations.insert(observation, day);
            }
        }
    }

    /// Also returns, for each commit that a cut by value could part, an index of each of its groups, or two of its only one.
    fn localities(&self, grouping: &Grouping) -> (BTreeMap<usize, Locality>, Vec<Vec<IndexRef>>) {
        let (mut localities, mut crossing) = (BTreeMap::<usize, Locality>::new(), Vec::new());
        for commit in &self.commits {
            let mut groups: BTreeMap<usize, Vec<&IndexUse>> = BTreeMap::new();
            for (group, own) in
                commit.iter().filter_map(|own| Some((grouping.group_of.get(&own.index)?, own)))
            {
                groups.entry(*group).or_default().push(own);
            }
            groups.retain(|_, uses| uses.iter().any(|own| !own.is_lookup));

            let Some((group, uses)) = groups.first_key_value() else { continue };
            let is_shared = |value: &Key| uses.iter().all(|own| own.values.contains(value));
            let mut indexes: Vec<IndexRef> = match (groups.len(), uses.len()) {
                (1, 1) => continue,
                (1, _) if uses[0].values.iter().any(is_shared) => {
                    localities.entry(*group).or_default().local += 1;
                    continue;
                }
                (1, _) => vec![uses[0].index, uses[1].index],
                _ => groups.values().map(|uses| uses[0].index).collect(),
            };

            groups.keys().for_each(|group| localities.entry(*group).or_default().crossing += 1);
            indexes.sort_unstable();
            crossing.push(indexes);
        }
        (localities, crossing)
    }
}
